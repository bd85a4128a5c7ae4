// The small pictures that stand for videos and large photos. They travel inside the offers, but not in the scene.

import { make } from './dom.js';
import { isConnected, linkEvents, request } from './link.js';
import { view } from './view.js';

/** In pixels: the long side of a new one, and the longest that is shown. */
const SIDE = 160;
const SIDE_MAX = 320;
const QUALITIES = [0.5, 0.3];
/** The node takes 6,000 bytes. */
const TEXT_MAX = 8000;
/** So many stay in memory. */
const KEPT = 500;

/** @type {Map<string, { chat: string, text?: string, url?: string }>} By the keys of their messages. One without a text is on its way. */
const previews = new Map();
/** @type {Set<HTMLElement>} The places in sight that have no picture yet. */
const waiting = new Set();
const sight = new IntersectionObserver((entries) => {
  for (const { target, isIntersecting } of entries) {
    if (isIntersecting) waiting.add(/** @type {HTMLElement} */ (target));
    else waiting.delete(/** @type {HTMLElement} */ (target));
  }
  drawPreviews();
});
/** @type {Set<HTMLElement>} */
const observed = new Set();

/**
 * Draws the preview of a picture, or of a video's present frame.
 * @type {(source: CanvasImageSource, size: { width: number, height: number }) => string | undefined}
 */
export function makePreview(source, { width, height }) {
  const scale = SIDE / Math.max(width, height);
  const canvas = make('canvas', { width: Math.ceil(width * scale), height: Math.ceil(height * scale) });
  const context = Object.assign(canvas.getContext('2d'), { imageSmoothingQuality: 'high', fillStyle: 'white' });
  context.fillRect(0, 0, canvas.width, canvas.height);
  // A browser that resists fingerprinting returns noise.
  if (context.getImageData(0, 0, canvas.width, 1).data.some((/** @type {number} */ value) => value < 250)) return undefined;
  context.drawImage(source, 0, 0, canvas.width, canvas.height);
  for (const quality of QUALITIES) {
    const [, base64] = canvas.toDataURL('image/jpeg', quality).split(',');
    if (base64.length <= TEXT_MAX) return base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
  }
  return undefined;
}

/** @param {string} text A preview. The page's policy forbids `data:`. */
export function previewBlob(text) {
  const bytes = atob(text.replaceAll('-', '+').replaceAll('_', '/'));
  return new Blob([Uint8Array.from(bytes, (byte) => byte.charCodeAt(0))], { type: 'image/jpeg' });
}

/** @param {string} key Returns the place for the preview of this message, which comes once that is in sight. */
export function previewOf(key) {
  const place = make('span', { class: 'preview', 'data-preview': key });
  const url = previews.get(key)?.url;
  if (url) show(place, url);
  else observe(place);
  return place;
}

/** @param {HTMLElement} place */
function observe(place) {
  observed.add(place);
  sight.observe(place);
}

/** @param {string} key */
export const previewText = (key) => previews.get(key)?.text;

/** @type {(place: HTMLElement, url: string) => void} */
function show(place, url) {
  const image = make('img', { src: url, alt: '' });
  image.onload = () => Math.max(image.naturalWidth, image.naturalHeight) <= SIDE_MAX && place.replaceChildren(image);
}

/** Fills the places in sight, and asks for what they lack. */
export function drawPreviews() {
  const lacking = [];
  for (const place of observed) {
    const key = place.dataset.preview ?? '';
    const url = previews.get(key)?.url;
    if (url) show(place, url);
    if (url || !place.isConnected) {
      sight.unobserve(place);
      observed.delete(place);
      waiting.delete(place);
      // Nor does it answer for a row that has left its window.
      if (!url) previews.delete(key);
    } else if (waiting.has(place) && !previews.has(key) && isConnected()) {
      previews.set(key, { chat: view.chat });
      lacking.push(key);
    }
  }
  if (lacking.length) request({ previews: lacking });
}

/** @param {[key: string, text: string][]} answers */
export function takePreviews(answers) {
  for (const [key, text] of answers) {
    const preview = previews.get(key);
    if (preview && !preview.url) Object.assign(preview, { text, url: URL.createObjectURL(previewBlob(text)) });
  }
  [...previews.keys()].slice(0, -KEPT).forEach(drop);
}

/** @param {string} key */
function drop(key) {
  URL.revokeObjectURL(previews.get(key)?.url ?? '');
  previews.delete(key);
}

/**
 * Frees the previews of deleted messages.
 * @param {string} chat
 * @param {string} [key] One message, or else all of them.
 */
export function dropPreviews(chat, key) {
  for (const [its, preview] of previews) {
    if (key ? its === key : preview.chat === chat) drop(its);
  }
}

// The node answers only on the same connection.
linkEvents.addEventListener('lost', () => {
  for (const [key, { url }] of previews) {
    if (!url) previews.delete(key);
  }
});
