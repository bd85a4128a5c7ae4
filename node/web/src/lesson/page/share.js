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

/** Returns the diagram as a file's content. A message may have characters that XML does not allow. */
function diagramAsSvg() {
  const svg = new XMLSerializer().serializeToString(part(byId('drawing'), 'svg', SVGSVGElement));
  return svg.replace(/[\uFFFE\uFFFF]/g, '\uFFFD');
}

/** @param {Run} run */
async function copyLink(run) {
  try {
    await navigator.clipboard.writeText(new URL(toLink(run), location.href).href);
    say(byId('shared'), 'Copied. If the link does not open on another computer, paste it there under “Open a link”.');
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
  button('svg').onclick = () => save('decury.svg', 'image/svg+xml', diagramAsSvg());
  button('shiviz').onclick = () => save('decury-shiviz.log', 'text/plain', scene.shiviz);
}

// A link names a port or a file of its own computer, which this one may lack.
button('paste').addEventListener('click', () => {
  // A mail may wrap a link, put it in brackets, or end a sentence with it.
  const link = prompt('Paste the link to a run:')?.replace(/\s/g, '').replace(/[>).,]+$/, '');
  if (link) location.hash = link.slice(link.indexOf('#') + 1);
});
