// The state of the page. Events change it, and nothing here touches the screen.

/** Messages to read from the history at once. */
export const PART = 100;
/** Messages of one conversation to keep. The others are in the node's history. */
const KEPT = 6 * PART;
/** Unread messages to count. */
export const UNREAD_MAX = 999;

/** Formats a number of unread messages. */
export const counted = (unread) => (unread > UNREAD_MAX ? `${UNREAD_MAX}+` : `${unread}`);

/** A group (`#lobby`) or a private conversation (`@bob`). */
export class Chat {
  order = '';
  members = [];
  /** Whether anyone can join, and whether no member has answered the user's invitation yet. */
  isOpen = true;
  isPending = false;
  /** A part of the history without gaps, and whether it has the first message (`before`) and the last one (`after`). */
  messages = [];
  isWhole = { before: false, after: true };
  /** Whether the screen follows what comes. */
  isFollowed = true;
  /** Lines about members that come and go: `text`, and the id of the message that they come `after`. */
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
    [this.key, this.name, this.isGroup] = [key, key.slice(1), key[0] === '#'];
    this.title = this.isGroup ? `# ${this.name}` : this.name;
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
  current = null;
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

let notes = 0;

const CHANGES = {
  ready(model, { user, local = model.isLocal }) {
    [model.me, model.isLocal] = [user, local];
    model.files.clear();
    // The node names the groups that it is in, in the same message.
    model.sorted('#').forEach((chat) => Object.assign(chat, { members: [], isPending: false }));
  },
  joined(model, { group, order, members, open }) {
    Object.assign(model.chat(`#${group}`), { order, members, isOpen: open });
  },
  nearby(model, { users, groups }) {
    model.nearby = { users, groups };
  },
  notice(model, { kind, group }) {
    if (kind === 'invitation_pending') model.chat(`#${group}`).isPending = true;
  },
  view(model, { group, members, joined, left, cause }) {
    const chat = model.chat(`#${group}`);
    chat.members = members;
    chat.isPending &&= members.length === 1;
    // The members of the new view have all earlier messages.
    for (const { marks = {} } of chat.messages) members.filter((name) => Object.hasOwn(marks, name)).forEach((name) => { marks[name] = 'delivered'; });
    const isLost = cause === 'suspected';
    const parts = [...joined.map((name) => `${name} joined`), ...left.map((name) => `${name} ${isLost ? 'is cut off, and gets all messages when back' : 'left'}`)];
    if (parts.length) chat.notes = [...chat.notes, { key: ++notes, after: chat.latest, text: parts.join(' · ') }].slice(-PART);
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
    if (id) model.receipts.set(id, code === 'abandoned' ? 'not confirmed' : 'waits until they are back');
  },
  members(model, { group, members }) {
    if (!model.chats.get(`#${group}`)?.members.length) return;
    for (const { name, ...how } of members) if (how.reached !== 'self') model.people.set(name, how);
  },
};

