// The left side: who is in reach, and the conversations.

import { $, hue, make, update } from './dom.js';
import { counted } from './model.js';

/** Shows the lists. `open` is called with the key of a conversation, and `enter` with the name of a group to join. */
export function showSidebar(model, open, enter) {
  const isAway = ([, { reached }]) => reached === 'no';
  const nearby = model.nearby.users.filter((name) => !model.people.has(name)).map((name) => [name, { reached: 'nearby' }]);
  const people = [...model.people, ...nearby].sort((one, other) => isAway(one) - isAway(other) || one[0].localeCompare(other[0]));
  update($('#people ul'), people.map(([name, { reached, why }]) => {
    const dot = () => make('i', { class: `dot ${reached.split(' ')[0]}` });
    return item(`${name} ${reached}`, () => open(`@${name}`), () => [dot(), make('span', {}, name), make('small', { title: why })]);
  }));
  // A button that the user is on must stay while its figure changes.
  document.querySelectorAll('#people small').forEach((small, index) => { small.textContent = reach(people[index][1]); });
  for (const [section, sign] of [['#groups', '#'], ['#private', '@']]) {
    const chats = model.sorted(sign);
    update($(`${section} ul`), chats.map(({ key }) => item(key, () => open(key), () => [])));
    // A new button in the middle of a click would lose the click.
    document.querySelectorAll(`${section} li button`).forEach((button, index) => {
      const { key, title, unread } = chats[index];
      const count = () => make('span', { class: 'count' }, counted(unread), make('span', { class: 'unseen' }, ' new'));
      key === model.current?.key ? button.setAttribute('aria-current', 'page') : button.removeAttribute('aria-current');
      update(button, [[title, () => make('span', {}, title)], ...(unread ? [[unread, count]] : [])]);
    });
  }
  const others = model.nearby.groups.filter(({ name }) => !model.chats.get(`#${name}`)?.members.length);
  update($('#nearby ul'), others.map(({ name, members }) => item(`${name} ${members}`, () => enter(name), () => [make('span', {}, `# ${name}`), make('small', {}, `${members} here · join`)])));
  Object.assign($('#me'), { textContent: model.me, style: hue(model.me) });
  const [words, isSafe] = protection(model);
  Object.assign($('#protection'), { textContent: words, className: isSafe ? '' : 'wrong' });
}

/**
 * Says whether others could read along. Nodes always encrypt, so that depends on the way from this browser to its node.
 * @param {{ isLocal: boolean }} model
 * @returns {[words: string, isSafe: boolean]}
 */
function protection({ isLocal }) {
  const isLoopback = /^(127\.[\d.]+|\[::1\]|localhost)$/.test(location.hostname);
  if (location.protocol !== 'https:' && !isLoopback) return ['others in the network can read this page', false];
  return isLocal ? ['encrypted', true] : ['others can read what passes between the proxy and Decury', false];
}

function item(key, onclick, content) {
  return [key, () => make('li', {}, make('button', { onclick }, ...content()))];
}

function reach({ reached, rtt_us: rtt }) {
  if (reached === 'no') return 'away';
  if (reached === 'relay') return 'over the tracker';
  if (reached !== 'direct') return reached;
  return rtt == null ? '' : `${Math.max(0.1, rtt / 1000).toFixed(rtt < 10_000 ? 1 : 0)} ms`;
}
