// The page: connects model and screen, and handles what the user does.

import { isAttended, notify, watch } from './attention.js';
import { askSpread, checkDelivery } from './delivery.js';
import { showDetails } from './details.js';
import { askToJoin, search } from './dialogs.js';
import { $, make, update } from './dom.js';
import { complain, hideDoor, showDenied, showDoor, showElsewhere, showKnocked, showRefused } from './door.js';
import { checkFiles } from './files.js';
import { drawIcons } from './icons.js';
import { showInvitation } from './invite.js';
import { listen } from './keys.js';
import { ask, connect, isBlocked, isConnected, query } from './link.js';
import { below, scrollToPicked, showHeld, showLog, summary } from './log.js';
import { plain } from './markup.js';
import { recall, remember, rememberFor } from './memory.js';
import { completeMentions, endCompletion } from './mentions.js';
import { Model, PART, counted } from './model.js';
import { nameOf, named, visitorMark } from './names.js';
import { close, notice } from './notices.js';
import { showOrder } from './order.js';
import { readersOfPrivate } from './privacy.js';
import { Reader, history } from './reading.js';
import { isScanned, scannedGroup } from './secrets.js';
import { applyTheme, showSettings } from './settings.js';
import { drawSheet, run } from './sheet.js';
import { badge, faceOf, showSidebar } from './sidebar.js';
import { isolated } from './words.js';
import { Writer } from './writing.js';

/** Pixels above and below the visible messages at which the page reads on. */
const AHEAD = 1000;
/** Pixels from the end within which the page follows new messages. */
const NEAR_END = 40;

const model = new Model();
const [line, log] = [$('#line'), $('#log')];
const narrow = matchMedia('(max-width: 680px)');
const CHOOSE = 'Choose a conversation, or join a group.';
let [drawing, pause] = [0, 0];

const isSeen = (chat) => chat === model.current && isAttended() && chat.isFollowed && !document.body.matches('.outside') && !(narrow.matches && document.body.matches('.list'));
const reader = new Reader(model, { changed, isSeen });
const writer = new Writer(model, { changed, toEnd, open, shut });

// --- events ---

function handle(event) {
  // A visitor who comes again is another user, with other messages.
  if (event.event === 'ready' && model.me && model.me !== event.user) return location.reload();
  const chat = model.apply(event);
  if (chat) arrived(chat, event);
  REACTIONS[event.event]?.(event);
  changed();
}

const REACTIONS = {
  /** Reads what happened before the page connected. The node also names its groups, in the same message. */
  ready({ user, users = [], visits }) {
    rememberFor(user, { changed: changedElsewhere, refused: forgets });
    applyTheme();
    hideDoor();
    // The node repeats those that still hold.
    close(({ standing }) => standing);
    // A visitor of several groups has lost this one.
    if (visits && model.current?.isGroup && !visits.includes(model.current.name)) shut(`Your visit to ${model.current.key} has ended`, CHOOSE);
    if (model.shut?.hasEnded) Object.assign(model.shut, { title: 'Welcome back', text: CHOOSE });
    setTimeout(start);
    reader.loadPrivate(users);
    query('!progress on');
  },
  joined({ group }) {
    reader.load(`#${group}`).then(checkMarks);
    query(`!lm #${group}`);
    if (model.shut?.hasEnded && model.shut.key === `#${group}`) open(`#${group}`);
    setTimeout(start);
  },
  view({ group, members, joined, left, cause }) {
    close(({ kind, user }) => /^(cut_off|waiting_for)$/.test(kind) && (joined.includes(user) || left.includes(user)));
    // A node that is left alone has one notice for that.
    for (const user of cause === 'suspected' && members.length > 1 ? left : []) {
      notice({ kind: 'cut_off', user, title: `${named(user)} is cut off.`, text: 'Messages follow when the connection is back.' });
    }
    query(`!lm #${group}`);
  },
  left({ group }) {
    // The user may be typing, and another conversation would get the rest.
    // A visitor's session also leaves when the host ends, and comes back by itself.
    if (model.current?.key === `#${group}` && !model.visitor) shut(`You have left #${group}`, CHOOSE, `#${group}`);
  },
  bye() {
    // A node leaves its groups when it ends, but not for good.
    if (model.shut?.key) Object.assign(model.shut, { title: 'Decury has ended', text: 'Its next start brings you back to your groups.', hasEnded: true });
  },
  message({ group }) {
    close((other) => other.kind === 'waiting_for' && other.group === group);
  },
  read({ group, with: user, id }) {
    const key = group ? `#${group}` : `@${user}`;
    if (recall(`seen ${key}`) === id || model.chats.get(key)?.isTelling) return;
    remember(`seen ${key}`, id);
    changedElsewhere(`seen ${key}`);
  },
  sent({ to }) {
    // A private message is not delivered here.
    if (to) reader.load(`@${to}`);
  },
  notice(event) {
    const { kind, user, group, display_name, seat } = event;
    if (kind === 'knock') {
      const choices = [['Admit', () => run(`!admit ${seat ?? user}`)], seat && ['Someone else', () => run(`!admit ${user}`)], ['Deny', () => run(`!deny ${user}`)]];
      const title = `${isolated(display_name)} wants to join`;
      explain(notify({ title, body: `#${group}`, key: `knock ${user}`, onclick: () => window.focus() }));
      const again = `#${group}, and has the name of your visitor @${seat}. Admit gives that seat back, with its groups and private messages. Someone else joins as @${user}.`;
      return notice({ ...event, title, text: seat ? again : `#${group} as @${user}.`, choices });
    }
    if (kind === 'visitor') return query(`!lm #${group}`);
    // A visitor's session sets the name from the door by itself.
    if (kind === 'nick' && !event.re) return;
    if (!/^(un)?blocked$/.test(kind)) return notice(event);
    // The node leaves a blocked user out of the history.
    model.chats.forEach(({ key }) => reader.load(key));
    notice({ kind: 'block', user, title: named(user), text: kind === 'blocked' ? 'is blocked.' : 'is no longer blocked.' });
  },
  over(event) {
    close(({ standing }) => standing === event.standing);
  },
  error(event) {
    if (!event.id && !event.re) notice(event);
  },
};

