// The space-time diagram: a lane for each member, and an arrow for each packet. An event stands to the right of its causes.
// Colours and fonts are attributes, so that a saved diagram looks the same in other programs.

import { isMarked } from './compare.js';
import { byId, update } from './dom.js';
import { zoomFor } from './zoom.js';

/**
 * @import { Arrow, Mark, Scene } from './types.js'
 * @typedef {{ x: number, y: number }} Point
 * @typedef {Record<string, string | number>} Attributes
 * @typedef {{ scene: Scene, colour: (name: string) => string, at: (tick: number, member: number) => Point, step: number }} Sheet
 */

const [LEFT, NAMES_WIDTH, TOP, LANE, RADIUS] = [52, 46, 38, 64, 10];
/** The distance between two columns: the least at which labels fit, and the largest. */
const [STEP_MIN, STEP_MAX] = [46, 120];
/** The size of the page's text for which these lengths hold. */
const FONT_SIZE = 15;

/**
 * @param {Element} target
 * @param {Attributes} attributes
 */
function setAttributes(target, attributes) {
  for (const [name, value] of Object.entries(attributes)) target.setAttribute(name, `${value}`);
}

/**
 * @param {string} tag
 * @param {Attributes} attributes
 * @param {(Node | string)[]} children
 */
function shape(tag, attributes, ...children) {
  const made = document.createElementNS('http://www.w3.org/2000/svg', tag);
  setAttributes(made, attributes);
  made.append(...children);
  return made;
}

/**
 * @param {Point} from
 * @param {Point} to
 * @param {Attributes} style
 */
const line = (from, to, style) => shape('line', { x1: from.x, y1: from.y, x2: to.x, y2: to.y, ...style });

/**
 * @param {Point} centre
 * @param {string} fill
 */
const cross = ({ x, y }, fill) => shape('path', { d: `M${x - 6} ${y - 6}l12 12m0 -12l-12 12`, stroke: fill, 'stroke-width': 3 });

/**
 * Returns a text above or below a point, with a halo against the arrows behind it.
 * @param {Sheet} sheet
 * @param {Point} point
 * @param {-1 | 1} side
 * @param {string | null} text
 */
function label({ colour }, { x, y }, side, text) {
  if (!text) return [];
  const halo = { stroke: colour('bg'), 'stroke-width': 4, 'stroke-linejoin': 'round', 'paint-order': 'stroke' };
  return [shape('text', { x, y: y + side * 21 + 4, fill: colour('text'), ...halo }, text)];
}

/**
 * @param {Sheet} sheet
 * @param {Arrow} arrow
 */
function drawArrow({ scene, colour, at }, { name: [from, to, kind, message], sent_at, arrived_at, lost_at }) {
  const stroke = colour(`member-${scene.messages[message ?? 0].from}`);
  const start = at(sent_at, from);
  // A packet that has not arrived ends before the lane.
  const end = arrived_at === null ? at(lost_at ?? scene.ticks + 1, to + Math.sign(from - to) * 0.3) : at(arrived_at, to);
  const [dx, dy] = [end.x - start.x, end.y - start.y];
  // A straight arrow across a lane would often hit a mark there, and look like a relay.
  const bend = Math.abs(dy) > LANE ? { x: 0.8 * dx, y: 0.3 * dy } : { x: dx / 2, y: dy / 2 };
  const angle = Math.atan2(dy - bend.y, dx - bend.x);
  const gap = arrived_at === null ? 0 : RADIUS + 2;
  const tip = `${(dx - gap * Math.cos(angle)).toFixed(1)} ${(dy - gap * Math.sin(angle)).toFixed(1)}`;
  const style = { stroke, 'stroke-width': kind === 'message' ? 2.5 : 1, transform: `translate(${start.x} ${start.y})` };
  const way = shape('path', { d: `M0 0Q${bend.x} ${bend.y} ${tip}`, 'stroke-dasharray': arrived_at === null ? '6 5' : 'none' });
  if (lost_at !== null) return [shape('g', style, way), cross(end, stroke)];
  const head = shape('path', { d: 'M-8 -4l8 4l-8 4', transform: `translate(${tip}) rotate(${Math.round((angle * 180) / Math.PI)})` });
  return [shape('g', style, way, head)];
}

