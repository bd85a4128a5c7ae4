// The list: the conversations by time, and then the people and groups with which one could begin.

import { attachmentsOf } from './attachments.js';
import { $, make, update } from './dom.js';
import { draftOf } from './drafts.js';
import { entry, speaker } from './entries.js';
import { icon } from './icons.js';
import { canInvite, inviteButton } from './invite.js';
import { language, t, tn } from './language.js';
import { isConnected } from './link.js';
import { fileInWords } from './media.js';
import { avatar, nameOf, named, titleOf } from './names.js';
import { awayFrom, conversationOf, earlierParts, isFormer, isGroup, me, scene } from './scene.js';
import { endSearch, scope, soughtWords } from './search.js';
import { run } from './sheet.js';
import { briefTime } from './times.js';
import { narrow, open, view } from './view.js';
import { contains, excerpt, isRightToLeft, isolated, listed } from './words.js';

/** @import { Conversation, NearbyGroup, Person } from 'timeline' */
/** @import { Item } from './sheet.js' */

export const COUNTED_MAX = 999;

/** @param {number} unread */
export const counted = (unread) => (unread > COUNTED_MAX ? `${COUNTED_MAX}+` : `${unread}`);

/** @type {(unread: number) => Item[]} */
export function badge(unread) {
  // A screen reader says the words around the number too.
  const [before, after] = tn(['{count} new', '{count} new'], Math.min(unread, COUNTED_MAX), { count: '\n' }).split('\n');
  /** @param {string} [words] */
  const unseen = (words) => words && make('span', { class: 'unseen' }, words);
  return unread ? [[`${unread}`, () => make('span', { class: 'count' }, unseen(before), counted(unread), unseen(after))]] : [];
}

/** @param {Conversation} conversation A person has one entry, which leads to an earlier part while that is unread. */
const leadingPart = (conversation) => earlierParts(conversation.chat).find(({ unread }) => unread.count > 0) ?? conversation;

/** Returns the conversations of the list. */
export function byTime() {
  const all = new Map([...scene.conversations, ...scene.former].map((conversation) => [conversation.chat, conversation]));
  return scene.listed.flatMap((chat) => all.get(chat) ?? []);
}

/** Returns the members and the people nearby with whom the user has no conversation yet. */
export function otherPeople() {
  const away = scene.conversations.flatMap(({ group }) => (group ? awayFrom(group) : []));
  const known = scene.people.filter(({ user, route, is_nearby }) => is_nearby || route || away.includes(user));
  return known.filter(({ user, is_blocked }) => user !== me.user && !is_blocked && !conversationOf(`@${user}`));
}

export function drawSidebar() {
  const words = soughtWords();
  /** @param {string} chat */
  const fits = (chat) => !scope && words.every((word) => contains(titleOf(chat).replaceAll(' ', ''), word));
  const entries = byTime().filter(({ chat }) => fits(chat)).map(conversationEntry);
  // Without the node, the page knows nothing about the others.
  if (isConnected()) {
    entries.push(...otherPeople().filter(({ user }) => fits(`@${user}`)).map(personEntry));
    entries.push(...scene.nearby.filter(({ chat }) => fits(chat) && !conversationOf(chat)).map(nearbyEntry));
  }
  update($('#conversations'), entries);
  const name = nameOf(me.user);
  update($('#me'), [[name, () => make('span', { class: 'entry' }, avatar(me.user, name, ''), make('span', { class: 'lines' }, make('b', { dir: 'auto' }, name)))]]);
  $('#begin').hidden = Boolean(me.host || scope) || words.length > 0;
}

/** @param {string} chat */
function choose(chat) {
  const conversation = conversationOf(chat);
  endSearch();
  open(conversation ? leadingPart(conversation).chat : chat);
}

/**
 * Marks the entry of the open conversation, and says where files go that are dropped on it.
 * @type {(element: Element, chat: string) => void}
 */
function refreshEntry(element, chat) {
  element.setAttribute('data-chat', chat);
  if (chat === view.chat) $('button', element).setAttribute('aria-current', 'page');
  else $('button', element).removeAttribute('aria-current');
}

/** @param {string} chat Returns the start of what the user has left unsent there. */
function leftDraft(chat) {
  if (isFormer(chat) || (chat === view.chat && !narrow.matches)) return '';
  const [attachment] = attachmentsOf(chat);
  return excerpt(draftOf(chat).text.trim(), 100) || (attachment ? fileInWords(attachment) : '');
}

