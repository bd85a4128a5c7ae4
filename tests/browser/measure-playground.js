// Measures how soon the playground shows an action in a long run: `PROFILE=release node measure-playground.js`.
// It needs the file of `cargo xtask playground`.

import { tmpdir } from 'node:os';
import { PLAYGROUND_FILE, column, packets, startLesson } from './lesson-steps.js';
import { World, startBrowser } from './world.js';

const [BEFORE, MEASURED] = [200, 40];
const NAMES = ['ann', 'bob', 'cid', 'dee', 'eve'];

/** Runs in the page. Returns the milliseconds from a click on this button until the result is painted. */
async function timed(button) {
  const [hash, began] = [location.hash, performance.now()];
  button.click();
  while (location.hash === hash) await new Promise(requestAnimationFrame);
  await new Promise((resolve) => setTimeout(resolve));
  return performance.now() - began;
}

const browser = await startBrowser();
const world = new World(browser);
const { url, program } = await startLesson(tmpdir());
try {
  const forms = [['decury lesson', url], ['the file', PLAYGROUND_FILE.href]];
  for (const [form, address, members, order] of forms.flatMap((it) => [[...it, 3, 'causal'], [...it, 5, 'total']])) {
    const page = await world.page({ url: `${address}#playground/${members}/${order}` });
    // Chromium ignores changes of the address that come faster than a person acts.
    const time = (button) => button.evaluate(timed).finally(() => page.waitForTimeout(50));
    const times = [];
    let written = 0;
    while (times.length < BEFORE + MEASURED) {
      const author = column(page, NAMES[written % members]);
      if (await packets(page).count() < 4 && written < 30) {
        await author.getByRole('textbox').fill(`message ${++written}`);
        times.push(await time(author.getByRole('button', { name: 'Send' })));
      } else {
        times.push(await time(packets(page).first().getByRole('button', { name: times.length % 4 ? 'Deliver' : 'Duplicate' })));
      }
    }
    const undone = [];
    while (undone.length < MEASURED) undone.push(await time(page.getByRole('button', { name: 'Undo' })));
    for (const [name, all] of [['an action', times.slice(BEFORE)], ['undo', undone]]) {
      const sorted = all.toSorted((a, b) => a - b).map(Math.round);
      console.log(`${form}, ${members} members, ${order}, ${name}: median ${sorted[MEASURED / 2]} ms, at most ${sorted.at(-1)} ms`);
    }
  }
} finally {
  program.kill();
  await world.end();
  await browser.close();
}
