// Text in any script: its direction, and where it may be cut.

const LETTER = /\p{L}/u;
const RIGHT_TO_LEFT = /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u;
/** Characters that decide a direction. */
const SAMPLE = 1000;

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

/**
 * Returns the start of a text, without cutting a letter from its accents or an emoji in two.
 * @param {string} text
 * @param {number} length The number of UTF-16 units at most.
 * @returns {string}
 */
export function excerpt(text, length) {
  if (text.length <= length) return text;
  const end = Intl.Segmenter ? /** @type {Intl.SegmentData} */ (new Intl.Segmenter().segment(text).containing(length)).index : length;
  return `${text.slice(0, end).replace(/[\ud800-\udbff]$/, '')}…`;
}

/**
 * Keeps a text from changing the direction of the sentence that quotes it.
 * @param {string} text
 * @returns {string}
 */
export const isolated = (text) => (RIGHT_TO_LEFT.test(text) ? `\u2068${text}\u2069` : text);

/** @param {string} text */
export const capitalised = (text) => text.charAt(0).toUpperCase() + text.slice(1);
