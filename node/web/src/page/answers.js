// Shows the answers to typed commands that ask for something.

import { showDeviceCode, showVerifyCode } from './computers.js';
import { showLink, showVisitors } from './invite.js';
import { plainEvent } from './markup.js';
import { named, titled, visitorMark } from './names.js';
import { notice } from './notices.js';
import { personOf } from './scene.js';
import { action, paragraph, showSheet, table } from './sheet.js';
import { reach } from './sidebar.js';
import { isolated } from './words.js';

/** @typedef {Record<string, any>} Answer An event of JSON mode. */
/** @typedef {{ name: string, usage: string, brief: string, everyday: boolean, visitors: boolean, path: boolean }} Listed A command in the help. */

const BASICS = [
  ['Click or tap a message', 'reply, react, forward, edit, delete, or see who has it'],
  ['↑ in an empty line', 'edit your last message'],
  ['@name', 'mention a member'],
  ['*bold* _italic_ `code`', 'style your text'],
  ['Shift+Enter', 'begin a new line; on a touch screen, Enter does'],
  ['Alt+↑, Alt+↓', 'switch conversations'],
  ['Page Up, Page Down', 'scroll the conversation'],
  ['/', 'search'],
];

/**
 * @param {Answer} help
 * @param {boolean} isVisitor
 */
export function showHelp({ command, text, commands }, isVisitor) {
  /** @type {string[]} */
  const lines = text.split('\n');
  if (command) return showSheet(`!${command}`, () => lines.map((line, index) => paragraph(line, index ? 'soft' : undefined)));
  const useful = /** @type {Listed[]} */ (commands).filter(({ path, visitors }) => !path && (visitors || !isVisitor));
  const rows = useful.filter(({ everyday }) => everyday).map(({ usage, brief }) => [usage, brief]);
  const more = useful.filter(({ everyday }) => !everyday).map(({ name }) => `!${name}`);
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
  groups: ['Groups', 'groups', ({ name, members, limit, order }) => [titled(`#${name}`), `${members} of ${limit} · ${order} order`]],
  users: ['Users', 'users', ({ name, online }) => [named(name), online ? 'online' : 'away']],
  files: ['Files', 'files', ({ number, name, from, state }) => [`${number}. ${isolated(name)}`, `from ${named(from)} · ${state}`]],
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
  const { event, kind, url, qr, group, code } = answer;
  if (event === 'help') showHelp(answer, isVisitor);
  else if (event === 'visitors') showVisitors({ url, qr, group });
  else if (event === 'link') showLink({ url, qr });
  else if (kind === 'device_code') showDeviceCode(code);
  else if (kind === 'verify_code') showVerifyCode(/** @type {any} */ (answer));
  else if (kind === 'notify') notice({ kind, text: answer.page_text });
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
