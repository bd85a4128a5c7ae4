// The details of a conversation: its title and members, and what can be done about them.

import { advise, openQuestions } from './advice.js';
import { askWhoIs, compareCodes } from './computers.js';
import { $, make } from './dom.js';
import { exportChat } from './download.js';
import { askToErase, isErasable } from './erasing.js';
import { canInvite, invite, inviteButton, showPersonalCode } from './invite.js';
import { joined, sentence, sentences, t, tn } from './language.js';
import { isConnected } from './link.js';
import { ORDER_NAMES, avatar, nameOf, named, titleOf, titled, visitorMark } from './names.js';
import { takeOver } from './notices.js';
import { toggleOrder } from './order.js';
import { THROUGH_VISITORS, readersOfPrivate, readersOfVisitor } from './privacy.js';
import { awayFrom, earlierParts, groupOf, isFormer, isGroup, knockedHere, me, personOf, scene } from './scene.js';
import { beginSearch } from './search.js';
import { notifications } from './settings.js';
import { action, actions, afterClosing, command, confirmFirst, field, heading, paragraph, run, showSheet, table } from './sheet.js';
import { reach } from './sidebar.js';
import { formatted, timeOfDay } from './times.js';
import { open } from './view.js';
import { capitalised, listed } from './words.js';

/** @import { Notice } from './notices.js' */
/** @import { Item, MaybeItem } from './sheet.js' */

/** @param {string} user */
const isOwnVisitor = (user) => personOf(user)?.host === me.user;

/** @param {string} chat */
export function showDetails(chat) {
  const isMember = () => Boolean(groupOf(chat)?.members.length);
  showSheet(titleOf(chat), () => [
    ...questions(chat),
    ...(isGroup(chat) ? aboutGroup(chat) : aboutPrivate(chat)),
    !isFormer(chat) && notifications(chat),
    actions([t('Search'), afterClosing(() => beginSearch(chat))], [t('Export as text'), () => exportChat(chat, 'text')], [t('Advanced'), () => showAdvanced(chat)]),
    !isGroup(chat) && !me.host && action(t('Compare codes'), () => compareCodes(chat.slice(1))),
    !isGroup(chat) && recognising(chat.slice(1)),
    isGroup(chat) ? isMember() && action(t('Leave'), () => leave(chat), 'danger') : blocking(chat.slice(1)),
    isErasable(chat) && action(t('Delete conversation'), () => askToErase(chat), 'danger'),
    Boolean(me.host) && readersOfVisitor(named(me.host)),
  ]);
}

/** @type {(chat: string) => Item[]} */
function questions(chat) {
  const waiting = openQuestions(chat);
  takeOver(waiting);
  return waiting.map(advise).flatMap(question);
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
  const away = awayFrom(group);
  const presence = isConnected() ? tn(['{count} online', '{count} online'], group.members.length) : t('Not connected');
  return [
    field(t('Group name'), { value: group.title ?? '', placeholder: titleOf(chat) }, (title) => run({ title, in: chat })),
    heading(listed([presence, group.is_secret ? t('by invitation') : t('open to all')])),
    ...[...group.members].sort().map((user) => member(chat, user)),
    away.length > 0 && heading(group.waits_for_room ? t('Not with you') : t('Away')),
    ...away.map((user) => member(chat, user)),
    group.room !== null && paragraph(sentence(capitalised(group.room)), 'soft'),
    !me.host && [...group.members, ...away].some(visitorMark) && paragraph(THROUGH_VISITORS, 'soft'),
    !me.host && action(t('Invite'), () => invite(chat)),
  ];
}

/** @type {(chat: string) => MaybeItem[]} */
function aboutPrivate(chat) {
  /** @type {(former: { chat: string }) => Item} */
  const link = (former) => [former.chat, () => make('button', { onclick: afterClosing(() => open(former.chat)) }, t('Messages from before you accepted the new key'))];
  return [summary(chat, chat.slice(1)), !me.host && paragraph(readersOfPrivate(chat.slice(1)), 'soft'), ...invitations(chat.slice(1)), ...earlierParts(chat).map(link)];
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
  const takeover = {
    title: t('Continue this group as yours?'),
    text: t('Do this if its founder is gone, or to close an open group. Each member is asked to follow you, and then only you can remove people.'),
    yes: t('Continue as mine'),
  };
  showSheet(t('Advanced'), () => {
    const group = groupOf(chat);
    if (!group?.members.length) return [table([[t('Name in commands'), chat]])];
    const others = [...group.members, ...awayFrom(group)].filter((user) => user !== me.user).sort();
    return [
      table([[t('Name in commands'), chat], [t('Order'), ORDER_NAMES[group.order]], ...others.map((user) => [named(user), listed([`@${user}`, reach(personOf(user), true)])])]),
      action(t('Order of messages'), afterClosing(toggleOrder)),
      !me.host && action(t('Continue as my group'), () => confirmFirst(takeover, () => command('!secret', chat))),
    ];
  }, () => showDetails(chat));
}

/** @type {(chat: string, user: string) => Item} */
function member(chat, user) {
  const isMe = user === me.user;
  const about = factsAbout(chat, user);
  const create = () => make(
    isMe ? 'div' : 'button',
    { class: 'entry', onclick: isMe ? null : () => showPerson(chat, user) },
    avatar(user),
    make('span', { class: 'lines' }, make('bdi', {}, nameOf(user)), make('small', {}, about), make('small', { class: 'reach' })),
  );
  return [`member ${user} ${about} ${nameOf(user)}`, create, (element) => $('.reach', element).replaceChildren(absence(chat, user))];
}

