// The choice of an emoji, for a reaction or for the line.

import { make } from './dom.js';
import { closeSheet, field, heading, showSheet } from './sheet.js';

/** @import { Item } from './sheet.js' */

/** @type {[title: string, ranges: number[][]][]} Code points, from the first to the last. Old phones have all of these. */
const KINDS = [
  ['Faces', [[0x1f600, 0x1f637], [0x1f641, 0x1f644], [0x1f910, 0x1f917], [0x1f920, 0x1f925], [0x1f927, 0x1f92f], [0x1f970, 0x1f971], [0x1f973, 0x1f976], [0x1f97a, 0x1f97a]]],
  ['Hands and hearts', [[0x1f446, 0x1f450], [0x1f64b, 0x1f64c], [0x1f64f, 0x1f64f], [0x1f918, 0x1f91f], [0x1f4aa, 0x1f4aa], [0x1f440, 0x1f440], [0x2764, 0x2764], [0x1f493, 0x1f49f]]],
  ['Celebration and play', [[0x1f380, 0x1f38a], [0x1f3ae, 0x1f3c6], [0x26bd, 0x26be], [0x1f525, 0x1f525], [0x2728, 0x2728], [0x2b50, 0x2b50], [0x1f4af, 0x1f4af]]],
  ['Nature', [[0x1f400, 0x1f43c], [0x1f330, 0x1f344], [0x1f308, 0x1f30d], [0x2600, 0x2603], [0x1f319, 0x1f31f]]],
  ['Food', [[0x1f345, 0x1f37b], [0x2615, 0x2615]]],
  ['Travel and signs', [[0x1f680, 0x1f683], [0x1f68c, 0x1f68c], [0x1f695, 0x1f697], [0x1f6b2, 0x1f6b2], [0x26f5, 0x26f5], [0x26fa, 0x26fa], [0x1f3e0, 0x1f3e1], [0x2705, 0x2705], [0x274c, 0x274c], [0x2753, 0x2753], [0x2757, 0x2757]]],
];

/** @param {number[]} range */
function emojiIn([first, last]) {
  const all = Array.from({ length: last - first + 1 }, (_, index) => String.fromCodePoint(first + index));
  // Some are plain symbols unless a selector follows.
  return all.map((emoji) => (/\p{Emoji_Presentation}/u.test(emoji) ? emoji : `${emoji}\ufe0f`));
}

/** @type {(title: string, use: (emoji: string) => unknown) => void} */
export function chooseEmoji(title, use) {
  /** @param {string} emoji */
  const choose = (emoji) => {
    closeSheet();
    use(emoji);
  };
  /** @type {(kind: string, ranges: number[][]) => Item} */
  const grid = (kind, ranges) => [kind, () => make('div', { class: 'emojis' }, ...ranges.flatMap(emojiIn).map((emoji) => make('button', { onclick: () => choose(emoji) }, emoji)))];
  showSheet(title, () => [
    ...KINDS.flatMap(([kind, ranges]) => [heading(kind), grid(kind, ranges)]),
    field('Any emoji', { value: '', placeholder: '🎉' }, choose, 'Use'),
  ]);
}
