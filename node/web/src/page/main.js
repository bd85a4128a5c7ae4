// Starts the page: passes on what the node says, and draws after each change.

import { drawAttachments } from './attachments.js';
import { offerNotifications } from './attention.js';
import { hideDoor, isAwaitingNode, showDenied, showDoor, showElsewhere, showKnocked, showOutside, showRefusal, showRefused } from './door.js';
import { drawDraft, typedElsewhere } from './drafts.js';
import { unsent } from './erasing.js';
import { forget, forgetEnded, leave, takeEndOfVisit } from './forgetting.js';
import { drawHeader } from './header.js';
import { drawIcons } from './icons.js';
import { followVersion } from './installation.js';
import { entrances, personalCodeUsed } from './invite.js';
import './keys.js';
import { sentences, t } from './language.js';
import './layers.js';
import { connect, isBlocked, query } from './link.js';
import { drawLog } from './log.js';
import { recall, remember, rememberFor } from './memory.js';
import { named, titled } from './names.js';
import { announce, closeAll, closeReadNotifications, explain, showPassing, showStanding } from './news.js';
import { close, notice } from './notices.js';
import { drawOrder } from './order.js';
import './pasting.js';
import { drawPlayer } from './player.js';
import { drawPreviews, takePreviews } from './previews.js';
import { apply, confirmAfter, groupOf, hasScene, isGroup, knockedHere, me, scene, subscribe } from './scene.js';
import { drawSearch } from './search.js';
import { hadVisit, isScanned, keepCodeForInstalledPage, noteTenant, scannedGroup } from './secrets.js';
import { openOutbox } from './sending.js';
import { applyTheme, backups } from './settings.js';
import { drawSheet, report } from './sheet.js';
import { byTime, drawSidebar } from './sidebar.js';
import { changed, draw, narrow, open, shut, view } from './view.js';
import { drawViewer } from './viewer.js';
import { drawRecording } from './voice.js';
import { drawHeld, refused } from './writing.js';

const CHOOSE = t('Choose a conversation, or join a group.');
const NO_STORAGE = t('The browser stores nothing for this page, perhaps because cookies are blocked. Drafts and waiting messages are lost when it closes.');
/** Why a node may close a socket again and again. Its other reasons concern a faulty program. */
const REASONS = new Map([
  ['the host is starting', t('the host is starting')],
  ['the node has ended', t('the node has ended')],
  ['too many pages are open', t('too many pages are open')],
]);
const DAY_MS = 86_400_000;
const { classList } = document.body;
/** The group to which a visitor was admitted last. */
let visited = '';
/** The group that the user has last left on this page. */
let leftHere = '';
/** @type {{ chat: string, title: string } | undefined} The open group that has last ended. */
let ended;
/** The connections that have ended or failed in a row. */
let failures = 0;
/** When the first of them did. */
let lostAt = 0;
/** What the page has last said about them. */
let advised = '';
/** Whether the node has said that it ends. The page then need not wonder. */
let hasEnded = false;

