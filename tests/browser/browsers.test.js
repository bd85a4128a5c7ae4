// Tests of other browsers than today's Chromium.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { launch } from 'puppeteer-core';
import { PHONE, attach } from './phone.js';
import { button, says, sees, world, write } from './steps.js';
import { withOldIndex } from './videos.js';
import { FIREFOX } from './world.js';

const MICROPHONE = { 'media.navigator.streams.fake': true, 'media.navigator.permission.disabled': true };

test('Firefox shows the conversation, writes, sends a photo, and each browser plays what the other has made', { skip: !FIREFOX && 'needs Firefox' }, async (t) => {
  const [ann, bob] = await Promise.all(['ann', 'bob'].map((name) => world.node(name, '--join', 'lobby')));
  const browser = await launch({ browser: 'firefox', executablePath: FIREFOX, timeout: 120_000, defaultViewport: { width: 1000, height: 700 }, extraPrefsFirefox: MICROPHONE });
  t.after(() => browser.close());
  const page = await browser.newPage();
  const errors = [];
  page.on('pageerror', (error) => errors.push(error));
  const heightOf = (selector) => page.$eval(selector, (element) => element.offsetHeight);
  await page.goto(ann.url);
  await page.waitForSelector('header ::-p-text(ann, bob)');
  bob.types('hello, *fox*');
  await page.waitForSelector('#log b::-p-text(fox)');
  assert.ok(await heightOf('#log') > 500);
  await page.type('#line', 'words that wrap '.repeat(7));
  assert.ok(await heightOf('#line') > 44);
  await page.keyboard.press('Enter');
  await bob.says(/"message".*words that wrap/);
  await page.waitForSelector('.mark .delivered');
  await page.evaluate((bytes) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([new Uint8Array(bytes)], 'photo.jpg'));
    document.dispatchEvent(new DragEvent('drop', { dataTransfer }));
  }, [...readFileSync(new URL('photos/tagged.jpg', import.meta.url))]);
  await page.click('#send');
  await bob.says(/"name":"photo.jpg"/);
  await page.waitForSelector('.file img[src]');
  await page.$eval('.file img', (image) => image.decode());

  const bobs = await world.page(bob);
  await bobs.getByRole('button', { name: 'Record a voice message' }).click();
  await bobs.getByRole('timer').getByText('0:01').waitFor();
  await bobs.locator('#send-voice').click();
  await page.waitForSelector('.sound audio[src]');
  const seconds = await page.$eval('.sound audio', async ({ src }) => {
    // This computer may have no loudspeaker.
    const player = Object.assign(new Audio(src), { muted: true });
    await player.play();
    await new Promise((resolve) => player.addEventListener('ended', resolve));
    return player.duration;
  });
  assert.ok(seconds > 0.5 && seconds < 30, `${seconds} s`);

  await page.click('#record');
  await page.waitForSelector('[role=timer]::-p-text(0:02)');
  await page.click('#send-voice');
  await bobs.locator('.sound:not(.own) audio[src]').evaluate(async (player) => {
    await player.play();
    await new Promise((resolve, reject) => Object.assign(player, { onended: resolve, onerror: () => reject(player.error.message) }));
  });

  await attach(bobs, { name: 'turned.mp4', buffer: withOldIndex() });
  await page.waitForSelector('video[src]');
  const shown = await page.$eval('video[src]', async (video) => {
    video.muted = true;
    await video.play();
    return [video.videoWidth, video.videoHeight, Math.round(video.duration)];
  });
  assert.deepEqual(shown, [160, 90, 6]);
  assert.deepEqual(errors, []);
});

test('the page works without what iOS 15.0 lacks', async () => {
  const prepare = (page) => page.addInitScript(() => {
    for (const name of ['showModal', 'close', 'open']) delete HTMLDialogElement.prototype[name];
    for (const name of ['Notification', 'DecompressionStream']) delete window[name];
    delete HTMLFormElement.prototype.requestSubmit;
  });
  const phone = await world.page(await world.node('ann'), { ...PHONE, prepare });
  await button(phone, 'New group').tap();
  await phone.keyboard.type('camp\n');
  await sees(phone, 'ann');
  await button(phone, 'Details').tap();
  await phone.getByText('1 online').waitFor();
  await phone.goBack();
  await write(phone, 'hello');
  await says(phone, 'hello');
  assert.deepEqual(phone.errors, []);
});

test('an older browser gets a sentence', async () => {
  const node = await world.node('ann');
  const prepare = (page) => page.addInitScript(() => { CSS.supports = (property) => property !== 'aspect-ratio'; });
  for (const old of [{ prepare }, { userAgent: 'Mozilla/5.0 (X11; Linux x86_64; rv:102.0) Gecko/20100101 Firefox/102.0' }]) {
    const page = await world.page(node, old);
    await page.getByText('This browser is too old for Decury').waitFor();
    assert.ok(await page.locator('main').isHidden());
  }
});
