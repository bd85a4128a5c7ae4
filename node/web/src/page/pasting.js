// Pasting and dropping. Both work anywhere on the page, and go to the place that the user sees.

import { attach } from './attachments.js';
import { $ } from './dom.js';
import { insert } from './drafts.js';
import { t } from './language.js';
import { notice } from './notices.js';
import { canWrite, open } from './view.js';

/** @param {EventTarget | null} target Whether it takes text by itself. */
export const isField = (target) => target instanceof Element && target.matches('textarea, input:not([type=radio], [type=checkbox], [type=file])');

/** @returns {HTMLElement | null} What the user sees instead of the conversation. */
const cover = () => $('dialog[open], .outside #door');

/**
 * Returns the files of a drop or a paste. Browsers list a folder like a file, and fail only when it is read.
 * @param {DataTransfer | null} transfer
 */
function filesOf(transfer) {
  const files = [];
  for (const item of transfer?.items ?? []) {
    const file = item.getAsFile();
    if (!file) continue;
    if (!item.webkitGetAsEntry()?.isDirectory) files.push(file);
    else notice({ kind: 'file', user: file.name, text: t('{file} is a folder, and was not sent. Pack it into one file first, such as a zip file.', { file: file.name }) });
  }
  return files;
}

/** @param {DataTransfer} transfer */
function takeFiles(transfer) {
  const shown = cover();
  const chooser = shown && $('input[type=file]', shown);
  // A backup has the user's key, and must not land in the draft behind its form.
  if (chooser) {
    chooser.files = transfer.files;
    chooser.dispatchEvent(new Event('change'));
  } else if (!$('.outside')) {
    $('dialog[open]')?.close();
    attach(filesOf(transfer));
  }
}

/** @param {string} text */
function takeText(text) {
  if (!cover() && canWrite()) return insert(text);
  const field = [...(cover() ?? $('nav')).querySelectorAll('input')].find((input) => isField(input) && input.offsetParent && !input.value);
  if (!field) return;
  field.value = field.maxLength > 0 ? text.slice(0, field.maxLength) : text;
  field.focus();
  field.dispatchEvent(new Event('input', { bubbles: true }));
}

/** @type {(event: Event, text: string) => void} */
function offerText(event, text) {
  if (isField(event.target)) return;
  event.preventDefault();
  if (text) takeText(text);
}

document.addEventListener('paste', (event) => {
  const transfer = event.clipboardData;
  if (!transfer) return;
  // A copied table is a text and an image.
  const text = transfer.getData('text');
  if (text || !transfer.files.length) return offerText(event, text);
  event.preventDefault();
  takeFiles(transfer);
}, true);

document.ondragover = (event) => {
  const hasFiles = Boolean(event.dataTransfer?.types.includes('Files'));
  if (hasFiles || !isField(event.target)) event.preventDefault();
  document.body.classList.toggle('dropping', hasFiles && !entryAt(event) && !cover());
};
document.ondragleave = () => document.body.classList.remove('dropping');

/** @param {DragEvent} event Returns the conversation of the list that it is over. */
const entryAt = ({ target }) => (target instanceof Element ? target.closest('[data-chat]')?.getAttribute('data-chat') : null);

document.ondrop = (event) => {
  document.body.classList.remove('dropping');
  const transfer = event.dataTransfer;
  if (!transfer) return;
  const chat = entryAt(event);
  if (chat) open(chat);
  if (!transfer.types.includes('Files')) return offerText(event, transfer.getData('text'));
  event.preventDefault();
  takeFiles(transfer);
};
