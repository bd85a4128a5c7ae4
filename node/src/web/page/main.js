// The page: connects model and screen, and handles what the user does.

import { askToJoin, invite, search } from './dialogs.js';
import { $, make } from './dom.js';
import { offer } from './files.js';
import { listen } from './keys.js';
import { ask, connect, query } from './link.js';
import { below, scrollToPicked, showHeld, showLog } from './log.js';
import { mentions } from './markup.js';
import { Model, PART } from './model.js';
import { close, notice } from './notices.js';
import { showOrder } from './order.js';
import { showSidebar } from './sidebar.js';

/** Lines that the terminal does not send to the group. `/etc/hosts` is text. */
const COMMAND = /^(!(?!!)|\/(?!\/|\w+\/)|>>)/;
/** The names of commands that name no group, and so mean the open one. */
const IN_GROUP = /^[!/]((re|reply)(?=\s+[^#\s])|(e|leave|lm|members|why|invite)$)/;
/** Pixels above and below the visible messages at which the page reads on. */
const AHEAD = 1000;
/** Pixels from the end within which the page follows new messages. */
const NEAR_END = 40;

const model = new Model();
const [line, log] = [$('#line'), $('#log')];
const narrow = matchMedia('(max-width: 680px)');
const wide = matchMedia('(min-width: 1101px)');
let [isConnected, typed, drawing, pause] = [false, 0, 0, 0];

// --- events ---

function handle(event) {
  const chat = model.apply(event);
  if (chat) arrived(chat, event);
  REACTIONS[event.event]?.(event);
  changed();
}

const REACTIONS = {
  /** Reads what happened before the page connected. The node also names its groups, in the same message. */
  ready() {
    isConnected = true;
    setTimeout(start);
    query('!u').then(({ users = [] }) => users.forEach(({ name }) => load(`@${name}`)));
    query('!progress on');
  },
  joined({ group }) {
    load(`#${group}`);
    query(`!lm #${group}`);
    setTimeout(start);
  },
  view({ group, members, joined, left, cause }) {
    close(({ kind, user }) => (kind === 'alone' && joined.length) || joined.includes(user) || left.includes(user));
    // A node that is left alone has one notice for that.
    for (const user of cause === 'suspected' && members.length > 1 ? left : []) {
      notice({ kind: 'cut_off', user, title: `${user} is cut off.`, text: 'Messages follow when the connection is back.' });
    }
    query(`!lm #${group}`);
  },
  left({ group }) {
    if (model.current?.key === `#${group}`) open(model.sorted('#')[0]?.key);
  },
  sent({ to }) {
    // A private message is not delivered here.
    if (to) load(`@${to}`);
  },
  notice,
  help: notice,
  error(event) {
    if (!event.id && !event.re) notice(event);
  },
};

function start() {
  const { last } = recall();
  // On a phone, the list is a better start than any conversation.
  const first = narrow.matches ? null : model.sorted('#')[0]?.key;
  if (!model.current) open(model.chats.has(last) ? last : first);
}

function closed(isRefused) {
  isConnected = false;
  if (!isRefused) return notice({ kind: 'link', text: 'Connecting to Decury … Is it running?' });
  // Nothing is drawn without a name.
  model.me = '';
  $('main').replaceChildren($('h1'), empty('Open this page at its new address', 'Decury prints it in the terminal each time that it starts. Unsent text waits there.')[1]());
}

function arrived(chat, message) {
  if (message.from === model.me || isSeen(chat)) return;
  if (chat.unread++ === 0) chat.firstNew = message.id;
  if (!document.hidden || (chat.isGroup && !mentions(message.text, model.me)) || !recall().notifies) return;
  const title = chat.isGroup ? `${message.from} in ${chat.key}` : message.from;
  new Notification(title, { body: message.text, tag: chat.key }).onclick = () => {
    window.focus();
    open(chat.key);
  };
}

const history = async (key, part) => (await query(`!h ${key} ${PART} ${part}`)).messages ?? [];

/** Reads the latest messages of a conversation, and counts those that are new. */
async function load(key) {
  const past = await history(key, '');
  if (!past.length && !model.chats.has(key)) return;
  const chat = model.chat(key);
  if (chat.isFollowed) chat.addLatest(past);
  const { seen: known } = recall();
  const unseen = past.slice(past.findIndex(({ id }) => id === known[key]) + 1).filter(({ from }) => from !== model.me);
  if (key in known) [chat.unread, chat.firstNew] = [unseen.length, unseen[0]?.id];
  changed();
}

/** Reads what was said `before` or `after` the messages that the page has. */
async function loadMore(chat, side) {
  const edge = () => chat.messages.at(side === 'before' ? 0 : -1);
  const from = edge();
  if (!from || chat.isReading || chat.isWhole[side]) return;
  chat.isReading = true;
  const past = await history(chat.key, `${side} ${from.id}`);
  if (edge() === from) chat.extend(past, side);
  // At the end, more may have come since the node answered.
  if (side === 'after' && chat.isWhole.after) load(chat.key);
  chat.isReading = false;
  changed();
}

// --- what the browser remembers ---

const stored = () => JSON.parse(localStorage.getItem(`decury ${model.me}`));
const recall = () => ({ seen: {}, drafts: {}, showsOrder: wide.matches, ...stored() });
const remember = (news) => localStorage.setItem(`decury ${model.me}`, JSON.stringify({ ...stored(), ...news }));

const isSeen = (chat) => chat === model.current && !document.hidden && chat.isFollowed;

function noteSeen(chat) {
  chat.unread = 0;
  const [{ seen, last }, latest] = [recall(), chat.messages.at(-1)?.id];
  if (last !== chat.key || seen[chat.key] !== latest) remember({ seen: { ...seen, [chat.key]: latest }, last: chat.key });
}

// --- screen ---

/** Draws soon, once for many changes. In a flood of messages, most of the time is left for the user. */
function changed() {
  drawing ||= setTimeout(draw, pause);
}

function draw() {
  const began = performance.now();
  clearTimeout(drawing);
  drawing = 0;
  if (!model.me) return;
  const chat = model.current;
  if (chat && isSeen(chat)) noteSeen(chat);
  const unread = [...model.chats.values()].reduce((sum, { unread }) => sum + unread, 0);
  document.title = `${unread ? `(${unread}) ` : ''}${chat?.key ?? 'Decury'}`;
  // A newcomer has nothing to choose from.
  if (!chat) document.body.classList.toggle('list', model.chats.size > 0);
  showSidebar(model, open);
  const { notifies, showsOrder } = recall();
  $('#notify').textContent = `Notifications: ${window.Notification?.permission === 'denied' ? 'blocked' : notifies ? 'on' : 'off'}`;
  $('header').hidden = $('#write').hidden = !chat;
  if (chat) {
    $('#title').textContent = chat.title;
    $('header > span').textContent = chat.isGroup ? `${chat.members.toSorted().join(', ')} · ${chat.order} order` : 'private';
    $('#invite').hidden = $('#leave').hidden = $('#order').hidden = !chat.isGroup;
    line.placeholder = chat.answers ? `Reply to ${chat.answers.from}` : `Message ${chat.isGroup ? chat.key : chat.name}`;
  }
  const isOrderShown = Boolean(chat?.isGroup && showsOrder);
  document.body.classList.toggle('order', isOrderShown);
  $('#order').ariaPressed = isOrderShown;
  if (isOrderShown) showOrder(chat, pick);
  $('#latest').hidden = !chat || chat.isFollowed;
  showHeld(chat);
  // The log comes last, because it gets the room that is left.
  showLog(model, { writeTo, pick, reply }, welcome(chat));
  pause = 3 * (performance.now() - began);
}

const empty = (title, text, button, onclick) => [
  title + text,
  () => make('div', { class: 'empty' }, make('h2', {}, title), make('p', {}, text), button && make('button', { class: 'main', onclick }, button)),
];

function welcome(chat) {
  if (!chat) {
    const text = 'Talk with friends directly, from computer to computer. Start a group and invite them, or paste an invitation.';
    return empty(`Welcome, ${model.me}`, text, 'Join or start a group', join);
  }
  if (!chat.isGroup) return empty(`You and ${chat.name}`, 'Only you two can read what you write here.');
  if (chat.members.length > 1) return empty(`This is ${chat.title}`, 'Say hello.');
  return empty('You are the first here', 'Invite friends, and they can join at once.', 'Invite', actions.invite);
}

// --- what the user does ---

const join = () => askToJoin(model, open);

function open(key) {
  if (model.current) model.current.firstNew = null;
  const chat = key ? model.chat(key) : null;
  model.current = chat;
  document.body.classList.remove('list');
  if (chat) {
    line.value = chat.draft ??= recall().drafts[key] ?? '';
    toEnd();
  }
  draw();
  if (!narrow.matches) line.focus();
}

function toEnd() {
  const chat = model.current;
  chat.isFollowed = true;
  if (!chat.isWhole.after) [chat.messages, chat.isWhole] = [[], { before: false, after: true }];
  if (!chat.messages.length) load(chat.key);
  changed();
}

const writeTo = (name) => { if (name !== model.me) open(`@${name}`); };

/** Shows a message, with what was said before and after it. */
async function show(key, message) {
  open(key);
  const chat = model.current;
  if (!chat.find(message.id)) {
    const [before, after] = await Promise.all(['before', 'after'].map((part) => history(key, `${part} ${message.id}`)));
    chat.messages = [...before, message, ...after];
    chat.isWhole = { before: before.length < PART, after: after.length < PART };
  }
  [chat.picked, chat.isFollowed] = [message.id, false];
  draw();
  scrollToPicked('center');
}

/**
 * Shows a message until it is delivered. `deliver` sends it and returns its id, if it has one. A function that it gets
 * reports how far it has come.
 */
async function send(chat, message, deliver) {
  const pending = { ...message, id: ++typed, from: model.me, at: Date.now() * 1000, isPending: true };
  chat.pending.push(pending);
  if (chat === model.current) toEnd();
  try {
    pending.id = await deliver((progress) => {
      pending.progress = progress;
      changed();
    });
    pending.draft = '';
  } catch (error) {
    pending.id = null;
    notice(error);
  }
  // It may already be delivered.
  if (!pending.id || chat.find(pending.id)) chat.pending = chat.pending.filter((other) => other !== pending);
  setDraft(chat, inLines(pending.draft, chat.draft));
  changed();
}

function sendText(chat, text) {
  const answered = chat.answers?.id;
  chat.answers = null;
  const start = answered ? `!re ${chat.key} ${answered}` : `!p ${chat.key}`;
  send(chat, { text, draft: text, reply_to: answered }, async () => (await ask(`${start} ${text}`)).id);
}

/** Runs a command as the terminal does. */
async function run(chat, typed) {
  try {
    const answer = await ask(chat.isGroup ? typed.replace(IN_GROUP, `$& ${chat.key}`) : typed);
    const { event, to, group } = answer;
    if (event === 'invite') invite(answer);
    else if (/sent|joined/.test(event)) open(to ? `@${to}` : `#${group}`);
    else if (!/help|notice|left|file$/.test(event)) notice({ text: 'Type this in the terminal to see the answer.' });
  } catch (error) {
    notice(error);
    setDraft(chat, inLines(typed, chat.draft));
  }
}

const inLines = (...texts) => texts.filter(Boolean).join('\n');

/** Changes what is typed and not sent. The browser remembers it, with what has not reached the node. */
function setDraft(chat, text) {
  chat.draft = text;
  if (chat === model.current) line.value = text;
  remember({ drafts: { ...recall().drafts, [chat.key]: inLines(...chat.pending.map(({ draft }) => draft), text) } });
}

async function sendFiles(files) {
  const chat = model.current;
  // One after the other, so that they arrive in this order.
  for (const file of [...files]) await send(chat, { text: file.name }, (report) => offer(chat, file, report));
}

function reply(message) {
  model.current.answers = message;
  changed();
  line.focus();
}

async function pick(id) {
  const chat = model.current;
  chat.picked = chat.picked === id ? null : id;
  draw();
  scrollToPicked('nearest');
  chat.isFollowed &&= below() < NEAR_END;
  if (!chat.picked || !chat.isGroup) return;
  // The node reports by itself only on the latest messages.
  const { members = [] } = await query(`!info ${id}`);
  members.forEach(({ name, state }) => handle({ event: 'progress', group: chat.name, id, by: name, state }));
}

$('#write').onsubmit = (event) => {
  event.preventDefault();
  const [chat, text] = [model.current, line.value.trim()];
  chat.firstNew = null;
  if (COMMAND.test(text)) run(chat, text);
  // `!!` stands for `!`.
  else if (text) sendText(chat, text.replace(/^([!/])\1/, '$1'));
  setDraft(chat, '');
  line.focus();
};
line.oninput = () => setDraft(model.current, line.value);
// A copied table is a text and an image.
line.onpaste = ({ clipboardData: copied }) => { if (!copied.getData('text')) sendFiles(copied.files); };
document.ondragover = (event) => event.preventDefault();
document.ondrop = (event) => {
  event.preventDefault();
  if (model.current) sendFiles(event.dataTransfer.files);
};
listen(model, { open, pick, reply, setDraft });
document.onvisibilitychange = changed;
window.onresize = draw;
log.onscroll = () => {
  const chat = model.current;
  if (!chat) return;
  const isFollowed = chat.isWhole.after && below() < NEAR_END;
  if (isFollowed !== chat.isFollowed) {
    chat.isFollowed = isFollowed;
    changed();
  }
  if (log.scrollTop < AHEAD) loadMore(chat, 'before');
  if (below() < AHEAD) loadMore(chat, 'after');
};
/** The file chooser. It is not in the document, so only this keeps it from the garbage collector. */
let chooser;
const actions = {
  latest: toEnd,
  back: () => document.body.classList.add('list'),
  join,
  search: () => search(show),
  invite: () => ask(`!invite ${model.current.key}`).then(invite).catch(notice),
  leave() {
    const { key } = model.current;
    if (confirm(`Leave ${key}? The messages that you have stay on this computer.`)) ask(`!e ${key}`).catch(notice);
  },
  attach() {
    chooser = make('input', { type: 'file', multiple: '', onchange: () => sendFiles(chooser.files) });
    chooser.click();
  },
  order: () => remember({ showsOrder: !recall().showsOrder }),
  notify: async () => remember({ notifies: !recall().notifies && (await Notification.requestPermission()) === 'granted' }),
};
for (const [id, act] of Object.entries(actions)) {
  $(`#${id}`).onclick = async () => {
    await act();
    changed();
  };
}

// --- what only an answer tells ---

let turn = 0;
setInterval(async () => {
  if (document.hidden || !isConnected) return;
  if (turn++ % 10 === 0) model.sorted('#').forEach(({ name }) => query(`!lm #${name}`));
  const chat = model.current;
  if (!chat?.isGroup) return;
  const { waiting = [] } = await query(`!why ${chat.key}`);
  // Most waits end within milliseconds. Only those that last are worth a row.
  chat.held = waiting.filter(({ id }) => chat.waited?.includes(id)).slice(0, 3);
  chat.waited = waiting.map(({ id }) => id);
  changed();
}, 500);

// A new address differs only behind the `#`.
window.onhashchange = () => location.reload();
if (location.hash) connect(location.hash.slice(1), { event: handle, open: () => close(({ kind }) => kind === 'link'), closed });
else closed(true);
