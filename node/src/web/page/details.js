// The details of a conversation: its title and members, and what can be done about them.

import { make } from './dom.js';
import { exportChat } from './download.js';
import { ask } from './link.js';
import { avatar, hosts, nameOf, named, visitorMark } from './names.js';
import { notice } from './notices.js';
import { READERS_THROUGH_VISITORS, readersOfVisitor } from './privacy.js';
import { action, closeSheet, command, confirmFirst, field, heading, paragraph, run, showSheet } from './sheet.js';
import { reach } from './sidebar.js';

/** @import { Chat, Model } from './model.js' */
/** @import { Item, MaybeItem } from './sheet.js' */
/** @typedef {{ open: (key: string) => void, search: () => void, invite: () => void, order: () => void }} Screen */

/** @type {(model: Model, group: string) => string[]} */
const ownVisitors = (model, group) => model.visitors.filter((one) => one.group === group).map(({ user }) => user);

/** @param {() => void} act */
const outside = (act) => () => {
  closeSheet();
  act();
};

/**
 * @param {Model} model
 * @param {Chat} chat
 * @param {Screen} screen
 */
export function showDetails(model, chat, screen) {
  showSheet(chat.isGroup ? chat.key : nameOf(chat.name), () => [
    ...(chat.isGroup ? aboutGroup(model, chat, screen) : [paragraph(`@${chat.name}`, 'soft')]),
    action('Search', outside(screen.search)),
    chat.isGroup && action('Order of messages', outside(screen.order)),
    action('Export as text', () => exportChat(chat.key, 'text')),
    chat.isGroup ? chat.members.length > 0 && action('Leave', () => leave(model, chat), 'danger') : blocking(model, chat.name),
    model.visitor && paragraph(readersOfVisitor(named(model.visitor.host)), 'soft'),
  ]);
}

/**
 * @param {Model} model
 * @param {Chat} chat
 * @param {Screen} screen
 * @returns {MaybeItem[]}
 */
function aboutGroup(model, chat, screen) {
  if (!chat.members.length) return [];
  const away = ownVisitors(model, chat.name);
  return [
    field('Title', { value: chat.topic, placeholder: chat.name }, (title) => command(`!topic ${title}`, chat.key)),
    heading(`${chat.members.length} of 10 members · ${chat.isOpen ? 'open to all' : 'by invitation'} · ${chat.order} order`),
    ...[...new Set([...chat.members, ...away, ...chat.absent])].sort().map((user) => member(model, chat, user, screen)),
    !model.visitor && chat.members.some((user) => hosts.has(user)) && paragraph(READERS_THROUGH_VISITORS, 'soft'),
    !model.visitor && action('Invite', screen.invite),
  ];
}

/**
 * @param {Model} model
 * @param {Chat} chat
 * @param {string} user
 * @param {Screen} screen
 * @returns {Item}
 */
function member(model, chat, user, screen) {
  const isMe = user === model.me;
  const about = [`@${user}`, isMe && 'you', ownVisitors(model, chat.name).includes(user) ? 'your visitor' : visitorMark(user), model.blocked.has(user) && 'blocked'].filter(Boolean).join(' · ');
  const key = `member ${about} ${nameOf(user)}`;
  const how = model.people.get(user);
  // The button must stay while its figure changes.
  document.querySelector(`[data-reach="${CSS.escape(user)}"]`)?.replaceChildren(how ? reach(how, true) : '');
  return [key, () => make(
    isMe ? 'div' : 'button',
    { class: 'entry', onclick: isMe ? null : () => showPerson(model, chat, user, screen) },
    avatar(user),
    make('span', { class: 'lines' }, make('bdi', {}, nameOf(user)), make('small', {}, about)),
    make('small', { 'data-reach': user }, how && reach(how, true)),
  )];
}

/**
 * Shows what can be done about a member of a group.
 * @param {Model} model
 * @param {Chat} chat
 * @param {string} user
 * @param {Pick<Screen, 'open'>} screen
 */
function showPerson(model, chat, user, { open }) {
  const isOwnVisitor = ownVisitors(model, chat.name).includes(user);
  const sendAway = { title: `Send ${named(user)} away?`, text: 'The visit ends in all your groups, and this computer deletes the visitor’s data.', yes: 'Send away' };
  const removal = { title: `Remove ${named(user)}?`, text: 'This is for good. The others get a new key, and earlier invitations end.', yes: 'Remove' };
  showSheet(nameOf(user), () => [
    paragraph(`@${user}`, 'soft'),
    action('Message', outside(() => open(`@${user}`)), 'main'),
    blocking(model, user),
    isOwnVisitor && action('Send away', () => confirmFirst(sendAway, () => run(`!deny ${user}`)), 'danger'),
    !isOwnVisitor && !model.visitor && action('Remove from the group', () => confirmFirst(removal, () => remove(chat, user)), 'danger'),
  ]);
}

/**
 * @param {Model} model
 * @param {string} user
 */
function blocking(model, user) {
  if (model.blocked.has(user)) return action('Unblock', () => run(`!unblock ${user}`));
  const text = 'You will see no messages or files from this person, who is not told, and still reads your groups.';
  return action('Block', () => confirmFirst({ title: `Block ${named(user)}?`, text, yes: 'Block' }, () => run(`!block ${user}`)), 'danger');
}

/**
 * @param {Chat} chat
 * @param {string} user
 */
function remove({ key, isOpen }, user) {
  return ask(`!remove ${user} ${key}`).catch((error) => {
    if (error.code !== 'not_secret') return notice(error);
    const why = isOpen ? 'Anyone can join this group under a new name' : 'This group has no known founder';
    const text = `${why}, so no one can be removed. You can continue it as a secret group of yours: all who are here get an invitation, except ${named(user)}.`;
    confirmFirst({ title: `Make ${key} secret?`, text, yes: 'Make it secret' }, () => command(`!secret ${user}`, key));
  });
}

/**
 * @param {Model} model
 * @param {Chat} chat
 */
function leave(model, { key, name }) {
  const visitors = ownVisitors(model, name).length ? ' Your visitors leave with you.' : '';
  const text = model.visitor ? 'Your visit to this group ends. With your last group, your copy of the messages is deleted.' : `The messages that you have stay on this computer.${visitors}`;
  confirmFirst({ title: `Leave ${key}?`, text, yes: 'Leave' }, () => command(`!e ${key}`));
}
