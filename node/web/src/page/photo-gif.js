// Keeps the blocks of a GIF that show the picture.

import { check, join, startsWith } from './photo-bytes.js';

/** @import { Reader } from './photo-bytes.js' */

const [EXTENSION, IMAGE, END] = [0x21, 0x2c, 0x3b];
const [FRAME_CONTROL, APPLICATION] = [0xf9, 0xff];
/** The number of loops, in two spellings, and the colour profile. */
const HARMLESS_APPLICATIONS = ['NETSCAPE2.0', 'ANIMEXTS1.0', 'ICCRGBG1012'];

/** @param {number} flags */
const paletteBytes = (flags) => (flags & 0x80 ? 6 << (flags & 7) : 0);

/** @param {Reader} file */
export function cleanGif(file) {
  const header = file.take(13);
  const parts = [header, file.take(paletteBytes(header[10]))];
  for (let kind = file.number(1); kind !== END; kind = file.number(1)) {
    const start = file.at - 1;
    check(kind === IMAGE || kind === EXTENSION, 'an unknown block');
    if (kind === IMAGE) file.take(paletteBytes(file.take(9)[8]));
    // An extension has its label here, and an image the size of its codes.
    const label = file.number(1);
    for (let length = file.number(1); length > 0; length = file.number(1)) file.take(length);
    const block = file.since(start);
    const isHarmlessApplication = label === APPLICATION && HARMLESS_APPLICATIONS.some((name) => startsWith(block.subarray(3), name));
    if (kind === IMAGE || label === FRAME_CONTROL || isHarmlessApplication) parts.push(block);
  }
  return join([...parts, [END]]);
}