/** @type {(conversation: Conversation) => Item} */
function conversationEntry(conversation) {
  const { chat } = conversation;
  const { latest, latest_at: at } = leadingPart(conversation);
  const unread = earlierParts(chat).reduce((sum, part) => sum + part.unread.count, conversation.unread.count);
  const [author, last = ''] = isGroup(chat) && isFormer(chat) ? [undefined, t('You are no longer a member')] : latest?.said ?? [];
  // News matter more than a draft.
  const draft = unread ? '' : leftDraft(chat);
  const text = draft || last;
  const create = () => {
    const said = make('small', { class: 'said', 'aria-hidden': 'true' }, make('span', {}), make('span', {}));
    return entry(chat, () => choose(chat), said, make('span', { class: 'end' }, make('small', { 'aria-hidden': 'true' }), make('span', {})));
  };
  // A new button in the middle of a click would lose the click.
  return [`${chat} ${titleOf(chat)}`, create, (element) => {
    refreshEntry(element, chat);
    const [who, words] = $('.said', element).children;
    who.dataset.latest = draft ? `${t('Draft')}: ` : speaker(chat, author);
    who.classList.toggle('draft', Boolean(draft));
    words.dataset.latest = text;
    words.dir = isRightToLeft(text) ? 'rtl' : 'ltr';
    $('.end small', element).dataset.latest = at ? briefTime(new Date(at / 1000)) : '';
    element.classList.toggle('muted', conversation.is_muted);
    const sign = () => make('span', { role: 'img', 'aria-label': t('Muted'), title: t('Muted') }, icon('muted'));
    const call = () => make('span', { class: 'call', role: 'img', 'aria-label': t('Mentions'), title: t('Mentions') }, '@');
    const isCalled = isGroup(chat) && conversation.unread.mentions > 0;
    update($('.end > span', element), [conversation.is_muted && ['muted', sign], isCalled && ['call', call], ...badge(unread)]);
  }];
}

/** @type {(group: NearbyGroup) => Item} */
function nearbyEntry({ chat, members }) {
  const enter = () => run(`!j ${chat}`).then((answer) => answer && choose(chat));
  // Translators: this is a group that is open to all.
  const create = () => entry(chat, enter, make('small', {}, listed([t('Open group'), tn(['{count} online', '{count} online'], members)])), make('b', { class: 'invite' }, t('Join')));
  return [`nearby ${chat} ${titleOf(chat)} ${members}`, create];
}

/** @type {(person: Person) => Item} */
function personEntry(person) {
  const chat = `@${person.user}`;
  const group = canInvite(view.chat, person) ? view.chat : '';
  const create = () => {
    const element = entry(chat, () => choose(chat), make('small', {}));
    if (group) element.append(inviteButton(group, person.user));
    return element;
  };
  return [`${chat} ${person.name} ${group}`, create, (element) => {
    refreshEntry(element, chat);
    const draft = leftDraft(chat);
    $('small', element).textContent = draft ? `${t('Draft')}: ${isolated(draft)}` : reach(person, document.body.matches('.order')) || absence(person);
  }];
}

/**
 * Says what is known of a member who is not with the user. In a full group, that one may well be online.
 * @type {(person: Person) => string}
 */
function absence({ user }) {
  const isInFull = scene.conversations.some(({ group }) => group?.waits_for_room && awayFrom(group).includes(user));
  return isInFull ? t('not with you') : t('away');
}

/**
 * Says how a person is reached. The route and the round trip are details.
 * @type {(person: Person | undefined, isDetailed: boolean) => string}
 */
export function reach(person, isDetailed) {
  if (!person?.route) return person?.is_nearby ? t('nearby') : '';
  const { route, rtt_us: rtt } = person;
  if (route.kind === 'lost') return isDetailed && route.value ? t('away: {reason}', { reason: route.value }) : t('away');
  if (!isDetailed) return t('online');
  if (route.kind === 'tracker') return t('over the tracker');
  if (route.kind === 'via' && route.value === me.user) return t('via your other computer');
  if (route.kind === 'via') return t('via {name}', { name: named(route.value) });
  if (rtt === null) return t('online');
  const digits = rtt < 10_000 ? 1 : 0;
  return Math.max(0.1, rtt / 1000).toLocaleString(language, { style: 'unit', unit: 'millisecond', minimumFractionDigits: digits, maximumFractionDigits: digits });
}
