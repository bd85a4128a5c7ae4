// Takes the README's picture of the page, from real nodes: `node picture.js`.

import { fileURLToPath } from 'node:url';
import { World, startBrowser } from './world.js';

const TALK = [
  ['ann', 'The mast is down again. Can anyone read this?'],
  ['bob', 'Loud and clear. We are our own internet now'],
  ['cleo', 'Fire at eight. Who has the *marshmallows*?'],
  ['ann', 'I do! Bob, bring the guitar'],
  ['bob', 'Only if Cleo sings'],
];

const browser = await startBrowser();
const world = new World(browser);
try {
  const nodes = {};
  for (const name of ['ann', 'bob', 'cleo']) {
    nodes[name] = await world.node(name, '--join', 'camp');
    await nodes[name].says(/"event":"joined"/);
  }
  const page = await world.page(nodes.ann, { viewport: { width: 860, height: 560 }, deviceScaleFactor: 1.5 });
  await page.locator('header').getByText('ann, bob, cleo').waitFor();
  for (const [name, text] of TALK) {
    nodes[name].types(text);
    await page.locator('#log').getByText(text.replaceAll('*', '')).waitFor();
  }
  await page.screenshot({ path: fileURLToPath(new URL('../../docs/page.png', import.meta.url)) });
} finally {
  await world.end();
  await browser.close();
}
