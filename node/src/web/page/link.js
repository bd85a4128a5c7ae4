// The socket to the node: typed lines go out, events come in. It connects again by itself.

const RETRY_MS = 500;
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

export const isConnected = () => isIn;

/** Connects with the page's secret. `handlers`: `event(event)`, `open()` and `closed(isRefused, reason)`. */
export function connect(secret, handlers) {
  socket = new WebSocket(new URL('socket', location.href).href.replace(/^http/, 'ws'));
  socket.binaryType = 'arraybuffer';
  socket.onopen = () => socket.send(secret);
  socket.onmessage = ({ data }) => {
    if (typeof data !== 'string') return transfer.resolve(new Uint8Array(data));
    // The first event proves that the node has accepted the secret.
    if (!isIn) {
      [isIn, typed] = [true, 0];
      handlers.open();
    }
    data.trimEnd().split('\n').forEach((line) => receive(JSON.parse(line), handlers));
    send();
  };
  socket.onclose = ({ code, reason }) => {
    [transfer, ...asked.values()].forEach((question) => question?.reject(LOST));
    asked.clear();
    const isRefused = code === 1008 && !isIn;
    isIn = false;
    handlers.closed(isRefused, reason);
    if (!isRefused) setTimeout(connect, RETRY_MS, secret, handlers);
  };
}

function receive(event, handlers) {
  const answer = asked.get(event.re);
  if (event.event === 'understood') return answer?.understood(event);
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
