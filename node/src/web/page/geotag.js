// Removes the GPS position from a photo before it leaves the browser.
//
// The position is overwritten where it stands. Every offset stays valid, so the pixels, the orientation and the colour
// profile are untouched, and one search serves every container of Exif and XMP, with the previews inside of it.

/** @typedef {Uint8Array<ArrayBuffer>} Bytes */

/** How JPEG, TIFF and raw formats, WebP, HEIF, AVIF and JPEG XL begin. */
const PHOTO = /^(\xff\xd8\xff|II\*\0|MM\0\*|RIFF.{4}WEBP|.{4}ftyp(hei|hev|mif|msf|avi[fs])|.{4}JXL )/s;
const PNG = /^.PNG\r\n/s;
/** Exif is a TIFF file. Its first directory has an entry that points to the GPS directory. */
const TIFF_HEADER = /II\*\0|MM\0\*/g;
const GPS_POINTER = 0x8825;
const ENTRY_BYTES = 12;
/** The size of a value of each TIFF type. */
const TYPE_BYTES = [0, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8];
/** More than any camera writes, so that damaged metadata cannot make this overwrite the picture. */
const GPS_ENTRIES_MAX = 64;
const GPS_VALUE_MAX = 1024;
const XMP_NAME = String.raw`[\w-]{1,32}:(?:GPS\w{1,32}|Latitude|Longitude)`;
const XMP_PROPERTY = new RegExp(String.raw`\s${XMP_NAME}\s*=\s*(?:"[^"<]*"|'[^'<]*')|<(${XMP_NAME})(?:\s[^<>]*)?>[^<]*</\1>`, 'gi');
/** The position of the short video in a motion photo. */
const VIDEO_POSITION = /\xa9xyz.{4}(?<position>[+-][\d.]+[+-][\d.+-]+)/gs;
const SPACE = 0x20;

/**
 * Returns one character for each byte.
 * @param {Bytes} bytes
 */
const asText = (bytes) => new TextDecoder('latin1').decode(bytes);

/** @param {Blob | Response} source */
const bytesOf = async (source) => new Uint8Array(await source.arrayBuffer());

/**
 * Returns a photo without its position. Any other file, and a photo that has none, is returned itself.
 * @param {File} file
 */
export async function withoutPosition(file) {
  const head = asText(await bytesOf(file.slice(0, 16)));
  const isPng = PNG.test(head);
  if (!isPng && !PHOTO.test(head)) return file;
  const bytes = await bytesOf(file);
  const parts = isPng ? await cleanPng(bytes) : erase(bytes) && [bytes];
  return parts ? new File(parts, file.name, { type: file.type }) : file;
}

/**
 * Overwrites all positions. Returns whether there was one.
 * @param {Bytes} bytes
 */
function erase(bytes) {
  const text = asText(bytes);
  let isFound = false;
  for (const { index } of text.matchAll(TIFF_HEADER)) {
    if (eraseInExif(bytes.subarray(index))) isFound = true;
  }
  for (const match of [...text.matchAll(XMP_PROPERTY), ...text.matchAll(VIDEO_POSITION)]) {
    const end = match.index + match[0].length;
    bytes.fill(SPACE, end - (match.groups?.position ?? match[0]).length, end);
    isFound = true;
  }
  return isFound;
}

/**
 * Empties the GPS directory, if these bytes begin with Exif. Returns whether it had more than a version.
 * @param {Bytes} tiff
 */
function eraseInExif(tiff) {
  const view = new DataView(tiff.buffer, tiff.byteOffset, tiff.length);
  const isLittleEndian = tiff[0] === 'I'.charCodeAt(0);
  /** @param {number} at */
  const short = (at) => (at + 2 <= tiff.length ? view.getUint16(at, isLittleEndian) : 0);
  /** @param {number} at */
  const long = (at) => (at + 4 <= tiff.length ? view.getUint32(at, isLittleEndian) : 0);
  /** @param {number} directory */
  const entriesOf = (directory) => Array.from({ length: short(directory) }, (_, index) => directory + 2 + index * ENTRY_BYTES);

  const pointer = entriesOf(long(4)).find((entry) => short(entry) === GPS_POINTER && long(entry + 4) === 1);
  if (pointer === undefined) return false;
  const directory = long(pointer + 8);
  const entries = entriesOf(directory);
  if (entries.length > GPS_ENTRIES_MAX || entries.every((entry) => short(entry) === 0)) return false;
  for (const entry of entries) {
    const size = (TYPE_BYTES[short(entry + 2)] ?? 0) * long(entry + 4);
    const at = long(entry + 8);
    // A shorter value stands in its entry.
    if (size > 4 && size <= GPS_VALUE_MAX && at > 0) tiff.fill(0, at, at + size);
  }
  tiff.fill(0, directory, directory + 2 + entries.length * ENTRY_BYTES);
  return true;
}

/**
 * Returns the parts of a PNG without its position, if it has one. Its chunks have checksums, and may be compressed.
 * @param {Bytes} bytes
 */
async function cleanPng(bytes) {
  const view = new DataView(bytes.buffer);
  const parts = [bytes.subarray(0, 8)];
  let isFound = false;
  let at = 8;
  while (at + 12 <= bytes.length) {
    // Length, type, content and checksum.
    const chunk = bytes.subarray(at, at + 12 + view.getUint32(at));
    const type = asText(chunk.subarray(4, 8));
    const content = chunk.subarray(8, -4);
    at += chunk.length;
    if (/^(tEXt|zTXt|iTXt)$/.test(type) && await textHasPosition(type, content)) {
      isFound = true;
      continue;
    }
    if (/^exif$/i.test(type) && erase(content)) {
      isFound = true;
      view.setUint32(at - 4, crc32(chunk.subarray(4, -4)));
    }
    parts.push(chunk);
  }
  return isFound && [...parts, bytes.subarray(at)];
}

/**
 * Whether a text chunk of a PNG has a position. One that cannot be unpacked may.
 * @param {string} type
 * @param {Bytes} content
 */
async function textHasPosition(type, content) {
  const end = content.indexOf(0);
  const keyword = asText(content.subarray(0, end));
  if (!/^(XML:com\.adobe\.xmp|Raw profile type (exif|xmp|APP1))$/.test(keyword)) return /:GPS/i.test(keyword);
  let start = type === 'zTXt' ? end + 2 : end + 1;
  // Two flags, a language and a translated keyword.
  if (type === 'iTXt') start = content.indexOf(0, content.indexOf(0, end + 3) + 1) + 1;
  let text = content.slice(start);
  if (type === 'zTXt' || (type === 'iTXt' && content[end + 1])) {
    try {
      text = await bytesOf(new Response(new Blob([text]).stream().pipeThrough(new DecompressionStream('deflate'))));
    } catch {
      return true;
    }
  }
  if (keyword.startsWith('XML')) return erase(text);
  // A name, a length, and lines of hexadecimal digits.
  const digits = asText(text).trim().split(/\s+/).slice(2).join('');
  return erase(Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16)));
}

/** @param {Bytes} bytes */
function crc32(bytes) {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  return ~crc >>> 0;
}
