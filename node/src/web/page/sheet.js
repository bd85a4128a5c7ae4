// The one dialog for everything that is shown on request: settings, details, codes, answers and questions.

import { $, make, update } from './dom.js';
import { ask } from './link.js';
import { notice } from './notices.js';

/** @typedef {[key: string, make: () => Element, refresh?: (element: Element) => void]} Item An element stays on the screen while its key does. */
/** @typedef {Item | false | null | undefined} MaybeItem */

/** @type {HTMLDialogElement} */
const sheet = $('#sheet');
/** @type {() => MaybeItem[]} */
let content = () => [];

/**
 * @param {string} title
 * @param {() => MaybeItem[]} items Called again after each change.
 */
export function showSheet(title, items) {
  content = items;
  $('#sheet-title').textContent = title;
  $('#sheet-content').replaceChildren();
  update($('#sheet-content'), content());
  if (!sheet.open) sheet.showModal();
  sheet.scrollTop = 0;
  $('#sheet .cancel').focus();
}

export function drawSheet() {
  if (sheet.open) update($('#sheet-content'), content());
}

export const closeSheet = () => sheet.close();

/** @param {() => unknown} act */
export const afterClosing = (act) => () => {
  closeSheet();
  act();
};

/** @type {(text: string, style?: string) => Item} */
export const paragraph = (text, style) => [text, () => make('p', { class: style }, text)];

/** @type {(text: string) => Item} */
export const heading = (text) => [`heading ${text}`, () => make('h3', {}, text)];

/** @type {(words: string, onclick: () => unknown, style?: string) => Item} */
export const action = (words, onclick, style) => [`action ${words}`, () => make('button', { class: style, onclick }, words)];

/**
 * Returns a list of terms with their values.
 * @param {string[][]} rows
 * @returns {Item}
 */
export const table = (rows) => [
  JSON.stringify(rows),
  () => make('dl', {}, ...rows.map(([term, value]) => make('div', {}, make('dt', {}, term), make('dd', { dir: 'auto' }, value)))),
];

/**
 * Returns a text that the user can change. An empty one is saved as a hyphen, which the node takes for none.
 * @param {string} label
 * @param {{ value: string, placeholder: string }} state
 * @param {(text: string) => unknown} save
 * @returns {Item}
 */
export const field = (label, { value, placeholder }, save) => [`${label} ${value}`, () => {
  const input = make('input', { value, placeholder, dir: 'auto', autocomplete: 'off' });
  /** @param {SubmitEvent} event */
  const onsubmit = (event) => {
    event.preventDefault();
    save(input.value.trim() || '-');
  };
  return make('form', { class: 'row', onsubmit }, make('label', {}, label, input), make('button', {}, 'Save'));
}];

/** @type {(yes: string, act: () => unknown) => Item} */
export const yesOrCancel = (yes, act) => ['buttons', () => make('footer', {}, make('button', { onclick: closeSheet }, 'Cancel'), make('button', { class: 'main', onclick: afterClosing(act) }, yes))];

/**
 * Asks before something that cannot be taken back.
 * @param {{ title: string, text: string, yes: string }} question
 * @param {() => unknown} act
 */
export function confirmFirst({ title, text, yes }, act) {
  showSheet(title, () => [paragraph(text), yesOrCancel(yes, act)]);
}

/**
 * Gives a command, and returns its answer. A refusal becomes a notice, and returns nothing.
 * @param {string} typed
 * @param {string} [key] The conversation that it concerns.
 */
export const command = (typed, key) => ask(JSON.stringify({ typed, in: key })).catch(notice);

/**
 * Does the same with a line as a script sends it, in which a login name never means another user's display name.
 * @param {string} line
 */
export const run = (line) => ask(line).catch(notice);
