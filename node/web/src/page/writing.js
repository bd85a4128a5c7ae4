// Turns a draft into an entry of the outbox, and back if the node refuses that. The line only writes: the node holds back what
// looks like a command or an invitation, and the user decides.

import { showAnswer } from './answers.js';
import { attachmentsOf, setAttachments } from './attachments.js';
import { askToDelete, edit } from './changes.js';
import { $, make, update } from './dom.js';
import { downloadExport } from './download.js';
import { draftOf, giveBack, insert, setContext, setDraft, showUnsent } from './drafts.js';
import { chooseEmoji } from './emoji.js';
import { acceptInvitation } from './groups.js';
import { showInvitation } from './invite.js';
import { sentences, t } from './language.js';
import { ask } from './link.js';
import { recall, remember } from './memory.js';
import { titled } from './names.js';
import { notice } from './notices.js';
import { findMessage, me } from './scene.js';
import { outbox } from './sending.js';
import { report } from './sheet.js';
import { changed, open, toEnd, view } from './view.js';
import { direction, excerpt, isolated } from './words.js';

/** @import { Chosen } from './drafts.js' */
/** @import { Attachment } from './file-store.js' */
/** @import { Failure, NodeEvent } from './link.js' */
/** @import { Entry } from './outbox.js' */
/** @import { Item } from './sheet.js' */

/** @typedef {Entry & { isInvitation: boolean, canRun: boolean }} Held One that is back in its draft, with a question. */

/** The longest caption in bytes. A longer text becomes a message of its own. */
const CAPTION_MAX = 8000;

/** @param {string} chat */
function submit(chat) {
  const draft = draftOf(chat);
  const text = draft.text.trim() && draft.text;
  remember(`held ${chat}`, undefined);
  if (draft.edits) return saveEdit(chat, draft.edits, text);
  const files = attachmentsOf(chat);
  if (text || files.length) {
    const hasLongText = files.length > 0 && new Blob([text]).size > CAPTION_MAX;
    if (hasLongText) outbox.post({ chat, text: '', files });
    outbox.post({ chat, text, files: hasLongText ? [] : files, quote: draft.answers?.key });
    draft.answers = undefined;
    setAttachments(chat, []);
    toEnd();
  }
  setDraft(chat, '');
  return $('#line').focus();
}

/** @type {(chat: string, message: Chosen, text: string) => void} */
function saveEdit(chat, message, text) {
  if (!text) return askToDelete(chat, message, () => setContext({}, chat));
  setContext({});
  return edit(chat, message, text);
}

/** @type {(entry: Entry, error: Failure, canRun: boolean) => void} */
export function refused(entry, error, canRun) {
  const { chat, text, files, change } = entry;
  const { code = '' } = error;
  // An earlier attempt, or another screen, has deleted it.
  if (change?.kind === 'unsend' && code === 'no_such_message') return;
  if (!change && code !== 'not_a_member') giveBack(entry);
  else if (change?.kind === 'edit' && !draftOf(chat).edits && code !== 'no_such_message') {
    setContext({ edits: findMessage(change.key) ?? { key: change.key, author: me.user } }, chat);
    setDraft(chat, text);
  } else if (!change || change.kind === 'edit') showUnsent(entry);

  const name = error.file ?? files[0]?.name;
  if (code.startsWith('looks_like_')) hold({ ...entry, isInvitation: code === 'looks_like_invitation', canRun }, error);
  else if (name) notice({ kind: 'file', user: name, text: `${isolated(name)}: ${error.page_text ?? error.text}` });
  else report(error);
}

/** @param {string} chat Returns the held entries that still stand in its draft as whole lines. */
function heldIn(chat) {
  const draft = draftOf(chat);
  const lines = `\n${draft.text}\n`;
  return (recall(`held ${chat}`) ?? []).filter(({ text, change }) => change?.key === draft.edits?.key && lines.includes(`\n${text}\n`));
}

