// The space-time diagram: a lane for each node, and an arrow for each way of a message. Its time is logical: an event stands
// to the right of its causes.

import { missingAt, part } from './columns.js';

/**
 * @import { State, TraceEvent } from './main.js'
 * @typedef {TraceEvent & { time: number }} Placed
 * @typedef {{ x: number, y: number }} Point
 */

const [LEFT, TOP, LANE, HEIGHT, RADIUS] = [44, 42, 72, 224, 10];
/** The distance between two times: the least, the least at which texts fit, and the largest. */
const [TICK_MIN, TICK_FOR_TEXT, TICK_MAX] = [24, 80, 170];

/**
 * @param {string} tag
 * @param {Record<string, string | number>} attributes
 * @param {(Node | string)[]} children
 */
function shape(tag, attributes, ...children) {
  const made = document.createElementNS('http://www.w3.org/2000/svg', tag);
  Object.entries(attributes).forEach(([name, value]) => made.setAttribute(name, `${value}`));
  made.append(...children);
  return made;
}

/**
 * @param {string} kind
 * @param {Point} from
 * @param {Point} to
 */
const line = (kind, from, to) => shape('line', { class: kind, x1: from.x, y1: from.y, x2: to.x, y2: to.y });

/**
 * Returns an arrow that ends at the edge of a mark.
 * @param {string} kind
 * @param {Point} from
 * @param {Point} to
 * @param {boolean} arrives
 */
function arrow(kind, from, to, arrives) {
  const [dx, dy] = [to.x - from.x, to.y - from.y];
  // A straight arrow across a lane would often hit a mark there, and look like a relay.
  const bend = Math.abs(dy) > LANE ? { x: 0.8 * dx, y: 0.3 * dy } : { x: dx / 2, y: dy / 2 };
  const angle = Math.atan2(dy - bend.y, dx - bend.x);
  const gap = arrives ? RADIUS + 3 : 0;
  const end = `${dx - gap * Math.cos(angle)} ${dy - gap * Math.sin(angle)}`;
  return shape('g', { class: kind, transform: `translate(${from.x} ${from.y})` },
    shape('path', { class: arrives ? 'arrow' : 'arrow missing', d: `M0 0Q${bend.x} ${bend.y} ${end}` }),
    shape('path', { class: 'arrow', d: arrives ? 'M-8 -4l8 4l-8 4' : 'M0 -7v14', transform: `translate(${end}) rotate(${(angle * 180) / Math.PI})` }));
}

/**
 * Gives each event its time, as a Lamport clock does.
 * @param {State} state
 */
function place(state) {
  /** @type {Placed[]} */
  const placed = [];
  for (const event of state.events) {
    const ofMessage = placed.filter((it) => 'message' in it && 'message' in event && it.message === event.message);
    const onLane = placed.filter((it) => !('node' in it) || !('node' in event) || it.node === event.node);
    const isHere = ofMessage.some((it) => onLane.includes(it));
    // A message that waits at its author has been there since it was written.
    if (event.kind === 'waits' && isHere) continue;
    // The end of a wait may follow from the message's arrival anywhere.
    const causes = ofMessage.filter((it) => it.kind === 'wrote' || (isHere && it.kind === 'waits'));
    placed.push({ ...event, time: Math.max(0, ...[...onLane, ...causes].map((it) => it.time)) + 1 });
  }
  return placed;
}

/**
 * Returns the diagram in words.
 * @param {State} state
 */
function describe({ events, nodes }) {
  const sentences = events.map((event) => {
    if (event.kind === 'released') return 'The links open.';
    const { name } = nodes[event.node];
    if (event.kind === 'view') return `The group at ${name} becomes ${event.members.join(', ')}.`;
    return `Message ${event.message + 1} ${{ wrote: 'is written', waits: 'waits', delivered: 'is shown' }[event.kind]} at ${name}.`;
  });
  return sentences.join(' ');
}

/**
 * Returns the ways of a message to all nodes, and its waits there.
 * @param {State} state
 * @param {Placed[]} placed
 * @param {number} message
 * @param {(time: number, node: number) => Point} at
 * @param {number} now
 */
