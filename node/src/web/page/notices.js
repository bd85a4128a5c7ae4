// Notices at the top right. They say what has changed, and go away when it is over.

import { isAttended } from './attention.js';
import { $, make } from './dom.js';

const SHOWN_S = 12;
/** Kinds that stay until the user closes them, beside those that the node calls `standing`. */
const STAYING = /^(help|link|question|unsent|browser|verify_code)$/;
/** Kinds that only say that all is well. */
const QUIET = /^((peer|tracker)_back|peer_met|settled|address_changed|outbox|progress|tracker_awaited)$/;

/**
 * Shows a notice. A newer one of the same kind about the same user replaces it. A `standing` one stays until the node says
 * that it is over. `choices` are pairs of a button's text and its action.
 */
export function notice({ event = 'error', kind = event, user, group, standing, title, text, choices = [] }) {
  close((other) => other.standing === standing && other.user === user && other.kind === kind);
  if (QUIET.test(kind)) return;
  const end = () => element.remove();
  // Names keep their small letters.
  const sentence = user && text.startsWith(user) ? text : text[0].toUpperCase() + text.slice(1);
  const buttons = choices.filter(Boolean).map(([words, act]) => make('button', { class: 'choice', onclick: () => { end(); act(); } }, words));
  const element = make('div', {}, make('p', {}, title && make('b', {}, `${title} `), sentence, ...buttons), make('button', { onclick: end, 'aria-label': 'Close' }, '✕'));
  $('#notices').append(Object.assign(element, { kind, user, group, standing }));
  if (!standing && !STAYING.test(kind)) element.secondsLeft = SHOWN_S;
}

// Only the time counts in which the user could read a notice.
setInterval(() => { if (isAttended()) close((element) => --element.secondsLeft <= 0); }, 1000);

/** Removes notices that are over. Their elements have `kind` and `user`. */
export const close = (isOver) => [...$('#notices')?.children ?? []].filter(isOver).forEach((element) => element.remove());
