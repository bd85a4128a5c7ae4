// The page: connects model and screen, and handles what the user does.

import { isAttended, notifications, notify, switchNotifications, watch } from './attention.js';
import { askToJoin, invite, search } from './dialogs.js';
import { $, make } from './dom.js';
import { checkFiles } from './files.js';
import { listen } from './keys.js';
import { ask, connect, isConnected, query } from './link.js';
import { below, scrollToPicked, showHeld, showLog } from './log.js';
import { plain } from './markup.js';
import { recall, remember, rememberFor } from './memory.js';
import { Model, PART, counted } from './model.js';
import { close, notice } from './notices.js';
import { showOrder } from './order.js';
import { Reader, history } from './reading.js';
import { showSidebar } from './sidebar.js';
import { Writer } from './writing.js';

/** Pixels above and below the visible messages at which the page reads on. */
const AHEAD = 1000;
/** Pixels from the end within which the page follows new messages. */
const NEAR_END = 40;

const model = new Model();
const [line, log] = [$('#line'), $('#log')];
const narrow = matchMedia('(max-width: 680px)');
const wide = matchMedia('(min-width: 1101px)');
const CHOOSE = 'Choose a conversation, or join a group.';
let [drawing, pause] = [0, 0];

const isSeen = (chat) => chat === model.current && isAttended() && chat.isFollowed && !(narrow.matches && document.body.matches('.list'));
const reader = new Reader(model, { changed, isSeen });
const writer = new Writer(model, { changed, toEnd, open, shut });

// --- events ---

function handle(event) {
  const chat = model.apply(event);
  if (chat) arrived(chat, event);
  REACTIONS[event.event]?.(event);
  changed();
}

const REACTIONS = {
  /** Reads what happened before the page connected. The node also names its groups, in the same message. */
  ready({ user, users = [] }) {
    rememberFor(user, { changed: changedElsewhere, refused: forgets });
    // The node repeats those that still hold.
    close(({ standing }) => standing);
    if (model.shut?.hasEnded) Object.assign(model.shut, { title: 'Welcome back', text: CHOOSE });
    setTimeout(start);
    reader.loadPrivate(users);
    query('!progress on');
  },
  joined({ group }) {
    reader.load(`#${group}`);
    query(`!lm #${group}`);
    if (model.shut?.hasEnded && model.shut.key === `#${group}`) open(`#${group}`);
    setTimeout(start);
  },
  view({ group, members, joined, left, cause }) {
    close(({ kind, user }) => /^(cut_off|waiting_for)$/.test(kind) && (joined.includes(user) || left.includes(user)));
    // A node that is left alone has one notice for that.
    for (const user of cause === 'suspected' && members.length > 1 ? left : []) {
      notice({ kind: 'cut_off', user, title: `${user} is cut off.`, text: 'Messages follow when the connection is back.' });
    }
    query(`!lm #${group}`);
  },
  left({ group }) {
    // The user may be typing, and another conversation would get the rest.
    if (model.current?.key === `#${group}`) shut(`You have left #${group}`, CHOOSE, `#${group}`);
  },
  bye() {
    // A node leaves its groups when it ends, but not for good.
    if (model.shut?.key) Object.assign(model.shut, { title: 'Decury has ended', text: 'Its next start brings you back to your groups.', hasEnded: true });
  },
  message({ group }) {
    close((other) => other.kind === 'waiting_for' && other.group === group);
  },
  sent({ to }) {
    // A private message is not delivered here.
    if (to) reader.load(`@${to}`);
  },
  notice,
  over(event) {
    close(({ standing }) => standing === event.standing);
  },
  help: notice,
  error(event) {
    if (!event.id && !event.re) notice(event);
  },
};

function start() {
  const last = recall('last');
  // On a phone, the list is a better start than any conversation.
  const first = narrow.matches ? null : model.sorted('#')[0]?.key;
  const isThere = last?.startsWith('@') || model.chats.get(last)?.members.length;
  if (!model.current && !model.shut) open(isThere ? last : first);
}

