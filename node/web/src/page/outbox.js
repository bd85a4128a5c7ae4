// What the user has typed, attached or done to a message, until the node has answered it.
//
// A tab that connects sends the entries of all tabs, the oldest first, and the node executes each id once. So tabs need no
// lock, which browsers offer only over HTTPS. After a line that may be a join, the next one waits until the node has
// understood it. Files have a queue of their own.

import { t } from './language.js';
import { isConnected, newId, submit } from './link.js';
import { OutboxStore } from './outbox-store.js';
import { upload } from './transfer.js';

/** @import { Item, Shape } from 'timeline' */
/** @import { Failure, NodeEvent } from './link.js' */

/** @typedef {{ pasted?: boolean, as_text?: boolean, reply_to?: string, caption?: string, shape?: Shape, preview?: string }} How */
/** @typedef {'text' | 'change' | 'command'} Meaning */
/** @typedef {{ kind: 'edit' | 'react' | 'unsend', key: string }} Change Of the message with this key. */

/**
 * @typedef {object} Entry
 * @property {string} id
 * @property {number} rank Its place in the order.
 * @property {string} chat `#GROUP`, `@USER`, or empty for none.
 * @property {string} text The line, the file's name, or the new text or emoji of a change.
 * @property {How} how
 * @property {{ bytes: number, done: number }} [file]
 * @property {Change} [change]
 * @property {'waiting' | 'sending' | 'unsure'} state `unsure`: the node has restarted without an answer, so the user decides.
 * @property {number} [mark] The node's mark when it first left.
 * @property {Meaning} [as]
 * @property {string[]} keys Those that its item may have in the timeline.
 */

/**
 * @typedef {object} Handlers
 * @property {() => void} changed
 * @property {(entry: Entry, as: Meaning) => void} understood
 * @property {(entry: Entry, answer: NodeEvent) => void} answered
 * @property {(entry: Entry, error: Failure, followers: Entry[]) => void} refused `followers` are the lines that have waited for a join.
 * @property {(entry: Entry) => void} cancelled
 */

/** The longest time for which a sent line stands in for its item. */
const HANDOVER_MS = 5000;
/** A change shows after this time. Most are done sooner, and would only make the log jump. */
const LATE_MS = 700;
/** Lines that leave together. They cannot be cancelled, and if the node restarts, the user is asked about each. */
const IN_FLIGHT_MAX = 8;
const NO_COPY = { text: t('the page was reloaded before it was sent. Attach it again.') };

/** @type {OutboxStore} */
let store;
/** @type {Handlers} */
let handlers;
/** @type {Entry[]} The entries that this tab shows and sends, in order. */
let entries = [];
/** @type {Set<Entry>} Those whose answers this tab waits for. */
const submitted = new Set();
/** @type {Set<Entry>} Sent lines whose items have not come yet. */
const sent = new Set();
/** @type {Map<Entry, AbortController>} */
const uploads = new Map();
/** @type {WeakSet<Entry>} Files that the node has lost between upload and offer. */
const repeated = new WeakSet();

/** @param {Entry} entry */
const mayBeCommand = ({ as, file, how, text }) => !as && !file && !how.as_text && /^\s*[!/]/.test(text);

/** @param {Entry} entry The node also takes a damaged command for a join, but none without its sign. */
const mayChangeChat = ({ chat, how, text }) => !chat || (!how.as_text && /[!/>]/.test(text.normalize('NFKC')));

/**
 * Sends what waits. Call it at each `ready` before subscribing, so that entries learn their keys ahead of the items.
 * @param {string} user
 * @param {Handlers} given
 */
export function openOutbox(user, given) {
  handlers = given;
  if (store?.user !== user) store = new OutboxStore(user, () => advance(!isConnected()));
  advance(true);
}

/**
 * @param {string} chat
 * @param {string} text
 * @param {How} how
 */
export const post = (chat, text, how = {}) => add({ chat, text, how });

/**
 * @param {string} chat
 * @param {File} file
 * @param {How} how
 */
export const postFile = (chat, file, how = {}) => add({ chat, text: file.name, how, file: { bytes: file.size, done: 0 } }, file);

/** @type {(chat: string, change: Change, text: string) => void} */
export function postChange(chat, change, text) {
  add({ chat, text, how: {}, change, as: 'command' });
  setTimeout(handlers.changed, LATE_MS + 1);
}

