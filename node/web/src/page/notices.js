// Notices at the top right. They say what has changed, and go away when it is over.

import { isAttended } from './attention.js';
import { $, make } from './dom.js';
import { icon } from './icons.js';

/** @typedef {{ event?: string, kind?: string, user?: string, state?: string, standing?: boolean, title?: string, text: string, choices?: any[] }} Notice */

const SHOWN_S = 12;
/** Kinds that stay until the user closes them, beside those that the node calls `standing`. */
const STAYING = /^(link|question|unsent|browser|invitation|page_address|key_replaced|recalled|successor_asked|farewell|namesake)$/;
/** Kinds that look like a warning: someone else could read along, or messages could be lost. */
const DANGER = /^(key_(changed|retired|conflict)|own_key_\w+|rekey_awaited|left_out|invited_again|device_asks|store_trouble|history_excess|unsent)$/;
/** Kinds that only say that all is well. */
const QUIET = /^((peer|tracker)_back|peer_met|settled|address_changed|outbox|progress|tracker_awaited|exported|admitted|denied|new_key|message_waits|device_(code|paired|off|here|gone)|following|verify_code|backed_up|restoring|paired|starts_(at_login|by_hand)|alerts|synced)$/;

/**
 * Shows a notice. A newer one of the same kind about the same user replaces it. A `standing` one stays until its `state`
 * is over. `choices` are pairs of a button's text and its action.
 * @param {Notice} notice
 */
export function notice({ event = 'error', kind = event, user, state, standing, title, text, choices = [] }) {
  close((other) => other.state === state && other.user === user && other.kind === kind);
  if (QUIET.test(kind)) return;
  const end = () => element.remove();
  // Names keep their small letters.
  const sentence = title || (user && text.startsWith(user)) ? text : text[0].toUpperCase() + text.slice(1);
  // A standing notice outlasts a choice that the node refuses.
  const buttons = choices.filter(Boolean).map(([words, act]) => make('button', { class: 'choice', onclick: () => { if (!standing) end(); act(); } }, words));
  const element = make(
    'div',
    { class: DANGER.test(kind) ? 'warning' : null },
    make('p', {}, title && make('b', {}, `${title} `), sentence, buttons.length > 0 && make('span', { class: 'choices' }, ...buttons)),
    kind !== 'knock' && make('button', { class: 'icon', onclick: end, 'aria-label': 'Dismiss' }, icon('close')),
  );
  $('#notices').append(Object.assign(element, { kind, user, state }));
  if (!standing && !STAYING.test(kind)) element.secondsLeft = SHOWN_S;
}

// Nothing outside of an open dialog can be pressed, and a visitor knocks just while the host shows the code.
const following = new MutationObserver(() => {
  const place = $('dialog[open]') ?? $('aside');
  if ($('#notices').parentNode !== place) place.prepend($('#notices'));
});
document.querySelectorAll('dialog').forEach((dialog) => following.observe(dialog, { attributeFilter: ['open'] }));

// Only the time counts in which the user could read a notice.
setInterval(() => { if (isAttended()) close((element) => --element.secondsLeft <= 0); }, 1000);

/**
 * Removes notices that are over.
 * @param {(notice: Notice) => boolean} isOver
 */
export const close = (isOver) => [...$('#notices')?.children ?? []].filter(isOver).forEach((element) => element.remove());
