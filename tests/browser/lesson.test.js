// Tests of `decury lesson`: its steps, its exercises and the playground.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { column, handle, linkTo, logs, overtake, packets, press, settle, shows, startLesson, write } from './lesson-steps.js';
import { isAccessible, world } from './steps.js';

const NAMES = ['ann', 'bob', 'cid'];
const [QUESTION, ANSWER, TEA, COFFEE] = ['Is anybody hungry?', 'Yes, me!', 'Tea is ready.', 'Coffee is ready.'];

/** Starts the lesson for one test, with an empty home directory. */
async function start(context) {
  const home = mkdtempSync(world.path('home'));
  const lesson = await startLesson(home);
  context.after(() => lesson.program.kill('SIGKILL'));
  return { ...lesson, home };
}

async function open(context, hash, options) {
  const page = await world.page({ url: (await start(context)).url + hash }, options);
  await column(page, 'ann').waitFor();
  return page;
}

async function next(page, position) {
  await page.getByRole('button', { name: 'Next' }).click();
  await page.getByText(position).waitFor();
}

const text = (page, selector) => page.locator(selector).allTextContents();

test('the lesson shows a late question, two orders, one order, and a partition that ends', async (context) => {
  const page = await open(context, '');
  await column(page, 'cid').getByText('needs [1, 0, 0], has [0, 0, 0]').waitFor();
  assert.deepEqual(await logs(page), [[QUESTION, ANSWER], [QUESTION, ANSWER], []]);
  await isAccessible(page);
  await page.getByRole('button', { name: 'Let the question go' }).click();
  await page.getByText('This is causal order').waitFor();
  await page.getByRole('img', { name: /cid receives 2\. cid receives 1\. cid delivers 1\. cid delivers 2\.$/ }).waitFor();

  await next(page, 'step 2 of 4');
  await page.getByRole('button', { name: 'Let both messages go' }).click();
  await page.getByText('Ann sees tea first').waitFor();
  assert.deepEqual(await logs(page), [[TEA, COFFEE], [TEA, COFFEE], [COFFEE, TEA]]);

  await next(page, 'step 3 of 4');
  assert.deepEqual(await text(page, '.reason'), ['cid’s proposal', 'ann’s decision', 'cid’s decision', 'ann’s proposal'].map((it) => `waits for ${it}`));
  assert.deepEqual(await text(page, '.counters'), [1, 2, 1].map((it) => `largest proposed ${it}, agreed 0`));
  await page.getByRole('button', { name: 'Let both messages go' }).click();
  await page.getByText('This is total order').waitFor();
  assert.deepEqual(await text(page, '.outcome.safe .sequence'), await text(page, '.outcome.total .sequence'));
  assert.deepEqual(await page.locator('#drawing').getByText(/^picks/).allTextContents(), ['picks 2.cid', 'picks 2.bob']);
  const isWhole = () => page.locator('#drawing').evaluate((frame) => frame.scrollWidth <= frame.clientWidth);
  assert.ok(await isWhole());
  await page.getByRole('button', { name: 'Zoom in' }).click();
  assert.ok(!await isWhole());
  await page.getByRole('button', { name: 'Zoom out' }).click();
  assert.ok(await isWhole());
  const [sequence, ...others] = await logs(page);
  assert.deepEqual([sequence.toSorted(), ...others], [[COFFEE, TEA], sequence, sequence]);

  await next(page, 'step 4 of 4');
  assert.deepEqual(await text(page, '.members'), ['view: ann, bob', 'view: ann, bob', 'view: cid']);
  await page.getByRole('button', { name: 'Mend the links' }).click();
  await page.getByText('merged into one view').waitFor();
  assert.deepEqual(await text(page, '.members'), NAMES.map(() => 'view: ann, bob, cid'));
  assert.deepEqual((await logs(page)).map((log) => log.toSorted()), NAMES.map(() => ['Is anybody there?', 'Where is Cid?']));
  await isAccessible(page);
});

test('each exercise rejects a wrong solution, and accepts a right one', async (context) => {
  const page = await open(context, '#exercise/1');
  const cross = async () => {
    await write(page, 'ann', 'Tea?');
    await write(page, 'bob', 'Coffee?');
    await settle(page);
  };
  const inTurn = async () => {
    for (const name of ['ann', 'bob']) {
      await write(page, name, 'Hello');
      await settle(page);
    }
  };
  const crash = (toCid) => async () => {
    await write(page, 'ann', 'Last words');
    await handle(page, 'ann → bob');
    await handle(page, 'ann → cid', toCid);
    await press(page, 'Crash', column(page, 'ann'));
    await settle(page);
  };
  const guess = (number) => () => page.getByLabel('The counter').fill(number);
  const solutions = [
    [inTurn, () => overtake(page)],
    [inTurn, () => overtake(page).then(() => settle(page))],
    [inTurn, cross],
    [inTurn, cross],
    [guess('2'), guess('3')],
    [inTurn, () => write(page, 'ann', 'Hello').then(() => handle(page, 'ann → cid', 'Drop')).then(() => settle(page))],
    [crash('Deliver'), crash('Drop')],
  ];
  for (const [index, [wrong, right]] of solutions.entries()) {
    if (index > 0) await next(page, `exercise ${index + 1} of 7`);
    for (const [solve, verdict] of [[wrong, /^Not yet\./], [right, /^Solved\./]]) {
      if (await page.getByRole('button', { name: 'Start again' }).isEnabled()) await press(page, 'Start again');
      await solve();
      await page.getByRole('button', { name: 'Check' }).click();
      await page.getByRole('status').getByText(verdict).waitFor();
    }
    assert.equal(await page.getByRole('link', { name: /, solved$/ }).count(), index + 1);
  }
  await page.getByRole('link', { name: 'Exercise 1, solved' }).click();
  await page.getByText('exercise 1 of 7').waitFor();
  await page.reload();
  await page.getByRole('link', { name: 'Exercise 7, solved' }).waitFor();
  await isAccessible(page);
});

