// The page's icons, as strokes on a grid of 24 units.

import { shape } from './dom.js';

const RING = 'M12 3a9 9 0 1 0 0 18a9 9 0 1 0 0-18';

/** @type {Record<string, string>} */
const PATHS = {
  back: 'M15 5l-7 7l7 7',
  close: 'M6 6l12 12M18 6L6 18',
  search: 'M11 4a7 7 0 1 0 0 14a7 7 0 1 0 0-14M16 16l5 5',
  forward: 'M9 5l7 7l-7 7',
  download: 'M12 4v12M6 11l6 6l6-6M5 20h14',
  emoji: `${RING}M8 14c2 3 6 3 8 0M9 9.5v.5M15 9.5v.5`,
  reply: 'M10 5L4 11l6 6M4 11h9c4 0 7 3 7 8',
  share: 'M14 5l6 6l-6 6M20 11h-9c-4 0-7 3-7 8',
  invite: 'M9 4a4 4 0 1 0 0 8a4 4 0 1 0 0-8M2 21c0-7 14-7 14 0M19 8v6M16 11h6',
  more: 'M12 4a1 1 0 1 0 .01 0M12 11a1 1 0 1 0 .01 0M12 18a1 1 0 1 0 .01 0',
  settings: 'M3 7h9M18 7h3M15 4a3 3 0 1 0 .01 0M3 17h3M12 17h9M9 14a3 3 0 1 0 .01 0',
  file: 'M14 3H6v18h12V7zM14 3v4h4',
  attach: 'M12 5v14M5 12h14',
  send: 'M12 19V5M6 11l6-6l6 6',
  microphone: 'M9 6a3 3 0 0 1 6 0v5a3 3 0 0 1-6 0zM5.5 11a6.5 6.5 0 0 0 13 0M12 17.5V21',
  muted: 'M6 17v-6a6 6 0 0 1 12 0v6M4 17h16M10 20.5h4M4 4l16 16',
  play: 'M8 5v14l11-7z',
  waiting: `${RING}M12 7v5l3 2`,
  sent: 'M5 13l4 4L19 7',
  delivered: 'M1 13l4 4L15 7M12 16l1 1L23 7',
  failed: `${RING}M12 7v6M12 16.5v.5`,
};

/**
 * @param {string} name
 * @returns {SVGElement}
 */
export const icon = (name) => shape('svg', { viewBox: '0 0 24 24', class: 'glyph', 'aria-hidden': 'true' }, shape('path', { d: PATHS[name] }));

/** Draws the icon of each element that names one in `data-icon`. */
export function drawIcons() {
  document.querySelectorAll('[data-icon]').forEach((element) => element.prepend(icon(element.getAttribute('data-icon') ?? '')));
}
