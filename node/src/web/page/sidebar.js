// The left side: the conversations, and who is in reach.

import { $, make, update } from './dom.js';
import { summary } from './log.js';
import { counted, isKeep } from './model.js';
import { avatar, nameOf, named } from './names.js';
import { isReadable, readersOfOwner, readersOfVisitor } from './privacy.js';

export const badge = (unread) => make('span', { class: 'count' }, counted(unread), make('span', { class: 'unseen' }, ' new'));

/** Returns the avatar of a conversation. */
export const faceOf = ({ isGroup, key, name, title }) => avatar(isGroup ? key : name, title);

/** Shows the lists. `open` is called with the key of a conversation, and `enter` with the name of a group to join. */
export function showSidebar(model, open, enter) {
  const isAway = ([, { reached }]) => reached === 'no';
  const nearby = model.nearby.users.filter((name) => !model.people.has(name)).map((name) => [name, { reached: 'nearby' }]);
  const people = [...model.people, ...nearby].filter(([name]) => !model.blocked.has(name)).sort((one, other) => isAway(one) - isAway(other) || one[0].localeCompare(other[0]));
  update($('#people ul'), people.map(([name, { reached, why }]) => (
    item(`${name} ${nameOf(name)} ${reached}`, () => open(`@${name}`), () => [avatar(name), make('span', { class: 'lines' }, make('bdi', {}, nameOf(name))), make('small', { title: why })])
  )));
  // A button that the user is on must stay while its figure changes.
  document.querySelectorAll('#people small').forEach((small, index) => { small.textContent = reach(people[index][1], document.body.matches('.order')); });
  for (const [section, sign] of [['#groups', '#'], ['#private', '@']]) {
    const chats = model.sorted(sign);
    const content = (chat) => [faceOf(chat), make('span', { class: 'lines' }, make('bdi', {}, chat.title), make('small', { 'aria-hidden': 'true' })), make('span', {})];
    update($(`${section} ul`), chats.map((chat) => item(`${chat.key} ${chat.title}`, () => open(chat.key), () => content(chat))));
    // A new button in the middle of a click would lose the click.
    document.querySelectorAll(`${section} li button`).forEach((button, index) => {
      const { key, unread } = chats[index];
      key === model.current?.key ? button.setAttribute('aria-current', 'page') : button.removeAttribute('aria-current');
      button.querySelector('small').dataset.latest = latestIn(chats[index], model);
      update(button.lastChild, unread ? [[unread, () => badge(unread)]] : []);
    });
  }
  const others = model.nearby.groups.filter(({ name }) => !model.chats.get(`#${name}`)?.members.length);
  update($('#nearby ul'), others.map(({ name, members }) => item(`${name} ${members}`, () => enter(name), () => [
    avatar(`#${name}`), make('span', { class: 'lines' }, make('bdi', {}, `# ${name}`)), make('small', {}, `${members} here · join`),
  ])));
  update($('#me'), [[nameOf(model.me), () => make('span', { class: 'entry' }, avatar(model.me), make('span', { class: 'lines' }, make('b', { dir: 'auto' }, nameOf(model.me))))]]);
  $('#join').hidden = Boolean(model.visitor);
  $('#protection').textContent = model.visitor ? readersOfVisitor(named(model.visitor.host)) : readersOfOwner(model.isLocal);
  $('#protection').classList.toggle('wrong', isReadable(location));
}

function latestIn({ messages, isWhole, isGroup }, { me, blocked }) {
  const last = isWhole.after && messages.findLast((message) => !blocked.has(message.from) && !isKeep(message));
  return last ? `${last.from === me ? 'You: ' : isGroup ? `${named(last.from)}: ` : ''}${summary(last)}` : '';
}

function item(key, onclick, content) {
  return [key, () => make('li', {}, make('button', { class: 'entry', onclick }, ...content()))];
}

/**
 * Says how a person is reached. The route and the round trip are details.
 * @param {{ reached?: string, rtt_us?: number }} how
 * @param {boolean} isDetailed
 * @returns {string}
 */
export function reach({ reached, rtt_us: rtt }, isDetailed) {
  if (reached === 'no') return 'away';
  if (reached === 'nearby') return reached;
  if (!isDetailed) return '';
  if (reached === 'relay') return 'over the tracker';
  if (reached !== 'direct') return reached;
  return rtt == null ? '' : `${Math.max(0.1, rtt / 1000).toFixed(rtt < 10_000 ? 1 : 0)} ms`;
}
