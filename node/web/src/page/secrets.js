// The secrets with which this browser may come in: a scanned code, those that it got as a visitor, and the owner's.

import { SCANNED_LENGTH, isGiven, ownSecrets } from './owner.js';

/** @typedef {{ code: string, group: string, secret: string, isAdmitted?: boolean }} Visit */

const ITEM = `decury/visits ${location.pathname}`;
const VISITS_MAX = 20;

const INSTALLED = `decury/installed ${location.pathname}`;

/** The code in the address, unless that had the owner's. */
let code = [location.hash.slice(1), isGiven ? '' : codeOfInstalledPage()].find((it) => it.length === SCANNED_LENGTH) ?? '';
/** @type {Set<string>} */
const refused = new Set();
/**
 * Stands in for a storage that the browser refuses.
 * @type {Visit[] | undefined}
 */
let unsaved;
/** Whether this page has been inside as a visitor. It then stays so while any of its secrets works. */
let hasEntered = false;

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
  code = secret;
  history.replaceState(history.state, '', `#${secret}`);
  keepCodeForInstalledPage(false);
}

/** @returns {Visit[]} The latest one first. */
function visits() {
  try {
    return unsaved ?? [...JSON.parse(localStorage.getItem(ITEM) ?? '[]')];
  } catch {
    return [];
  }
}

/** @param {Visit[]} all */
function save(all) {
  try {
    localStorage.setItem(ITEM, JSON.stringify(all.slice(0, VISITS_MAX)));
    unsaved = undefined;
  } catch {
    unsaved = all;
  }
}

/**
 * Returns the secret to try next, if any is left. An unknown code comes before the secrets of other codes, because it may
 * lead to another group. If it does not, `secretFor` finds the visitor's own.
 */
export function nextSecret() {
  const all = visits();
  const saved = all.map(({ secret }) => secret);
  const others = hasEntered ? [...saved, code] : [code, ...saved];
  const first = isScanned ? [all.find((visit) => visit.code === code)?.secret] : ownSecrets();
  return [...first, ...others].find((secret) => secret && !refused.has(secret));
}

/** Whether this page has been inside as a visitor, and all of the visitor's secrets have been refused since. */
export const hasVisitEnded = () => hasEntered && visits().every(({ secret }) => refused.has(secret));

/** @param {string} secret */
export function forgetSecret(secret) {
  refused.add(secret);
  if (visits().some((visit) => visit.secret === secret)) save(visits().filter((visit) => visit.secret !== secret));
}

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
  hasEntered = true;
  const known = visits().filter((visit) => visit.secret !== secret || groups.includes(visit.group));
  const added = groups.filter((group) => !secretFor(group)).map((group) => ({ code: '', group, secret }));
  save([...known, ...added].map((visit) => (groups.includes(visit.group) ? { ...visit, isAdmitted: true } : visit)));
}