/** @type {Record<string, (event: any) => void>} */
const INSIDE = {
  // A phone on a thin link never needs these.
  welcome: async (event) => (await import('./welcome.js')).showWelcome(event),
  digits: async (event) => (await import('./welcome.js')).showDigits(event),
  ready({ user, local, visitor, visitors = [], visits, page, fingerprint, linked, doors, self_signed: isSelfSigned }) {
    if (followVersion(page)) return;
    // A visitor who comes again is another user, and a restored backup has other messages.
    if (me.user && (me.user !== user || isAwaitingNode)) return location.reload();
    if (visitor || isScanned) noteTenant(user, visitor && fingerprint, forget);
    INSIDE.entrances({ linked, doors });
    Object.assign(me, { user, host: visitor?.host ?? '', isLocal: local ?? me.isLocal, isSelfSigned });
    for (const admitted of visitors) knockedHere.add(admitted.user);
    visited = visitor ? `#${scannedGroup() ?? visitor.group}` : '';
    rememberFor(user, { changed: changedElsewhere, refused: () => explain(NO_STORAGE) });
    applyTheme();
    hideDoor();
    openOutbox(user, refused);
    if (visits && isGroup(view.chat) && !visits.includes(view.chat.slice(1))) shut({ title: t('Your visit to {group} has ended', { group: titled(view.chat) }), text: CHOOSE });
    subscribe();
    offerNotifications();
    keepCodeForInstalledPage(false);
    // Programs in JSON mode may rely on a page to turn this on.
    if (!visitor) query('!progress on');
    if (me.isLocal) backups();
  },
  timeline(update) {
    const began = performance.now();
    const wasIn = groupOf(view.chat)?.members.length;
    const title = titled(view.chat);
    apply(update);
    takePreviews(update.previews ?? []);
    if (wasIn && !groupOf(view.chat) && !me.host) showEnded(title);
    // Someone may have knocked before this page was opened.
    scene.notices.forEach(noteKnock);
    showStanding();
    closeReadNotifications();
    const first = !view.chat && !view.reason && firstChat();
    if (first) open(first);
    else draw();
    // In a flood of messages, most of the time is left for the user.
    confirmAfter(3 * (performance.now() - began));
  },
  bye() {
    dispatchEvent(new Event('bye'));
    hasEnded = !me.host;
    const text = me.isLocal ? t('What you write waits until you open Decury again, by its icon or with decury open.') : t('What you write waits until it runs again.');
    if (me.host) showAdvice({ text: absenceInWords() });
    else if (!isAwaitingNode) notice({ kind: 'link', stays: true, user: me.user, title: t('Decury has ended.'), text });
  },
  notification: announce,
  entrances({ linked, doors = [] }) {
    Object.assign(entrances, { linked, doors });
    changed();
  },
  unsent,
  notice(event) {
    noteKnock(event);
    if (event.kind === 'admitted') personalCodeUsed(event.user);
    showPassing(event);
  },
  left({ re, group }) {
    close(({ kind }) => kind === 'successor_asked');
    if (!re) return;
    leftHere = `#${group}`;
    if (!view.chat && ended?.chat === leftHere) showEnded(ended.title, leftHere);
  },
  error(event) {
    if (!event.id && !event.re) report(event);
  },
};

/** @type {Record<string, (event: any) => void>} */
const OUTSIDE = { door: showDoor, knocked: showKnocked, error: showRefusal };

/**
 * Every page learns of a knock, but only the one that admits the visitor gets the answer.
 * @param {{ kind: string, user?: string | null }} notice
 */
function noteKnock({ kind, user }) {
  if (kind === 'knock' && user) knockedHere.add(user);
}

/** @param {string} title A second computer only learns that the user is out of a group, and not whether she was removed. */
function showEnded(title, chat = view.chat) {
  ended = { chat, title };
  const values = { group: title };
  shut({ title: chat === leftHere ? t('You have left {group}', values) : t('You are no longer in {group}', values), text: CHOOSE });
}

/** Returns the conversation that opens by itself, if any. */
function firstChat() {
  // A visitor who is new in a group wants to see that.
  const last = visited && visited !== recall('visited') ? visited : recall('last') ?? '';
  if (visited) remember('visited', visited);
  if (last.startsWith('@') || (!visited && groupOf(last))) return last;
  // On a phone, the list is a better start than any conversation.
  if (visited || narrow.matches) return visited;
  return byTime().find(({ group }) => group?.members.length)?.chat;
}

/** @param {string} name What another tab has remembered. */
function changedElsewhere(name) {
  const [what, chat] = name.split(' ');
  if (what === 'theme') applyTheme();
  if (what === 'draft' || what === 'context') typedElsewhere(chat);
  if (what === 'notifies') offerNotifications();
  changed();
}

function connected() {
  forgetEnded();
  failures = 0;
  advised = '';
  hasEnded = false;
  close(({ kind }) => kind === 'link');
}

