// What a message shows of its file: the picture, how far it has come, and the ways to get it.

import { $, make } from './dom.js';
import { download } from './download.js';
import { ask } from './link.js';
import { plain } from './markup.js';
import { named } from './names.js';
import { me } from './scene.js';
import { action, paragraph, report } from './sheet.js';
import { hasFile, readFile } from './transfer.js';
import { changed } from './view.js';
import { showPhoto } from './viewer.js';
import { isolated } from './words.js';

/** @import { File, Transfer } from 'timeline' */
/** @import { Failure } from './link.js' */
/** @import { KeyedMessage } from './scene.js' */
/** @import { Item, MaybeItem } from './sheet.js' */

/**
 * What this page does with an offered file.
 * @typedef {object} Copy
 * @property {File} file
 * @property {number} number
 * @property {boolean} [isChecked] Whether `isGone` was asked for since the last change.
 * @property {boolean} [isGone] Whether it has left the node's disk.
 * @property {boolean} [isFetched] Whether it was fetched without a click.
 * @property {boolean} [isWanted] Whether it becomes a download once the node has it.
 * @property {boolean} [isBroken] Whether the browser cannot show it as an image.
 * @property {Promise<Blob>} [image]
 * @property {string} [address] That of the image.
 * @property {{ done: number, stop: AbortController }} [reading] Its way from the node to this browser.
 */

/** Images up to this size are shown. */
const IMAGE_MAX = 20e6;
/** Images up to this size are fetched without a click. */
const SMALL_MAX = 8e6;
/** A saved file up to this size can be copied through the browser's memory. */
const COPYABLE_MAX = 256e6;
/** Images that stay in memory although the screen no longer has them. */
const KEPT_IMAGES = 12;
/** Only these are shown. SVG can contain scripts. */
const IMAGE = /\.(png|jpe?g|gif|webp|avif)$/i;

/** @type {Map<string, Copy>} By the key of the offer. */
const copies = new Map();
/** @type {Map<number, Blob>} Pictures from this browser that are not drawn yet. They need not travel back. */
const uploads = new Map();

/** @type {(number: number, file: globalThis.File) => void} */
export function keepUpload(number, file) {
  if (isPicture({ name: file.name, bytes: file.size })) uploads.set(number, file);
}

/** @param {string} name */
export const imageType = (name) => name.match(IMAGE)?.[1].toLowerCase().replace('jpg', 'jpeg').replace(/^/, 'image/');

/** @param {Pick<File, 'name' | 'bytes'>} file */
export const isPicture = ({ name, bytes }) => IMAGE.test(name) && bytes <= IMAGE_MAX;

/** @param {File} file */
const isSmallPicture = (file) => isPicture(file) && file.bytes <= SMALL_MAX;

/**
 * Whether a message has a photo's frame. It has that before the picture is here, so nothing moves when it comes.
 * @param {KeyedMessage} message
 */
export const isPhoto = ({ key, file }) => Boolean(file && isPicture(file)) && !copies.get(key)?.isBroken;

/** @param {Pick<File, 'name'> & Partial<File>} file Returns what stands for it where there is room for one line. */
export function fileInWords({ name, caption, caption_parts: parts = [] }) {
  if (caption) return plain({ text: caption, parts });
  return IMAGE.test(name) ? 'Photo' : name;
}

/** @type {(name: string, done: number, bytes: number) => Item} */
export const progressBar = (name, done, bytes) => ['progress', () => make('progress', { max: bytes, 'aria-label': name }), (bar) => bar.setAttribute('value', `${done}`)];

/** @type {(message: KeyedMessage, file: File) => MaybeItem[]} */
export function fileParts({ key, at, author }, file) {
  const [here, ...others] = file.transfers;
  if (file.number === null || !here) return at ? [paragraph('Not available here')] : [];
  const copy = copies.get(key) ?? { file, number: file.number };
  copies.set(key, copy);
  if (copy.file !== file) Object.assign(copy, { file, number: file.number, isChecked: false });
  // The user's own file may be on another computer.
  const isFetched = !me.host && (!file.path || here.state === 'running' || here.state === 'complete');
  if (author !== me.user || isFetched) return receivedParts(copy, here);
  const receivers = others.map((other) => paragraph(named(other.by ?? '') + (other.state === 'complete' ? ' has it' : `: ${progress(file, other)}`)));
  if (here.state === 'cancelled') return [paragraph('No longer offered'), ...receivers];
  if (here.state === 'failed') return [paragraph(`No longer offered: ${here.why ?? 'send it again'}`), ...receivers];
  // A visitor's own files come from the same device.
  const isLinked = !me.isLocal && !me.host;
  const image = picture(copy);
  // The ticks say enough about a picture.
  if (image) return [image];
  return [...(isLinked ? downloadParts(copy) : []), ...receivers];
}

/** @type {(copy: Copy, here: Transfer) => MaybeItem[]} */
function receivedParts(copy, here) {
  const { file } = copy;
  const isSmall = isSmallPicture(file);
  advance(copy, here, isSmall);
  if (here.state === 'running') {
    return [progressBar(file.name, here.done, file.bytes), paragraph(progress(file, here)), action('Cancel', () => cancel(copy))];
  }
  // On the node's computer, the node saves a file itself, which works for any size.
  const isForBrowser = !me.isLocal || isSmall;
  const accept = () => fetchToNode(copy, `!accept ${copy.number}`).catch(report);
  const get = action('Download', isForBrowser ? () => want(copy).catch(report) : accept);
  if (here.state === 'offered') return [get];
  if (here.state === 'cancelled') return [paragraph('Cancelled'), get];
  if (here.state === 'failed') return [paragraph(here.why ? `Failed: ${here.why}` : 'Failed'), get];
  const image = picture(copy);
  if (image) return [image, copy.reading && progressBar(file.name, copy.reading.done, file.bytes)];
  if (isForBrowser) return copy.isGone ? [get] : downloadParts(copy);
  if (copy.isGone) return [paragraph('Moved or deleted'), action('Download again', accept)];
  // The whole path is in the message's details.
  const [folder] = file.path?.split(/[/\\]/).slice(-2) ?? [];
  return [paragraph(folder ? `Saved in ${isolated(folder)}` : 'Saved'), ...(file.bytes <= COPYABLE_MAX ? downloadParts(copy, 'Save a copy') : [])];
}

