// The secrets with which this browser may come in: a scanned code, those that it got as a visitor, and the owner's.

import { SCANNED_LENGTH, isGiven, ownSecrets } from './owner.js';
import { read, write } from './storage.js';

/** @typedef {{ code: string, group: string, secret: string, isAdmitted?: boolean }} Visit */

const ITEM = `decury/visits ${location.pathname}`;
const VISITS_MAX = 20;

const TENANTS = `decury/tenants ${location.pathname}`;
const INSTALLED = `decury/installed ${location.pathname}`;

/** The code in the address, unless that had the owner's. */
let code = [location.hash.slice(1), isGiven ? '' : codeOfInstalledPage()].find((it) => it.length === SCANNED_LENGTH) ?? '';
/** @type {Set<string>} */
const refused = new Set();
/** @type {string[]} The visitor's secrets when this page last went inside. It stays there while any of them works. */
let entered = [];

export const isScanned = code !== '';
/** Whether this browser had a visit when the page was loaded. It may have ended while no page was open. */
export const hadVisit = visits().some(({ isAdmitted }) => isAdmitted);

/** An installed page starts at an address without the code, because a browser may send that address to its maker. */
function codeOfInstalledPage() {
  try {
    return localStorage.getItem(INSTALLED) ?? '';
  } catch {
    return '';
  }
}

/** @param {boolean} isInstalled Otherwise this only renews the code of a page that was installed before. */
export function keepCodeForInstalledPage(isInstalled) {
  if (isInstalled || codeOfInstalledPage()) localStorage.setItem(INSTALLED, code);
}

/** @param {string} secret It replaces the link in the address, together with the user's key. */
export function replaceCode(secret) {
  write(TENANTS, tenants().map(([user, its]) => [user, its === digest(code) ? digest(secret) : its]));
  code = secret;
  history.replaceState(history.state, '', `#${secret}`);
  keepCodeForInstalledPage(false);
}

/** @returns {Visit[]} The latest one first. */
function visits() {
  return read(ITEM) ?? [];
}

/** @param {Visit[]} all */
const save = (all) => write(ITEM, all.slice(0, VISITS_MAX));

/**
 * Returns the secret to try next, if any is left. An unknown code comes before the secrets of other codes, because it may
 * lead to another group. If it does not, `secretFor` finds the visitor's own.
 */
export function nextSecret() {
  const all = visits();
  const saved = all.map(({ secret }) => secret);
  const others = entered.length ? [...saved, code] : [code, ...saved];
  const first = isScanned ? [all.find((visit) => visit.code === code)?.secret] : ownSecrets();
  return [...first, ...others].find((secret) => secret && !refused.has(secret));
}

/** Whether this page has been inside as a visitor, and all of the visitor's secrets have been refused since. */
export const hasVisitEnded = () => entered.length > 0 && visits().every(({ secret }) => refused.has(secret));

/** @param {string} secret */
export function forgetSecret(secret) {
  refused.add(secret);
  if (secret === codeOfInstalledPage()) localStorage.removeItem(INSTALLED);
  if (visits().some((visit) => visit.secret === secret)) save(visits().filter((visit) => visit.secret !== secret));
}

/** The node shuts a visitor out of all her groups at once. */
export const forgetVisit = () => entered.forEach(forgetSecret);

/**
 * Saves a visitor's secret under the code in the address.
 * @param {string} group
 * @param {string} secret
 */
export function keepSecret(group, secret) {
  save([{ code, group, secret }, ...visits().filter((visit) => visit.group !== group)]);
}

/** @param {string} group */
export const secretFor = (group) => visits().find((visit) => visit.group === group)?.secret;

/** Returns a secret that this browser has got as a visitor of any group. */
export const anySecret = () => visits()[0]?.secret;

/** Returns the group whose code is in the address, if this browser has been admitted to it. */
export const scannedGroup = () => visits().find((visit) => visit.code === code)?.group;

/**
 * Notes the groups that a secret opens, so that the code of any other one leads to its door.
 * @param {string} secret
 * @param {string[]} groups
 */
export function noteVisits(secret, groups) {
  const known = visits().filter((visit) => visit.secret !== secret || groups.includes(visit.group));
  const added = groups.filter((group) => !secretFor(group)).map((group) => ({ code: '', group, secret }));
  save([...known, ...added].map((visit) => (groups.includes(visit.group) ? { ...visit, isAdmitted: true } : visit)));
  entered = [secret, ...visits().map((visit) => visit.secret)];
}

/** @param {string} secret Returns a number that tells links apart, and opens nothing. */
const digest = (secret) => [...secret].reduce((sum, letter) => (sum * 131 + letter.charCodeAt(0)) % 2 ** 40, 0);

/** @returns {[user: string, proof: string | number][]} Whose data this browser has: for a visitor's key, or the digest of a link. */
const tenants = () => read(TENANTS) ?? [];

/** @param {string} user */
export const dropTenant = (user) => write(TENANTS, tenants().filter(([its]) => its !== user));

/** @param {string} user */
export const isVisitor = (user) => tenants().some(([its, proof]) => its === user && typeof proof === 'string');

/**
 * Notes that a user is in with the link, or as the visitor with this key.
 * @param {string} user
 * @param {string | undefined} key
 * @param {(user: string) => unknown} forget Deletes what an earlier link or visitor has left under her name.
 */
export function noteTenant(user, key, forget) {
  const proof = key ?? digest(code);
  if (tenants().some(([its, former]) => its === user && former !== proof)) forget(user);
  write(TENANTS, [...tenants().filter(([its]) => its !== user), [user, proof]]);
}

/** Returns the users whose secrets are void. A mistyped code is no one's. */
export function endedTenants() {
  const haveVisitsEnded = refused.size > 0 && !visits().some(({ isAdmitted }) => isAdmitted);
  const links = [...refused].map(digest);
  return tenants().filter(([, proof]) => (typeof proof === 'string' ? haveVisitsEnded : links.includes(proof))).map(([user]) => user);
}
