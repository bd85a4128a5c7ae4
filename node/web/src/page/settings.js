// The settings: what concerns the user, and no single conversation.

import { showHelp } from './answers.js';
import { isNotifying, switchNotifications } from './attention.js';
import { showBackup, showRestore } from './backups.js';
import { addComputer, replaceKey, showPairing } from './computers.js';
import { make } from './dom.js';
import { showQuit } from './door.js';
import { exportChat } from './download.js';
import { showLink } from './invite.js';
import { ask, query } from './link.js';
import { recall, remember } from './memory.js';
import { nameOf, named, titleOf } from './names.js';
import { explain } from './news.js';
import { notice } from './notices.js';
import { conversationOf, me, scene } from './scene.js';
import { action, actions, choice, command, confirmFirst, drawSheet, field, heading, paragraph, run, showSheet, toggle } from './sheet.js';
import { view } from './view.js';

/** @import { MaybeItem } from './sheet.js' */

const THEMES = [['', 'As on this device'], ['light', 'Light'], ['dark', 'Dark']];
const ALERTS = [['all', 'All'], ['mentions', 'Mentions'], ['off', 'Off']];

/** @type {boolean | undefined} Unknown where the node cannot do that. */
let startsAtLogin;

export function applyTheme() {
  document.documentElement.dataset.theme = recall('theme') ?? '';
}

/**
 * Returns the choice of the messages that notify the user: in one conversation, or in all without a choice of their own.
 * @param {string} [chat]
 */
export function notifications(chat = '') {
  return choice('Notifications', ALERTS, conversationOf(chat)?.alerts ?? scene.alerts, (alerts) => run(`!notify ${alerts} ${chat}`));
}

export function showSettings() {
  const blocked = () => scene.people.filter(({ is_blocked }) => is_blocked);
  if (me.isLocal) query(JSON.stringify({ upkeep: { start_at_login: null } })).then(noteStart);
  showSheet('Settings', () => [
    field('Your name', { value: nameOf(me.user) === me.user ? '' : nameOf(me.user).replace(` (${me.user})`, ''), placeholder: me.user }, (name) => command(`!nick ${name}`)),
    paragraph(`Others mention you as @${named(me.user)}.`, 'soft'),
    ['theme', theme],
    notifications(),
    paragraph('Private messages count as mentions. Each conversation can have a choice of its own, in its details.', 'soft'),
    toggle('Show notifications in this browser', isNotifying(), () => switchNotifications().then(explain)),
    !me.isLocal && paragraph('A closed page gets no notifications, and a phone may pause one that is not on its screen.', 'soft'),
    ...(me.host ? [] : ownerItems()),
    blocked().length > 0 && heading('Blocked people'),
    ...blocked().map(({ user }) => action(`Unblock ${named(user)}`, () => run(`!unblock ${user}`))),
    heading('Decury'),
    startsAtLogin !== undefined && toggle('Start at login', startsAtLogin, setStartAtLogin),
    actions(['Help', help], ['Advanced', showAdvanced], !me.host && ['Quit', quit, 'danger']),
  ]);
}

/** @returns {MaybeItem[]} */
const ownerItems = () => [
  heading('Your devices'),
  actions(['Add a computer', addComputer], ['Open on my phone', () => command('!link').then((answer) => answer && showLink(answer))]),
  me.isLocal && action('Connect to my other computer', showPairing),
  heading(me.isLocal ? 'Your data' : 'A lost computer'),
  me.isLocal && actions(['Make a backup', showBackup], ['Restore a backup', showRestore]),
  action('Replace my key', replaceKey),
];

/** @param {{ kind?: string }} answer */
function noteStart({ kind }) {
  if (kind) startsAtLogin = kind === 'starts_at_login';
  drawSheet();
}

/** @param {boolean} isOn */
const setStartAtLogin = (isOn) => ask(JSON.stringify({ upkeep: { start_at_login: isOn } })).then(noteStart, notice);

const help = () => command('!help').then((answer) => answer && showHelp(answer, Boolean(me.host)));

function quit() {
  const visitors = scene.people.some(({ host }) => host === me.user) ? ' Neither do your visitors.' : '';
  const where = me.isLocal ? '' : ' on its computer';
  confirmFirst({ title: 'Quit Decury?', text: `You get no messages until you start it again${where}.${visitors}`, yes: 'Quit' }, () => {
    query('!q');
    addEventListener('bye', showQuit, { once: true });
  });
}

function showAdvanced() {
  showSheet('Advanced', () => [
    scene.conversations.length > 0 && ['export', exporter],
    !me.host && field('Look for a friend’s computer at an address', { value: '', placeholder: '192.0.2.7:7467' }, (address) => command(`!peer ${address}`), 'Connect'),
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

function exporter() {
  const select = make('select', {}, ...[...scene.conversations, ...scene.former].map(({ chat }) => make('option', { value: chat }, titleOf(chat))));
  select.selectedIndex = Math.max(0, [...select.options].findIndex(({ value }) => value === view.chat));
  const buttons = /** @type {const} */ ([['text', 'Text'], ['json', 'JSON']])
    .map(([format, words]) => make('button', { 'aria-label': `Export as ${words}`, onclick: () => exportChat(select.value, format) }, words));
  return make('div', { class: 'row' }, make('label', {}, 'Export a conversation', select), ...buttons);
}
