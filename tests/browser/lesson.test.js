// Tests of `decury lesson`.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { isAccessible, world } from './steps.js';

const DECURY = fileURLToPath(new URL(`../../target/${process.env.PROFILE ?? 'debug'}/decury`, import.meta.url));
const NAMES = ['ann', 'bob', 'cid'];
const [QUESTION, ANSWER, TEA, COFFEE] = ['Is anybody hungry?', 'Yes, me!', 'Tea is ready.', 'Coffee is ready.'];

/** Starts the lesson for one test, with an empty home directory. */
async function start(context) {
  const home = world.path('home');
  mkdirSync(home);
  const program = spawn(DECURY, ['lesson', '--stay'], { cwd: home, env: { HOME: home }, stdio: ['ignore', 'ignore', 'pipe'] });
  context.after(() => program.kill('SIGKILL'));
  await once(program, 'spawn');
  for await (const line of createInterface(program.stderr)) {
    const [, url] = line.match(/^open (http:\/\/127\.0\.0\.1:\S+) in your browser/) ?? [];
    if (url) return { url, program, home };
  }
  throw new Error('the lesson has printed no address');
}

const column = (page, name) => page.getByRole('region', { name });
const logs = (page) => Promise.all(NAMES.map((name) => column(page, name).getByRole('log').locator('.text').allTextContents()));

/** Presses a button, and waits for a text. The page shows a whole state at once, so all else is there too. */
async function press(page, name, text) {
  await page.getByRole('button', { name }).click();
  await page.getByText(text).waitFor();
}

async function write(page, name, text) {
  await page.getByLabel(`Write as ${name}`).fill(text);
  await page.keyboard.press('Enter');
  await column(page, name).getByText(text, { exact: true }).waitFor();
}

test('the lesson shows a late question, two orders, one order, and a partition that ends', async (context) => {
  const page = await world.page(await start(context));
  await column(page, 'cid').getByText('waits for a message from ann').waitFor();
  assert.deepEqual(await logs(page), [[QUESTION, ANSWER], [QUESTION, ANSWER], []]);
  assert.ok(await page.evaluate(() => document.documentElement.scrollHeight <= innerHeight), 'all is above the fold');
  await isAccessible(page);
  await press(page, 'Let the question go', 'This is causal order');
  assert.deepEqual((await logs(page))[2], [QUESTION, ANSWER]);
  await page.getByRole('img', { name: /2 waits at cid.*The links open. Message 1 is shown at cid. Message 2 is shown at cid.$/ }).waitFor();

  await press(page, 'Next', 'step 2 of 4');
  assert.deepEqual(await logs(page), [[TEA], [TEA, COFFEE], [COFFEE]]);
  await press(page, 'Let both messages go', 'Ann sees tea first');
  assert.deepEqual(await logs(page), [[TEA, COFFEE], [TEA, COFFEE], [COFFEE, TEA]]);

  await press(page, 'Next', 'step 3 of 4');
  await column(page, 'ann').getByText(/waits for cid.s proposal/).waitFor();
  assert.deepEqual(await logs(page), [[], [], []]);
  await press(page, 'Let both messages go', 'This is total order');
  const [sequence, ...others] = await logs(page);
  assert.deepEqual([sequence.toSorted(), ...others], [[COFFEE, TEA], sequence, sequence]);

  await press(page, 'Next', 'step 4 of 4');
  assert.deepEqual(await page.locator('.members').allTextContents(), ['group: ann, bob', 'group: ann, bob', 'group: cid']);
  await press(page, 'Mend the links', 'merged into one group');
  assert.deepEqual(await page.locator('.members').allTextContents(), NAMES.map(() => 'group: ann, bob, cid'));
  assert.deepEqual((await logs(page)).map((log) => log.toSorted()), NAMES.map(() => ['Is anybody there?', 'Where is Cid?']));
  await column(page, 'cid').getByText('caught up').waitFor();
  await isAccessible(page);
});

test('on a dark phone, what a student writes stays text, survives a reload, and goes with Replay', async (context) => {
  const page = await world.page(await start(context), { viewport: { width: 375, height: 667 }, colorScheme: 'dark' });
  const texts = ['<b>me too</b>', '!q'];
  await write(page, 'bob', texts[0]);
  await write(page, 'ann', texts[1]);
  await page.reload();
  await column(page, 'cid').locator('.row.waits', { hasText: texts[0] }).waitFor();
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), 'the page fits');
  await isAccessible(page);
  await press(page, 'Let the question go', 'This is causal order');
  assert.deepEqual(await logs(page), NAMES.map(() => [QUESTION, ANSWER, ...texts]));
  await press(page, 'Replay', 'held on the link from ann');
  assert.deepEqual(await logs(page), [[QUESTION, ANSWER], [QUESTION, ANSWER], []]);
});

test('held messages stay away however much is written, and then all arrive', async (context) => {
  const page = await world.page(await start(context));
  for (const [step, writers] of [[1, ['ann']], [2, NAMES], [3, NAMES], [4, NAMES]]) {
    if (step > 1) await press(page, 'Next', `step ${step} of 4`);
    for (let number = 3; number <= 20; number++) await write(page, writers[number % writers.length], `message ${number}`);
    await page.getByRole('status').getByText('no room for more messages').waitFor();
    assert.equal(await column(page, 'cid').locator('.row.node-0:not(.missing)').count(), 0);
    assert.equal(await page.getByText('group: ann, bob, cid').count(), step < 4 ? 3 : 0);
    await page.getByRole('button', { name: /^(Let|Mend) / }).click();
    await page.locator('#release').waitFor({ state: 'hidden' });
    assert.deepEqual((await logs(page)).map((log) => log.length), [20, 20, 20]);
  }
});

test('invalid requests change nothing', async (context) => {
  const page = await world.page(await start(context));
  const writes = [[3, 'no such node'], [0, ' '], [0, 'x'.repeat(201)], [0, 'valid']];
  await page.evaluate((requests) => {
    const socket = new WebSocket(`ws://${location.host}/socket`);
    socket.onopen = () => [location.hash.slice(1), ...requests].forEach((request) => socket.send(request));
  }, [...writes.map(([node, text]) => JSON.stringify({ write: { node, text } })), 'nonsense']);
  await column(page, 'ann').getByText('valid').waitFor();
  assert.deepEqual((await logs(page))[0], [QUESTION, ANSWER, 'valid']);
});

test('the lesson needs its secret, ends with Ctrl-C, and leaves no file', async (context) => {
  const { url, program, home } = await start(context);
  const [page, stranger] = await Promise.all([world.page({ url }), world.page({ url: url.replace(/#.*/, '#wrong') })]);
  await stranger.getByRole('status').getByText('lacks the lesson’s secret').waitFor();
  assert.equal(await stranger.getByRole('region').count(), 0);
  await column(page, 'ann').waitFor();
  program.kill('SIGINT');
  assert.deepEqual(await once(program, 'exit'), [0, null]);
  await page.getByRole('status').getByText('The lesson has ended.').waitFor();
  assert.deepEqual(readdirSync(home), []);
});
