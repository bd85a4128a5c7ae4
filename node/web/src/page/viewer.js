// Shows a photo as large as the window, and goes through the others of the conversation.

import { $, make } from './dom.js';
import { forward } from './forwarding.js';
import { findMessage, shown } from './scene.js';
import { direction } from './words.js';
import { followGestures, resetZoom, zoomByKey } from './zoom.js';

/** @type {HTMLDialogElement} */
const viewer = $('#viewer');
/** @type {HTMLImageElement | undefined} The photo in the conversation. */
let current;
/** The key of its message. */
let currentKey = '';

/** @param {number} step */
function neighbour(step) {
  const all = /** @type {HTMLImageElement[]} */ ([...document.querySelectorAll('#log .picture img[src]')]);
  return current && all.includes(current) ? all[all.indexOf(current) + step] : undefined;
}

/** @param {HTMLImageElement | undefined} image */
export function showPhoto(image) {
  if (!image?.src) return;
  current = image;
  currentKey = image.closest('.msg')?.getAttribute('data-key') ?? '';
  const caption = image.closest('#log > *')?.querySelector('.caption')?.textContent ?? '';
  $('h2', viewer).textContent = image.alt;
  $('#stage').replaceChildren(make('img', { src: image.src, alt: image.alt, draggable: 'false' }));
  Object.assign($('figcaption', viewer), { textContent: caption, dir: direction(caption), hidden: !caption });
  $('#earlier-photo').hidden = !neighbour(-1);
  $('#later-photo').hidden = !neighbour(1);
  if (!viewer.open) viewer.showModal();
  resetZoom();
  // A button that has just been hidden would take the keys with it.
  if (!viewer.contains(document.activeElement) || document.activeElement?.matches('[hidden], #forward-photo')) $('.cancel', viewer).focus();
}

/** Closes the viewer if its photo is deleted. New messages may only have moved it out of the window. */
export function drawViewer() {
  const message = findMessage(currentKey);
  const isDeleted = message ? !message.file : (shown()?.window.has_start ?? true);
  if (!current || !isDeleted) return;
  current = undefined;
  viewer.close();
  for (const part of ['#stage', 'h2', 'figcaption']) $(part, viewer).replaceChildren();
}

$('#earlier-photo').onclick = () => showPhoto(neighbour(-1));
$('#later-photo').onclick = () => showPhoto(neighbour(1));
$('#save-photo').onclick = () => make('a', { href: current?.src, download: current?.alt }).click();
$('#forward-photo').onclick = () => {
  const message = findMessage(currentKey);
  viewer.close();
  if (message) forward(message);
};
followGestures({ swiped: (step) => showPhoto(neighbour(step)), missed: () => viewer.close() });
viewer.onkeydown = ({ key, ctrlKey, metaKey }) => {
  if (ctrlKey || metaKey || zoomByKey(key)) return;
  if (key === 'ArrowLeft') showPhoto(neighbour(-1));
  if (key === 'ArrowRight') showPhoto(neighbour(1));
};
