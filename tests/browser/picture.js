// Takes the README's pictures of the page and of the playground, from real nodes: `node picture.js`.

import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { handle, overtake, startLesson } from './lesson-steps.js';
import { landscape } from './samples.js';
import { World, startBrowser } from './world.js';

const TALK = [
  ['ann', 'The mast is down again. Can anyone read this?'],
  ['bob', 'Loud and clear. We are our own internet now'],
  ['bob', 'Cleo, how is it up there?'],
];

const browser = await startBrowser();
const world = new World(browser);
const lesson = await startLesson(tmpdir());
try {
  const nodes = {};
  for (const name of ['ann', 'bob', 'cleo']) {
    nodes[name] = await world.node(name, '--join', 'camp');
    await nodes[name].says(/"event":"joined"/);
    nodes[name].types(`!nick ${name[0].toUpperCase()}${name.slice(1)}`);
  }
  nodes.ann.types('!topic Summer camp');
  const page = await world.page(nodes.ann, { viewport: { width: 920, height: 582 }, deviceScaleFactor: 1.5 });
  await page.locator('header').getByText('Ann, Bob, Cleo').waitFor();
  nodes.bob.types('!p ann Shall I bring the guitar?');
  await page.locator('.count').first().waitFor();
  for (const [name, text] of TALK) {
    nodes[name].types(text);
    await page.locator('#log').getByText(text).waitFor();
  }
  for (const hue of [210, 300]) {
    writeFileSync(world.path(`${hue}.jpg`), (await landscape(page, '', 800, 600, hue)).buffer);
    nodes.cleo.types(`!send #camp ${hue}.jpg`);
  }
  await page.waitForFunction(() => [...document.images].filter((image) => image.naturalWidth).length === 2);
  nodes.ann.types('What a view! Fire at eight?');
  await page.locator('.delivered').nth(1).waitFor();
  nodes.cleo.types('!react bob +1');
  await page.locator('.reactions').waitFor();
  await page.screenshot({ path: fileURLToPath(new URL('../../docs/page.png', import.meta.url)) });

  const playground = await world.page({ url: `${lesson.url}#playground/3/causal` }, { viewport: { width: 1280, height: 700 } });
  await overtake(playground);
  await handle(playground, 'bob → ann message 2');
  await playground.screenshot({ path: fileURLToPath(new URL('../../docs/playground.png', import.meta.url)) });
} finally {
  lesson.program.kill();
  await world.end();
  await browser.close();
}
