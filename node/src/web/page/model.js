// The state of the page. Events change it, and nothing here touches the screen.

/** Messages to read from the history at once. */
export const PART = 100;
/** Messages of one conversation to keep. The others are in the node's history. */
const KEPT = 6 * PART;

/** A group (`#lobby`) or a private conversation (`@bob`). */
export class Chat {
  order = '';
  members = [];
  /** A part of the history without gaps, and whether it has the first message (`before`) and the last one (`after`). */
  messages = [];
  isWhole = { before: false, after: true };
  /** Whether the screen follows what comes. */
  isFollowed = true;
  /** Lines about members that come and go: `text` and `at`. */
  notes = [];
  /** The user's own lines that are not delivered here yet. */
  pending = [];
  /** Messages that have arrived and wait for others. */
  held = [];
  unread = 0;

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

  /** Goes to the latest part of the history. */
  addLatest(past) {
    // More may have come since the node answered.
    const after = this.messages.slice(this.messages.findLastIndex(({ id, at }) => at <= past.at(-1)?.at || id === past.at(-1)?.id) + 1);
    this.messages = [...past.map((message) => this.find(message.id) ?? message), ...after];
    this.isWhole = { before: past.length < PART, after: true };
    this.pending = this.pending.filter((line) => !past.some(({ id }) => id === line.id));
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

export class Model {
  me = '';
  chats = new Map();
  /** People by name, and how each is reached. */
  people = new Map();
  current = null;
  /** How far the user's private messages have come, by their ids. */
  receipts = new Map();
  /** Offered files by author and content, each with the `copies` that others get from this node. */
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

const CHANGES = {
  ready(model, { user }) {
    model.me = user;
    // The node names the groups that it is in, in the same message.
    model.sorted('#').forEach((chat) => { chat.members = []; });
  },
  joined(model, { group, order, members }) {
    Object.assign(model.chat(`#${group}`), { order, members });
  },
  view(model, { at, group, members, joined, left, cause }) {
    const chat = model.chat(`#${group}`);
    chat.members = members;
    // The members of the new view have all earlier messages.
    for (const { marks = {} } of chat.messages) members.filter((name) => Object.hasOwn(marks, name)).forEach((name) => { marks[name] = 'delivered'; });
    const isLost = cause === 'suspected';
    const parts = [...joined.map((name) => `${name} joined`), ...left.map((name) => `${name} ${isLost ? 'is cut off, and gets all messages when back' : 'left'}`)];
    if (parts.length) chat.notes = [...chat.notes, { at, text: parts.join(' · ') }].slice(-PART);
    // People who only lost their connection stay in the list.
    for (const name of left) isLost ? model.people.set(name, { reached: 'no' }) : model.people.delete(name);
  },
  left(model, { group }) {
    model.chat(`#${group}`).members = [];
  },
  message: (model, event) => model.chat(`#${event.group}`).add(event),
  private: (model, event) => model.chat(`@${event.from}`).add(event),
  progress(model, { group, id, by, state }) {
    const message = model.chats.get(`#${group}`)?.find(id);
    if (message) (message.marks ??= message.from === model.me ? {} : { [message.from]: 'delivered' })[by] = state;
  },
  file(model, event) {
    const key = `${event.from} ${event.hash}`;
    const file = model.files.get(key) ?? { ...event, state: 'complete', copies: {} };
    if (event.by) file.copies[event.by] = event;
    else Object.assign(file, event);
    model.files.set(key, file);
  },
  receipt(model, { id, state }) {
    model.receipts.set(id, state);
  },
  error(model, { id }) {
    if (id) model.receipts.set(id, 'waits until they are back');
  },
  members(model, { members }) {
    for (const { name, ...how } of members) if (how.reached !== 'self') model.people.set(name, how);
  },
};

