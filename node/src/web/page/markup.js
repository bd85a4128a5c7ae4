// Markup in messages, by the rules of the terminal (node/src/ui/markup.rs).

import { make } from './dom.js';

const PART = /(?<![\p{L}\p{N}])([*_`])(?=\S)(.+?)(?<=\S)\1(?![\p{L}\p{N}])|\[([bi])\](.+?)\[\/\3\]|\[color=([\da-fA-F]{6})\](.+?)\[\/color\]|\[size=(\d\d?)\](.+?)\[\/size\]/su;
const TAGS = { '*': 'b', _: 'i', '`': 'code' };
const LINK = /(https?:\/\/[^\s<>"]+[^\s<>".,;:!?)\]}'])/;
const LONG = 4000;

/** Returns elements and strings. */
export function markup(text) {
  const part = text.length < LONG && PART.exec(text);
  if (!part) return [text];
  const [all, mark, marked, tag, tagged, color, coloured, size, sized] = part;
  const inner = marked ?? tagged ?? coloured ?? sized;
  const style = color ? `color:#${color}` : size ? `font-size:${Math.max(8, Math.min(40, size))}px` : '';
  const element = make(tag ?? TAGS[mark] ?? 'span', { style }, ...(mark === '`' ? [inner] : markup(inner)));
  return [text.slice(0, part.index), element, ...markup(text.slice(part.index + all.length))];
}

/** Does the same, and makes addresses links. */
export function withLinks(text) {
  // The limits keep a hostile message from blocking the page.
  return text.split(LINK).flatMap((part, place) => {
    if (place % 2 && place < 200) return make('a', { href: part, target: '_blank', rel: 'noreferrer noopener' }, part);
    return text.length < LONG ? markup(part) : part;
  });
}

/** Whether a text names this person. */
export const mentions = (text, name) => new RegExp(`(?<![\\p{L}\\p{N}_-])${name}(?![\\p{L}\\p{N}_-])`, 'iu').test(text);