/**
 * Returns the bars along which messages have waited in hold-back queues.
 * @param {Sheet} sheet
 */
function drawWaits({ scene, colour, at }) {
  return scene.members.flatMap(({ queue, is_running }, member) => {
    const marks = scene.marks.filter((mark) => mark.member === member);
    return scene.messages.flatMap((_, message) => {
      const own = marks.filter((mark) => 'message' in mark && mark.message === message);
      const isQueued = is_running && queue.some((it) => it.message === message);
      const until = own.find((mark) => mark.kind === 'delivered')?.tick ?? (isQueued ? scene.ticks + 1 : 0);
      if (!own.length || until <= own[0].tick) return [];
      return [line(at(own[0].tick, member), at(until, member), { stroke: colour('wait'), 'stroke-width': 7 })];
    });
  });
}

/**
 * @param {Sheet} sheet
 * @param {Mark} mark
 */
function drawMark(sheet, mark) {
  const { scene, colour, at, step } = sheet;
  const point = at(mark.tick, mark.member);
  const { x, y } = point;
  if (mark.kind === 'crashed') return [cross(point, colour('bad')), ...label(sheet, point, -1, 'crash')];
  if (mark.kind === 'view') {
    const diamond = shape('path', { d: `M${x} ${y - 8}l8 8l-8 8l-8 -8z`, fill: colour('soft') });
    return [diamond, ...label(sheet, point, 1, mark.members.map((it) => scene.members[it].name).join(', '))];
  }
  const { from, text, clock, agreed } = scene.messages[mark.message];
  const own = colour(`member-${from}`);
  if (mark.kind === 'arrived' && mark.packet !== 'message') {
    const dot = shape('circle', { cx: x, cy: y, r: 4, stroke: own, fill: mark.packet === 'decision' ? own : colour('bg') });
    const isLast = scene.arrows.some(({ name, sent_at }) => name[2] === 'decision' && name[3] === mark.message && sent_at === mark.tick);
    const picked = mark.packet === 'proposal' && isLast ? `picks ${agreed}` : null;
    return [dot, ...label(sheet, point, -1, mark.priority), ...label(sheet, point, 1, picked)];
  }
  const isDelivered = scene.marks.some((it) => it.kind === 'delivered' && it.member === mark.member && it.tick === mark.tick);
  const style = { stroke: own, fill: isDelivered ? own : colour('bg') };
  const number = shape('text', { x, y: y + 4, fill: isDelivered ? colour('bg') : own, 'font-weight': 700 }, `${mark.message + 1}`);
  if (mark.kind === 'wrote') {
    const [characters, room] = [[...text], Math.floor(step / 5)];
    const short = characters.length > room ? `${characters.slice(0, room).join('')}…` : text;
    const square = shape('rect', { x: x - RADIUS, y: y - RADIUS, width: 2 * RADIUS, height: 2 * RADIUS, rx: 3, ...style });
    return [square, number, ...label(sheet, point, -1, short), ...label(sheet, point, 1, scene.order === 'causal' ? clock : null)];
  }
  const violates = mark.kind === 'delivered' && scene.outcomes.some((it) => it.order === scene.order && isMarked(it, mark.member, mark.message));
  const ring = violates ? [shape('circle', { class: 'marked', cx: x, cy: y, r: RADIUS + 6, stroke: colour('bad'), 'stroke-width': 3 })] : [];
  // An author who delivers at once has drawn its square here.
  if (scene.marks.some((it) => it.kind === 'wrote' && it.tick === mark.tick)) return ring;
  return [shape('circle', { cx: x, cy: y, r: RADIUS, ...style }), number, ...ring];
}

/** @param {Sheet} sheet */
function drawNames({ scene, colour, at }) {
  const style = { x: LEFT / 2, 'font-size': FONT_SIZE, 'font-weight': 700 };
  return scene.members.map(({ name }, member) => shape('text', { ...style, y: at(0, member).y + 5, fill: colour(`member-${member}`) }, name));
}

/**
 * Returns an event in words.
 * @param {Scene} scene
 * @param {Mark} mark
 */
