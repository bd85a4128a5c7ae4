// The screens outside of the messenger: a visitor's first one, the wait for the host or for a restart, and the ends.

import { $, make, update } from './dom.js';
import { t } from './language.js';
import { knock } from './link.js';
import { avatar } from './names.js';
import { readersOfVisitor } from './privacy.js';
import { anySecret, isScanned } from './secrets.js';
import { capitalised } from './words.js';

/** @typedef {{ group: string, title?: string | null, host?: string | null, knocked: boolean }} Door */

/** @type {Door | undefined} */
let door;
/** Whether the user has made the node end, so that a lost connection is no news. */
export let isAwaitingNode = false;

/**
 * @param {string} key The screen stays as it is while this does, so a new connection keeps what is typed.
 * @param {() => (Node | undefined)[]} content
 */
export function showOutside(key, content) {
  document.querySelectorAll('dialog').forEach((dialog) => dialog.close());
  document.body.classList.add('outside');
  $('#door').hidden = false;
  update($('#door'), [[key, () => make('div', { class: 'empty' }, ...content())]]);
  $('#door input')?.focus();
}

export function hideDoor() {
  isAwaitingNode = false;
  document.body.classList.remove('outside');
  $('#door').hidden = true;
  $('#door').replaceChildren();
}

/**
 * Asks for the visitor's name, or says that the host has not answered yet.
 * @param {Door} event
 */
export function showDoor(event) {
  door = event;
  // Translators: this stands in for a name that is not known.
  const [title, host] = [event.title ?? `#${event.group}`, event.host ?? t('the host')];
  const [, makeReaders] = readersOfVisitor(host);
  document.title = title;
  showOutside(`${event.group} ${event.knocked} ${Boolean(anySecret())}`, () => [
    avatar(`#${event.group}`, title),
    make('h2', {}, event.knocked ? t('Waiting for {host} to let you in', { host }) : t('Join {group}', { group: title })),
    event.knocked ? make('p', {}, t('The conversation opens here by itself.')) : knockForm(),
    makeReaders(),
  ]);
}

/** A visitor of another group keeps her name, and types none. */
function knockForm() {
  const secret = anySecret();
  const name = make('input', { dir: 'auto', required: '', autocomplete: 'given-name', enterkeyhint: 'go' });
  /** @param {SubmitEvent} event */
  const onsubmit = (event) => {
    event.preventDefault();
    if (!secret && !name.value.trim()) return;
    const isSent = knock(secret ? { secret } : { knock: name.value.trim() });
    complain({ text: isSent ? '' : t('waiting for the connection') });
  };
  const field = !secret && make('label', {}, t('Your name'), name);
  return make('form', { onsubmit }, field, make('p', { class: 'wrong', role: 'alert' }), make('button', { class: 'main' }, t('Ask to join')));
}

/**
 * Says why a knock was not passed on. If the browser's secret has turned out to be void, the form asks for a name again.
 * @param {{ text: string }} error
 */
export function showRefusal(error) {
  if (door) showDoor(door);
  complain(error);
}

export function showKnocked() {
  if (door) showDoor({ ...door, knocked: true });
}

/** @param {{ text: string }} error */
function complain({ text }) {
  $('#door .wrong')?.replaceChildren(capitalised(text));
}

/**
 * @param {string} title
 * @param {string} text
 * @param {[words: string, onclick: () => void]} [choice]
 */
function showEnd(title, text, choice) {
  document.title = 'Decury';
  showOutside(title, () => [make('h2', {}, title), make('p', {}, text), choice && make('button', { class: 'main', onclick: choice[1] }, choice[0])]);
}

/** @param {boolean} wasInside */
export function showDenied(wasInside) {
  const [title, text] = wasInside
    ? [t('Your visit has ended'), t('You or the host have left the group, the host has ended your visit, or it continues in another browser. If the host has a new key, ask for your personal code.')]
    : [t('You were not let in'), t('The host has declined, or has not answered within ten minutes.')];
  showEnd(title, text, [t('Ask again'), askAgain]);
}

/** A host without codes or visitors no longer answers phones, and a reload would end at the browser's own error. */
async function askAgain() {
  const answer = await fetch('.', { method: 'HEAD', cache: 'no-store' }).catch(() => null);
  if (answer?.ok) location.reload();
  else showEnd(t('The host does not answer'), t('Ask the host for a new code.'), [t('Try again'), askAgain]);
}

export function showRefused() {
  if (isScanned) showEnd(t('This code no longer works'), t('Scan a new one at the computer that showed it. If you have been a visitor there, ask for your personal code.'));
  else showEnd(t('Open this page at its new address'), t('Start Decury again by its icon, or at the address that it prints. Unsent text waits there. On a phone, scan the code that the computer shows.'));
}

/** @param {() => void} resume */
export function showElsewhere(resume) {
  showEnd(t('This page is open elsewhere'), t('Too many are open at once, so this one has made room.'), [t('Use it here'), resume]);
}

/** @param {string} title What happens until the node is ready. */
export function showRestart(title) {
  isAwaitingNode = true;
  showEnd(title, t('Decury opens here by itself. If it does not within a minute, start it again.'));
}

export function showQuit() {
  isAwaitingNode = true;
  showEnd(t('Decury has quit'), t('You get no messages until you start it again. You can close this tab.'));
}
