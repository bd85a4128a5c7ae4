// Keeps the boxes and items of a HEIF or AVIF that show the picture.
//
// Items are found by their offsets in the file, so nothing may move. The result begins as zeros, and what is harmless is
// copied to its old place.

import { readBoxes } from './photo-boxes.js';
import { check, startsWith } from './photo-bytes.js';
import { cleanExif } from './photo-exif.js';
import { cleanXmp } from './photo-xmp.js';

/** @import { Box } from './photo-boxes.js' */
/** @import { Bytes, Reader } from './photo-bytes.js' */
/** @typedef {{ id: number, start: number, end: number }} Extent A run of an item's bytes. */

const HARMLESS_IN_META = /hdlr|dinf|pitm|iloc|iinf|iref|grpl/;
/** The codec, the size, the orientation, the colours, and the layers. */
const HARMLESS_PROPERTY = /(av1|hvc|avc|lhv|aux)C|ispe|pasp|clap|irot|imir|rloc|pixi|colr|clli|mdcv|cclv|amve|reve|ndwt|a1op|a1lx|lsel|oinf|tols/;
/** Coded images, and those that are computed from others. */
const PICTURE_ITEM = /av01|hvc1|avc1|lhv1|grid|iden|iovl|tmap|sato/;
const FREE = new TextEncoder().encode('free');
const SPACE = 0x20;

/** @param {Reader} file */
export function cleanHeif(file) {
  const top = readBoxes(file);
  // The tracks of a sequence may hold anything, such as the route of the camera.
  check(!top.some(({ type }) => type === 'moov'), 'a sequence of images');
  const meta = only(top, 'meta').content;
  readVersion(meta);
  const inMeta = readBoxes(meta);
  const inProperties = readBoxes(only(inMeta, 'iprp').content);
  const properties = readBoxes(only(inProperties, 'ipco').content);
  for (const number of inProperties.filter(({ type }) => type === 'ipma').flatMap(readEssentialProperties)) {
    check(HARMLESS_PROPERTY.test(properties[number - 1]?.type), 'an unknown property that the picture needs');
  }

  const cleaned = new Uint8Array(file.end);
  /** @type {(boxes: Box[], whole: RegExp, opened?: RegExp) => void} Of an `opened` box, only the header is copied here. */
  const copy = (boxes, whole, opened) => {
    for (const { type, start, contentStart, end } of boxes) {
      cleaned.set(file.bytes.subarray(start, whole.test(type) ? end : contentStart), start);
      if (!whole.test(type) && !opened?.test(type)) cleaned.set(FREE, start + 4);
    }
  };
  copy(top, /ftyp/, /meta|mdat/);
  copy(inMeta, HARMLESS_IN_META, /iprp|idat/);
  copy(inProperties, /ipma/, /ipco/);
  copy(properties, HARMLESS_PROPERTY);
  copyItems(file, cleaned, top, inMeta);
  // The video of a motion photo comes last, and need not be sent as megabytes of zeros.
  return cleaned.subarray(0, top.filter(({ type }) => /meta|mdat/.test(type)).pop()?.end);
}

