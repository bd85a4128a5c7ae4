// Who could read along. Nodes always encrypt, so that depends on the way from a browser to its node.

/** @param {{ protocol: string, hostname: string }} address */
export const isReadable = ({ protocol, hostname }) => protocol !== 'https:' && !/^(127\.[\d.]+|\[::1\]|localhost)$/.test(hostname);

/** @param {string} host The name of the visitor's host. */
export function readersOfVisitor(host) {
  const network = isReadable(location) ? ' This connection is not encrypted, so others in the network can read it too.' : '';
  return `You take part through the computer of ${host}, which can read all that you write and get, private messages too.${network}`;
}

/** @param {boolean} isLocal Whether the connection to the node begins on the node's computer. */
export function readersOfOwner(isLocal) {
  if (isReadable(location)) return 'Not encrypted: others in the network can read this page.';
  return isLocal ? 'Encrypted between the members’ computers.' : `Encrypted as far as ${location.hostname}, and between the members’ computers.`;
}
