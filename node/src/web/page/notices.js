// Notices at the top right. They say what has changed, and go away when it is over.

import { $, make } from './dom.js';

const SHOWN_MS = 12_000;
/** Kinds that stay until they are over, or until the user closes them. */
const STAYING = /^(help|key_changed|name_taken|store_trouble|unreachable|link)$/;
/** Kinds that only say that all is well. */
const QUIET = /_back$|^(peer_met|settled|address_changed|outbox|progress|tracker_awaited)$/;

/** Shows a notice. A newer one of the same kind about the same user replaces it, and `peer_back` ends all `peer_...`. */
export function notice({ event = 'error', kind = event, user, title, text }) {
  const ended = kind.replace(/back$/, '');
  close((other) => other.user === user && other.kind.startsWith(ended));
  if (QUIET.test(kind)) return;
  const end = () => element.remove();
  // Names keep their small letters.
  const sentence = user && text.startsWith(user) ? text : text[0].toUpperCase() + text.slice(1);
  const element = make('div', {}, make('p', {}, title && make('b', {}, `${title} `), sentence), make('button', { onclick: end, 'aria-label': 'Close' }, '✕'));
  $('#notices').append(Object.assign(element, { kind, user }));
  if (!STAYING.test(kind)) setTimeout(end, SHOWN_MS);
}

/** Removes notices that are over. Their elements have `kind` and `user`. */
export const close = (isOver) => [...$('#notices').children].filter(isOver).forEach((element) => element.remove());
