// The contents of attached files, until they are sent. Drafts and entries have only their descriptions.

import { t } from './language.js';
import { newId } from './link.js';
import { isVoice, measure } from './media.js';
import { LARGE } from './outbox.js';
import { withoutMetadata } from './photo.js';
import { me } from './scene.js';
import { transact } from './storage.js';
import { UNREADABLE } from './transfer.js';

/** @import { Looks } from './media.js' */

/**
 * @typedef {object} Facts
 * @property {boolean} [isOriginal] Whether it is sent as it is.
 * @property {boolean} [hasDetails] Whether cleaning removes something.
 * @property {boolean} [isCopied] Whether it outlasts a reload.
 * @property {boolean} [isPrepared] Whether those two and its looks are known.
 */

/** @typedef {Looks & Facts & { id: string, name: string, bytes: number }} Attachment */

/** @type {Map<string, { original: File, copying: Promise<unknown> | false }>} Those that were attached in this tab. */
const attached = new Map();
/** @type {Map<string, Promise<{ original: File, cleaned: File, facts: Partial<Attachment> }>>} */
const preparations = new Map();
/** @type {Promise<unknown>} A phone has the memory for one preparation at a time. */
let turn = Promise.resolve();

/** @type {<T>(act: (files: IDBObjectStore) => IDBRequest<T>) => Promise<T | undefined>} A failure returns nothing. */
export const withFiles = (act) => transact('decury/outbox', 'files', act).catch(() => undefined);

/** @type {(original: File, known?: Looks & Facts) => Attachment} */
export function keep(original, known) {
  const id = `${me.user} ${newId()}`;
  attached.set(id, { original, copying: original.size <= LARGE && withFiles((files) => files.put(original, id)) });
  return { ...known, id, name: original.name, bytes: original.size };
}

/** @param {Attachment} file */
export function release({ id }) {
  attached.delete(id);
  preparations.delete(id);
  withFiles((files) => files.delete(id));
}

/** @param {Attachment} file */
async function clean(file) {
  const { original, copying } = attached.get(file.id) ?? { original: await withFiles((files) => files.get(file.id)), copying: true };
  if (!original) throw { code: 'no_copy', text: t('the page was reloaded before it was sent. Attach it again, or remove it.') };
  const isUnchecked = isVoice(file) || (file.isOriginal && !file.hasDetails);
  const cleaned = isUnchecked ? original : await withoutMetadata(original).catch((error) => {
    throw error instanceof DOMException ? { text: UNREADABLE } : { code: 'unchecked', text: t('the browser cannot check it for a GPS position.') };
  });
  // This browser may be unable to decode a forwarded file.
  const looks = file.isPrepared || file.preview || isVoice(file) ? {} : await measure(cleaned);
  return { original, cleaned, facts: { ...looks, hasDetails: cleaned !== original, isCopied: Boolean(await copying), isPrepared: true } };
}

/** @param {Attachment} file Cleans and measures it, once. A failure names it. */
export function prepare(file) {
  const work = preparations.get(file.id) ?? turn.then(() => clean(file)).catch((error) => {
    preparations.delete(file.id);
    throw { ...error, file: file.name };
  });
  preparations.set(file.id, work);
  turn = Promise.allSettled([turn, work]).then(() => {});
  return work;
}

/** @param {Attachment} file Returns what is sent. */
export async function contentOf(file) {
  const { original, cleaned } = await prepare(file);
  return file.isOriginal ? original : cleaned;
}
