// The page's language: its texts, lists and amounts.
//
// The node serves each script with the translation in place of the literal that follows `t(` or `tn(`. So a text must be one
// literal in single quotes, and a whole sentence: other languages have another order of words.

import { isolated } from './words.js';

export const { lang: language } = document.documentElement;
/** The languages that the node has. */
export const LANGUAGES = document.documentElement.dataset.languages?.split(' ') ?? [];

const rules = new Intl.PluralRules(language);
const used = new Set(Array.from({ length: 201 }, (_, count) => rules.select(count)));
/** The plural forms in the order of a gettext file, which has none for fractions or millions. */
const FORMS = ['zero', 'one', 'two', 'few', 'many', 'other'].filter((form) => used.has(/** @type {Intl.LDMLPluralRule} */ (form)));

const UNITS = ['byte', 'kilobyte', 'megabyte', 'gigabyte', 'terabyte'].map((unit, power) => new Intl.NumberFormat(language, {
  style: 'unit',
  unit,
  unitDisplay: power ? 'short' : 'long',
  minimumFractionDigits: power ? 1 : 0,
  maximumFractionDigits: power ? 1 : 0,
}));

/**
 * Fills in the fields of a text, so that no value changes its direction.
 * @type {(text: string, values?: Record<string, string | number>) => string}
 */
const fill = (text, values = {}) => text.replace(/\{(\w+)\}/g, (_, name) => isolated(`${values[name]}`));
export const t = fill;

/**
 * Does the same for a text that depends on `{count}`.
 * @type {(forms: string[], count: number, values?: Record<string, string | number>) => string}
 */
export function tn(forms, count, values) {
  // A text that has no translation yet has the two forms of English.
  const place = forms.length === FORMS.length ? FORMS.indexOf(rules.select(count)) : Number(count !== 1);
  return fill(forms[place], { count, ...values });
}

/**
 * Joins names. The narrow style has no "and" in English.
 * @type {(names: string[], style?: Intl.ListFormatStyle) => string}
 */
export const joined = (names, style = 'narrow') => new Intl.ListFormat(language, { style }).format(names);

/** @param {string} clause Ends it with the language's full stop. */
export const sentence = (clause) => clause + t('.');

/** @param {unknown[]} all Joins the sentences that are there. Chinese has no space after its full stop. */
export const sentences = (...all) => all.filter(Boolean).join(' ').replaceAll('。 ', '。');

/** @param {number} bytes */
export function size(bytes) {
  let power = 0;
  // 999,950 bytes round to a megabyte.
  while (power < UNITS.length - 1 && bytes / 1000 ** power >= 999.95) power++;
  return UNITS[power].format(bytes / 1000 ** power);
}

/** @param {string} tag Loads the page in this language, or in the browser's if it is empty. The loader remembers the choice. */
export function chooseLanguage(tag) {
  const address = new URL(location.href);
  address.searchParams.set('lang', tag);
  location.replace(address);
}

/** Returns the language that the user has chosen instead of the browser's, or an empty text. */
export const chosenLanguage = () => (new URLSearchParams(location.search).get('lang') ? language : '');
