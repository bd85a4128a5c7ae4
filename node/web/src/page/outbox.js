// What the user has written, attached or done to a message, until the node has answered it.
//
// Each conversation has one queue, and each Enter adds one entry. All tabs share them through the store. Any number of tabs may
// send an entry, because the node executes each id once. So they need no lock, which browsers offer only over HTTPS.
//
// This module touches nothing but its parts, so a test can run it without a browser.

/** @import { Item } from 'timeline' */
/** @import { Attachment } from './file-store.js' */
/** @import { Failure, Line, NodeEvent } from './link.js' */
/** @import { OutboxStore } from './outbox-store.js' */

/** @typedef {{ kind: 'edit' | 'react' | 'unsend', key: string }} Change Of the message with this key. */
/** @typedef {Attachment & { line: string }} Offer `line` is the id of its upload, and of the line that offers it. */

/**
 * `preparing`: its files are being cleaned. `sent`: it stands in for its item, which has not come yet. `unsure`: the node has
 * restarted without an answer, so the user decides.
 * @typedef {'preparing' | 'waiting' | 'uploading' | 'sending' | 'sent' | 'unsure'} State
 */

/**
 * @typedef {object} Content
 * @property {string} chat
 * @property {string} text The message, the caption of the first file, or the new text or emoji of a change.
 * @property {Attachment[]} [files]
 * @property {string} [quote] The key of the message that it answers.
 * @property {Change} [change]
 * @property {boolean} [isText] Whether the user has said so, whatever it looks like.
 */

/**
 * @typedef {object} Progress
 * @property {string} id
 * @property {number} rank Its place in the order.
 * @property {string} tab The one in which it was written.
 * @property {State} state
 * @property {Offer[]} files Those that the node has not taken yet.
 * @property {string[]} keys Those that its item may have in the timeline.
 * @property {number} [mark] The node's mark when its present line first left.
 * @property {boolean} [isUrgent] Whether it may pass files.
 */

/** @typedef {Omit<Content, 'files'> & Progress} Entry */

/**
 * What this tab does about an entry.
 * @typedef {object} Run
 * @property {AbortController} [task] The one step that is under way.
 * @property {Map<string, number>} uploaded When the node last had each file whole, on this connection.
 * @property {number} done The bytes of the present upload.
 */

/**
 * @typedef {object} Parts
 * @property {Pick<OutboxStore, 'all' | 'get' | 'put' | 'remove'>} store
 * @property {string} tab It outlasts a reload.
 * @property {() => boolean} isConnected
 * @property {() => string} newId
 * @property {(line: Line) => void} submit
 * @property {(file: Attachment) => Promise<Partial<Attachment>>} prepare
 * @property {(file: Offer, progress: (done: number) => void, signal: AbortSignal) => Promise<void>} upload
 * @property {(file: Offer) => void} dropUpload
 * @property {() => void} changed
 * @property {(file: Offer, answer: NodeEvent) => void} offered
 * @property {(entry: Entry, error: Failure, canRun: boolean) => void} refused
 */

/** An entry with more bytes holds up no other one, and a larger file is not copied. */
export const LARGE = 64 << 20;
/** The files of an entry that are uploaded ahead. The node takes 100, and a large entry may upload beside a small one. */
const AHEAD_MAX = 40;
/** The node deletes an upload that rests for half an hour. */
const UPLOAD_LASTS_MS = 20 * 60_000;
/** The longest time for which a sent text stands in for its item. */
const HANDOVER_MS = 5000;
/** Texts that leave together. They cannot be cancelled, and if the node restarts, the user is asked about each. */
const IN_FLIGHT_MAX = 32;

/** @param {{ bytes: number }[]} files */
export const bytesOf = (files) => files.reduce((sum, { bytes }) => sum + bytes, 0);

/** @param {Entry} entry */
const isLarge = ({ files }) => bytesOf(files) > LARGE;

/** @param {Entry} entry */
const isText = ({ files, change }) => !files.length && !change;

/** @param {Entry} entry */
const lineOf = ({ id, files }) => files[0]?.line ?? id;

/** @param {Entry} entry Returns the form that sends it, or its first file. */
function formOf({ text, files: [file], quote, change, isText: isMeant }) {
  const guarded = !isMeant;
  if (file) return { offer: file.line, caption: text, reply_to: quote, shape: file.shape, preview: file.preview, guarded };
  if (!change) return { text, reply_to: quote, guarded };
  const { kind, key } = change;
  return { edit: { edit: key, text, guarded }, react: { react: key, emoji: text }, unsend: { unsend: key } }[kind];
}

export class Outbox {
  /** @type {Entry[]} Those of all tabs, in order. */
  entries = [];
  /** @type {Map<string, Run>} Those that this tab sends. */
  #runs = new Map();
  #parts;

  /** @param {Parts} parts */
  constructor(parts) {
    this.#parts = parts;
  }

