// The settings: what concerns the user, and no single conversation.

import { showHelp } from './answers.js';
import { isNotifying, switchNotifications } from './attention.js';
import { addComputer, replaceKey, showPairing } from './computers.js';
import { make } from './dom.js';
import { showQuit } from './door.js';
import { exportChat } from './download.js';
import { icon } from './icons.js';
import { entrances, showLink, switchedOn } from './invite.js';
import { LANGUAGES, chooseLanguage, chosenLanguage, sentences, size, t } from './language.js';
import { ask, query } from './link.js';
import { recall, remember } from './memory.js';
import { nameOf, named, titleOf } from './names.js';
import { explain } from './news.js';
import { readersOfOwner, readersOfVisitor } from './privacy.js';
import { conversationOf, me, scene } from './scene.js';
import { isScanned } from './secrets.js';
import { action, actions, choice, command, confirmFirst, drawSheet, field, heading, paragraph, report, run, showSheet, table, toggle } from './sheet.js';
import { view } from './view.js';
import { capitalised } from './words.js';

/** @import { Item, MaybeItem } from './sheet.js' */

const THEMES = [['', t('System')], ['light', t('Light')], ['dark', t('Dark')]];
const ALERTS = [['all', t('All')], ['mentions', t('Mentions')], ['off', t('Off')]];

/** @type {boolean | undefined} Unknown where the node cannot do that. */
let startsAtLogin;
/** The size of the data that restores have moved aside. */
let replacedBytes = 0;

/** Loads what only a page on Decury's own computer needs. */
export const backups = () => import('./backups.js');

export function applyTheme() {
  document.documentElement.dataset.theme = recall('theme') ?? '';
}

/**
 * Returns the choice of the messages that notify the user: in one conversation, or in all without a choice of their own.
 * @param {string} [chat]
 */
export function notifications(chat = '') {
  return choice(t('Notifications'), ALERTS, conversationOf(chat)?.alerts ?? scene.alerts, (alerts) => run(`!notify ${alerts} ${chat}`));
}

