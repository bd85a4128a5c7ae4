// Completes `@` and the start of a name in the line.

import { $, make } from './dom.js';
import { t } from './language.js';
import { avatar, nameOf } from './names.js';
import { groupOf } from './scene.js';
import { view } from './view.js';
import { beginsWith } from './words.js';

/** @type {HTMLTextAreaElement} */
const line = $('#line');
/** @type {HTMLElement} */
const list = $('#mentions');
/** @type {string[]} */
let offered = [];
let chosen = 0;

// Translators: after "@", this calls all members. It must be one of the words in node/model/src/session/mentions.rs.
const EVERYONE = t('@all');
/** @param {string} user A member, or `EVERYONE`. */
const wordFor = (user) => (user === EVERYONE ? user.slice(1) : nameOf(user));

/** Behind a letter, the sign belongs to an address. But some scripts put no space between words. */
const MENTION = /(?:^|[^\p{L}\p{N}_]|[\p{scx=Han}\p{scx=Hira}\p{scx=Kana}\p{sc=Thai}])[@＠]([^\s@＠]*)$/u;
const typed = () => line.value.slice(Math.max(0, line.selectionStart - 80), line.selectionStart).match(MENTION)?.[1];

/** @param {string[]} users */
function offer(users, index = 0) {
  [offered, chosen, list.hidden] = [users, index, !users.length];
  list.replaceChildren(...users.map((user, place) => make(
    'div',
    // A press must leave the focus, and a phone's keyboard, in the line.
    { id: `mention-${place}`, class: 'entry', role: 'option', 'aria-selected': place === index, onmousedown: () => false, onclick: () => complete(user) },
    avatar(user, wordFor(user)),
    make('bdi', {}, wordFor(user)),
  )));
  for (const [name, id] of [['aria-controls', 'mentions'], ['aria-activedescendant', `mention-${index}`]]) {
    if (users.length) line.setAttribute(name, id);
    else line.removeAttribute(name);
  }
  list.children[index]?.scrollIntoView({ block: 'nearest' });
}

/**
 * Returns the text that means only this member, if the name would also mention another one.
 * @param {string} user
 */
const exact = (user) => Object.entries(groupOf(view.chat)?.mentions ?? {}).find(([member]) => member === user)?.[1];

/** @param {string} user */
function complete(user) {
  line.setRangeText(`${exact(user) ?? wordFor(user)} `, line.selectionStart - (typed() ?? '').length, line.selectionStart, 'end');
  line.dispatchEvent(new Event('input'));
}

export const endCompletion = () => offer([]);

/** @param {() => string[]} members Returns the others in the open conversation. */
export function completeMentions(members) {
  line.addEventListener('input', () => {
    const start = typed();
    /** @param {string} user */
    const fits = (user) => [user, ...wordFor(user).split(' ')].some((word) => beginsWith(word, start ?? ''));
    // After a whole name, Enter sends.
    const all = groupOf(view.chat) ? [...members().sort(), EVERYONE] : [];
    const isWhole = all.some((user) => (user === start || wordFor(user) === start) && !exact(user));
    offer(start === undefined || isWhole ? [] : all.filter(fits));
  });
  line.addEventListener('blur', endCompletion);
  line.form?.addEventListener('submit', endCompletion);
  line.addEventListener('keydown', (event) => {
    if (!offered.length || event.isComposing || event.shiftKey || event.altKey) return;
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (typed() === undefined) return endCompletion();
    if (step) offer(offered, (chosen + step + offered.length) % offered.length);
    else if (event.key === 'Enter' || event.key === 'Tab') complete(offered[chosen]);
    else if (event.key === 'Escape') endCompletion();
    else return;
    event.preventDefault();
    event.stopPropagation();
  });
}
