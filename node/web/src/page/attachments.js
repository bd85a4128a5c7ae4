// The files of a draft: those that the user has chosen, dropped or pasted, until they are sent.

import { keepUpload } from './copies.js';
import { $, make, update } from './dom.js';
import { icon } from './icons.js';
import { t, tn } from './language.js';
import { isConnected, newId } from './link.js';
import { duration, isVoice, kindByName, measure, typeOf } from './media.js';
import { recall, remember } from './memory.js';
import { notice } from './notices.js';
import { COPY_MAX, withFiles } from './outbox-store.js';
import { postFile } from './outbox.js';
import { rarerFormats, withoutMetadata } from './photo.js';
import { previewBlob } from './previews.js';
import { isFormer, me } from './scene.js';
import { UNREADABLE } from './transfer.js';
import { canWrite, changed, open, view } from './view.js';
import { isolated } from './words.js';

/** @import { Looks } from './media.js' */
/** @import { Entry, How } from './outbox.js' */
/** @import { Item } from './sheet.js' */

/** @typedef {Looks & { id: string, file: File, original: File }} Attachment `file` is the original without its metadata. */

const LOAD_LATER_MS = 60_000;

/** @type {Map<string, Attachment[]>} By conversation. */
const attached = new Map();
/** @type {WeakMap<Entry, Attachment & { sent: Attachment[] }>} The files of one draft share `sent`, the photos that lost their metadata. */
const posted = new WeakMap();
/** @type {HTMLInputElement} It is not in the document, so only this keeps it from the garbage collector. */
let chooser;
/** @type {Promise<unknown> | null} Work on attachments that is not finished. */
export let preparing = null;

/** @param {() => Promise<unknown>} work It follows all earlier work, so that the files keep their order. */
function prepare(work) {
  const own = (preparing ?? Promise.resolve()).then(work).finally(() => {
    if (preparing === own) preparing = null;
    changed();
  });
  preparing = own;
}

/** @param {string} chat */
const storageKey = (chat) => `draft ${me.user} ${chat}`;

/** @param {string} chat Where an earlier page, or another tab, has attached files. */
export function loadAttachments(chat) {
  if (!recall(`attached ${chat}`)) return void attached.set(chat, []);
  prepare(async () => attached.set(chat, await withFiles((files) => files.get(storageKey(chat))) ?? []));
}

/** @type {(chat: string, all: Attachment[]) => void} */
export function setAttachments(chat, all) {
  attached.set(chat, all);
  changed();
  const copied = all.filter(({ original }) => original.size <= COPY_MAX);
  if (!copied.length) remember(`attached ${chat}`, undefined);
  const stored = copied.length ? withFiles((files) => files.put(copied, storageKey(chat))) : withFiles((files) => files.delete(storageKey(chat)));
  // Other tabs look once this has changed.
  stored.then((key) => key && attached.get(chat) === all && remember(`attached ${chat}`, newId()));
}

/** @param {string} chat */
export const attachmentsOf = (chat) => attached.get(chat) ?? [];

/**
 * @param {File[]} files
 * @param {Looks} [looks] Those of a forwarded file. This browser may be unable to decode it.
 */
export function attach(files, looks) {
  const { chat } = view;
  if (!chat || !canWrite()) return notice({ text: t('Choose a conversation first. Nothing was sent.') });
  for (const original of files) {
    prepare(async () => {
      const about = { kind: 'file', user: original.name };
      try {
        const isSpoken = isVoice({ name: original.name, ...looks });
        await add(chat, isSpoken ? original : await withoutMetadata(original), original, looks);
      } catch (error) {
        const asItIs = () => {
          if (view.chat !== chat) open(chat);
          prepare(() => add(chat, original, original, looks));
        };
        if (error instanceof DOMException) notice({ ...about, text: `${isolated(original.name)}: ${UNREADABLE}` });
        else notice({ ...about, text: t('{file} was not attached: the browser cannot check it for a GPS position.', { file: original.name }), choices: [[t('Attach the original'), asItIs]] });
      }
    });
  }
  $('#line').focus();
}

