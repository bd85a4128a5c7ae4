// The details of a conversation: its title and members, and what can be done about them.

import { openQuestions } from './advice.js';
import { compareCodes } from './computers.js';
import { search } from './dialogs.js';
import { $, make } from './dom.js';
import { exportChat } from './download.js';
import { canInvite, invite, inviteButton } from './invite.js';
import { ask } from './link.js';
import { avatar, nameOf, named, titleOf, visitorMark } from './names.js';
import { toggleOrder } from './order.js';
import { READERS_THROUGH_VISITORS, readersOfVisitor } from './privacy.js';
import { groupOf, isFormer, isGroup, me, personOf, scene } from './scene.js';
import { notifications } from './settings.js';
import { action, actions, afterClosing, command, confirmFirst, field, heading, paragraph, report, run, showSheet, table } from './sheet.js';
import { reach } from './sidebar.js';
import { open } from './view.js';

/** @import { Notice } from './notices.js' */
/** @import { Item, MaybeItem } from './sheet.js' */

/** @param {string} user */
const isOwnVisitor = (user) => personOf(user)?.host === me.user;

/** @param {string} chat */
export function showDetails(chat) {
  const isMember = () => Boolean(groupOf(chat)?.members.length);
  showSheet(titleOf(chat), () => [
    ...openQuestions(chat).flatMap(question),
    ...(isGroup(chat) ? aboutGroup(chat) : [paragraph(chat, 'soft'), ...invitations(chat.slice(1))]),
    !isFormer(chat) && notifications(chat),
    actions(['Search', afterClosing(search)], ['Export as text', () => exportChat(chat, 'text')], isMember() && ['Advanced', () => showAdvanced(chat)]),
    !isGroup(chat) && !me.host && action('Compare codes', () => compareCodes(chat.slice(1))),
    isGroup(chat) ? isMember() && action('Leave', () => leave(chat), 'danger') : blocking(chat.slice(1)),
    Boolean(me.host) && paragraph(readersOfVisitor(named(me.host)), 'soft'),
  ]);
}

/** @type {(question: Pick<Notice, 'text' | 'choices'>) => Item[]} */
function question({ text, choices = [] }) {
  // Several questions may have buttons with the same words.
  const [, makeButtons] = actions(...choices);
  return [paragraph(text), [`answers ${text}`, makeButtons]];
}

/** @type {(chat: string) => MaybeItem[]} */
function aboutGroup(chat) {
  const group = groupOf(chat);
  if (!group?.members.length) return [];
  const away = [...new Set([...group.away.map(([user]) => user), ...group.absent])].filter((user) => !group.members.includes(user)).sort();
  return [
    field('Title', { value: group.title ?? '', placeholder: chat.slice(1) }, (title) => command(`!topic ${title}`, chat)),
    heading(`${group.members.length} of 10 members · ${group.is_secret ? 'by invitation' : 'open to all'}`),
    ...[...group.members].sort().map((user) => member(chat, user)),
    away.length > 0 && heading('Away'),
    ...away.map((user) => member(chat, user)),
    !me.host && group.members.some(visitorMark) && paragraph(READERS_THROUGH_VISITORS, 'soft'),
    !me.host && action('Invite', () => invite(chat)),
  ];
}

/** @type {(user: string) => Item[]} */
function invitations(user) {
  const person = personOf(user);
  const groups = scene.conversations.filter(({ chat }) => person && canInvite(chat, person));
  return groups.map(({ chat }) => [`invite ${chat}`, () => {
    const name = make('span', { class: 'entry' }, make('bdi', {}, titleOf(chat)));
    return make('div', { class: 'row' }, name, inviteButton(chat, user));
  }]);
}

/** @param {string} chat */
function showAdvanced(chat) {
  const others = () => groupOf(chat)?.members.filter((user) => user !== me.user).sort() ?? [];
  const takeover = {
    title: 'Continue this group as yours?',
    text: 'Do this if its founder is gone, or to close an open group. Each member is asked to follow you, and then only you can remove people.',
    yes: 'Continue as mine',
  };
  showSheet('Advanced', () => [
    table([['Name in commands', chat], ['Order', groupOf(chat)?.order ?? ''], ...others().map((user) => [`Way to ${named(user)}`, reach(personOf(user), true)])]),
    action('Order of messages', afterClosing(toggleOrder)),
    !me.host && action('Continue as my group', () => confirmFirst(takeover, () => command('!secret', chat))),
  ]);
}