function ways(state, placed, message, at, now) {
  const { from } = state.messages[message];
  const stages = placed.filter((it) => 'message' in it && it.message === message);
  if (!stages.length) return [];
  const start = at(stages[0].time, from);
  return state.nodes.flatMap((_, node) => {
    // A way that is blocked ends before the lane.
    if (missingAt(state, node).includes(message)) return [arrow(`node-${from}`, start, at(now, node + Math.sign(from - node) * 0.3), false)];
    const here = stages.filter((it) => 'node' in it && it.node === node);
    const end = here.find((it) => it.kind === 'delivered')?.time ?? now;
    const hasWaited = state.events.some((it) => it.kind === 'waits' && it.node === node && it.message === message);
    return [
      ...(hasWaited ? [line('wait', at(here[0].time, node), at(end, node))] : []),
      ...(node === from ? [] : [arrow(`node-${from}`, start, at(here[0].time, node), true)]),
    ];
  });
}

/**
 * @param {State} state
 * @param {Placed} event
 * @param {(time: number, node: number) => Point} at
 * @param {number} tick
 */
function mark(state, event, at, tick) {
  if (event.kind === 'released') {
    const { x } = at(event.time, 0);
    return [line('released', { x, y: 22 }, { x, y: HEIGHT - 12 }), shape('text', { class: 'label', x, y: 12 }, 'links open')];
  }
  const { x, y } = at(event.time, event.node);
  const label = (/** @type {string} */ kind, /** @type {string} */ text) => (
    tick < TICK_FOR_TEXT ? [] : [shape('text', { class: `label ${kind}`, x, y: y + (event.node === state.nodes.length - 1 ? 23 : -22) }, text)]
  );
  if (event.kind === 'view') return [shape('path', { class: 'view', d: `M${x} ${y - 7}l7 7l-7 7l-7 -7z` }), ...label('', event.members.join(', '))];
  const { from, text } = state.messages[event.message];
  const outline = event.kind === 'wrote'
    ? shape('rect', { x: x - RADIUS, y: y - RADIUS, width: 2 * RADIUS, height: 2 * RADIUS, rx: 3 })
    : shape('circle', { cx: x, cy: y, r: RADIUS });
  const [characters, room] = [[...text], Math.floor(tick / 5)];
  return [
    shape('g', { class: `mark ${event.kind} node-${from}` }, outline, shape('text', { x, y }, `${event.message + 1}`)),
    ...(event.kind === 'wrote' ? label(`node-${from}`, characters.length > room ? `${characters.slice(0, room).join('')}…` : text) : []),
  ];
}

/**
 * @param {State} state
 * @param {HTMLElement} frame Contains the diagram, and scrolls if that is too long.
 */
export function drawDiagram(state, frame) {
  const placed = place(state);
  const now = Math.max(0, ...placed.map((it) => it.time)) + (state.release ? 1.6 : 1);
  const tick = Math.min(Math.max((frame.clientWidth - LEFT - 12) / now, TICK_MIN), TICK_MAX);
  const width = Math.max(frame.clientWidth, Math.floor(LEFT + now * tick + 12));
  const at = (/** @type {number} */ time, /** @type {number} */ node) => ({ x: LEFT + (time - 0.25) * tick, y: TOP + node * LANE });
  const lanes = state.nodes.flatMap(({ name }, node) => {
    const { y } = at(0, node);
    return [line('lane', { x: LEFT + 2, y }, { x: width - 12, y }), shape('text', { class: `name node-${node}`, x: 10, y }, name)];
  });
  const diagram = part(frame, 'svg', SVGSVGElement);
  diagram.setAttribute('width', `${width}`);
  diagram.setAttribute('height', `${HEIGHT}`);
  diagram.setAttribute('aria-label', describe(state));
  diagram.replaceChildren(
    ...lanes,
    ...[...state.messages.keys()].flatMap((message) => ways(state, placed, message, at, now)),
    ...placed.flatMap((event) => mark(state, event, at, tick)),
  );
  frame.scrollLeft = width;
}