  /** Call this on each new connection before subscribing, so that entries learn their keys ahead of the items. */
  resume() {
    // The node may have restarted.
    for (const run of this.#runs.values()) run.uploaded.clear();
    this.advance(true);
  }

  /** @param {Content} content */
  post({ files = [], ...content }) {
    const { store, newId, tab } = this.#parts;
    const id = newId();
    const rank = Math.max(Date.now(), ...store.all().map((entry) => entry.rank + 1));
    const offers = files.map((file) => ({ ...file, line: newId() }));
    store.put({ ...content, id, rank, tab, files: offers, keys: [], state: files.length ? 'preparing' : 'waiting' });
    this.#runs.set(id, { uploaded: new Map(), done: 0 });
    this.advance();
  }

  /**
   * Gives an entry up and returns it, unless the node may be executing it.
   * @param {string} id
   */
  discard(id) {
    const entry = this.#parts.store.get(id);
    if (!entry || entry.state === 'sending' || entry.state === 'sent') return undefined;
    this.#remove(entry);
    this.advance();
    return entry;
  }

  /** @param {string} id An entry whose fate is unknown. */
  resend(id) {
    this.#move(id, ['unsure'], 'waiting', { mark: undefined });
    this.advance(true);
  }

  /** @param {Entry} text It passes the files before it, and takes the earlier texts along. */
  hurry({ chat, rank }) {
    for (const entry of this.entries.filter((it) => it.chat === chat && it.rank <= rank && isText(it))) {
      this.#move(entry.id, ['waiting'], 'waiting', { isUrgent: true });
    }
    this.advance();
  }

  /**
   * Returns the entries to show after the items of a conversation. Another tab's texts are gone too soon for that.
   * @param {string} chat
   * @param {Item[]} items
   */
  waiting(chat, items) {
    /** @param {Entry} entry */
    const hasItem = ({ keys }) => items.some(({ key }) => keys.includes(key));
    for (const entry of this.entries.filter((it) => it.state === 'sent' && hasItem(it))) this.#parts.store.remove(entry.id);
    /** @param {Entry} entry */
    const isShown = (entry) => this.#runs.has(entry.id) || entry.files.length > 0;
    return this.entries.filter((entry) => entry.chat === chat && !entry.change && isShown(entry) && !hasItem(entry));
  }

  /** @param {Entry} entry Returns the earlier ones that must leave first. */
  holdersOf(entry) {
    if (entry.change) return [];
    const earlier = this.entries.slice(0, this.entries.indexOf(entry));
    return earlier.filter((other) => {
      if (other.chat !== entry.chat || other.change || other.state === 'unsure' || other.state === 'sent') return false;
      // The node takes the lines of one socket in order, but needs time for an offer.
      return other.files.length ? !isLarge(other) && !entry.isUrgent : !this.#isAt(other, 'sending');
    });
  }

  /** @param {Entry} entry Whether only another tab has its files. */
  isElsewhere({ tab, state, files }) {
    return tab !== this.#parts.tab && state !== 'sending' && !files.every(({ isCopied, bytes }) => isCopied ?? bytes <= LARGE);
  }

  /** @param {Entry} entry Returns how many of its bytes the node has. */
  doneOf({ id, files }) {
    const run = this.#runs.get(id);
    return run ? run.done + bytesOf(files.filter(({ line }) => run.uploaded.has(line))) : 0;
  }

  /** Takes the next step of each entry that can. Call this when another tab has changed the store. */
  advance(adoptsAll = !this.#parts.isConnected()) {
    this.entries = this.#parts.store.all();
    this.#adopt(adoptsAll);
    // As in Nagle's algorithm, texts gather until those before have arrived. So a link that has died swallows only one.
    const isFree = !this.entries.some((entry) => isText(entry) && this.#isAt(entry, 'sending') && !entry.keys.length);
    let room = isFree ? IN_FLIGHT_MAX : 0;
    for (const entry of this.entries) {
      const run = this.#runs.get(entry.id);
      if (!run || run.task || entry.state === 'unsure' || entry.state === 'sent' || this.isElsewhere(entry)) continue;
      if (entry.state === 'preparing') {
        this.#prepare(entry, run);
        continue;
      }
      if (!this.#parts.isConnected() || this.holdersOf(entry).length || (isText(entry) && !room)) continue;
      if (isText(entry)) room--;
      /** @param {Offer} file */
      const isLacking = ({ line }) => Date.now() - (run.uploaded.get(line) ?? 0) > UPLOAD_LASTS_MS;
      const lacking = entry.state !== 'sending' && entry.files.slice(0, AHEAD_MAX).find(isLacking);
      if (!lacking) this.#send(entry, run);
      else if (!this.entries.some((other) => this.#isAt(other, 'uploading') && isLarge(other) === isLarge(entry))) this.#upload(entry, run, lacking);
    }
    this.#parts.changed();
  }

  /**
   * Lets go of the entries that are gone, and takes over those ahead of this tab's own. Their tab may be closed.
   * @param {boolean} adoptsAll
   */
  #adopt(adoptsAll) {
    for (const [id, { task }] of this.#runs) {
      if (this.entries.some((entry) => entry.id === id)) continue;
      task?.abort();
      this.#runs.delete(id);
    }
    const chats = new Set();
    for (const { id, chat } of [...this.entries].reverse()) {
      if (this.#runs.has(id)) chats.add(chat);
      else if (adoptsAll || chats.has(chat)) this.#runs.set(id, { uploaded: new Map(), done: 0 });
    }
  }

  /** @type {(entry: Entry, state: State) => boolean} Whether this tab is at that step of an entry. */
  #isAt = (entry, state) => entry.state === state && Boolean(this.#runs.get(entry.id)?.task);

  /**
   * Changes an entry's state, which nothing else does. Another tab may have got further, and it then stays as it is.
   * @param {string} id
   * @param {State[]} from
   * @param {State} state
   * @param {Partial<Entry>} [fields]
   */
  #move(id, from, state, fields) {
    const entry = this.#parts.store.get(id);
    if (!entry || !from.includes(entry.state)) return;
    const moved = { ...entry, ...fields, state };
    this.#parts.store.put(moved);
    Object.assign(this.entries.find((it) => it.id === id) ?? {}, moved);
  }

  /** @param {Entry} entry */
  #remove({ id, files }) {
    this.#parts.store.remove(id);
    files.slice(0, AHEAD_MAX).forEach((file) => this.#parts.dropUpload(file));
  }

  /**
   * Runs one step. If it fails, the entry goes back to the user.
   * @param {Entry} entry
   * @param {Run} run
   * @param {(signal: AbortSignal) => Promise<void>} step
   */
  async #work(entry, run, step, canRun = () => false) {
    run.task = new AbortController();
    const line = lineOf(entry);
    try {
      await step(run.task.signal);
    } catch (error) {
      // Otherwise the user has discarded it, or another tab has dealt with it.
      const open = this.#parts.store.get(entry.id);
      if (open && lineOf(open) === line) {
        this.#remove(open);
        this.#parts.refused(open, /** @type {Failure} */ (error), canRun());
      }
    }
    run.task = undefined;
    this.advance();
  }

  /**
   * @param {Entry} entry
   * @param {Run} run
   */
  #prepare(entry, run) {
    this.#work(entry, run, async () => {
      const files = await Promise.all(entry.files.map(async (file) => ({ ...file, ...await this.#parts.prepare(file) })));
      this.#move(entry.id, ['preparing'], 'waiting', { files });
    });
  }

  /**
   * @param {Entry} entry
   * @param {Run} run
   * @param {Offer} file
   */
  #upload(entry, run, file) {
    this.#move(entry.id, ['waiting'], 'uploading');
    /** @param {number} done */
    const progress = (done) => {
      run.done = done;
      this.#parts.changed();
    };
    this.#work(entry, run, async (signal) => {
      await this.#parts.upload(file, progress, signal);
      run.uploaded.set(file.line, Date.now());
      run.done = 0;
    });
  }

  /**
   * Sends a text, a change, or the offer of the first file.
   * @param {Entry} entry
   * @param {Run} run
   */
  #send(entry, run) {
    const { id } = entry;
    this.#move(id, ['waiting', 'uploading'], 'sending');
    let canRun = false;
    /** @type {Omit<Line, 'resolve' | 'reject'>} */
    const line = {
      id: lineOf(entry),
      mark: entry.mark,
      line: JSON.stringify({ ...formOf(entry), in: entry.chat }),
      leaving: (mark) => {
        line.mark = mark;
        this.#move(id, ['sending'], 'sending', { mark });
      },
      understood: ({ as, key }) => {
        canRun = as === 'command';
        if (canRun) return;
        this.#move(id, ['sending'], 'sending', { keys: [key] });
        this.advance();
      },
    };
    const step = () => new Promise((resolve, reject) => this.#parts.submit({ ...line, resolve, reject })).then(
      (answer) => this.#answered(id, line.id, answer),
      (/** @type {Failure} */ error) => {
        if (error.code !== 'unsure') throw error;
        // The user may have sent it again in another tab.
        if (this.#parts.store.get(id)?.mark !== line.mark) return;
        // Doing a change twice has the same result.
        if (entry.change) this.#move(id, ['sending'], 'waiting', { mark: undefined });
        else this.#move(id, ['sending'], 'unsure', { keys: [] });
      },
    );
    this.#work(entry, run, step, () => canRun);
  }

  /**
   * @param {string} id
   * @param {string} line
   * @param {NodeEvent} answer
   */
  #answered(id, line, answer) {
    const { store, offered } = this.#parts;
    const entry = store.get(id);
    if (!entry || lineOf(entry) !== line) return;
    const [file, ...files] = entry.files;
    if (file) offered(file, answer);
    if (files.length) return this.#move(id, [entry.state], 'waiting', { files, text: '', quote: undefined, mark: undefined });
    if (!isText(entry)) return store.remove(id);
    this.#move(id, [entry.state], 'sent', { keys: [...entry.keys, answer.id] });
    setTimeout(() => {
      store.remove(id);
      this.advance();
    }, HANDOVER_MS);
  }
}