/** @type {(file: Reader, cleaned: Bytes, top: Box[], inMeta: Box[]) => void} */
function copyItems({ bytes, budget }, cleaned, top, inMeta) {
  const types = readItemTypes(only(inMeta, 'iinf'));
  /** @param {number} id */
  const isPicture = (id) => PICTURE_ITEM.test(types.get(id) ?? '');
  const primary = only(inMeta, 'pitm').content;
  check(isPicture(primary.number(readVersion(primary) ? 4 : 2)), 'an unknown kind of picture');
  const inline = inMeta.find(({ type }) => type === 'idat');
  // Both lists are sorted, so that one pass finds the box of each extent.
  const stores = top.filter(({ type }) => type === 'mdat').concat(inline ?? []).sort((one, other) => other.start - one.start);
  const extents = readExtents(only(inMeta, 'iloc'), inline).sort((one, other) => one.start - other.start);
  let previous = { id: -1, start: 0, end: 0 };
  for (const extent of extents) {
    const { id, start, end } = extent;
    // Equal tiles may share their bytes. Any other overlap could make metadata pass for pixels.
    if (start === previous.start && end === previous.end && isPicture(id) && isPicture(previous.id)) continue;
    check(start >= previous.end, 'items that overlap');
    previous = extent;
    while (stores.length > 0 && stores[stores.length - 1].end <= start) stores.pop();
    const store = stores[stores.length - 1];
    const isStored = store && store.contentStart <= start && end <= store.end;
    const content = bytes.subarray(start, end);
    const type = types.get(id);
    check(isStored || !isPicture(id), 'pixels outside of their box');
    check(isPicture(id) || /Exif|XMP|mime|uri /.test(type ?? ''), 'an unknown item');
    if (!isStored) continue;
    if (isPicture(id)) cleaned.set(content, start);
    if (type === 'Exif') cleaned.set(cleanExif(content, budget), start);
    if (type === 'XMP') cleaned.fill(SPACE, start, end).set(cleanXmp(content, budget), start);
  }
}

/** @type {(boxes: Box[], type: string) => Box} */
function only(boxes, type) {
  const found = boxes.filter((box) => box.type === type);
  check(found.length === 1, `not exactly one ${type} box`);
  return found[0];
}

/**
 * Reads the version at the start of a box, which decides the size of its numbers, and skips the flags.
 * @param {Reader} content
 */
const readVersion = (content) => content.take(4)[0];

/**
 * Returns the numbers of the properties without which a viewer must refuse an image. They count from 1.
 * @param {Box} ipma
 */
function readEssentialProperties({ content }) {
  const [version, , , flags] = content.take(4);
  const [size, essential] = flags & 1 ? [2, 0x8000] : [1, 0x80];
  const numbers = [];
  for (let items = content.number(4); items > 0; items--) {
    content.take(version ? 4 : 2);
    for (let count = content.number(1); count > 0; count--) {
      const entry = content.number(size);
      if (entry > essential) numbers.push(entry - essential);
    }
  }
  return numbers;
}

/**
 * Returns the type of each item, by its number.
 * @type {(iinf: Box) => Map<number, string>}
 */
function readItemTypes({ content }) {
  content.take(readVersion(content) ? 4 : 2);
  const types = new Map();
  for (const { type: boxType, content: entry } of readBoxes(content)) {
    const version = readVersion(entry);
    check(boxType === 'infe' && version >= 2, 'an item without a type');
    const id = entry.number(version === 2 ? 2 : 4);
    entry.take(2);
    const type = entry.text(4);
    const names = entry.take(entry.left);
    const isXmp = type === 'mime' && startsWith(names.subarray(names.indexOf(0) + 1), 'application/rdf+xml');
    check(!types.has(id), 'two items with one number');
    types.set(id, isXmp ? 'XMP' : type);
  }
  return types;
}

/** @type {(iloc: Box, inline?: Box) => Extent[]} */
function readExtents({ content }, inline) {
  const version = readVersion(content);
  const [offsetSize, lengthSize, baseSize, indexSize] = [...content.take(2)].flatMap((byte) => [byte >> 4, byte & 15]);
  const idSize = version < 2 ? 2 : 4;
  const extents = [];
  for (let items = content.number(idSize); items > 0; items--) {
    const id = content.number(idSize);
    const method = version ? content.number(2) : 0;
    // Offsets count from the start of the file, or from that of the inline data.
    const origin = [0, inline?.contentStart][method];
    const otherFile = content.number(2);
    check(origin !== undefined && !otherFile, 'an item that is stored elsewhere');
    const base = origin + content.number(baseSize);
    for (let count = content.number(2); count > 0; count--) {
      if (version) content.take(indexSize);
      const start = base + content.number(offsetSize);
      const length = content.number(lengthSize);
      check(length > 0, 'an item without a length');
      extents.push({ id, start, end: start + length });
    }
  }
  return extents;
}
