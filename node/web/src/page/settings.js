// The settings: what concerns the user, and no single conversation.

import { showHelp } from './answers.js';
import { isNotifying, switchNotifications } from './attention.js';
import { showBackup, showRestore } from './backups.js';
import { addComputer, replaceKey, showPairing } from './computers.js';
import { make } from './dom.js';
import { showQuit } from './door.js';
import { exportChat } from './download.js';
import { icon } from './icons.js';
import { showLink } from './invite.js';
import { ask, query } from './link.js';
import { recall, remember } from './memory.js';
import { nameOf, named, titleOf } from './names.js';
import { explain } from './news.js';
import { notice } from './notices.js';
import { readersOfOwner, readersOfVisitor } from './privacy.js';
import { conversationOf, me, scene } from './scene.js';
import { action, actions, choice, command, confirmFirst, drawSheet, field, heading, paragraph, run, showSheet, table, toggle } from './sheet.js';
import { view } from './view.js';
import { size } from './words.js';

/** @import { Item, MaybeItem } from './sheet.js' */

const THEMES = [['', 'System'], ['light', 'Light'], ['dark', 'Dark']];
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
  if (me.isLocal) query(JSON.stringify({ upkeep: { start_at_login: null } })).then(noteStart);
  showSheet('Settings', () => [
    // The brackets that tell namesakes apart are no part of the name.
    field('Your name', { value: nameOf(me.user).replace(/ \(.*\)$/, ''), placeholder: '' }, (name) => command(`!nick ${name}`)),
    ['theme', theme],
    startsAtLogin !== undefined && toggle('Start at login', startsAtLogin, setStartAtLogin),
    section('Notifications', 'Which messages alert you', notificationItems),
    !me.host && section('Devices', 'Your phone and other computers', deviceItems),
    section('Security', me.isLocal ? 'Backups, your key and blocked people' : 'Privacy and blocked people', securityItems),
    section('Storage', `Files take ${size(Object.values(scene.file_room).reduce((sum, bytes) => sum + bytes))}`, storageItems),
    section('Advanced', 'Exports and technical details', advancedItems),
    actions(['Help', help], !me.host && ['Quit', quit, 'danger']),
  ]);
}

/** @type {(title: string, about: string, items: () => MaybeItem[]) => Item} */
const section = (title, about, items) => [`${title} ${about}`, () => make(
  'button',
  { class: 'entry', onclick: () => showSheet(title, items, showSettings) },
  make('span', { class: 'lines' }, make('span', {}, title), make('small', {}, about)),
  icon('forward'),
)];

/** @returns {MaybeItem[]} */
const notificationItems = () => [
  notifications(),
  paragraph('Private messages count as mentions. Each conversation can have its own setting, in its details.', 'soft'),
  toggle('Show notifications in this browser', isNotifying(), () => switchNotifications().then(explain)),
  !me.isLocal && paragraph('A closed page gets no notifications, and a phone may pause one that is not on its screen.', 'soft'),
];

/** @returns {MaybeItem[]} */
const deviceItems = () => [
  paragraph('Use your name, groups and messages on another device.', 'soft'),
  actions(['Add a computer', addComputer], ['Open on my phone', () => command('!link').then((answer) => answer && showLink(answer))]),
  me.isLocal && heading('If this is the new computer'),
  me.isLocal && action('Connect to my other computer', showPairing),
];

/** @returns {MaybeItem[]} */
function securityItems() {
  const blocked = scene.people.filter(({ is_blocked }) => is_blocked);
  return [
    me.host ? readersOfVisitor(named(me.host)) : paragraph(readersOfOwner(me.isLocal), 'soft'),
    me.isLocal && heading('Backups'),
    me.isLocal && actions(['Make a backup', showBackup], ['Restore a backup', showRestore]),
    !me.host && heading('If a computer is lost or stolen'),
    !me.host && action('Replace my key', replaceKey),
    heading('Blocked people'),
    !blocked.length && paragraph('You have blocked no one.', 'soft'),
    ...blocked.map(({ user }) => action(`Unblock ${named(user)}`, () => run(`!unblock ${user}`))),
  ];
}

/** @returns {MaybeItem[]} */
function storageItems() {
  const { own, opened, unopened } = scene.file_room;
  return [
    table([['Files that you have sent from this page', size(own)], ['Files that you have seen or opened', size(opened)], ['Files fetched in advance', size(unopened)]]),
    paragraph('Your own files stay until you delete their messages, which deletes them for everyone.', 'soft'),
    paragraph('Decury deletes other people’s files when it needs the room. You can get them again from anyone who has them.', 'soft'),
  ];
}

/** @returns {MaybeItem[]} */
const advancedItems = () => [
  scene.conversations.length > 0 && ['export', exporter],
  !me.host && field('Look for a friend’s computer at an address', { value: '', placeholder: '192.0.2.7:7467' }, (address) => command(`!peer ${address}`), 'Connect'),
  table([['Your name in commands', `@${me.user}`]]),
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
  const select = make('select', {}, ...[...scene.conversations, ...scene.former].map(({ chat }) => make('option', { value: chat, dir: 'auto' }, titleOf(chat))));
  select.selectedIndex = Math.max(0, [...select.options].findIndex(({ value }) => value === view.chat));
  const buttons = /** @type {const} */ ([['text', 'Text'], ['json', 'JSON']])
    .map(([format, words]) => make('button', { 'aria-label': `Export as ${words}`, onclick: () => exportChat(select.value, format) }, words));
  return make('div', { class: 'row' }, make('label', {}, 'Export a conversation', select), ...buttons);
}
