// The sample photos, and the parts from which tests build more.

import { readFileSync } from 'node:fs';
import { crc32 } from 'node:zlib';

/** @param {string} name */
export const photo = (name) => readFileSync(new URL(`photos/${name}`, import.meta.url));

/** The latitude of the samples, 48° 51′, as text and in Exif of both byte orders. */
const POSITION = ['48,51', Buffer.from('000000300000000100000033', 'hex'), Buffer.from('300000000100000033000000', 'hex')];
/** The parts that hold it compressed or in pieces. */
const WRAPPERS = ['zTXt', 'brob', 'c2pa'];

/** @param {Buffer} bytes */
export const hasPosition = (bytes) => [...POSITION, ...WRAPPERS].some((form) => bytes.includes(form));

/** @type {(...parts: (string | number[] | Uint8Array)[]) => Buffer} A string has one byte for each character. */
export const bytes = (...parts) => Buffer.concat(parts.map((part) => Buffer.from(part, 'latin1')));

/** @param {number} number */
export const uint32 = (number) => bytes([number >>> 24, number >>> 16, number >>> 8, number]);

export const segment = (marker, ...content) => bytes([0xff, marker], uint32(2 + bytes(...content).length).subarray(2), ...content);
export const pngChunk = (type, ...content) => bytes(uint32(bytes(...content).length), type, ...content, uint32(crc32(bytes(type, ...content))));
export const riffChunk = (type, content) => bytes(type, uint32(content.length).reverse(), content, content.length % 2 ? [0] : []);
export const box = (type, ...content) => bytes(uint32(8 + bytes(...content).length), type, ...content);

/** @type {(file: Buffer, at: number, ...parts: Buffer[]) => Buffer} */
export const inserted = (file, at, ...parts) => bytes(file.subarray(0, at), ...parts, file.subarray(at));

/** @type {(jpeg: Buffer, size: number) => Buffer} Repeats a table, which cleaning keeps, until a photo has about this size. */
export function padded(jpeg, size) {
  const at = jpeg.indexOf(bytes([0xff, 0xdb]));
  const table = jpeg.subarray(at + 4, at + 69);
  const filler = segment(0xdb, ...Array(1000).fill(table));
  return inserted(jpeg, at, ...Array(Math.floor(size / filler.length)).fill(filler));
}

/** @type {(file: Buffer, from: string, to: string) => Buffer} */
export const replaced = (file, from, to) => bytes(file.toString('latin1').replace(from, to));

/**
 * Paints hills below a sun, as a file for `attach`.
 * @param {import('playwright-core').Page} page
 */
export async function landscape(page, name, width, height, hue = 200) {
  const address = await page.evaluate(([width, height, hue]) => {
    const canvas = Object.assign(document.createElement('canvas'), { width, height });
    const paint = canvas.getContext('2d');
    const sky = paint.createLinearGradient(0, 0, 0, height);
    sky.addColorStop(0, `hsl(${hue} 60% 55%)`);
    sky.addColorStop(0.7, 'hsl(35 95% 78%)');
    paint.fillStyle = sky;
    paint.fillRect(0, 0, width, height);
    paint.fillStyle = '#fff6d8';
    paint.arc(width * 0.58, height * 0.45, Math.min(width, height) / 10, 0, 7);
    paint.fill();
    for (const ridge of [0, 1, 2]) {
      paint.beginPath();
      paint.moveTo(0, height);
      for (let x = 0; x <= width; x += 4) paint.lineTo(x, height * (0.56 + 0.12 * ridge) + 30 * Math.sin(x / (70 + 30 * ridge) + hue + 2 * ridge));
      paint.lineTo(width, height);
      paint.fillStyle = `hsl(${hue - 20 * ridge} 30% ${48 - 13 * ridge}%)`;
      paint.fill();
    }
    return canvas.toDataURL('image/jpeg');
  }, [width, height, hue]);
  return { name, mimeType: 'image/jpeg', buffer: Buffer.from(address.split(',')[1], 'base64') };
}