function start() {
  const last = recall('last');
  // On a phone, the list is a better start than any conversation.
  const first = model.visitor ? `#${scannedGroup() ?? model.visitor.group}` : narrow.matches ? null : model.sorted('#')[0]?.key;
  const isThere = last?.startsWith('@') || (!model.visitor && model.chats.get(last)?.members.length);
  if (!model.current && !model.shut) open(isThere ? last : first);
}

const OUTSIDE = { door: showDoor, knocked: showKnocked, error: complain };

function closed(end, reason) {
  // Without the node, the page knows nothing about the others.
  model.people.clear();
  model.nearby = { users: [], groups: [] };
  model.chats.forEach((chat) => { chat.held = []; });
  changed();
  if (!end) {
    if (isBlocked()) return notice({ kind: 'link', text: 'Decury answers, but its WebSocket does not get through. A proxy must pass WebSockets on, and --web-url must name this address.' });
    const isRemote = !model.isLocal || !model.me;
    const advice = /too many pages/.test(reason) ? 'Too many pages are open. Close one.' : isRemote ? `Is its computer on, and in your network?${isScanned ? ' If its address has changed, scan a new code.' : ''}` : 'Is it running?';
    return notice({ kind: 'link', text: `Connecting to Decury … ${advice}` });
  }
  close(() => true);
  if (end === 'denied') showDenied(Boolean(model.me));
  else if (end === 'elsewhere') showElsewhere(() => connect());
  else showRefused();
}

function arrived(chat, message) {
  if (!reader.arrived(chat, message) || (chat.isGroup && !message.mention)) return;
  const title = chat.isGroup ? `${named(message.from)} in ${chat.topic || chat.key}` : nameOf(message.from);
  const onclick = () => {
    window.focus();
    open(chat.key);
  };
  explain(notify({ title, body: plain(message), key: chat.key, onclick }));
}

// --- what the browser remembers, and what it cannot do ---

const showsOrder = () => recall('showsOrder') ?? false;

function changedElsewhere(name) {
  const [what, key] = name.split(' ');
  const chat = model.chats.get(key);
  if (what === 'theme') applyTheme();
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
  if (!model.me || document.body.matches('.outside')) return;
  const chat = model.current;
  if (chat && isSeen(chat)) reader.noteSeen(chat);
  watch(chat && isSeen(chat) ? chat.key : undefined);
  const unread = [...model.sorted('#'), ...model.sorted('@')].reduce((sum, { unread }) => sum + unread, 0);
  document.title = `${unread ? `(${counted(unread)}) ` : ''}${chat?.topic || chat?.key || 'Decury'}`;
  // A newcomer has nothing to choose from.
  if (!chat && !model.shut) document.body.classList.toggle('list', model.chats.size + model.nearby.groups.length > 0);
  const isOrderShown = Boolean(chat?.isGroup && showsOrder());
  document.body.classList.toggle('order', isOrderShown);
  showSidebar(model, open, enter);
  drawSheet();
  $('header').hidden = false;
  $('#write').hidden = !chat && !model.shut;
  $('#chat').classList.toggle('group', Boolean(chat?.isGroup));
  const elsewhere = unread - (chat?.unread ?? 0);
  update($('#elsewhere'), elsewhere > 0 ? [[elsewhere, () => badge(elsewhere)]] : []);
  update($('#face'), chat ? [[chat.key + chat.title, () => faceOf(chat)]] : []);
  $('#title').textContent = chat?.title ?? 'Decury';
  $('#subtitle').textContent = chat ? about(chat) : '';
  $('#details').hidden = !chat;
  $('#order').hidden = !chat?.isGroup;
  $('#invite').hidden = !chat?.isGroup || Boolean(model.visitor);
  line.placeholder = chat ? 'Message' : 'A command, such as !j lobby';
  line.setAttribute('aria-label', chat ? `Message ${chat.isGroup ? chat.key : chat.title}` : 'Command');
  showContext(chat);
  $('#order').setAttribute('aria-pressed', isOrderShown);
  if (isOrderShown) showOrder(chat, pick);
  $('#latest').hidden = !chat || chat.isFollowed;
  showHeld(chat);
  // The log comes last, because it gets the room that is left.
  showLog(model, { writeTo, pick, reply, edit }, welcome(chat));
  pause = 3 * (performance.now() - began);
}

