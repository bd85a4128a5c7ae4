// What a message shows of its file: the picture or the player, how far it has come, and the ways to get it.

import { COPYABLE_MAX, advance, cancel, copies, copyOf, elementOf, fetchToNode, isReceived, obtain, play, replaceOwn, save, shownAs, want } from './copies.js';
import { make } from './dom.js';
import { icon } from './icons.js';
import { size, t } from './language.js';
import { duration, isSmall, kindOf } from './media.js';
import { named } from './names.js';
import { me } from './scene.js';
import { action, paragraph, report } from './sheet.js';
import { showPhoto } from './viewer.js';

/** @import { File, Transfer } from 'timeline' */
/** @import { Copy } from './copies.js' */
/** @import { KeyedMessage } from './scene.js' */
/** @import { Item, MaybeItem } from './sheet.js' */

/** @param {Copy} copy */
const isPlayable = ({ file, isBroken }) => !isBroken && (kindOf(file) === 'video' || kindOf(file) === 'audio');

/** @type {(name: string, done: number, bytes: number) => Item} */
export const progressBar = (name, done, bytes) => ['progress', () => make('progress', { max: bytes, 'aria-label': name }), (bar) => bar.setAttribute('value', `${done}`)];

/** @type {(message: KeyedMessage, file: File) => MaybeItem[]} */
export function fileParts({ key, at, author }, file) {
  const [here, ...others] = file.transfers;
  if (file.number === null || !here) return at ? [paragraph(t('Not available here'))] : [];
  const copy = copyOf(key, file, file.number);
  if (isReceived(author, file)) return receivedParts(copy, here);
  const receivers = others.filter(({ by }) => by !== me.user).map((other) => paragraph(receiverInWords(file, other)));
  if (here.state === 'cancelled') return [paragraph(t('No longer offered')), ...receivers];
  const again = action(t('Get it from the others'), () => fetchToNode(copy).catch(report));
  if (here.state === 'failed') return [paragraph(t('No longer offered: {reason}', { reason: here.why ?? t('send it again') })), again, ...receivers];
  if (copy.isGone) {
    replaceOwn(copy);
    return [paragraph(t('Moved or deleted')), again];
  }
  // A visitor's own files come from the same device.
  const isLinked = !me.isLocal && !me.host;
  const media = mediaParts(copy);
  // The ticks say enough about what comes with its message.
  if (media) return isSmall(file) ? media : [...media, ...receivers];
  return [...(isLinked ? downloadParts(copy) : []), ...receivers];
}

/** @type {(file: File, transfer: Transfer) => string} */
function receiverInWords(file, transfer) {
  const name = named(transfer.by ?? '');
  return transfer.state === 'complete' ? t('{name} has it', { name }) : `${name}: ${progress(file, transfer)}`;
}

/** @type {(copy: Copy, here: Transfer) => MaybeItem[]} */
function receivedParts(copy, here) {
  const { file } = copy;
  advance(copy);
  if (here.state === 'running') {
    return [progressBar(file.name, here.done, file.bytes), paragraph(progress(file, here)), action(t('Cancel'), () => cancel(copy))];
  }
  // On the node's computer, the node saves a file itself, which works for any size.
  const isForBrowser = !me.isLocal || isSmall(file) || file.is_in_store;
  const accept = () => fetchToNode(copy, `!accept ${copy.number}`).catch(report);
  let get = action(t('Download'), isForBrowser ? () => want(copy, save).catch(report) : accept);
  if (isPlayable(copy)) get = playButton(copy, () => want(copy, play).catch(report));
  else if (kindOf(file) === 'image' && !copy.isBroken) get = action(t('Show'), () => fetchToNode(copy).catch(report));
  if (here.state === 'offered') return [get];
  if (here.state === 'cancelled') return [paragraph(t('Cancelled')), get];
  if (here.state === 'failed') return [paragraph(here.why ? t('Failed: {reason}', { reason: here.why }) : t('Failed')), get];
  const media = mediaParts(copy);
  if (media) return media;
  if (isForBrowser) return copy.isGone ? [get] : downloadParts(copy);
  if (copy.isGone) return [paragraph(t('Moved or deleted')), action(t('Download again'), accept)];
  // The whole path is in the message's details.
  const [folder] = file.path?.split(/[/\\]/).slice(-2) ?? [];
  return [paragraph(folder ? t('Saved in {folder}', { folder }) : t('Saved')), ...(file.bytes <= COPYABLE_MAX ? downloadParts(copy, t('Save a copy')) : [])];
}

/**
 * Says where the node has saved a file at the user's request.
 * @param {File} file
 */
export function savedAt(file) {
  const isSaved = me.isLocal && file.transfers[0]?.state === 'complete' && !file.is_in_store;
  return isSaved && file.path ? t('Saved as {path}', { path: file.path }) : '';
}

/** @type {(copy: Copy, words?: string) => MaybeItem[]} */
function downloadParts(copy, words = t('Download')) {
  const { file, reading } = copy;
  if (!reading) return [copy.isBroken && paragraph(t('This browser cannot open it')), action(words, () => save(copy))];
  return [progressBar(file.name, reading.done, file.bytes), action(t('Cancel'), () => reading.stop.abort())];
}

/**
 * Returns what downloads a file that is shown or played, and so has no button for that in its bubble.
 * @param {KeyedMessage} message
 */
export function downloading(message) {
  const copy = copies.get(message.key);
  if (!copy || !shownAs(message) || copy.file.transfers[0].state === 'running') return undefined;
  return () => obtain(copy, message.author, save);
}

/**
 * Says how far a file has come, as in `45 %, 12.3 MB/s, 3 s left`.
 * @type {(file: File, transfer: Transfer) => string}
 */
function progress({ bytes }, { done, bytes_per_s: speed, waits_for: author, follows }) {
  if (author) return t('No one in reach has it. {name} may be away, or have deleted it', { name: author });
  if (follows) return t('{name} gets it first, and passes it on', { name: follows });
  const percent = Math.floor((100 * done) / (bytes || 1));
  if (!speed) return `${percent} %`;
  const seconds = Math.ceil((bytes - done) / speed);
  const values = { percent, size: size(speed) };
  if (seconds < 120) return t('{percent} %, {size}/s, {seconds} s left', { ...values, seconds });
  if (seconds < 7200) return t('{percent} %, {size}/s, {minutes} min left', { ...values, minutes: Math.round(seconds / 60) });
  return t('{percent} %, {size}/s, {hours} h left', { ...values, hours: Math.round(seconds / 3600) });
}

/**
 * Shows or plays a file that the node has, unless it is a plain download.
 * @type {(copy: Copy) => MaybeItem[] | undefined}
 */
function mediaParts(copy) {
  const { file } = copy;
  if (!kindOf(file) || copy.isGone || copy.isBroken) return undefined;
  const needsClick = isPlayable(copy) && !isSmall(file);
  if (needsClick && copy.reading) return downloadParts(copy);
  if (needsClick && !copy.element) return [playButton(copy, () => play(copy))];
  const element = elementOf(copy);
  const create = () => (element instanceof HTMLImageElement ? make('button', { class: 'picture', onclick: () => showPhoto(copy.key) }, element) : element);
  return [[`media ${element.dataset.serial}`, create], copy.reading && progressBar(file.name, copy.reading.done, file.bytes)];
}

/** @type {(copy: Copy, onclick: () => unknown) => Item} */
const playButton = ({ file: { shape } }, onclick) => ['play', () => make('button', { class: 'play', onclick }, icon('play'), shape?.millis ? t('Play {duration}', { duration: duration(shape.millis) }) : t('Play'))];