/** @type {(chat: string, user: string) => Item} */
function member(chat, user) {
  const isMe = user === me.user;
  const about = [`@${user}`, isMe && 'you', isOwnVisitor(user) ? 'your visitor' : visitorMark(user), personOf(user)?.is_blocked && 'blocked'].filter(Boolean).join(' · ');
  const create = () => make(
    isMe ? 'div' : 'button',
    { class: 'entry', onclick: isMe ? null : () => showPerson(chat, user) },
    avatar(user),
    make('span', { class: 'lines' }, make('bdi', {}, nameOf(user)), make('small', {}, about)),
    make('small', { class: 'reach' }),
  );
  return [`member ${about} ${nameOf(user)}`, create, (element) => $('.reach', element).replaceChildren(absence(chat, user) ?? reach(personOf(user), false))];
}

/** @type {(chat: string, user: string) => string | undefined} */
function absence(chat, user) {
  const [, seen] = groupOf(chat)?.away.find(([away]) => away === user) ?? [];
  if (seen === undefined) return undefined;
  const then = new Date(seen / 1000);
  const isToday = then.toDateString() === new Date().toDateString();
  return `away since ${then.toLocaleString(undefined, isToday ? { timeStyle: 'short' } : { dateStyle: 'medium' })}`;
}

/**
 * Shows what can be done about a member of a group.
 * @type {(chat: string, user: string) => void}
 */
function showPerson(chat, user) {
  const sendAway = { title: `Send ${named(user)} away?`, text: 'The visit ends in all your groups, and this computer deletes the visitor’s data.', yes: 'Send away' };
  const removal = { title: `Remove ${named(user)}?`, text: 'This person gets no more messages of the group, and earlier invitations stop working.', yes: 'Remove' };
  const appointment = { title: `Make ${named(user)} an admin?`, text: 'An admin can remove other members. Only a removal takes that back.', yes: 'Make admin' };
  showSheet(nameOf(user), () => [
    paragraph(`@${user}`, 'soft'),
    action('Message', afterClosing(() => open(`@${user}`)), 'main'),
    !me.host && !visitorMark(user) && actions(
      ['Compare codes', () => compareCodes(user)],
      Boolean(groupOf(chat)?.is_secret) && ['Make admin', () => confirmFirst(appointment, () => run(`!admin ${user} ${chat}`))],
    ),
    blocking(user),
    isOwnVisitor(user) && action('Send away', () => confirmFirst(sendAway, () => run(`!deny ${user}`)), 'danger'),
    !isOwnVisitor(user) && !me.host && action('Remove from the group', () => confirmFirst(removal, () => remove(chat, user)), 'danger'),
  ]);
}

/** @param {string} user */
function blocking(user) {
  if (personOf(user)?.is_blocked) return action('Unblock', () => run(`!unblock ${user}`));
  const text = 'You will see no messages or files from this person, who is not told, and still reads your groups.';
  return action('Block', () => confirmFirst({ title: `Block ${named(user)}?`, text, yes: 'Block' }, () => run(`!block ${user}`)), 'danger');
}

/**
 * @param {string} chat
 * @param {string} user
 */
function remove(chat, user) {
  return ask(`!remove ${user} ${chat}`).catch((error) => {
    if (error.code !== 'not_secret') return report(error);
    const why = groupOf(chat)?.is_secret ? 'This group has no known founder' : 'Anyone can join this group under a new name';
    const text = `${why}, so no one can be removed. You can continue it as a secret group of yours: all members get an invitation, except ${named(user)}.`;
    confirmFirst({ title: `Make ${groupOf(chat)?.title ?? chat} secret?`, text, yes: 'Make it secret' }, () => command(`!secret ${user}`, chat));
  });
}

/** @param {string} chat */
function leave(chat) {
  const visitors = groupOf(chat)?.members.some(isOwnVisitor) ? ' Your visitors leave with you.' : '';
  const back = groupOf(chat)?.is_secret ? ' To come back, you need a new invitation.' : '';
  const text = me.host ? 'Your visit to this group ends. With your last group, your copy of the messages is deleted.' : `The messages that you have stay on this computer.${back}${visitors}`;
  confirmFirst({ title: `Leave ${titleOf(chat)}?`, text, yes: 'Leave' }, () => command(`!e ${chat}`));
}
