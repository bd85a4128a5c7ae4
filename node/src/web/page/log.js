// The conversation: messages, days, and what happened in between.

import { markOf, spreadOf } from './delivery.js';
import { $, hue, make, update } from './dom.js';
import { showFiles } from './files.js';
import { icon } from './icons.js';
import { markup, plain } from './markup.js';
import { fileKey, isKeep } from './model.js';
import { avatar, nameOf, named, visitorMark } from './names.js';
import { relate } from './order.js';
import { choicesFor, reactionsTo } from './responses.js';
import { direction, excerpt, isolated } from './words.js';

/** A message that follows within this time belongs to the same block. */
const BLOCK_US = 5 * 60 * 1e6;
const RULES = {
  fifo: 'each person’s messages appear in the sequence in which they were written',
  causal: 'a message appears only after everything that its author had read. So no answer comes before its question',
  total: 'all members agree on a message’s place before it appears',
  safe: 'a message appears only once all members have it, and agree on its place',
};

const DAY = { weekday: 'long', day: 'numeric', month: 'long' };
const time = (at) => new Date(at / 1000).toLocaleTimeString(undefined, { timeStyle: 'short' });
/** The author's clock labels a message, and never orders it. */
const written = ({ written_at, at }) => (Number.isNaN(new Date(written_at / 1000).getTime()) ? at : written_at);
const box = $('#log');

/** How far the user could scroll down. */
export const below = () => box.scrollHeight - box.scrollTop - box.clientHeight;

/** Shows a conversation, or `empty` if it has no message yet. `act` has what happens to a row. */
export function showLog(model, act, empty) {
  const chat = model.current;
  const top = box.scrollTop;
  const before = chat?.isFollowed ? [] : [...box.querySelectorAll('.msg')].map((row) => [row, row.offsetTop]).filter(([, y]) => y >= top);
  const content = chat ? items(chat, model, act) : [];
  update(box, chat?.messages.length || chat?.pending.some(({ isHidden }) => !isHidden) || chat?.isWhole.before === false ? content : [...content, empty]);
  showFiles(model);
  box.querySelectorAll('.mark, .spread').forEach((place) => showDelivery(model, place));
  // Rows that came in above must not move what the user reads.
  const [row, y] = before.find(([row]) => row.isConnected) ?? [];
  box.scrollTop = row ? top + row.offsetTop - y : box.scrollHeight;
}

export const scrollToPicked = (block) => $('.picked')?.scrollIntoView({ block });

/** Shows a dashed row for each message that has arrived and waits. */
export function showHeld(chat) {
  update($('#held'), (chat?.held ?? []).map(({ id, from, for: what }) => [id + what, () => {
    // `ann-7` stands for ann's message 7.
    const awaited = what.replace(/^(\S+)-(\d+)$/, '$1’s message $2').replace("'", '’');
    const sentence = make('span', {}, 'A message from ', make('b', {}, named(from)), ` is waiting for ${awaited}.`);
    return make('details', {}, make('summary', {}, sentence, make('u', {}, 'Why?')), `In this group, ${RULES[chat.order]}.`);
  }]));
}

function items(chat, { me, blocked }, act) {
  const found = [];
  const picked = chat.find(chat.picked);
  const past = new Set(picked?.clock && document.body.matches('.order') ? relate(chat, picked).past : []);
  let [day, previous] = ['', null];
  const line = (key, text, name = 'soft') => {
    found.push([`${key} ${text}`, () => make('p', { class: name }, text)]);
    previous = null;
  };
  // Clocks get corrected, so a note keeps its place by the message before it.
  const showNotes = (id) => chat.notes.filter(({ after }) => after === id).forEach(({ key, text }) => line(`note ${key}`, text()));
  if (chat.isWhole.before) showNotes('');
  for (const message of [...chat.messages, ...(chat.isWhole.after ? chat.pending.filter(({ isHidden }) => !isHidden) : [])]) {
    const { id, from, text, isPending } = message;
    if (blocked.has(from)) {
      showNotes(id);
      continue;
    }
    const at = written(message);
    const date = new Date(at / 1000);
    if (!isPending && date.toDateString() !== day) {
      day = date.toDateString();
      line(`day ${id}`, dayName(at));
    }
    if (id === chat.firstNew) {
      const count = chat.messages.slice(chat.messages.indexOf(message)).filter((other) => other.from !== me && !isKeep(other)).length;
      line(`new ${id}`, `${count} new`, 'new soft');
    }
    if (chat.isGroup && isKeep(message)) line(`keep ${id}`, `${named(from)} ${text.slice(1, -1)}`);
    else {
      const isFirst = previous?.from !== from || Math.abs(at - written(previous)) > BLOCK_US || !previous.caught_up !== !message.caught_up;
      const states = { first: isFirst, own: from === me, picked: message === picked, past: past.has(message), sending: isPending, mention: message.mention, unsent: message.unsent };
      const state = Object.keys(states).filter((name) => states[name]).join(' ');
      // The row also changes with the time zone, and when the message that it answers has been read from the history.
      const news = [date.getTimezoneOffset(), message.reply_to && quote(chat, message.reply_to, blocked), isPending && text.length, message.progress, message.revision];
      const names = [from, ...(message.reactions ?? []).map((reaction) => reaction.from)].map(nameOf);
      found.push([`${id} ${state} ${news} ${names} ${visitorMark(from)}`, () => row(chat, message, { state, me, blocked }, act)]);
      previous = message;
    }
    showNotes(id);
  }
  return found;
}

