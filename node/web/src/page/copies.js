// Brings offered files into the browser: first to the node, and from there into an element or a download.

import { $, make } from './dom.js';
import { download } from './download.js';
import { size, t } from './language.js';
import { ask, isConnected } from './link.js';
import { hasPictures, isSmall, isVoice, kindOf, load, preloadOf, typeOf, unload } from './media.js';
import { isPlaying } from './player.js';
import { dropPreviews } from './previews.js';
import { me } from './scene.js';
import { report } from './sheet.js';
import { hasFile, readFile } from './transfer.js';
import { changed, view } from './view.js';

/** @import { File, Transfer } from 'timeline' */
/** @import { Failure } from './link.js' */
/** @import { KeyedMessage } from './scene.js' */

/**
 * What this page does with an offered file.
 * @typedef {object} Copy
 * @property {string} chat
 * @property {string} key That of its message.
 * @property {File} file
 * @property {number} number
 * @property {boolean} [isChecked] Whether `isGone` was asked for since the last change.
 * @property {boolean} [isGone] Whether it has left the node's disk.
 * @property {boolean} [isFetched] Whether it was fetched without a click.
 * @property {boolean} [wasHere] Whether the node has had it. If it has made way since, it takes a click, or two files would push each other out for ever.
 * @property {(copy: Copy) => unknown} [purpose] What the user has asked for, until the node has the file.
 * @property {boolean} [isBroken] Whether the browser cannot show or play it.
 * @property {boolean} [isSound] Whether a video file has turned out to have no pictures.
 * @property {Promise<Blob>} [content] From when the page begins to show it.
 * @property {HTMLImageElement | HTMLMediaElement} [element] It outlasts its row, so that a reaction does not stop a video.
 * @property {{ done: number, stop: AbortController }} [reading] Its way from the node to this browser.
 */

/** Files that stay in memory although the screen no longer has them. */
const KEPT = 12;
/** A file up to this size can be copied through the browser's memory. */
export const COPYABLE_MAX = 256e6;

/** @type {Map<string, Copy>} By the key of the offer. */
export const copies = new Map();
/** @type {Map<number, Blob>} Files from this browser that are not shown yet. They need not travel back. */
const uploads = new Map();
/** @type {Copy | undefined} The one large recording that is in memory. */
let large;
let elements = 0;

/**
 * Returns the kind of a message's frame. It has that before the file is here, so nothing moves when it comes.
 * @param {KeyedMessage} message
 */
export function shownAs({ key, file }) {
  const copy = copies.get(key);
  if (!file || copy?.isBroken) return undefined;
  return copy?.isSound ? 'audio' : kindOf(file);
}

/** @param {KeyedMessage} message */
export const isPhoto = (message) => shownAs(message) === 'image';

/**
 * Whether the node must get a file from elsewhere. The user's own may be on another computer.
 * @type {(author: string, file: File) => boolean}
 */
export const isReceived = (author, { path, transfers: [{ state }] }) => author !== me.user || state === 'running' || state === 'complete' || (!me.host && !path);

/** @type {(number: number, file: globalThis.File) => void} */
export function keepUpload(number, file) {
  if (kindOf({ name: file.name, bytes: file.size })) uploads.set(number, file);
}

/** @type {(key: string, file: File, number: number) => Copy} */
export function copyOf(key, file, number) {
  const copy = copies.get(key) ?? { chat: view.chat, key, file, number };
  copies.set(key, copy);
  if (copy.file !== file) Object.assign(copy, { file, number, isChecked: false });
  return copy;
}

/** @param {Copy} copy Takes the steps that need no click. */
export function advance(copy) {
  const [{ state }] = copy.file.transfers;
  if (state !== 'complete') copy.isGone = false;
  copy.wasHere ||= state === 'complete';
  const isMissing = (state === 'offered' && !copy.wasHere) || copy.isGone;
  if (isMissing) fetchUnasked(copy);
  else copy.isFetched = false;
  if (state !== 'complete') return;
  if (!copy.isChecked && (me.isLocal || copy.isGone)) check(copy);
  const { purpose } = copy;
  if (!purpose || copy.isGone) return;
  copy.purpose = undefined;
  purpose(copy);
}

