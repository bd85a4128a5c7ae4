// Files in the conversation: offers and how far they have come, images, and what the user sends.

import { make, update } from './dom.js';
import { download, readAll } from './download.js';
import { ask, exchange, isConnected } from './link.js';
import { named } from './names.js';
import { notice } from './notices.js';

/** Images up to this size are shown. */
const IMAGE_MAX = 20e6;
/** Images up to this size are fetched without a click. */
const SMALL_MAX = 8e6;
/** Only these are shown. SVG can contain scripts. */
const IMAGE = /\.(png|jpe?g|gif|webp|avif)$/i;
/** Bytes to send at a time. */
const PART = 262144;
/** A user who fetches a file reports every second. After this time, the transfer has stopped. */
const STOPPED_MS = 5000;
export const UNREADABLE = 'the browser cannot read it: it is a folder, or has changed or moved. It was not sent.';

/** The addresses of the images on the screen. */
const images = new Map();

/** Files that were fetched without a click, and those that the user wants as a download once the node has them. */
const [fetched, wanted] = [new Set(), new Set()];

/** Returns the media type of a file that may be shown as an image. */
export const imageType = (name) => name.match(IMAGE)?.[1].toLowerCase().replace('jpg', 'jpeg').replace(/^/, 'image/');

const isSmallImage = ({ name, bytes }) => IMAGE.test(name) && bytes <= SMALL_MAX;

/** Brings the files on the screen up to date. Each has an element of the class `file`. */
export function showFiles(model) {
  const { files, me } = model;
  // A request may be lost with the connection, and a new start of the node deletes what it has fetched.
  if (!isConnected()) fetched.clear();
  const boxes = [...document.querySelectorAll('.file')];
  for (const box of boxes) {
    const key = box.dataset.file;
    const file = files.get(key);
    update(box, file ? describe(key, file, model) : [text('Not available here')]);
    if (file && file.from !== me && isSmallImage(file) && (file.state === 'offered' || file.isGone) && !fetched.has(key) && isConnected()) {
      fetched.add(key);
      // Another tab may have been faster.
      fetchForPage(file).catch(() => {});
    }
  }
  for (const key of wanted) {
    const file = files.get(key);
    if (file?.state !== 'running') wanted.delete(key);
    if (file?.state === 'complete') save(file).catch(notice);
  }
  for (const [key, address] of images) {
    if (!boxes.some(({ dataset }) => dataset.file === key)) {
      images.delete(key);
      address.then(URL.revokeObjectURL, () => {});
    }
  }
}

/**
 * Compares the saved files on the screen with the disk, where the user may have moved or deleted them.
 * @param {{ files: Map<string, object> }} model
 */
export async function checkFiles({ files }) {
  for (const { dataset } of document.querySelectorAll('.file')) {
    const file = files.get(dataset.file);
    if (file?.state !== 'complete') continue;
    file.isGone = await exchange({ size: { file: file.number } }).then(() => false, ({ isAnswer }) => isAnswer ?? file.isGone);
  }
}

const text = (words) => [words, () => make('span', { class: 'soft' }, words)];

/** Lets the node get a file into a place of its own, from which the page reads it. */
async function fetchForPage({ number, state }) {
  if (state === 'complete') await ask(`!cancel ${number}`);
  await ask(JSON.stringify({ fetch: number }));
}

const save = async ({ number, name }) => download(await readAll((at) => ({ read: { file: number, at } })), name);

/** Makes a file a download of the browser. */
async function saveHere(key, { files }) {
  const file = files.get(key);
  if (file.state === 'complete' && !file.isGone) return save(file);
  await fetchForPage(file);
  wanted.add(key);
  // A small file may have arrived together with the answer.
  if (files.get(key)?.state === 'complete' && wanted.delete(key)) await save(file);
}

/** Returns what there is to see and to do below the file's name. */
function describe(key, file, model) {
  const { number, name, from, bytes, done, state, path, why, copies, isGone } = file;
  const choice = (words, act) => [`${words} ${number}`, () => make('button', { onclick: () => act().catch(notice) }, words)];
  const button = (words, ...commands) => choice(words, async () => { for (const command of commands) await ask(`${command} ${number}`); });
  const image = IMAGE.test(name) && bytes <= IMAGE_MAX ? [[key, () => picture(key, file)]] : [];
  if (from === model.me) {
    const own = { cancelled: [text('No longer offered')], failed: [text(`No longer offered: ${why ?? 'send it again'}`)] }[state] ?? image;
    return [...own, ...Object.values(copies).map((copy) => text(copy.state === 'complete' ? `${named(copy.by)} has it` : `${named(copy.by)}: ${progress(copy)}`))];
  }
  // On the node's computer, the node saves a file itself, which works for any size.
  const isForBrowser = !model.isLocal || isSmallImage(file);
  const get = isForBrowser ? choice('Download', () => saveHere(key, model)) : button('Get this file', '!accept');
  const saved = isGone ? [text(`No longer at ${path}`), button('Get this file again', '!cancel', '!accept')] : [...image, text(`Saved as ${path}`)];
  return {
    offered: [get],
    running: [[done, () => make('progress', { value: done, max: bytes, 'aria-label': name })], text(progress(file)), button('Cancel', '!cancel')],
    complete: isForBrowser ? [...(isGone ? [] : image), get] : saved,
    cancelled: [text('Cancelled'), get],
    failed: [text(why ? `Failed: ${why}` : 'Failed'), get],
  }[state];
}

/** Says how far a file has come, as in `45 %, 12.3 MB/s, 3 s left`. */
function progress({ done, bytes, bytes_per_s: speed, heard }) {
  const percent = Math.floor((100 * done) / (bytes || 1));
  if (performance.now() - heard > STOPPED_MS) return `stopped at ${percent} %`;
  const seconds = Math.ceil((bytes - done) / speed);
  const left = seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
  return `${percent} %${speed ? `, ${(speed / 1e6).toFixed(1)} MB/s, ${left} left` : ''}`;
}

/** Shows an image. A click enlarges it. */
function picture(key, { number, name }) {
  const image = make('img', { alt: name, onerror: () => { image.hidden = true; } });
  if (!images.has(key)) images.set(key, readAll((at) => ({ read: { file: number, at } }), imageType(name)).then(URL.createObjectURL));
  images.get(key).then((address) => { image.src = address; }, () => {
    images.delete(key);
    // Without its key, the next drawing replaces it, and so tries again after a lost connection.
    if (!isConnected()) image.parentNode.key = null;
  });
  const enlarge = () => image.classList.toggle('large');
  return make('button', { onclick: () => (document.fullscreenEnabled ? image.requestFullscreen().catch(enlarge) : enlarge()) }, image);
}

/** Offers a file in a conversation. `report` gets how much of it the node has. */
export async function offer({ key }, file, report) {
  let at = 0;
  do {
    // A browser closes the socket if it cannot read what it should send.
    const part = await (file.size ? file.slice(at, at + PART) : file).arrayBuffer().catch(async () => {
      if (at) await exchange({ discard: { name: file.name } });
      throw { text: UNREADABLE };
    });
    ({ at } = await exchange({ upload: { name: file.name, at } }, part).catch(async (error) => {
      if (error.isAnswer) await exchange({ discard: { name: file.name } }).catch(() => {});
      throw error;
    }));
    report(`${Math.floor((100 * at) / (file.size || 1))} %`);
  } while (at < file.size);
  await ask(JSON.stringify({ offer: file.name, in: key }));
}
