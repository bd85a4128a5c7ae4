// The search above the list. It asks the node as the user types, and shows the messages with the words marked.

import { $, make, update } from './dom.js';
import { entry, speaker } from './entries.js';
import { t } from './language.js';
import { ask, isConnected } from './link.js';
import { titleOf, titled } from './names.js';
import { personOf } from './scene.js';
import { briefTime } from './times.js';
import { draw, open, showList } from './view.js';
import { capitalised, direction, isolated } from './words.js';

/** @import { Failure, NodeEvent } from './link.js' */
/** @import { Item } from './sheet.js' */

/** The node finds this many messages at most. */
const FOUND_MAX = 50;
/** Results that stay on the screen are renewed, because a message may be edited or deleted. */
const FRESH_MS = 5000;
/** @type {{ words: string[], messages: NodeEvent[], failure?: Failure, at: number }} */
const NOTHING = { words: [], messages: [], at: 0 };

/** @type {HTMLInputElement} */
const input = $('#search');
let found = NOTHING;
/** One search is under way at most. The next one has all that was typed meanwhile. */
let isAsking = false;
/** The one conversation to search, or empty for all. */
export let scope = '';

export const soughtWords = () => input.value.split(/\s+/).filter(Boolean);

export function beginSearch(chat = '') {
  if (chat !== scope) found = NOTHING;
  scope = chat;
  showList();
  input.focus();
  input.select();
}

export function endSearch() {
  input.value = '';
  scope = '';
}

/** Drops the results, because some of them may be deleted. */
export function searchAgain() {
  found = NOTHING;
  draw();
}

export function drawSearch() {
  $('#scope').hidden = !scope;
  $('#scope span').textContent = scope && t('Search in {conversation}', { conversation: titled(scope) });
  const words = soughtWords();
  if (!words.length) found = NOTHING;
  const isAnswered = words.join(' ') === found.words.join(' ');
  const isOld = words.length > 0 && performance.now() - found.at > FRESH_MS && !document.hidden && Boolean(input.offsetParent);
  if ((!isAnswered || isOld) && !isAsking && isConnected()) search(words);
  update($('#found'), found.messages.map(result));
  if (isAnswered) $('#found').removeAttribute('aria-busy');
  else $('#found').setAttribute('aria-busy', 'true');
  const text = words.length ? outcome(isAnswered) : '';
  update($('#outcome'), [text && [text, () => make('span', {}, text)]]);
}

/** @param {string[]} words */
async function search(words) {
  isAsking = true;
  const chat = scope;
  const { messages = [], failure } = await ask({ find: input.value, in: chat || undefined }).catch((error) => ({ failure: error }));
  isAsking = false;
  // Without a connection, the search waits for the next one.
  if (chat === scope && isConnected()) found = { words, messages: messages.reverse(), failure, at: performance.now() };
  draw();
}

/** @param {boolean} isAnswered */
function outcome(isAnswered) {
  const { messages, failure } = found;
  if (!isAnswered && !isConnected()) return t('The search waits for the connection.');
  if (!isAnswered) return messages.length ? '' : t('Searching …');
  if (failure) return failure.page_text ?? capitalised(failure.text);
  if (!messages.length) return t('No messages found');
  return messages.length < FOUND_MAX ? '' : t('These are the latest {number}. Add a word to find earlier ones.', { number: FOUND_MAX });
}

/** @type {(message: NodeEvent) => Item} */
function result(message) {
  const { id, from, group, with: user } = message;
  /** @type {[text: string, isMarked: boolean][]} */
  const pieces = message.excerpt;
  const chat = group ? `#${group}` : `@${user}`;
  // The scene lacks an author who has left.
  const who = speaker(chat, from, isolated(personOf(from)?.name ?? message.display_name ?? from));
  const create = () => {
    const dir = direction(pieces.map(([text]) => text).join(''));
    const said = make('small', { class: 'hit', dir }, ...pieces.map(([text, isMarked]) => (isMarked ? make('mark', {}, text) : text)));
    const time = make('small', { class: 'end' }, briefTime(new Date((message.written_at ?? message.at) / 1000)));
    return entry(chat, () => open(chat, id), make('small', { class: 'said' }, make('span', {}, who), said), time);
  };
  return [JSON.stringify([chat, id, titleOf(chat), who, pieces]), create];
}

$('#scope button').onclick = () => beginSearch();
input.oninput = () => {
  $('#lists').scrollTop = 0;
  draw();
};
