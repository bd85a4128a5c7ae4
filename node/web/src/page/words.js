// Text in any script: its direction, where it may be cut, and where it has a word.

const LETTER = /\p{L}/u;
const RIGHT_TO_LEFT = /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u;
/** Characters that decide a direction. */
const SAMPLE = 1000;
/** Accents, Hebrew and Arabic vowel marks, and invisible characters. */
const OPTIONAL = /(?=[\u0300-\u036f\u0591-\u06ed])\p{M}|\u0640|\p{Default_Ignorable_Code_Point}/gu;
/** @type {Record<string, string>} What people type for the characters that Unicode does not decompose. */
const TYPED = { æ: 'ae', œ: 'oe', ø: 'o', ł: 'l', đ: 'd', ħ: 'h', ς: 'σ', '‘': "'", '’': "'", '“': '"', '”': '"', '„': '"', '‐': '-' };

/**
 * Returns the attribute `dir` for a text. The browser follows the first letter, which misleads it if a Hebrew or Arabic
 * sentence begins with a name or a link.
 * @param {string} text
 * @returns {'auto' | 'rtl'}
 */
export function direction(text) {
  const letters = text.slice(0, SAMPLE).split(/\s+/).flatMap((word) => word.match(LETTER) ?? []);
  const leftward = letters.filter((letter) => RIGHT_TO_LEFT.test(letter)).length;
  return 2 * leftward > letters.length ? 'rtl' : 'auto';
}

/** @param {string} text */
export const isRightToLeft = (text) => direction(text) === 'rtl' || RIGHT_TO_LEFT.test(text.match(LETTER)?.[0] ?? '');

/**
 * Returns the last place up to an index at which a cut parts no letter from its accents, and no emoji.
 * @type {(text: string, index: number) => number}
 */
export function boundary(text, index) {
  if (Intl.Segmenter) return new Intl.Segmenter().segment(text).containing(index)?.index ?? text.length;
  return /[\udc00-\udfff]/.test(text.charAt(index)) ? index - 1 : index;
}

/**
 * Returns the start of a text, with so many UTF-16 units at most.
 * @type {(text: string, length: number) => string}
 */
export const excerpt = (text, length) => (text.length <= length ? text : `${text.slice(0, boundary(text, length))}…`);

/**
 * Keeps a text from changing the direction of the sentence that quotes it.
 * @param {string} text
 * @returns {string}
 */
export function isolated(text) {
  if (!RIGHT_TO_LEFT.test(text)) return text;
  return `${direction(text) === 'rtl' ? '\u2067' : '\u2068'}${text}\u2069`;
}

/** @param {string} text */
export const capitalised = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/**
 * Joins the parts that are there into one line.
 * @param {unknown[]} parts
 */
export const listed = (parts) => parts.filter(Boolean).join(' · ');

/**
 * Returns a text without differences of case, accents and width, as node/model/src/fold.rs does for the search.
 * @param {string} text
 */
export function folded(text) {
  // The way through capitals turns ß into ss.
  const plain = text.normalize('NFKD').toUpperCase().toLowerCase().replace(OPTIONAL, '').normalize('NFC');
  return plain.replace(/[^ -~]/g, (letter) => TYPED[letter] ?? letter);
}

/**
 * Splits a text where it has any of these folded words. The pieces at odd indexes are the hits.
 * @type {(text: string, words: string[]) => string[]}
 */
export function splitAtWords(text, words) {
  // Folding changes lengths, so each letter is folded alone, together with its marks.
  const letters = text.normalize('NFC').match(/.[\p{M}\uff9e\uff9f]*/gsu) ?? [];
  const folds = letters.map(folded);
  const whole = folds.join('');
  const isHit = new Uint8Array(whole.length);
  for (const word of words) {
    for (let at = whole.indexOf(word); at >= 0; at = whole.indexOf(word, at + word.length)) isHit.fill(1, at, at + word.length);
  }
  const pieces = [''];
  let at = 0;
  for (const [index, letter] of letters.entries()) {
    const end = at + folds[index].length;
    const isInHit = pieces.length % 2 === 0;
    if (end > at && isHit.subarray(at, end).includes(1) !== isInHit) pieces.push('');
    pieces[pieces.length - 1] += letter;
    at = end;
  }
  return pieces;
}
