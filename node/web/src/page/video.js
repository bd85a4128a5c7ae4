// Removes the metadata from an MP4 or MOV before it leaves the browser.
//
// Each box that does not play the video becomes an empty `free` box of the same size. So no offset moves, and nothing is
// encoded again. The frames stay on the disk: the result refers to them, and only the other boxes are read.

import { readBoxes } from './photo-boxes.js';
import { Reader, bytesOf, check, isSame, spend, textOf } from './photo-bytes.js';

/** @import { Box } from './photo-boxes.js' */
/** @import { Budget, Bytes } from './photo-bytes.js' */

/** @type {Record<string, RegExp>} The boxes that stay in each container. The empty name stands for the file. */
const PLAYING = {
  '': /^(ftyp|moov|mdat|moof|mfra|sidx|ssix|styp|wide)$/,
  moov: /^(mvhd|trak|mvex|iods|pssh)$/,
  trak: /^(tkhd|mdia|edts|tref|tapt|trgr)$/,
  mdia: /^(mdhd|hdlr|minf|elng)$/,
  minf: /^(vmhd|smhd|nmhd|gmhd|hdlr|dinf|stbl)$/,
  moof: /^(mfhd|traf|pssh)$/,
  traf: /^(?!udta|meta|uuid|free|skip)/,
};
/** A compressed index, and a dashboard camera's list of the positions that lie between the frames. */
const UNCLEANABLE = ['cmov', 'gps '];
/** The largest box that is read. The index of an hour has a few megabytes. */
const BOX_MAX = 64 * 2 ** 20;
/** Enough for the fragments of many hours. Each is read by itself. */
const BOXES_MAX = 50_000;
const HEADER_MAX = 16;
const FREE = new TextEncoder().encode('free');

/**
 * Returns a video without its metadata, or the file itself if it has none, or is only a sound.
 * Throws if it is damaged, or has a track that may hold positions.
 * @param {File} file
 */
export async function cleanVideo(file) {
  /** @type {BlobPart[]} */
  const parts = [];
  /** @type {string[]} */
  const tracks = [];
  const budget = { steps: BOXES_MAX };
  let unchangedFrom = 0;
  let hasIndex = false;
  for (let at = 0; at < file.size;) {
    const { type, end } = await boxAt(file, at, budget);
    hasIndex ||= type === 'moov';
    if (type in PLAYING || !PLAYING[''].test(type)) {
      check(end - at <= BOX_MAX, 'a box is too large');
      const bytes = await bytesOf(file.slice(at, end));
      const cleaned = bytes.slice();
      clean(new Reader(cleaned), '', tracks);
      if (!isSame(cleaned, bytes)) {
        parts.push(file.slice(unchangedFrom, at), cleaned);
        unchangedFrom = end;
      }
    }
    at = end;
  }
  check(hasIndex, 'no index');
  if (!tracks.includes('vide')) return file;
  check(tracks.every((kind) => /^(vide|soun|tmcd|mebx)$/.test(kind)), 'a track that may hold positions');
  return parts.length ? new File([...parts, file.slice(unchangedFrom)], file.name, { type: file.type }) : file;
}

/** @type {(file: File, start: number, budget: Budget) => Promise<{ type: string, end: number }>} */
async function boxAt(file, start, budget) {
  spend(budget, 1);
  const header = new Reader(await bytesOf(file.slice(start, start + HEADER_MAX)));
  let size = header.number(4);
  const type = header.text(4);
  if (size === 1) size = header.number(8);
  else if (size === 0) size = file.size - start;
  check(size >= header.at && start + size <= file.size, 'cut off');
  return { type, end: start + size };
}

/**
 * Overwrites the boxes that don't belong into this container, and notes the kind of each track.
 * @type {(content: Reader, container: string, tracks: string[]) => void}
 */
function clean(content, container, tracks) {
  const boxes = readBoxes(content);
  if (container === 'mdia') tracks.push(trackKind(content.bytes, boxes));
  for (const box of boxes) {
    check(!UNCLEANABLE.includes(box.type), 'positions outside the boxes');
    if (!PLAYING[container].test(box.type)) {
      content.bytes.set(FREE, box.start + 4);
      content.bytes.fill(0, box.contentStart, box.end);
    } else if (container !== 'traf' && box.type in PLAYING) {
      clean(box.content, box.type, tracks);
    }
  }
}

/**
 * Returns the kind that a track's handler names. It is `mebx` for an iPhone's notes about light and turning, if they name no location.
 * @type {(bytes: Bytes, boxes: Box[]) => string}
 */
function trackKind(bytes, boxes) {
  const [handler, media] = ['hdlr', 'minf'].map((type) => boxes.find((box) => box.type === type));
  check(handler && media, 'an incomplete track');
  const kind = textOf(bytes.subarray(handler.contentStart + 8, handler.contentStart + 12));
  if (kind !== 'meta') return kind;
  const description = textOf(bytes.subarray(media.contentStart, media.end));
  return description.includes('mebx') && !description.includes('location') ? 'mebx' : kind;
}
