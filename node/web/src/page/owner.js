// How the owner's browser gets into her page: with the address that opened it, with this run's secret, or with a key of its own.
//
// Another program may take Decury's port while Decury is off, and read all that this address has stored. So nothing stored opens a
// later run: a secret ends with its run, and the key cannot be exported. It signs a challenge that the later run invents.

import { read, transact, write } from './storage.js';

/** @typedef {{ secret: string, hasKey: boolean }} Run `hasKey` says whether this run knows the browser's key. */

const ITEM = `decury/run ${location.pathname}`;
/** The length of a code for phones. A secret and a ticket have others. */
export const SCANNED_LENGTH = 22;
/** Stands for the key among the secrets to try. */
export const BY_KEY = 'key';

/** A ticket or the secret. It leaves the address at once, so that no bookmark or screenshot has it. */
const given = location.hash.length === SCANNED_LENGTH + 1 ? '' : location.hash.slice(1);
export const isGiven = given !== '';
if (isGiven) history.replaceState(history.state, '', location.pathname + location.search);

/** @returns {Run | undefined} */
const storedRun = () => read(ITEM);

/** @param {Run} run */
export function keepRun(run) {
  // Without a storage, only the address is left to outlast a reload.
  if (!write(ITEM, run)) history.replaceState(history.state, '', `#${run.secret}`);
}

export const isOwnersBrowser = () => Boolean(storedRun());

let hasComeIn = false;

/** Returns what to try, the best first. A ticket is used even if there is a secret, since anyone may have seen it. */
export function ownSecrets() {
  const run = storedRun();
  return [hasComeIn ? '' : given, ...(run ? [run.secret, BY_KEY] : [])];
}

/**
 * Reads or replaces the browser's keys.
 * @param {CryptoKeyPair} [keys]
 * @returns {Promise<CryptoKeyPair | undefined>}
 */
const storedKeys = (keys) => transact('decury/owner', 'keys', (store) => {
  const former = store.get(location.pathname);
  if (keys) store.put(keys, location.pathname);
  return former;
});

/** @param {ArrayBuffer} bytes */
const base64 = (bytes) => btoa(String.fromCharCode(...new Uint8Array(bytes)));

/** @param {CryptoKeyPair} [keys] */
const publicKey = async (keys) => keys && base64(await crypto.subtle.exportKey('raw', keys.publicKey));

/** Returns the first message of a browser that has a key. Without one, the node refuses it like a wrong secret. */
export async function introduction() {
  return JSON.stringify({ key: await storedKeys().then(publicKey).catch(() => '') });
}

/** @param {string} challenge */
export async function proof(challenge) {
  const keys = await storedKeys();
  const signature = keys && await crypto.subtle.sign({ name: 'ECDSA', hash: 'SHA-256' }, keys.privateKey, new TextEncoder().encode(challenge));
  return JSON.stringify({ signature: signature && base64(signature) });
}

/**
 * Notes that the node has accepted a secret as the owner's.
 * @param {string} secret
 */
export function noteOwner(secret) {
  hasComeIn = true;
  if (storedRun()?.secret !== secret) keepRun({ secret, hasKey: false });
}

/**
 * Gives the node a key, unless it has one. That is always a new key, because another program may have planted the stored one.
 * @param {(message: { remember: { key?: string, former?: string } }) => boolean} tell Returns whether the message has left.
 */
export async function register(tell) {
  const run = storedRun();
  if (!run || run.hasKey) return;
  try {
    const keys = await crypto.subtle.generateKey({ name: 'ECDSA', namedCurve: 'P-256' }, false, ['sign']);
    const remember = { key: await publicKey(keys), former: await publicKey(await storedKeys(keys)) };
    if (tell({ remember }) && storedRun()?.secret === run.secret) keepRun({ ...run, hasKey: true });
  } catch {
    // Without a storage, or behind a proxy without HTTPS, the user opens Decury anew after a restart.
  }
}
