// The conversation: its items in days and blocks, and the user's place among them.

import { isPhoto } from './copies.js';
import { $, make, setText, update } from './dom.js';
import { welcome } from './header.js';
import { sentence, t, tn } from './language.js';
import { isConnected } from './link.js';
import { albumRow, messageRow } from './message.js';
import { pastOfPicked } from './order.js';
import { drawReading } from './reading.js';
import { groupOf, isGroup, look, me, position, shown } from './scene.js';
import { outbox } from './sending.js';
import { formatted } from './times.js';
import { changed, view } from './view.js';
import { waitingRow } from './waiting.js';

/** @import { Item as TimelineItem } from 'timeline' */
/** @import { Place } from './message.js' */
/** @import { KeyedMessage } from './scene.js' */
/** @import { Item } from './sheet.js' */

/** Pixels from an edge of the window at which the page asks for more. */
const AHEAD = 600;
/** Pixels from the end within which the page follows new messages. */
const NEAR_END = 40;
const MENU_GAP = 4;
/** More messages than this at once appear without a transition. */
const ARRIVALS_MAX = 3;
/** The time for which a message stands out after a jump to it. */
const SOUGHT_MS = 2000;
/** A message that follows within this time belongs to the same block. */
const BLOCK_US = 5 * 60 * 1e6;
/** @type {Record<string, string>} */
const RULES = {
  fifo: t('In this group, each person’s messages appear in the sequence in which they were written.'),
  causal: t('In this group, a message appears only after everything that its author had read. So no answer comes before its question.'),
  total: t('In this group, all members agree on a message’s place before it appears.'),
  safe: t('In this group, a message appears only once all members have it, and agree on its place.'),
};

/** @type {HTMLElement} */
const box = $('#log');
const storedRows = () => /** @type {HTMLElement[]} */ ([...box.querySelectorAll('[data-key]')]);

/** Where the page had scrolled to when it last followed the end, or 0. */
let followedTop = 0;
/** @type {string | undefined} The last row of the drawing before. */
let lastKey;
/** @type {{ row?: Element | null, height?: number }} The end of the drawing before. */
let drawnEnd = {};

export function drawLog() {
  // The browser reports a scroll only with its next frame, and this drawing would undo it.
  if (box.scrollTop < followedTop || hasScrolledAway()) followScroll();
  $('#chat').classList.toggle('group', isGroup(view.chat));
  drawHeld();
  const top = box.scrollTop;
  const anchors = position?.around ? storedRows().map((row) => ({ row, y: row.offsetTop })).filter(({ row, y }) => y + row.offsetHeight >= top) : [];
  update(box, content());
  markArrivals();
  // Rows that came or went above must not move what the user reads.
  const anchor = anchors.find(({ row }) => row.isConnected);
  const wanted = anchor ? top + anchor.row.offsetTop - anchor.y : topAtEnd(top);
  drawnEnd = { row: box.lastElementChild, height: box.scrollHeight };
  // Any assignment ends a swipe on iOS.
  if (wanted !== box.scrollTop) box.scrollTop = wanted;
  reveal();
  if (view.reveal) view.reveal.top = box.scrollTop;
  placeMenu();
  followScroll();
}

/**
 * The user may have scrolled a little. Only news at the end may undo that, or a button would move away under a click.
 * @param {number} top
 */
function topAtEnd(top) {
  const isSame = box.lastElementChild === drawnEnd.row && box.scrollHeight === drawnEnd.height;
  return followedTop > 0 && isSame ? top : box.scrollHeight;
}

/** Lets new messages fade in. A row that is only drawn anew must not, and the user's own were there while they waited. */
function markArrivals() {
  const last = storedRows().slice(-ARRIVALS_MAX - 1);
  const known = last.findIndex(({ dataset }) => dataset.key === lastKey);
  for (const row of known < 0 ? [] : last.slice(known + 1)) row.classList.toggle('arriving', !row.matches('.own'));
  lastKey = last.pop()?.dataset.key;
}

/** Scrolls to the message that the user has asked for, once it is there. */
function reveal() {
  if (!view.reveal || !box.clientHeight) return;
  const { key, block } = view.reveal;
  const row = storedRows().find(({ dataset }) => dataset.key === key);
  // Until the node has answered, the rows below it may be missing.
  if (!isAnswered() && (!row || block !== 'nearest')) return;
  view.reveal = null;
  if (!row) return;
  const above = row.closest('#log > *')?.previousElementSibling;
  if (block === 'start') box.scrollTop = (above instanceof HTMLElement && above.matches('.new') ? above : row).offsetTop;
  else row.scrollIntoView({ block });
  if (block !== 'center') return;
  row.classList.add('sought');
  setTimeout(() => row.classList.remove('sought'), SOUGHT_MS);
}

/** Puts a message's menu below it, or above it if there is no room. It covers other messages, and moves none. */
function placeMenu() {
  const menu = $('.about', box);
  box.classList.toggle('choosing', Boolean(menu));
  if (!menu) return;
  const row = menu.parentElement;
  const body = $('.body', row);
  const left = row.matches('.own') ? body.offsetLeft + body.offsetWidth - menu.offsetWidth : body.offsetLeft;
  const rightmost = box.clientWidth - MENU_GAP - menu.offsetWidth - row.offsetLeft;
  menu.style.left = `${Math.max(MENU_GAP - row.offsetLeft, Math.min(left, rightmost))}px`;
  const top = box.scrollTop - row.offsetTop;
  const lowest = top + box.clientHeight - menu.offsetHeight;
  const places = [row.offsetHeight + MENU_GAP, -menu.offsetHeight - MENU_GAP];
  menu.style.top = `${places.find((place) => place >= top && place <= lowest) ?? Math.min(lowest, places[0])}px`;
}