function closed(isRefused, reason) {
  // Without the node, the page knows nothing about the others.
  model.people.clear();
  model.nearby = { users: [], groups: [] };
  model.chats.forEach((chat) => { chat.held = []; });
  changed();
  const advice = /too many pages/.test(reason) ? 'Too many pages are open. Close one.' : 'Is it running?';
  if (!isRefused) return notice({ kind: 'link', text: `Connecting to Decury … ${advice}` });
  // Nothing is drawn without a name.
  model.me = '';
  $('main').replaceChildren($('h1'), empty('Open this page at its new address', 'Decury prints it in the terminal when it starts. Unsent text waits there.')[1]());
}

function arrived(chat, message) {
  if (!reader.arrived(chat, message) || (chat.isGroup && !message.mention)) return;
  const title = chat.isGroup ? `${message.from} in ${chat.key}` : message.from;
  const onclick = () => {
    window.focus();
    open(chat.key);
  };
  explain(notify({ title, body: plain(message), key: chat.key, onclick }));
}

// --- what the browser remembers, and what it cannot do ---

const showsOrder = () => recall('showsOrder') ?? wide.matches;

function changedElsewhere(name) {
  const [what, key] = name.split(' ');
  const chat = model.chats.get(key);
  if (chat && what === 'seen') reader.seenElsewhere(chat);
  if (chat && what === 'draft') writer.typedElsewhere(chat);
  changed();
}

function explain(text) {
  if (text) notice({ kind: 'browser', user: text, text });
}

function forgets() {
  explain('The browser stores nothing for this page, perhaps because cookies are blocked. Drafts and what you have read are forgotten when it closes.');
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
  if (chat && isSeen(chat)) reader.noteSeen(chat);
  watch(chat && isSeen(chat) ? chat.key : undefined);
  const unread = [...model.sorted('#'), ...model.sorted('@')].reduce((sum, { unread }) => sum + unread, 0);
  document.title = `${unread ? `(${counted(unread)}) ` : ''}${chat?.key ?? 'Decury'}`;
  // A newcomer has nothing to choose from.
  if (!chat && !model.shut) document.body.classList.toggle('list', model.chats.size + model.nearby.groups.length > 0);
  showSidebar(model, open, enter);
  $('#notify').textContent = `Notifications: ${notifications()}`;
  $('header').hidden = $('#write').hidden = !chat && !model.shut;
  $('#title').textContent = chat?.title ?? 'Decury';
  $('header > span').textContent = chat ? about(chat) : '';
  $('#invite').hidden = $('#leave').hidden = $('#order').hidden = !chat?.isGroup;
  line.placeholder = !chat ? 'A command, such as !j lobby' : chat.answers ? `Reply to ${chat.answers.from}` : `Message ${chat.isGroup ? chat.key : chat.name}`;
  const isOrderShown = Boolean(chat?.isGroup && showsOrder());
  document.body.classList.toggle('order', isOrderShown);
  $('#order').setAttribute('aria-pressed', isOrderShown);
  if (isOrderShown) showOrder(chat, pick);
  $('#latest').hidden = !chat || chat.isFollowed;
  showHeld(chat);
  // The log comes last, because it gets the room that is left.
  showLog(model, { writeTo, pick, reply }, welcome(chat));
  pause = 3 * (performance.now() - began);
}

/** Says who reads along. */
function about({ isGroup, isOpen, isPending, name, members, order }) {
  if (!isConnected()) return 'not connected';
  if (!isGroup) return name.includes('~') ? `private · has another key than the ${name.split('~')[0]} you know` : 'private';
  if (!members.length) return 'you are not in this group';
  return `${isPending ? 'invitation pending' : [...members].sort().join(', ')} · ${isOpen ? 'open to all' : 'by invitation'} · ${order} order`;
}

const empty = (title, text, button, onclick) => [
  title + text,
  () => make('div', { class: 'empty' }, make('h2', {}, title), make('p', {}, text), button && make('button', { class: 'main', onclick }, button)),
];

