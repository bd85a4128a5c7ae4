// What people are called, and their avatars.

import { hue, make } from './dom.js';
import { isolated } from './words.js';

/**
 * Display names by login name. One that looks like another user's has the login name behind it.
 * @type {Map<string, string>}
 */
export const displayNames = new Map();

/** @param {string} user */
export const nameOf = (user) => displayNames.get(user) ?? user;

/**
 * Returns a name that cannot change the direction of the sentence around it.
 * @param {string} user
 */
export const named = (user) => isolated(nameOf(user));

/**
 * The hosts of those members who are visitors.
 * @type {Map<string, string>}
 */
export const hosts = new Map();

/**
 * Says whose visitor a user is, if anyone's.
 * @param {string} user
 */
export function visitorMark(user) {
  const host = hosts.get(user);
  return host && `visitor of ${named(host)}`;
}

/**
 * Returns a coloured circle with the first letter of a name.
 * @param {string} key A login name, or `#GROUP`. It decides the colour.
 * @param {string} [name]
 * @returns {HTMLElement}
 */
export function avatar(key, name = nameOf(key)) {
  const letter = name.match(/[\p{L}\p{N}\p{Extended_Pictographic}]\p{M}{0,2}/u)?.[0] ?? '?';
  return make('span', { class: 'avatar', style: hue(key), 'aria-hidden': 'true', 'data-letter': letter.toUpperCase() });
}
