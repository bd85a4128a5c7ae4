// The subscription to the node's timeline: the scene, and the part of a conversation that it shows.

import { isConnected, linkEvents, request } from './link.js';

/** @import { Diff, Group, Item, Message, Position, Scene, Update, Window } from 'timeline' */
/** @typedef {Message & Pick<Item, 'key' | 'at'>} KeyedMessage */

/** Items on each side of the user's place. Each new connection brings them again, so only a tall screen gets more. */
const REACH = Math.max(40, Math.ceil(screen.height / 24));
/** @type {Scene} */
const EMPTY = { conversations: [], former: [], listed: [], alerts: 'mentions', file_room: { own: 0, opened: 0, unopened: 0, stray: 0 }, only_here: [], people: [], nearby: [], notices: [], window: null, items: [] };

/** Who uses the page. `host` is set for a visitor. `isLocal`: the connection begins on the node's computer. `isSelfSigned`: the node has made its certificate. */
export const me = { user: '', host: '', isLocal: true, isSelfSigned: false };
/** @type {Set<string>} Those who have asked this computer for a visit. The user's other computers have their own visitors. */
export const knockedHere = new Set();
/** The latest scene. It outlasts its connection. */
export let scene = EMPTY;
/** What the next update applies to. */
let base = EMPTY;
/** @type {Map<string, { window: Window, items: Item[] }>} The latest window of each conversation, to read while offline. */
const windows = new Map();
/** @type {Position | null} */
export let position = null;
/** @type {string[] | null} The messages that the node knows to be on the screen, while the user looks at it. */
let visible = null;
let pause = 0;

/** Subscribes on a new connection, at the same place. */
export function subscribe() {
  clearTimeout(pause);
  pause = 0;
  base = EMPTY;
  visible = null;
  request({ open: position });
  request('next');
}

/** @param {Update} update */
export function apply(update) {
  scene = {
    conversations: patched(base.conversations, update.conversations),
    former: patched(base.former, update.former),
    listed: patched(base.listed, update.listed),
    alerts: update.alerts,
    file_room: update.file_room ?? base.file_room,
    only_here: update.only_here ?? base.only_here,
    people: patched(base.people, update.people),
    nearby: patched(base.nearby, update.nearby),
    notices: patched(base.notices, update.notices),
    window: update.window,
    items: patched(base.items, update.items),
  };
  base = scene;
  if (scene.window) windows.set(scene.window.position.chat, { window: scene.window, items: scene.items });
}

/** @type {(item: Item) => Item} */
function atRest(item) {
  if (item.content.kind !== 'message' || !item.content.value.file) return item;
  const { file } = item.content.value;
  const transfers = file.transfers.map((transfer) => ({ ...transfer, bytes_per_s: null, waits_for: null, follows: null }));
  return { ...item, content: { kind: 'message', value: { ...item.content.value, file: { ...file, transfers } } } };
}

// Without the node, no one's presence and no speed is known any more.
linkEvents.addEventListener('lost', () => {
  if (!hasScene()) return;
  scene = { ...scene, nearby: [], people: scene.people.map((person) => ({ ...person, route: null, rtt_us: null, is_nearby: false })) };
  for (const shownPart of windows.values()) shownPart.items = shownPart.items.map(atRest);
});

/** @param {number} ms The time until the page confirms an update, and so asks for the next one. */
export function confirmAfter(ms) {
  pause = setTimeout(confirm, ms);
}

function confirm() {
  if (pause) request('next');
  clearTimeout(pause);
  pause = 0;
}

/** @type {<T>(list: T[], diffs: Diff<T>[]) => T[]} */
function patched(list, diffs) {
  let result = [...list];
  for (const diff of diffs) {
    if (diff.op === 'reset') result = diff.values;
    else if (diff.op === 'insert') result.splice(diff.index, 0, diff.value);
    else if (diff.op === 'update') result[diff.index] = diff.value;
    else result.splice(diff.index, 1);
  }
  return result;
}

/**
 * Asks for the items around a stored one, or for the end. An empty `chat` asks for none.
 * @type {(chat: string, around?: string | null) => void}
 */
export function look(chat, around = null) {
  if (chat === position?.chat && around === position.around) return;
  confirm();
  if (chat !== position?.chat) visible = null;
  if (isConnected() && chat !== scene.window?.position.chat) windows.delete(chat);
  position = chat ? { chat, around, reach: REACH } : null;
  request({ open: position });
}

/** @param {string[] | null} keys The messages that the user sees, or `null` if the user looks elsewhere. */
export function markRead(keys) {
  const unreported = keys?.filter((key) => !visible?.includes(key)) ?? null;
  if (unreported?.length || !keys !== !visible) request({ look: unreported });
  visible = keys;
}

export const markAllRead = () => request('read_all');

export const hasScene = () => scene !== EMPTY;

/** Returns the window of the open conversation, once there is one. */
export const shown = () => windows.get(position?.chat ?? '');

/** @param {string} chat */
export const forgetWindow = (chat) => windows.delete(chat);

/** @returns {KeyedMessage[]} The stored messages in that window. */
export function messages() {
  return (shown()?.items ?? []).flatMap(({ key, at, content }) => (at && content.kind === 'message' ? { key, at, ...content.value } : []));
}

/** @param {string | null | undefined} key */
export const findMessage = (key) => messages().find((message) => message.key === key);

/** @param {string} chat */
export const isGroup = (chat) => chat.startsWith('#');

/** @param {string} chat */
export const conversationOf = (chat) => [...scene.conversations, ...scene.former].find((conversation) => conversation.chat === chat);

/** @param {string} chat */
export const groupOf = (chat) => conversationOf(chat)?.group;

/**
 * Whether the user has left a group or was removed, a private conversation continues under another name, or its visitor is gone.
 * @param {string} chat
 */
export function isFormer(chat) {
  if (!isGroup(chat) && personOf(chat.slice(1))?.is_former_visitor) return true;
  const conversation = conversationOf(chat);
  if (!conversation) return false;
  return conversation.group?.membership === 'removed' || Boolean(conversation.continues_in) || scene.former.includes(conversation);
}

/** @param {string} chat Returns what its person has written before the user accepted a new key. */
export const earlierParts = (chat) => [...scene.conversations, ...scene.former].filter((part) => part.continues_in === chat);

/** @param {Group} group Returns its members who are not here. */
export function awayFrom({ members, absent, away }) {
  return [...new Set([...away.map(([user]) => user), ...absent])].filter((user) => !members.includes(user)).sort();
}

/** @param {string} user */
export const personOf = (user) => scene.people.find((person) => person.user === user);

/** @param {string} user Returns the open questions whether this key is a known person's. */
export const questionsAbout = (user) => scene.notices.filter(({ kind, choices }) => kind.startsWith('key_') && choices.some(({ command }) => command.split(' ')[1] === user));
