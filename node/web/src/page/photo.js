// Removes the metadata from a photo before it leaves the browser.
//
// A position can stand in many places, and cameras keep adding new ones. So nothing here searches for it: each format has
// a list of the parts that show the picture, and all others go. The pixels are copied, and never decoded.

import { Reader, bytesOf, check, isSame, textOf } from './photo-bytes.js';
import { cleanJpeg } from './photo-jpeg.js';
import { cleanPng } from './photo-png.js';

/** @import { Bytes } from './photo-bytes.js' */
/** @typedef {(file: Reader) => Bytes | Promise<Bytes>} Cleaner */

/** Loads the cleaners that a first visit on a thin link need not wait for. */
export const rarerFormats = () => import('./rarer-formats.js');

/** @type {[RegExp, Cleaner][]} How each format begins, and what cleans it. */
const FORMATS = [
  [/^\xff\xd8\xff/, cleanJpeg],
  [/^.PNG\r\n/s, cleanPng],
  [/^GIF8[79]a/, async (file) => (await rarerFormats()).cleanGif(file)],
  [/^RIFF.{4}WEBP/s, async (file) => (await rarerFormats()).cleanWebp(file)],
  [/^.{4}ftyp(hei|hev|mif|msf|avi[fs])/s, async (file) => (await rarerFormats()).cleanHeif(file)],
  [/^.{4}JXL \r\n/s, async (file) => (await rarerFormats()).cleanJxl(file)],
];
/** MP4 and MOV. An old MOV has no `ftyp`, and a text has no size before such a word. */
const MOVIE = /^(?![ -~]{4}).{4}(ftyp|moov|mdat|wide|free|skip)/s;
/** TIFF, raw formats, JPEG 2000 and Photoshop. Their makers' own fields may be needed for the picture, or hold a position. */
const UNCLEANABLE = /^(II[*+U]\0|MM\0[*+]|IIR[OS].\0|MMOR\0|II.{4}HEAPCCDR|FUJIFILMCCD|\0MRM|FOVb|.{4}ftypcrx |.{4}jP {2}\r\n|8BPS\0)/s;
/** WebM and Matroska, AVI, Windows Media, Flash and MPEG. */
const OTHER_VIDEOS = /^(.E\xdf\xa3|RIFF.{4}AVI |0&\xb2u|FLV[^ -~]|\0\0.\xba)/s;
/** A photo and its copy must fit into the memory of a phone. */
const PHOTO_MAX = 256 * 2 ** 20;

/**
 * Returns a photo or a video without its metadata. Any other file, and one with nothing to remove, is returned itself.
 * Throws if it is damaged, or cannot be cleaned with certainty.
 * @param {File} file
 */
export async function withoutMetadata(file) {
  const head = textOf(await bytesOf(file.slice(0, 16)));
  check(!UNCLEANABLE.test(head), 'a format without a list of harmless parts');
  const clean = FORMATS.find(([start]) => start.test(head))?.[1];
  if (!clean && MOVIE.test(head)) return (await rarerFormats()).cleanVideo(file);
  check(clean || !(OTHER_VIDEOS.test(head) || /\.(mp4|m4v|mov|3gp|mts|m2ts|ogv)$/i.test(file.name)), 'another kind of video');
  if (!clean) return file;
  check(file.size <= PHOTO_MAX, 'too large');
  const bytes = await bytesOf(file);
  const cleaned = await clean(new Reader(bytes));
  return isSame(cleaned, bytes) ? file : new File([cleaned], file.name, { type: file.type });
}
