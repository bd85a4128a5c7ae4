// What the user has chosen to see: a conversation, and a message in it.

import { $ } from './dom.js';
import { remember } from './memory.js';
import { conversationOf, look, markAllRead } from './scene.js';

/**
 * Why no conversation is open.
 * @typedef {object} Reason
 * @property {string} title
 * @property {string} text
 */

export const narrow = matchMedia('(max-width: 680px)');

export const view = {
  /** `#GROUP`, `@USER`, or empty. */
  chat: '',
  reason: /** @type {Reason | null} */ (null),
  /** The key of the chosen message. */
  picked: /** @type {string | null} */ (null),
  /** The key of the photo in the viewer. */
  enlarged: '',
  /** The message to scroll to once it is drawn, its place on the screen, and where the log stands meanwhile. */
  reveal: /** @type {{ key: string, block: ScrollLogicalPosition, top?: number } | null} */ (null),
};

let timer = 0;

export function draw() {
  clearTimeout(timer);
  timer = 0;
  dispatchEvent(new Event('draw'));
}

/** Draws soon, once for many changes. */
export function changed() {
  timer ||= setTimeout(draw);
}

/**
 * Opens a conversation at a message, or else at its first unread one or its end.
 * @type {(chat: string, key?: string | null) => void}
 */
export function open(chat, key = null) {
  view.chat = chat;
  view.picked = null;
  const unread = conversationOf(chat)?.unread.first;
  if (key) view.reveal = { key, block: 'center' };
  else view.reveal = unread ? { key: unread, block: 'start' } : null;
  if (chat) {
    view.reason = null;
    remember('last', chat);
  }
  look(chat, view.reveal?.key);
  document.body.classList.remove('list');
  draw();
  if (!narrow.matches) $('#line').focus();
}

/**
 * Closes the conversation without opening another one, so that no text reaches a group that the user did not mean.
 * @param {Reason} reason
 */
export function shut(reason) {
  view.reason = reason;
  open('');
}

/**
 * Scrolls to a message anywhere in the open conversation.
 * @type {(key: string, block: ScrollLogicalPosition) => void}
 */
export function seek(key, block) {
  view.picked = null;
  view.reveal = { key, block };
  look(view.chat, key);
  draw();
}

/** On a phone, the list then covers the conversation. */
export function showList() {
  document.body.classList.add('list');
  draw();
}

/** Whether the user sees the line, and so where a text or a file would go. */
export const canWrite = () => $('#line').offsetParent !== null;

/** Jumps to the latest message. All that the user skips counts as read. */
export function toEnd() {
  view.reveal = null;
  markAllRead();
  look(view.chat);
  draw();
}

/** @param {string | null} key */
export function pick(key) {
  view.picked = view.picked === key ? null : key;
  view.reveal = view.picked ? { key: view.picked, block: 'nearest' } : null;
  draw();
}
