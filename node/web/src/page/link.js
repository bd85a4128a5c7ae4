// The socket to the node: lines go out, events come in. It connects again by itself, and then repeats the lines that
// have no answer. Each has an id, so the node executes it once.

import { FetchSocket } from './fetch-socket.js';
import { language, t } from './language.js';
import { BY_KEY, introduction, keepRun, noteOwner, proof, register } from './owner.js';
import { forgetSecret, forgetVisit, hasVisitEnded, isScanned, keepSecret, nextSecret, noteVisits, replaceCode, secretFor } from './secrets.js';

/** @typedef {{ code?: string, text: string, page_text?: string, typed_text?: string, file?: string }} Failure */
/** @typedef {any} NodeEvent An event of docs/reference/socket.md. */
/** @typedef {{ knock: string } | { secret: string }} Knock A new person's name, or the secret of a visitor of another group. */
/** @typedef {'refused' | 'denied' | 'elsewhere'} End Why no further attempt follows. */

/**
 * @typedef {object} Handlers
 * @property {(event: NodeEvent) => void} event
 * @property {(event: NodeEvent) => void} outside Gets the events before `ready`.
 * @property {() => void} open
 * @property {(end: End | undefined, reason: string) => void} closed
 */

/**
 * @typedef {object} Line
 * @property {string} id
 * @property {string} line
 * @property {number} [mark] The node's mark when the line first left. By it, the node knows whether it may have forgotten the id.
 * @property {(mark: number) => void} [leaving] Is called before it first leaves.
 * @property {(event: NodeEvent) => void} [understood] Gets the meaning of a typed line, ahead of the answer.
 * @property {boolean} [isRequest] Whether it fails without a connection. Only the outbox outlasts the page, and so may wait.
 * @property {(event: NodeEvent) => void} resolve
 * @property {(error: Failure) => void} reject
 */

const RETRY_MS = 500;
/** Silence after which the page tests its connection. */
const SILENCE_MS = 5000;
/** The time for the answer. It doubles after a miss, since a long message may be ahead of it on a slow link. */
const ANSWER_MS = 10_000;
const ANSWER_MAX_MS = 160_000;
/** The time for the answer when the browser says that the network may have changed. */
const DOUBTED_MS = 4000;
/** The time without a connection after which requests fail. */
const OFFLINE_MS = 3000;
export const OFFLINE = { code: 'offline', text: t('There is no connection to Decury, so this was not done. Try again when it is back.') };
const BROKEN = { code: 'unsure', text: t('The connection to Decury broke, so this may not have been done. Check when it is back.') };
/** The node closes the socket for a longer message. */
const MESSAGE_MAX = 262144;

/** @type {Line[]} */
const unsent = [];
/** @type {Map<number, Line>} The lines that wait for their answers, by their numbers on this socket. */
const unanswered = new Map();
/** Reports `lost` when a connection ends. */
export const linkEvents = new EventTarget();

/** @type {Handlers} */
let handlers;
/** @type {WebSocket | FetchSocket | null} */
let socket = null;
let isOpen = false;
/** Whether the node has taken this socket's secret. */
let isAccepted = false;
let secret = '';
/** The group at whose door the page is. */
let door = '';
/** @type {Knock | undefined} One that has no answer yet. */
let knocking;
let isIn = false;
let lineCount = 0;
let mark = 0;
let heardAt = 0;
let lostAt = 0;
let deadline = Infinity;
let answerMs = ANSWER_MS;
let retry = 0;
/** The number of attempts in a row at which the node's files could be read, but no WebSocket opened. */
let blocked = 0;
/** The same for the requests that stand in for one. */
let refused = 0;

/** Whether the node answers, but takes no lines from this page. One failure may be the node's start. */
export const isBlocked = () => refused > 1;

export const isConnected = () => isIn;

/** Returns the secret that the node has accepted. */
export const currentSecret = () => secret;

export const newId = () => Array.from(crypto.getRandomValues(new Uint32Array(3)), (part) => part.toString(36)).join('');

/**
 * Connects with the best secret that the browser has.
 * @param {Handlers} given
 */
