// The page's own words for those notices of the node that tell the user to type a command. Here they have buttons.

import { compareCodes, showDeviceCode } from './computers.js';
import { named, reworded, titleOf } from './names.js';
import { groupOf, me, scene } from './scene.js';
import { run } from './sheet.js';
import { isolated } from './words.js';

/** @import { Notice } from './notices.js' */

/**
 * @typedef {object} Subject
 * @property {string} user
 * @property {string} chat
 * @property {[name: string, code: string][]} codes
 */

/** @type {(words: string, line: string) => [string, () => unknown]} */
const runs = (words, line) => [words, () => run(line)];

/** @param {string} chat */
const place = (chat) => isolated(titleOf(chat));

/** @type {Record<string, (subject: Subject) => Pick<Notice, 'text' | 'choices'>>} */
const ADVICE = {
  continued: ({ user, chat }) => ({
    text: `${named(user)} continues ${place(chat)} as its new founder. If you follow, its members get your history of the group.`,
    choices: [runs('Follow', `!follow ${chat} ${user}`)],
  }),
  successor_asked: ({ user, chat }) => ({
    text: `Only you can remove members from ${place(chat)}. Choose who takes over. In 20 seconds it is ${named(user)}.`,
    choices: groupOf(chat)?.members.filter((member) => member !== me.user).map((member) => runs(named(member), `!admin ${member} ${chat}`)),
  }),
  left_out: ({ user, chat }) => ({
    text: `${named(user)} joined ${place(chat)} while someone was being removed. Make sure that this is not the removed person under another name.`,
    choices: [runs('Admit', `!admit ${user}`), runs('Deny', `!deny ${user}`)],
  }),
  key_changed: ({ user }) => ({
    text: `${user} is not the ${user.split('~')[0]} you know, or has lost their data. Call them to find out.`,
    choices: [['Compare codes', () => compareCodes(user)]],
  }),
  key_retired: ({ user, codes }) => ({
    text: `${named(user)} has a new key. A thief could have done that too, so call them. Under “Compare codes” at your name, they must see ${codes[0]?.[1]}.`,
    choices: [runs('The codes match', `!trust ${user}`)],
  }),
  key_conflict: ({ user, codes }) => ({
    text: `Several new keys claim to be ${named(user)}, so one may be a thief’s. Call them, and choose the code that they see under “Compare codes” at your name.`,
    choices: codes.map(([name, code]) => runs(code, `!trust ${name}`)),
  }),
  trust_needed: ({ user }) => ({
    text: `${named(user)} has a new key. Your message waits until you have compared codes.`,
    choices: [['Compare codes', () => compareCodes(user)]],
  }),
  key_replaced: () => ({
    text: 'You have a new key. Call your friends, and read each of them the code under “Compare codes” at their name. Then add your other computers again.',
  }),
  own_key_retired: () => ({
    text: 'Your key was replaced on another computer, so this one gets no more messages. If you did that, add this computer again. If not, choose “Replace my key” in Settings, and warn your friends.',
  }),
  admin_awaited: ({ chat }) => ({
    text: `You are back in ${place(chat)} once an admin has accepted your new key. If it has none, continue it as your group, under Advanced in its details.`,
  }),
  device_asks: () => ({
    text: 'A computer asks for your key and your messages.',
    choices: [['It is mine', () => showDeviceCode()], runs('Refuse', '!device off')],
  }),
  nobody_near: () => ({
    text: 'No one else was found in your network. Some networks hide computers from each other; an invitation may still work.',
  }),
  verified: ({ user }) => ({ text: `You have confirmed that this is ${named(user)}.` }),
};

/**
 * Returns the words and buttons for a notice of the node.
 * @param {{ kind?: string, text: string, user?: string | null, chat?: string | null, codes?: [string, string][] }} notice
 * @returns {Pick<Notice, 'text' | 'choices'>}
 */
export function advise({ kind = '', text, user, chat, codes }) {
  return ADVICE[kind]?.({ user: user ?? '', chat: chat ?? '', codes: codes ?? [] }) ?? { text: reworded(text) };
}

/**
 * Returns the questions about a conversation or its people that wait for an answer, also those that the user has dismissed.
 * @param {string} chat
 */
export function openQuestions(chat) {
  const group = groupOf(chat);
  const people = group ? [...group.members, ...group.absent, ...group.away.map(([user]) => user)] : [chat.slice(1)];
  const concerning = scene.notices.filter((notice) => (notice.chat ? notice.chat === chat : people.includes(notice.user ?? '')));
  return concerning.map(advise).filter(({ choices }) => choices);
}