const isAnswered = () => shown()?.window.position.around === position?.around;

/** Whether the user has scrolled while a jump waits for its rows. */
const hasScrolledAway = () => view.reveal?.top !== undefined && box.clientHeight > 0 && box.scrollTop !== view.reveal.top;

/** Moves the window to where the user has scrolled. */
function followScroll() {
  const window = shown()?.window;
  // Something below the log may have taken room, although the user has not scrolled.
  const hasStayed = followedTop > 0 && box.scrollTop >= followedTop;
  followedTop = 0;
  const isJumpCancelled = hasScrolledAway();
  if (isJumpCancelled) view.reveal = null;
  if (!window || !box.clientHeight || view.reveal) return drawReading();
  const below = box.scrollHeight - box.scrollTop - box.clientHeight;
  const isNearEdge = (!window.has_start && box.scrollTop < AHEAD) || (!window.has_end && below < AHEAD);
  const wasFollowing = !position?.around;
  if (wasFollowing ? hasStayed || below < NEAR_END : window.has_end && below < NEAR_END) look(view.chat);
  else if (wasFollowing || isJumpCancelled || (isNearEdge && isAnswered())) {
    const rows = storedRows();
    const middle = rows.find((row) => row.offsetTop > box.scrollTop + box.clientHeight / 2) ?? rows.pop();
    look(view.chat, middle?.dataset.key);
  }
  if (!position?.around) followedTop = box.scrollTop;
  if (wasFollowing !== !position?.around) changed();
  drawReading();
}

/** Shows a dashed row for each message that has arrived and waits. */
function drawHeld() {
  const group = isConnected() ? groupOf(view.chat) : null;
  update($('#held'), group?.held.map(([, words], index) => [
    `${index} ${group.order}`,
    () => make('details', {}, make('summary', {}, make('span', {}), make('u', {}, t('Why?'))), RULES[group.order]),
    (/** @type {Element} */ element) => setText($('span', element), sentence(words)),
  ]) ?? []);
}

function content() {
  const { window, items = [] } = shown() ?? {};
  const unsent = !window || window.has_end ? outbox.waiting(view.chat, items) : [];
  const isEmpty = window?.has_start && window.has_end && !unsent.length && items.every(({ content }) => content.kind !== 'message');
  const rows = [...itemRows(items), ...unsent.map(waitingRow)];
  return isEmpty || !view.chat ? [...rows, welcome()] : rows;
}

/** @param {TimelineItem[]} items */
function itemRows(items) {
  /** @type {Item[]} */
  const rows = [];
  const past = pastOfPicked();
  let day = '';
  /** @type {KeyedMessage | undefined} */
  let previous;
  /** @type {[KeyedMessage, Place][]} The photos of the last row. */
  let photos = [];
  /** @type {(key: string, text: string, attributes?: object) => void} */
  const addLine = (key, text, attributes) => {
    photos = [];
    rows.push([`${key} ${text}`, () => make('p', { class: 'soft', ...attributes }, text)]);
    // The marker comes and goes, and must not change the row below it.
    if (key !== 'unread') previous = undefined;
  };
  for (const [index, { key, at, content }] of items.entries()) {
    if (at && new Date(at / 1000).toDateString() !== day) {
      day = new Date(at / 1000).toDateString();
      addLine(`day ${key}`, dayName(new Date(at / 1000)));
    }
    if (content.kind === 'message') {
      const message = { key, at, ...content.value };
      const place = { first: !previous || !isSameBlock(previous, message), past: past.includes(key) };
      if (!isPhoto(message) || place.first || message.quote || message.file?.caption) photos = [];
      if (isPhoto(message)) photos.push([message, place]);
      if (photos.length > 1) rows[rows.length - 1] = albumRow(photos);
      else rows.push(messageRow(message, place));
      previous = message;
    } else if (content.kind === 'unread_marker') {
      // Translators: this counts new messages.
      addLine(key, shown()?.window.has_end ? tn(['{count} new', '{count} new'], items.slice(index).filter(isNews).length) : t('New'), { class: 'new soft' });
    } else {
      addLine(key, content.value, { 'data-key': at && key });
    }
  }
  return rows;
}

/** @param {TimelineItem} item */
const isNews = ({ content }) => content.kind === 'message' && content.value.author !== me.user && !content.value.flags.includes('withdrawn');

/** @type {(one: KeyedMessage, next: KeyedMessage) => boolean} */
function isSameBlock(one, next) {
  const isSoon = !one.at || !next.at || Math.abs(next.at - one.at) <= BLOCK_US;
  return isSoon && one.author === next.author;
}

/** @param {Date} date */
function dayName(date) {
  const days = Math.round((new Date().setHours(12, 0, 0, 0) - date.setHours(12, 0, 0, 0)) / 864e5);
  const year = date.getFullYear() === new Date().getFullYear() ? undefined : 'numeric';
  return [t('Today'), t('Yesterday')][days] ?? formatted(date, { weekday: 'long', day: 'numeric', month: 'long', year });
}

// A growing line or a phone's keyboard must not cover the latest message.
new ResizeObserver(() => {
  if (!position?.around) box.scrollTop = box.scrollHeight;
}).observe(box);
box.onscroll = followScroll;
