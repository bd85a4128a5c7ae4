// The files of a draft: those that the user has chosen, dropped or pasted, until they are sent.

import { $, make, update } from './dom.js';
import { contentOf, keep, prepare, release, withFiles } from './file-store.js';
import { icon } from './icons.js';
import { t } from './language.js';
import { isConnected } from './link.js';
import { duration, isVoice, kindByName, typeOf } from './media.js';
import { recall, remember } from './memory.js';
import { notice } from './notices.js';
import { rarerFormats } from './photo.js';
import { previewBlob } from './previews.js';
import { isFormer, me } from './scene.js';
import { canWrite, changed, open, view } from './view.js';
import { isolated } from './words.js';

/** @import { Attachment } from './file-store.js' */
/** @import { Failure } from './link.js' */
/** @import { Looks } from './media.js' */

const LOAD_LATER_MS = 60_000;

/** @type {HTMLInputElement} It is not in the document, so only this keeps it from the garbage collector. */
let chooser;

/** @type {(chat: string) => Attachment[]} */
export function attachmentsOf(chat) {
  const stored = recall(`attached ${chat}`) ?? [];
  if (Array.isArray(stored)) return stored;
  upgrade(chat);
  return [];
}

/** @param {string} chat Release 0.9.0 has kept its files in one item. */
async function upgrade(chat) {
  setAttachments(chat, []);
  const key = `draft ${me.user} ${chat}`;
  for (const { file, shape, preview } of await withFiles((files) => files.get(key)) ?? []) add(chat, keep(file, { shape, preview, isOriginal: true }));
  withFiles((files) => files.delete(key));
}

/** @type {(chat: string, all: Attachment[]) => void} */
export function setAttachments(chat, all) {
  remember(`attached ${chat}`, all);
  changed();
}

/** @type {(chat: string, file: Attachment) => void} */
export const add = (chat, file) => setAttachments(chat, [...attachmentsOf(chat), file]);

/** @type {(chat: string, file: Attachment) => void} */
export function detach(chat, file) {
  setAttachments(chat, attachmentsOf(chat).filter(({ id }) => id !== file.id));
  release(file);
}

/**
 * @param {File[]} files
 * @param {Looks} [looks] Those of a forwarded file.
 */
export function attach(files, looks) {
  if (!view.chat || !canWrite()) return notice({ text: t('Choose a conversation first. Nothing was sent.') });
  setAttachments(view.chat, [...attachmentsOf(view.chat), ...files.map((file) => keep(file, looks))]);
  $('#line').focus();
}

export function drawAttachments() {
  const { chat } = view;
  const all = isFormer(chat) ? [] : attachmentsOf(chat);
  $('#attached').hidden = !all.length;
  update($('#attached'), all.map((file) => [`${file.id} ${file.isPrepared} ${file.isOriginal}`, () => thumbnail(chat, file)]));
  const cleaned = all.filter(({ hasDetails }) => hasDetails);
  $('#original').hidden = !cleaned.length;
  $('#original input').checked = cleaned.length > 0 && cleaned.every(({ isOriginal }) => isOriginal);
}

/** @param {Pick<Attachment, 'name' | 'shape'>} file */
export const labelOf = (file) => (isVoice(file) ? t('Voice message, {duration}', { duration: duration(file.shape?.millis ?? 0) }) : file.name);

/** @type {(chat: string, file: Attachment) => HTMLElement} It prepares its file. */
function thumbnail(chat, file) {
  const name = make('bdi', {}, labelOf(file));
  const remove = () => {
    detach(chat, file);
    $('#line').focus();
  };
  const label = isVoice(file) ? t('Remove the voice message') : t('Remove {file}', { file: file.name });
  const isAttached = () => attachmentsOf(chat).some(({ id }) => id === file.id);
  prepare(file).then(({ cleaned, facts }) => {
    if (!file.isPrepared) return setAttachments(chat, attachmentsOf(chat).map((it) => (it.id === file.id ? { ...it, ...facts } : it)));
    const picture = file.preview ? previewBlob(file.preview) : kindByName(file.name) === 'image' && new Blob([cleaned], { type: typeOf(file.name) });
    if (!picture) return undefined;
    const image = make('img', { src: URL.createObjectURL(picture), alt: file.name, title: file.name, onerror: () => image.replaceWith(name) });
    for (const event of ['load', 'error']) image.addEventListener(event, () => URL.revokeObjectURL(image.src));
    return name.replaceWith(image);
  }, (/** @type {Failure} */ error) => {
    if (error.code === 'no_copy') name.after(make('button', { class: 'choice', onclick: () => choose(remove) }, t('Attach it again')));
    else if (isAttached()) refuse(chat, file, error);
  });
  return make('li', { 'aria-busy': `${!file.isPrepared}` }, name, make('button', { class: 'icon', 'aria-label': label, onclick: remove }, icon('close')));
}

/** @type {(chat: string, file: Attachment, error: Failure) => Promise<void>} */
async function refuse(chat, file, { code, text }) {
  const original = code === 'unchecked' && await contentOf({ ...file, isOriginal: true });
  detach(chat, file);
  const about = { kind: 'file', user: file.name };
  if (!original) return notice({ ...about, text: `${isolated(file.name)}: ${text}` });
  const asItIs = () => {
    if (view.chat !== chat) open(chat);
    add(chat, keep(original, { shape: file.shape, preview: file.preview, isOriginal: true }));
  };
  const why = t('{file} was not attached: the browser cannot check it for a GPS position.', { file: file.name });
  return notice({ ...about, text: why, choices: [[t('Attach the original'), asItIs]] });
}

/** @param {() => void} [chosen] */
function choose(chosen) {
  const onchange = () => {
    chosen?.();
    attach([...chooser.files ?? []]);
  };
  chooser = make('input', { type: 'file', multiple: '', onchange });
  chooser.click();
}

// The user may attach a video later, while the node is out of reach.
const loading = setInterval(() => isConnected() && rarerFormats().finally(() => clearInterval(loading)).catch(() => {}), LOAD_LATER_MS);

$('#attach').onclick = () => choose();
$('#original input').onchange = () => {
  const isOriginal = $('#original input').checked;
  setAttachments(view.chat, attachmentsOf(view.chat).map((file) => (file.hasDetails ? { ...file, isOriginal } : file)));
};
