// Gives the node's questions their buttons.

import { showComparison, showDeviceCode } from './computers.js';
import { awayFrom, groupOf, questionsAbout, scene } from './scene.js';
import { run } from './sheet.js';

/** @import { NoticeChoice } from 'timeline' */
/** @import { Notice } from './notices.js' */

/**
 * Runs a choice's command. Some lead to a sheet.
 * @param {string} command
 */
function choose(command) {
  if (command === '!device ') return showDeviceCode();
  return run(command).then(showComparison);
}

/**
 * Returns the words and buttons for a notice of the node.
 * @param {{ text: string, page_text?: string, choices?: NoticeChoice[] }} notice
 * @returns {Pick<Notice, 'text' | 'choices'>}
 */
export function advise({ text, page_text: pageText, choices = [] }) {
  const buttons = choices.map(({ label, command }) => [label, () => choose(command)]);
  return { text: pageText ?? text, choices: buttons.length ? buttons : undefined };
}

/** @param {string} user Whether the user has yet to say if this namesake is a known person with a new key. */
export const isDoubtful = (user) => questionsAbout(user).length > 0;

/**
 * Returns the questions about a conversation or its people that wait for an answer, also those that the user has dismissed.
 * @param {string} chat
 */
export function openQuestions(chat) {
  const group = groupOf(chat);
  const people = group ? [...group.members, ...awayFrom(group)] : [chat.slice(1)];
  const concerning = scene.notices.filter((notice) => !notice.knock && (notice.chat ? notice.chat === chat : people.includes(notice.user ?? '')));
  return concerning.filter(({ choices }) => choices.length > 0);
}
