// Tests of the file that `cargo xtask playground` writes, opened from the disk.

import assert from 'node:assert/strict';
import { existsSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { launch } from 'puppeteer-core';
import { PLAYGROUND_FILE, linkTo, startLesson } from './lesson-steps.js';
import { BROWSER, FIREFOX } from './world.js';

const skip = !existsSync(PLAYGROUND_FILE) && 'needs cargo xtask playground';
const message = (from, to, number) => [from, to, 'message', number];
const OVERTAKE = [{ write: [0, '?'] }, { deliver: message(0, 1, 0) }, { write: [1, '!'] }, { deliver: message(1, 2, 1) }];
const CROSS = [{ write: [0, 'Tea?'] }, { write: [1, 'Coffee?'] }, 'finish'];
const SOLUTIONS = [
  OVERTAKE,
  [...OVERTAKE, 'finish'],
  CROSS,
  CROSS,
  [],
  [{ write: [0, 'Hello'] }, { drop: message(0, 2, 0) }, 'finish'],
  [{ write: [0, 'Bye'] }, { deliver: message(0, 1, 0) }, { drop: message(0, 2, 0) }, { crash: 0 }, 'finish'],
];
const FAULTS = [
  { write: [0, '<img src=x onerror=alert(1)> שלום 🙂'] }, { write: [3, 'two'] }, { duplicate: message(0, 2, 0) }, { drop: message(3, 1, 1) },
  'time_out', { cut: 4 }, 'finish', { write: [4, 'alone'] }, { crash: 1 }, 'heal', 'finish', { write: [2, 'last'] }, { deliver: message(2, 0, 3) },
];

/** Opens a run afresh, and returns all that the page says of it. */
async function scene(page, url) {
  await page.goto('about:blank');
  await page.goto(url);
  await page.waitForSelector('#lesson:not([hidden])');
  return page.evaluate(() => ['#status', '#task', '#drawing', '#columns', '#network', '#compare'].map((part) => document.querySelector(part).innerHTML));
}

test('the file has at most 4 MB', { skip }, () => assert.ok(statSync(PLAYGROUND_FILE).size <= 4_000_000));

for (const [browser, executablePath, args] of [['chrome', BROWSER, ['--no-sandbox']], ['firefox', FIREFOX, []]]) {
  test(`in ${browser}, the file needs nothing else, solves each exercise, and shows what decury lesson does`, { skip: skip || (!executablePath && `needs ${browser}`) }, async (t) => {
    const running = await launch({ browser, executablePath, args, timeout: 120_000, defaultViewport: { width: 1280, height: 800 } });
    t.after(() => running.close());
    const [page, file, requests, errors] = [await running.newPage(), PLAYGROUND_FILE.href, [], []];
    page.on('request', (request) => requests.push(request.url()));
    page.on('pageerror', (error) => errors.push(error));

    await scene(page, file);
    await page.click('#release');
    await page.waitForSelector('::-p-text(This is causal order)');
    for (const [index, actions] of SOLUTIONS.entries()) {
      await page.evaluate((hash) => { location.hash = hash; }, linkTo(`exercise/${index + 1}`, actions));
      await page.waitForSelector(`#position::-p-text(exercise ${index + 1} of)`);
      if (!actions.length) await page.type('#guess', '3\n');
      await page.waitForSelector('#verdict.solved');
    }
    assert.equal((await page.$$('#exercises .solved')).length, SOLUTIONS.length);
    for (const [hash, words] of [['#exercise/1/e30', 'damaged'], [`#lesson/1/${'A'.repeat(70_000)}`, 'too long'], [linkTo('lesson/1', [{ crash: 7 }]), 'not running']]) {
      assert.match((await scene(page, file + hash))[0], new RegExp(words));
    }
    assert.deepEqual(requests.filter((url) => !url.startsWith(file) && !/^(data|about):/.test(url)), []);

    const { url, program } = await startLesson(tmpdir());
    t.after(() => program.kill('SIGKILL'));
    for (const hash of [linkTo('lesson/3', ['finish']), ...['causal', 'total', 'safe'].map((order) => linkTo(`playground/5/${order}`, FAULTS))]) {
      const shown = await scene(page, file + hash);
      assert.equal(shown[0], '', hash);
      assert.equal(await page.$('#lesson img'), null);
      assert.deepEqual(shown, await scene(page, url + hash));
    }
    assert.deepEqual(errors, []);
  });
}
