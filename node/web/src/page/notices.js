// Notices at the top right. They say what has changed, and go away when it is over.

import { isAttended } from './attention.js';
import { $, make } from './dom.js';
import { icon } from './icons.js';
import { t } from './language.js';

/** @import { Severity, Standing } from 'timeline' */
/** @typedef {{ event?: string, kind?: string, user?: string, number?: number, state?: string, standing?: boolean, stays?: boolean, severity?: Severity, title?: string, text: string, choices?: any[] }} Notice */

const SHOWN_S = 12;

/**
 * Shows a notice. A newer one of the same kind about the same user replaces it. A `standing` one stays until its `state`
 * is over, and one that `stays` until the user closes it. `choices` are pairs of a button's text and its action.
 * @param {Notice} notice
 */
export function notice({ event = 'error', kind = event, user, number, state, standing, stays, severity, title, text, choices = [] }) {
  close((other) => other.state === state && other.user === user && other.kind === kind);
  if (severity === 'quiet') return;
  const end = () => element.remove();
  // A standing notice outlasts a choice that the node refuses.
  const buttons = choices.filter(Boolean).map(([words, act]) => make('button', { class: 'choice', onclick: () => { if (!standing) end(); act(); } }, words));
  const element = make(
    'div',
    { class: severity === 'warning' ? 'warning' : null },
    make('p', {}, title && make('b', {}, `${title} `), text, buttons.length > 0 && make('span', { class: 'choices' }, ...buttons)),
    kind !== 'knock' && kind !== 'playing' && make('button', { class: 'icon', onclick: end, 'aria-label': t('Dismiss') }, icon('close')),
  );
  $('#notices').append(Object.assign(element, { kind, user, number, state }));
  if (!standing && !stays) element.secondsLeft = SHOWN_S;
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

/**
 * Removes the notices of questions that a dialog asks itself, and above which they would stand. Their conversations keep them.
 * @param {Standing[]} questions
 */
export function takeOver(questions) {
  close(({ number }) => questions.some((question) => question.number === number));
}

/**
 * Hides some notices for the time being, and shows the others.
 * @param {(notice: Notice) => boolean} isHidden
 */
export const hide = (isHidden) => [...$('#notices')?.children ?? []].forEach((element) => { element.hidden = isHidden(element); });
