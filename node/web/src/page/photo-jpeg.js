// Keeps the segments of a JPEG that show the picture. Of all that follows its end, only an HDR gain map stays.

import { check, join, startsWith, textOf, uint32 } from './photo-bytes.js';
import { cleanExif } from './photo-exif.js';
import { cleanXmpBehind } from './photo-xmp.js';

/** @import { Budget, Bytes, Reader } from './photo-bytes.js' */

const [START, END, SCAN, COMMENT] = [0xd8, 0xd9, 0xda, 0xfe];
const [APP0, APP1, APP2, APP14, APP15] = [0xe0, 0xe1, 0xe2, 0xee, 0xef];
const XMP = /^http:\/\/ns\.adobe\.com\/xap\/1\.0\/\0/;
const ISO_GAIN_MAP = 'urn:iso:std:iso:ts:21496:-1\0';

/** @param {number} marker Frame headers, tables, scans and the restart interval. */
const isPicture = (marker) => (marker >= 0xc0 && marker <= 0xcf) || (marker >= SCAN && marker <= 0xdd);

/** @type {(marker: number, content: Bytes) => Bytes} */
const segment = (marker, content) => join([[0xff, marker], uint32(2 + content.length).subarray(2), content]);

/** @param {Reader} file */
export function cleanJpeg(file) {
  const { head, body } = readImage(file);
  const gainMap = readGainMap(file);
  if (!gainMap) return join([head, body]);
  return join([head, imageIndex(head.length, body.length, gainMap.length), body, gainMap]);
}

/**
 * Reads one image. Returns its harmless metadata as `head`, and its tables and pixels as `body`.
 * @param {Reader} file
 */
function readImage(file) {
  check(readMarker(file) === START, 'no image');
  const head = [Uint8Array.of(0xff, START)];
  /** @type {Bytes[]} */
  const body = [];
  let hasPixels = false;
  for (let marker = readMarker(file); marker !== END; marker = readMarker(file)) {
    const start = file.at - 2;
    const content = file.take(file.number(2) - 2);
    if (marker === SCAN) {
      skipPixels(file);
      hasPixels = true;
    }
    if (isPicture(marker)) {
      body.push(file.since(start));
      continue;
    }
    check(marker === COMMENT || (marker >= APP0 && marker <= APP15), 'an unknown segment');
    const kept = harmlessContent(marker, content, file.budget);
    if (kept) (body.length ? body : head).push(segment(marker, kept));
  }
  check(hasPixels, 'no pixels');
  return { head: join(head), body: join([...body, [0xff, END]]) };
}

/** @param {Reader} file */
function readMarker(file) {
  check(file.number(1) === 0xff, 'bytes between segments');
  let marker = file.number(1);
  // More of these are padding.
  while (marker === 0xff) marker = file.number(1);
  return marker;
}

/**
 * Pixels have no length. They end at the first marker that is no restart, and 0xff among them is followed by a zero.
 * @param {Reader} file
 */
function skipPixels(file) {
  const { bytes, end } = file;
  let { at } = file;
  while (at < end && (bytes[at] !== 0xff || bytes[at + 1] === 0 || (bytes[at + 1] >= 0xd0 && bytes[at + 1] <= 0xd7))) at++;
  file.take(at - file.at);
}

/** @type {(marker: number, content: Bytes, budget: Budget) => Bytes | undefined} */
function harmlessContent(marker, content, budget) {
  // The zeros are the size of the thumbnail, which may show what was cropped away.
  if (marker === APP0 && startsWith(content, 'JFIF\0') && content.length >= 14) return join([content.subarray(0, 12), [0, 0]]);
  if (marker === APP1 && startsWith(content, 'Exif\0')) return cleanExif(content, budget);
  const xmpStart = marker === APP1 && textOf(content.subarray(0, 32)).match(XMP)?.[0].length;
  if (xmpStart) return cleanXmpBehind(xmpStart, content, budget);
  if (marker === APP2 && (startsWith(content, 'ICC_PROFILE\0') || startsWith(content, ISO_GAIN_MAP))) return content;
  // This says whether the channels are RGB, YCbCr or CMYK.
  if (marker === APP14 && startsWith(content, 'Adobe')) return content.subarray(0, 12);
}

/**
 * Returns the next image without its metadata, if it is a gain map.
 * @param {Reader} file
 */
function readGainMap(file) {
  try {
    const { head, body } = readImage(file);
    const text = textOf(head);
    if (/hdrgm:GainMapMax|HDRGainMap:/.test(text) || text.includes(ISO_GAIN_MAP)) return join([head, body]);
  } catch {
    // Nothing follows, or something else, such as a video. The picture is complete without it.
  }
}

/**
 * Returns the Multi-Picture Format segment by which viewers find the gain map. It stands between head and body.
 * @type {(headBytes: number, bodyBytes: number, gainMapBytes: number) => Bytes}
 */
function imageIndex(headBytes, bodyBytes, gainMapBytes) {
  const [SEGMENT_BYTES, TIFF_START, LIST_START, PRIMARY_IMAGE] = [90, 8, 50, 0x030000];
  // The tag and the type of a field are one number here.
  const version = [0xb000_0007, 4, 0x30313030];
  const count = [0xb001_0004, 1, 2];
  const list = [0xb002_0007, 32, LIST_START];
  const primary = [PRIMARY_IMAGE, headBytes + SEGMENT_BYTES + bodyBytes, 0, 0];
  const gainMap = [0, gainMapBytes, SEGMENT_BYTES - TIFF_START + bodyBytes, 0];
  const numbers = [...version, ...count, ...list, 0, ...primary, ...gainMap];
  return segment(APP2, join([new TextEncoder().encode('MPF\0MM\0*'), uint32(8), [0, 3], ...numbers.map(uint32)]));
}
