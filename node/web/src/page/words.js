// Text in any script: its direction, where it may be cut, and whether a name has what the user types.

const LETTER = /\p{L}/u;
const RIGHT_TO_LEFT = /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u;
/** A part that is isolated already, such as a name in a list. */
const ISOLATED = /[\u2067\u2068][^\u2069]*\u2069/g;
/** Characters that decide a direction. */
const SAMPLE = 1000;
/** Takes letters for the same that differ only in case, accents or width. */
const ALIKE = new Intl.Collator('en', { sensitivity: 'base' });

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
function boundary(text, index) {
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
  if (!RIGHT_TO_LEFT.test(text.replace(ISOLATED, ''))) return text;
  return `${direction(text) === 'rtl' ? '\u2067' : '\u2068'}${text}\u2069`;
}

/** @param {string} text */
export const capitalised = (text) => text.replace(/^[¿¡]?./u, (start) => start.toUpperCase());

/**
 * Joins the parts that are there into one line.
 * @param {unknown[]} parts
 */
export const listed = (parts) => parts.filter(Boolean).join(' · ');

/** @param {string} text Keyboards differ in their apostrophes. The node takes the same ones for equal. */
const straight = (text) => text.replace(/[‘’ʻʼ]/g, "'");

/**
 * Whether a name begins with what the user has typed. Its spelling may be longer, by the marks on each letter.
 * @type {(name: string, typed: string) => boolean}
 */
export function beginsWith(name, typed) {
  const longest = Math.min(name.length, 4 * typed.length);
  for (let end = 0; end <= longest; end++) {
    if (ALIKE.compare(straight(name.slice(0, end)), straight(typed)) === 0) return true;
  }
  return false;
}

/** @type {(name: string, typed: string) => boolean} */
export const contains = (name, typed) => name.split('').some((_, start) => beginsWith(name.slice(start), typed));
