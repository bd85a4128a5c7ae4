// Takes a run out of the page, and brings one in.

import { button, byId, part, say } from './dom.js';
import { toLink } from './link.js';

/** @import { Run, Scene } from './types.js' */

/**
 * @param {string} name
 * @param {string} type
 * @param {string} content
 */
function save(name, type, content) {
  const href = URL.createObjectURL(new Blob([content], { type }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** @param {Run} run */
async function copyLink(run) {
  try {
    await navigator.clipboard.writeText(new URL(toLink(run), location.href).href);
    say(byId('shared'), 'Copied. The link shows this run on any computer on which “decury lesson” is running.');
  } catch {
    say(byId('shared'), 'This browser does not let the page copy. Its address bar has the link.');
  }
}

/**
 * @param {Run} run
 * @param {Scene} scene
 */
export function offerRun(run, scene) {
  say(byId('shared'), '');
  button('copy').onclick = () => copyLink(run);
  button('svg').onclick = () => save('decury.svg', 'image/svg+xml', new XMLSerializer().serializeToString(part(byId('drawing'), 'svg', SVGSVGElement)));
  button('shiviz').onclick = () => save('decury-shiviz.log', 'text/plain', scene.shiviz);
}

// A link names the port of its own computer, which may not be this one's.
button('paste').addEventListener('click', () => {
  const link = prompt('Paste the link to a run:')?.trim();
  if (link) location.hash = link.slice(link.indexOf('#') + 1);
});