/** Shows the message that the line answers or changes. */
function showContext(chat) {
  const message = chat?.edits ?? chat?.answers;
  $('#context').hidden = !message;
  if (!message) return;
  $('#context q').replaceChildren(make('b', {}, chat.edits ? 'Edit message' : `Reply to ${named(message.from)}`), make('bdi', {}, summary(message)));
  $('#drop-context').setAttribute('aria-label', chat.edits ? 'Cancel the edit' : 'Cancel the reply');
}

/** Says who reads along. */
function about({ isGroup, isOpen, isPending, name, members }) {
  if (!isConnected()) return 'not connected';
  if (!isGroup && model.blocked.has(name)) return 'private · blocked';
  if (!isGroup) return name.includes('~') ? `private · has another key than the ${name.split('~')[0]} you know` : ['private', visitorMark(name)].filter(Boolean).join(' · ');
  if (!members.length) return model.visitor ? 'joining …' : 'you are not in this group';
  return `${isPending ? 'invitation pending' : [...members].sort().map(named).join(', ')} · ${isOpen ? 'open to all' : 'by invitation'}`;
}

const empty = (title, text, button, onclick) => [
  title + text,
  () => make('div', { class: 'empty' }, make('h2', {}, title), make('p', {}, text), button && make('button', { class: 'main', onclick }, button)),
];

function welcome(chat) {
  if (model.visitor && (!chat || (chat.isGroup && chat.members.length < 2))) {
    return model.shut ? empty(model.shut.title, 'Choose a conversation.') : empty('Joining the group …', 'The conversation appears here by itself.');
  }
  if (model.shut) return empty(model.shut.title, model.shut.text, 'Join or start a group', join);
  if (!chat) {
    const text = 'Talk with friends directly, from computer to computer. Start a group and invite them, or paste an invitation.';
    return empty(`Welcome, ${named(model.me)}`, text, 'Join or start a group', join);
  }
  if (!chat.isGroup) return empty(`You and ${named(chat.name)}`, model.visitor ? `Other members cannot read this, but the computer of ${named(model.visitor.host)} can.` : readersOfPrivate(chat.name));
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
  endCompletion();
  writer.showDraft();
  draw();
  checkMarks();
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
  writer.edit(model.current, null);
  model.current.answers = message;
  changed();
  line.focus();
}

function edit(message) {
  writer.edit(model.current, message);
  line.focus();
}

async function pick(id) {
  const chat = model.current;
  chat.picked = chat.picked === id ? null : id;
  draw();
  scrollToPicked('nearest');
  chat.isFollowed &&= below() < NEAR_END;
  // The node reports by itself only on the latest messages.
  if (chat.isGroup && chat.find(chat.picked)) askSpread(chat, chat.find(id)).then(changed);
}

let isChecking = false;
async function checkMarks() {
  if (isChecking || !isConnected() || !model.current?.members.length) return;
  isChecking = true;
  await checkDelivery(model.current, model.me);
  isChecking = false;
  changed();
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
completeMentions(() => model.current?.members.filter((name) => name !== model.me) ?? []);
// A press on Send must leave a phone's keyboard open.
$('#send').onmousedown = () => false;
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
  invite() {
    const { key } = model.current;
    return ask(`!invite ${key}`).then((invitation) => showInvitation(invitation, key), notice);
  },
  settings: () => showSettings(model),
  details: () => model.current && showDetails(model, model.current, { open, search: actions.search, invite: actions.invite, order: () => $('#order').click() }),
  heading: () => actions.details(),
  'drop-context': () => reply(null),
  'hide-order': () => remember('showsOrder', false),
  attach() {
    chooser = make('input', { type: 'file', multiple: '', onchange: () => writer.sendFiles(chooser.files) });
    chooser.click();
  },
  order: () => remember('showsOrder', !showsOrder()),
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
  if (turn % 4 === 2) checkMarks();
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
drawIcons();
const connected = () => close(({ kind }) => kind === 'link');
connect({
  event: handle,
  outside(event) {
    connected();
    OUTSIDE[event.event]?.(event);
  },
  open: connected,
  closed,
});