/** @type {(chat: string, key: string, which?: { isLate?: boolean }) => Entry[]} */
export function waitingChanges(chat, key, { isLate = false } = {}) {
  const all = entries.filter((entry) => entry.chat === chat && entry.change?.key === key);
  return isLate && isConnected() ? all.filter(({ rank }) => Date.now() - rank >= LATE_MS) : all;
}

/** @type {(entry: Entry) => object} */
function fieldsOf({ change, text, how }) {
  if (!change) return { typed: text, ...how };
  const { kind, key } = change;
  return { edit: { edit: key, text }, react: { react: key, emoji: text }, unsend: { unsend: key } }[kind];
}

/**
 * Returns the messages and files to show after the items of a conversation.
 * @param {string} chat
 * @param {Item[]} items
 */
export function waiting(chat, items) {
  /** @param {Entry} entry */
  const isItem = ({ keys }) => items.some(({ key }) => keys.includes(key));
  for (const entry of sent) {
    if (entry.chat !== chat || isItem(entry)) sent.delete(entry);
  }
  return [...sent, ...entries].filter((entry) => {
    if (entry.chat !== chat || (entry.as ?? 'text') !== 'text' || isItem(entry)) return false;
    return !(mayBeCommand(entry) && entry.state === 'sending' && isConnected());
  });
}

/**
 * Gives an entry up, unless the node may be executing it.
 * @param {string} id
 */
export function discard(id) {
  const entry = entries.find((it) => it.id === id);
  if (entry && entry.state !== 'sending') {
    remove(entry);
    handlers.cancelled(entry);
  }
  advance();
}

/** @param {string} chat Gives up all that waits for this conversation. */
export function discardAll(chat) {
  for (const entry of entries.filter((it) => it.chat === chat && it.state !== 'sending')) remove(entry);
  advance();
}

/**
 * Sends an entry whose fate is unknown once more.
 * @param {string} id
 */
export function resend(id) {
  const entry = entries.find((it) => it.id === id);
  if (entry?.state === 'unsure') change(entry, { state: 'waiting', mark: undefined });
  advance();
}

/**
 * @param {Pick<Entry, 'chat' | 'text' | 'how' | 'file' | 'change' | 'as'> & { rank?: number }} content
 * @param {Blob} [blob]
 */
function add(content, blob) {
  const rank = Math.max(Date.now(), ...entries.map((it) => it.rank + 1));
  /** @type {Entry} */
  const entry = { rank, ...content, id: newId(), state: 'waiting', keys: [] };
  entries.push(entry);
  store.add(entry, blob);
  advance();
  return entry;
}

/**
 * @param {Entry} entry
 * @param {Partial<Entry>} fields
 */
function change(entry, fields) {
  store.update(Object.assign(entry, fields));
}

/** @param {Entry} entry */
function remove(entry) {
  entries = entries.filter((it) => it !== entry);
  submitted.delete(entry);
  uploads.get(entry)?.abort();
  store.remove(entry);
}

/**
 * Takes over what other tabs have done.
 * @param {boolean} adopts Whether their new entries become this tab's too.
 */
function reload(adopts) {
  for (const entry of entries.filter((it) => !submitted.has(it))) {
    const stored = store.get(entry.id);
    if (stored) Object.assign(entry, stored, { mark: stored.mark, as: stored.as, file: entry.file });
    else remove(entry);
  }
  if (adopts) entries.push(...store.all().filter(({ id }) => !entries.some((it) => it.id === id)));
  entries.sort((a, b) => a.rank - b.rank || a.id.localeCompare(b.id));
}

/** Sends all that may leave now. */
function advance(adopts = false) {
  reload(adopts);
  if (isConnected()) {
    sendLines();
    const file = entries.find((entry) => entry.file && entry.state !== 'unsure');
    if (file && !uploads.has(file) && !submitted.has(file)) sendFile(file);
  }
  handlers.changed();
}

