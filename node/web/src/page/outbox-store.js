// Keeps the outbox across reloads, and shares it between tabs. Each entry is an item of its own, so that no tab
// overwrites another one's. What the browser refuses to store lasts until the page closes.

/** @import { Entry } from './outbox.js' */

/** A larger file is not copied, so a reload ends its upload. */
export const COPY_MAX = 64 << 20;
const FILES = 'files';

/** @returns {Storage[]} That of all tabs, and that of this one, for files of which there is no copy. */
function storages() {
  try {
    return [localStorage, sessionStorage];
  } catch {
    return [];
  }
}

/**
 * Runs one transaction on the copies of files. Returns nothing if it fails.
 * @template T
 * @param {(files: IDBObjectStore) => IDBRequest<T>} act
 * @returns {Promise<T | undefined>}
 */
export async function withFiles(act) {
  try {
    /** @type {IDBDatabase} */
    const database = await new Promise((resolve, reject) => {
      const opening = indexedDB.open('decury/outbox');
      opening.onupgradeneeded = () => opening.result.createObjectStore(FILES);
      opening.onsuccess = () => resolve(opening.result);
      opening.onerror = reject;
    });
    return await new Promise((resolve, reject) => {
      const transaction = database.transaction(FILES, 'readwrite');
      const request = act(transaction.objectStore(FILES));
      transaction.oncomplete = () => resolve(request.result);
      transaction.onabort = reject;
      database.close();
    });
  } catch {
    return undefined;
  }
}

export class OutboxStore {
  #prefix;
  /** @type {Map<string, Entry>} */
  #unsaved = new Map();
  /** @type {Map<string, Blob>} */
  #blobs = new Map();

  /**
   * @param {string} user
   * @param {() => void} changedElsewhere
   */
  constructor(user, changedElsewhere) {
    this.user = user;
    this.#prefix = `decury/outbox ${location.pathname} ${user} `;
    window.addEventListener('storage', ({ key }) => {
      if (key?.startsWith(this.#prefix)) changedElsewhere();
    });
  }

  /** Returns the entries of all tabs. */
  all() {
    const keys = storages().flatMap((storage) => Object.keys(storage)).filter((key) => key.startsWith(this.#prefix));
    const ids = [...keys.map((key) => key.slice(this.#prefix.length)), ...this.#unsaved.keys()];
    return ids.flatMap((id) => this.get(id) ?? []);
  }

  /**
   * @param {string} id
   * @returns {Entry | undefined}
   */
  get(id) {
    const item = this.#storageOf(id)?.getItem(this.#prefix + id);
    try {
      return item ? JSON.parse(item) : this.#unsaved.get(id);
    } catch {
      return undefined;
    }
  }

  /**
   * @param {Entry} entry
   * @param {Blob} [blob]
   */
  async add(entry, blob) {
    const [shared, own] = storages();
    this.#write(blob ? own : shared, entry);
    if (!blob) return;
    this.#blobs.set(entry.id, blob);
    if (blob.size > COPY_MAX || !own || !await withFiles((files) => files.put(blob, entry.id))) return;
    if (!this.get(entry.id)) return this.remove(entry);
    own.removeItem(this.#prefix + entry.id);
    this.#write(shared, entry);
  }

  /**
   * Saves the changes of an entry, unless a tab has removed it.
   * @param {Entry} entry
   */
  update(entry) {
    const storage = this.#storageOf(entry.id);
    if (storage) this.#write(storage, entry);
  }

  /** @param {Entry} entry */
  remove({ id, file }) {
    for (const storage of storages()) storage.removeItem(this.#prefix + id);
    this.#unsaved.delete(id);
    this.#blobs.delete(id);
    if (file) withFiles((files) => files.delete(id));
  }

  /**
   * @param {string} id
   * @returns {Promise<Blob | undefined>}
   */
  async blob(id) {
    return this.#blobs.get(id) ?? withFiles((files) => files.get(id));
  }

  /** @param {string} id */
  #storageOf(id) {
    return storages().find((storage) => storage.getItem(this.#prefix + id));
  }

  /**
   * @param {Storage | undefined} storage
   * @param {Entry} entry
   */
  #write(storage, entry) {
    this.#unsaved.set(entry.id, entry);
    if (!storage) return;
    try {
      storage.setItem(this.#prefix + entry.id, JSON.stringify(entry));
      this.#unsaved.delete(entry.id);
    } catch {
      // An older state could make another tab send it again.
      storage.removeItem(this.#prefix + entry.id);
    }
  }
}
