// Puts a message into the draft of another conversation.

import { attach } from './attachments.js';
import { COPYABLE_MAX, copies, isReceived, obtain, withContent } from './copies.js';
import { $, make } from './dom.js';
import { draftOf, inLines, setContext, setDraft } from './drafts.js';
import { t } from './language.js';
import { faceOf, titleOf } from './names.js';
import { close, notice } from './notices.js';
import { previewText } from './previews.js';
import { isFormer } from './scene.js';
import { afterClosing, closeSheet, showSheet } from './sheet.js';
import { byTime, otherPeople } from './sidebar.js';
import { open, view } from './view.js';

/** @import { KeyedMessage } from './scene.js' */

const TITLE = t('Forward to');
/** The message for which the user has last chosen a conversation. */
let latest = { chat: '', key: '' };

/** @param {KeyedMessage} message A file passes through the browser's memory. */
export function canForward({ key, author, file, invitation }) {
  if (!file) return !invitation;
  const copy = copies.get(key);
  if (!copy || copy.reading || file.bytes > COPYABLE_MAX) return false;
  const [{ state }] = copy.file.transfers;
  return isReceived(author, copy.file) ? state !== 'running' : state === 'offered';
}

/** @param {KeyedMessage} message Its file comes first, and its row shows how far. */
export function forward(message) {
  const copy = message.file && copies.get(message.key);
  if (!copy) return choose(view.chat, message);
  if (isReceived(message.author, copy.file) && copy.file.transfers[0].state !== 'complete') {
    notice({ kind: 'forward', text: t('{file} must arrive first. Then you choose who gets it.', { file: copy.file.name }) });
  }
  // The message may have been deleted meanwhile.
  obtain(copy, message.author, () => withContent(copy, (content) => copies.has(copy.key) && choose(copy.chat, message, content)));
}

/** @type {(from: string, message: KeyedMessage, content?: Blob) => void} */
function choose(from, { key, text, file }, content) {
  close(({ kind }) => kind === 'forward');
  latest = { chat: from, key };
  /** @param {string} chat */
  const to = (chat) => {
    open(chat);
    if (draftOf(chat).edits) setContext({});
    setDraft(chat, inLines(draftOf(chat).text, file ? file.caption : text));
    if (file && content) attach([new File([content], file.name)], { shape: file.shape ?? undefined, preview: previewText(key) });
  };
  /** @param {string} chat */
  const target = (chat) => make('button', { class: 'entry', onclick: afterClosing(() => to(chat)) }, faceOf(chat), make('bdi', {}, titleOf(chat)));
  const chats = [...byTime().map(({ chat }) => chat), ...otherPeople().map(({ user }) => `@${user}`)];
  showSheet(TITLE, () => chats.filter((chat) => !isFormer(chat)).map((chat) => [chat, () => target(chat)]));
}

/**
 * Ends the choice for a message that is deleted.
 * @param {string} chat
 * @param {string} [key] One message, or else all of them.
 */
export function stopForwarding(chat, key = latest.key) {
  if (latest.chat === chat && latest.key === key && $('#sheet-title').textContent === TITLE) closeSheet();
}