function describe({ members }, mark) {
  const { name } = members[mark.member];
  if (mark.kind === 'crashed') return `${name} crashes.`;
  if (mark.kind === 'view') return `The view at ${name} becomes ${mark.members.map((it) => members[it].name).join(', ')}.`;
  if (mark.kind === 'arrived' && mark.packet !== 'message') return `${name} gets the ${mark.packet} ${mark.priority} for ${mark.message + 1}.`;
  return `${name} ${{ wrote: 'writes', arrived: 'receives', delivered: 'delivers' }[mark.kind]} ${mark.message + 1}.`;
}

/** @param {Scene} scene */
export function drawDiagram(scene) {
  const [frame, styles] = [byId('drawing'), getComputedStyle(document.documentElement)];
  const natural = parseFloat(styles.fontSize) / FONT_SIZE;
  const room = Math.floor(frame.clientWidth / natural);
  const step = Math.floor(Math.min(Math.max((room - LEFT - 16) / (scene.ticks + 1), STEP_MIN), STEP_MAX));
  const [width, height] = [Math.max(room, LEFT + (scene.ticks + 1) * step + 16), 2 * TOP + (scene.members.length - 1) * LANE];
  const scale = natural * zoomFor(room / width);
  // The controls below stay where they are while the diagram shrinks.
  frame.style.minHeight = `${Math.ceil(height * natural)}px`;
  /** @type {Map<string, string>} */
  const colours = new Map();
  const colour = (/** @type {string} */ name) => {
    if (!colours.has(name)) colours.set(name, styles.getPropertyValue(`--${name}`).trim());
    return colours.get(name) ?? '';
  };
  /** @type {Sheet} */
  const sheet = { scene, colour, step, at: (tick, member) => ({ x: LEFT + tick * step, y: TOP + member * LANE }) };
  const lanes = scene.members.map((_, member) => {
    const start = sheet.at(0, member);
    const crash = scene.marks.find((mark) => mark.member === member && mark.kind === 'crashed');
    return line(start, crash ? sheet.at(crash.tick, member) : { x: width - 12, y: start.y }, { stroke: colour('line') });
  });
  const description = scene.marks.map((mark) => describe(scene, mark)).join(' ') || 'Nothing has happened yet.';
  const size = { width: Math.floor(width * scale), height: Math.ceil(height * scale), viewBox: `0 0 ${width} ${height}` };
  const style = { fill: 'none', 'stroke-width': 2, 'font-family': 'system-ui, sans-serif', 'font-size': 12, 'text-anchor': 'middle' };
  const layers = [
    [shape('rect', { width: '100%', height, fill: colour('bg') }), ...lanes, ...drawNames(sheet)],
    drawWaits(sheet),
    scene.arrows.flatMap((arrow) => drawArrow(sheet, arrow)),
    scene.marks.flatMap((mark) => drawMark(sheet, mark)),
  ];
  if (!frame.children.length) {
    frame.append(shape('svg', { role: 'img', ...style }, ...layers.map(() => shape('g', {}))), shape('svg', { class: 'names', 'aria-hidden': 'true', ...style }));
  }
  const [diagram, margin] = frame.children;
  setAttributes(diagram, { 'aria-label': description, ...size });
  // Most of a long run stays as it is, and the browser need not lay that out again.
  for (const [index, shapes] of layers.entries()) update(diagram.children[index], shapes);
  // A copy of the names stays in sight while the diagram scrolls.
  setAttributes(margin, { width: NAMES_WIDTH * scale, height: size.height, viewBox: `0 0 ${NAMES_WIDTH} ${height}` });
  update(margin, drawNames(sheet));
}

/** Scrolls to the latest events. */
export function showEnd() {
  byId('drawing').scrollLeft = byId('drawing').scrollWidth;
}

/**
 * Draws the diagram in another size, with the same moment in the middle.
 * @param {Scene} scene
 */
export function resizeDiagram(scene) {
  const frame = byId('drawing');
  const middle = (frame.scrollLeft + frame.clientWidth / 2) / frame.scrollWidth;
  drawDiagram(scene);
  frame.scrollLeft = middle * frame.scrollWidth - frame.clientWidth / 2;
}
