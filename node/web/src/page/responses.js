// What people do with a message: reactions below it, shortcuts beside it, and the choices that a tap opens.

import { askToDelete, react } from './changes.js';
import { copyButton } from './clipboard.js';
import { $, make } from './dom.js';
import { setContext } from './drafts.js';
import { USUAL, chooseEmoji } from './emoji.js';
import { downloading } from './files.js';
import { canForward, forward } from './forwarding.js';
import { icon } from './icons.js';
import { joined, t } from './language.js';
import { named } from './names.js';
import { close } from './notices.js';
import { conversationOf, isFormer, isGroup, me } from './scene.js';
import { command, confirmFirst } from './sheet.js';
import { pick, view } from './view.js';

/** @import { KeyedMessage } from './scene.js' */

/** @type {(chat: string, message: KeyedMessage, emoji: string) => void} */
function reactWith(chat, message, emoji) {
  // The button is drawn anew, which would drop the focus.
  $('#log').focus({ preventScroll: true });
  react(chat, message, emoji);
}

/**
 * Returns one button for each emoji that a message has got.
 * @param {KeyedMessage} message
 */
export function reactionsTo(message) {
  const chips = message.reactions.map(([emoji, users]) => {
    const words = t('{emoji} from {names}', { emoji, names: joined(users.map(named)) });
    const chip = make('span', {}, make('bdi', {}, emoji), users.length > 1 && ` ${users.length}`);
    return make('button', { title: words, 'aria-label': words, 'aria-pressed': users.includes(me.user), onclick: () => reactWith(view.chat, message, emoji) }, chip);
  });
  return chips.length > 0 && make('div', { class: 'reactions' }, ...chips);
}

/**
 * Returns the buttons that show while the mouse is over a message. The keyboard reaches the same in its menu.
 * @param {KeyedMessage} message
 */
export function shortcutsFor(message) {
  const { chat } = view;
  /** @type {(glyph: string, label: string, onclick: () => void) => HTMLElement} */
  const button = (glyph, label, onclick) => make('button', { class: `icon ${glyph}`, tabindex: -1, title: label, 'aria-label': label, onclick }, icon(glyph));
  const reacting = button('emoji', t('React'), () => chooseEmoji(reacting, (emoji) => reactWith(chat, message, emoji)));
  const replying = button('reply', t('Reply'), () => setContext({ answers: message }));
  const responses = isFormer(chat) || message.flags.includes('withdrawn') ? [] : [reacting, replying];
  return make('div', { class: 'shortcuts', 'aria-live': 'off' }, ...responses, button('more', t('More'), () => pick(message.key)));
}

/** @param {KeyedMessage} message */
export const isPinned = ({ key }) => conversationOf(view.chat)?.pinned?.key === key;

/** @type {(chat: string, message: KeyedMessage) => void} */
function askToPin(chat, { key }) {
  confirmFirst({ title: t('Pin this message?'), text: t('Everyone who joins later can read this message.'), yes: t('Pin') }, async () => {
    await command(`!pin ${key}`, chat);
    // The node's answer says the same.
    close(({ kind }) => kind === 'pinning');
  });
}

/** @param {string} chat */
function askToUnpin(chat) {
  confirmFirst({ title: t('Unpin this message for everyone?'), text: t('Only its author can pin it again.'), yes: t('Unpin') }, () => command('!pin -', chat));
}

/**
 * Returns the rows of buttons for a chosen message.
 * @param {KeyedMessage} message
 */
export function choicesFor(message) {
  const { chat } = view;
  if (message.flags.includes('withdrawn')) return [];
  /** @type {(words: string, act: (pressed: HTMLElement) => void, label?: string) => HTMLElement} */
  const button = (words, act, label) => {
    const element = make('button', { 'aria-label': label }, words);
    element.onclick = () => {
      act(element);
      pick(null);
    };
    return element;
  };
  /** @param {HTMLElement} pressed */
  const other = (pressed) => chooseEmoji(pressed, (emoji) => reactWith(chat, message, emoji));
  const isText = !message.file && !message.invitation;
  const copy = (isText || message.file?.caption) && copyButton(() => $(isText ? '.text' : '.caption', $('.picked').closest('#log > *')));
  const save = downloading(message);
  const download = save && button(t('Download'), save);
  if (isFormer(chat)) return [make('div', { class: 'choices' }, copy, download)];
  const isOwn = message.author === me.user;
  return [
    make('div', { class: 'emojis' }, ...USUAL.map((emoji) => button(emoji, () => reactWith(chat, message, emoji), t('React with {emoji}', { emoji }))), button('+', other, t('Another reaction'))),
    make(
      'div',
      { class: 'choices' },
      button(t('Reply'), () => setContext({ answers: message })),
      copy,
      download,
      canForward(message) && button(t('Forward'), () => forward(message)),
      isPinned(message) ? button(t('Unpin'), () => askToUnpin(chat)) : isOwn && isGroup(chat) && button(t('Pin'), () => askToPin(chat, message)),
      isOwn && isText && button(t('Edit'), () => setContext({ edits: message })),
      isOwn && button(t('Delete for everyone'), () => askToDelete(chat, message)),
    ),
  ];
}
