// What the user is about to send in each conversation, and the line that shows it. A draft outlasts a reload, and tabs share it.

import { attachmentsOf, setAttachments } from './attachments.js';
import { waitingText } from './changes.js';
import { $, make, setText } from './dom.js';
import { release } from './file-store.js';
import { sentence, t } from './language.js';
import { plain } from './markup.js';
import { fileInWords } from './media.js';
import { recall, remember } from './memory.js';
import { completeMentions, endCompletion } from './mentions.js';
import { named, titled } from './names.js';
import { notice } from './notices.js';
import { awayFrom, conversationOf, findMessage, groupOf, isFormer, me, personOf } from './scene.js';
import { changed, view } from './view.js';
import { direction, excerpt, isolated, listed } from './words.js';

/** @import { Entry } from './outbox.js' */
/** @import { KeyedMessage } from './scene.js' */

/** @typedef {Pick<KeyedMessage, 'key' | 'author'> & Partial<KeyedMessage>} Chosen A message. After a reload, only these two fields are known. */

/**
 * @typedef {object} Draft
 * @property {string} text
 * @property {string} [returned] The start of the text that has come back unsent.
 * @property {Chosen} [answers] The message that it replies to.
 * @property {Chosen} [edits] The message whose new text it is.
 */

/** @typedef {Pick<Draft, 'answers' | 'edits'> & { newText?: string }} SavedContext */

/** More characters than the line shows at its full height. */
const GROWING_MAX = 4000;

/** @type {HTMLTextAreaElement} */
const line = $('#line');
/** @type {Map<string, Draft>} */
const drafts = new Map();
/** The conversation whose draft is in the line. */
let filled = '';

/** @param {string} chat */
const savedText = (chat) => recall(`draft ${chat}`) ?? '';

/** @type {(chat: string) => Draft} */
function saved(chat) {
  const { answers, edits, newText } = recall(`context ${chat}`) ?? {};
  return { text: newText ?? savedText(chat), answers, edits };
}

/**
 * The words of a chosen message are not stored, because their author may delete them.
 * @type {(chat: string, draft: Draft) => void}
 */
function save(chat, { text, answers, edits }) {
  /** @param {Chosen} [message] */
  const brief = (message) => message && { key: message.key, author: message.author };
  if (!edits) remember(`draft ${chat}`, text);
  if (edits) remember(`context ${chat}`, { answers: brief(answers), edits: brief(edits), newText: text });
  else if (answers) remember(`context ${chat}`, { answers: brief(answers) });
  else if (recall(`context ${chat}`)) remember(`context ${chat}`, undefined);
}

/** @param {string} chat Empty while none is open. */
export function draftOf(chat) {
  const draft = drafts.get(chat) ?? saved(chat);
  drafts.set(chat, draft);
  return draft;
}

/** @type {(chat: string, text: string) => void} */
export function setDraft(chat, text) {
  const draft = draftOf(chat);
  draft.text = text;
  if (chat) save(chat, draft);
  fill();
}

/** @param {string} chat */
export function dropDraft(chat) {
  drafts.set(chat, { text: '' });
  remember(`held ${chat}`, undefined);
  setDraft(chat, '');
}

/** @param {string} chat Where another tab has typed or sent. */
export function typedElsewhere(chat) {
  Object.assign(draftOf(chat), saved(chat));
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
 * Lets the line answer or change a message, or neither. After an edit, the draft comes back with its quote.
 * @param {Pick<Draft, 'answers' | 'edits'>} context
 */
export function setContext({ answers, edits }, chat = view.chat) {
  const draft = draftOf(chat);
  if (answers || (!edits && !draft.edits)) draft.answers = answers;
  draft.edits = edits;
  setDraft(chat, edits ? waitingText(chat, edits.key) ?? edits.text ?? '' : savedText(chat));
  changed();
  line.focus();
}

/** @param {string} text What to put at the cursor. */
export function insert(text) {
  line.setRangeText(text, line.selectionStart, line.selectionEnd, 'end');
  setDraft(view.chat, line.value);
  line.focus();
}

/** @param {Entry} entry One that no line can take back. */
export function showUnsent({ text, files }) {
  files.forEach(release);
  const words = listed([...files.map(({ name }) => name), text]);
  notice({ kind: 'unsent', stays: true, severity: 'warning', user: words, title: t('Not sent:'), text: isolated(words) });
}

/** @param {string[]} texts */
export const inLines = (...texts) => texts.filter(Boolean).join('\n');

/** @param {Entry} entry It returns to its draft. Such entries keep their order, ahead of what was written since. */
export function giveBack(entry) {
  const { chat, text, files, quote } = entry;
  const draft = draftOf(chat);
  if (draft.edits || !chat || isFormer(chat)) return showUnsent(entry);
  const earlier = draft.returned && draft.text.startsWith(draft.returned) ? draft.returned : '';
  const since = earlier ? draft.text.slice(earlier.length).replace(/^\n/, '') : draft.text;
  draft.returned = inLines(earlier, text);
  draft.answers ??= findMessage(quote);
  setDraft(chat, inLines(draft.returned, since));
  return setAttachments(chat, [...files, ...attachmentsOf(chat)]);
}

/**
 * Returns the words for a message whose text is not shown.
 * @param {Chosen} message
 */
export function standIn({ author, flags, invitation }) {
  if (flags?.includes('withdrawn')) return t('This message was deleted.');
  if (!invitation) return undefined;
  const group = invitation.name;
  return author === me.user ? t('You have sent an invitation to {group}.', { group }) : t('{name} invites you to {group}.', { name: named(author), group });
}

export function drawDraft() {
  const { chat } = view;
  if (chat !== filled) {
    filled = chat;
    endCompletion();
    fill();
  }
  const isClosed = isFormer(chat);
  $('#closed').hidden = !isClosed;
  setText($('#closed'), whyClosed(chat));
  $('#write').hidden = isClosed || !chat;
  // Translators: this names the field in which one writes to a group or a person.
  line.setAttribute('aria-label', t('Message {conversation}', { conversation: titled(chat) }));
  const { answers, edits } = draftOf(chat);
  const chosen = edits ?? answers;
  $('#context').hidden = !chosen || isClosed;
  if (!chosen) return;
  const message = findMessage(chosen.key) ?? chosen;
  const { author, file, text = '', parts = [] } = message;
  const summary = excerpt(standIn(message) ?? (file ? fileInWords(file) : plain({ text, parts })), 200);
  $('#context q').replaceChildren(make('b', {}, edits ? t('Edit message') : t('Reply to {name}', { name: named(author) })), make('bdi', { dir: direction(summary) }, summary));
  $('#drop-context').setAttribute('aria-label', edits ? t('Cancel the edit') : t('Cancel the reply'));
}

line.placeholder = t('Message');
line.oninput = () => setDraft(view.chat, line.value);
$('#drop-context').onclick = () => setContext({});
completeMentions(() => {
  const group = groupOf(view.chat);
  return group ? [...group.members, ...awayFrom(group)].filter((user) => user !== me.user) : [];
});

/** @param {string} chat */
function whyClosed(chat) {
  const present = conversationOf(chat)?.continues_in;
  if (present && !conversationOf(chat)?.latest) return t('These messages are now in your conversation with {name}.', { name: titled(present) });
  if (present) return t('These messages came before you accepted the new key. To reply, open your conversation with {name}.', { name: titled(present) });
  const why = personOf(chat.slice(1))?.why_waiting;
  if (chat.startsWith('@') && why) return sentence(why);
  return groupOf(chat) ? t('You were removed from this group. Its messages stay here.') : t('You are no longer in this group. Its messages stay here.');
}