/** @type {(chat: string, file: File, original: File, known?: Looks) => Promise<void>} */
export async function add(chat, file, original, known) {
  const isComplete = known?.preview || isVoice({ name: file.name, ...known });
  const looks = isComplete ? known : await measure(file);
  setAttachments(chat, [...attachmentsOf(chat), { id: newId(), file, original, ...looks }]);
}

/**
 * Sends a draft's files. The first one takes its caption and its quote.
 * @type {(chat: string, how: How) => void}
 */
export function sendAttachments(chat, how) {
  sendFiles(chat, attachmentsOf(chat), how);
  setAttachments(chat, []);
}

/** @type {(chat: string, all: Attachment[], how: How) => void} */
export function sendFiles(chat, all, how) {
  /** @type {Attachment[]} */
  const sent = [];
  for (const [index, attachment] of all.entries()) {
    const { file, shape, preview } = attachment;
    posted.set(postFile(chat, file, { ...(index ? {} : how), shape, preview }), { ...attachment, sent });
  }
}

/** @param {Entry} entry A file that the node has refused. It returns to its draft. */
export function fileRefused(entry) {
  const known = posted.get(entry);
  if (known) setAttachments(entry.chat, [...attachmentsOf(entry.chat), { id: known.id, file: known.file, original: known.original, shape: known.shape, preview: known.preview }]);
}

export function drawAttachments() {
  const { chat } = view;
  if (!attached.has(chat)) {
    attached.set(chat, []);
    loadAttachments(chat);
  }
  $('#attached').hidden = !attachmentsOf(chat).length || isFormer(chat);
  update($('#attached'), attachmentsOf(chat).map((attachment) => thumbnail(chat, attachment)));
}

/** @type {(chat: string, attachment: Attachment) => Item} */
const thumbnail = (chat, { id, file, shape, preview }) => [id, () => {
  const words = shape && isVoice({ name: file.name, shape }) ? t('Voice message, {duration}', { duration: duration(shape.millis) }) : file.name;
  const picture = preview ? previewBlob(preview) : kindByName(file.name) === 'image' && new Blob([file], { type: typeOf(file.name) });
  const name = make('bdi', {}, words);
  const image = picture && make('img', { src: URL.createObjectURL(picture), alt: file.name, title: file.name });
  if (image) {
    image.addEventListener('error', () => image.replaceWith(name));
    image.onload = image.onerror = () => URL.revokeObjectURL(image.src);
  }
  const remove = () => {
    setAttachments(chat, attachmentsOf(chat).filter((other) => other.id !== id));
    $('#line').focus();
  };
  const label = isVoice({ name: file.name, shape }) ? t('Remove the voice message') : t('Remove {file}', { file: file.name });
  return make('li', {}, image || name, make('button', { class: 'icon', 'aria-label': label, onclick: remove }, icon('close')));
}];

/**
 * Offers to send the originals of photos and videos that the node has taken.
 * @type {(entry: Entry, number: number) => void}
 */
export function fileSent(entry, number) {
  const photo = posted.get(entry);
  if (!photo) return;
  const { file, original, sent } = photo;
  keepUpload(number, file);
  if (file === original) return;
  sent.push(photo);
  const sendOriginals = () => {
    for (const each of sent.splice(0)) postFile(entry.chat, each.original, { shape: each.shape, preview: each.preview });
  };
  const text = sent.length === 1
    ? t('{file} was sent without its GPS position, if any, and other hidden details.', { file: original.name })
    : tn(['{count} file was sent without its GPS position, if any, and other hidden details.', '{count} files were sent without their GPS positions, if any, and other hidden details.'], sent.length);
  notice({ kind: 'position', text, choices: [[sent.length === 1 ? t('Send the original') : t('Send the originals'), sendOriginals]] });
}

// The user may attach a video later, while the node is out of reach.
const loading = setInterval(() => isConnected() && rarerFormats().finally(() => clearInterval(loading)).catch(() => {}), LOAD_LATER_MS);

$('#attach').onclick = () => {
  chooser = make('input', { type: 'file', multiple: '', onchange: () => attach([...chooser.files ?? []]) });
  chooser.click();
};
