// The settings: what concerns the user, and no single conversation.

import { showHelp } from './answers.js';
import { notifications, switchNotifications } from './attention.js';
import { make } from './dom.js';
import { exportChat } from './download.js';
import { showLink } from './invite.js';
import { recall, remember } from './memory.js';
import { displayNames, named } from './names.js';
import { notice } from './notices.js';
import { action, command, drawSheet, field, heading, paragraph, run, showSheet } from './sheet.js';

/** @import { Model } from './model.js' */
/** @import { Item } from './sheet.js' */

const THEMES = [['', 'As on this device'], ['light', 'Light'], ['dark', 'Dark']];

export function applyTheme() {
  document.documentElement.style.colorScheme = recall('theme') ?? '';
}

/** @param {Model} model */
export function showSettings(model) {
  showSheet('Settings', () => [
    field('Your name', { value: displayNames.get(model.me)?.replace(` (${model.me})`, '') ?? '', placeholder: model.me }, (name) => command(`!nick ${name}`)),
    paragraph(`Others mention you as @${named(model.me)}.`, 'soft'),
    ['theme', theme],
    action(`Notifications: ${notifications()}`, toggleNotifications),
    !model.visitor && action('Open on my phone', () => command('!link').then((answer) => answer && showLink(answer))),
    model.sorted('#').length + model.sorted('@').length > 0 && exporter(model),
    heading('Blocked people'),
    !model.blocked.size && paragraph('No one is blocked.', 'soft'),
    ...[...model.blocked].map((user) => action(`Unblock ${named(user)}`, () => run(`!unblock ${user}`))),
    action('Help', () => command('!help').then((answer) => answer && showHelp(answer, Boolean(model.visitor)))),
  ]);
}

function theme() {
  const onchange = () => {
    remember('theme', select.value);
    applyTheme();
  };
  const select = make('select', { onchange }, ...THEMES.map(([value, words]) => make('option', { value }, words)));
  select.value = recall('theme') ?? '';
  return make('label', {}, 'Theme', select);
}

async function toggleNotifications() {
  const text = await switchNotifications();
  if (text) notice({ kind: 'browser', user: text, text });
  drawSheet();
}

/**
 * @param {Model} model
 * @returns {Item}
 */
const exporter = (model) => ['export', () => {
  const select = make('select', {}, ...[...model.sorted('#'), ...model.sorted('@')].map(({ key, title }) => make('option', { value: key }, title)));
  select.selectedIndex = Math.max(0, [...select.options].findIndex(({ value }) => value === model.current?.key));
  const buttons = /** @type {const} */ ([['text', 'Text'], ['json', 'JSON']])
    .map(([format, words]) => make('button', { 'aria-label': `Export as ${words}`, onclick: () => exportChat(select.value, format) }, words));
  return make('div', { class: 'row' }, make('label', {}, 'Export a conversation', select), ...buttons);
}];
