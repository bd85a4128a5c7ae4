// Photos, videos and sounds in their bubbles, and the viewer.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { withoutMetadata } from '../../node/web/src/page/photo.js';
import { attach, attachOriginal, proxiedHost, suitsFingers, visitor } from './phone.js';
import { button, changingUpdates, command, isAccessible, lobby, says, sees, world } from './steps.js';

const recording = (name) => ({ name, buffer: readFileSync(new URL(`recordings/${name}`, import.meta.url)) });
const rowOf = (page, name) => page.locator('#log .msg:not(.sending)', { hasText: name });

/** Returns a video that is padded with bytes that the page turns into zeros. By default it is too large for the page to fetch by itself. */
function large(name, bytes = 8_100_000) {
  const box = Buffer.alloc(bytes, name);
  box.writeUInt32BE(box.length);
  box.write('mdat', 4);
  return { name, buffer: Buffer.concat([recording('upright.mp4').buffer, box]) };
}

async function picture(page, name, width, height) {
  const url = await page.evaluate((size) => Object.assign(document.createElement('canvas'), size).toDataURL(), { width, height });
  return { name, buffer: Buffer.from(url.split(',')[1], 'base64') };
}

/** Plays the last half second. */
async function playsAndSeeks(player) {
  const played = await player.evaluate(async (element) => {
    await element.play();
    element.currentTime = 5.5;
    await new Promise((resolve) => element.addEventListener('ended', resolve));
    return element.played.start(element.played.length - 1);
  });
  assert.equal(played, 5.5);
}

test('videos and sounds play for a member and for a visitor behind a proxy without HTTPS', async (t) => {
  const { page } = await proxiedHost(t, '--join', 'lobby');
  const phone = await visitor(page);
  assert.equal(await phone.evaluate(() => isSecureContext), false);
  await attachOriginal(phone, recording('wide.webm'));
  await attach(phone, recording('tone.mp3'));
  await attach(phone, large('first.mp4'));
  await attach(page, large('second.mp4', 8_200_000));
  for (const screen of [page, phone]) {
    for (const name of ['wide.webm', 'tone.mp3']) {
      await rowOf(screen, 'second.mp4').waitFor();
      await rowOf(screen, name).scrollIntoViewIfNeeded();
      await playsAndSeeks(rowOf(screen, name).locator(':is(video, audio)[src^="blob:"]'));
    }
    for (const name of ['first.mp4', 'second.mp4']) {
      const { height } = await rowOf(screen, name).boundingBox();
      await button(rowOf(screen, name), 'Play 0:06').click();
      await playsAndSeeks(rowOf(screen, name).locator('video[src]'));
      assert.equal((await rowOf(screen, name).boundingBox()).height, height);
    }
    // Only one large recording stays in memory.
    await button(rowOf(screen, 'first.mp4'), 'Play').waitFor();
  }
  await suitsFingers(phone);

  // A video that is out of sight has no decoder, and keeps its place.
  await rowOf(page, 'wide.webm').locator('video:not([src])').scrollIntoViewIfNeeded();
  const player = rowOf(page, 'wide.webm').locator('video[src]');
  assert.ok(await player.evaluate((element) => element.currentTime) > 5);
  await player.evaluate((element) => Object.assign(element, { loop: true }).play());
  await command(phone, `!react ${await rowOf(page, 'wide.webm').getAttribute('data-key')} +1`);
  await page.locator('.reactions').waitFor();
  assert.equal(await player.evaluate((element) => element.paused), false);
  await rowOf(page, 'first.mp4').locator('.meta').click();
  const [download] = await Promise.all([page.waitForEvent('download'), button(page, 'Download').click()]);
  const sent = await withoutMetadata(new File([large('first.mp4').buffer], 'first.mp4'));
  assert.ok(readFileSync(await download.path()).equals(Buffer.from(await sent.arrayBuffer())));

  // On a phone, the list hides the conversation.
  await rowOf(phone, 'wide.webm').scrollIntoViewIfNeeded();
  const hidden = await rowOf(phone, 'wide.webm').locator('video[src]').elementHandle();
  await hidden.evaluate((element) => Object.assign(element, { loop: true }).play());
  await phone.locator('#back').click();
  await button(phone, 'Stop').click();
  await phone.waitForFunction((element) => element.paused, hidden);
});