/** @type {(held: Held, error: Failure) => void} */
function hold(held, error) {
  const { chat, id } = held;
  remember(`held ${chat}`, [...heldIn(chat), held]);
  changed();
  if (chat !== view.chat || !heldIn(chat).some((it) => it.id === id)) notice({ title: `${titled(chat)}:`, text: error.page_text ?? error.text });
}

/** @param {Held} held Takes it out of its draft, which may have grown meanwhile, and returns its files. */
function takeOut({ id, chat, text, change, files }) {
  const draft = draftOf(chat);
  const attached = attachmentsOf(chat);
  const own = attached.filter((it) => files.some((file) => file.id === it.id));
  remember(`held ${chat}`, heldIn(chat).filter((it) => it.id !== id));
  setAttachments(chat, attached.filter((it) => !own.includes(it)));
  if (change) setContext({}, chat);
  else {
    draft.answers = undefined;
    setDraft(chat, `\n${draft.text}\n`.replace(`\n${text}\n`, '\n').slice(1, -1));
  }
  $('#line').focus();
  return own;
}

/** @param {Held} held */
function question(held) {
  const { chat, text, change, quote, isInvitation, canRun } = held;
  /** @type {(words: string, act: (files: Attachment[]) => unknown) => HTMLElement} */
  const choice = (words, act) => make('button', { class: 'choice', onclick: () => act(takeOut(held)) }, words);
  const canJoin = isInvitation && !canRun && !change && !held.files.length && !me.host;
  return make(
    'div',
    { role: 'alert' },
    make('p', {}, isInvitation ? t('This looks like an invitation, and was not sent. Everyone who reads it can join its group.') : t('This looks like a command, and was not sent.')),
    make('q', { dir: direction(text) }, excerpt(text, 80)),
    canRun && choice(t('Run the command'), () => runCommand(held)),
    canJoin && choice(t('Join'), async () => await acceptInvitation(text) || giveBack(held)),
    choice(t('Send as text'), (files) => outbox.post({ chat, text, files, quote, change, isText: true })),
  );
}

export function drawHeld() {
  const { text } = draftOf(view.chat);
  /** @type {(held: Held) => Item} It quotes its text if the line has more than that. */
  const item = (held) => [held.id, () => question(held), (element) => { $('q', element).hidden = held.text === text; }];
  update($('#asked'), heldIn(view.chat).map(item));
}

/** @param {Entry} entry A command runs at once, or returns to the line. */
async function runCommand(entry) {
  /** @type {NodeEvent} */
  let meaning = {};
  try {
    const answer = await ask({ run: entry.text, in: entry.chat }, (event) => { meaning = event; });
    const { event, group, to = answer.with } = answer;
    if (meaning.export) downloadExport(meaning.export);
    else if (event === 'invite') showInvitation(answer.text, `#${group}`);
    else if (to && (event === 'sent' || meaning.as === 'change')) open(`@${to}`);
    else if (group && meaning.as === 'change') open(`#${group}`);
    // Opening the group would send it the next line, which may be meant for one person.
    else if (event === 'sent' && `#${group}` !== entry.chat) notice({ text: t('Sent to {group}.', { group: titled(`#${group}`) }) });
    else showAnswer(answer, Boolean(me.host));
  } catch (error) {
    const { typed_text: advice, text, code } = /** @type {Failure} */ (error);
    // It must not become the start of the next message.
    if (draftOf(entry.chat).text) showUnsent(entry);
    else giveBack(entry);
    notice({ text: code === 'unsure' ? text : sentences(t('The command was not run.'), advice ?? text) });
  }
}

$('#write').onsubmit = (/** @type {SubmitEvent} */ event) => {
  event.preventDefault();
  submit(view.chat);
};
$('#line').addEventListener('input', drawHeld);
$('#emoji').onclick = () => chooseEmoji($('#emoji'), insert);
// A press on Send must leave a phone's keyboard open.
$('#send').onmousedown = () => false;
