// Which files the page shows or plays, and the room that they need.

import { make } from './dom.js';
import { t } from './language.js';
import { plain } from './markup.js';
import { makePreview } from './previews.js';

/** @import { File, Shape } from 'timeline' */
/** @typedef {'image' | 'video' | 'audio'} Kind */
/** @typedef {{ shape?: Shape, preview?: string }} Looks What an offer says about its picture. */

/** The browser gets no type but these, by a file's ending. SVG and playlists can run or load something. */
const TYPES = new Map(Object.entries({
  png: 'image/png', jpg: 'image/jpeg', jpeg: 'image/jpeg', gif: 'image/gif', webp: 'image/webp', avif: 'image/avif',
  mp4: 'video/mp4', m4v: 'video/mp4', mov: 'video/mp4', webm: 'video/webm',
  mp3: 'audio/mpeg', m4a: 'audio/mp4', aac: 'audio/aac', ogg: 'audio/ogg', oga: 'audio/ogg', opus: 'audio/ogg', wav: 'audio/wav', flac: 'audio/flac',
}));
/**
 * In bytes: the largest file that is shown, and the largest one that is fetched without a click. Both are held in memory.
 * A video that the node's cache has anyway shows its first picture.
 */
const SIZES = {
  image: { shown: 256e6, small: 8e6 },
  video: { shown: 256e6, small: 8e6 },
  audio: { shown: 256e6, small: 2e6 },
};
/** Five minutes at any bit rate that a browser insists on. */
const VOICE_MAX = 8e6;
/** No camera makes more. */
const SIDE_MAX = 65_535;
const PIXELS_MAX = 256e6;
const MILLIS_MAX = 48 * 3600e3;
/** A single picture fills this box in one direction. Only a very long one gets margins, which leave room for its time. */
const FRAME = { width: 320, height: 400, widthMin: 180, heightMin: 96 };
/** A phone may never load a video that no one plays. A busy computer needs seconds for each step. */
const MEASURING_MS = 10_000;
/** A larger photo would take too long to decode. */
const DECODED_MAX = 64e6;
/** Many videos begin with a black frame. In seconds. */
const PREVIEW_AT = 1;
/** Safari paints a video's first picture only after a seek. In seconds. */
const FIRST_PICTURE = 0.001;
/** MP4 lists its tracks at its beginning or its end, and WebM at its beginning. */
const TRACKS_BYTES = 1e6;
/** How MP4 and WebM mark a track with pictures. */
const PICTURE_TRACK = /hdlr.{8}vide|V_(VP[89]|AV1|MPEG|THEORA)/s;

/** @param {Kind | undefined} kind Chromium fails at any seek in a sound that Firefox has recorded, and `metadata` makes it seek. */
export const preloadOf = (kind) => (kind === 'audio' ? 'auto' : 'metadata');

/** @param {string} name */
export const typeOf = (name) => TYPES.get(name.match(/\.(\w+)$/)?.[1].toLowerCase() ?? '');

/** @param {string} name */
export const kindByName = (name) => /** @type {Kind | undefined} */ (typeOf(name)?.split('/')[0]);

/** @param {Pick<File, 'name'> & Partial<File>} file The width alone would make one of a video that its author's browser can't show. */
export const isVoice = ({ name, shape }) => /^voice-.*\.(webm|m4a)$/i.test(name) && shape?.width === 0;

/** @param {Pick<File, 'name'> & Partial<File>} file Returns what stands for it where there is room for one line. */
export function fileInWords({ name, shape, caption, caption_parts: parts = [] }) {
  if (caption) return plain({ text: caption, parts });
  if (isVoice({ name, shape })) return t('Voice message');
  if (kindByName(name) === 'image') return t('Photo');
  return kindByName(name) === 'video' && shape?.width !== 0 ? t('Video') : name;
}

/** @param {Blob} content A video file. A browser that lacks the codec for its pictures treats it like one that has none. */
export async function hasPictures(content) {
  const ends = new Blob([content.slice(0, TRACKS_BYTES), content.slice(-TRACKS_BYTES)]);
  return PICTURE_TRACK.test(new TextDecoder('latin1').decode(await ends.arrayBuffer()));
}

/** @param {Shape} shape */
function isAbsurd({ width, height, millis }) {
  return Math.max(width, height) > SIDE_MAX || width * height > PIXELS_MAX || !width !== !height || millis > MILLIS_MAX;
}

/**
 * Returns how the page shows a file, unless that is a plain download.
 * @type {(file: Pick<File, 'name' | 'bytes'> & Partial<File>) => Kind | undefined}
 */