/** @param {Copy} copy Fetches a small file once. Someone else may also have one of the user's own. */
export function fetchUnasked(copy) {
  if (!isSmall(copy.file) || copy.isFetched || !isConnected()) return;
  copy.isFetched = true;
  // A refusal means that another tab was faster.
  fetchToNode(copy).catch(() => { copy.isFetched = isConnected(); });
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
 * @param {string | object} line
 */
export async function fetchToNode(copy, line = { fetch: copy.number }) {
  if (copy.isGone && copy.file.transfers[0].state === 'complete') await ask(`!cancel ${copy.number}`);
  await ask(line);
  copy.isChecked = false;
  changed();
}

/** @param {Copy} copy */
export function cancel(copy) {
  copy.purpose = undefined;
  ask(`!cancel ${copy.number}`).catch(report);
}

/**
 * Does something with a file once the node has it.
 * @type {(copy: Copy, purpose: (copy: Copy) => unknown) => Promise<void>}
 */
export async function want(copy, purpose) {
  if (copy.file.transfers[0].state !== 'complete' || copy.isGone) await fetchToNode(copy);
  copy.purpose = purpose;
  changed();
}

/**
 * Does the same for a file that may be the user's own.
 * @type {(copy: Copy, author: string, purpose: (copy: Copy) => unknown) => unknown}
 */
export const obtain = (copy, author, purpose) => (isReceived(author, copy.file) ? want(copy, purpose).catch(report) : purpose(copy));

/**
 * Brings a file that the node has into the browser. A failure becomes a notice.
 * @type {(copy: Copy, use: (content: Blob) => void) => Promise<void>}
 */
export async function withContent(copy, use) {
  try {
    use(await (copy.content ?? read(copy)));
  } catch (error) {
    const failure = /** @type {Failure} */ (error);
    if (failure.code !== 'cancelled') report(failure);
  }
}

/** @param {Copy} copy */
export const save = (copy) => withContent(copy, (content) => download(content, copy.file.name));

/**
 * Returns how soon a file is read: the viewer's first, then the small ones in sight, then what the user has asked for.
 * @type {(copy: Copy, isDownload: boolean) => number}
 */
function rankOf({ key, file }, isDownload) {
  if (key === view.enlarged) return 0;
  if (isDownload || !isSmall(file)) return 2;
  const row = $(`[data-key="${CSS.escape(key)}"]`)?.getBoundingClientRect();
  const log = $('#log').getBoundingClientRect();
  return row && row.bottom > log.top && row.top < log.bottom ? 1 : 3;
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
    return await readFile(copy.number, { type, progress: advanced, signal: reading.stop.signal, rank: () => rankOf(copy, !type) });
  } catch (error) {
    copy.isGone = /** @type {Failure} */ (error).code === 'no_such_file';
    throw error;
  } finally {
    copy.reading = undefined;
    changed();
  }
}

/**
 * Returns the element that shows a file, and begins to read the file if that is new.
 * @param {Copy} copy
 * @returns {HTMLImageElement | HTMLMediaElement}
 */
export function elementOf(copy) {
  if (copy.element) return copy.element;
  const { name } = copy.file;
  const kind = copy.isSound ? 'audio' : kindOf(copy.file);
  const element = kind === 'image' ? make('img', { alt: name }) : make(kind, { 'aria-label': isVoice(copy.file) ? t('Voice message') : name, controls: '', playsinline: '', preload: preloadOf(kind) });
  /** @param {boolean} isBroken */
  const end = (isBroken) => {
    if (copy.element !== element) return;
    release(copy);
    copy.isBroken = isBroken;
    changed();
  };
  element.onerror = () => end(true);
  element.onloadeddata = async () => {
    if (element.videoWidth !== 0) return;
    // A browser that lacks the codec for a video's pictures would play its sound alone.
    if (await hasPictures(await content)) end(true);
    else if (copy.element === element) becomeSound(copy, !element.paused);
  };
  // A row stays, and must notice that its element is a new one.
  element.dataset.serial = `${++elements}`;
  copy.element = element;
  const content = copy.content ??= read(copy, typeOf(name));
  copy.content.then((blob) => {
    if (copy.element === element) load(element, blob);
    changed();
  }, (/** @type {Failure} */ failure) => end(!copy.isGone && failure.code !== 'cancelled'));
  setTimeout(releaseUnseen);
  return element;
}

/** @type {(copy: Copy, wasPlaying: boolean) => void} */
function becomeSound(copy, wasPlaying) {
  const { content } = copy;
  release(copy);
  Object.assign(copy, { isSound: true, content });
  if (wasPlaying) play(copy);
  else elementOf(copy);
  changed();
}

/** @param {Copy} copy A recording that the node has. */
export function play(copy) {
  if (!isSmall(copy.file) && copy !== large) {
    if (large) release(large);
    large = copy;
  }
  const player = /** @type {HTMLMediaElement} */ (elementOf(copy));
  // The user may have gone elsewhere by then. A phone may want another tap, for which the player has its button.
  player.addEventListener('loadedmetadata', () => player.offsetParent && player.play().catch(() => {}), { once: true });
  changed();
}

/** @param {Copy} copy */
function release(copy) {
  copy.reading?.stop.abort();
  if (copy.element) unload(copy.element);
  copy.element = copy.content = undefined;
}

/**
 * Frees the files of deleted messages, and stops them if they play.
 * @param {string} chat
 * @param {string} [key] One message, or else all of them. Those that stay are read again.
 */
export function dropCopies(chat, key) {
  dropPreviews(chat, key);
  for (const [its, copy] of copies) {
    if (key ? its !== key : copy.chat !== chat) continue;
    copies.delete(its);
    uploads.delete(copy.number);
    release(copy);
  }
  changed();
}

function releaseUnseen() {
  const unseen = [...copies].filter(([key, { element }]) => element && !isPlaying(element) && !$(`[data-key="${CSS.escape(key)}"]`));
  for (const [key, copy] of unseen.slice(0, -KEPT)) {
    copies.delete(key);
    release(copy);
  }
}

// The user may have moved or deleted files meanwhile.
addEventListener('focus', () => {
  for (const copy of copies.values()) copy.isChecked = false;
});

/**
 * Says how far a file has come, as in `45 %, 12.3 MB/s, 3 s left`.
 * @type {(file: File, transfer: Transfer) => string}
 */
export function progress({ bytes }, { done, bytes_per_s: speed, waits_for: author, follows }) {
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
