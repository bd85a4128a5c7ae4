// Who could read along. Nodes always encrypt, so that depends on the way from a browser to its node.

import { named, visitorMark } from './names.js';
import { scene } from './scene.js';
import { explained } from './sheet.js';

const THROUGH_VISITORS = 'A visitor’s host can read all that the visitor gets. Unless the host uses HTTPS, so can others on that network.';

/** @param {{ protocol: string, hostname: string }} address */
export const isReadable = ({ protocol, hostname }) => protocol !== 'https:' && !/^(127\.[\d.]+|\[::1\]|localhost)$/.test(hostname);

export const readersThroughVisitors = () => explained('Others on a visitor’s network may be able to read along.', THROUGH_VISITORS);

/** @param {string} host The name of the visitor's host. */
export function readersOfVisitor(host) {
  const way = `You take part through the computer of ${host}, which can read all that you write and get, private messages too.`;
  if (!isReadable(location)) return explained(`${host} can read all your messages here.`, way);
  const network = 'This connection is not encrypted, so others on the network can read the same, including all members’ messages.';
  return explained(`${host} and others on this network can read your messages here.`, way, network);
}

/** @param {boolean} isLocal Whether the connection to the node begins on the node's computer. */
export function readersOfOwner(isLocal) {
  if (isReadable(location)) return 'Not encrypted: others in the network can read this page.';
  const way = isLocal ? 'Encrypted between the members’ computers.' : `Encrypted as far as ${location.hostname}, and between the members’ computers.`;
  return scene.people.some(({ host }) => host) ? `${way} Visitors may use plain HTTP.` : way;
}

/** @param {string} user The other one in a private conversation. */
export function readersOfPrivate(user) {
  return visitorMark(user) ? `${named(user)} is a ${visitorMark(user)}. ${THROUGH_VISITORS}` : 'This conversation is private.';
}
