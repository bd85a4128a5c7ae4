// How the order came about: what the author of a message had read, and a diagram of the latest messages.

import { $, make, shape, update } from './dom.js';
import { joined, t, tn } from './language.js';
import { plain } from './markup.js';
import { recall, remember } from './memory.js';
import { hue, nameOf, named } from './names.js';
import { groupOf, isGroup, messages as storedMessages } from './scene.js';
import { draw, pick, view } from './view.js';
import { excerpt, isolated } from './words.js';

/** Size of the diagram: its width, the room for the names, and from one message to the next. */
const [WIDTH, TOP, STEP] = [288, 30, 40];

/** Returns the messages that the author of `picked` had read, and those that crossed it on the way. */
function relate(all, picked) {
  const crossing = all.filter(({ key, crossed }) => picked.crossed.includes(key) || crossed.includes(picked.key));
  const above = isCaughtUp(picked) ? [] : all.slice(0, all.indexOf(picked));
  return { past: above.filter((message) => !crossing.includes(message) && !isCaughtUp(message)), crossing };
}

const hasClock = ({ clock }) => Object.keys(clock).length > 0;
const isCaughtUp = ({ flags }) => flags.includes('caught_up');
const isShown = () => isGroup(view.chat) && Boolean(recall('showsOrder'));

/** Returns the keys of the messages that the author of the chosen one had read, while the diagram is shown. */
export function pastOfPicked() {
  const all = isShown() ? storedMessages() : [];
  const picked = all.find((message) => message.key === view.picked && hasClock(message));
  return picked ? relate(all, picked).past.map(({ key }) => key) : [];
}

export function toggleOrder() {
  remember('showsOrder', !isShown());
  draw();
}
$('#hide-order').onclick = toggleOrder;

/** Draws the latest messages of the open group, if the user wants that. */
export function drawOrder() {
  document.body.classList.toggle('order', isShown());
  if (!isShown()) return;
  const all = storedMessages();
  const messages = all.filter(hasClock).slice(-10);
  const names = [...new Set([...groupOf(view.chat)?.members ?? [], ...messages.map(({ author }) => author)])].sort();
  const picked = all.find((message) => message.key === view.picked && hasClock(message));
  const focused = document.activeElement.dataset?.id;
  $('#diagram').setAttribute('viewBox', `0 0 ${WIDTH} ${TOP + messages.length * STEP + 4}`);
  const shown = JSON.stringify([view.chat, names.map(nameOf), messages, view.picked]);
  update($('#diagram'), [[shown, () => diagram(all, messages, names, picked)]]);
  if (focused && document.activeElement === document.body) $(`[data-id="${focused}"]`)?.focus();
  update($('#picked'), explain(all, picked).map((line) => [line, () => make('p', {}, line)]));
}

/** Each person has a line, and time runs down. A message leads from its author to everyone who receives it. */
function diagram(all, messages, names, picked) {
  const x = (name) => ((names.indexOf(name) + 0.5) * WIDTH) / names.length;
  const y = (row) => TOP + (row + 0.3) * STEP;
  // One more stands for the ellipsis.
  const letters = Math.floor(WIDTH / names.length / 8) - 1;
  const people = names.flatMap((name) => [
    shape('path', { class: 'life', d: `M${x(name)} ${TOP - 8}v${messages.length * STEP + 10}` }),
    shape('text', { x: x(name), y: 14, class: 'person', style: hue(name) }, isolated(excerpt(nameOf(name), letters))),
  ]);
  const related = picked && relate(all, picked);
  const shown = new Set(related ? [picked, ...related.past, ...related.crossing] : messages);
  const ways = messages.map((message, row) => {
    const { key: id, author: from, receipts } = message;
    const arrivals = names.filter((name) => name !== from && name in message.clock).flatMap((name) => {
      // It arrived after whatever this person wrote without having read it.
      const blind = messages.map((other) => other.author === name && other.crossed.includes(id)).lastIndexOf(true);
      const [end, state] = [y(Math.max(row, blind) + 0.3 + (0.4 * Math.abs(x(name) - x(from))) / WIDTH), receipts[name] ?? ''];
      return [
        shape('path', { class: `way ${state}`, d: `M${x(from)} ${y(row)}L${x(name)} ${end}` }),
        shape('circle', { class: `end ${state}`, cx: x(name), cy: end, r: state === 'held' ? 4 : 2.5 }),
      ];
    });
    const isPicked = message === picked;
    const circle = (r, name) => shape('circle', { cx: x(from), cy: y(row), r, class: name });
    const dot = shape(
      'g',
      { role: 'button', tabindex: 0, 'aria-pressed': isPicked, 'data-id': id, onclick: () => pick(id), onkeydown: ({ key }) => { if (key === 'Enter' || key === ' ') pick(id); } },
      shape('title', {}, `${named(from)}: ${isolated(excerpt(plain(message), 60))}`),
      circle(12, 'around'),
      circle(isPicked ? 7 : 5),
    );
    return shape('g', { style: hue(from), class: `person ${isPicked ? 'chosen' : shown.has(message) ? '' : 'faint'}` }, ...arrivals, dot);
  });
  return shape('g', {}, ...people, ...ways);
}

/** Returns sentences about the chosen message, or about the diagram. */
function explain(all, picked) {
  if (groupOf(view.chat)?.order === 'fifo') return [t('In this group, messages do not show what their author had read.')];
  if (!picked) return [t('Time runs down. Each large dot is a message, and its lines lead to the people who get it.'), t('Choose a message to see what its author had read.')];
  const { crossing } = relate(all, picked);
  const name = named(picked.author);
  const quotation = t('{name}: “{text}”', { name, text: excerpt(plain(picked), 60) });
  if (crossing.length) {
    const names = joined([...new Set(crossing.map(({ author }) => named(author)))], 'long');
    return [quotation, tn(['It crossed a message from {names} on the way: neither author had read the other’s words.', 'It crossed {count} messages from {names} on the way: neither author had read the other’s words.'], crossing.length, { names })];
  }
  if (isCaughtUp(picked)) return [quotation, t('It was written while you were away, so what its author had read is not known here.')];
  if (all.slice(0, all.indexOf(picked)).some(isCaughtUp)) {
    return [quotation, t('{name} had read the marked messages above. That is not known for those written while you were away.', { name })];
  }
  return [quotation, t('{name} had read everything above when writing this.', { name })];
}
