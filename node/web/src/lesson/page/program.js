// Asks the program to play a run. It keeps no state, so a new connection continues where the old one has ended.

/** @import { Answer, Run } from './types.js' */

const ENDED = { refused: 'The lesson has ended. Run “decury lesson” again, and go on here.' };

/** @type {WebSocket | undefined} */
let socket;

/**
 * The caller waits for one answer before it asks again.
 * @param {Run & { guess?: number }} request
 * @returns {Promise<Answer>}
 */
export function ask(request) {
  if (socket?.readyState !== WebSocket.OPEN) socket = new WebSocket(new URL('socket', location.href).href.replace(/^http/, 'ws'));
  const used = socket;
  return new Promise((resolve) => {
    const send = () => used.send(JSON.stringify(request));
    used.onmessage = ({ data }) => resolve(JSON.parse(data));
    used.onclose = () => resolve(ENDED);
    if (used.readyState === WebSocket.OPEN) send();
    else used.onopen = send;
  });
}
