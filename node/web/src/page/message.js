// The row of one message, or of several photos.

import { shownAs } from './copies.js';
import { $, hue, make, update } from './dom.js';
import { setContext } from './drafts.js';
import { fileParts, progressBar, savedAt } from './files.js';
import { acceptInvitation } from './groups.js';
import { icon } from './icons.js';
import { isConnected } from './link.js';
import { markup } from './markup.js';
import { frameStyle } from './media.js';
import { avatar, nameOf, named, visitorMark } from './names.js';
import { discard, resend } from './outbox.js';
import { choicesFor, reactionsTo, shortcutsFor } from './responses.js';
import { groupOf, isFormer, isGroup, me, personOf } from './scene.js';
import { action, paragraph } from './sheet.js';
import { timeOfDay } from './times.js';
import { open, pick, seek, view } from './view.js';
import { direction, isolated, listed } from './words.js';

/** @import { Delivery, File, Flag, Quote, Receipt } from 'timeline' */
/** @import { Entry } from './outbox.js' */
/** @import { KeyedMessage } from './scene.js' */
/** @import { Item } from './sheet.js' */

/** @type {Record<Delivery, { glyph: string, words: string }>} */
const MARKS = {
  pending: { glyph: 'waiting', words: 'Sending' },
  sent: { glyph: 'sent', words: 'Sent' },
  stored: { glyph: 'sent', words: 'Kept for them' },
  delivered: { glyph: 'delivered', words: 'Delivered' },
  failed: { glyph: 'failed', words: 'Not confirmed' },
  unknown: { glyph: 'sent', words: 'Sent' },
};
/** @type {Record<Receipt, string>} */
const RECEIPTS = {
  sent: 'does not have it yet',
  failed: 'has not confirmed it',
  held: 'has received it, and it waits there',
  stored: 'is away, and it is stored',
  delivered: 'has it',
};

/** @type {Partial<Record<Flag, string>>} What stands beside the time of a message. */
const WARNINGS = { unproven: 'unproven', not_uniform: 'others may lack this' };
/** @type {Partial<Record<Flag, string>>} What the details of a message say about its way here. */
const REMARKS = {
  caught_up: 'Written while you were away.',
  unproven: 'Unproven: another member passed this on, and could have changed it.',
  not_uniform: 'Members who were cut off may lack it.',
};

/**
 * @typedef {object} Place
 * @property {boolean} first Whether a message begins a block.
 * @property {boolean} past Whether the chosen message follows it.
 * @property {boolean} [tile] Whether it is in a grid, which shows the author, the quote and the caption.
 */

/** @type {(glyph: string, title: string) => Element} */
const mark = (glyph, title) => make('span', { class: glyph, role: 'img', title, 'aria-label': title }, icon(glyph));

/** @type {(message: KeyedMessage, place: Place) => Item} */
export function messageRow(message, place) {
  const { key, at, author, text, quote, reactions, flags, delivery, file } = message;
  const kind = shownAs(message);
  const states = {
    ...place,
    own: author === me.user,
    picked: key === view.picked,
    sending: !at,
    mention: flags.includes('mention'),
    unsent: flags.includes('withdrawn'),
    marked: flags.some((flag) => WARNINGS[flag]) || delivery === 'failed',
    photo: kind === 'image' || kind === 'video',
    video: kind === 'video',
    sound: kind === 'audio',
    captioned: Boolean(file?.caption) && !place.tile,
  };
  const classes = Object.entries(states).filter(([, isSo]) => isSo).map(([name]) => name);
  const names = [author, quote?.said?.[0] ?? '', ...reactions.flatMap(([, users]) => users)].map(nameOf);
  const looks = JSON.stringify([view.chat, isFormer(view.chat), key, classes, text, quote, reactions, flags, names, visitorMark(author), new Date().getTimezoneOffset()]);
  // The row outlasts any progress, so that a screen reader does not read it again.
  return [looks, () => row(message, classes), (element) => {
    const words = deliveryInWords(message);
    update($('.mark', element), delivery && !states.unsent ? [[words, () => mark(MARKS[delivery].glyph, words)]] : []);
    if (states.picked) $('.spread', element).textContent = words;
    if (file) update($('.file', element), fileParts(message, file));
  }];
}

/**
 * Returns a grid of photos. Each stays a message, with its own menu, reactions and ticks.
 * @param {[KeyedMessage, Place][]} photos Only the first may have a quote or a caption.
 * @returns {Item}
 */
