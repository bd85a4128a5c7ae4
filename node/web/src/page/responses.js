// What people do with a message: reactions below it, and the choices that a tap opens.

import { copyButton } from './clipboard.js';
import { $, make } from './dom.js';
import { draftOf, setContext, setDraft } from './drafts.js';
import { chooseEmoji } from './emoji.js';
import { named, titleOf } from './names.js';
import { isFormer, me, scene } from './scene.js';
import { action, afterClosing, command, confirmFirst, showSheet } from './sheet.js';
import { open, pick, view } from './view.js';

/** @import { KeyedMessage } from './scene.js' */

const USUAL = ['❤️', '👍', '👎', '😂', '😮', '😢'];

/**
 * Sets the user's reaction, or takes it back if it is this one already.
 * @type {(chat: string, message: KeyedMessage, emoji: string) => unknown}
 */
function react(chat, { key, reactions }, emoji) {
  const isSet = reactions.some(([other, users]) => other === emoji && users.includes(me.user));
  // The row is drawn anew, which would drop the focus.
  $('#log').focus({ preventScroll: true });
  return command(`!react ${key} ${isSet ? '-' : emoji}`, chat);
}

/**
 * Returns one button for each emoji that a message has got.
 * @param {KeyedMessage} message
 */
export function reactionsTo(message) {
  const chips = message.reactions.map(([emoji, users]) => {
    const words = `${emoji} from ${users.map(named).join(', ')}`;
    const chip = make('span', {}, make('bdi', {}, emoji), users.length > 1 && ` ${users.length}`);
    return make('button', { title: words, 'aria-label': words, 'aria-pressed': users.includes(me.user), onclick: () => react(view.chat, message, emoji) }, chip);
  });
  return chips.length > 0 && make('div', { class: 'reactions' }, ...chips);
}

/**
 * Returns the rows of buttons for a chosen message.
 * @param {KeyedMessage} message
 */
export function choicesFor(message) {
  const { chat } = view;
  if (message.flags.includes('withdrawn')) return [];
  /** @type {(words: string, act: () => void, label?: string) => HTMLElement} */
  const button = (words, act, label) => make('button', { 'aria-label': label, onclick: () => { pick(null); act(); } }, words);
  const other = () => chooseEmoji('React', (emoji) => react(chat, message, emoji));
  const question = { title: 'Delete this message for everyone?', text: 'People may have read or copied it already.', yes: 'Delete' };
  const isText = !message.file && !message.invitation;
  const copy = (isText || message.file?.caption) && copyButton(() => $(isText ? '.picked .text' : '.picked .caption'));
  if (isFormer(chat)) return [make('div', { class: 'choices' }, copy)];
  const isOwn = message.author === me.user;
  return [
    make('div', { class: 'emojis' }, ...USUAL.map((emoji) => button(emoji, () => react(chat, message, emoji), `React with ${emoji}`)), button('+', other, 'Another reaction')),
    make(
      'div',
      { class: 'choices' },
      button('Reply', () => setContext({ answers: message })),
      copy,
      isText && button('Forward', () => forward(message.text)),
      isOwn && isText && button('Edit', () => setContext({ edits: message })),
      isOwn && button('Delete for everyone', () => confirmFirst(question, () => command(`!unsend ${message.key}`, chat))),
    ),
  ];
}

/**
 * Puts a text into the draft of another conversation.
 * @param {string} text
 */
function forward(text) {
  /** @param {string} chat */
  const to = (chat) => {
    open(chat);
    if (draftOf(chat).edits) setContext({});
    setDraft(chat, [draftOf(chat).text, text].filter(Boolean).join('\n'));
    // Another person's text must not run as a command.
    draftOf(chat).isForwarded = true;
  };
  const targets = () => scene.conversations.filter(({ chat }) => !isFormer(chat));
  showSheet('Forward to', () => targets().map(({ chat }) => action(titleOf(chat), afterClosing(() => to(chat)))));
}
