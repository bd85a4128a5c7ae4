// What the browser remembers for a user, and shares between tabs. Each fact is an item of its own, so that no tab
// overwrites the news of another one.

/**
 * @typedef {{
 *   notifies: boolean, browser: string, showsOrder: boolean, theme: string, last: string,
 *   [draft: `draft ${string}`]: string, [context: `context ${string}`]: import('./drafts.js').SavedContext,
 *   [version: `attached ${string}`]: string, [title: `title ${string}`]: string,
 * }} Facts
 */

/** Facts that the browser has refused to store. They last until the page closes. */
const unsaved = new Map();
let prefix = '';
let onRefused = () => {};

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
  if (!unsaved.size) localStorage.removeItem(prefix);
}

/** @param {string} item */
function read(item) {
  try {
    return JSON.parse(localStorage.getItem(item) ?? 'null') ?? undefined;
  } catch {
    return undefined;
  }
}

/**
 * @template {keyof Facts} Name
 * @param {Name} name
 * @returns {Facts[Name] | undefined}
 */
export const recall = (name) => (unsaved.has(name) ? unsaved.get(name) : read(`${prefix} ${name}`));

/**
 * @param {string} name
 * @param {unknown} value
 */
export function remember(name, value) {
  try {
    localStorage.setItem(`${prefix} ${name}`, JSON.stringify(value ?? null));
    unsaved.delete(name);
  } catch {
    if (!unsaved.size) onRefused();
    unsaved.set(name, value);
  }
}
