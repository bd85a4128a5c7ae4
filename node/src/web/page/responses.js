// What people do with a message: reactions below it, and the choices that a tap opens.

import { copyButton } from './clipboard.js';
import { $, make } from './dom.js';
import { named } from './names.js';
import { command, confirmFirst, field, closeSheet, showSheet } from './sheet.js';

/** @import { Chat, Message } from './model.js' */
/** @typedef {{ pick: (id: string | null) => void, reply: (message: Message) => void, edit: (message: Message) => void }} Screen */

const USUAL = ['❤️', '👍', '👎', '😂', '😮', '😢'];

/**
 * Sets the user's reaction, or takes it back if it is this one already.
 * @param {Chat} chat
 * @param {Message} message
 * @param {{ me: string, emoji: string }} reaction
 */
function react({ key }, { id, reactions = [] }, { me, emoji }) {
  const isSet = reactions.some((other) => other.from === me && other.emoji === emoji);
  // The row is drawn anew, which would drop the focus.
  $('#log').focus({ preventScroll: true });
  return command(`!react ${id} ${isSet ? '-' : emoji}`, key);
}

/**
 * Returns one button for each emoji that a message has got.
 * @param {Chat} chat
 * @param {Message} message
 * @param {string} me
 */
export function reactionsTo(chat, message, me) {
  const { reactions = [] } = message;
  const chips = [...new Set(reactions.map(({ emoji }) => emoji))].map((emoji) => {
    const users = reactions.filter((other) => other.emoji === emoji).map(({ from }) => from);
    const words = `${emoji} from ${users.map(named).join(', ')}`;
    const chip = make('span', {}, make('bdi', {}, emoji), users.length > 1 && ` ${users.length}`);
    return make('button', { title: words, 'aria-label': words, 'aria-pressed': users.includes(me), onclick: () => react(chat, message, { me, emoji }) }, chip);
  });
  return chips.length > 0 && make('div', { class: 'reactions' }, ...chips);
}

/**
 * Returns the rows of buttons for a chosen message.
 * @param {Chat} chat
 * @param {Message} message
 * @param {string} me
 * @param {Screen} screen
 */
export function choicesFor(chat, message, me, { pick, reply, edit }) {
  if (message.unsent) return [];
  /** @type {(words: string, act: () => void, label?: string) => HTMLElement} */
  const button = (words, act, label) => make('button', { 'aria-label': label, onclick: () => { pick(null); act(); } }, words);
  const other = () => showSheet('React', () => [field('Any emoji', { value: '', placeholder: '🎉' }, (emoji) => {
    closeSheet();
    react(chat, message, { me, emoji });
  })]);
  const question = { title: 'Withdraw this message?', text: 'Decury erases it for everyone. People may have read or copied it already.', yes: 'Withdraw' };
  const isOwn = message.from === me;
  return [
    make('div', { class: 'emojis' }, ...USUAL.map((emoji) => button(emoji, () => react(chat, message, { me, emoji }), `React with ${emoji}`)), button('+', other, 'Another reaction')),
    make(
      'div',
      { class: 'choices' },
      button('Reply', () => reply(message)),
      !message.file && copyButton(() => $('.picked .text')),
      isOwn && !message.file && button('Edit', () => edit(message)),
      isOwn && button('Withdraw', () => confirmFirst(question, () => command(`!unsend ${message.id}`, chat.key))),
    ),
  ];
}