export function albumRow(photos) {
  const [[{ key, author, quote, file }, { first }]] = photos;
  const create = () => make(
    'div',
    { class: `album${first ? ' first' : ''}${author === me.user ? ' own' : ''}` },
    first && authorButton(author),
    first && authorName(author),
    quote && quotation(quote),
    make('div', { class: 'tiles' }),
    file && caption(file),
  );
  const tiles = photos.map(([photo, { past }]) => messageRow(photo, { first: false, past, tile: true }));
  const looks = JSON.stringify(['album', view.chat, key, first, quote, nameOf(author), visitorMark(author)]);
  return [looks, create, (element) => update($('.tiles', element), tiles)];
}

/** @param {string} author Whether the side of a bubble leaves open who has written it. */
const needsName = (author) => isGroup(view.chat) && author !== me.user;

/** @param {string} author */
function authorName(author) {
  if (!needsName(author)) return make('span', { class: 'unseen' }, `${author === me.user ? 'You' : nameOf(author)}:`);
  const remark = visitorMark(author);
  return make('div', { class: 'name person', style: hue(author) }, make('bdi', {}, nameOf(author)), remark && make('small', {}, ` ${remark}`));
}

/** @param {string} author */
function authorButton(author) {
  return needsName(author) && make('button', { class: 'author', 'aria-label': `Write to ${nameOf(author)}`, onclick: () => open(`@${author}`) }, avatar(author));
}

/** @param {string} user Says where a message waits for a visitor whose node runs without a page. */
function atHost(user) {
  const { host, route } = personOf(user) ?? {};
  if (!host || !route) return '';
  return host === me.user ? ' on your computer' : ` on ${named(host)}’s computer`;
}

/** @param {KeyedMessage} message */
function deliveryInWords({ at, delivery, receipts, clock, flags }) {
  if (!isGroup(view.chat)) {
    if (delivery === 'pending' && at) return 'Waiting until they can be reached';
    if (delivery === 'stored') return `${MARKS.stored.words}${atHost(view.chat.slice(1))}`;
    return delivery ? MARKS[delivery].words : '';
  }
  const each = listed(Object.entries(receipts).map(([user, receipt]) => receipt && `${named(user)} ${RECEIPTS[receipt]}${receipt === 'stored' ? atHost(user) : ''}`));
  if (delivery) return each ? `${MARKS[delivery].words}: ${each}` : MARKS[delivery].words;
  // The clock names the members of its time. Nothing is known about those who came later.
  const wereAllThere = !flags.includes('caught_up') && groupOf(view.chat)?.members.every((user) => user in clock);
  return each || (wereAllThere ? 'Everyone here has it' : '');
}

/** @type {(message: KeyedMessage, classes: string[]) => Element} */
function row(message, classes) {
  const { key, at, author, quote, flags, file } = message;
  const isFirst = classes.includes('first');
  const isTile = classes.includes('tile');
  const time = at && timeOfDay(new Date(at / 1000));
  const warnings = flags.includes('withdrawn') ? [] : flags.map((flag) => WARNINGS[flag]);
  const label = listed([...warnings, flags.includes('edited') && 'edited', time]);
  /** @type {(event: MouseEvent, selector: string) => boolean} */
  const isOn = (event, selector) => event.composedPath().some((target) => target instanceof Element && target.matches(selector));
  /** @param {MouseEvent} event Selecting text is no choice of a message. */
  const isChoice = (event) => at && !isOn(event, 'a, button, video, audio, .about') && getSelection()?.isCollapsed;
  /** @param {MouseEvent} event */
  const onclick = (event) => {
    // A click beside a menu only closes it.
    if (isChoice(event)) pick(view.picked && !isOn(event, '.bubble') ? null : key);
  };
  /** @param {MouseEvent} event A long press on a touch screen selects text instead. */
  const oncontextmenu = (event) => {
    if (event.button !== 2 || !at || isOn(event, 'a, .about') || !getSelection()?.isCollapsed) return;
    event.preventDefault();
    if (view.picked !== key) pick(key);
  };
  /** @param {MouseEvent} event In the bubble, it selects a word. */
  const ondblclick = (event) => {
    if (!at || isOn(event, '.bubble, button, .about') || flags.includes('withdrawn') || isFormer(view.chat)) return;
    pick(null);
    setContext({ answers: message });
  };
  const bubble = make(
    'div',
    { class: (isFirst && needsName(author)) || quote || file || message.invitation ? 'bubble stacked' : 'bubble' },
    isFirst && authorName(author),
    !isTile && quote && quotation(quote),
    ...body(message),
    !isTile && file && caption(file),
    make('small', { class: 'meta' }, label, make('span', { class: 'mark', 'aria-live': 'off' })),
  );
  return make(
    'div',
    { class: `msg ${classes.join(' ')}`, 'data-key': at && key, onclick, oncontextmenu, ondblclick },
    isFirst && authorButton(author),
    make('div', { class: 'body', style: file && !isTile ? frameStyle(file) : '' }, bubble, at && shortcutsFor(message)),
    reactionsTo(message),
    classes.includes('picked') && about(message),
  );
}

