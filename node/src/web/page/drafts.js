// What is typed and not sent, for each conversation, and the line that shows it.

import { $, make } from './dom.js';
import { plain } from './markup.js';
import { recall, remember } from './memory.js';
import { completeMentions, endCompletion } from './mentions.js';
import { named, titleOf } from './names.js';
import { findMessage, groupOf, isGroup, me } from './scene.js';
import { changed, view } from './view.js';
import { direction, excerpt } from './words.js';

/** @import { KeyedMessage } from './scene.js' */

/**
 * @typedef {object} Draft
 * @property {string} text
 * @property {string} [returned] The start of the text that has come back unsent.
 * @property {boolean} [isPasted]
 * @property {KeyedMessage} [answers] The message that it replies to.
 * @property {KeyedMessage} [edits] The message whose new text it is.
 */

/** More characters than the line shows at its full height. */
const GROWING_MAX = 4000;

/** @type {HTMLTextAreaElement} */
const line = $('#line');
/** @type {Map<string, Draft>} */
const drafts = new Map();
/** The conversation whose draft is in the line. */
let filled = '';

/** @param {string} chat */
const saved = (chat) => recall(`draft ${chat}`) ?? '';

/** @param {string} chat Empty while none is open. */
export function draftOf(chat) {
  const draft = drafts.get(chat) ?? { text: saved(chat) };
  drafts.set(chat, draft);
  return draft;
}

/** @type {(chat: string, text: string) => void} */
export function setDraft(chat, text) {
  const draft = draftOf(chat);
  draft.text = text;
  if (!text) draft.isPasted = false;
  if (chat && !draft.edits) remember(`draft ${chat}`, text);
  fill();
}

/** @param {string} chat Where another tab has typed or sent. */
export function typedElsewhere(chat) {
  if (!draftOf(chat).edits) draftOf(chat).text = saved(chat);
  fill();
}

function fill() {
  const { text } = draftOf(view.chat);
  // Setting the value would end an input method's composition.
  if (line.value !== text) line.value = text;
  line.dir = direction(text);
  $('#growing').dataset.text = text.slice(0, GROWING_MAX);
}

/**
 * Lets the line answer or change a message, or neither. After an edit, the draft comes back.
 * @param {Pick<Draft, 'answers' | 'edits'>} context
 */
export function setContext({ answers, edits }, chat = view.chat) {
  Object.assign(draftOf(chat), { answers, edits });
  setDraft(chat, edits?.text ?? saved(chat));
  changed();
  line.focus();
}

export function drawDraft() {
  const { chat } = view;
  if (chat !== filled) {
    filled = chat;
    drafts.delete('');
    endCompletion();
    fill();
  }
  $('#write').hidden = !chat && !view.reason;
  line.placeholder = chat ? 'Message' : 'A command, such as !j lobby';
  line.setAttribute('aria-label', chat ? `Message ${isGroup(chat) ? chat : titleOf(chat)}` : 'Command');
  const { answers, edits } = draftOf(chat);
  const chosen = edits ?? answers;
  $('#context').hidden = !chosen;
  if (!chosen) return;
  const message = findMessage(chosen.key) ?? chosen;
  const summary = message.file?.name ?? excerpt(plain(message), 80);
  $('#context q').replaceChildren(make('b', {}, edits ? 'Edit message' : `Reply to ${named(message.author)}`), make('bdi', {}, summary));
  $('#drop-context').setAttribute('aria-label', edits ? 'Cancel the edit' : 'Cancel the reply');
}

line.addEventListener('beforeinput', ({ inputType, data }) => {
  // Some keyboards insert their clipboard like typed text.
  const isPaste = /^insertFrom(Paste|Drop)/.test(inputType) || (!!data && data.length > 1 && data.includes('\n'));
  if (line.selectionStart === 0) draftOf(view.chat).isPasted = isPaste;
});
line.oninput = () => setDraft(view.chat, line.value);
$('#drop-context').onclick = () => setContext({});
completeMentions(() => groupOf(view.chat)?.members.filter((user) => user !== me.user) ?? []);
