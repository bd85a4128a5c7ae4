// The emoji picker, for a reaction or for the line. It opens at its button.

import { $, make, update } from './dom.js';
import { t } from './language.js';
import { field, heading } from './sheet.js';

/** @import { Item } from './sheet.js' */

export const USUAL = ['❤️', '👍', '👎', '😂', '😮', '😢'];
/** Pixels between the picker and its button, or the window's edge. */
const GAP = 8;

/** @type {HTMLElement} */
const picker = $('#picker');
/** @type {HTMLElement | undefined} The button of the open picker. */
let opener;

/** @type {[title: string, ranges: number[][]][]} Code points, from the first to the last. Old phones have all of these. */
const KINDS = [
  [t('Faces'), [[0x1f600, 0x1f637], [0x1f641, 0x1f644], [0x1f910, 0x1f917], [0x1f920, 0x1f925], [0x1f927, 0x1f92f], [0x1f970, 0x1f971], [0x1f973, 0x1f976], [0x1f97a, 0x1f97a]]],
  [t('Hands and hearts'), [[0x1f446, 0x1f450], [0x1f64b, 0x1f64c], [0x1f64f, 0x1f64f], [0x1f918, 0x1f91f], [0x1f4aa, 0x1f4aa], [0x1f440, 0x1f440], [0x2764, 0x2764], [0x1f493, 0x1f49f]]],
  [t('Celebration and play'), [[0x1f380, 0x1f38a], [0x1f3ae, 0x1f3c6], [0x26bd, 0x26be], [0x1f525, 0x1f525], [0x2728, 0x2728], [0x2b50, 0x2b50], [0x1f4af, 0x1f4af]]],
  [t('Nature'), [[0x1f400, 0x1f43c], [0x1f330, 0x1f344], [0x1f308, 0x1f30d], [0x2600, 0x2603], [0x1f319, 0x1f31f]]],
  [t('Food'), [[0x1f345, 0x1f37b], [0x2615, 0x2615]]],
  [t('Travel and signs'), [[0x1f680, 0x1f683], [0x1f68c, 0x1f68c], [0x1f695, 0x1f697], [0x1f6b2, 0x1f6b2], [0x26f5, 0x26f5], [0x26fa, 0x26fa], [0x1f3e0, 0x1f3e1], [0x2705, 0x2705], [0x274c, 0x274c], [0x2753, 0x2753], [0x2757, 0x2757]]],
];

/** @param {number[]} range */
function emojiIn([first, last]) {
  const all = Array.from({ length: last - first + 1 }, (_, index) => String.fromCodePoint(first + index));
  // Some are plain symbols unless a selector follows.
  return all.map((emoji) => (/\p{Emoji_Presentation}/u.test(emoji) ? emoji : `${emoji}\ufe0f`));
}

/** @type {(button: HTMLElement, use: (emoji: string) => unknown) => void} */
export function chooseEmoji(button, use) {
  if (button === opener) return closePicker();
  /** @param {string} emoji */
  const choose = (emoji) => {
    if (!emoji) return;
    closePicker();
    use(emoji);
  };
  /** @type {(kind: string, all: string[]) => Item} */
  const grid = (kind, all) => [kind, () => make('div', { class: 'emojis' }, ...all.map((emoji) => make('button', { onclick: () => choose(emoji) }, emoji)))];
  closePicker();
  update(picker, [
    grid('Usual', USUAL),
    ...KINDS.flatMap(([kind, ranges]) => [heading(kind), grid(kind, ranges.flatMap(emojiIn).filter((emoji) => !USUAL.includes(emoji)))]),
    field(t('Any emoji'), { value: '', placeholder: '🎉' }, choose, t('Use')),
  ]);
  opener = button;
  picker.hidden = false;
  place(button.getBoundingClientRect());
  $('button', picker).focus();
}

/** @param {DOMRect} button The picker goes above it, or below if there is no room. */
function place(button) {
  const { offsetWidth: width, offsetHeight: height } = picker;
  const above = button.top - GAP - height;
  const centred = button.left + (button.width - width) / 2;
  // The window may shrink, as when a phone shows its keyboard.
  picker.style.top = `clamp(${GAP}px, ${above >= GAP ? above : button.bottom + GAP}px, 100% - ${height + GAP}px)`;
  picker.style.left = `clamp(${GAP}px, ${centred}px, 100% - ${width + GAP}px)`;
}

export function closePicker() {
  opener = undefined;
  picker.hidden = true;
  picker.replaceChildren();
}

/** @param {Event} event */
function closeFromOutside({ target }) {
  if (opener && target instanceof Node && !picker.contains(target) && !opener.contains(target)) closePicker();
}
document.addEventListener('pointerdown', closeFromOutside);
document.addEventListener('focusin', closeFromOutside);