export function kindOf({ name, bytes, shape }) {
  const kind = isVoice({ name, shape }) ? 'audio' : kindByName(name);
  if (!kind || bytes > SIZES[kind].shown || (shape && isAbsurd(shape))) return undefined;
  return kind;
}

/** @param {File} file Whether its frame shows a preview, even if the file itself is a plain download. */
export const hasPreview = ({ has_preview: isThere, name, shape }) => Boolean(isThere && shape?.width && !isAbsurd(shape)) && /image|video/.test(kindByName(name) ?? '');

/** @param {File} file */
export function isSmall(file) {
  const kind = kindOf(file);
  return kind !== undefined && file.bytes <= (isVoice(file) ? VOICE_MAX : SIZES[kind].small);
}

/** @param {File} file Returns the style that gives its frame its shape, if the offer has one. */
export function frameStyle({ shape }) {
  if (!shape?.width || isAbsurd(shape)) return '';
  const scale = Math.min(FRAME.width / shape.width, FRAME.height / shape.height);
  const width = Math.max(FRAME.widthMin, shape.width * scale);
  const height = Math.max(FRAME.heightMin, shape.height * scale);
  return `--width: ${width}px; --ratio: ${width / height}`;
}

/** @param {number} millis Returns it as in `1:05`. */
export function duration(millis) {
  const seconds = Math.max(1, Math.round(millis / 1000));
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
}

/**
 * Asks the browser for the shape and the preview of a file that the user sends. It has turned the picture upright by then.
 * @param {globalThis.File} file
 * @returns {Promise<Looks>}
 */
export async function measure(file) {
  const kind = kindByName(file.name);
  if (!kind || (kind === 'image' && file.size > DECODED_MAX)) return {};
  const src = URL.createObjectURL(new Blob([file], { type: typeOf(file.name) }));
  const element = kind === 'image' ? make('img', { src }) : make(kind, { preload: preloadOf(kind), playsinline: '', src });
  /** @type {(event: string) => Promise<boolean>} */
  const happens = (event) => new Promise((resolve) => {
    element.addEventListener(event, () => resolve(true));
    element.onerror = () => resolve(false);
    setTimeout(() => resolve(false), MEASURING_MS);
  });
  try {
    if (!await happens(kind === 'image' ? 'load' : 'loadedmetadata')) return {};
    const shape = {
      width: element.naturalWidth ?? element.videoWidth ?? 0,
      height: element.naturalHeight ?? element.videoHeight ?? 0,
      // A recording that was streamed has no duration, and the node takes only 32 bits.
      millis: Number.isFinite(element.duration) ? Math.min(Math.round(1000 * element.duration), MILLIS_MAX + 1) : 0,
    };
    // Small photos come by themselves, and their previews would only fill the history.
    if (!shape.width || isAbsurd(shape) || (kind === 'image' && file.size <= SIZES.image.small)) return { shape };
    if (kind === 'video') element.currentTime = Math.min(PREVIEW_AT, element.duration / 2);
    const isDrawn = kind === 'video' ? happens('seeked') : element.decode().then(() => true, () => false);
    return { shape, preview: await isDrawn ? makePreview(element, shape) : undefined };
  } finally {
    unload(element);
  }
}

/** @type {WeakMap<Element, { url: string, time: number }>} What each video plays, and where it has stopped. */
const videos = new WeakMap();
/** A video's decoder takes tens of megabytes. So it has one only while it plays, or is in sight. */
const sight = new IntersectionObserver((entries) => {
  for (const { target, isIntersecting } of entries) {
    const video = /** @type {HTMLVideoElement} */ (target);
    const source = videos.get(video);
    if (!source) continue;
    if (isIntersecting && !video.src) {
      video.src = source.url;
      video.currentTime = source.time;
    } else if (!isIntersecting && video.src && video.paused) {
      source.time = video.currentTime;
      video.removeAttribute('src');
      video.load();
    }
  }
});

/** @type {(element: HTMLImageElement | HTMLMediaElement, content: Blob) => void} */
export function load(element, content) {
  const url = URL.createObjectURL(content);
  if (!(element instanceof HTMLVideoElement)) {
    element.src = url;
    return;
  }
  videos.set(element, { url, time: FIRST_PICTURE });
  sight.observe(element);
  // It may have left the screen while it played. Observing it anew reports where it is.
  element.onpause = () => {
    sight.unobserve(element);
    sight.observe(element);
  };
}

/** @param {HTMLImageElement | HTMLMediaElement} element Frees its content and its decoder, without waiting for the garbage collector. */
export function unload(element) {
  element.onerror = null;
  URL.revokeObjectURL(videos.get(element)?.url ?? element.src);
  videos.delete(element);
  sight.unobserve(element);
  element.removeAttribute('src');
  if (element instanceof HTMLMediaElement) element.load();
}
