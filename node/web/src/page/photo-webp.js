// Keeps the chunks of a WebP that show the picture.

import { check, join, uint32 } from './photo-bytes.js';
import { cleanExif } from './photo-exif.js';
import { cleanXmp } from './photo-xmp.js';

/** @import { Bytes, Reader } from './photo-bytes.js' */

const PICTURE = /VP8[ LX]|ALPH|ANIM|ICCP/;
const FRAME_HEADER_BYTES = 16;

/** @param {Reader} reader */
const readLength = (reader) => reader.take(4).reduceRight((sum, byte) => sum * 256 + byte, 0);

/** @type {(type: Bytes, content: Bytes) => Bytes} */
const chunk = (type, content) => join([type, uint32(content.length).reverse(), content, content.length % 2 ? [0] : []]);

/** @param {Reader} file */
export function cleanWebp(file) {
  const riff = file.take(4);
  const content = file.part(readLength(file));
  return chunk(riff, join([content.take(4), cleanChunks(content, false)]));
}

/** @type {(chunks: Reader, isInFrame: boolean) => Bytes} */
function cleanChunks(chunks, isInFrame) {
  const parts = [];
  let hasPixels = false;
  while (chunks.left > 0) {
    const type = chunks.text(4);
    const typeBytes = chunks.since(chunks.at - 4);
    const length = readLength(chunks);
    const content = chunks.part(length);
    if (chunks.left > 0) chunks.take(length % 2);
    hasPixels ||= /VP8[ L]|ANMF/.test(type);
    const kept = harmlessContent(type, content, isInFrame);
    if (kept) parts.push(chunk(typeBytes, kept));
  }
  check(hasPixels, 'no pixels');
  return join(parts);
}

/** @type {(type: string, content: Reader, isInFrame: boolean) => Bytes | undefined} */
function harmlessContent(type, content, isInFrame) {
  if (PICTURE.test(type)) return content.take(content.left);
  if (type === 'EXIF') return cleanExif(content.take(content.left), content.budget);
  if (type === 'XMP ') return cleanXmp(content.take(content.left), content.budget);
  // A frame of an animation has chunks of its own.
  if (type === 'ANMF' && !isInFrame) return join([content.take(FRAME_HEADER_BYTES), cleanChunks(content, true)]);
}
