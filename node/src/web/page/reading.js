// Reads conversations from the node's history, and counts what the user has not seen.

import { ask, query } from './link.js';
import { recall, remember } from './memory.js';
import { PART, UNREAD_MAX, isKeep } from './model.js';
import { notice } from './notices.js';

/** @typedef {{ id: string, from: string, text: string, arrival?: number }} Message */
/** @typedef {{ code?: string, text: string }} Failure What `ask` throws. */

/**
 * What a conversation has beside the fields that its class declares.
 * @typedef {object} ChatState
 * @property {string} key
 * @property {string} name
 * @property {boolean} isGroup
 * @property {Message[]} messages
 * @property {string | null} [firstNew] The id of the first unread message.
 * @property {string} [noted] The id that was last remembered as seen.
 * @property {boolean} [isCounted]
 * @property {boolean} [isReading]
 * @property {boolean} [isTelling] Whether the node has not confirmed what is read yet.
 */

/** @typedef {Omit<import('./model.js').Chat, 'messages'> & ChatState} Chat */

/**
 * The part of the model that is used, with conversations of the type `C`.
 * @template C
 * @typedef {{ me: string, visitor: object | null, current: C | null, chats: Map<string, C>, chat: (key: string) => C }} Model
 */

/**
 * Returns a part of a conversation, or `null` if the node could not read it.
 * @param {string} key
 * @param {string} part Empty for the latest one, or `before ID` or `after ID`.
 * @returns {Promise<Message[] | null>}
 */
export async function history(key, part) {
  try {
    return (await ask(`!h ${key} ${PART} ${part}`)).messages;
  } catch (error) {
    const { code } = /** @type {Failure} */ (error);
    if (code === 'store_unavailable') notice(/** @type {Parameters<typeof notice>[0]} */ (error));
    return code === 'no_such_group' ? [] : null;
  }
}

export class Reader {
  #model;
  #changed;
  #isSeen;

  /**
   * @param {Model<Chat>} model
   * @param {{ changed: () => void, isSeen: (chat: Chat) => boolean }} screen
   */
  constructor(model, { changed, isSeen }) {
    this.#model = model;
    this.#changed = changed;
    this.#isSeen = isSeen;
  }

  /**
   * Reads the latest messages of a conversation, and counts those that are new.
   * @param {string} key
   */
  async load(key) {
    const since = this.#model.chats.get(key)?.arrivals ?? 0;
    const past = await history(key, '');
    if (!past || (!past.length && !this.#model.chats.has(key))) return;
    const chat = this.#model.chat(key);
    chat.addLatest(past, since);
    this.#changed();
    await this.#count(chat, past, since);
    chat.isCounted = true;
    this.#changed();
  }

  /**
   * Loads the private conversations with these users, if there are any. One after the other leaves room for typed lines.
   * @param {string[]} names
   */
  async loadPrivate(names) {
    for (const name of names) await this.load(`@${name}`);
  }

  /**
   * @param {Chat} chat
   * @param {Message[]} past The latest part.
   * @param {number} since The number of messages that had come when the page asked for it.
   */
  async #count(chat, past, since) {
    const { me } = this.#model;
    const seen = recall(`seen ${chat.key}`);
    // If this browser has never shown the conversation, the user has at least read up to the last own message.
    /** @param {Message} message */
    const isRead = ({ id, from }) => (seen ? id === seen : from === me);
    let all = past;
    /** @type {Message[] | null} */
    let part = past;
    while (part?.length === PART && !part.some(isRead) && all.length <= UNREAD_MAX && !this.#isSeen(chat)) {
      part = await history(chat.key, `before ${all[0].id}`);
      all = [...(part ?? []), ...all];
    }
    if (seen !== recall(`seen ${chat.key}`)) return;
    const known = [...all, ...chat.messages.filter(({ id, arrival = 0 }) => arrival > since && !past.some((other) => other.id === id))];
    const unseen = known.slice(known.findLastIndex(isRead) + 1).filter((message) => message.from !== me && !isKeep(message));
    const hasFirst = known.some(isRead) || (part && part.length < PART);
    chat.unread = unseen.length;
    // The line above new messages stays while the user reads them.
    if (unseen.length || chat !== this.#model.current) chat.firstNew = hasFirst ? unseen[0]?.id : null;
  }

  /**
   * Reads what was said before or after the messages that the page has.
   * @param {Chat} chat
   * @param {'before' | 'after'} side
   */
  async loadMore(chat, side) {
    const edge = () => chat.messages.at(side === 'before' ? 0 : -1);
    const from = edge();
    if (!from || chat.isReading || chat.isWhole[side]) return;
    chat.isReading = true;
    const past = await history(chat.key, `${side} ${from.id}`);
    if (past && edge() === from) chat.extend(past, side);
    // At the end, more may have come since the node answered.
    if (side === 'after' && chat.isWhole.after) this.load(chat.key);
    chat.isReading = false;
    this.#changed();
  }

  /**
   * Counts a message that has just come. Returns whether it is unread.
   * @param {Chat} chat
   * @param {Message} message
   */
  arrived(chat, { id, from, text }) {
    if (from === this.#model.me || isKeep({ text }) || this.#isSeen(chat)) return false;
    // Another tab may have been faster.
    if (recall(`seen ${chat.key}`) === id) chat.unread = 0;
    else if (chat.unread++ === 0) chat.firstNew = id;
    return chat.unread > 0;
  }

  /**
   * Notes that the user sees the end of a conversation.
   * @param {Chat} chat
   */
  noteSeen(chat) {
    chat.unread = 0;
    // Until the count is made, it needs the former mark.
    if (!chat.isCounted || !chat.latest || chat.noted === chat.latest) return;
    chat.noted = chat.latest;
    remember(`seen ${chat.key}`, chat.latest);
    this.#tell(chat);
  }

  /**
   * Tells the node what is read, for the terminal and for other browsers.
   * @param {Chat} chat
   */
  async #tell(chat) {
    if (chat.isTelling) return;
    const read = chat.noted;
    chat.isTelling = true;
    await query(JSON.stringify({ read, in: chat.key }));
    chat.isTelling = false;
    if (read !== chat.noted) this.#tell(chat);
  }

  /**
   * Follows another tab or front end in which the user has read a conversation.
   * @param {Chat} chat
   */
  seenElsewhere(chat) {
    if (recall(`seen ${chat.key}`) === chat.latest) chat.unread = 0;
    else if (chat.unread) this.load(chat.key);
  }
}
