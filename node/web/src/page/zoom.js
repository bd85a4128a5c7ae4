// Enlarges and moves the viewer's photo, with fingers, the mouse or keys.

import { $ } from './dom.js';

/** @typedef {{ x: number, y: number }} Point From the middle of the stage. */

const KEY_FACTOR = 1.5;
const KEY_STEP = 80;
/** The pixels on the screen for one of the photo, at most. */
const MAGNIFIED_MAX = 4;
/** The pixels that a tap may move, and that a swipe must. */
const TAP_MAX = 8;
const SWIPE_MIN = 60;
const MIDDLE = { x: 0, y: 0 };

/** @type {HTMLElement} */
const stage = $('#stage');
/** @type {Map<number, Point>} */
const pointers = new Map();
/** At 1, the photo fits the stage. */
let scale = 1;
let offset = MIDDLE;
/** @type {{ from: Point, isOnPhoto: boolean, isTap: boolean } | undefined} The gesture under way, unless it has had two fingers. */
let gesture;

/** @returns {HTMLImageElement} */
const photo = () => $('img', stage);

/** @type {(value: number, low: number, high: number) => number} */
const clamp = (value, low, high) => Math.max(low, Math.min(value, high));

/** @type {(one: Point, other: Point) => number} */
const distance = (one, other) => Math.hypot(one.x - other.x, one.y - other.y);

/** @type {(event: MouseEvent) => Point} */
function pointOf({ clientX, clientY }) {
  const { left, top, width, height } = stage.getBoundingClientRect();
  return { x: clientX - left - width / 2, y: clientY - top - height / 2 };
}

/** @type {(x: number, y: number) => void} No edge of the photo comes further in than that of the stage. */
function move(x, y) {
  const spareX = Math.max(0, photo().offsetWidth * scale - stage.clientWidth) / 2;
  const spareY = Math.max(0, photo().offsetHeight * scale - stage.clientHeight) / 2;
  offset = { x: clamp(offset.x + x, -spareX, spareX), y: clamp(offset.y + y, -spareY, spareY) };
  photo().style.transform = `translate(${offset.x}px, ${offset.y}px) scale(${scale})`;
  stage.classList.toggle('zoomed', scale > 1);
}

/** Returns the scale at which the photo has its own size. */
const ownScale = () => photo().naturalWidth / photo().offsetWidth || 1;

/** @type {(factor: number, fixed?: Point) => void} */
function zoom(factor, fixed = MIDDLE) {
  const before = scale;
  scale = clamp(scale * factor, 1, MAGNIFIED_MAX * ownScale());
  const growth = scale / before - 1;
  move((offset.x - fixed.x) * growth, (offset.y - fixed.y) * growth);
}

export const resetZoom = () => zoom(0);

/** @param {string} key Returns whether it concerns the zoom. Arrows do only while the photo is enlarged. */
export function zoomByKey(key) {
  const factor = { '+': KEY_FACTOR, '=': KEY_FACTOR, '-': 1 / KEY_FACTOR, 0: 0 }[key];
  const step = { ArrowLeft: [1, 0], ArrowRight: [-1, 0], ArrowUp: [0, 1], ArrowDown: [0, -1] }[key];
  if (factor !== undefined) zoom(factor);
  else if (step && scale > 1) move(KEY_STEP * step[0], KEY_STEP * step[1]);
  else return false;
  return true;
}

/** @param {{ swiped: (step: number) => void, missed: () => void }} handlers For a swipe, and for a tap beside the photo. */
export function followGestures({ swiped, missed }) {
  stage.onpointerup = (event) => {
    if (!pointers.delete(event.pointerId) || !gesture) return;
    const across = gesture.from.x - pointOf(event).x;
    if (scale === 1 && Math.abs(across) >= SWIPE_MIN) swiped(Math.sign(across));
  };
  stage.onclick = (event) => {
    if (!gesture?.isTap) return;
    if (scale > 1) resetZoom();
    else if (!gesture.isOnPhoto) missed();
    // A long screenshot gets the whole width.
    else zoom(Math.max(2, Math.min(ownScale(), stage.clientWidth / photo().offsetWidth)), pointOf(event));
  };
}

stage.onpointerdown = (event) => {
  if (event.button !== 0) return;
  if (event.isPrimary) pointers.clear();
  gesture = pointers.size ? undefined : { from: pointOf(event), isOnPhoto: event.target !== stage, isTap: true };
  pointers.set(event.pointerId, pointOf(event));
  stage.setPointerCapture(event.pointerId);
};
stage.onpointermove = (event) => {
  const from = pointers.get(event.pointerId);
  if (!from) return;
  const to = pointOf(event);
  const other = [...pointers.values()].find((point) => point !== from);
  pointers.set(event.pointerId, to);
  if (gesture && distance(gesture.from, to) > TAP_MAX) gesture.isTap = false;
  if (other) zoom(distance(other, to) / (distance(other, from) || 1), other);
  else move(to.x - from.x, to.y - from.y);
};
stage.onpointercancel = ({ pointerId }) => pointers.delete(pointerId);
stage.onwheel = (event) => {
  event.preventDefault();
  // A pinch on a touchpad comes as small steps with Ctrl.
  zoom(2 ** (-event.deltaY / (event.ctrlKey ? 100 : 300)), pointOf(event));
};
