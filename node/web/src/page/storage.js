// The browser's storages. It may refuse any of them.

/** @type {Map<string, unknown>} What it has refused. That lasts until the page closes. */
const unsaved = new Map();

/** @typedef {'localStorage' | 'sessionStorage'} Place That of all tabs, or that of this one. */

/** @type {(name: string, place?: Place) => any} */
export function read(name, place = 'localStorage') {
  try {
    return unsaved.has(name) ? unsaved.get(name) : JSON.parse(globalThis[place].getItem(name) ?? 'null') ?? undefined;
  } catch {
    return undefined;
  }
}

/**
 * Stores a value, or deletes the item if there is none. Returns whether the browser has done that.
 * @type {(name: string, value: unknown, place?: Place) => boolean}
 */
export function write(name, value, place = 'localStorage') {
  unsaved.delete(name);
  try {
    if (value === undefined) globalThis[place].removeItem(name);
    else globalThis[place].setItem(name, JSON.stringify(value));
    return true;
  } catch {
    // Other tabs must not act on the former value.
    if (value !== undefined) {
      write(name, undefined, place);
      unsaved.set(name, value);
    }
    return false;
  }
}

/** @type {(prefix: string, place?: Place) => string[]} */
export function namesWith(prefix, place = 'localStorage') {
  const names = [...unsaved.keys()];
  try {
    names.push(...Object.keys(globalThis[place]));
  } catch {
    // Then nothing else is stored.
  }
  return names.filter((name) => name.startsWith(prefix));
}

/**
 * Runs one transaction in a database, and returns the result of its request.
 * @type {<T>(name: string, table: string, act: (store: IDBObjectStore) => IDBRequest<T>) => Promise<T>}
 */
export async function transact(name, table, act) {
  /** @type {IDBDatabase} */
  const database = await new Promise((resolve, reject) => {
    const opening = indexedDB.open(name);
    opening.onupgradeneeded = () => opening.result.createObjectStore(table);
    opening.onsuccess = () => resolve(opening.result);
    opening.onerror = reject;
  });
  return new Promise((resolve, reject) => {
    const transaction = database.transaction(table, 'readwrite');
    const request = act(transaction.objectStore(table));
    transaction.oncomplete = () => resolve(request.result);
    transaction.onabort = reject;
    database.close();
  });
}
