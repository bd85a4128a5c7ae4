// Keeps the fields of Exif that say how to show the picture.

import { check, isSame, spend, textOf } from './photo-bytes.js';

/** @import { Budget, Bytes } from './photo-bytes.js' */
/** @typedef {{ [tag: number]: string | Directory }} Directory The names of harmless fields, and the directories below. */

/** @type {Directory} */
const HARMLESS = {
  0x0112: 'Orientation',
  0x011a: 'XResolution',
  0x011b: 'YResolution',
  0x0128: 'ResolutionUnit',
  0x0213: 'YCbCrPositioning',
  0x8769: {
    0x9000: 'ExifVersion',
    0x9101: 'ComponentsConfiguration',
    0x9286: 'UserComment',
    0xa000: 'FlashpixVersion',
    0xa001: 'ColorSpace',
    0xa002: 'PixelXDimension',
    0xa003: 'PixelYDimension',
    // Cameras mark Adobe RGB here.
    0xa005: { 0x0001: 'InteroperabilityIndex' },
    0xa500: 'Gamma',
  },
};
/** The only comment that stays, so that the screenshots of a Mac have nothing to remove. */
const SCREENSHOT = 'ASCII\0\0\0Screenshot';
const ENTRY_BYTES = 12;
/** The size of a value of each TIFF type. */
const TYPE_BYTES = [0, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8, 4];
/** The longest harmless value is one fraction. */
const VALUE_MAX = 8;

/**
 * Returns Exif with only its harmless fields. They keep their offsets, so the result is never longer.
 * @param {Bytes} exif A TIFF structure, behind the few bytes that its container puts first.
 * @param {Budget} budget
 */
export function cleanExif(exif, budget) {
  spend(budget, exif.length / 8);
  const start = textOf(exif.subarray(0, 20)).search(/II\*\0|MM\0\*/);
  check(start >= 0 && start + 8 <= exif.length, 'Exif without a header');
  const tiff = exif.subarray(start);
  const view = new DataView(tiff.buffer, tiff.byteOffset, tiff.length);
  const isLittleEndian = tiff[0] === 'I'.charCodeAt(0);
  const cleaned = new Uint8Array(exif.length);
  let length = 0;

  /** @type {(at: number, bytes: Bytes) => void} */
  const put = (at, bytes) => {
    cleaned.set(bytes, start + at);
    length = Math.max(length, start + at + bytes.length);
  };

  /** @type {(entry: number, field: string | Directory) => boolean} Returns whether the entry stays. */
  const copyValue = (entry, field) => {
    const size = TYPE_BYTES[view.getUint16(entry + 2, isLittleEndian)] * view.getUint32(entry + 4, isLittleEndian);
    const at = view.getUint32(entry + 8, isLittleEndian);
    if (typeof field === 'object') return copyDirectory(at, field);
    // A short value stands in its entry.
    if (size <= 4) return true;
    const value = tiff.subarray(at, at + size);
    const isHarmless = field === 'UserComment' ? size === SCREENSHOT.length && textOf(value) === SCREENSHOT : size <= VALUE_MAX;
    if (!isHarmless || at < 8 || value.length < size) return false;
    put(at, value);
    return true;
  };

  /** @type {(at: number, harmless: Directory) => boolean} Returns whether there is a directory. */
  const copyDirectory = (at, harmless) => {
    if (at < 8 || at + 2 > tiff.length) return false;
    const end = Math.min(tiff.length, at + 2 + view.getUint16(at, isLittleEndian) * ENTRY_BYTES);
    const seen = new Set();
    const kept = [];
    for (let entry = at + 2; entry + ENTRY_BYTES <= end; entry += ENTRY_BYTES) {
      const tag = view.getUint16(entry, isLittleEndian);
      // Repeated pointers to directories would multiply the work.
      if (!harmless[tag] || seen.has(tag)) continue;
      seen.add(tag);
      if (copyValue(entry, harmless[tag])) kept.push(...tiff.subarray(entry, entry + ENTRY_BYTES));
    }
    const count = kept.length / ENTRY_BYTES;
    // The zeros end the chain of directories. The next one would be the thumbnail's.
    const directory = Uint8Array.of(...(isLittleEndian ? [count, 0] : [0, count]), ...kept, 0, 0, 0, 0);
    put(at, directory.subarray(0, tiff.length - at));
    return true;
  };

  copyDirectory(view.getUint32(4, isLittleEndian), HARMLESS);
  put(-start, exif.subarray(0, start + 8));
  return isSame(cleaned, exif) ? exif : cleaned.subarray(0, length);
}
