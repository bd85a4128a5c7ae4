// Measures how quick the page stays with 100,000 messages in the history, and while 10,000 a second arrive: `node measure.js`.
// First comes its memory with twenty videos, which needs ffmpeg. The figures depend on the machine, so no test checks them.

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import { World, startBrowser } from './world.js';

const HISTORY = 100_000;
const VIDEOS = 20;
const [BURST_PER_S, BURST_S] = [10_000, 5];

const browser = await startBrowser();
const world = new World(browser);
try {
  const [ann, bob] = [await world.node('ann', '--join', 'lobby'), await world.node('bob', '--join', 'lobby')];
  await ann.says(/"members":\["ann","bob"\]/);
  await playVideos(bob, ann);
  await write(bob, ann, 'old', HISTORY);
  const page = await world.page(ann);
  await page.getByRole('button', { name: 'Latest messages' }).click();
  await page.getByText(`old ${HISTORY}`, { exact: true }).waitFor();
  await page.evaluate(watch);

  await page.locator('#line').pressSequentially('The quick brown fox jumps over the lazy dog. '.repeat(5), { delay: 20 });
  await report(page, `${HISTORY} messages in the history, typing`);

  for (const words of ['old', 'old 777', 'nowhere']) {
    const times = [];
    for (let turn = 0; turn < 21; turn++) times.push(await page.evaluate(search, words));
    times.sort((a, b) => a - b);
    console.log(`  ms for the search "${words}": median ${times[10].toFixed(1)}, longest ${times[20].toFixed(1)}`);
  }
  await page.evaluate(() => { window.figures.frames = []; });

  await page.locator('#log').hover();
  for (let turn = 0; turn < 300; turn++) {
    await page.mouse.wheel(0, -1500);
    await wait(15);
  }
  await report(page, 'scrolling up through the history');

  await page.getByRole('button', { name: 'Latest messages' }).click();
  const burst = write(bob, ann, 'new', BURST_PER_S * BURST_S, BURST_PER_S);
  await page.locator('#line').pressSequentially('Still there? '.repeat(12), { delay: 20 });
  const seconds = await burst;
  const arrived = performance.now();
  await page.getByText(`new ${BURST_PER_S * BURST_S}`, { exact: true }).waitFor();
  const shown = performance.now();
  await report(page, `typing while ${Math.round((BURST_PER_S * BURST_S) / seconds)} messages a second arrive`);
  console.log(`  ms until the page shows the last one: ${Math.round(shown - arrived)}`);
} finally {
  await world.end();
  await browser.close();
}

/** Lets `from` send numbered messages, evenly spread if there is a pace. Returns the seconds until `to` has them all. */
async function write(from, to, word, count, perSecond = Infinity) {
  const began = performance.now();
  for (let sent = 0; sent < count;) {
    const due = Math.min(count, ((performance.now() - began) / 1000) * perSecond || 0, sent + 1000);
    const lines = [];
    while (sent < due) lines.push(`${word} ${++sent}`);
    if (lines.length) await from.types(lines.join('\n'));
    else await wait(5);
  }
  await to.says(new RegExp(`"message".*"${word} ${count}"`), 120_000);
  return (performance.now() - began) / 1000;
}

/** Sends videos in full HD, and plays each. The page fetches the short ones by itself, and every fifth one has 20 MB. */
async function playVideos(from, to) {
  const film = (rate) => {
    const options = `-v error -f lavfi -i testsrc2=s=1920x1080:d=2 -preset ultrafast -b:v ${rate} -maxrate ${rate} -bufsize ${rate}`;
    const format = '-nal-hrd cbr -movflags frag_keyframe -f mp4 -';
    return execFileSync('ffmpeg', `${options} ${format}`.split(' '), { maxBuffer: 1e8 });
  };
  const [short, long] = [film('5M'), film('80M')];
  const sender = await world.page(from);
  for (let n = 1; n <= VIDEOS; n++) {
    // A box that players skip makes each file a different one.
    const box = Buffer.from([0, 0, 0, 9, ...Buffer.from('free'), n]);
    const path = world.path(`film-${n}.mp4`);
    writeFileSync(path, Buffer.concat([n % 5 ? short : long, box]));
    const [chooser] = await Promise.all([sender.waitForEvent('filechooser'), sender.locator('#attach').click()]);
    await chooser.setFiles(path);
    await sender.locator('#attached li').waitFor();
    await sender.locator('#send').click();
    await to.says(new RegExp(`film-${n}.mp4`));
  }
  await sender.close();
  const page = await world.page(to);
  let peak = 0;
  for (let n = 1; n <= VIDEOS; n++) {
    const row = page.locator('#log .msg', { hasText: `film-${n}.mp4` });
    await row.scrollIntoViewIfNeeded();
    if (n % 5 === 0) await row.getByRole('button', { name: 'Play' }).click();
    await row.locator('video[src]').evaluate((video) => video.play());
    await wait(1000);
    peak = Math.max(peak, await memory());
  }
  console.log(`playing ${VIDEOS} videos:\n  MB of memory at most: ${peak}`);
  await page.close();
}

/** Runs in the page: notes how long each key takes until the page is laid out again, and each frame. */
function watch() {
  window.figures = { keys: [], frames: [] };
  const line = document.querySelector('#line');
  let pressed;
  line.addEventListener('keydown', ({ timeStamp }) => { pressed = timeStamp; });
  line.addEventListener('input', () => {
    line.getBoundingClientRect();
    window.figures.keys.push(performance.now() - pressed);
  });
  let last = performance.now();
  const next = (now) => {
    window.figures.frames.push(now - last);
    last = now;
    requestAnimationFrame(next);
  };
  requestAnimationFrame(next);
}

/** Runs in the page: returns the time from a change of the search until its results are laid out. */
async function search(words) {
  const input = document.querySelector('#search');
  const list = document.querySelector('#found');
  const type = (text) => Object.assign(input, { value: text }).dispatchEvent(new Event('input'));
  const began = performance.now();
  type(words);
  await new Promise((resolve) => new MutationObserver(() => !list.ariaBusy && resolve()).observe(list, { attributes: true }));
  list.getBoundingClientRect();
  const taken = performance.now() - began;
  type('');
  return taken;
}

async function report(page, what) {
  const { keys, frames } = await page.evaluate(() => {
    const { figures } = window;
    window.figures = { keys: [], frames: [] };
    return figures;
  });
  const summary = (all) => {
    const at = (part) => all.toSorted((a, b) => a - b)[Math.floor(part * (all.length - 1))]?.toFixed(1);
    return `median ${at(0.5)}, 99 % ${at(0.99)}, longest ${at(1)}`;
  };
  console.log(`${what}:`);
  if (keys.length) console.log(`  ms for a key: ${summary(keys)}`);
  console.log(`  ms for a frame: ${summary(frames)}`);
  console.log(`  MB of memory: ${await memory()}`);
}

/** Returns the memory that the page's process has for itself. */
async function memory() {
  const session = await browser.newBrowserCDPSession();
  const { processInfo } = await session.send('SystemInfo.getProcessInfo');
  const own = processInfo.filter(({ type }) => type === 'renderer').map(({ id }) => {
    const kilobytes = readFileSync(`/proc/${id}/smaps_rollup`, 'utf8').matchAll(/^Private_\w+: +(\d+)/gm);
    return [...kilobytes].reduce((sum, [, size]) => sum + Number(size), 0) / 1000;
  });
  return Math.round(Math.max(...own));
}
