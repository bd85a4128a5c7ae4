// Shows a photo as large as the window, and goes through the others of the conversation.

import { copies, fetchToNode, isPhoto, isReceived, progress } from './copies.js';
import { $, make } from './dom.js';
import { forward } from './forwarding.js';
import { sentences, t } from './language.js';
import { isConnected } from './link.js';
import { plain } from './markup.js';
import { findMessage, look, messages, shown } from './scene.js';
import { report } from './sheet.js';
import { draw, seek, view } from './view.js';
import { direction } from './words.js';
import { followGestures, resetZoom, zoomByKey } from './zoom.js';

/** @import { File } from 'timeline' */
/** @import { KeyedMessage } from './scene.js' */

/** @type {HTMLDialogElement} */
const viewer = $('#viewer');
/** Whether the node has been asked for the photo. */
let isFetched = false;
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
const edge = (step) => keysTowards(step).pop() ?? view.enlarged;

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
  if (findMessage(view.enlarged) && photoBeyond(view.enlarged, step)) return true;
  return !exhausted.has(step) && !(findMessage(view.enlarged) && isAtEnd(step));
}

/** @param {string} key That of a message with a photo. */
export function showPhoto(key) {
  setPhoto(key);
  if (!viewer.open) viewer.showModal();
  draw();
}

/** @param {string} key */
function setPhoto(key) {
  view.enlarged = key;
  staged = undefined;
  isFetched = false;
  search = null;
  exhausted.clear();
}

/** @param {number} step */
function move(step) {
  if (search?.step || !mayHaveNeighbour(step)) return;
  const isInWindow = Boolean(findMessage(view.enlarged));
  const next = isInWindow && photoBeyond(view.enlarged, step);
  if (next) return showPhoto(next);
  moveLog(step, isInWindow ? edge(step) : view.enlarged);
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
  moveLog(0, view.enlarged);
}

export function drawViewer() {
  if (!viewer.open) return;
  if (search && shown()?.window.position.around === search.around) continueSearch(search);
  const message = findMessage(view.enlarged);
  // New messages may only have moved it out of the window.
  const isDeleted = message ? !message.file : !search && (shown()?.window.has_start ?? true);
  if (isDeleted) return viewer.close();
  if (message) stage(message);
  if (message && !search?.step) fetchPhoto(message);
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

/** @param {KeyedMessage} message A large photo does not come by itself. */
function fetchPhoto({ key, author }) {
  const copy = copies.get(key);
  if (!copy || isFetched || !isConnected()) return;
  isFetched = true;
  const isMissing = copy.isGone || (isReceived(author, copy.file) && !/running|complete/.test(copy.file.transfers[0].state));
  if (isMissing && !copy.isFetched) fetchToNode(copy).catch(report);
}

/** @param {File} file Says how far a photo has come. */
function whereabouts(file) {
  const [here] = file.transfers;
  if (here?.state === 'failed') return here.why ? t('Failed: {reason}', { reason: here.why }) : t('Failed');
  return sentences(t('This photo is not here yet.'), here?.state === 'running' && progress(file, here));
}

/** @param {KeyedMessage} message */
function stage({ key, file }) {
  const src = copies.get(key)?.element?.src ?? '';
  if (!file || (staged && (src === staged || !src))) return;
  const caption = src ? plain({ text: file.caption, parts: file.caption_parts }) : whereabouts(file);
  Object.assign($('figcaption', viewer), { textContent: caption, dir: direction(caption), hidden: !caption });
  if (src === staged) return;
  staged = src;
  $('h2', viewer).textContent = file.name;
  $('#stage').replaceChildren(make('img', { src: src || undefined, alt: src && file.name, draggable: 'false' }));
  resetZoom();
}

viewer.addEventListener('close', () => {
  if (viewer.open) return;
  if (search?.step) seek(view.enlarged, 'center');
  setPhoto('');
  for (const part of ['#stage', 'h2', 'figcaption']) $(part, viewer).replaceChildren();
});
$('#earlier-photo').onclick = () => move(-1);
$('#later-photo').onclick = () => move(1);
$('#save-photo').onclick = () => make('a', { href: staged, download: $('h2', viewer).textContent }).click();
$('#forward-photo').onclick = () => {
  const message = findMessage(view.enlarged);
  viewer.close();
  if (message) forward(message);
};
followGestures({ swiped: move, missed: () => viewer.close() });
viewer.onkeydown = ({ key, ctrlKey, metaKey }) => {
  if (ctrlKey || metaKey || zoomByKey(key)) return;
  if (key === 'ArrowLeft') move(-1);
  if (key === 'ArrowRight') move(1);
};
