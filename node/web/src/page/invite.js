// The ways in: an invitation for Decury, a code for visitors, and the link to one's own page.

import { copyButton } from './clipboard.js';
import { make, shape } from './dom.js';
import { t } from './language.js';
import { avatar, nameOf, named } from './names.js';
import { awayFrom, groupOf, me, scene } from './scene.js';
import { action, closeSheet, command, drawSheet, explained, heading, paragraph, run, showSheet } from './sheet.js';

/** @import { Person } from 'timeline' */
/** @import { Item } from './sheet.js' */
/** @typedef {{ url: string | null, qr?: string[] | null, group?: string }} Entrance */

/** Whether the link is on, and the groups whose codes are. */
export const entrances = { linked: false, doors: /** @type {string[]} */ ([]) };
/** @type {Set<string>} The visitors whose personal codes this page has shown, until those are used. */
const awaited = new Set();

/**
 * Says what a phone will ask about the certificate that this computer has made.
 * @param {string} url
 */
const browsersWarning = (url) => url.startsWith('https:') && paragraph(t('If the phone warns that the connection is not private, press “Advanced” or “Show Details”, and go on.'), 'centred');

/**
 * @param {string} text
 * @returns {Item}
 */
export const copyable = (text) => [text, () => {
  // Someone may have to type an address, but no one types an invitation.
  const code = make('code', { id: 'invitation', class: text.startsWith('http') ? null : 'long' }, text);
  return make('div', { class: 'row' }, code, copyButton(() => code));
}];

/**
 * @param {string[]} rows `#` is a dark square.
 * @returns {Item}
 */
const qrCode = (rows) => ['code', () => {
  const squares = rows.flatMap((row, y) => [...row].map((square, x) => (square === '#' ? `M${x + 4} ${y + 4}h1v1h-1z` : '')));
  const viewBox = `0 0 ${rows.length + 8} ${rows.length + 8}`;
  return shape('svg', { id: 'code', role: 'img', 'aria-label': t('QR code'), 'shape-rendering': 'crispEdges', viewBox }, shape('path', { d: squares.join('') }));
}];

/**
 * Whether a person is not in a group of the user yet, and could accept an invitation.
 * @type {(chat: string, person: Person) => boolean}
 */
export function canInvite(chat, { user, host, route, is_nearby: isNearby, is_blocked: isBlocked }) {
  const group = groupOf(chat);
  if (group?.membership !== 'member' || me.host || host || isBlocked) return false;
  // A member who is in reach, and yet away from this group, may have lost it with a computer.
  const isInReach = route ? route.kind !== 'lost' : isNearby;
  return ![...group.members, ...(isInReach ? group.absent : awayFrom(group))].includes(user);
}

/** @type {(chat: string, user: string) => HTMLButtonElement} */
export function inviteButton(chat, user) {
  const onclick = async () => {
    button.disabled = true;
    if (!await run(`!invite ${chat} @${user}`)) return void (button.disabled = false);
    button.textContent = t('Invited');
    button.setAttribute('aria-label', t('{name} is invited', { name: named(user) }));
  };
  const button = make('button', { class: 'invite', 'aria-label': t('Invite {name}', { name: named(user) }), onclick }, t('Invite'));
  return button;
}

/** @param {string} chat */
export const invite = (chat) => run(`!invite ${chat}`).then((answer) => answer && showInvitation(answer.text, chat));

/**
 * Shows the answer to `!invite`.
 * @param {string} text
 * @param {string} chat The group, or an empty text if it is not known.
 */
export function showInvitation(text, chat) {
  const people = () => scene.people.filter((person) => canInvite(chat, person));
  /** @type {(person: Person) => Item} */
  const row = ({ user }) => [`person ${user} ${nameOf(user)}`, () => {
    const who = make('span', { class: 'entry' }, avatar(user), make('span', { class: 'lines' }, make('bdi', {}, nameOf(user))));
    return make('div', { class: 'row' }, who, inviteButton(chat, user));
  }];
  showSheet(t('Invite friends'), () => [
    people().length > 0 && heading(t('People who have Decury')),
    ...people().map(row),
    heading(people().length ? t('Anyone else who has Decury') : t('Friends who have Decury')),
    paragraph(t('Send them this invitation, and they paste it under “Join a group”. It works while they can reach this computer.'), 'soft'),
    copyable(text),
    Boolean(chat) && heading(t('Friends without Decury')),
    Boolean(chat) && paragraph(t('People in your network scan a code and join through this computer. They install nothing.'), 'soft'),
    Boolean(chat) && action(t('Phones and browsers'), () => command('!visitors on', chat).then((answer) => answer && showVisitors(answer))),
    entrances.doors.includes(chat.slice(1)) && switchedOn(t('The code is on.'), `!visitors off ${chat}`),
  ]);
}

/** @type {(words: string, line: string) => Item} */
export const switchedOn = (words, line) => [words, () => make('div', { class: 'row' }, make('p', {}, words), make('button', { onclick: () => run(line) }, t('Turn off')))];

/**
 * Shows the answer to `!visitors`.
 * @param {Entrance} entrance
 */
export function showVisitors({ url, qr, group }) {
  if (!url) return showSheet(t('The code is turned off'), () => [paragraph(t('No one else can ask to join with it. Admitted visitors stay.'))]);
  const readers = explained(
    t('This computer can read its visitors’ messages.'),
    t('This computer can read all that its visitors write and get, private messages too, and must stay on for them.'),
  );
  showSheet(t('Phones and browsers'), () => [
    qr && qrCode(qr),
    paragraph(t('Friends scan this code, and you let them in.'), 'centred'),
    browsersWarning(url),
    copyable(url),
    readers,
    action(t('Turn off this code'), () => command(`!visitors off #${group}`).then((answer) => answer && showVisitors(answer))),
  ]);
}

/**
 * Shows the answer to `!admit` for a visitor who is in already.
 * @param {{ user: string, url: string, qr?: string[] | null }} answer
 */
export function showPersonalCode({ user, url, qr }) {
  awaited.add(user);
  const used = () => [paragraph(t('The code has been used, and {name} is back.', { name: named(user) })), action(t('Done'), closeSheet)];
  const unused = () => [
    qr && qrCode(qr),
    paragraph(t('With this code, {name} gets back in from a new browser. It works once, within ten minutes.', { name: named(user) }), 'centred'),
    browsersWarning(url),
    copyable(url),
    paragraph(t('Whoever uses it gets the private messages of {name}, and the former browser is shut out.', { name: named(user) }), 'wrong'),
  ];
  showSheet(t('Personal code'), () => (awaited.has(user) ? unused() : used()));
}

/** @param {string} user */
export function personalCodeUsed(user) {
  if (awaited.delete(user)) drawSheet();
}

/**
 * Shows the answer to `!link`.
 * @param {Entrance} entrance
 */
export function showLink({ url, qr }) {
  if (!url) return showSheet(t('The link is turned off'), () => [paragraph(t('Phones that had it are disconnected.')), action(t('Done'), closeSheet)]);
  showSheet(t('Open on my phone'), () => [
    qr && qrCode(qr),
    browsersWarning(url),
    copyable(url),
    paragraph(t('Anyone with this link can read and write as you.'), 'wrong'),
    action(t('Turn off this link'), () => command('!link off').then((answer) => answer && showLink(answer))),
  ]);
}
