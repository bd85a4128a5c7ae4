// The lesson's page. The program sends its whole state after each change, and this shows it.

import { part, showColumns } from './columns.js';
import { drawDiagram } from './diagram.js';

/**
 * Nodes and messages are named by their index.
 * @typedef {{ kind: 'wrote' | 'waits' | 'delivered', node: number, message: number, caught_up?: boolean }} MessageStage
 * @typedef {MessageStage | { kind: 'view', node: number, members: string[] } | { kind: 'released' }} TraceEvent
 * @typedef {{ name: string, members: string[], waiting: { message: number, reason: string }[] }} LessonNode
 * @typedef {{ step: number } | 'release' | { write: { node: number, text: string } }} LessonRequest
 */

/**
 * @typedef {object} State
 * @property {number} step The index of the step.
 * @property {number} steps
 * @property {string} title
 * @property {string} order
 * @property {string} explanation
 * @property {string | null} release The label of the button that opens the links, while some are blocked.
 * @property {[number, number][]} held Links, each from a node to a node.
 * @property {[number, number][]} cut
 * @property {boolean} full Whether the step takes no more messages.
 * @property {number} text_max
 * @property {LessonNode[]} nodes
 * @property {{ from: number, text: string }[]} messages
 * @property {TraceEvent[]} events What the nodes have done, in sequence.
 */

const RETRY_MS = 1000;
/** The code with which the program refuses a secret. */
const REFUSED = 1008;

const [back, replay, next, release] = ['#back', '#replay', '#next', '#release'].map((id) => part(document, id, HTMLButtonElement));
const drawing = part(document, '#drawing', HTMLElement);
/** @type {State | undefined} */
let state;
/** @type {WebSocket | undefined} The socket, while the program listens to it. */
let admitted;

/**
 * Changes a text only if it differs, because a screen reader reads each change aloud.
 * @param {string} selector
 * @param {string} text
 */
function say(selector, text) {
  const element = part(document, selector, HTMLElement);
  if (element.textContent !== text) element.textContent = text;
}

/** @param {LessonRequest} request */
function ask(request) {
  admitted?.send(JSON.stringify(request));
}

function show() {
  if (!state) return;
  const focused = document.activeElement;
  part(document, '#lesson', HTMLElement).hidden = false;
  say('#position', `Decury lesson · step ${state.step + 1} of ${state.steps} · ${state.order} order`);
  say('#title', state.title);
  say('#explanation', state.explanation);
  say('#release', state.release ?? '');
  say('#status', state.full ? 'This step has no room for more messages. Replay starts it anew.' : '');
  release.hidden = !state.release;
  release.disabled = replay.disabled = !admitted;
  back.disabled = !admitted || state.step === 0;
  next.disabled = !admitted || state.step === state.steps - 1;
  next.classList.toggle('primary', !state.release);
  showColumns(state, Boolean(admitted) && !state.full, (node, text) => ask({ write: { node, text } }));
  drawDiagram(state, drawing);
  // The keyboard must not stay on a control that has gone.
  if (focused?.matches(':disabled, [hidden]')) [release, next, replay].find((it) => !it.disabled && !it.hidden)?.focus();
}

function connect() {
  const socket = new WebSocket(new URL('socket', location.href).href.replace(/^http/, 'ws'));
  socket.onopen = () => socket.send(location.hash.slice(1));
  socket.onmessage = ({ data }) => {
    [admitted, state] = [socket, JSON.parse(data)];
    show();
  };
  socket.onclose = ({ code }) => {
    if (admitted) {
      admitted = undefined;
      show();
    }
    if (code === REFUSED) return say('#status', 'This address lacks the lesson’s secret. Open the whole address that the program has printed.');
    say('#status', 'The lesson has ended. Run “decury lesson” to start it again.');
    setTimeout(connect, RETRY_MS);
  };
}

[back, replay, next].forEach((button, index) => {
  button.addEventListener('click', () => state && ask({ step: state.step + index - 1 }));
});
release.addEventListener('click', () => ask('release'));
addEventListener('resize', () => state && drawDiagram(state, drawing));
addEventListener('hashchange', () => location.reload());
connect();
