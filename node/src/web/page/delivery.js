// How far the user's own messages have come: one mark for each, and the members in words.

import { query } from './link.js';
import { named } from './names.js';

/** @import { Chat, Message, Model } from './model.js' */
/** @typedef {[icon: 'waiting' | 'sent' | 'delivered' | 'failed', words: string]} Mark */

/** Messages to ask about at a time. */
const ASKED_MAX = 20;
/** @type {Record<string, string>} */
const STATES = { delivered: 'has it', held: 'has received it, and it waits there', stored: 'is away, and it is stored', sent: 'does not have it yet' };
/** @type {Record<string, Mark>} */
const RECEIPTS = {
  waiting: ['waiting', 'Waiting until they are in reach'],
  stored: ['sent', 'In their mailbox'],
  delivered: ['delivered', 'Delivered'],
  abandoned: ['failed', 'Not confirmed'],
};

/**
 * Says who has a message.
 * @param {Message} message
 */
export const spreadOf = ({ marks = {} }) => Object.entries(marks).map(([user, state]) => `${named(user)} ${STATES[state]}`).join(' · ');

/** @param {Message} message */
const isEverywhere = ({ marks }) => Boolean(marks) && Object.values(marks ?? {}).every((state) => state === 'delivered');

/**
 * @param {Model} model
 * @param {Chat} chat
 * @param {Message} message
 * @returns {Mark}
 */
export function markOf({ receipts }, chat, message) {
  if (message.isPending) return ['waiting', 'Sending'];
  if (!chat.isGroup) return RECEIPTS[receipts.get(message.id)] ?? ['sent', 'Sent'];
  const spread = spreadOf(message);
  if (!isEverywhere(message) || (!spread && chat.members.length < 2)) return ['sent', spread ? `Sent: ${spread}` : 'Sent'];
  return ['delivered', `Delivered: ${spread || 'everyone here has it'}`];
}

/**
 * Asks the node who has a message. It names no one if no member lacks it.
 * @param {Chat} chat
 * @param {Message} message
 */
export async function askSpread(chat, message) {
  /** @type {{ members?: { name: string, state: string }[] }} */
  const { members } = await query(`!info ${message.id}`);
  if (!members) return;
  const marks = (message.marks ??= {});
  if (!members.length) chat.members.filter((user) => Object.hasOwn(marks, user)).forEach((user) => { marks[user] = 'delivered'; });
  // A report may have overtaken the answer.
  members.filter(({ name }) => marks[name] !== 'delivered').forEach(({ name, state }) => { marks[name] = state; });
}

/**
 * Finds the marks that the node has not reported: those from before a reload, and those in a flood.
 * @param {Chat} chat
 * @param {string} me
 */
export async function checkDelivery(chat, me) {
  /** @type {Message[]} */
  const own = chat.messages.filter(({ from }) => from === me).reverse();
  for (const [index, message] of own.slice(0, ASKED_MAX).entries()) {
    if (!isEverywhere(message)) await askSpread(chat, message);
    if (!isEverywhere(message)) continue;
    // A member delivers one author's messages in order.
    for (const earlier of own.slice(index + 1)) {
      const marks = (earlier.marks ??= {});
      chat.members.filter((user) => Object.hasOwn(marks, user)).forEach((user) => { marks[user] = 'delivered'; });
    }
    return;
  }
}
