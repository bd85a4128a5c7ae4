// Shows the answers to typed commands that ask for something.

import { showDeviceCode, showVerifyCode } from './computers.js';
import { showLink, showVisitors } from './invite.js';
import { plainEvent } from './markup.js';
import { named, visitorMark } from './names.js';
import { notice } from './notices.js';
import { personOf } from './scene.js';
import { action, paragraph, showSheet, table } from './sheet.js';
import { reach } from './sidebar.js';

/** @typedef {Record<string, any>} Answer An event of JSON mode. */

const BASICS = [
  ['Click or tap a message', 'reply, react, forward, edit, delete, or see who has it'],
  ['↑ in an empty line', 'edit your last message'],
  ['@name', 'mention a member'],
  ['*bold* _italic_ `code`', 'style your text'],
  ['Shift+Enter', 'begin a new line; on a touch screen, Enter does'],
  ['Alt+↑, Alt+↓', 'switch conversations'],
  ['/', 'search'],
];
/** Commands that name paths, which a page cannot do. */
const WITH_PATHS = /^!(send|accept)\b/;
const FOR_VISITORS = /^!(w|nick|p|re|lm|h|find|e|topic|react|edit|unsend|block|unblock|why|info|files|export|notify|help)\b/;

/**
 * @param {Answer} help
 * @param {boolean} isVisitor
 */
export function showHelp({ command, text }, isVisitor) {
  /** @type {string[]} */
  const lines = text.split('\n');
  if (command) return showSheet(`!${command}`, () => lines.map((line, index) => paragraph(line, index ? 'soft' : undefined)));
  /** @param {string} usage */
  const isUseful = (usage) => (isVisitor ? FOR_VISITORS.test(usage) : !WITH_PATHS.test(usage));
  const rows = lines.filter((line) => line.startsWith('  !')).map((line) => line.trim().split(/ {2,}/)).filter(([usage]) => isUseful(usage));
  const more = lines.filter((line) => /^(more:| {5}) !/.test(line)).flatMap((line) => line.match(/!\S+/g) ?? []).filter(isUseful);
  const showCommands = () => showSheet('Commands', () => [
    table(rows),
    paragraph(`More: ${more.join(' ')}`, 'soft'),
    paragraph('!help COMMAND explains one. To send a text that begins with !, type it twice.', 'soft'),
  ]);
  showSheet('Help', () => [table(BASICS), action('Commands', showCommands)]);
}

/** @param {Answer} fields */
const flat = (fields) => Object.entries(fields).filter(([name, value]) => !/^(event|at|re)$/.test(name) && value !== null).flatMap(
  /** @returns {string[][]} */
  ([name, value]) => (typeof value === 'object' ? flat(value).map(([inner, text]) => [`${name.replaceAll('_', ' ')}: ${inner}`, text]) : [[name.replaceAll('_', ' '), `${value}`]]),
);

/** @type {Record<string, [title: string, list: string, row: (item: Answer) => string[]]>} */
const LISTS = {
  members: ['Members', 'members', (member) => [named(member.name), [member.reached === 'self' ? 'you' : reach(personOf(member.name), true), visitorMark(member.name)].filter(Boolean).join(' · ')]],
  groups: ['Groups', 'groups', ({ name, members, limit, order }) => [`#${name}`, `${members} of ${limit} · ${order} order`]],
  users: ['Users', 'users', ({ name, online }) => [named(name), online ? 'online' : 'away']],
  files: ['Files', 'files', ({ number, name, from, state }) => [`${number}. ${name}`, `from ${named(from)} · ${state}`]],
  held: ['Waiting messages', 'waiting', ({ from, for: what }) => [`from ${named(from)}`, `waits for ${what}`]],
  info: ['Who may lack the message', 'members', ({ name, state }) => [named(name), state]],
  history: ['Messages', 'messages', (message) => [named(message.from), plainEvent({ text: message.text, parts: message.parts })]],
};

/**
 * Shows an answer, unless the page shows what it reports anyway.
 * @param {Answer} answer
 * @param {boolean} isVisitor
 */
export function showAnswer(answer, isVisitor) {
  const { event, kind, url, qr, group, user, code } = answer;
  if (event === 'help') showHelp(answer, isVisitor);
  else if (event === 'visitors') showVisitors({ url, qr, group });
  else if (event === 'link') showLink({ url, qr });
  else if (kind === 'device_code') showDeviceCode(code);
  else if (kind === 'verify_code') showVerifyCode({ user, code });
  else if (kind === 'notify') notice({ kind, text: answer.text });
  else if (event === 'stats') showRows('Statistics', flat(answer));
  else if (event === 'fault') showRows('Simulated faults', flat(answer));
  else if (LISTS[event]) showRows(LISTS[event][0], answer[LISTS[event][1]].map(LISTS[event][2]));
}

/**
 * @param {string} title
 * @param {string[][]} rows
 */
function showRows(title, rows) {
  showSheet(title, () => [rows.length ? table(rows) : paragraph('None.', 'soft')]);
}