/** @type {(end?: string, reason?: string) => void} */
function closed(end, reason) {
  changed();
  if (!failures) lostAt = Date.now();
  // A short break shows only in the header.
  if (!end && (++failures < 2 || isAwaitingNode || (hasEnded && !reason))) return;
  if (!end) return showAdvice(connectionAdvice(reason));
  advised = '';
  closeAll();
  if (end !== 'elsewhere' && me.user && (me.host || isScanned)) {
    // The reason follows the reload, which would lose a click on its button.
    showOutside('leaving', () => []);
    leave(me.user, Boolean(me.host));
    return;
  }
  if (end === 'denied') showDenied(Boolean(me.user));
  else if (end === 'elsewhere') showElsewhere(() => connect());
  else if (isScanned && hadVisit) showDenied(true);
  else showRefused();
  forgetEnded();
}

/** @typedef {Pick<import('./notices.js').Notice, 'text' | 'choices'>} Advice */

/** @param {Advice} advice A notice that each attempt replaced would lose a click on its button. */
function showAdvice(advice) {
  if (advice.text !== advised) notice({ kind: 'link', stays: true, ...advice });
  advised = advice.text;
}

/** @returns {Advice} */
function connectionAdvice(reason = '') {
  if (isBlocked()) return { text: t('Decury answers, but does not let this page connect. Probably --web-url does not name this address.') };
  if (reason) return { text: t('Connecting to Decury … It answers: {reason}.', { reason: REASONS.get(reason) ?? reason }) };
  if (location.protocol !== 'https:') return { text: absenceInWords() };
  // Chrome forgets its consent to a certificate after a week. A script cannot tell that from a computer that is off,
  // and only a reload makes the browser ask again.
  return {
    text: sentences(absenceInWords(), t('If it is on, reload the page: your browser may no longer accept its certificate.')),
    choices: [[t('Reload'), () => location.reload()]],
  };
}

function absenceInWords() {
  if (!me.user) return t('Connecting to Decury … The computer that runs it is off or out of reach.');
  if (!me.host && me.isLocal) return t('Connecting to Decury … Is it running?');
  if (!me.host) return t('Your computer is off or out of reach. Your messages are sent when it is back.');
  const host = named(me.host);
  // A host stops listening for a former visitor after a while, and its address can change.
  if (failures && Date.now() - lostAt > DAY_MS) return t('{host}’s computer is off or out of reach, or your visit has ended. If it is on, ask for a new code.', { host });
  return t('{host}’s computer is off or out of reach. Your messages are sent when it is back.', { host });
}

addEventListener('draw', () => {
  if (!hasScene() || classList.contains('outside')) return;
  // A newcomer has nothing to choose from, but may go to the list for its people and the settings.
  const hasChoice = scene.nearby.length > 0 || scene.conversations.some(({ group }) => group?.membership !== 'joining');
  if (!view.chat && !view.reason && hasChoice) classList.add('list');
  drawOrder();
  drawSidebar();
  drawSearch();
  drawSheet();
  drawHeader();
  drawDraft();
  drawAttachments();
  drawHeld();
  drawRecording();
  drawViewer();
  // The log comes last, because it gets the room that is left.
  drawLog();
  drawPlayer();
  drawPreviews();
});
for (const name of ['focus', 'blur', 'resize', 'visibilitychange']) addEventListener(name, draw);
for (const dialog of document.querySelectorAll('dialog')) dialog.addEventListener('close', changed);
// A new address differs only behind the `#`.
addEventListener('hashchange', () => location.reload());
// "Today" becomes "Yesterday".
setInterval(changed, 10_000);

drawIcons();
if (takeEndOfVisit()) showDenied(true);
else {
  connect({
    event: (event) => INSIDE[event.event]?.(event),
    outside(event) {
      connected();
      OUTSIDE[event.event]?.(event);
    },
    open: connected,
    closed,
  });
}
