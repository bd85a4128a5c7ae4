// What people and conversations are called, and their avatars.

import { make } from './dom.js';
import { t } from './language.js';
import { recall } from './memory.js';
import { awayFrom, conversationOf, groupOf, isFormer, isGroup, personOf, scene } from './scene.js';
import { view } from './view.js';
import { isolated } from './words.js';

/** @type {Record<string, string>} */
export const ORDER_NAMES = { fifo: t('fifo order'), causal: t('causal order'), total: t('total order'), safe: t('safe order') };

/** @param {string} user */
export const nameOf = (user) => personOf(user)?.name ?? user;

/**
 * Returns a name that cannot change the direction of the sentence around it.
 * @param {string} user
 */
export const named = (user) => isolated(nameOf(user));

/** The handle of a group whose name has other than Latin letters. It means nothing to a person. */
const HASHED = /^#g[\da-f]{6}(-\d+)?$/;

/** @param {string} chat */
function groupTitle(chat) {
  const known = conversationOf(chat) ?? scene.nearby.find((group) => group.chat === chat);
  // Release 0.4 kept the title of a former group only in the browser.
  const remembered = isFormer(chat) ? recall(`title ${chat}`) : undefined;
  return known?.title ?? remembered ?? (HASHED.test(chat) ? t('Group') : undefined);
}

/** @param {string} chat */
export const titleOf = (chat) => (isGroup(chat) ? groupTitle(chat) ?? `# ${chat.slice(1)}` : nameOf(chat.slice(1)));

/**
 * Returns what a sentence calls a conversation.
 * @param {string} chat
 */
export const titled = (chat) => isolated(isGroup(chat) ? groupTitle(chat) ?? chat : titleOf(chat));

/** @param {string} chat */
export const faceOf = (chat) => avatar(chat.replace(/^@/, ''), titleOf(chat), '');

/** @param {string} key */
const ownHue = (key) => [...key].reduce((sum, letter) => (sum * 31 + (letter.codePointAt(0) ?? 0)) % 360, 0);

/**
 * Returns the style that gives a person a colour. Those of a group's members are as far apart as they can be.
 * @type {(key: string, chat?: string) => string}
 */
export function hue(key, chat = view.chat) {
  const group = groupOf(chat);
  const members = group ? [...group.members, ...awayFrom(group)].sort() : [];
  const place = members.indexOf(key);
  return `--hue: ${place < 0 ? ownHue(key) : Math.round(ownHue(chat) + (360 * place) / members.length) % 360}`;
}

/**
 * Says whose visitor a user is, if anyone's.
 * @param {string} user
 */
export function visitorMark(user) {
  const host = personOf(user)?.host;
  return host && t('visitor of {host}', { host: named(host) });
}

/**
 * Returns a coloured circle with the first letter of a name.
 * @param {string} key A login name, or `#GROUP`. It decides the colour.
 * @param {string} [name]
 * @param {string} [chat] The conversation in which it stands.
 * @returns {HTMLElement}
 */
export function avatar(key, name = nameOf(key), chat = view.chat) {
  const letter = name.match(/[\p{L}\p{N}\p{Extended_Pictographic}]\p{M}{0,2}/u)?.[0] ?? '?';
  return make('span', { class: 'avatar', style: hue(key, chat), 'aria-hidden': 'true', 'data-letter': letter.toUpperCase() });
}
