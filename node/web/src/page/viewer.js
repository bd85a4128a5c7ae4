// Shows a photo as large as the window, and goes through the others of the conversation.

import { $, make } from './dom.js';
import { direction } from './words.js';

/** @type {HTMLDialogElement} */
const viewer = $('#viewer');
/** @type {HTMLImageElement | undefined} The photo in the conversation. */
let current;

/** @param {number} step */
function neighbour(step) {
  const all = /** @type {HTMLImageElement[]} */ ([...document.querySelectorAll('#log .picture img[src]')]);
  return current && all.includes(current) ? all[all.indexOf(current) + step] : undefined;
}

/** @param {HTMLImageElement | undefined} image */
export function showPhoto(image) {
  if (!image?.src) return;
  current = image;
  const caption = image.closest('#log > *')?.querySelector('.caption')?.textContent;
  $('h2', viewer).textContent = image.alt;
  $('figure', viewer).replaceChildren(make('img', { src: image.src, alt: image.alt }), caption ? make('figcaption', { dir: direction(caption) }, caption) : '');
  $('#earlier-photo').hidden = !neighbour(-1);
  $('#later-photo').hidden = !neighbour(1);
  if (!viewer.open) viewer.showModal();
  // A button that has just been hidden would take the keys with it.
  if (!viewer.contains(document.activeElement) || document.activeElement?.matches('[hidden], #save-photo')) $('.cancel', viewer).focus();
}

$('#earlier-photo').onclick = () => showPhoto(neighbour(-1));
$('#later-photo').onclick = () => showPhoto(neighbour(1));
$('#save-photo').onclick = () => make('a', { href: current?.src, download: current?.alt }).click();
$('figure', viewer).onclick = () => viewer.close();
viewer.onkeydown = ({ key }) => {
  if (key === 'ArrowLeft') showPhoto(neighbour(-1));
  if (key === 'ArrowRight') showPhoto(neighbour(1));
};