/** @param {Quote} quote */
function quotation({ key, said }) {
  if (!said) return make('q', {}, 'An earlier message');
  const [author, text] = said;
  const words = make('q', {}, make('b', { dir: 'auto' }, nameOf(author)), make('span', { class: 'unseen' }, ': '), make('bdi', { dir: direction(text) }, text));
  return make('button', { class: 'quote', title: 'Show this message', onclick: () => seek(key, 'center') }, words);
}

/** @param {KeyedMessage} message */
function body(message) {
  const { author, text, flags, file, invitation } = message;
  if (flags.includes('withdrawn')) return [make('div', { class: 'text' }, 'This message was deleted.')];
  if (invitation) {
    const words = `${author === me.user ? 'You have sent an invitation' : `${named(author)} invites you`} to ${isolated(invitation.name)}.`;
    const mayJoin = author !== me.user && !me.host && !invitation.is_spent;
    return [make('div', { class: 'text' }, words), mayJoin && make('button', { class: 'main', onclick: () => acceptInvitation(invitation.code) }, 'Join')];
  }
  if (!file) return [make('div', { class: 'text', dir: direction(text) }, ...markup(message))];
  const [title] = text.split('\n', 1);
  const name = make('span', {}, make('bdi', {}, file.name), make('small', {}, title.slice(title.lastIndexOf(' ('))));
  return [make('div', { class: 'frame' }, make('div', { class: 'text about-file' }, icon('file'), name), make('div', { class: 'file', 'aria-live': 'off' }))];
}

/** @param {File} file */
function caption({ caption: text, caption_parts: parts }) {
  return text && make('div', { class: 'text caption', dir: direction(text) }, ...markup({ text, parts }));
}

/** @param {KeyedMessage} message */
function about(message) {
  const { reactions, flags, file } = message;
  const reactors = listed(reactions.map(([emoji, users]) => `${isolated(emoji)} ${users.map(named).join(', ')}`));
  const remarks = [...flags.map((flag) => REMARKS[flag]), file && savedAt(file), reactors].map((text) => text && make('p', { class: 'soft' }, text));
  return make('div', { class: 'about' }, ...choicesFor(message), make('p', { class: 'soft spread', 'aria-live': 'off' }), ...remarks);
}

/**
 * Returns the row of a line or a file that the node does not have yet.
 * @type {(entry: Entry) => Item}
 */
export function waitingRow({ id, text, how, file, state }) {
  const isUnsure = state === 'unsure';
  const isStuck = isUnsure || !isConnected();
  const why = isUnsure ? 'Decury may not have sent this; perhaps it has restarted.' : 'Waiting for the connection';
  const create = () => make('div', { class: 'msg own sending' }, make(
    'div',
    { class: file || isStuck ? 'body bubble stacked' : 'body bubble' },
    make('div', { class: 'text', dir: direction(text) }, text),
    make('div', { class: 'file', 'aria-live': 'off' }),
    how.caption && make('div', { class: 'text caption', dir: direction(how.caption) }, how.caption),
    make('small', { class: 'meta mark' }, isUnsure ? mark('failed', 'Not confirmed') : mark('waiting', 'Sending')),
  ));
  return [`waiting ${id} ${isStuck} ${isUnsure}`, create, (element) => update($('.file', element), [
    file && !isUnsure && progressBar(text, file.done, file.bytes),
    isStuck && paragraph(why),
    isUnsure && action('Send again', () => resend(id)),
    (file || isStuck) && state !== 'sending' && action(isUnsure ? 'Discard' : 'Cancel', () => discard(id)),
  ])];
}