export function showSettings() {
  if (me.isLocal) query({ upkeep: { start_at_login: null } }).then(noteStart);
  if (me.isLocal) query({ upkeep: 'measure_replaced' }).then(noteReplaced);
  showSheet(t('Settings'), () => [
    // The brackets that tell namesakes apart are no part of the name.
    field(t('Your name'), { value: nameOf(me.user).replace(/ \(.*\)$/, ''), placeholder: '' }, (name) => (name ? run({ name }) : report({ text: t('Type a name.') }))),
    ['theme', theme],
    ['language', languages],
    startsAtLogin !== undefined && toggle(t('Start at login'), startsAtLogin, setStartAtLogin),
    section(t('Notifications'), t('Which messages alert you'), notificationItems),
    !me.host && section(t('Devices'), entrances.linked ? t('The link for your phone is on') : t('Your phone and other computers'), deviceItems),
    section(t('Security'), me.isLocal ? t('Backups, your key and blocked people') : t('Privacy and blocked people'), securityItems),
    section(t('Storage'), t('Files take {size}', { size: size(Object.values(scene.file_room).reduce((sum, bytes) => sum + bytes)) }), storageItems),
    section(t('Advanced'), t('Exports and technical details'), advancedItems),
    actions([t('Help'), help], !me.host && [t('Quit'), quit, 'danger']),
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
  paragraph(t('Private messages count as mentions. Each conversation can have its own setting, in its details.'), 'soft'),
  toggle(t('Show notifications in this browser'), isNotifying(), () => switchNotifications().then(explain)),
  !me.isLocal && paragraph(t('A closed page gets no notifications, and a phone may pause one that is not on its screen.'), 'soft'),
];

/** @returns {MaybeItem[]} */
const deviceItems = () => [
  paragraph(t('Use your name, groups and messages on another device.'), 'soft'),
  actions(!isScanned && [t('Add a computer'), addComputer], [t('Open on my phone'), () => command('!link').then((answer) => answer && showLink(answer))]),
  entrances.linked && switchedOn(t('The link for your phone is on'), '!link off'),
  me.isLocal && heading(t('If this is the new computer')),
  me.isLocal && action(t('Connect to my other computer'), showPairing),
];

/** @returns {MaybeItem[]} */
function securityItems() {
  const blocked = scene.people.filter(({ is_blocked }) => is_blocked);
  return [
    me.host ? readersOfVisitor(named(me.host)) : paragraph(readersOfOwner(), 'soft'),
    me.isLocal && heading(t('Backups')),
    me.isLocal && actions([t('Make a backup'), async () => (await backups()).showBackup()], [t('Restore a backup'), async () => (await backups()).showRestore()]),
    !me.host && heading(t('If a computer is lost or stolen')),
    !me.host && action(t('Replace my key'), replaceKey),
    heading(t('Blocked people')),
    !blocked.length && paragraph(t('You have blocked no one.'), 'soft'),
    ...blocked.map(({ user }) => action(t('Unblock {name}', { name: named(user) }), () => run(`!unblock ${user}`))),
  ];
}

/** @returns {MaybeItem[]} */
function storageItems() {
  const { own, opened, unopened, stray } = scene.file_room;
  const rows = [[t('Files that you have sent'), size(own)], [t('Files that you have seen or opened'), size(opened)], [t('Files fetched in advance'), size(unopened)]];
  if (stray > 0) rows.push([t('Files without a message'), size(stray)]);
  if (replacedBytes > 0) rows.push([t('Your data from before a restore'), size(replacedBytes)]);
  return [
    table(rows),
    stray > 0 && action(t('Delete the files without a message'), deleteStrayFiles, 'danger'),
    replacedBytes > 0 && action(t('Delete the data from before a restore'), deleteReplaced, 'danger'),
    paragraph(t('Your own files stay until you delete their messages, which deletes them for everyone.'), 'soft'),
    paragraph(t('Decury deletes other people’s files when it needs the room. You can get them again from anyone who has them.'), 'soft'),
  ];
}

function deleteStrayFiles() {
  const text = t('These files are newer than your stored messages. They return to their messages when others bring those back. You may have the only copies.');
  confirmFirst({ title: t('Delete the files without a message?'), text, yes: t('Delete') }, () => ask({ upkeep: 'delete_stray_files' }).catch(report));
}

function deleteReplaced() {
  const text = t('It may have messages and files that are newer than the backup, and that no one else has.');
  confirmFirst({ title: t('Delete the data from before a restore?'), text, yes: t('Delete') }, () => ask({ upkeep: 'delete_replaced' }).then(noteReplaced, report));
}

/** @param {{ bytes?: number }} answer */
function noteReplaced({ bytes }) {
  replacedBytes = bytes ?? 0;
  drawSheet();
}

/** @returns {MaybeItem[]} */
const advancedItems = () => [
  scene.conversations.length > 0 && ['export', exporter],
  !me.host && field(t('Look for a friend’s computer at an address'), { value: '', placeholder: '192.0.2.7:7467' }, (peer) => run({ peer }), t('Connect')),
  table([[t('Your name in commands'), `@${me.user}`]]),
];

/** @param {{ kind?: string }} answer */
function noteStart({ kind }) {
  if (kind) startsAtLogin = kind === 'starts_at_login';
  drawSheet();
}

/** @param {boolean} isOn */
const setStartAtLogin = (isOn) => ask({ upkeep: { start_at_login: isOn } }).then(noteStart, report);

const help = () => command('!help').then((answer) => answer && showHelp(answer, Boolean(me.host)));

function quit() {
  const visitors = scene.people.some(({ host }) => host === me.user) && t('Neither do your visitors.');
  const own = me.isLocal ? t('You get no messages until you start it again.') : t('You get no messages until you start it again on its computer.');
  const files = scene.only_here.length > 0 && t('No one else has these files yet, and no one can get them meanwhile: {names}', { names: scene.only_here.join(', ') });
  confirmFirst({ title: t('Quit Decury?'), text: sentences(own, visitors, files), yes: t('Quit') }, () => {
    addEventListener('bye', showQuit, { once: true });
    // The node ends instead of answering.
    ask('!q').catch((error) => {
      if (error.code !== 'offline') return;
      removeEventListener('bye', showQuit);
      report(error);
    });
  });
}

function theme() {
  const onchange = () => {
    remember('theme', select.value);
    applyTheme();
  };
  const select = make('select', { onchange }, ...THEMES.map(([value, words]) => make('option', { value }, words)));
  select.value = recall('theme') ?? '';
  return make('label', {}, t('Theme'), select);
}

function languages() {
  /** @param {string} tag Each language has its own name, for a reader who knows no other. */
  const option = (tag) => make('option', { value: tag, lang: tag }, capitalised(new Intl.DisplayNames(tag, { type: 'language' }).of(tag) ?? tag));
  const select = make('select', { onchange: () => chooseLanguage(select.value) }, make('option', { value: '' }, t('System')), ...LANGUAGES.map(option));
  select.value = chosenLanguage();
  return make('label', {}, t('Language'), select);
}

function exporter() {
  const select = make('select', {}, ...[...scene.conversations, ...scene.former].map(({ chat }) => make('option', { value: chat, dir: 'auto' }, titleOf(chat))));
  select.selectedIndex = Math.max(0, [...select.options].findIndex(({ value }) => value === view.chat));
  const buttons = /** @type {const} */ ([['text', t('Text'), t('Export as text')], ['json', 'JSON', t('Export as JSON')]])
    .map(([format, words, label]) => make('button', { 'aria-label': label, onclick: () => exportChat(select.value, format) }, words));
  return make('div', { class: 'row' }, make('label', {}, t('Export a conversation'), select), ...buttons);
}
