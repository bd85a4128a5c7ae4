// Keeps the properties of XMP that say how to show the picture: its size, its orientation, and how to apply its HDR gain map.

import { join, spend } from './photo-bytes.js';

/** @import { Budget, Bytes } from './photo-bytes.js' */

const STRUCTURE = /^(x:xmpmeta|rdf:(RDF|Description|Seq|li|about))$/;
const PROPERTY = /^((hdrgm|HDRGainMap|apdi):\w+|tiff:(Orientation|[XY]Resolution|ResolutionUnit)|exif:Pixel[XY]Dimension)$/;
const VALUE = /^(|-?[\d./]+(e[+-]?\d+)?|true|false|urn:com:apple:[\w:]+)$/i;
/** The namespaces of those names, and the version of the XMP library. */
const DECLARATION = /^(xmlns:(x|rdf|hdrgm|HDRGainMap|apdi|tiff|exif)|x:xmptk)$/;
const WRAPPER = /^<\?xpacket (begin=["']\ufeff?["'] id=["']W5M0MpCehiHzreSzNTczkc9d["']|end=["'][rw]["'])\?>$/;
/** The only comment that stays, so that the screenshots of a Mac have nothing to remove. */
const SCREENSHOT = '<exif:UserComment>Screenshot</exif:UserComment>';
const TAG_OR_TEXT = new RegExp(`${SCREENSHOT}|<[^<>]*>|[^<]+`, 'g');
const ATTRIBUTE = /\s([\w:]+)=(?:"([^"]*)"|'([^']*)')/g;
const XMP_MAX = 2 ** 20;

/** @param {string} name */
const isHarmless = (name) => STRUCTURE.test(name) || PROPERTY.test(name);

/** @param {string} text */
const withoutSpace = (text) => text.replace(/\s+/g, '');

/**
 * Returns XMP with only its harmless properties. The result is never longer.
 * @param {Bytes} xmp
 * @param {Budget} budget
 */
export function cleanXmp(xmp, budget) {
  const nothing = xmp.subarray(0, 0);
  if (xmp.length > XMP_MAX) return nothing;
  spend(budget, xmp.length / 8);
  const text = new TextDecoder().decode(xmp);
  // Comments and CDATA may contain what looks like tags.
  if (text.includes('<!')) return nothing;
  let kept = '';
  let droppedDepth = 0;
  for (const [token] of text.matchAll(TAG_OR_TEXT)) {
    const [, closing, name] = token.match(/^<(\/?)([^\s/>?]+)/) ?? [];
    const isEmpty = token.endsWith('/>');
    if (!name || token === SCREENSHOT) {
      if (!droppedDepth && (token === SCREENSHOT || WRAPPER.test(token) || VALUE.test(token.trim()))) kept += token.trim();
    } else if (droppedDepth || !isHarmless(name)) {
      if (!isEmpty) droppedDepth += closing ? -1 : 1;
      if (droppedDepth < 0) return nothing;
    } else {
      kept += `<${closing}${name}${harmlessAttributes(token)}${isEmpty ? '/' : ''}>`;
    }
  }
  if (withoutSpace(kept) === withoutSpace(text)) return xmp;
  const cleaned = new TextEncoder().encode(kept);
  // Bytes that were not UTF-8 have grown.
  return cleaned.length <= xmp.length ? cleaned : nothing;
}

/**
 * Cleans the XMP behind a header. Returns nothing if no XMP is left.
 * @type {(headerBytes: number, content: Bytes, budget: Budget) => Bytes | undefined}
 */
export function cleanXmpBehind(headerBytes, content, budget) {
  const xmp = cleanXmp(content.subarray(headerBytes), budget);
  if (xmp.length > 0) return join([content.subarray(0, headerBytes), xmp]);
}

/** @param {string} tag */
function harmlessAttributes(tag) {
  let kept = '';
  for (const [attribute, name, value, valueInApostrophes] of tag.matchAll(ATTRIBUTE)) {
    if (DECLARATION.test(name) || (isHarmless(name) && VALUE.test(value ?? valueInApostrophes))) kept += attribute;
  }
  return kept;
}