test('a damaged file, an ending that lies and an absurd shape give a plain download', async () => {
  const [[node], [ann]] = await lobby('ann');
  const prepare = changingUpdates(({ items }) => {
    for (const { content } of items.flatMap((diff) => diff.values ?? diff.value ?? [])) {
      if (content.value?.file?.name === 'wide.webm') content.value.file.shape = { width: 1, height: 2 ** 32 - 1, millis: 0 };
    }
  });
  const bob = await world.page(await world.node('bob', '--join', 'lobby'), { prepare });
  await node.says(/"event":"view"/);
  const script = Buffer.from('<svg xmlns="http://www.w3.org/2000/svg" onload="top.hasRun = true"/>');
  const files = [{ name: 'cut.mp4', buffer: recording('upright.mp4').buffer.subarray(0, 999) }, { name: 'lie.mp3', buffer: script }, { name: 'lie.png', buffer: script }, recording('wide.webm')];
  for (const file of files) await (/\.(mp4|webm)$/.test(file.name) ? attachOriginal : attach)(ann, file);
  for (const { name } of files) await button(rowOf(bob, name).and(bob.locator(':not(.photo, .sound)')), 'Download').waitFor();
  assert.equal(await bob.locator('#log :is(video, audio, img)').count(), 0);
  await rowOf(bob, 'cut.mp4').getByText('This browser cannot open it').waitFor();
  assert.equal(await bob.evaluate(() => window.hasRun), undefined);
  await isAccessible(bob);
});

test('a photo has its shape before it arrives, and the viewer zooms, goes on and forwards', async () => {
  const [, [ann]] = await lobby('ann');
  let release;
  const released = new Promise((resolve) => { release = resolve; });
  const prepare = (page) => page.route('**/files/*', (route) => released.then(() => route.continue()));
  const bob = await world.page(await world.node('bob', '--join', 'lobby'), { prepare, hasTouch: true });
  await sees(ann, 'ann', 'bob');
  await attach(ann, await picture(ann, 'upright.png', 600, 800));
  const frame = rowOf(bob, 'upright.png').locator('.frame');
  const before = await frame.boundingBox();
  assert.deepEqual([before.width, before.height], [300, 400]);
  release();
  await bob.waitForFunction(() => document.querySelector('.picture img')?.naturalWidth);
  assert.deepEqual(await frame.boundingBox(), before);

  await attach(ann, await picture(ann, 'long.png', 500, 4000));
  await rowOf(bob, 'long.png').locator('.picture:has(img[src])').click();
  const photo = bob.locator('#stage img');
  await photo.evaluate((image) => image.decode());
  const fitted = (await photo.boundingBox()).width;
  const hasWidth = (width) => bob.waitForFunction((wanted) => Math.abs(document.querySelector('#stage img').getBoundingClientRect().width - wanted) < 3, width);
  await photo.click();
  await hasWidth(500);
  for (const key of ['0', '+']) await bob.keyboard.press(key);
  await hasWidth(1.5 * fitted);
  await bob.mouse.wheel(0, -300);
  await hasWidth(3 * fitted);
  const devTools = await bob.context().newCDPSession(bob);
  for (const [type, ...places] of [['touchStart', 500, 800], ['touchMove', 500, 600], ['touchEnd']]) {
    await devTools.send('Input.dispatchTouchEvent', { type, touchPoints: places.map((x, id) => ({ id, x, y: 400 })) });
  }
  await hasWidth(fitted);
  await isAccessible(bob);

  await button(bob, 'Previous photo').click();
  await button(bob, 'Forward').click();
  await button(bob.getByRole('dialog'), 'ann').click();
  await button(bob, 'Remove upright.png').waitFor();
  await bob.locator('#send').click();
  await command(ann, '!p bob hello');
  await says(ann, 'hello');
  await rowOf(ann, 'upright.png').locator('img[src]').waitFor();
});