export function connect(given = handlers) {
  handlers = given;
  clearTimeout(retry);
  retry = 0;
  if (socket) return;
  secret = nextSecret() ?? '';
  if (!secret) return handlers.closed('refused', '');
  const own = openSocket();
  isAccepted = false;
  socket = own;
  deadline = performance.now() + ANSWER_MS;
  own.onopen = async () => {
    isOpen = true;
    if (!(own instanceof FetchSocket)) blocked = 0;
    own.send(secret === BY_KEY ? await introduction() : secret);
  };
  own.onmessage = async (/** @type {{ data: string | ArrayBuffer }} */ { data }) => {
    refused = 0;
    heardAt = performance.now();
    deadline = Infinity;
    // Only updates are compressed, and no other one comes before this one is applied.
    const text = typeof data === 'string' ? data : await decompress(data);
    for (const line of text.trimEnd().split('\n')) {
      if (socket === own) receive(JSON.parse(line));
    }
  };
  own.onclose = (/** @type {{ code: number, reason: string }} */ { code, reason }) => {
    if (!isOpen || (own instanceof FetchSocket && !isAccepted && !reason)) probe(own);
    const isWrong = code === 1008 && !isAccepted;
    if (isWrong) forgetSecret(secret);
    if (hasVisitEnded()) drop('denied');
    else if (!nextSecret()) drop('refused', reason);
    else if (isWrong) tryNextSecret();
    else drop(code === 1000 && reason.includes('elsewhere') ? 'elsewhere' : undefined, reason);
  };
}

/** Each restart ends the owner's secret, so that is no news for her. */
function tryNextSecret() {
  socket = null;
  isOpen = false;
  connect();
}

/** A browser or a proxy may let no WebSocket through. The same lines then take plain requests, to the same encrypted address. */
function openSocket() {
  const query = `?lean&lang=${language}`;
  if (blocked > 1 || !window.WebSocket) return new FetchSocket(new URL(`lines${query}`, location.href));
  const address = new URL(`socket${query}${'DecompressionStream' in window ? '&gzip' : ''}`, location.href);
  return Object.assign(new WebSocket(address.href.replace(/^http/, 'ws')), { binaryType: 'arraybuffer' });
}

/** @param {ArrayBuffer} bytes */
const decompress = (bytes) => new Response(new Response(bytes).body?.pipeThrough(new DecompressionStream('gzip'))).text();

/** @param {NodeEvent} event */
function receive(event) {
  if (event.event === 'challenge') return void prove(event.text);
  isAccepted = true;
  switch (event.event) {
    case 'pong':
      answerMs = ANSWER_MS;
      return;
    case 'understood':
      mark = event.mark;
      return unanswered.get(event.re)?.understood?.(event);
    case 'secret':
      return takeSecret(event.secret);
    case 'denied':
      forgetSecret(secret);
      if (isIn) forgetVisit();
      return drop('denied');
    case 'door': {
      door = event.group;
      const known = secretFor(door);
      if (knocking && !event.knocked && !known) knock(knocking);
      if (event.knocked || !known) break;
      // The code is new, but this browser has been here.
      keepSecret(door, known);
      return drop();
    }
    case 'error':
      if (knocking && 'secret' in knocking && event.code === 'no_such_user') forgetSecret(knocking.secret);
      knocking = undefined;
      break;
    case 'knocked':
    case 'returned':
      knocking = undefined;
      secret = event.secret;
      keepSecret(event.group ?? door, secret);
      break;
    case 'welcome':
    case 'ready':
      if (!isIn) enter(event);
  }
  if (!isIn) return handlers.outside(event);
  const line = unanswered.get(event.re);
  unanswered.delete(event.re);
  handlers.event(event);
  if (event.event === 'error') line?.reject(event);
  else line?.resolve(event);
}

/** @param {string} challenge */
async function prove(challenge) {
  const own = socket;
  own?.send(await proof(challenge));
}

/** @param {string} fresh The node gives it for a ticket or a key, and after the user has replaced hers. */
function takeSecret(fresh) {
  if (isScanned) replaceCode(fresh);
  else keepRun({ secret: fresh, hasKey: secret === BY_KEY });
  secret = fresh;
  if (isIn && !isScanned) register(tell);
}

/** @param {NodeEvent} ready */
function enter(ready) {
  isIn = true;
  lineCount = 0;
  mark = ready.mark;
  const isOwner = !ready.visits && !isScanned;
  if (ready.visits) noteVisits(secret, ready.visits);
  if (isOwner) noteOwner(secret);
  // The first page has no place for a key yet.
  if (isOwner && ready.event === 'ready') register(tell);
  flush();
  handlers.open();
}