/**
 * Says where the node has saved a file at the user's request.
 * @param {File} file
 */
export function savedAt(file) {
  const isSaved = me.isLocal && file.transfers[0]?.state === 'complete' && !isSmallPicture(file);
  return isSaved && file.path ? `Saved as ${file.path}` : '';
}

/** @type {(copy: Copy, words?: string) => Item[]} */
function downloadParts(copy, words = 'Download') {
  const { file, reading } = copy;
  if (!reading) return [action(words, () => save(copy))];
  return [progressBar(file.name, reading.done, file.bytes), action('Cancel', () => reading.stop.abort())];
}

/**
 * Takes the steps that need no click.
 * @type {(copy: Copy, here: Transfer, isSmall: boolean) => void}
 */
function advance(copy, { state }, isSmall) {
  if (state !== 'complete') copy.isGone = false;
  const isMissing = state === 'offered' || copy.isGone;
  // A refusal means that another tab was faster.
  if (isSmall && isMissing && !copy.isFetched) fetchToNode(copy).catch(() => {});
  copy.isFetched = isMissing;
  if (state !== 'complete') return;
  if (!copy.isChecked && (me.isLocal || copy.isGone)) check(copy);
  if (copy.isWanted && !copy.isGone) save(copy);
}

/** @param {Copy} copy */
async function check(copy) {
  copy.isChecked = true;
  copy.isGone = !await hasFile(copy.number);
  changed();
}

/**
 * Lets the node get a file: by default into a place of its own, from which the page reads it.
 * @param {Copy} copy
 */
async function fetchToNode(copy, line = JSON.stringify({ fetch: copy.number })) {
  if (copy.isGone) await ask(`!cancel ${copy.number}`);
  await ask(line);
  copy.isChecked = false;
  changed();
}

/** @param {Copy} copy */
function cancel(copy) {
  copy.isWanted = false;
  ask(`!cancel ${copy.number}`).catch(report);
}

/** @param {Copy} copy */
async function want(copy) {
  if (copy.file.transfers[0].state !== 'complete' || copy.isGone) await fetchToNode(copy);
  copy.isWanted = true;
  changed();
}

/** @param {Copy} copy */
async function save(copy) {
  copy.isWanted = false;
  try {
    download(await (copy.image ?? read(copy)), copy.file.name);
  } catch (error) {
    const failure = /** @type {Failure} */ (error);
    if (failure.code !== 'cancelled') report(failure);
  }
}

/** @type {(copy: Copy, type?: string) => Promise<Blob>} */
async function read(copy, type) {
  const upload = uploads.get(copy.number);
  uploads.delete(copy.number);
  if (upload?.size === copy.file.bytes) return new Blob([upload], { type });
  const reading = { done: 0, stop: new AbortController() };
  /** @param {number} done */
  const advanced = (done) => {
    reading.done = done;
    changed();
  };
  copy.reading = reading;
  changed();
  try {
    return await readFile(copy.number, { type, progress: advanced, signal: reading.stop.signal });
  } catch (error) {
    copy.isGone = /** @type {Failure} */ (error).code === 'no_such_file';
    throw error;
  } finally {
    copy.reading = undefined;
    changed();
  }
}

/**
 * Says how far a file has come, as in `45 %, 12.3 MB/s, 3 s left`.
 * @type {(file: File, transfer: Transfer) => string}
 */
function progress({ bytes }, { done, bytes_per_s: speed, waits_for: author }) {
  if (author) return `Waiting for ${isolated(author)} to be online`;
  const percent = `${Math.floor((100 * done) / (bytes || 1))} %`;
  if (!speed) return percent;
  const seconds = Math.ceil((bytes - done) / speed);
  return `${percent}, ${(speed / 1e6).toFixed(1)} MB/s, ${seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`} left`;
}

/**
 * Shows an image. A click enlarges it.
 * @type {(copy: Copy) => MaybeItem}
 */
const picture = (copy) => isPicture(copy.file) && !copy.isGone && !copy.isBroken && ['picture', () => {
  const fail = () => {
    copy.isBroken = true;
    changed();
  };
  const image = make('img', { alt: copy.file.name, src: copy.address, onerror: fail });
  const button = make('button', { class: 'picture', onclick: () => showPhoto(image) }, image);
  copy.image ??= read(copy, imageType(copy.file.name));
  copy.image.then((blob) => {
    copy.address ??= URL.createObjectURL(blob);
    image.src = copy.address;
  }, () => {
    copy.image = undefined;
    if (!copy.isGone) fail();
  });
  setTimeout(releaseImages);
  return button;
}];

function releaseImages() {
  const unseen = [...copies].filter(([key, { image }]) => image && !$(`[data-key="${CSS.escape(key)}"]`));
  for (const [key, { reading, address }] of unseen.slice(0, -KEPT_IMAGES)) {
    copies.delete(key);
    reading?.stop.abort();
    if (address) URL.revokeObjectURL(address);
  }
}

// The user may have moved or deleted files meanwhile.
addEventListener('focus', () => {
  for (const copy of copies.values()) copy.isChecked = false;
});
