// Keeps the outbox across reloads, and shares it between tabs. Each entry is an item of its own, so that no tab
// overwrites another one's.

import { namesWith, read, write } from './storage.js';

/** @import { Entry } from './outbox.js' */

/** @type {(stored: any) => Entry} Reads an entry of release 0.9.0, which has a text or one file. */
function upgraded({ how, file, text, ...entry }) {
  const { id } = entry;
  const { caption = '', reply_to: quote, as_text: isText, shape, preview } = how;
  const files = file ? [{ id, line: id, name: text, bytes: file.bytes, shape, preview, isOriginal: true, isPrepared: true, isCopied: true }] : [];
  return { ...entry, text: file ? caption : text, files, quote, isText };
}

export class OutboxStore {
  /** @type {Map<string, Entry>} No storage keeps a text that the node has. */
  #sent = new Map();

  /** @param {string} prefix */
  constructor(prefix) {
    this.prefix = prefix;
    // That release has kept a large file's entry in its tab.
    for (const name of namesWith(prefix, 'sessionStorage')) {
      if (write(name, read(name, 'sessionStorage'))) write(name, undefined, 'sessionStorage');
    }
  }

  /** Returns the entries of all tabs, in order. */
  all() {
    const ids = [...namesWith(this.prefix).map((name) => name.slice(this.prefix.length)), ...this.#sent.keys()];
    return ids.flatMap((id) => this.get(id) ?? []).sort((a, b) => a.rank - b.rank || a.id.localeCompare(b.id));
  }

  /** @type {(id: string) => Entry | undefined} */
  get = (id) => {
    const stored = this.#sent.get(id) ?? read(this.prefix + id);
    return stored?.how ? upgraded(stored) : stored;
  };

  /** @param {Entry} entry */
  put(entry) {
    const isSent = entry.state === 'sent';
    if (isSent) this.#sent.set(entry.id, entry);
    write(this.prefix + entry.id, isSent ? undefined : entry);
  }

  /** @param {string} id */
  remove(id) {
    this.#sent.delete(id);
    write(this.prefix + id, undefined);
  }
}
