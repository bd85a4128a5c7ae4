// Turns what the node reports into notices and notifications.

import { advise, isDoubtful } from './advice.js';
import { showPairingDigits } from './computers.js';
import { closeNotification, notify } from './attention.js';
import { erased } from './erasing.js';
import { acceptInvitation } from './groups.js';
import { t } from './language.js';
import { query } from './link.js';
import { named } from './names.js';
import { close, hide, notice } from './notices.js';
import { isGroup, me, scene } from './scene.js';

/** @import { Conversation, Standing } from 'timeline' */
/** @import { Notice } from './notices.js' */

/** The states that have had their notice. One that the user has dismissed stays away. */
let known = new Set();
/** @type {Set<string>} The conversations that had nothing unread in the last scene. */
let read = new Set();

/** @param {Conversation} [conversation] A group waits no longer once it has a new message or other members. */
const stageOf = (conversation) => `${conversation?.latest?.key} ${conversation?.group?.members}`;

/** @param {string | undefined} text What the browser cannot do. */
export function explain(text) {
  if (text) notice({ kind: 'browser', stays: true, user: text, text });
}

export function closeAll() {
  known.clear();
  close(() => true);
}

/** @param {Notice} notice While this browser shows notifications, the node leaves these to it. */
const awaitsUser = ({ kind, choices }) => Boolean(choices) || Boolean(kind?.startsWith('own_key_'));

/** Shows the scene's new notices, and removes those that are over. */
export function showStanding() {
  // The header says who is here.
  const all = scene.notices.filter(({ kind }) => kind !== 'peer_suspected').map(standingNotice);
  for (const one of all.filter(({ state }) => !known.has(state))) {
    notice(one);
    if (awaitsUser(one) && scene.alerts !== 'off') notify({ title: one.title ?? 'Decury', body: one.text, key: `${one.kind} ${one.user}` }).then(explain);
  }
  const invited = invitations();
  invited.filter(({ state }) => !known.has(state)).forEach(notice);
  known = new Set([...[...all, ...invited].map(({ state }) => state), ...scene.conversations.map(stageOf)]);
  close(({ state }) => state !== undefined && !known.has(state));
  // Above a private conversation, a question about someone else would seem to mean the person there.
  const chat = scene.window?.position.chat ?? '';
  hide(({ kind, user }) => kind === 'key_changed' && chat.startsWith('@') && chat !== `@${user}`);
}

/** @type {(standing: Standing) => Notice} */
function standingNotice(standing) {
  const { number, kind, severity, text, user } = standing;
  // The numbers begin anew when the node starts.
  return { number, state: `${number} ${text}`, standing: true, kind, severity, user: user ?? undefined, ...advise(standing) };
}

/**
 * Shows a notice, unless the scene has it.
 * @param {Notice & { re?: number, group?: string, code?: string, logged?: boolean }} event
 */
export function showPassing(event) {
  const { kind, user = '', group, re, standing, logged } = event;
  // A visitor's session sets the name from the door by itself.
  if (!re && (standing || logged || kind === 'nick')) return;
  if (kind === 'pairing_digits') return showPairingDigits(event.code ?? '');
  if (kind === 'erased') return erased(event);
  // The choice shows where it was made.
  if (kind === 'notify') return;
  if (kind === 'blocked' || kind === 'unblocked') notice({ kind: 'block', user, ...advise(event) });
  else if (kind === 'waiting_for') notice({ ...event, ...advise(event), state: stageOf(scene.conversations.find(({ chat }) => chat === `#${group}`)) });
  else notice({ ...event, ...advise(event) });
}

/** @param {{ chat: string, title: string, body: string, id?: string }} event */
export function announce({ chat, title, body, id }) {
  notify({ title, body, key: chat, id }).then(explain);
}

/** The user may have read a conversation on any screen. A notification can come before the scene that counts its message. */
export function closeReadNotifications() {
  const before = read;
  read = new Set(scene.conversations.filter(({ unread }) => !unread.count).map(({ chat }) => chat));
  for (const chat of read) {
    if (!before.has(chat)) closeNotification(chat);
  }
}

/** @returns {Notice[]} One question for each group to which the user has an unread invitation. */
function invitations() {
  const all = new Map();
  for (const { chat, unread, invitations: open } of scene.conversations) {
    const from = chat.slice(1);
    // The question about an unknown key comes first.
    if (me.host || isGroup(chat) || isDoubtful(from)) continue;
    for (const [key, { name, code }] of open) {
      const join = () => {
        // Earlier messages of this person must stay unread.
        if (unread.count === 1) query({ read: key, in: chat });
        acceptInvitation(code);
      };
      const choices = [[t('Join'), join], [t('Not now'), () => {}]];
      const text = t('{name} invites you to {group}.', { name: named(from), group: name });
      all.set(text, { kind: 'invitation', state: `${key} ${text}`, stays: true, user: from, text, choices });
    }
  }
  return [...all.values()];
}
