// The row of one message, or of several photos.

import { advise, openQuestions } from './advice.js';
import { changesOf } from './changes.js';
import { shownAs } from './copies.js';
import { $, make, setText, update } from './dom.js';
import { setContext, standIn } from './drafts.js';
import { fileParts, receiversOfPicture, savedAt } from './files.js';
import { acceptInvitation } from './groups.js';
import { icon } from './icons.js';
import { joined, size, t } from './language.js';
import { markup } from './markup.js';
import { duration, frameStyle, hasPreview, isVoice } from './media.js';
import { avatar, hue, nameOf, named, visitorMark } from './names.js';
import { previewOf } from './previews.js';
import { choicesFor, isPinned, reactionsTo, shortcutsFor } from './responses.js';
import { awayFrom, findMessage, groupOf, isFormer, isGroup, me, personOf } from './scene.js';
import { timeOfDay } from './times.js';
import { open, pick, seek, view } from './view.js';
import { direction, isolated, listed } from './words.js';

/** @import { Delivery, File, Flag, Quote, Receipt } from 'timeline' */
/** @import { KeyedMessage } from './scene.js' */
/** @import { Item, MaybeItem } from './sheet.js' */

/** @type {Record<Delivery, { glyph: string, words: string }>} */
const MARKS = {
  pending: { glyph: 'waiting', words: t('Sending') },
  sent: { glyph: 'sent', words: t('Sent') },
  stored: { glyph: 'sent', words: t('Kept for them') },
  delivered: { glyph: 'delivered', words: t('Delivered') },
  failed: { glyph: 'failed', words: t('Not confirmed') },
  unknown: { glyph: 'sent', words: t('Sent') },
};
/** @type {Record<Receipt, (name: string) => string>} */
const RECEIPTS = {
  sent: (name) => t('{name} does not have it yet', { name }),
  failed: (name) => t('{name} has not confirmed it', { name }),
  held: (name) => t('{name} has received it, and it waits there', { name }),
  stored: (name) => t('{name} is away, and it is stored', { name }),
  delivered: (name) => t('{name} has it', { name }),
};

/** @type {Partial<Record<Flag, string>>} What stands beside the time of a message. */
const WARNINGS = { unproven: t('unproven'), not_uniform: t('others may lack this') };
/** @type {Partial<Record<Flag, string>>} What the details of a message say about its way here. */
const REMARKS = {
  caught_up: t('Fetched afterwards, from another computer or a mailbox.'),
  unproven: t('Unproven: another member passed this on, and could have changed it.'),
  not_uniform: t('Members who were cut off may lack it.'),
};

