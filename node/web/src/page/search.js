// The search above the list. It asks the node as the user types, and shows the messages with the words marked.

import { $, make, update } from './dom.js';
import { fileInWords } from './files.js';
import { ask, isConnected } from './link.js';
import { plainEvent } from './markup.js';
import { titleOf } from './names.js';
import { personOf } from './scene.js';
import { entry, speaker } from './sidebar.js';
import { briefTime } from './times.js';
import { draw, open, showList } from './view.js';
import { boundary, capitalised, direction, excerpt, folded, isolated, splitAtWords } from './words.js';

/** @import { Failure, NodeEvent } from './link.js' */
/** @import { Item } from './sheet.js' */

/** The node finds this many messages at most. */
const FOUND_MAX = 50;
/** The characters of a result before its first hit, and in all. */
const LEAD = 16;
const LENGTH = 160;
/** Results that stay on the screen are renewed, because a message may be edited or deleted. */
const FRESH_MS = 5000;
/** @type {{ words: string[], messages: NodeEvent[], failure?: Failure, at: number }} */
const NOTHING = { words: [], messages: [], at: 0 };

/** @type {HTMLInputElement} */
const input = $('#search');
let found = NOTHING;
/** One search is under way at most. The next one has all that was typed meanwhile. */
let isAsking = false;

export const soughtWords = () => folded(input.value).split(/\s+/).filter(Boolean);

export function beginSearch() {
  showList();
  input.focus();
  input.select();
}

export function endSearch() {
  input.value = '';
}

export function drawSearch() {
  const words = soughtWords();
  if (!words.length) found = NOTHING;
  const isAnswered = words.join(' ') === found.words.join(' ');
  const isOld = words.length > 0 && performance.now() - found.at > FRESH_MS && !document.hidden && Boolean(input.offsetParent);
  if ((!isAnswered || isOld) && !isAsking) search(words);
  update($('#found'), found.messages.map(result));
  if (isAnswered) $('#found').removeAttribute('aria-busy');
  else $('#found').setAttribute('aria-busy', 'true');
  const text = words.length ? outcome(isAnswered) : '';
  update($('#outcome'), [text && [text, () => make('span', {}, text)]]);
}

/** @param {string[]} words */
async function search(words) {
  isAsking = true;
  const { messages = [], failure } = await ask(`!find ${input.value}`).catch((error) => ({ failure: error }));
  isAsking = false;
  found = { words, messages: messages.reverse(), failure, at: performance.now() };
  draw();
}

/** @param {boolean} isAnswered */
function outcome(isAnswered) {
  const { messages, failure } = found;
  if (!isAnswered && !isConnected()) return 'The search waits for the connection.';
  if (!isAnswered) return messages.length ? '' : 'Searching …';
  if (failure) return capitalised(failure.page_text ?? failure.text);
  if (!messages.length) return 'No messages found';
  return messages.length < FOUND_MAX ? '' : `These are the latest ${FOUND_MAX}. Add a word to find earlier ones.`;
}

/** @type {(message: NodeEvent) => Item} */
function result(message) {
  const { id, from, group, with: user } = message;
  const chat = group ? `#${group}` : `@${user}`;
  // The scene lacks an author who has left.
  const who = speaker(chat, from, isolated(personOf(from)?.name ?? message.display_name ?? from));
  const create = () => {
    const text = wordsOf(message);
    const said = make('small', { class: 'hit', dir: direction(text) }, ...marked(text, found.words));
    const time = make('small', { class: 'end' }, briefTime(new Date((message.written_at ?? message.at) / 1000)));
    return entry(chat, () => open(chat, id), make('small', { class: 'said' }, make('span', {}, who), said), time);
  };
  return [JSON.stringify([chat, id, titleOf(chat), who, message.text, found.words]), create];
}

/**
 * Returns what a message says. The name of a photo shows only if the user has searched for it.
 * @param {NodeEvent} message
 */
function wordsOf(message) {
  const { file_name: name, caption = '', invitation } = message;
  if (invitation) return `Invitation to ${isolated(invitation.name)}`;
  if (!name) return plainEvent(message);
  return found.words.some((word) => folded(name).includes(word)) ? `${name} ${caption}` : fileInWords({ name, caption });
}

/**
 * Returns the part of a text around its first hit, with all hits marked.
 * @type {(text: string, words: string[]) => (string | Element)[]}
 */
function marked(text, words) {
  const hit = firstHit(text, words);
  const start = hit > 2 * LEAD ? boundary(text, hit - LEAD) : 0;
  const part = excerpt(start ? `…${text.slice(start)}` : text, LENGTH);
  return splitAtWords(part, words).map((piece, index) => (index % 2 ? make('mark', {}, piece) : piece));
}

/**
 * Returns where a text first has a word. It goes in overlapping stretches, since splitting 64 KiB would be slow.
 * @type {(text: string, words: string[]) => number}
 */
function firstHit(text, words) {
  for (let start = 0; start < text.length; start += 2 * input.maxLength) {
    const stretch = text.slice(start, start + 3 * input.maxLength);
    if (words.some((word) => folded(stretch).includes(word))) return start + splitAtWords(stretch, words)[0].length;
  }
  return 0;
}

input.oninput = () => {
  $('#lists').scrollTop = 0;
  draw();
};
