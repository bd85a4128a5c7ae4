// The state of the page. Events change it, and nothing here touches the screen.

import { displayNames, hosts, nameOf, named } from './names.js';
import { isolated } from './words.js';

/**
 * @typedef {{
 *   id: string, from: string, text: string, file?: string, isPending?: boolean, unsent?: boolean,
 *   marks?: Record<string, string>, reactions?: { from: string, emoji: string }[],
 * }} Message
 */

/** Messages to read from the history at once. */
export const PART = 100;
/** Messages of one conversation to keep. The others are in the node's history. */
const KEPT = 6 * PART;
/** Unread messages to count. */
export const UNREAD_MAX = 999;

let notes = 0;

/** Formats a number of unread messages. */
export const counted = (unread) => (unread > UNREAD_MAX ? `${UNREAD_MAX}+` : `${unread}`);

/** Whether a message only announces `!keep`. The node has no other sign of that than these words. */
export const isKeep = ({ text }) => /^\((also|no longer) gets these messages while away\)$/.test(text);

/** A group (`#lobby`) or a private conversation (`@bob`). */
export class Chat {
  order = '';
  topic = '';
  /** @type {string[]} */
  members = [];
  /** @type {Set<string>} Members that are cut off. */
  absent = new Set();
  /** Whether anyone can join, and whether no member has answered the user's invitation yet. */
  isOpen = true;
  isPending = false;
  /** A part of the history without gaps, and whether it has the first message (`before`) and the last one (`after`). */
  messages = /** @type {Message[]} */ ([]);
  isWhole = { before: false, after: true };
  /** Whether the screen follows what comes. */
  isFollowed = true;
  /** Lines about members that come and go: `text()`, and the id of the message that they come `after`. */
  notes = [];
  /** The user's own lines that are not delivered here yet. */
  pending = [];
  /** Messages that have arrived and wait for others. */
  held = [];
  unread = 0;
  /** The id of the last message: empty if there is none, and undefined until that is known. */
  latest;
  /** The number of messages that have come while the page was open. Each has its number as `arrival`. */
  arrivals = 0;

  constructor(key) {
    this.key = key;
    this.name = key.slice(1);
    this.isGroup = key[0] === '#';
  }

  get title() {
    return this.isGroup ? this.topic || `# ${this.name}` : nameOf(this.name);
  }

  /** Adds a line after the latest message. Its words are made late, because a name may follow its user. */
  note(text) {
    this.notes = [...this.notes, { key: ++notes, after: this.latest, text }].slice(-PART);
  }

  find(wanted) {
    return this.messages.findLast(({ id }) => id === wanted);
  }

  /** Adds a message that has just come. Returns this conversation if the message is new. */
  add(message) {
    if (this.find(message.id)) return null;
    [message.arrival, this.latest] = [++this.arrivals, message.id];
    this.pending = this.pending.filter(({ id }) => id !== message.id);
    if (this.isFollowed && this.messages.length >= 2 * PART) {
      this.messages = this.messages.slice(-PART);
      this.isWhole.before = false;
    }
    // Messages that the user reads far above stay. New ones are read from the history later.
    this.isWhole.after &&= this.messages.length < KEPT;
    if (this.isWhole.after) this.messages.push(message);
    return this;
  }

  /** Takes the latest part of the history, for which the page has asked after `since` arrivals. */
  addLatest(past, since) {
    const ids = new Set(past.map(({ id }) => id));
    // More may have come since the node answered.
    const after = this.messages.slice(this.messages.findLastIndex(({ id, arrival = 0 }) => ids.has(id) || arrival <= since) + 1);
    const last = past.at(-1)?.id ?? '';
    if (this.arrivals === since || ids.has(this.latest)) this.latest = last;
    this.notes.forEach((note) => { note.after ??= last; });
    this.pending = this.pending.filter(({ id }) => !ids.has(id));
    if (this.isFollowed) {
      this.messages = [...past.map((message) => this.find(message.id) ?? message), ...after];
      this.isWhole = { before: past.length < PART, after: true };
    } else if (last && !this.find(last)) {
      // The user reads above. Messages that the page has missed are read from the history later.
      this.messages = this.messages.filter((message) => !after.includes(message));
      this.isWhole.after = false;
    }
  }

