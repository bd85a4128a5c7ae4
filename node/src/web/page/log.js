// The conversation: messages, days, and what happened in between.

import { $, hue, make, update } from './dom.js';
import { showFiles } from './files.js';
import { markup, plain } from './markup.js';
import { fileKey } from './model.js';
import { relate } from './order.js';
import { direction, excerpt, isolated } from './words.js';

/** A message that follows within this time belongs to the same block. */
const BLOCK_US = 5 * 60 * 1e6;
const STATES = { delivered: 'has it', held: 'has received it, and it waits there', stored: 'is away, and it is stored', sent: 'does not have it yet' };
const RULES = {
  fifo: 'each person’s messages appear in the sequence in which they were written',
  causal: 'a message appears only after everything that its author had read. So no answer comes before its question',
  total: 'all members agree on a message’s place before it appears',
  safe: 'a message appears only once all members have it, and agree on its place',
};

const DAY = { weekday: 'long', day: 'numeric', month: 'long' };
const time = (at) => new Date(at / 1000).toLocaleTimeString(undefined, { timeStyle: 'short' });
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
  box.querySelectorAll('.spread').forEach(showMarks);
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
    const sentence = make('span', {}, 'A message from ', make('b', {}, from), ` is waiting for ${awaited}.`);
    return make('details', {}, make('summary', {}, sentence, make('u', {}, 'Why?')), `In this group, ${RULES[chat.order]}.`);
  }]));
}

function items(chat, { me, receipts }, act) {
  const found = [];
  const picked = chat.find(chat.picked);
  const past = new Set(picked?.clock && relate(chat, picked).past);
  let [day, previous] = ['', null];
  const line = (key, text, name = 'soft') => {
    found.push([key, () => make('p', { class: name }, text)]);
    previous = null;
  };
  // Clocks get corrected, so a note keeps its place by the message before it.
  const showNotes = (id) => chat.notes.filter(({ after }) => after === id).forEach(({ key, text }) => line(`note ${key}`, text));
  if (chat.isWhole.before) showNotes('');
  for (const message of [...chat.messages, ...(chat.isWhole.after ? chat.pending.filter(({ isHidden }) => !isHidden) : [])]) {
    const { id, from, at, marks, isPending } = message;
    const mark = isPending ? message.progress ?? 'sending' : receipts.get(id);
    const date = new Date(at / 1000);
    if (!isPending && date.toDateString() !== day) {
      day = date.toDateString();
      line(`day ${id} ${dayName(at)}`, dayName(at));
    }
    if (id === chat.firstNew) {
      const count = chat.messages.slice(chat.messages.indexOf(message)).filter((other) => other.from !== me).length;
      line(`new ${id} ${count}`, `${count} new`, 'new soft');
    }
    const isFirst = previous?.from !== from || Math.abs(at - previous.at) > BLOCK_US || !previous.caught_up !== !message.caught_up || doubts(previous) !== doubts(message);
    const states = { first: isFirst, picked: message === picked, past: past.has(message), sending: isPending, mention: message.mention };
    const state = Object.keys(states).filter((name) => states[name]).join(' ');
    // The row also changes with the time zone, and when the message that it answers has been read from the history.
    const news = `${date.getTimezoneOffset()} ${Boolean(message.reply_to && chat.find(message.reply_to))} ${isPending && message.text.length}`;
    found.push([`${id} ${state} ${mark} ${states.picked && inWords(marks)} ${news}`, () => row(chat, message, { state, mark, me }, act)]);
    previous = message;
    showNotes(id);
  }
  return found;
}

/** Says what is uncertain about a message. */
const doubts = ({ uniform, proven }) => `${uniform === false ? ' · others may lack this' : ''}${proven === false ? ' · unproven' : ''}`;

function row(chat, message, { state, mark, me }, { writeTo, pick, reply }) {
  const { id, from, text, at, reply_to, file, file_name, marks, isPending } = message;
  // A message that was caught up does not say when it was written.
  const when = isPending ? '' : message.caught_up ? 'written earlier' : time(at);
  const spread = inWords(marks);
  const answered = chat.find(reply_to);
  const quote = answered ? `${answered.from}: ${isolated(excerpt(plain(answered), 80))}` : 'an earlier message';
  const to = chat.isGroup ? chat.key : from === me ? chat.name : me;
  const content = file ? [make('bdi', {}, file_name), text.slice(text.lastIndexOf(' ('))] : markup(message);
  // Selecting text is no choice of a message.
  const onclick = ({ target }) => { if (!isPending && !target.closest('a, button') && getSelection().isCollapsed) pick(id); };
  return make(
    'div',
    { class: `msg ${state}`, onclick },
    state.startsWith('first') && make('div', { class: 'name person', style: hue(from) }, make('button', { onclick: () => writeTo(from) }, from), make('small', {}, ` ${when}${doubts(message)}`)),
    make('div', { class: 'text', dir: file ? 'ltr' : direction(text) }, reply_to && make('q', { dir: 'ltr' }, quote), ...content),
    mark ? make('span', { class: 'mark soft' }, mark) : Object.assign(make('span', { class: 'mark spread', 'aria-live': 'off' }), { message }),
    file && make('div', { class: 'file', 'data-file': fileKey({ from, to, hash: file, name: file_name }) }),
    state.includes('picked') && make(
      'div',
      { class: 'about soft' },
      `${message.caught_up ? 'arrived ' : ''}${time(at)} · ${spread || (chat.isGroup ? 'everyone here has it' : 'private')} `,
      chat.isGroup && make('button', { onclick: () => reply(message) }, 'Reply'),
    ),
  );
}

/** Shows one dot for each other member. The row stays, so that a screen reader does not read it again. */
function showMarks(place) {
  const { marks } = place.message;
  const title = inWords(marks);
  const dots = () => Object.values(marks).map((state) => make('i', { class: state }));
  if (title) update(place, [[title, () => make('span', { class: 'marks', role: 'img', title, 'aria-label': title }, ...dots())]]);
}

/** Says who has a message. */
const inWords = (marks = {}) => Object.entries(marks).map(([name, state]) => `${name} ${STATES[state]}`).join(' · ');

function dayName(at) {
  const days = Math.round((new Date().setHours(12, 0, 0, 0) - new Date(at / 1000).setHours(12, 0, 0, 0)) / 864e5);
  const date = new Date(at / 1000);
  const year = date.getFullYear() === new Date().getFullYear() ? undefined : 'numeric';
  return ['Today', 'Yesterday'][days] ?? date.toLocaleDateString(undefined, { ...DAY, year });
}
