// Gives the node's questions their buttons.

import { compareCodes, showDeviceCode } from './computers.js';
import { groupOf, scene } from './scene.js';
import { run } from './sheet.js';

/** @import { NoticeChoice } from 'timeline' */
/** @import { Notice } from './notices.js' */

/**
 * Runs a choice's command. Two of them lead to a sheet.
 * @param {string} command
 * @param {string} user The one whom the notice is about.
 */
function choose(command, user) {
  if (command === '!device ') return showDeviceCode();
  if (command === `!verify ${user}`) return compareCodes(user);
  return run(command);
}

/**
 * Returns the words and buttons for a notice of the node.
 * @param {{ text: string, page_text?: string, user?: string | null, choices?: NoticeChoice[] }} notice
 * @returns {Pick<Notice, 'text' | 'choices'>}
 */
export function advise({ text, page_text: pageText, user, choices = [] }) {
  const buttons = choices.map(({ label, command }) => [label, () => choose(command, user ?? '')]);
  return { text: pageText ?? text, choices: buttons.length ? buttons : undefined };
}

/**
 * Returns the questions about a conversation or its people that wait for an answer, also those that the user has dismissed.
 * @param {string} chat
 */
export function openQuestions(chat) {
  const group = groupOf(chat);
  const people = group ? [...group.members, ...group.absent, ...group.away.map(([user]) => user)] : [chat.slice(1)];
  const concerning = scene.notices.filter((notice) => !notice.knock && (notice.chat ? notice.chat === chat : people.includes(notice.user ?? '')));
  return concerning.map(advise).filter(({ choices }) => choices);
}
