// Keeps the chunks of a PNG that show the picture.

import { check, isSame, join, startsWith, textOf, uint32 } from './photo-bytes.js';
import { cleanExif } from './photo-exif.js';
import { cleanXmpBehind } from './photo-xmp.js';

/** @import { Budget, Bytes, Reader } from './photo-bytes.js' */

/** Pixels, colours, density and animation. */
const PICTURE = /IHDR|PLTE|IDAT|IEND|tRNS|bKGD|sBIT|gAMA|cHRM|sRGB|iCCP|cICP|mDC[Vv]|cLL[Ii]|pHYs|iDOT|acTL|fcTL|fdAT/;
/** What screenshot tools write. It stays, so that a screenshot has nothing to remove. */
const SCREENSHOT = /^(Software|Creation Time)\0/;
/** The keyword of XMP, not compressed and in no language. */
const XMP = 'XML:com.adobe.xmp\0\0\0\0\0';

/** @param {Reader} file */
export function cleanPng(file) {
  const parts = [file.take(8)];
  let isChanged = false;
  for (let type = ''; type !== 'IEND';) {
    const start = file.at;
    const length = file.number(4);
    type = file.text(4);
    const content = file.take(length);
    file.take(4);
    const kept = harmlessContent(type, content, file.budget);
    if (kept && isSame(kept, content)) {
      parts.push(file.since(start));
      continue;
    }
    isChanged = true;
    if (kept) parts.push(chunk(type, kept));
  }
  // Apple's iDOT only speeds up decoding, and holds offsets that may be wrong now.
  return join(isChanged ? parts.filter((part) => !startsWith(part.subarray(4), 'iDOT')) : parts);
}

/** @type {(type: string, content: Bytes, budget: Budget) => Bytes | undefined} */
function harmlessContent(type, content, budget) {
  if (PICTURE.test(type)) return content;
  // A capital first letter means that the picture cannot be shown without the chunk.
  check(/^[a-z][a-zA-Z]{3}$/.test(type), 'an unknown chunk that the picture needs');
  if (type === 'eXIf') return cleanExif(content, budget);
  if (type === 'iTXt' && startsWith(content, XMP)) return cleanXmpBehind(XMP.length, content, budget);
  if (type === 'tEXt' && SCREENSHOT.test(textOf(content.subarray(0, 16)))) return content;
}

/** @type {(type: string, content: Bytes) => Bytes} */
function chunk(type, content) {
  const covered = join([new TextEncoder().encode(type), content]);
  let crc = ~0;
  for (const byte of covered) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  return join([uint32(content.length), covered, uint32(~crc)]);
}
