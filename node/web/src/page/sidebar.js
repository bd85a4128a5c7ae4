// The left side: the conversations, and the people who can be reached.

import { $, make, update } from './dom.js';
import { canInvite, inviteButton } from './invite.js';
import { isConnected } from './link.js';
import { avatar, faceOf, nameOf, named, titleOf } from './names.js';
import { isReadable, readersOfOwner, readersOfVisitor } from './privacy.js';
import { isFormer, isGroup, me, scene } from './scene.js';
import { run } from './sheet.js';
import { open, view } from './view.js';

/** @import { Conversation, NearbyGroup, Person } from 'timeline' */
/** @import { Item } from './sheet.js' */

/** @param {number} unread */
export const counted = (unread) => (unread > 999 ? '999+' : `${unread}`);

/** @type {(unread: number) => Item[]} */
export const badge = (unread) => (unread ? [[`${unread}`, () => make('span', { class: 'count' }, counted(unread), make('span', { class: 'unseen' }, ' new'))]] : []);

export function drawSidebar() {
  // Without the node, the page knows nothing about the others.
  const people = scene.people.filter(({ user, route, is_nearby, is_blocked }) => isConnected() && user !== me.user && !is_blocked && (route || is_nearby));
  people.sort((one, other) => Number(one.route?.kind === 'lost') - Number(other.route?.kind === 'lost'));
  update($('#groups ul'), scene.conversations.filter(({ chat }) => isGroup(chat) && !isFormer(chat)).map(conversationEntry));
  drawSection('#private', scene.conversations.filter(({ chat }) => !isGroup(chat)).map(conversationEntry));
  drawSection('#nearby', isConnected() ? scene.nearby.map(nearbyEntry) : []);
  drawSection('#people', people.map(personEntry));
  drawSection('#former', [...scene.conversations, ...scene.former].filter(({ chat }) => isGroup(chat) && isFormer(chat)).map(conversationEntry));
  const name = nameOf(me.user);
  update($('#me'), [[name, () => make('span', { class: 'entry' }, avatar(me.user), make('span', { class: 'lines' }, make('b', { dir: 'auto' }, name)))]]);
  $('#begin').hidden = Boolean(me.host);
  $('#protection').textContent = me.host ? readersOfVisitor(named(me.host)) : readersOfOwner(me.isLocal);
  $('#protection').classList.toggle('wrong', isReadable(location));
}

/** @type {(selector: string, entries: Item[]) => void} */
function drawSection(selector, entries) {
  $(selector).hidden = !entries.length;
  update($(`${selector} ul`), entries);
}

/** @type {(chat: string, onclick: () => unknown, end: Element, below?: Element) => Element} */
function entry(chat, onclick, end, below) {
  const lines = make('span', { class: 'lines' }, make('bdi', {}, titleOf(chat)), below);
  return make('li', {}, make('button', { class: 'entry', onclick }, faceOf(chat), lines, end));
}

/** @type {(conversation: Conversation) => Item} */
function conversationEntry({ chat, unread, latest, latest_at: at }) {
  const [author, text = ''] = latest?.said ?? [];
  const speaker = author === me.user ? 'You' : author && isGroup(chat) && named(author);
  const end = () => make('span', { class: 'end' }, make('small', { 'aria-hidden': 'true' }), make('span', {}));
  const create = () => entry(chat, () => open(chat), end(), make('small', { 'aria-hidden': 'true' }));
  // A new button in the middle of a click would lose the click.
  return [`${chat} ${titleOf(chat)}`, create, (element) => {
    const button = $('button', element);
    if (chat === view.chat) button.setAttribute('aria-current', 'page');
    else button.removeAttribute('aria-current');
    $('small', button).dataset.latest = speaker ? `${speaker}: ${text}` : text;
    $('.end small', button).dataset.latest = at ? briefTime(new Date(at / 1000)) : '';
    update($('.end > span', button), badge(unread.count));
  }];
}

/**
 * Returns the time of day, the day of this week, or the date.
 * @param {Date} then
 */
function briefTime(then) {
  const now = new Date();
  if (then.toDateString() === now.toDateString()) return then.toLocaleTimeString(undefined, { timeStyle: 'short' });
  if (then < now && now.getTime() - then.getTime() < 6 * 864e5) return then.toLocaleDateString(undefined, { weekday: 'short' });
  return then.toLocaleDateString(undefined, { day: 'numeric', month: 'short', year: then.getFullYear() === now.getFullYear() ? undefined : 'numeric' });
}

/** @type {(group: NearbyGroup) => Item} */
function nearbyEntry({ chat, members }) {
  const enter = () => run(`!j ${chat.slice(1)}`).then((answer) => answer && open(chat));
  return [`${chat} ${members}`, () => entry(chat, enter, make('small', {}, `${members} here · join`))];
}

/** @type {(person: Person) => Item} */
function personEntry(person) {
  const chat = `@${person.user}`;
  const group = canInvite(view.chat, person) ? view.chat : '';
  const create = () => {
    const element = entry(chat, () => open(chat), make('small', {}));
    if (group) element.append(inviteButton(group, person.user));
    return element;
  };
  return [`${chat} ${person.name} ${group}`, create, (element) => {
    $('small', element).textContent = reach(person, document.body.matches('.order'));
    $('small', element).title = (person.route?.kind === 'lost' && person.route.value) || '';
  }];
}

/**
 * Says how a person is reached. The route and the round trip are details.
 * @type {(person: Person | undefined, isDetailed: boolean) => string}
 */
export function reach(person, isDetailed) {
  if (!person?.route) return person?.is_nearby ? 'nearby' : '';
  const { route, rtt_us: rtt } = person;
  if (route.kind === 'lost') return 'away';
  if (!isDetailed) return '';
  if (route.kind === 'tracker') return 'over the tracker';
  if (route.kind === 'via') return `via ${named(route.value)}`;
  return rtt === null ? '' : `${Math.max(0.1, rtt / 1000).toFixed(rtt < 10_000 ? 1 : 0)} ms`;
}
