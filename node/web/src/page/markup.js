// Shows markup. The node has found the parts of each message, with the parser of the terminal (node/terminal/src/markup.rs).

import { make } from './dom.js';

/** @typedef {[start: number, end: number, styles: string[]]} Part */

/** @type {(content: Node | string, href: string) => HTMLElement} */
const link = (content, href) => make('a', { href, dir: 'ltr', target: '_blank', rel: 'noreferrer noopener' }, content);

/** @type {Record<string, (content: Node | string, value: string, text: string) => HTMLElement>} */
const STYLES = {
  b: (content) => make('b', {}, content),
  i: (content) => make('i', {}, content),
  code: (content) => make('code', { dir: 'ltr' }, content),
  block: (content) => make('code', { class: 'block', dir: 'ltr' }, content),
  language: (content) => make('small', { class: 'language' }, content),
  link: (content, _, text) => link(content, text),
  www: (content, _, text) => link(content, `https://${text}`),
  email: (content, _, text) => make('a', { href: `mailto:${text}`, dir: 'ltr' }, content),
  color: (content, value) => make('span', { class: 'coloured', style: `--given:#${value}` }, content),
  size: (content, value) => make('span', { style: `font-size:${Math.max(8, Math.min(40, Number(value)))}px` }, content),
};

/**
 * Returns the elements and strings of a message.
 * @param {Pick<import('timeline').Message, 'text' | 'parts'>} message
 * @returns {(Node | string)[]}
 */
export function markup({ text, parts }) {
  if (!parts.length) return [text];
  return parts.map(([part, styles]) => {
    const wrap = (content, style) => {
      const [name, value] = style.split('=');
      return STYLES[name](content, value, part);
    };
    return styles.reduceRight(wrap, part);
  });
}

/** Returns a message's text without the delimiters of its markup. */
export const plain = ({ text, parts }) => parts.map(([part]) => part).join('') || text;

/**
 * Does the same for a message in an event.
 * @param {{ text: string, parts?: Part[] }} message
 * @returns {string}
 */
export const plainEvent = ({ text, parts }) => parts?.map(([start, end]) => text.slice(start, end)).join('') ?? text;
