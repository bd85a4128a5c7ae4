// Sends what the user has typed. The node's parser decides what a line means; the page only follows its answers.

import { showAnswer } from './answers.js';
import { attachmentsOf, fileRefused, fileSent, preparing, sendAttachments } from './attachments.js';
import { askToDelete, edit } from './changes.js';
import { $ } from './dom.js';
import { downloadExport } from './download.js';
import { draftOf, insert, setContext, setDraft } from './drafts.js';
import { chooseEmoji } from './emoji.js';
import { showInvitation } from './invite.js';
import { sentences, t } from './language.js';
import { named, titled } from './names.js';
import { close, notice } from './notices.js';
import { post } from './outbox.js';
import { findMessage, me } from './scene.js';
import { report } from './sheet.js';
import { changed, open, shut, toEnd, view } from './view.js';
import { isolated } from './words.js';

/** @import { Answer } from './answers.js' */
/** @import { Chosen } from './drafts.js' */
/** @import { Failure } from './link.js' */
/** @import { Change, Entry } from './outbox.js' */

/** @param {string[]} texts */
const inLines = (...texts) => texts.filter(Boolean).join('\n');

/** The longest caption in bytes. A longer text becomes a message of its own. */
const CAPTION_MAX = 8000;

/** @param {string} chat */
function submit(chat) {
  const draft = draftOf(chat);
  const { text, edits } = draft;
  if (edits) return saveEdit(chat, edits, text);
  if (preparing) return void preparing.then(() => submit(chat));
  const hasFiles = attachmentsOf(chat).length > 0;
  const isCaption = hasFiles && new Blob([text]).size <= CAPTION_MAX;
  const reply_to = draft.answers?.key;
  if (hasFiles) sendAttachments(chat, isCaption ? { caption: text.trim(), reply_to } : {});
  if (text.trim() && !isCaption) {
    close(({ kind }) => kind === 'question');
    post(chat, text, { pasted: draft.isPasted, as_text: draft.isForwarded || hasFiles, reply_to });
  }
  if (hasFiles || text.trim()) draft.answers = undefined;
  setDraft(chat, '');
  // A command, which may be meant for another conversation, reads nothing here.
  if (chat === view.chat && (hasFiles || /^\s*[^\s!/]/.test(text))) toEnd();
  $('#line').focus();
}

/** @type {(chat: string, message: Chosen, text: string) => void} */
function saveEdit(chat, message, text) {
  if (!text.trim()) return askToDelete(chat, message, () => setContext({}, chat));
  setContext({});
  edit(chat, message, text);
}

/**
 * Closes the conversation for a join or a switch. What follows is meant for the other group.
 * @type {(entry: Entry, meaning: string) => void}
 */
export function understood(entry, meaning) {
  if (meaning !== 'change' || entry.chat !== view.chat) return;
  const rest = draftOf(entry.chat).text;
  setDraft(entry.chat, '');
  shut({ title: t('Joining …'), text: t('Lines that you type now wait, and go to that group.') });
  setDraft('', rest);
}

/** @type {(entry: Entry, answer: Answer) => void} */
export function answered(entry, answer) {
  if (entry.file) fileSent(entry, answer.number);
  else if (entry.as === 'change') arrive(answer);
  else if (entry.as === 'command' && !entry.change) show(entry, answer);
}

/**
 * Opens the group that a join or a switch has led to.
 * @param {Answer} answer
 */
function arrive({ group, with: user }) {
  // The user may have chosen another conversation meanwhile, and be typing there.
  if (view.chat || (!group && !user)) return;
  reopen(group ? `#${group}` : `@${user}`);
}

/** @param {string} chat It gets what the user has typed while none was open. */
function reopen(chat) {
  setDraft(chat, inLines(draftOf(chat).text, draftOf('').text));
  open(chat);
}