/** A flag, a keycap, or pictures with their skin tones, which may be joined into one. A bare © is text. */
const EMOJI = /\p{RI}{2}|[#*\d]\ufe0f?\u20e3|(?:\p{Emoji_Presentation}|\p{Emoji}(?=\ufe0f|\p{EMod}))(?:\p{EMod}|\ufe0f|[\u{e0020}-\u{e007f}]|\u200d\p{Extended_Pictographic})*/gu;
const LARGE_EMOJI_MAX = 3;

/**
 * @typedef {object} Place
 * @property {boolean} first Whether a message begins a block.
 * @property {boolean} past Whether the chosen message follows it.
 * @property {boolean} [tile] Whether it is in a grid, which shows the author, the quote and the caption.
 */

/** @type {(glyph: string, title: string) => Element} */
export const mark = (glyph, title) => make('span', { class: glyph, role: 'img', title, 'aria-label': title }, icon(glyph));

/** @param {string} text */
const isOnlyEmoji = (text) => text.length < 100 && (text.match(EMOJI)?.length ?? Infinity) <= LARGE_EMOJI_MAX && !text.replace(EMOJI, '').trim();

/**
 * A row is brought up to date part by part. So what plays in it goes on, a selection stays, and a screen reader does not read it again.
 * @type {(message: KeyedMessage, place: Place) => Item}
 */
export function messageRow(message, place) {
  const { key, at, author, text, reactions, flags, delivery, file } = message;
  const kind = shownAs(message);
  const isPreviewed = Boolean(file && kind !== 'audio' && hasPreview(file));
  const states = {
    first: place.first,
    past: place.past,
    tile: Boolean(place.tile),
    own: author === me.user,
    picked: key === view.picked,
    sending: !at,
    mention: flags.includes('mention'),
    unsent: flags.includes('withdrawn'),
    marked: flags.some((flag) => WARNINGS[flag]) || delivery === 'failed',
    photo: kind === 'image' || kind === 'video' || isPreviewed,
    video: kind === 'video',
    sound: kind === 'audio',
    previewed: isPreviewed,
    captioned: Boolean(file?.caption) && !place.tile,
    emoji: isOnlyEmoji(text),
  };
  const refresh = (/** @type {Element} */ element) => {
    for (const [name, isSo] of Object.entries(states)) element.classList.toggle(name, isSo);
    const reacted = JSON.stringify([reactions, reactions.flatMap(([, users]) => users).map(nameOf)]);
    const choosable = JSON.stringify([isFormer(view.chat), flags, text]);
    update(element, [
      place.first && needsName(author) && [`author ${nameOf(author)} ${hue(author)}`, () => authorButton(author)],
      ['body', () => make('div', { class: 'body', style: file && !place.tile ? frameStyle(file) : '' }), (/** @type {Element} */ body) => update(body, [
        ['bubble', () => make('div', { class: 'bubble' }), (/** @type {Element} */ bubble) => drawBubble(bubble, message, place)],
        at && [`shortcuts ${choosable}`, () => shortcutsFor(message)],
      ])],
      reactions.length > 0 && [`reactions ${reacted}`, () => reactionsTo(message)],
      ...changesOf(view.chat, key),
      states.picked && [`about ${choosable} ${reacted} ${whyWaiting(message)} ${isPinned(message)}`, () => about(message), (/** @type {Element} */ menu) => setText($('.spread', menu), listed([deliveryInWords(message), ...receiversOfPicture(message)]))],
    ]);
  };
  return [JSON.stringify([view.chat, key, Boolean(at), states.unsent]), () => row(key, Boolean(at)), refresh];
}

/** @type {(bubble: Element, message: KeyedMessage, place: Place) => void} */
function drawBubble(bubble, message, { first, tile }) {
  const { at, author, text, parts, quote, flags, delivery, file, invitation } = message;
  const isDeleted = flags.includes('withdrawn');
  const warnings = isDeleted ? [] : flags.map((flag) => WARNINGS[flag]);
  const label = listed([...warnings, flags.includes('edited') && t('edited'), at && timeOfDay(new Date(at / 1000))]);
  const words = deliveryInWords(message);
  bubble.classList.toggle('stacked', Boolean((first && needsName(author)) || quote || file || invitation));
  update(bubble, [
    first && [`name ${nameOf(author)} ${visitorMark(author)} ${hue(author)}`, () => authorName(author)],
    !tile && quote && [`quote ${JSON.stringify(quote)} ${nameOf(quote.said?.[0] ?? '')}`, () => quotation(quote)],
    ...(file ? [frame(message, file)] : body(message).map((part, index) => [JSON.stringify([index, text, parts, invitation, invitation && nameOf(author)]), part])),
    !tile && file?.caption && ['caption', () => caption(file)],
    [`meta ${label}`, () => make('small', { class: 'meta' }, label, make('span', { class: 'mark', 'aria-live': 'off' })), (/** @type {Element} */ meta) => {
      update($('.mark', meta), delivery && !isDeleted ? [[words, () => mark(MARKS[delivery].glyph, words)]] : []);
    }],
  ]);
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
  const looks = JSON.stringify(['album', view.chat, key, first, quote, nameOf(author), visitorMark(author), hue(author)]);
  return [looks, create, (element) => update($('.tiles', element), tiles)];
}

/** @param {string} author Whether the side of a bubble leaves open who has written it. */
const needsName = (author) => isGroup(view.chat) && author !== me.user;

/** @param {string} author */
function authorName(author) {
  if (!needsName(author)) return make('span', { class: 'unseen' }, `${author === me.user ? t('You') : nameOf(author)}:`);
  const remark = visitorMark(author);
  return make('div', { class: 'name person', style: hue(author) }, make('bdi', {}, nameOf(author)), remark && make('small', {}, ` ${remark}`));
}

/** @param {string} author */
function authorButton(author) {
  return needsName(author) && make('button', { class: 'author', 'aria-label': t('Write to {name}', { name: named(author) }), onclick: () => open(`@${author}`) }, avatar(author));
}

/** @param {string} user Returns the host at which a message waits for a visitor whose node runs without a page. */
function keeperFor(user) {
  const { host, route } = personOf(user) ?? {};
  return route && host;
}

/** @type {(user: string, receipt: Receipt, file: File | null) => string} */
function receiptInWords(user, receipt, file) {
  const [name, host] = [named(user), receipt === 'stored' && keeperFor(user)];
  if (host === me.user) return t('{name} is away, and it is stored on your computer', { name });
  if (host) return t('{name} is away, and it is stored on {host}’s computer', { name, host: named(host) });
  // Its file may be yet to come.
  return file && receipt === 'delivered' ? t('{name} has the message', { name }) : RECEIPTS[receipt](name);
}

/** @param {KeyedMessage['delivery']} delivery Whether a private message has reached a mailbox, a carrier or its receiver. */
const isPassedOn = (delivery) => delivery === 'stored' || delivery === 'delivered';

/** @param {KeyedMessage} message Returns what holds a private one back, unless that is only its receiver's absence. */
function whyWaiting({ delivery }) {
  return delivery === 'pending' && !isGroup(view.chat) ? personOf(view.chat.slice(1))?.why_waiting ?? undefined : undefined;
}

/** @param {KeyedMessage} message */
function deliveryInWords(message) {
  const { at, delivery, receipts, clock, flags, file } = message;
  if (!isGroup(view.chat)) {
    if (file?.is_only_here && isPassedOn(delivery)) return t('The file waits on your computer. They can get it only while Decury runs here');
    const host = delivery === 'stored' && keeperFor(view.chat.slice(1));
    if (delivery === 'pending' && at) return whyWaiting(message) ?? t('Waiting until they can be reached');
    if (host) return host === me.user ? t('Kept for them on your computer') : t('Kept for them on {host}’s computer', { host: named(host) });
    return delivery ? MARKS[delivery].words : '';
  }
  const each = listed(Object.entries(receipts).map(([user, receipt]) => receipt && receiptInWords(user, receipt, file)));
  if (delivery) return each ? `${MARKS[delivery].words}: ${each}` : MARKS[delivery].words;
  // The clock names the members of its time. Nothing is known about those who came later.
  const wereAllThere = !flags.includes('caught_up') && groupOf(view.chat)?.members.every((user) => user in clock);
  if (each || !wereAllThere) return each;
  return file ? t('Everyone here has the message') : t('Everyone here has it');
}

/** @type {(key: string, at: boolean) => Element} `at` says whether the message is stored. */
function row(key, at) {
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
    const message = findMessage(key);
    if (!message || isOn(event, '.bubble, button, .about') || message.flags.includes('withdrawn') || isFormer(view.chat)) return;
    pick(null);
    setContext({ answers: message });
  };
  return make('div', { class: 'msg', 'data-key': at ? key : null, onclick, oncontextmenu, ondblclick });
}