/** Returns a message in one line. */
export const summary = (message) => (message.unsent ? 'Withdrawn' : message.file ? message.file_name : excerpt(plain(message), 80));

function quote(chat, id, blocked) {
  const answered = chat.find(id);
  return answered && !blocked.has(answered.from) ? `${named(answered.from)}: ${isolated(summary(answered))}` : 'an earlier message';
}

/** Says what is uncertain about a message. */
const doubts = ({ uniform, proven }) => `${uniform === false ? ' · others may lack this' : ''}${proven === false ? ' · unproven' : ''}`;

function row(chat, message, { state, me, blocked }, act) {
  const { id, from, text, reply_to, file, file_name, isPending, unsent, caught_up } = message;
  const [isOwn, when] = [from === me, isPending ? message.progress : time(written(message))];
  // Without a time of writing, a message that was caught up has only its time of arrival.
  const label = [message.edited && 'edited', caught_up && !message.written_at ? `arrived ${when}` : when].filter(Boolean).join(' · ');
  const to = chat.isGroup ? chat.key : isOwn ? chat.name : me;
  const content = unsent ? ['This message was withdrawn.'] : file ? [make('bdi', {}, file_name), text.slice(text.lastIndexOf(' ('))] : markup(message);
  const isIntroduced = chat.isGroup && !isOwn && state.startsWith('first');
  const remarks = [visitorMark(from), caught_up && 'written earlier'].filter(Boolean).join(' · ');
  const live = (name) => Object.assign(make('span', { class: name, 'aria-live': 'off' }), { chat, message });
  // Selecting text is no choice of a message.
  const onclick = (event) => {
    if (!isPending && !event.composedPath().some((element) => element.matches?.('a, button')) && getSelection().isCollapsed) act.pick(id);
  };
  const reactors = message.reactions?.map(({ from, emoji }) => `${isolated(emoji)} ${named(from)}`).join(' · ');
  return make(
    'div',
    { class: `msg ${state}`, onclick },
    isIntroduced && make('button', { class: 'author', 'aria-label': `Write to ${nameOf(from)}`, onclick: () => act.writeTo(from) }, avatar(from)),
    make(
      'div',
      { class: 'bubble' },
      isIntroduced ? make('div', { class: 'name person', style: hue(from) }, make('bdi', {}, nameOf(from)), remarks && make('small', {}, ` ${remarks}`))
        : state.startsWith('first') && make('span', { class: 'unseen' }, `${isOwn ? 'You' : nameOf(from)}:`),
      reply_to && make('q', { dir: 'ltr' }, quote(chat, reply_to, blocked)),
      make('div', { class: 'text', dir: file ? 'ltr' : direction(text) }, ...content),
      file && make('div', { class: 'file', 'data-file': fileKey({ from, to, hash: file, name: file_name }) }),
      make('small', { class: 'meta' }, `${label}${doubts(message)}`, isOwn && !unsent && live('mark')),
    ),
    reactionsTo(chat, message, me),
    state.includes('picked') && make('div', { class: 'about' }, ...choicesFor(chat, message, me, act), make('p', { class: 'soft' }, live('spread')), reactors && make('p', { class: 'soft' }, reactors)),
  );
}

/** Shows how far a message has come. The row stays, so that a screen reader does not read it again. */
function showDelivery(model, place) {
  const { chat, message } = place;
  const [name, title] = markOf(model, chat, message);
  const words = chat.isGroup ? spreadOf(message) || 'everyone here has it' : message.from === model.me ? title : 'private';
  const mark = () => make('span', { class: name, role: 'img', title, 'aria-label': title }, icon(name));
  update(place, [place.matches('.mark') ? [title, mark] : [words, () => make('span', {}, words)]]);
}

function dayName(at) {
  const days = Math.round((new Date().setHours(12, 0, 0, 0) - new Date(at / 1000).setHours(12, 0, 0, 0)) / 864e5);
  const date = new Date(at / 1000);
  const year = date.getFullYear() === new Date().getFullYear() ? undefined : 'numeric';
  return ['Today', 'Yesterday'][days] ?? date.toLocaleDateString(undefined, { ...DAY, year });
}