/** @type {(entry: Entry, answer: Answer) => void} */
function show({ chat, text }, answer) {
  const { event, kind, group } = answer;
  const user = event === 'current' ? answer.with : event === 'sent' && answer.to;
  const [, first, rest = ''] = text.trim().match(/^\S+\s*(\S*)\s*(.*)/s) ?? [];
  if (event === 'invite') showInvitation(answer.text, first ? `#${first.replace(/^#/, '')}` : chat);
  else if (kind === 'exported') downloadExport(rest.replace(/^(["'])(.*)\1$/, '$2'));
  else if (user && text.startsWith('!invite ')) notice({ text: t('The invitation goes to {name}.', { name: named(user) }) });
  else if (user && `@${user}` !== chat) open(`@${user}`);
  // Opening the group would send it the next line, which may be meant for one person.
  else if (event === 'sent' && group && `#${group}` !== chat) notice({ text: t('Sent to {group}.', { group: titled(`#${group}`) }) });
  else showAnswer(answer, Boolean(me.host));
}

/** @param {Entry} entry One that the user has given up. What she has written beside a file stays. */
export function cancelled(entry) {
  const { file, how } = entry;
  if (file && (how.caption || how.reply_to)) giveBack({ ...entry, text: how.caption ?? '' });
}

/** @type {(entry: Entry, change: Change, error: Failure) => void} */
function changeRefused({ chat, text }, { kind, key }, error) {
  // An earlier attempt, or another screen, has deleted it.
  if (kind === 'unsend' && error.code === 'no_such_message') return;
  report(error);
  if (kind !== 'edit') return;
  if (draftOf(chat).edits || error.code === 'no_such_message') return showUnsent(text);
  setContext({ edits: findMessage(key) ?? { key, author: me.user } }, chat);
  setDraft(chat, text);
}

/**
 * Says why a line was not sent, and asks what to do if it may be meant as text.
 * @type {(entry: Entry, error: Failure, followers: Entry[]) => void}
 */
export function refused(entry, error, followers) {
  const { chat, text, how } = entry;
  if (entry.change) return changeRefused(entry, entry.change, error);
  if (entry.file) {
    fileRefused(entry);
    cancelled(entry);
    return notice({ kind: 'file', user: text, text: `${isolated(text)}: ${error.page_text ?? error.text}` });
  }
  // The join has closed the conversation, unless the user has chosen another one since.
  if (entry.as === 'change' && !view.chat) {
    if (chat) reopen(chat);
    else shut({ title: t('No conversation is open'), text: t('Correct the line, or choose a conversation.') });
  }
  // A group that the user is not in has no line.
  if (error.code === 'not_a_member' && entry.as === 'text') return showUnsent(text);
  for (const line of [entry, ...followers]) giveBack({ ...line, chat });
  /** @type {(line: string, again: Entry['how']) => () => void} */
  const instead = (line, again) => () => {
    draftOf(chat).answers = undefined;
    setDraft(chat, draftOf(chat).text.replace(text, '').replace(/^\n+$/, ''));
    if (chat) open(chat);
    post(chat, line, again);
  };
  const send = chat && [t('Send to {conversation} as text', { conversation: titled(chat) }), instead(text, { ...how, as_text: true })];
  if (error.code === 'looks_like_invitation') {
    const warning = t('This looks like an invitation, and was not sent. Everyone who reads it can join its group.');
    notice({ kind: 'question', stays: true, text: warning, choices: [!me.host && [t('Join'), instead(`!j ${text}`, {})], send] });
  } else if (send && (error.code === 'looks_like_command' || (error.code === 'bad_command' && /^[!/]/.test(text)))) {
    // Only the advice about a mistyped command is worth its English.
    const advice = error.code === 'bad_command' && (error.typed_text ?? error.text);
    notice({ kind: 'question', stays: true, text: sentences(t('This looks like a command, and was not sent.'), advice), choices: [send] });
  } else if (/^[!/]/.test(text)) {
    // A user who types commands gets advice about commands.
    notice({ ...error, text: error.typed_text ?? error.text });
  } else report(error);
}

/** @param {string} text One that no line can take back. */
const showUnsent = (text) => notice({ kind: 'unsent', stays: true, severity: 'warning', user: text, title: t('Not sent:'), text: isolated(text) });

/**
 * Returns a line to a draft. Such lines keep their order, ahead of what was typed since.
 * @param {Entry} entry
 */
function giveBack({ chat, text, how }) {
  const draft = draftOf(chat);
  if (draft.edits || (!chat && view.chat)) return showUnsent(text);
  const earlier = draft.returned && draft.text.startsWith(draft.returned) ? draft.returned : '';
  const since = earlier ? draft.text.slice(earlier.length).replace(/^\n/, '') : draft.text;
  draft.returned = inLines(earlier, text);
  draft.answers ??= findMessage(how.reply_to);
  setDraft(chat, inLines(draft.returned, since));
  draft.isPasted = how.pasted;
  draft.isForwarded = how.as_text;
  changed();
}

$('#write').onsubmit = (/** @type {SubmitEvent} */ event) => {
  event.preventDefault();
  submit(view.chat);
};
$('#emoji').onclick = () => chooseEmoji($('#emoji'), insert);
// A press on Send must leave a phone's keyboard open.
$('#send').onmousedown = () => false;
