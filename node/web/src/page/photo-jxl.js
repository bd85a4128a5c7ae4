// Keeps the boxes of a JPEG XL that show the picture. Its orientation and colour profile stand with the pixels.

import { readBoxes } from './photo-boxes.js';
import { check, join } from './photo-bytes.js';

/** @import { Reader } from './photo-bytes.js' */

const PIXELS = /jxl[cp]/;
/** The signature, the brand, the level, the index of frames, and the HDR gain map. */
const HARMLESS = /JXL |ftyp|jxll|jxli|jhgm/;

/** @param {Reader} file */
export function cleanJxl(file) {
  const kept = readBoxes(file).filter(({ type }) => PIXELS.test(type) || HARMLESS.test(type));
  check(kept.some(({ type }) => PIXELS.test(type)), 'no pixels');
  return join(kept.map(({ start, end }) => file.bytes.subarray(start, end)));
}
