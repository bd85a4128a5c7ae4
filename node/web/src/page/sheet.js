// The one dialog for everything that is shown on request: settings, details, codes, answers and questions.

import { $, make, update } from './dom.js';
import { t } from './language.js';
import { ask } from './link.js';
import { close, notice } from './notices.js';
import { capitalised, direction } from './words.js';

/** @import { Failure } from './link.js' */

/** @typedef {[key: string, make: () => Element, refresh?: (element: Element) => void]} Item An element stays on the screen while its key does. */
/** @typedef {Item | false | null | undefined} MaybeItem */

const SCENE_MS = 700;

/** @type {HTMLDialogElement} */
const sheet = $('#sheet');
/** @type {() => MaybeItem[]} */
let content = () => [];

/**
 * @param {string} title
 * @param {() => MaybeItem[]} items Called again after each change.
 * @param {() => void} [back] Shows the sheet that this one is a section of.
 */
export function showSheet(title, items, back) {
  content = items;
  $('#sheet-back').hidden = !back;
  $('#sheet-back').onclick = back;
  $('#sheet-title').textContent = title;
  $('#sheet-content').replaceChildren();
  update($('#sheet-content'), content());
  if (!sheet.open) sheet.showModal();
  sheet.scrollTop = 0;
  ($('#sheet [autofocus]') ?? $('#sheet .cancel')).focus();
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

/**
 * Returns one sentence, which a click opens to the whole explanation.
 * @type {(sentence: string, ...more: (string | false)[]) => Item}
 */
export const explained = (sentence, ...more) => [sentence, () => make(
  'details',
  { class: 'explained' },
  make('summary', {}, `${sentence} `, make('b', {}, t('Learn more'))),
  ...more.map((text) => text && make('p', { class: 'soft' }, text)),
)];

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
  () => make('dl', {}, ...rows.map(([term, value]) => make('div', {}, make('dt', {}, term), make('dd', { dir: direction(value) }, value)))),
];

/**
 * Returns a text that the user can change.
 * @param {string} label
 * @param {{ value: string, placeholder: string }} state
 * @param {(text: string) => unknown} save
 * @param {string} [words] Those of the button.
 * @returns {Item}
 */
export const field = (label, { value, placeholder }, save, words = t('Save')) => [`field ${label}`, () => {
  const input = make('input', { value, placeholder, dir: 'auto', autocomplete: 'off' });
  /** @param {SubmitEvent} event */
  const onsubmit = (event) => {
    event.preventDefault();
    close(({ kind }) => kind === 'error');
    save(input.value.trim());
  };
  return make('form', { class: 'row', onsubmit }, make('label', {}, label, input), make('button', {}, words));
}, (element) => {
  // What the user is typing stays, also if someone else changes the value.
  const input = $('input', element);
  if (input.value === input.defaultValue && input.value !== value) input.value = value;
  Object.assign(input, { defaultValue: value, placeholder });
}];

/**
 * Returns buttons that stand side by side.
 * @param {...([words: string, onclick: () => unknown, style?: string] | false)} all
 * @returns {Item}
 */
export function actions(...all) {
  const present = all.filter((one) => one !== false);
  const buttons = () => present.map(([words, onclick, style]) => make('button', { class: style, onclick }, words));
  return [`actions ${present.map(([words]) => words)}`, () => make('div', { class: 'buttons' }, ...buttons())];
}

/**
 * Returns a checkbox that shows a state. A click only asks for the change.
 * @type {(words: string, isOn: boolean, change: (isOn: boolean) => Promise<unknown>) => Item}
 */
export const toggle = (words, isOn, change) => [`toggle ${words}`, () => {
  const input = make('input', { type: 'checkbox', onchange: () => whileBusy(input, change(input.checked)) });
  return make('label', { class: 'check' }, input, words);
}, (element) => {
  if (!$('[aria-busy]', element)) $('input', element).checked = isOn;
}];

/**
 * Does the same with radio buttons.
 * @param {string} legend
 * @param {string[][]} options Each one's value and words.
 * @param {string} chosen
 * @param {(value: string) => Promise<unknown>} choose
 * @returns {Item}
 */
export const choice = (legend, options, chosen, choose) => [`choice ${legend}`, () => {
  const labels = options.map(([value, words]) => {
    const input = make('input', { type: 'radio', name: legend, value, onchange: () => whileBusy(input, choose(value)) });
    return make('label', { class: 'check' }, input, words);
  });
  return make('fieldset', {}, make('legend', {}, legend), make('div', { class: 'across' }, ...labels));
}, (element) => {
  if (!$('[aria-busy]', element)) $(`[value="${chosen}"]`, element).checked = true;
}];

/** @type {(input: Element, work: Promise<unknown>) => Promise<void>} */
async function whileBusy(input, work) {
  input.setAttribute('aria-busy', 'true');
  await work;
  // The scene follows the answer.
  setTimeout(() => {
    input.removeAttribute('aria-busy');
    drawSheet();
  }, SCENE_MS);
}

/** @type {(words: string, attributes?: object) => [HTMLLabelElement, HTMLInputElement]} */
export function labelled(words, attributes) {
  const input = make('input', { dir: 'auto', autocomplete: 'off', ...attributes });
  return [make('label', {}, words, input), input];
}

/**
 * Returns a form that waits for its task, and shows why that has failed.
 * @param {(Node | false)[]} fields
 * @param {string} words Those of the button.
 * @param {() => Promise<unknown>} act
 * @returns {HTMLFormElement}
 */
export function form(fields, words, act) {
  const wrong = make('p', { class: 'wrong', role: 'alert' });
  const button = make('button', { class: 'main' }, words);
  /** @param {SubmitEvent} event */
  const onsubmit = async (event) => {
    event.preventDefault();
    wrong.textContent = '';
    button.disabled = true;
    await act().catch((/** @type {Failure} */ error) => { wrong.textContent = error.page_text ?? capitalised(error.text); });
    button.disabled = false;
  };
  return make('form', { onsubmit, oninput: () => wrong.replaceChildren() }, ...fields, wrong, button);
}

/** @type {(yes: string, act: () => unknown) => Item} */
const yesOrCancel = (yes, act) => ['buttons', () => make('footer', {}, make('button', { onclick: closeSheet }, t('Cancel')), make('button', { class: 'main', onclick: afterClosing(act) }, yes))];

/**
 * Asks before something that cannot be taken back.
 * @param {{ title: string, text: string, yes: string }} question
 * @param {() => unknown} act
 */
export function confirmFirst({ title, text, yes }, act) {
  showSheet(title, () => [paragraph(text), yesOrCancel(yes, act)]);
}

/**
 * Gives a command that has nothing typed in it, and returns its answer. A refusal becomes a notice, and returns nothing.
 * @param {string} typed
 * @param {string} [key] The conversation that it concerns.
 */
export const command = (typed, key) => ask({ typed, in: key }).catch(report);

/**
 * Does the same with a line as a script sends it, in which a login name never means another user's display name, or with
 * the fields of a form.
 * @param {string | object} line
 */
export const run = (line) => ask(line).catch(report);

/** @param {Failure} error It concerns no command that the user has typed. */
export const report = (error) => notice({ ...error, text: error.page_text ?? capitalised(error.text) });
