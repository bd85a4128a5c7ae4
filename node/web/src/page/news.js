// Turns what the node reports into notices and notifications.

import { advise, isDoubtful } from './advice.js';
import { showPairingDigits } from './computers.js';
import { notify } from './attention.js';
import { acceptInvitation } from './groups.js';
import { query } from './link.js';
import { named } from './names.js';
import { close, notice } from './notices.js';
import { conversationOf, groupOf, me, scene } from './scene.js';
import { isolated } from './words.js';

/** @import { Conversation, Standing } from 'timeline' */
/** @import { Notice } from './notices.js' */

/** The states that have had their notice. One that the user has dismissed stays away. */
let known = new Set();

/** @param {Conversation} [conversation] A group waits no longer once it has a new message or other members. */
const stageOf = (conversation) => `${conversation?.latest?.key} ${conversation?.group?.members}`;

/** @param {string | undefined} text What the browser cannot do. */
export function explain(text) {
  if (text) notice({ kind: 'browser', user: text, text });
}

export function closeAll() {
  known.clear();
  close(() => true);
}

/** @param {Notice} notice While this browser shows notifications, the node leaves these to it. */
const awaitsUser = ({ kind, choices }) => Boolean(choices) || Boolean(kind?.startsWith('own_key_'));

/** Shows the scene's new notices, and removes those that are over. */
export function showStanding() {
  const all = scene.notices.map(standingNotice);
  for (const { group } of scene.conversations) {
    // A node that is left alone has one notice for that.
    if (!group || group.members.length < 2) continue;
    for (const user of group.absent) {
      all.push({ state: user, kind: 'cut_off', title: `${named(user)} is cut off.`, text: 'Messages follow when the connection is back.' });
    }
  }
  for (const one of all.filter(({ state }) => !known.has(state))) {
    notice(one);
    if (awaitsUser(one) && scene.alerts !== 'off') notify({ title: one.title ?? 'Decury', body: one.text, key: `${one.kind} ${one.user}` }).then(explain);
  }
  known = new Set([...all.map(({ state }) => state), ...scene.conversations.map(stageOf)]);
  close(({ state }) => state !== undefined && !known.has(state));
}

/** @type {(standing: Standing) => Notice} */
function standingNotice(standing) {
  const { number, kind, text, chat, user, knock } = standing;
  // The numbers begin anew when the node starts.
  const common = { state: `${number} ${text}`, standing: true, kind, user: user ?? undefined, ...advise(standing) };
  if (!knock) return common;
  const [name, seat] = knock;
  const group = groupOf(chat ?? '')?.title ?? chat;
  const again = `${group}, and has the name of your visitor @${seat}. Admit makes this person that visitor, with the groups and private messages. Someone else joins as @${user}.`;
  return { ...common, title: `${isolated(name)} wants to join`, text: seat ? again : `${group} as @${user}.` };
}

/**
 * Shows a notice, unless the scene has it.
 * @param {Notice & { re?: number, group?: string, code?: string, logged?: boolean }} event
 */
export function showPassing(event) {
  const { kind, user = '', group, re, standing, logged } = event;
  // A visitor's session sets the name from the door by itself.
  if (!re && (standing || logged || kind === 'nick')) return;
  // With a tracker, only one of the user's computers is signed in. Another program that does this gets a standing notice.
  if (kind === 'signed_in_elsewhere') return;
  if (kind === 'pairing_digits') return showPairingDigits(event.code ?? '');
  // The choice shows where it was made.
  if (kind === 'notify') return;
  if (kind === 'blocked') notice({ kind: 'block', user, title: named(user), text: 'is blocked.' });
  else if (kind === 'unblocked') notice({ kind: 'block', user, title: named(user), text: 'is no longer blocked.' });
  else if (kind === 'waiting_for') notice({ ...event, state: stageOf(scene.conversations.find(({ chat }) => chat === `#${group}`)) });
  else notice({ ...event, ...advise(event) });
}

/** @param {{ chat: string, title: string, body: string }} event */
export function announce({ chat, title, body }) {
  notify({ title, body, key: chat }).then(explain);
}

/**
 * Asks about an invitation that has just come. Its message keeps the question for later.
 * @param {{ from: string, id: string, display_name?: string, invitation?: { name: string, code: string } }} event
 */
export function askAboutInvitation({ from, id, display_name: name, invitation }) {
  if (!invitation || from === me.user || me.host) return;
  // The question about an unknown key comes first.
  if (isDoubtful(from)) return;
  const join = () => {
    // Earlier messages of this person must stay unread.
    if (conversationOf(`@${from}`)?.unread.count === 1) query(JSON.stringify({ read: id, in: `@${from}` }));
    acceptInvitation(invitation.code);
  };
  const choices = [['Join', join], ['Not now', () => {}]];
  notice({ kind: 'invitation', user: from, title: name ? isolated(name) : named(from), text: `invites you to ${isolated(invitation.name)}.`, choices });
}