function sendLines() {
  // As in Nagle's algorithm, lines gather until those before have arrived. So a link that has died swallows only one.
  if ([...submitted].some(({ file, as }) => !file && !as)) return;
  /** The conversations whose further lines may be meant for another one. */
  const held = new Set();
  let inFlight = 0;
  for (const entry of entries) {
    if (entry.file || (held.has(entry.chat) && entry.state === 'waiting')) continue;
    if (entry.state === 'unsure') {
      if (mayBeCommand(entry)) held.add(entry.chat);
      continue;
    }
    if (!submitted.has(entry)) send(entry, fieldsOf(entry));
    if (!entry.as) inFlight++;
    if (!entry.as && (mayChangeChat(entry) || inFlight === IN_FLIGHT_MAX)) return;
    if (entry.as === 'change') held.add('');
  }
}

/** @param {Entry} entry */
async function sendFile(entry) {
  const controller = new AbortController();
  /** @type {(done: number, bytes: number) => void} */
  const progress = (done, bytes) => {
    entry.file = { done, bytes };
    handlers.changed();
  };
  uploads.set(entry, controller);
  try {
    if (entry.state === 'waiting') {
      const blob = await store.blob(entry.id);
      if (!blob) throw NO_COPY;
      await upload(entry.id, entry.text, blob, { progress, signal: controller.signal });
    }
    send(entry, { offer: entry.id, ...entry.how });
    handlers.changed();
  } catch (error) {
    refused(entry, /** @type {Failure} */ (error));
  } finally {
    uploads.delete(entry);
  }
}

/**
 * @param {Entry} entry
 * @param {object} fields
 */
function send(entry, fields) {
  submitted.add(entry);
  change(entry, { state: 'sending' });
  submit({
    id: entry.id,
    mark: entry.mark,
    line: JSON.stringify({ ...fields, in: entry.chat || undefined }),
    leaving: (mark) => change(entry, { mark }),
    understood: (event) => understood(entry, event),
    resolve: (answer) => answered(entry, answer),
    reject: (error) => refused(entry, error),
  });
}

/**
 * Moves the lines that were typed after a join or a switch.
 * @param {Entry} cause
 * @param {string} from
 * @param {string} to
 */
function redirect(cause, from, to) {
  reload(false);
  for (const entry of entries) {
    if (entry.rank > cause.rank && entry.chat === from && entry.state === 'waiting' && !entry.file) {
      change(entry, { chat: to, how: { ...entry.how, reply_to: undefined } });
    }
  }
}

/**
 * @param {Entry} entry
 * @param {{ as: Meaning, key: string }} event
 */
function understood(entry, { as, key }) {
  if (entry.as) return;
  if (as === 'change') redirect(entry, entry.chat, '');
  change(entry, { as, keys: [key] });
  handlers.understood(entry, as);
  advance();
}

/**
 * @param {Entry} entry
 * @param {NodeEvent} answer
 */
function answered(entry, answer) {
  if (entry.as === 'change' && (answer.group || answer.with)) {
    redirect(entry, '', answer.group ? `#${answer.group}` : `@${answer.with}`);
  }
  remove(entry);
  if (entry.as === 'text' && answer.id) {
    entry.keys.push(answer.id);
    sent.add(entry);
    setTimeout(() => {
      if (sent.delete(entry)) handlers.changed();
    }, HANDOVER_MS);
  }
  handlers.answered(entry, answer);
  advance();
}

/**
 * @param {Entry} entry
 * @param {Failure} error
 */
async function refused(entry, error) {
  const isUploadLost = entry.file && error.code === 'bad_command' && !repeated.has(entry);
  const blob = isUploadLost && await store.blob(entry.id);
  // Otherwise the user has discarded it, or another tab has dealt with it.
  const isOpen = Boolean(store.get(entry.id));
  if (error.code === 'unsure' && entry.change) {
    // Doing it twice has the same result.
    submitted.delete(entry);
    change(entry, { state: 'waiting', mark: undefined });
  } else if (error.code === 'unsure' && (entry.as ?? 'text') === 'text') {
    submitted.delete(entry);
    change(entry, { state: 'unsure', as: undefined, keys: [] });
  } else {
    remove(entry);
    const { chat, text, how, file, rank } = entry;
    const followers = entry.as === 'change' ? entries.filter((it) => !it.chat && it.state === 'waiting' && it.rank > rank) : [];
    followers.forEach(remove);
    if (isOpen && blob) repeated.add(add({ chat, text, how, file, rank }, blob));
    else if (isOpen || entry.as === 'change') handlers.refused(entry, error, followers);
  }
  advance();
}
