// Who can read along. All connections are encrypted, so those are the hosts of visitors.

import { sentences, t } from './language.js';
import { named } from './names.js';
import { personOf } from './scene.js';
import { explained } from './sheet.js';

export const THROUGH_VISITORS = t('A visitor’s host can read all that the visitor gets.');

/** @param {string} host The name of the visitor's host. */
export function readersOfVisitor(host) {
  const way = t('You take part through the computer of {host}, which can read all that you write and get, private messages too.', { host });
  return explained(t('{host} can read all your messages here.', { host }), way);
}

/** An operator's proxy may serve the page without HTTPS, and the words must then claim less. */
export function readersOfOwner() {
  if (location.protocol !== 'https:') return t('Encrypted between the members’ computers.');
  return t('Encrypted as far as {address}, and between the members’ computers.', { address: location.hostname });
}

/** @param {string} user The other one in a private conversation. */
export function readersOfPrivate(user) {
  const host = personOf(user)?.host;
  return host ? sentences(t('{name} is a visitor of {host}.', { name: named(user), host: named(host) }), THROUGH_VISITORS) : t('This conversation is private.');
}
