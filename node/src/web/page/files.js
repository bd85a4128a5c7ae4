// Files in the conversation: offers and how far they have come, images, and what the user sends.

import { make, update } from './dom.js';
import { ask, exchange } from './link.js';
import { notice } from './notices.js';

/** Images up to this size are shown. */
const IMAGE_MAX = 20e6;
const IMAGE = /\.(png|jpe?g|gif|webp|avif)$/i;
/** Bytes to send at a time. */
const PART = 262144;
/** A user who fetches a file reports every second. After this time, the transfer has stopped. */
const STOPPED_MS = 5000;

/** The addresses of the images on the screen. */
const images = new Map();

/** Brings the files on the screen up to date. Each has an element of the class `file`. */
export function showFiles({ files, me }) {
  const boxes = [...document.querySelectorAll('.file')];
  for (const box of boxes) {
    const key = box.dataset.file;
    update(box, files.has(key) ? describe(key, files.get(key), me) : [text('Not available on this computer')]);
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

/** Returns what there is to see and to do below the file's name. */
function describe(key, file, me) {
  const { number, name, from, bytes, done, state, path, why, copies, isGone } = file;
  const run = async (commands) => { for (const command of commands) await ask(`${command} ${number}`); };
  const button = (words, ...commands) => [`${words} ${number}`, () => make('button', { onclick: () => run(commands).catch(notice) }, words)];
  const image = IMAGE.test(name) && bytes <= IMAGE_MAX ? [[key, () => picture(key, file)]] : [];
  if (from === me) {
    const own = { cancelled: [text('No longer offered')], failed: [text(`No longer offered: ${why ?? 'send it again'}`)] }[state] ?? image;
    return [...own, ...Object.values(copies).map((copy) => text(copy.state === 'complete' ? `${copy.by} has it` : `${copy.by}: ${progress(copy)}`))];
  }
  const get = button('Get this file', '!accept');
  return {
    offered: [get],
    running: [[done, () => make('progress', { value: done, max: bytes, 'aria-label': name })], text(progress(file)), button('Cancel', '!cancel')],
    complete: isGone ? [text(`No longer at ${path}`), button('Get this file again', '!cancel', '!accept')] : [...image, text(`Saved as ${path}`)],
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
  if (!images.has(key)) images.set(key, read(number));
  images.get(key).then((address) => { image.src = address; }, () => images.delete(key));
  const enlarge = () => image.classList.toggle('large');
  return make('button', { onclick: () => (document.fullscreenEnabled ? image.requestFullscreen().catch(enlarge) : enlarge()) }, image);
}

async function read(file) {
  const parts = [];
  let [at, part] = [0];
  do {
    ({ at, part } = await exchange({ read: { file, at } }));
    parts.push(part);
  } while (part.length);
  return URL.createObjectURL(new Blob(parts));
}

/** Offers a file in a conversation. `report` gets how much of it the node has. */
export async function offer({ key }, file, report) {
  let at = 0;
  do {
    // A browser closes the socket if it cannot read what it should send.
    const part = await (file.size ? file.slice(at, at + PART) : file).arrayBuffer().catch(async () => {
      if (at) await exchange({ discard: { name: file.name } });
      throw { text: 'the browser cannot read it: it is a folder, or has changed or moved. It was not sent.' };
    });
    ({ at } = await exchange({ upload: { name: file.name, at } }, part));
    report(`${Math.floor((100 * at) / (file.size || 1))} %`);
  } while (at < file.size);
  await ask(JSON.stringify({ offer: file.name, in: key }));
}
