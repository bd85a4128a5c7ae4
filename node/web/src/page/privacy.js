// Who could read along. Nodes always encrypt, so that depends on the way from a browser to its node.

import { sentences, t } from './language.js';
import { named } from './names.js';
import { personOf, scene } from './scene.js';
import { explained } from './sheet.js';

const THROUGH_VISITORS = t('A visitor’s host can read all that the visitor gets. Unless the host uses HTTPS, so can others on that network.');

/** @param {{ protocol: string, hostname: string }} address */
export const isReadable = ({ protocol, hostname }) => protocol !== 'https:' && !/^(127\.[\d.]+|\[::1\]|localhost)$/.test(hostname);

export const readersThroughVisitors = () => explained(t('Others on a visitor’s network may be able to read along.'), THROUGH_VISITORS);

/** @param {string} host The name of the visitor's host. */
export function readersOfVisitor(host) {
  const way = t('You take part through the computer of {host}, which can read all that you write and get, private messages too.', { host });
  if (!isReadable(location)) return explained(t('{host} can read all your messages here.', { host }), way);
  const network = t('This connection is not encrypted, so others on the network can read the same, including all members’ messages.');
  return explained(t('{host} and others on this network can read your messages here.', { host }), way, network);
}

/** @param {boolean} isLocal Whether the connection to the node begins on the node's computer. */
export function readersOfOwner(isLocal) {
  if (isReadable(location)) return t('Not encrypted: others in the network can read this page.');
  const way = isLocal ? t('Encrypted between the members’ computers.') : t('Encrypted as far as {address}, and between the members’ computers.', { address: location.hostname });
  return sentences(way, scene.people.some(({ host }) => host) && t('Visitors may use plain HTTP.'));
}

/** @param {string} user The other one in a private conversation. */
export function readersOfPrivate(user) {
  const host = personOf(user)?.host;
  return host ? sentences(t('{name} is a visitor of {host}.', { name: named(user), host: named(host) }), THROUGH_VISITORS) : t('This conversation is private.');
}
