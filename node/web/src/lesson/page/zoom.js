// The size of the diagram. It shrinks to show the whole run, as far as its labels stay readable, until someone chooses a size.

import { button } from './dom.js';

const [READABLE, LARGEST, FACTOR] = [0.7, 2, 1.5];

/** @type {number | undefined} */
let chosen;
let current = 1;

export function resetZoom() {
  chosen = undefined;
}

/**
 * Returns the factor by which to enlarge the diagram.
 * @param {number} fitting The one at which the whole run is in sight.
 */
export function zoomFor(fitting) {
  current = Math.max(fitting, chosen ?? READABLE);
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
