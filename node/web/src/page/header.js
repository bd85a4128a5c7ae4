// What describes the open conversation: the bar above it, the tab's title, and the words in an empty log.

import { isDoubtful, openQuestions } from './advice.js';
import { showDetails } from './details.js';
import { $, make, setText, update } from './dom.js';
import { askForNewGroup, askToJoin } from './groups.js';
import { invite } from './invite.js';
import { joined, t, tn } from './language.js';
import { isConnected } from './link.js';
import { ORDER_NAMES, faceOf, named, titleOf, titled, visitorMark } from './names.js';
import { readersOfPrivate } from './privacy.js';
import { awayFrom, conversationOf, groupOf, isFormer, isGroup, me, personOf, scene, shown } from './scene.js';
import { showSettings } from './settings.js';
import { badge, counted, reach } from './sidebar.js';
import { seek, view } from './view.js';
import { listed } from './words.js';

/** @import { Item } from './sheet.js' */

export function drawHeader() {
  const { chat } = view;
  let all = 0;
  let elsewhere = 0;
  for (const conversation of scene.conversations.filter(({ is_muted: isMuted }) => !isMuted)) {
    all += conversation.unread.count;
    if (conversation.chat !== chat) elsewhere += conversation.unread.count;
  }
  document.title = `${all ? `(${counted(all)}) ` : ''}${chat ? titled(chat) : 'Decury'}`;
  $('header').hidden = false;
  update($('#elsewhere'), badge(elsewhere));
  update($('#face'), chat ? [[chat + titleOf(chat), () => faceOf(chat)]] : []);
  setText($('#title'), chat ? titleOf(chat) : 'Decury');
  setText($('#subtitle'), chat && readersOf(chat));
  $('#details').hidden = !chat;
  drawPinned(chat);
  $('#questions').hidden = !chat || !openQuestions(chat).length;
  $('#invite').hidden = !isGroup(chat) || isFormer(chat) || Boolean(me.host);
}

/** @param {string} chat */
function drawPinned(chat) {
  const { key, said } = conversationOf(chat)?.pinned ?? {};
  $('#pinned').hidden = !said;
  if (!key || !said) return;
  setText($('#pinned b'), t('{name} pinned:', { name: named(said[0]) }));
  setText($('#pinned bdi'), said[1]);
  $('#pinned').onclick = () => seek(key, 'start');
}

/** @param {string} chat */
function readersOf(chat) {
  if (!isConnected()) return t('not connected');
  if (!isGroup(chat)) {
    const user = chat.slice(1);
    if (personOf(user)?.is_blocked) return listed([t('private'), t('blocked')]);
    if (personOf(user)?.is_former_visitor) return listed([t('private'), t('no longer a visitor')]);
    if (isFormer(chat)) return listed([t('private'), t('from before you accepted this key')]);
    if (isDoubtful(user)) return listed([t('private'), t('may not be the person you know')]);
    return listed([t('private'), reach(personOf(user), false), visitorMark(user)]);
  }
  const group = groupOf(chat);
  if (!group?.members.length) return isJoining(chat) ? t('joining …') : t('you are not in this group');
  const access = group.is_secret ? t('by invitation') : t('open to all');
  if (group.membership === 'invited') return listed([t('invitation pending'), access]);
  if (group.waits_for_room) return listed([t('waiting for room'), access]);
  const order = group.order !== 'causal' && ORDER_NAMES[group.order];
  const silent = scene.notices.flatMap((notice) => (notice.kind === 'peer_suspected' && notice.chat === chat ? notice.user ?? [] : []));
  return listed([joined([...group.members].sort().map(named)), silentInWords(silent), awayInWords(awayFrom(group)), access, order]);
}

/** @param {string[]} users */
function silentInWords(users) {
  if (users.length === 1) return t('{name} is not responding', { name: named(users[0]) });
  return users.length > 1 && tn(['{count} is not responding', '{count} are not responding'], users.length);
}

/** @param {string[]} users */
function awayInWords(users) {
  if (users.length === 1) return t('{name} is away', { name: named(users[0]) });
  return users.length > 1 && tn(['{count} is away', '{count} are away'], users.length);
}

/** @param {string} chat */
const isJoining = (chat) => Boolean(me.host) || !shown() || groupOf(chat)?.membership === 'joining';

/** @type {(title: string, text: string, ...buttons: [words: string, onclick: () => unknown][]) => Item} */
const empty = (title, text, ...buttons) => [title + text, () => make(
  'div',
  { class: 'empty' },
  make('h2', {}, title),
  make('p', {}, text),
  ...buttons.map(([words, onclick], index) => make('button', { class: index ? 'quiet' : 'main', onclick }, words)),
)];

/** @type {[string, () => unknown][]} */
const BEGINNINGS = [[t('New group'), askForNewGroup], [t('Join a group'), askToJoin]];

/** Returns what the log shows in place of messages. */
export function welcome() {
  const { chat, reason } = view;
  const group = groupOf(chat);
  if (reason) return me.host ? empty(reason.title, t('Choose a conversation.')) : empty(reason.title, reason.text, ...BEGINNINGS);
  if (!chat) {
    const text = t('Talk with friends directly, from computer to computer. Start a group and invite them, or join theirs.');
    return empty(t('Welcome, {name}', { name: named(me.user) }), text, ...BEGINNINGS);
  }
  if (!isGroup(chat)) {
    const readers = me.host ? t('Other members cannot read this, but the computer of {host} can.', { host: named(me.host) }) : readersOfPrivate(chat.slice(1));
    return empty(t('You and {name}', { name: named(chat.slice(1)) }), readers);
  }
  if (group && group.members.length > 1) return empty(t('This is {group}', { group: titled(chat) }), t('Say hello.'));
  if (isJoining(chat)) return empty(t('Joining the group …'), t('The conversation appears here by itself.'));
  if (!group?.members.length) return empty(t('You are not in {group}', { group: titled(chat) }), t('Join it to read and write here.'), BEGINNINGS[1]);
  if (group.membership === 'invited') return empty(t('Your invitation is pending'), t('No member has answered yet, and Decury keeps trying. What you write reaches them when one does. If someone was removed since, you need a new invitation.'));
  if (group.waits_for_room) return empty(t('The group is full'), t('You get in automatically when one of its ten connected members goes.'));
  return empty(t('No one else is here'), t('Invite your friends, or write something for them to find.'), [t('Invite'), () => invite(view.chat)]);
}

$('#new-group').onclick = askForNewGroup;
$('#join').onclick = askToJoin;
$('#settings').onclick = showSettings;
$('#invite').onclick = () => invite(view.chat);
$('#details').onclick = () => showDetails(view.chat);
$('#questions').onclick = () => showDetails(view.chat);
$('#heading').onclick = () => view.chat && getSelection()?.isCollapsed && showDetails(view.chat);
