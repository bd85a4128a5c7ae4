// What the browser remembers for a user, and shares between tabs. Each fact is an item of its own, so that no tab
// overwrites the news of another one.

import { read, write } from './storage.js';

/**
 * @typedef {{
 *   notifies: boolean, browser: string, showsOrder: boolean, theme: string, last: string, visited: string,
 *   [draft: `draft ${string}`]: string, [context: `context ${string}`]: import('./drafts.js').SavedContext,
 *   [files: `attached ${string}`]: import('./file-store.js').Attachment[] | string, [title: `title ${string}`]: string,
 *   [held: `held ${string}`]: import('./writing.js').Held[],
 * }} Facts
 */

let prefix = '';
let onRefused = () => {};
let isRefused = false;

/**
 * Selects the user.
 * @param {string} user
 * @param {{ changed: (name: string) => void, refused: () => void }} handlers `changed` gets the name of a fact that another
 *   tab has changed. `refused` is called when the browser first stores nothing.
 */
export function rememberFor(user, { changed, refused }) {
  [prefix, onRefused] = [`decury ${user}`, refused];
  window.onstorage = ({ key }) => { if (key?.startsWith(`${prefix} `)) changed(key.slice(prefix.length + 1)); };
  // Release 0.1 has one item for everything.
  const former = read(prefix);
  if (!former) return;
  const { drafts, ...settings } = former;
  delete settings.seen;
  Object.entries(drafts ?? {}).forEach(([key, text]) => remember(`draft ${key}`, text));
  Object.entries(settings).forEach(([name, value]) => remember(name, value));
  if (!isRefused) write(prefix, undefined);
}

/**
 * @template {keyof Facts} Name
 * @param {Name} name
 * @returns {Facts[Name] | undefined}
 */
export const recall = (name) => read(`${prefix} ${name}`);

/**
 * @param {string} name
 * @param {unknown} value
 */
export function remember(name, value) {
  if (write(`${prefix} ${name}`, value) || isRefused) return;
  isRefused = true;
  onRefused();
}
