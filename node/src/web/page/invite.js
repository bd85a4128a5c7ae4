// The ways in: an invitation for Decury, a code for visitors, and the link to one's own page.

import { copyButton } from './clipboard.js';
import { make, shape } from './dom.js';
import { isReadable } from './privacy.js';
import { action, closeSheet, command, heading, paragraph, run, showSheet } from './sheet.js';

/** @import { Item } from './sheet.js' */
/** @typedef {{ url: string | null, qr?: string[] | null, group?: string }} Entrance */

/**
 * @param {string} text
 * @returns {Item}
 */
const copyable = (text) => [text, () => {
  const code = make('code', { id: 'invitation' }, text);
  return make('div', { class: 'row' }, code, copyButton(() => code));
}];

/**
 * @param {string[]} rows `#` is a dark square.
 * @returns {Item}
 */
const qrCode = (rows) => ['code', () => {
  const squares = rows.flatMap((row, y) => [...row].map((square, x) => (square === '#' ? `M${x + 4} ${y + 4}h1v1h-1z` : '')));
  const viewBox = `0 0 ${rows.length + 8} ${rows.length + 8}`;
  return shape('svg', { id: 'code', role: 'img', 'aria-label': 'QR code', 'shape-rendering': 'crispEdges', viewBox }, shape('path', { d: squares.join('') }));
}];

/** @param {string} chat */
export const invite = (chat) => run(`!invite ${chat}`).then((answer) => answer && showInvitation(answer.text, chat));

/**
 * Shows the answer to `!invite`.
 * @param {string} text
 * @param {string} [key] The group, if it is known.
 */
export function showInvitation(text, key) {
  showSheet('Invite friends', () => [
    Boolean(key) && action('Phones and browsers', () => command('!visitors on', key).then((answer) => answer && showVisitors(answer)), 'main'),
    Boolean(key) && paragraph('People in your network scan a code and join through this computer. They install nothing.', 'soft'),
    heading('Friends who have Decury'),
    paragraph('They paste this at “Join or start a group”. It works while they can reach this computer.', 'soft'),
    copyable(text),
  ]);
}

/**
 * Shows the answer to `!visitors`.
 * @param {Entrance} entrance
 */
export function showVisitors({ url, qr, group }) {
  if (!url) return showSheet('The code has ended', () => [paragraph('No one else can ask to join with it. Admitted visitors stay.')]);
  const network = isReadable(new URL(url)) ? ' The connection is not encrypted, so others in the network can read that too, including all members’ messages.' : '';
  showSheet('Phones and browsers', () => [
    qr && qrCode(qr),
    paragraph('Visitors scan this and type a name. You admit each one here.'),
    copyable(url),
    paragraph(`This computer can read all that its visitors write and get, and must stay on for them.${network}`, 'soft'),
    action('End this code', () => command(`!visitors off #${group}`).then((answer) => answer && showVisitors(answer))),
  ]);
}

/**
 * Shows the answer to `!link`.
 * @param {Entrance} entrance
 */
export function showLink({ url, qr }) {
  if (!url) return showSheet('The link has ended', () => [paragraph('Phones that had it are disconnected.'), action('Done', closeSheet)]);
  const network = isReadable(new URL(url)) ? ' The connection is not encrypted, so others in the network can read all your conversations, and take the link.' : '';
  showSheet('Your page on your phone', () => [
    qr && qrCode(qr),
    copyable(url),
    paragraph(`Whoever has this link reads and writes as you, until you end it.${network}`, 'wrong'),
    action('End this link', () => command('!link off').then((answer) => answer && showLink(answer))),
  ]);
}