function welcome(chat) {
  if (model.shut) return empty(model.shut.title, model.shut.text, 'Join or start a group', join);
  if (!chat) {
    const text = 'Talk with friends directly, from computer to computer. Start a group and invite them, or paste an invitation.';
    return empty(`Welcome, ${model.me}`, text, 'Join or start a group', join);
  }
  if (!chat.isGroup) return empty(`You and ${chat.name}`, 'This conversation is private.');
  if (!chat.members.length) return empty(`You are not in ${chat.key}`, 'Join it to read and write here.', 'Join or start a group', join);
  if (chat.isPending) return empty('Your invitation is pending', 'No member has answered yet, and Decury keeps trying. What you write reaches them when one does.');
  const access = `${chat.isOpen ? 'Anyone who reaches a member can join' : 'Only people with an invitation can join'}, and new members see recent messages.`;
  if (chat.members.length > 1) return empty(`This is ${chat.title}`, `Say hello. ${access}`);
  return empty('No one else is in reach', access, 'Invite', actions.invite);
}

// --- what the user does ---

const join = () => askToJoin(model, open);
const enter = (name) => ask(`!j ${name}`).then(({ group }) => open(`#${group}`), notice);

function open(key) {
  if (model.current) model.current.firstNew = null;
  const chat = key ? model.chat(key) : null;
  model.current = chat;
  document.body.classList.remove('list');
  if (chat) {
    model.shut = null;
    remember('last', key);
    toEnd();
  }
  writer.showDraft();
  draw();
  if (!narrow.matches) line.focus();
}

/** Closes the conversation without opening another one, so that no text reaches a group that the user did not mean. */
function shut(title, text, key) {
  model.shut = { title, text, key };
  open(null);
}

function toEnd() {
  const chat = model.current;
  chat.isFollowed = true;
  if (!chat.isWhole.after) [chat.messages, chat.isWhole] = [[], { before: false, after: true }];
  if (!chat.messages.length || !chat.isCounted) reader.load(chat.key);
  changed();
}

const writeTo = (name) => { if (name !== model.me) open(`@${name}`); };

/** Shows a message, with what was said before and after it. */
async function show(key, message) {
  open(key);
  const chat = model.current;
  if (!chat.find(message.id)) {
    const [before, after] = await Promise.all(['before', 'after'].map((part) => history(key, `${part} ${message.id}`)));
    chat.messages = [...(before ?? []), message, ...(after ?? [])];
    chat.isWhole = { before: before?.length < PART, after: after?.length < PART };
  }
  [chat.picked, chat.isFollowed] = [message.id, false];
  draw();
  scrollToPicked('center');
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

// Dragged text is left to the browser, which puts it into the line.
const isForLine = ({ target, dataTransfer }) => target === line && !dataTransfer.types.includes('Files');
document.ondragover = (event) => { if (!isForLine(event)) event.preventDefault(); };
document.ondrop = (event) => {
  if (isForLine(event)) return;
  event.preventDefault();
  writer.sendTransferred(event.dataTransfer);
};
listen(model, { open, pick, reply, setDraft: (chat, text) => writer.setDraft(chat, text) });
document.onvisibilitychange = window.onblur = draw;
window.onfocus = () => {
  changed();
  checkFiles(model).then(changed);
};
window.onpagehide = () => watch(undefined);
window.onresize = draw;
log.onscroll = () => {
  const chat = model.current;
  if (!chat) return;
  const isFollowed = chat.isWhole.after && below() < NEAR_END;
  if (isFollowed !== chat.isFollowed) {
    chat.isFollowed = isFollowed;
    changed();
  }
  if (log.scrollTop < AHEAD) reader.loadMore(chat, 'before');
  if (below() < AHEAD) reader.loadMore(chat, 'after');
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
    chooser = make('input', { type: 'file', multiple: '', onchange: () => writer.sendFiles(chooser.files) });
    chooser.click();
  },
  order: () => remember('showsOrder', !showsOrder()),
  notify: async () => explain(await switchNotifications()),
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
  if (document.hidden) return;
  // The day may have changed.
  if (++turn % 4 === 0) changed();
  if (!isConnected()) return;
  if (turn % 4 === 1) checkFiles(model).then(changed);
  if (turn % 10 === 1) model.sorted('#').forEach(({ name }) => query(`!lm #${name}`));
  const chat = model.current;
  if (!chat?.members.length) return;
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
