// Shows which exercises are solved. The browser remembers that.

import { byId, element, update } from './dom.js';
import { toLink } from './link.js';

const KEY = 'decury-solved-exercises';

const solved = new Set(recall());

function recall() {
  try {
    return localStorage.getItem(KEY)?.split(',').map(Number) ?? [];
  } catch {
    return [];
  }
}

/** @param {number} exercise */
export function noteSolved(exercise) {
  for (const known of [exercise, ...recall()]) solved.add(known);
  try {
    localStorage.setItem(KEY, [...solved].join(','));
  } catch {
    // Without storage, the marks last as long as the page.
  }
}

/**
 * @param {number} count The number of exercises, or 0 outside of them.
 * @param {number} current
 */
export function showProgress(count, current) {
  const links = Array.from({ length: count }, (_, exercise) => {
    const isSolved = solved.has(exercise);
    const link = element('a', isSolved ? 'solved' : '', `${exercise + 1}${isSolved ? ' ✓' : ''}`);
    link.setAttribute('href', toLink({ task: { exercise }, actions: [] }));
    link.setAttribute('aria-label', `Exercise ${exercise + 1}${isSolved ? ', solved' : ''}`);
    link.setAttribute('aria-current', exercise === current ? 'page' : 'false');
    return link;
  });
  byId('exercises').hidden = !count;
  update(byId('exercises'), links);
}
