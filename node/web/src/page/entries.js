// What the entries of the list and the results of a search have in common.

import { make } from './dom.js';
import { t } from './language.js';
import { faceOf, named, titleOf } from './names.js';
import { isGroup, me } from './scene.js';

/** @type {(chat: string, onclick: () => unknown, below: Element, end?: Element) => HTMLElement} */
export function entry(chat, onclick, below, end) {
  const lines = make('span', { class: 'lines' }, make('bdi', {}, titleOf(chat)), below);
  return make('li', {}, make('button', { class: 'entry', onclick }, faceOf(chat), lines, end));
}

/**
 * Returns what stands before the words of a message in the list.
 * @type {(chat: string, author: string | undefined, name?: string) => string}
 */
export function speaker(chat, author, name = author && named(author)) {
  if (author === me.user) return `${t('You')}: `;
  return name && isGroup(chat) ? `${name}: ` : '';
}
