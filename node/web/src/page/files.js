// What a message shows of its file: the picture or the player, how far it has come, and the ways to get it.

import { COPYABLE_MAX, advance, cancel, copies, copyOf, elementOf, fetchToNode, fetchUnasked, isReceived, obtain, play, progress, save, shownAs, want } from './copies.js';
import { make } from './dom.js';
import { icon } from './icons.js';
import { t } from './language.js';
import { duration, hasPreview, isSmall, kindOf } from './media.js';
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
  const [here] = file.transfers;
  if (file.number === null || !here) return at ? [paragraph(t('Not available here'))] : [];
  const copy = copyOf(key, file, file.number);
  if (isReceived(author, file)) return receivedParts(copy, here);
  const receivers = receiversInWords(file).map((words) => paragraph(words));
  if (here.state === 'cancelled') return [paragraph(t('No longer offered')), ...(file.path && !copy.isGone ? downloadParts(copy) : []), ...receivers];
  const again = action(t('Get it from the others'), () => fetchToNode(copy).catch(report));
  if (here.state === 'failed') return [paragraph(t('No longer offered: {reason}', { reason: here.why ?? t('send it again') })), again, ...receivers];
  if (copy.isGone) {
    fetchUnasked(copy);
    return [paragraph(t('Moved or deleted')), again];
  }
  const media = mediaParts(copy);
  // The ticks say enough about what comes with its message, and words would cover a picture.
  if (media) return isSmall(file) || kindOf(file) !== 'audio' ? media : [...media, ...receivers];
  return [...downloadParts(copy), ...(hasPreview(file) ? [] : receivers)];
}

/** @param {File} file One of the user's. */
function receiversInWords(file) {
  return file.transfers.slice(1).filter(({ by }) => by !== me.user).map((transfer) => {
    const name = named(transfer.by ?? '');
    return transfer.state === 'complete' ? t('{name} has it', { name }) : `${name}: ${progress(file, transfer)}`;
  });
}

/** @param {KeyedMessage} message Returns who gets the user's large photo or video, which its bubble has no room for. */
export function receiversOfPicture({ author, file }) {
  const isPicture = file && (hasPreview(file) || /image|video/.test(kindOf(file) ?? ''));
  return isPicture && author === me.user && !isSmall(file) ? receiversInWords(file) : [];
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
