// The size of the diagram. It shrinks to show the whole run, as far as its labels stay readable, until someone chooses a size.

import { button } from './dom.js';

const [READABLE, LARGEST, FACTOR] = [0.7, 3, 1.5];

/** @type {number | undefined} */
let chosen;
let [least, current] = [READABLE, 1];

/** @param {boolean} isWhole Whether the diagram must show its whole run, however small that makes it. */
export function resetZoom(isWhole) {
  chosen = undefined;
  least = isWhole ? 0 : READABLE;
}

/**
 * Returns the factor by which to enlarge the diagram.
 * @param {number} fitting The one at which the whole run is in sight.
 */
export function zoomFor(fitting) {
  current = Math.max(fitting, chosen ?? least);
  button('zoom-out').disabled = current <= fitting;
  button('zoom-in').disabled = current >= LARGEST;
  return current;
}

/** @param {() => void} redraw */
export function offerZoom(redraw) {
  const zoomBy = (/** @type {number} */ factor) => {
    chosen = Math.min(current * factor, LARGEST);
    redraw();
  };
  button('zoom-out').addEventListener('click', () => zoomBy(1 / FACTOR));
  button('zoom-in').addEventListener('click', () => zoomBy(FACTOR));
}
