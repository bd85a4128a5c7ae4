// Edits, reactions and deletions. They go through the outbox, and show on their message while they wait there.

import { make } from './dom.js';
import { icon } from './icons.js';
import { t } from './language.js';
import { isConnected } from './link.js';
import { findMessage, me } from './scene.js';
import { outbox } from './sending.js';
import { confirmFirst } from './sheet.js';
import { changed } from './view.js';
import { direction, excerpt } from './words.js';

/** @import { Chosen } from './drafts.js' */
/** @import { Change, Entry } from './outbox.js' */
/** @import { KeyedMessage } from './scene.js' */
/** @import { Item } from './sheet.js' */

/** A change shows after this time. Most are done sooner, and would only make the log jump. */
const LATE_MS = 700;

/** @type {(chat: string, change: Change, text: string) => void} */
function postChange(chat, change, text) {
  outbox.post({ chat, change, text });
  setTimeout(changed, LATE_MS + 1);
}

/** @type {(chat: string, key: string) => Entry[]} */
const waitingChanges = (chat, key) => outbox.entries.filter((entry) => entry.chat === chat && entry.change?.key === key);

/** @type {(chat: string, key: string, kind: 'edit' | 'react') => Entry | undefined} */
const latest = (chat, key, kind) => waitingChanges(chat, key).filter(({ change }) => change?.kind === kind).pop();

/** @type {(chat: string, key: string) => string | undefined} */
export const waitingText = (chat, key) => latest(chat, key, 'edit')?.text;

/** @type {(chat: string, message: Chosen, text: string) => void} */
export function edit(chat, { key, text: stored }, text) {
  const former = latest(chat, key, 'edit');
  if (former) outbox.discard(former.id);
  if (text !== (waitingText(chat, key) ?? findMessage(key)?.text ?? stored)) postChange(chat, { kind: 'edit', key }, text);
}

/**
 * Sets the user's reaction, or takes it back if it is this one already.
 * @type {(chat: string, message: KeyedMessage, emoji: string) => void}
 */
export function react(chat, { key, reactions }, emoji) {
  const stored = reactions.find(([, users]) => users.includes(me.user))?.[0] ?? '';
  const former = latest(chat, key, 'react');
  const wanted = emoji === (former?.text ?? stored) ? '' : emoji;
  if (former) outbox.discard(former.id);
  if (wanted !== (latest(chat, key, 'react')?.text ?? stored)) postChange(chat, { kind: 'react', key }, wanted);
}

/** @type {(chat: string, message: Chosen, confirmed?: () => void) => void} */
export function askToDelete(chat, { key, file }, confirmed) {
  const title = file?.caption ? t('Delete this message and its caption for everyone?') : t('Delete this message for everyone?');
  confirmFirst({ title, text: t('People may have read or copied it already.'), yes: t('Delete') }, () => {
    // The others must not get a text that is about to be deleted.
    for (const { id } of waitingChanges(chat, key)) outbox.discard(id);
    postChange(chat, { kind: 'unsend', key }, '');
    confirmed?.();
  });
}

/** @param {Entry} entry */
function inWords({ change, text }) {
  if (change?.kind === 'unsend') return t('Waiting to be deleted');
  if (change?.kind === 'edit') return t('Waiting to become “{text}”', { text: excerpt(text, 200) });
  return text || t('Waiting to take back your reaction');
}

/**
 * Returns a line for each change of a message that has not reached the node at once.
 * @type {(chat: string, key: string) => Item[]}
 */
export function changesOf(chat, key) {
  const why = t('Waiting for the connection');
  const late = waitingChanges(chat, key).filter(({ rank }) => !isConnected() || Date.now() - rank >= LATE_MS);
  return late.map((entry) => [`change ${entry.id} ${entry.state}`, () => make(
    'div',
    { class: 'change soft' },
    make('span', { class: 'mark', role: 'img', title: why, 'aria-label': why }, icon('waiting')),
    make('bdi', { dir: direction(inWords(entry)) }, inWords(entry)),
    entry.state === 'waiting' && make('button', { class: 'choice', onclick: () => outbox.discard(entry.id) }, t('Cancel')),
  )]);
}
