// The settings: what concerns the user, and no single conversation.

import { showHelp } from './answers.js';
import { notifications, switchNotifications } from './attention.js';
import { make } from './dom.js';
import { exportChat } from './download.js';
import { showLink } from './invite.js';
import { recall, remember } from './memory.js';
import { nameOf, named, titleOf } from './names.js';
import { explain } from './news.js';
import { me, scene } from './scene.js';
import { action, command, drawSheet, field, heading, paragraph, run, showSheet } from './sheet.js';
import { view } from './view.js';

const THEMES = [['', 'As on this device'], ['light', 'Light'], ['dark', 'Dark']];

export function applyTheme() {
  document.documentElement.dataset.theme = recall('theme') ?? '';
}

export function showSettings() {
  const blocked = () => scene.people.filter(({ is_blocked }) => is_blocked);
  showSheet('Settings', () => [
    field('Your name', { value: nameOf(me.user) === me.user ? '' : nameOf(me.user).replace(` (${me.user})`, ''), placeholder: me.user }, (name) => command(`!nick ${name}`)),
    paragraph(`Others mention you as @${named(me.user)}.`, 'soft'),
    ['theme', theme],
    action(`Notifications: ${notifications()}`, toggleNotifications),
    paragraph('A closed page gets no notifications, and a phone may pause one that is not on its screen.', 'soft'),
    !me.host && action('Open on my phone', () => command('!link').then((answer) => answer && showLink(answer))),
    scene.conversations.length > 0 && ['export', exporter],
    heading('Blocked people'),
    !blocked().length && paragraph('No one is blocked.', 'soft'),
    ...blocked().map(({ user }) => action(`Unblock ${named(user)}`, () => run(`!unblock ${user}`))),
    action('Help', () => command('!help').then((answer) => answer && showHelp(answer, Boolean(me.host)))),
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
  explain(await switchNotifications());
  drawSheet();
}

function exporter() {
  const select = make('select', {}, ...scene.conversations.map(({ chat }) => make('option', { value: chat }, titleOf(chat))));
  select.selectedIndex = Math.max(0, [...select.options].findIndex(({ value }) => value === view.chat));
  const buttons = /** @type {const} */ ([['text', 'Text'], ['json', 'JSON']])
    .map(([format, words]) => make('button', { 'aria-label': `Export as ${words}`, onclick: () => exportChat(select.value, format) }, words));
  return make('div', { class: 'row' }, make('label', {}, 'Export a conversation', select), ...buttons);
}
