// Puts a message into the draft of another conversation.

import { attach } from './attachments.js';
import { copies } from './copies.js';
import { $, make } from './dom.js';
import { draftOf, setContext, setDraft } from './drafts.js';
import { faceOf, titleOf } from './names.js';
import { isFormer } from './scene.js';
import { afterClosing, closeSheet, showSheet } from './sheet.js';
import { byTime, otherPeople } from './sidebar.js';
import { open, view } from './view.js';

/** @import { KeyedMessage } from './scene.js' */

const TITLE = 'Forward to';
/** The message for which the user has last chosen a conversation. */
let latest = { chat: '', key: '' };

/** @param {KeyedMessage} message A file must be in the browser, as a photo or a recording is. */
export function canForward({ key, file, invitation }) {
  const copy = copies.get(key);
  return file ? Boolean(copy?.content && !copy.reading) : !invitation;
}

/** @param {KeyedMessage} message */
export async function forward({ key, text, file }) {
  latest = { chat: view.chat, key };
  const content = await copies.get(key)?.content;
  /** @param {string} chat */
  const to = (chat) => {
    open(chat);
    if (draftOf(chat).edits) setContext({});
    setDraft(chat, [draftOf(chat).text, file ? file.caption : text].filter(Boolean).join('\n'));
    // Another person's text must not run as a command.
    draftOf(chat).isForwarded = true;
    if (file && content) attach([new File([content], file.name)]);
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
