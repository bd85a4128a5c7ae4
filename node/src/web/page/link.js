// The socket to the node: typed lines go out, events come in. It connects again by itself.

import { forgetSecret, keepSecret, nextSecret, noteVisits, secretFor } from './secrets.js';

const RETRY_MS = 500;
/** Silence after which the page tests its connection, and the time for the answer. */
const [SILENCE_MS, ANSWER_MS] = [5000, 10_000];
/** The time for the answer when the browser says that the network may have changed. */
const DOUBTED_MS = 4000;
const LOST = { text: 'The connection was lost. Perhaps this was sent.' };
/** The node closes the socket for a longer message, or for many more lines in a second. */
const [MESSAGE_MAX, LINES_PER_SECOND] = [262144, 400];

/** Lines that wait for a connection, and those that wait for their answer, by number. */
const [waiting, asked] = [[], new Map()];
let [socket, isIn, typed] = [null, false, 0];
/** The last message about a file, and what to do with its answer. */
let [turn, transfer] = [Promise.resolve(), null];
/** When the present second began, and the number of lines in it. */
let [second, lines] = [0, 0];

/** When the node was last heard, and when it must be heard again, if it was asked. */
let [heard, deadline] = [0, Infinity];
let [handlers, retry] = [null, 0];
/** The number of attempts in a row at which the node's files could be read, but no socket opened. */
let blocked = 0;

/** Whether something on the way, such as a proxy, lets no WebSocket through. One failure may be the node's start. */
export const isBlocked = () => blocked > 1;

export const isConnected = () => isIn;

/**
 * Connects with the best secret that the browser has. `given` has `event(event)`, `outside(event)` for events before
 * `ready`, `open()`, and `closed(end, reason)`. `end` is `refused`, `denied` or `elsewhere` if no attempt follows.
 */
export function connect(given = handlers) {
  handlers = given;
  clearTimeout(retry);
  retry = 0;
  if (socket) return;
  let secret = nextSecret();
  if (!secret) return handlers.closed('refused');
  let [isAccepted, group] = [false, ''];
  socket = new WebSocket(new URL('socket', location.href).href.replace(/^http/, 'ws'));
  socket.binaryType = 'arraybuffer';
  deadline = performance.now() + ANSWER_MS;
  let hasOpened = false;
  socket.onopen = () => {
    hasOpened = true;
    blocked = 0;
    socket.send(secret);
  };
  socket.onmessage = ({ data }) => {
    [heard, deadline, isAccepted] = [performance.now(), Infinity, true];
    if (typeof data !== 'string') return transfer.resolve(new Uint8Array(data));
    for (const event of data.trimEnd().split('\n').map((line) => JSON.parse(line))) {
      if (event.event === 'denied') {
        forgetSecret(secret);
        return drop('denied');
      }
      if (event.event === 'door') {
        group = event.group;
        // The code is new, but this browser has been here.
        if (!event.knocked && secretFor(group)) {
          keepSecret(group, secretFor(group));
          return drop();
        }
      }
      if (event.event === 'knocked') keepSecret(group, secret = event.secret);
      if (event.event === 'ready' && !isIn) {
        [isIn, typed] = [true, 0];
        if (event.visits) noteVisits(secret, event.visits);
        handlers.open();
      }
      if (event.event !== 'pong') isIn ? receive(event, handlers) : handlers.outside(event);
    }
    send();
  };
  socket.onclose = ({ code, reason }) => {
    if (!hasOpened) probe();
    if (code === 1008 && !isAccepted) forgetSecret(secret);
    drop(!nextSecret() ? 'refused' : code === 1000 && /elsewhere/.test(reason) ? 'elsewhere' : undefined, reason);
  };
}

/** A browser does not say why a socket has failed, so this tries plain HTTP. */
async function probe() {
  const answer = await fetch('icon.svg', { method: 'HEAD' }).catch(() => null);
  blocked = answer?.ok && !isIn ? blocked + 1 : 0;
}

/** Gives the socket up. A dead one would take minutes to report its end. */
function drop(end, reason = '') {
  socket.onopen = socket.onmessage = socket.onclose = null;
  socket.close();
  [socket, isIn, deadline] = [null, false, Infinity];
  [transfer, ...asked.values()].forEach((question) => question?.reject(LOST));
  asked.clear();
  handlers.closed(end, reason);
  if (!end) retry = setTimeout(connect, RETRY_MS);
}

function ping(patience) {
  if (socket.readyState === WebSocket.OPEN) socket.send('{}');
  deadline = Math.min(deadline, performance.now() + patience);
}

let watched = 0;
setInterval(() => {
  const now = performance.now();
  // If the page itself has not run, the answer may be here and unread.
  const hasRun = now - watched < 2000 || document.hidden;
  watched = now;
  if (socket && now > deadline && hasRun) drop();
  else if (socket && deadline === Infinity && now - heard > SILENCE_MS) ping(ANSWER_MS);
}, 1000);

function doubt() {
  if (retry) connect();
  else if (socket && !document.hidden) ping(DOUBTED_MS);
}
['online', 'offline'].forEach((name) => window.addEventListener(name, doubt));
document.addEventListener('visibilitychange', doubt);

/** Asks the host to let a visitor in. Returns whether there is a connection for that. */
export function knock(name) {
  const isOpen = socket?.readyState === WebSocket.OPEN && !isIn;
  if (isOpen) socket.send(JSON.stringify({ knock: name }));
  return isOpen;
}

function receive(event, handlers) {
  const answer = asked.get(event.re);
  if (event.event === 'understood') return answer?.understood?.(event);
  asked.delete(event.re);
  handlers.event(event);
  if (event.event === 'error') answer?.reject(event);
  else answer?.resolve(event);
}

function send() {
  if (performance.now() - second >= 1000) [second, lines] = [performance.now(), 0];
  for (; isIn && waiting.length && lines < LINES_PER_SECOND; asked.set(++typed, waiting.shift())) {
    socket.send(waiting[0].line);
    if (++lines === LINES_PER_SECOND) setTimeout(send, 1010);
  }
}

/**
 * Sends a line as a script would, and returns the first event that answers it. An `error` is thrown.
 * @param {string} line
 * @param {(event: object) => void} [understood] Gets the meaning of a typed line, ahead of the answer.
 */
export function ask(line, understood) {
  return new Promise((resolve, reject) => {
    if (new Blob([line]).size > MESSAGE_MAX) return reject({ code: 'too_long', text: 'longer than 65536 bytes; message not sent' });
    waiting.push({ line, understood, resolve, reject });
    send();
  });
}

/** Does the same, and returns nothing instead of an error. */
export const query = (line) => ask(line).catch(() => ({}));

/** Sends or requests a part of a file, one after the other. Returns the new position, and the part that was read. */
export async function exchange(request, content = '') {
  const answer = turn.then(() => new Promise((resolve, reject) => {
    if (!isIn) throw LOST;
    transfer = { resolve, reject };
    socket.send(new Blob([JSON.stringify(request), '\n', content]));
  }));
  turn = answer.catch(() => {});
  const bytes = await answer;
  const end = bytes.indexOf(10);
  const { at, error } = JSON.parse(new TextDecoder().decode(bytes.subarray(0, end)));
  if (error) throw { text: error, isAnswer: true };
  return { at, part: bytes.subarray(end + 1) };
}
