// Sends the files that the user chooses, drops or pastes.

import { $, make } from './dom.js';
import { keepUpload } from './files.js';
import { titleOf } from './names.js';
import { notice } from './notices.js';
import { postFile } from './outbox.js';
import { withoutMetadata } from './photo.js';
import { preview } from './preview.js';
import { UNREADABLE } from './transfer.js';
import { toEnd, view } from './view.js';

/** @import { Entry } from './outbox.js' */

/** @type {WeakMap<Entry, { file: File, original: File, sent: File[] }>} The files of one choice share `sent`, the photos that lost their metadata. */
const posted = new WeakMap();
/** @type {HTMLInputElement} It is not in the document, so only this keeps it from the garbage collector. */
let chooser;

/** @param {File[]} files */
async function send(files, chat = view.chat) {
  if (!chat) return notice({ text: 'Choose a conversation first. Nothing was sent.' });
  toEnd();
  /** @type {File[]} */
  const sent = [];
  for (const original of files) {
    const about = { kind: 'file', user: original.name };
    try {
      const file = await withoutMetadata(original);
      posted.set(postFile(chat, file), { file, original, sent });
    } catch (error) {
      const choices = [['Send the original', () => postFile(chat, original)]];
      if (error instanceof DOMException) notice({ ...about, text: `${original.name}: ${UNREADABLE}` });
      else notice({ ...about, text: `${original.name} was not sent: the browser cannot check it for a GPS position.`, choices });
    }
  }
}

/**
 * Offers to send the originals of photos that the node has taken.
 * @type {(entry: Entry, number: number) => void}
 */
export function fileSent(entry, number) {
  const photo = posted.get(entry);
  if (!photo) return;
  const { file, original, sent } = photo;
  keepUpload(number, file);
  if (file === original) return;
  sent.push(original);
  const sendOriginals = () => {
    for (const each of sent.splice(0)) postFile(entry.chat, each);
  };
  if (sent.length === 1) notice({ kind: 'position', title: original.name, text: 'was sent without its GPS position, if any, and other hidden details.', choices: [['Send the original', sendOriginals]] });
  else notice({ kind: 'position', title: `${sent.length} photos`, text: 'were sent without their GPS positions, if any, and other hidden details.', choices: [['Send the originals', sendOriginals]] });
}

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
    else notice({ kind: 'file', user: file.name, text: `${file.name} is a folder, and was not sent. Pack it into one file first, such as a zip file.` });
  }
  return files;
}

$('#attach').onclick = () => {
  chooser = make('input', { type: 'file', multiple: '', onchange: () => send([...chooser.files ?? []]) });
  chooser.click();
};
$('#line').onpaste = (/** @type {ClipboardEvent} */ { clipboardData }) => {
  const { chat } = view;
  // A copied table is a text and an image.
  const files = clipboardData?.getData('text') ? [] : filesOf(clipboardData);
  if (files.length && chat) preview(files, titleOf(chat), () => send(files, chat));
  else if (files.length) send(files);
};

/** @param {DragEvent} event */
function drag(event) {
  // Dragged text is left to the browser, which puts it into the line.
  if (event.target === $('#line') && !event.dataTransfer?.types.includes('Files')) return;
  event.preventDefault();
  const files = event.type === 'drop' ? filesOf(event.dataTransfer) : [];
  if (files.length) send(files);
}
document.ondragover = drag;
document.ondrop = drag;