test('one schedule shows in four orders, and can be undone, shared and saved', async (context) => {
  const page = await open(context, '');
  await page.getByRole('link', { name: 'Playground' }).click();
  await page.getByRole('heading', { name: 'Playground' }).waitFor();
  await overtake(page);
  assert.deepEqual(await text(page, '.clock'), ['[1, 0, 0]', '[1, 1, 0]', '[0, 0, 0]']);
  await handle(page, 'ann → cid message 1', 'Duplicate');
  await settle(page);
  assert.deepEqual((await logs(page))[2], ['Who is hungry?', 'Me!']);
  assert.deepEqual(await text(page, '.outcome.fifo .violated b'), ['Causal order is violated: ', 'Total order is violated: ']);
  assert.deepEqual(await text(page, '.outcome.fifo .sequence:nth-of-type(3) .marked'), ['2', '1']);
  assert.equal(await page.locator('.outcome:not(.fifo) .violated').count(), 0);

  const whole = await page.locator('#lesson').innerText();
  const other = await open(context, '');
  other.once('dialog', (prompt) => prompt.accept(`<${page.url().replace(/.{60}/g, '$& ')}>.`));
  await other.getByRole('button', { name: 'Open a link' }).click();
  await other.getByRole('heading', { name: 'Playground' }).waitFor();
  assert.equal(await other.locator('#lesson').innerText(), whole);
  await press(page, 'Undo');
  await shows(page, () => page.getByRole('slider').fill('4'));
  await column(page, 'cid').getByText('needs [1, 0, 0], has [0, 0, 0]').waitFor();
  await shows(page, () => page.getByRole('slider').press('End'));
  assert.equal(await page.locator('#lesson').innerText(), whole);

  const saved = async (name) => {
    const [download] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name }).click()]);
    return readFileSync(await download.path(), 'utf8');
  };
  await write(page, 'cid', '\uFFFF<&');
  const svg = await saved('Save as SVG');
  assert.match(svg, /^<svg xmlns="http:\/\/www.w3.org\/2000\/svg".*>ann<\/text>/);
  assert.ok(await page.evaluate((xml) => !new DOMParser().parseFromString(xml, 'image/svg+xml').querySelector('parsererror'), svg));
  const [pattern, , ...events] = (await saved('Save for ShiViz')).trimEnd().split('\n');
  const parsed = events.map((line) => line.match(new RegExp(pattern)).groups);
  assert.deepEqual({ ...parsed[0] }, { host: 'ann', clock: '{"ann":1}', event: 'writes 1: Who is hungry?' });
  for (const name of NAMES) {
    const own = parsed.filter(({ host }) => host === name).map(({ clock }) => JSON.parse(clock)[name]);
    assert.deepEqual(own, own.map((_, index) => index + 1));
  }
});

test('the keyboard alone plays total order among five', async (context) => {
  const page = await open(context, '#playground/5/total');
  await write(page, 'eve', 'Hello');
  while (await page.evaluate(() => document.activeElement.textContent) !== 'Deliver') await page.keyboard.press('Tab');
  while (await packets(page).count()) await shows(page, () => page.keyboard.press('Enter'));
  assert.deepEqual(await logs(page, [...NAMES, 'dee', 'eve']), Array(5).fill(['Hello']));
  assert.equal(await page.evaluate(() => document.activeElement.textContent), 'In flight');
  await write(page, 'ann', 'Again');
  await press(page, 'Cut off', column(page, 'bob'));
  await press(page, 'Heal the network');
  await page.getByRole('button', { name: 'Play' }).press('Enter');
  await column(page, 'bob').getByText('Again').waitFor();
});

test('on a dark phone, texts stay text, and bad links get a clear message', async (context) => {
  const page = await open(context, '#playground/2/fifo', { viewport: { width: 375, height: 667 }, colorScheme: 'dark' });
  const words = '<img src=x onerror=alert(1)> שלום 🙂';
  await write(page, 'bob', words);
  await page.reload();
  await handle(page, 'bob → ann');
  assert.deepEqual(await logs(page, ['ann', 'bob']), [[words], [words]]);
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), 'the page fits');
  await isAccessible(page);
  const good = new URL(page.url());
  const encoded = (actions) => linkTo('playground/2/fifo', actions);
  for (const [hash, message] of [
    [good.hash.slice(0, -5), 'damaged'],
    [`#playground/2/fifo/${'A'.repeat(70_000)}`, 'too long'],
    ['#playground/9/fifo', 'two to five members'],
    [encoded([{ crash: 7 }]), 'not running'],
    [encoded(Array(501).fill('heal')), 'at most 500 actions'],
    ['#<b>', 'damaged'],
  ]) {
    await page.goto(`${good.origin}/${hash}`);
    await page.getByRole('status').getByText(message).waitFor();
  }
  assert.deepEqual(await logs(page, ['ann', 'bob']), [[words], [words]]);
});

test('the lesson ends with Ctrl-C, and leaves no file', async (context) => {
  const { url, program, home } = await start(context);
  const page = await world.page({ url });
  await column(page, 'ann').waitFor();
  program.kill('SIGINT');
  assert.deepEqual(await once(program, 'exit'), [0, null]);
  await page.getByRole('button', { name: 'Let the question go' }).click();
  await page.getByRole('status').getByText('The lesson has ended.').waitFor();
  assert.deepEqual(readdirSync(home), []);
});