/** @param {Quote} quote */
function quotation({ key, said, has_preview: isPreviewed }) {
  if (!said) return make('q', {}, t('An earlier message'));
  const [author, text] = said;
  const words = [make('b', { dir: 'auto' }, nameOf(author)), make('span', { class: 'unseen' }, ': '), make('bdi', { dir: direction(text) }, text)];
  const box = make('q', { class: isPreviewed ? 'previewed' : null }, isPreviewed && previewOf(key), ...words);
  return make('button', { class: 'quote', title: t('Show this message'), onclick: () => seek(key, 'center') }, box);
}

/**
 * Returns what makes the parts of a message without a file.
 * @type {(message: KeyedMessage) => (() => Element)[]}
 */
function body(message) {
  const { author, text, invitation } = message;
  const words = standIn(message);
  if (!words) return [() => make('div', { class: 'text', dir: direction(text) }, ...markup(message))];
  const mayJoin = invitation && author !== me.user && !me.host && !invitation.is_spent;
  const join = () => make('button', { class: 'main', onclick: () => acceptInvitation(invitation?.code ?? '') }, t('Join'));
  return [() => make('div', { class: 'text' }, words), ...(mayJoin ? [join] : [])];
}

/** @type {(message: KeyedMessage, file: File) => MaybeItem} */
function frame(message, file) {
  const create = () => {
    const [name, detail] = isVoice(file) ? [t('Voice message'), duration(file.shape?.millis ?? 0)] : [file.name, `(${size(file.bytes)})`];
    const title = make('div', { class: 'text about-file' }, icon('file'), make('span', {}, make('bdi', {}, name), make('small', {}, ` ${detail}`)));
    return make('div', { class: 'frame' }, hasPreview(file) && previewOf(message.key), title, make('div', { class: 'file', 'aria-live': 'off' }));
  };
  return ['frame', create, (element) => update($('.file', element), fileParts(message, file))];
}

/** @param {File} file */
function caption({ caption: text, caption_parts: parts }) {
  return text && make('div', { class: 'text caption', dir: direction(text) }, ...markup({ text, parts }));
}

/** @param {KeyedMessage} message */
function about(message) {
  const { reactions, flags, file } = message;
  const reactors = listed(reactions.map(([emoji, users]) => `${isolated(emoji)} ${joined(users.map(named))}`));
  const remarks = [...flags.map((flag) => REMARKS[flag]), file && savedAt(file), reactors, withoutReaction(message)].map((text) => text && make('p', { class: 'soft' }, text));
  return make('div', { class: 'about' }, ...choicesFor(message), make('p', { class: 'soft spread', 'aria-live': 'off' }), ...remarks, whyWaiting(message) && question());
}

/** @param {KeyedMessage} message Its author may have asked everyone to confirm it with a reaction. */
function withoutReaction({ author, reactions, flags }) {
  const group = groupOf(view.chat);
  // A newcomer has the pinned message without its earlier reactions.
  const isAnswered = reactions.length > 0 && !flags.includes('caught_up');
  if (!group || flags.includes('withdrawn') || (author !== me.user && !isAnswered)) return undefined;
  const known = [author, me.user, ...reactions.flatMap(([, users]) => users)];
  const silent = [...group.members, ...awayFrom(group)].filter((user) => !known.includes(user)).sort();
  return silent.length > 0 && t('No reaction from {names}', { names: joined(silent.map(named)) });
}

/** Returns the answers to the question for which the messages of a private conversation wait. */
function question() {
  const [first] = openQuestions(view.chat);
  if (!first) return undefined;
  const { text, choices = [] } = advise(first);
  return make('div', {}, make('p', { class: 'soft' }, text), make('div', { class: 'choices' }, ...choices.map(([words, onclick]) => make('button', { onclick }, words))));
}
