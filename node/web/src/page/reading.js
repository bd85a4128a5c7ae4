// What the user has seen of the conversation, and the buttons that lead to the rest.

import { isAttended } from './attention.js';
import { $, update } from './dom.js';
import { tn } from './language.js';
import { conversationOf, markAllRead, markRead, position, shown } from './scene.js';
import { COUNTED_MAX, badge, counted } from './sidebar.js';
import { seek, toEnd, view } from './view.js';

/** The pixels of a message that must be on the screen. */
const VISIBLE_MIN = 30;

/** @type {HTMLElement} */
const box = $('#log');
const rows = () => /** @type {HTMLElement[]} */ ([...box.querySelectorAll('.msg[data-key]')]);
const unread = () => conversationOf(view.chat)?.unread ?? { count: 0, later: 0, first: null };

export function drawReading() {
  // During a jump, the rows of the former window pass by.
  const hasLanded = Boolean(position?.around) || shown()?.window.has_end;
  const isLooking = hasLanded && Boolean(shown()) && !view.reveal && box.clientHeight > 0 && isAttended() && !$('dialog[open]');
  drawJumps();
  markRead(isLooking ? keysOf(visibleRows().filter((row) => !row.matches('.own'))) : null);
}

/** @param {HTMLElement[]} some */
const keysOf = (some) => some.map(({ dataset }) => dataset.key ?? '');

/** Returns the keys of the messages on the screen. */
export const visibleKeys = () => keysOf(visibleRows());

function visibleRows() {
  const top = box.scrollTop + $('#skipped').offsetHeight + VISIBLE_MIN;
  const bottom = box.scrollTop + box.clientHeight - $('#jumps').offsetHeight - VISIBLE_MIN;
  return rows().filter((row) => row.offsetTop <= bottom && row.offsetTop + row.offsetHeight >= top);
}

function drawJumps() {
  const { count, later, first } = unread();
  const row = rows().find(({ dataset }) => dataset.key === first);
  const isAbove = row ? row.offsetTop + row.offsetHeight < box.scrollTop + VISIBLE_MIN : !isBelowWindow();
  const hasSkipped = count > 0 && isAbove && !view.reveal;
  $('#skipped').hidden = !hasSkipped;
  // Translators: this counts messages.
  const words = tn(['{count} unread', '{count} unread'], Math.min(count, COUNTED_MAX), { count: counted(count) });
  $('#unread').textContent = row || shown()?.window.has_end ? `${words} ↑` : words;
  $('#jumps').hidden = !position?.around || Boolean(view.reveal);
  update($('#latest span'), badge(hasSkipped ? later : count));
}

/** Whether a message that the page does not have must be a later one. */
const isBelowWindow = () => Boolean(shown()?.window.has_start);

$('#unread').onclick = () => {
  const { first } = unread();
  if (first) seek(first, 'start');
};
$('#read-all').onclick = markAllRead;
$('#latest').onclick = toEnd;