  /** Adds the part `before` or `after` what is here, and lets go of messages at the other end. */
  extend(past, side) {
    const isBefore = side === 'before';
    const all = isBefore ? [...past, ...this.messages] : [...this.messages, ...past];
    this.messages = isBefore ? all.slice(0, KEPT) : all.slice(-KEPT);
    this.isWhole[isBefore ? 'after' : 'before'] &&= all.length <= KEPT;
    this.isWhole[side] = past.length < PART;
  }
}

/** Returns the key of an offer. Equal content may be offered under several names, and in several conversations. */
export const fileKey = ({ from, to, hash, name }) => `${from} ${to} ${hash} ${name}`;

export class Model {
  me = '';
  chats = new Map();
  /** People by name, and how each is reached. */
  people = new Map();
  /** The `users` in reach and their open `groups`, if the node lists them. */
  nearby = { users: [], groups: [] };
  /** @type {Chat | null} */
  current = null;
  /** @type {{ group: string, host: string } | null} Set if the user is a visitor. */
  visitor = null;
  /** @type {{ user: string, group: string }[]} The user's own visitors, once for each of their groups. */
  visitors = [];
  /** @type {Set<string>} */
  blocked = new Set();
  /** Messages that were just read from the history, and may not be in their conversations yet. */
  fresh = [];
  /** Why no conversation is open, if that has a reason: `title` and `text`. */
  shut = null;
  /** Whether the connection to the node begins on the node's computer. */
  isLocal = true;
  /** How far the user's private messages have come, by their ids. */
  receipts = new Map();
  /** Offered files by `fileKey`, each with the `copies` that others get from this node. */
  files = new Map();

  chat(key) {
    if (!this.chats.has(key)) this.chats.set(key, new Chat(key));
    return this.chats.get(key);
  }

  /** Returns the groups that the user is in (`#`), or the private conversations (`@`). */
  sorted(sign) {
    return [...this.chats.values()].filter(({ key, members }) => key[0] === sign && (sign === '@' || members.length)).sort((a, b) => a.name.localeCompare(b.name));
  }

  /** Applies an event. Returns the conversation, if the event is a new message. */
  apply(event) {
    return CHANGES[event.event]?.(this, event);
  }
}

/** Changes the message that an event names. */
function amend(model, { group, with: user, id }, change) {
  const chat = model.chats.get(group ? `#${group}` : `@${user}`);
  const copies = [chat?.find(id), chat?.answers, chat?.edits, ...model.fresh];
  for (const message of new Set(copies.filter((copy) => copy?.id === id))) revise(message, change(message));
}

function revise(message, fields) {
  if (Object.keys(fields).every((name) => JSON.stringify(fields[name]) === JSON.stringify(message[name]))) return;
  Object.assign(message, fields, { revision: (message.revision ?? 0) + 1 });
}