/**
 * A browser does not say why a socket has failed, so this tries a file.
 * @param {WebSocket | FetchSocket} failed
 */
async function probe(failed) {
  const answer = await fetch('icon.svg', { method: 'HEAD', cache: 'no-store' }).catch(() => null);
  if (!answer?.ok) [blocked, refused] = [0, 0];
  else if (isIn) return;
  else if (failed instanceof FetchSocket) refused += 1;
  else blocked += 1;
}

/**
 * Gives the socket up. A dead one would take minutes to report its end.
 * @param {End} [end]
 */
function drop(end, reason = '') {
  if (!socket) return;
  socket.onopen = socket.onmessage = socket.onclose = null;
  socket.close();
  socket = null;
  isOpen = false;
  door = '';
  if (isIn) lostAt = performance.now();
  isIn = false;
  deadline = Infinity;
  unsent.unshift(...unanswered.values());
  unanswered.clear();
  linkEvents.dispatchEvent(new Event('lost'));
  handlers.closed(end, reason);
  if (!end) retry = setTimeout(() => connect(), RETRY_MS);
}

/** @param {number} timeout */
function ping(timeout) {
  if (isOpen) socket?.send('{}');
  deadline = Math.min(deadline, performance.now() + timeout);
}

function failRequests() {
  if (isIn || performance.now() - lostAt < OFFLINE_MS) return;
  for (const line of unsent.splice(0)) {
    if (line.isRequest) line.reject(line.mark === undefined ? OFFLINE : BROKEN);
    else unsent.push(line);
  }
}

let watchedAt = 0;
setInterval(() => {
  const now = performance.now();
  // If the page itself has not run, the answer may be here and unread.
  const hasRun = now - watchedAt < 2000 || document.hidden;
  watchedAt = now;
  failRequests();
  if (!socket) return;
  if (now > deadline && hasRun) {
    if (isIn) answerMs = Math.min(2 * answerMs, ANSWER_MAX_MS);
    if (!isOpen) probe(socket);
    drop();
  } else if (deadline === Infinity && now - heardAt > SILENCE_MS) {
    ping(answerMs);
  }
}, 1000);

function doubt() {
  if (retry) connect();
  else if (socket && !document.hidden) ping(DOUBTED_MS);
}
window.addEventListener('online', doubt);
window.addEventListener('offline', doubt);
document.addEventListener('visibilitychange', doubt);

/**
 * Asks the host to let a visitor in. Returns whether there is a connection; otherwise the next one carries the knock.
 * @param {Knock} message
 */
export function knock(message) {
  knocking = message;
  if (!door || isIn) return false;
  socket?.send(JSON.stringify(message));
  return true;
}

/**
 * Says something that holds for this connection only, and so does not wait for the next one.
 * @param {{ timeline: import('timeline').Request } | { notifies?: string } | { remember: object }} message
 * @returns {boolean} Whether there is one.
 */
export function tell(message) {
  if (isIn) socket?.send(JSON.stringify(message));
  return isIn;
}

/** @param {import('timeline').Request} timeline */
export const request = (timeline) => tell({ timeline });

function flush() {
  if (!isIn) return;
  for (const line of unsent.splice(0)) {
    const message = JSON.stringify({ id: line.id, mark: line.mark, line: line.line });
    if (line.mark === undefined) {
      line.mark = mark;
      line.leaving?.(mark);
    }
    unanswered.set(++lineCount, line);
    socket?.send(message);
  }
}

/**
 * Sends a line until the node answers it.
 * @param {Line} line
 */
export function submit(line) {
  if (new Blob([JSON.stringify(line.line)]).size > MESSAGE_MAX) {
    queueMicrotask(() => line.reject({ code: 'too_long', text: t('longer than 65536 bytes; message not sent') }));
    return;
  }
  unsent.push(line);
  flush();
  failRequests();
}

/**
 * Sends a line as a script would, or the fields of a form, and returns the first event that answers it. An `error` is thrown.
 * @param {string | object} line
 * @param {Line['understood']} [understood]
 * @returns {Promise<NodeEvent>}
 */
export const ask = (line, understood) => new Promise((resolve, reject) => {
  submit({ id: newId(), line: typeof line === 'string' ? line : JSON.stringify(line), isRequest: true, understood, resolve, reject });
});

/**
 * Does the same, and returns an empty object instead of an error.
 * @param {string | object} line
 */
export const query = (line) => ask(line).catch(() => ({}));