/** @type {(chat: string, user: string) => string} */
const factsAbout = (chat, user) => listed([
  user === me.user && t('you'),
  groupOf(chat)?.roles?.admins.includes(user) && t('admin'),
  isOwnVisitor(user) ? t('your visitor') : visitorMark(user),
  personOf(user)?.is_verified && t('verified'),
  personOf(user)?.is_blocked && t('blocked'),
]);

/** @type {(chat: string, user: string) => MaybeItem} */
function summary(chat, user) {
  const words = listed([factsAbout(chat, user), absence(chat, user) || reach(personOf(user), false)]);
  return Boolean(words) && paragraph(capitalised(words), 'soft');
}

/** @type {(chat: string, user: string) => string} */
function absence(chat, user) {
  if (groupOf(chat)?.waits_for_room) return '';
  const [, seen] = groupOf(chat)?.away.find(([away]) => away === user) ?? [];
  if (seen === undefined) return personOf(user)?.route?.kind === 'lost' ? t('not responding') : '';
  const then = new Date(seen / 1000);
  const isToday = then.toDateString() === new Date().toDateString();
  // Translators: this is a time of day, or a date.
  return t('last seen {when}', { when: isToday ? timeOfDay(then) : formatted(then, { dateStyle: 'medium' }) });
}

/**
 * Shows what can be done about a member of a group.
 * @type {(chat: string, user: string) => void}
 */
function showPerson(chat, user) {
  const appointment = { title: t('Make {name} an admin?', { name: named(user) }), text: t('An admin can remove other members. You cannot undo this, except by removing this person.'), yes: t('Make admin') };
  showSheet(nameOf(user), () => [
    summary(chat, user),
    action(t('Send a message'), afterClosing(() => open(`@${user}`)), 'main'),
    !me.host && !visitorMark(user) && actions(
      [t('Compare codes'), () => compareCodes(user)],
      Boolean(groupOf(chat)?.roles?.appointable.includes(user)) && [t('Make admin'), () => confirmFirst(appointment, () => run(`!admin ${user} ${chat}`))],
    ),
    recognising(user),
    canGetCode(user) && action(t('Show a personal code'), () => showCodeOf(user)),
    blocking(user),
    !me.host && removing(chat, user),
  ], () => showDetails(chat));
}

/** @param {string} user While she knocks at another group, the same command would admit her there. */
const canGetCode = (user) => isOwnVisitor(user) && knockedHere.has(user) && !scene.notices.some((notice) => notice.knock && notice.user === user);

/** @param {string} user */
async function showCodeOf(user) {
  const answer = await command(`!admit ${user}`);
  if (answer?.url) showPersonalCode(answer);
}

/** @param {string} user */
function recognising(user) {
  const choices = personOf(user)?.could_be ?? [];
  return !me.host && choices.length > 0 && action(t('This is someone I know'), () => askWhoIs(user, choices));
}

/** @param {string} user */
function blocking(user) {
  if (personOf(user)?.is_blocked) return action(t('Unblock'), () => run(`!unblock ${user}`));
  const text = t('You will see no messages or files from this person, who is not told, and still reads your groups.');
  return action(t('Block'), () => confirmFirst({ title: t('Block {name}?', { name: named(user) }), text, yes: t('Block') }, () => run(`!block ${user}`)), 'danger');
}

/** @type {(chat: string, user: string) => MaybeItem} */
function removing(chat, user) {
  const group = groupOf(chat);
  /** @type {(text: string, line: string) => () => void} */
  const asking = (text, line) => () => confirmFirst({ title: t('Remove {name}?', { name: named(user) }), text, yes: t('Remove') }, () => run(line));
  if (isOwnVisitor(user)) {
    if (!group || ![...group.members, ...awayFrom(group)].includes(user)) return false;
    if (!knockedHere.has(user)) return paragraph(t('You can end this visit on the computer that has let the visitor in.'), 'soft');
    return action(t('Remove visitor'), asking(t('The visit ends in all your groups, and the visitor’s data is deleted.'), `!deny ${user}`), 'danger');
  }
  if (group?.roles) {
    const visitors = [...group.members, ...awayFrom(group)].filter((other) => personOf(other)?.host === user).map(named);
    const along = visitors.length > 0 && t('Their visitors are removed too: {names}.', { names: joined(visitors) });
    const text = sentences(t('This person gets no more messages of the group, and earlier invitations stop working.'), along);
    return group.roles.removable.includes(user) && action(t('Remove from the group'), asking(text, `!remove ${user} ${chat}`), 'danger');
  }
  const name = named(user);
  const text = group?.is_secret
    ? t('This group has no known founder, so no one can be removed. You can continue it as a secret group of yours: all members get an invitation, except {name}.', { name })
    : t('Anyone can join this group under a new name, so no one can be removed. You can continue it as a secret group of yours: all members get an invitation, except {name}.', { name });
  const question = { title: t('Make {group} secret?', { group: titled(chat) }), text, yes: t('Make it secret') };
  return action(t('Continue without this person'), () => confirmFirst(question, () => command(`!secret ${user}`, chat)), 'danger');
}

/** @param {string} chat */
function leave(chat) {
  const group = groupOf(chat);
  const visitors = group && [...group.members, ...awayFrom(group)].some(isOwnVisitor) && t('Your visitors leave with you.');
  const back = group?.is_secret && t('To come back, you need an invitation.');
  const text = me.host ? t('Your visit to this group ends. With your last group, your copy of the messages is deleted.') : sentences(t('The messages that you have stay on this computer.'), back, visitors);
  confirmFirst({ title: t('Leave {group}?', { group: titled(chat) }), text, yes: t('Leave') }, () => command(`!e ${chat}`));
}