const CHANGES = {
  ready(model, { user, local = model.isLocal, visitor = null, visitors = [], blocked = [], unconfirmed = [] }) {
    Object.assign(model, { me: user, isLocal: local, visitor, blocked: new Set(blocked), visitors });
    model.files.clear();
    model.receipts.forEach((state, id) => { if (state === 'waiting') model.receipts.delete(id); });
    unconfirmed.forEach((id) => model.receipts.set(id, 'waiting'));
    // The node repeats names and titles, and names the groups that it is in, in the same message.
    displayNames.clear();
    model.sorted('#').forEach((chat) => Object.assign(chat, { members: [], isPending: false, topic: '' }));
  },
  joined(model, { group, order, members, open }) {
    Object.assign(model.chat(`#${group}`), { order, members, isOpen: open });
  },
  name(_, { user, display_name, look_alike }) {
    const name = look_alike ? `${look_alike} (${user})` : display_name;
    name ? displayNames.set(user, name) : displayNames.delete(user);
  },
  topic(model, { group, text, from }) {
    const chat = model.chat(`#${group}`);
    if (from && chat.topic !== (text ?? '')) chat.note(() => `${named(from)} ${model.blocked.has(from) ? 'changed the title' : text ? `named the group “${isolated(text)}”` : 'removed the title'}`);
    chat.topic = text ?? '';
  },
  history(model, { group, with: user, messages }) {
    if (!model.fresh.length) setTimeout(() => { model.fresh = []; });
    model.fresh.push(...messages);
    // The page may have missed changes while it was not connected.
    const chat = model.chats.get(group ? `#${group}` : `@${user}`);
    for (const { id, text, parts, edited, unsent, reactions, file, reply_to } of messages) {
      const known = chat?.find(id);
      if (known) revise(known, { text, parts, edited, unsent, reactions, file, reply_to });
    }
  },
  reaction(model, event) {
    const { from, emoji } = event;
    amend(model, event, ({ reactions = [] }) => ({ reactions: [...reactions.filter((other) => other.from !== from), ...(emoji ? [{ from, emoji }] : [])] }));
  },
  edited(model, event) {
    amend(model, event, () => ({ text: event.text, parts: event.parts, mention: event.mention, edited: true }));
  },
  unsent(model, event) {
    const gone = Object.fromEntries(['parts', 'edited', 'reactions', 'file', 'reply_to', 'mention'].map((name) => [name, undefined]));
    amend(model, event, () => ({ ...gone, text: '(withdrawn)', unsent: true }));
  },
  sent(model, { to, id }) {
    if (to && !model.receipts.has(id)) model.receipts.set(id, 'waiting');
  },
  nearby(model, { users, groups }) {
    model.nearby = { users, groups };
  },
  notice(model, { kind, group, user, text }) {
    if (kind === 'blocked') model.blocked.add(user);
    if (kind === 'unblocked') model.blocked.delete(user);
    if (kind === 'admitted') model.visitors.push({ user, group });
    if (kind === 'denied') model.visitors = model.visitors.filter((one) => one.user !== user || one.group !== group);
    if (kind === 'visitor') model.chat(`#${group}`).note(() => text);
    if (kind === 'removed') model.chats.get(`#${group}`)?.absent.delete(user);
    if (kind === 'invitation_pending') model.chat(`#${group}`).isPending = true;
  },
  view(model, { group, members, joined, left, cause }) {
    const chat = model.chat(`#${group}`);
    chat.members = members;
    chat.isPending &&= members.length === 1;
    // The members of the new view have all earlier messages.
    for (const { marks = {} } of chat.messages) members.filter((name) => Object.hasOwn(marks, name)).forEach((name) => { marks[name] = 'delivered'; });
    const isLost = cause === 'suspected';
    const parts = () => [...joined.map((name) => `${named(name)} joined`), ...left.map((name) => `${named(name)} ${isLost ? 'is cut off, and gets all messages when back' : 'left'}`)];
    if (parts().length) chat.note(() => parts().join(' · '));
    joined.forEach((name) => chat.absent.delete(name));
    if (isLost) left.forEach((name) => chat.absent.add(name));
    // People who only lost their connection stay in the list.
    for (const name of left) isLost ? model.people.set(name, { reached: 'no' }) : model.people.delete(name);
  },
  left(model, { group }) {
    const chat = model.chat(`#${group}`);
    Object.assign(chat, { members: [], held: [], unread: 0, isPending: false });
    // The node reports only on the members of its groups.
    for (const name of model.people.keys()) if (!model.sorted('#').some(({ members }) => members.includes(name))) model.people.delete(name);
  },
  message: (model, event) => model.chat(`#${event.group}`).add(event),
  private: (model, event) => model.chat(`@${event.from}`).add(event),
  progress(model, { group, id, by, state }) {
    const message = model.chats.get(`#${group}`)?.find(id);
    if (message) (message.marks ??= message.from === model.me ? {} : { [message.from]: 'delivered' })[by] = state;
  },
  file(model, event) {
    const key = fileKey(event);
    const known = model.files.get(key);
    if (event.by && known) known.copies[event.by] = { ...event, heard: performance.now() };
    // If the same file is offered again, the latest offer counts.
    else if (!event.by && !(known?.number > event.number)) model.files.set(key, { ...event, copies: known?.copies ?? {} });
  },
  receipt(model, { id, state }) {
    model.receipts.set(id, state);
  },
  error(model, { id, code }) {
    if (id) model.receipts.set(id, code === 'abandoned' ? 'abandoned' : 'waiting');
  },
  members(model, { group, members }) {
    if (!model.chats.get(`#${group}`)?.members.length) return;
    for (const { name, ...how } of members) if (how.reached !== 'self') model.people.set(name, how);
    for (const { name, host } of members) host ? hosts.set(name, host) : hosts.delete(name);
  },
};

