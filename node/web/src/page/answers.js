// Shows the answers to typed commands that ask for something.

import { showDeviceCode, showVerifyCode } from './computers.js';
import { showLink, showPersonalCode, showVisitors } from './invite.js';
import { t } from './language.js';
import { plainEvent } from './markup.js';
import { ORDER_NAMES, named, titled, visitorMark } from './names.js';
import { notice } from './notices.js';
import { personOf } from './scene.js';
import { action, paragraph, showSheet, table } from './sheet.js';
import { reach } from './sidebar.js';
import { isolated, listed } from './words.js';

/** @typedef {Record<string, any>} Answer An event of JSON mode. */
/** @typedef {{ name: string, usage: string, brief: string, everyday: boolean, visitors: boolean, path: boolean }} Listed A command in the help. */

const BASICS = [
  [t('Click or tap a message'), t('reply, react, forward, edit, delete, or see who has it')],
  [t('↑ in an empty line'), t('edit your last message')],
  [t('@name'), t('mention a member')],
  [t('*bold* _italic_ `code`'), t('style your text')],
  [t('Shift+Enter'), t('begin a new line; on a touch screen, Enter does')],
  ['Alt+↑, Alt+↓', t('switch conversations')],
  [t('Page Up, Page Down'), t('scroll the conversation')],
  ['/', t('search')],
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
  const showCommands = () => showSheet(t('Commands'), () => [
    table(rows),
    paragraph(t('More: {commands}', { commands: more.join(' ') }), 'soft'),
    paragraph(t('!help COMMAND explains one. Each command asks before it runs.'), 'soft'),
  ]);
  showSheet(t('Help'), () => [table(BASICS), action(t('Commands'), showCommands)]);
}

/** @param {Answer} fields */
const flat = (fields) => Object.entries(fields).filter(([name, value]) => !/^(event|at|re)$/.test(name) && value !== null).flatMap(
  /** @returns {string[][]} */
  ([name, value]) => (typeof value === 'object' ? flat(value).map(([inner, text]) => [`${name.replaceAll('_', ' ')}: ${inner}`, text]) : [[name.replaceAll('_', ' '), `${value}`]]),
);

/** @type {Record<string, [title: string, list: string, row: (item: Answer) => string[]]>} */
const LISTS = {
  members: [t('Members'), 'members', (member) => [named(member.name), listed([member.reached === 'self' ? t('you') : reach(personOf(member.name), true), visitorMark(member.name)])]],
  groups: [t('Groups'), 'groups', ({ name, members, limit, order }) => [titled(`#${name}`), listed([t('{members} of {limit}', { members, limit }), ORDER_NAMES[order]])]],
  users: [t('Users'), 'users', ({ name, online }) => [named(name), online ? t('online') : t('away')]],
  files: [t('Files'), 'files', ({ number, name, from, state }) => [`${number}. ${isolated(name)}`, listed([t('from {name}', { name: named(from) }), state])]],
  held: [t('Waiting messages'), 'waiting', ({ from, for: what }) => [t('from {name}', { name: named(from) }), t('waits for {what}', { what })]],
  info: [t('Who may lack the message'), 'members', ({ name, state }) => [named(name), state]],
  history: [t('Messages'), 'messages', (message) => [named(message.from), plainEvent({ text: message.text, parts: message.parts })]],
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
  else if (event === 'personal_code') showPersonalCode(/** @type {any} */ (answer));
  else if (kind === 'device_code') showDeviceCode(code);
  else if (kind === 'verify_code') showVerifyCode(/** @type {any} */ (answer));
  else if (kind === 'notify') notice({ kind, text: answer.page_text });
  else if (event === 'stats') showRows(t('Statistics'), flat(answer));
  else if (event === 'fault') showRows(t('Simulated faults'), flat(answer));
  else if (LISTS[event]) showRows(LISTS[event][0], answer[LISTS[event][1]].map(LISTS[event][2]));
}

/**
 * @param {string} title
 * @param {string[][]} rows
 */
function showRows(title, rows) {
  showSheet(title, () => [rows.length ? table(rows) : paragraph(t('None.'), 'soft')]);
}
