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

/** Results that stay on the screen are renewed, because a message may be edited or deleted. */
const FRESH_MS = 5000;
/** @type {{ words: string[], messages: NodeEvent[], more?: boolean, isAll?: boolean, failure?: Failure, at: number }} */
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
  if ((!isAnswered || isOld) && !isAsking && isConnected()) search(words, isAnswered && found.isAll);
  update($('#found'), found.messages.map(result));
  if (isAnswered) $('#found').removeAttribute('aria-busy');
  else $('#found').setAttribute('aria-busy', 'true');
  const text = words.length ? outcome(isAnswered) : '';
  update($('#outcome'), [text && [text, () => make('span', {}, text)]]);
  $('#more').hidden = !isAnswered || !found.more || found.isAll;
}

/** @type {(words: string[], isAll?: boolean) => Promise<void>} */
async function search(words, isAll) {
  isAsking = true;
  const chat = scope;
  const { messages = [], more, failure } = await ask({ find: input.value, all: isAll, in: chat || undefined }).catch((error) => ({ failure: error }));
  isAsking = false;
  // Without a connection, the search waits for the next one.
  const isOvertaken = found.isAll && !isAll && `${words}` === `${found.words}`;
  if (chat === scope && isConnected() && !isOvertaken) found = { words, messages: messages.reverse(), more, isAll, failure, at: performance.now() };
  draw();
}

/** @param {boolean} isAnswered */
function outcome(isAnswered) {
  const { messages, more, isAll, failure } = found;
  if (!isAnswered && !isConnected()) return t('The search waits for the connection.');
  if (!isAnswered) return messages.length ? '' : t('Searching …');
  if (failure) return failure.page_text ?? capitalised(failure.text);
  if (!messages.length) return t('No messages found');
  return more && isAll ? t('These are the latest {number}. Add a word to find earlier ones.', { number: messages.length }) : '';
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
$('#more').onclick = () => {
  found = { ...found, isAll: true, at: -Infinity };
  [...$('#found').querySelectorAll('button')].pop()?.focus();
  draw();
};
input.oninput = () => {
  $('#lists').scrollTop = 0;
  draw();
};
