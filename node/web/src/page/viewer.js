// Shows a photo as large as the window, and goes through the others of the conversation.

import { copies, isPhoto } from './copies.js';
import { $, make } from './dom.js';
import { forward } from './forwarding.js';
import { t } from './language.js';
import { plain } from './markup.js';
import { findMessage, look, messages, shown } from './scene.js';
import { draw, seek, view } from './view.js';
import { direction } from './words.js';
import { followGestures, resetZoom, zoomByKey } from './zoom.js';

/** @import { KeyedMessage } from './scene.js' */

/** @type {HTMLDialogElement} */
const viewer = $('#viewer');
/** The key of the photo's message. */
let current = '';
/** @type {string | undefined} The address of the picture on the stage, which is empty until it has come. */
let staged;
/** @type {{ step: number, around: string } | null} The log moves through the conversation, until a photo is in its window. */
let search = null;
/** @type {Set<number>} The directions in which a search has found no further photo. */
const exhausted = new Set();

/** @param {number} step Returns the keys of the stored items, in that direction. */
function keysTowards(step) {
  const keys = (shown()?.items ?? []).filter(({ at }) => at).map(({ key }) => key);
  return step < 0 ? keys.reverse() : keys;
}

/** @param {number} step */
const edge = (step) => keysTowards(step).pop() ?? current;

/** @type {(key: string, step: number) => string | undefined} */
function photoBeyond(key, step) {
  const keys = keysTowards(step);
  const photos = new Set(messages().filter((message) => isPhoto(message) && message.file?.number !== null).map((photo) => photo.key));
  return keys.slice(keys.indexOf(key) + 1).find((other) => photos.has(other));
}

/** @param {number} step */
const isAtEnd = (step) => Boolean(step < 0 ? shown()?.window.has_start : shown()?.window.has_end);

/** @param {number} step */
function mayHaveNeighbour(step) {
  if (findMessage(current) && photoBeyond(current, step)) return true;
  return !exhausted.has(step) && !(findMessage(current) && isAtEnd(step));
}

/** @param {string} key That of a message with a photo. */
export function showPhoto(key) {
  setPhoto(key);
  if (!viewer.open) viewer.showModal();
  draw();
}

/** @param {string} key */
function setPhoto(key) {
  current = key;
  staged = undefined;
  search = null;
  exhausted.clear();
}

/** @param {number} step */
function move(step) {
  if (search?.step || !mayHaveNeighbour(step)) return;
  const isInWindow = Boolean(findMessage(current));
  const next = isInWindow && photoBeyond(current, step);
  if (next) return showPhoto(next);
  moveLog(step, isInWindow ? edge(step) : current);
  draw();
}

/** @type {(step: number, around: string) => void} A `step` of 0 only brings the log back to a photo. */
function moveLog(step, around) {
  search = { step, around };
  view.reveal = { key: around, block: 'center' };
  look(view.chat, around);
}

/** @param {{ step: number, around: string }} searched The node has answered. */
function continueSearch({ step, around }) {
  search = null;
  if (!step) return;
  const found = photoBeyond(around, step);
  if (!found && !isAtEnd(step)) return moveLog(step, edge(step));
  if (found) setPhoto(found);
  else exhausted.add(step);
  moveLog(0, current);
}

export function drawViewer() {
  if (!viewer.open) return;
  if (search && shown()?.window.position.around === search.around) continueSearch(search);
  const message = findMessage(current);
  // New messages may only have moved it out of the window.
  const isDeleted = message ? !message.file : !search && (shown()?.window.has_start ?? true);
  if (isDeleted) return viewer.close();
  if (message) stage(message);
  if (search?.step) viewer.setAttribute('aria-busy', 'true');
  else viewer.removeAttribute('aria-busy');
  if (!search) {
    $('#earlier-photo').hidden = !mayHaveNeighbour(-1);
    $('#later-photo').hidden = !mayHaveNeighbour(1);
  }
  $('#save-photo').hidden = $('#forward-photo').hidden = !staged;
  // A button that has just been hidden would take the keys with it.
  if (!viewer.contains(document.activeElement) || document.activeElement?.matches('[hidden]')) $('.cancel', viewer).focus();
}

/** @param {KeyedMessage} message */
function stage({ key, file }) {
  const src = copies.get(key)?.element?.src ?? '';
  if (!file || src === staged || (staged && !src)) return;
  staged = src;
  const caption = src ? plain({ text: file.caption, parts: file.caption_parts }) : t('This photo is not here yet.');
  $('h2', viewer).textContent = file.name;
  $('#stage').replaceChildren(make('img', { src: src || undefined, alt: src && file.name, draggable: 'false' }));
  Object.assign($('figcaption', viewer), { textContent: caption, dir: direction(caption), hidden: !caption });
  resetZoom();
}

viewer.addEventListener('close', () => {
  if (viewer.open) return;
  if (search?.step) seek(current, 'center');
  setPhoto('');
  for (const part of ['#stage', 'h2', 'figcaption']) $(part, viewer).replaceChildren();
});
$('#earlier-photo').onclick = () => move(-1);
$('#later-photo').onclick = () => move(1);
$('#save-photo').onclick = () => make('a', { href: staged, download: $('h2', viewer).textContent }).click();
$('#forward-photo').onclick = () => {
  const message = findMessage(current);
  viewer.close();
  if (message) forward(message);
};
followGestures({ swiped: move, missed: () => viewer.close() });
viewer.onkeydown = ({ key, ctrlKey, metaKey }) => {
  if (ctrlKey || metaKey || zoomByKey(key)) return;
  if (key === 'ArrowLeft') move(-1);
  if (key === 'ArrowRight') move(1);
};
