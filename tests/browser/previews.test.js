// The small pictures of videos and large photos.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { attach, host, suitsFingers, visitor } from './phone.js';
import { landscape } from './samples.js';
import { button, changingUpdates, isAccessible, lobby, says, sees, world, write } from './steps.js';
import { leavesOnly, traces } from './traces.js';

const rowOf = (page, name) => page.locator('#log .msg:not(.sending)', { hasText: name });
const previewIn = (row) => row.locator('.preview img');
const sizeOf = (image) => image.evaluate(({ naturalWidth, naturalHeight }) => [naturalWidth, naturalHeight]);
/** The beginning of a canvas's JPEG in base64url. */
const JPEG = '_9j_4AAQSkZJRg';

/** Returns a video of 160 by 90 pixels, which is too large for the page to fetch by itself. */
function video(name, bytes = 8_100_000) {
  const box = Buffer.alloc(bytes, name);
  box.writeUInt32BE(box.length);
  box.write('free', 4);
  return { name, buffer: Buffer.concat([readFileSync(new URL('recordings/upright.mp4', import.meta.url)), box]) };
}

/** Returns a photo of 2,400 by 1,600 pixels, which has more than 8 MB. */
async function noise(page, name) {
  const address = await page.evaluate(() => {
    const canvas = Object.assign(document.createElement('canvas'), { width: 2400, height: 1600 });
    const pixels = new ImageData(canvas.width, canvas.height);
    pixels.data.forEach((_, index) => { pixels.data[index] = index % 4 === 3 ? 255 : 256 * Math.random(); });
    canvas.getContext('2d').putImageData(pixels, 0, 0);
    return canvas.toDataURL('image/jpeg', 1);
  });
  return { name, buffer: Buffer.from(address.split(',')[1], 'base64') };
}

test('a video and a large photo have their pictures while no one has the files, and a small photo has none', async (t) => {
  const { page } = await host(t, '--join', 'lobby');
  const phone = await visitor(page);
  const bob = await world.node('bob', '--join', 'lobby');
  await sees(page, 'ann', 'bob', 'Pia');
  await attach(page, await landscape(page, 'hills.jpg', 1200, 800), await noise(page, 'large.jpg'));
  await write(page, 'between');
  await attach(page, video('film.mp4'));
  await bob.says(/"name":"film.mp4"/);
  assert.deepEqual(await sizeOf(previewIn(rowOf(page, 'film.mp4'))), [90, 160]);
  assert.deepEqual(await sizeOf(previewIn(rowOf(phone, 'film.mp4'))), [90, 160]);
  await suitsFingers(phone);
  await isAccessible(page);

  await page.close();
  const bobs = await world.page(bob, { colorScheme: 'dark', viewport: { width: 1280, height: 1400 } });
  assert.deepEqual(await sizeOf(previewIn(rowOf(bobs, 'film.mp4'))), [90, 160]);
  assert.deepEqual(await sizeOf(previewIn(rowOf(bobs, 'large.jpg'))), [160, 107]);
  assert.equal(await bobs.locator('.preview').count(), 2);
  await button(rowOf(bobs, 'film.mp4'), 'Play 0:06').waitFor();
  await isAccessible(bobs);
});

test('a quote shows the preview, a forwarded file keeps it, and a deletion leaves it nowhere', async () => {
  const [[ann], [anns, bobs]] = await lobby('ann', 'bob');
  await attach(anns, video('film.mp4'));
  await rowOf(bobs, 'film.mp4').locator('.meta').click();
  await button(bobs.locator('.about'), 'Reply').click();
  await write(bobs, 'lovely');
  await previewIn(rowOf(anns, 'lovely').locator('q')).waitFor();

  await rowOf(anns, 'film.mp4').locator('.meta').click();
  await button(anns.locator('.about'), 'Forward').click();
  // This browser can no longer show the video.
  await anns.evaluate(() => Object.defineProperty(HTMLVideoElement.prototype, 'videoWidth', { value: 0 }));
  await button(anns.getByRole('dialog'), 'bob').click();
  await anns.locator('#attached img').waitFor();
  await button(anns, 'Remove film.mp4').click();

  const url = await previewIn(rowOf(bobs, 'film.mp4')).getAttribute('src');
  assert.notDeepEqual(traces(world.path('bob'), JPEG), []);
  const [, id] = await ann.says(/"event":"sent".*"id":"([^"]+)"/);
  ann.types(`!unsend ${id}`);
  await says(bobs, 'This message was deleted.');
  await bobs.locator('.preview').first().waitFor({ state: 'detached' });
  assert.ok(await bobs.evaluate((src) => Object.assign(new Image(), { src }).decode().then(() => false, () => true), url));
  for (const user of ['ann', 'bob']) await leavesOnly(world.path(user), JPEG, []);
});

test('a preview travels once, and only for a row in sight', async () => {
  // Bob has no page yet, so that all stays unread.
  const [, [anns]] = await lobby('ann');
  const bob = await world.node('bob', '--join', 'lobby');
  await sees(anns, 'ann', 'bob');
  await attach(anns, video('early.mp4'));
  await bob.says(/"name":"early.mp4"/);
  for (let line = 0; line < 30; line++) bob.types(`line ${line}`);
  await says(anns, 'line 29');
  await attach(anns, video('late.mp4'));
  await bob.says(/"name":"late.mp4"/);
  const got = [];
  const page = await world.page(bob, { prepare: changingUpdates((update) => got.push(...JSON.stringify(update).match(new RegExp(JPEG, 'g')) ?? [])) });
  // The page opens at the first unread message, once it has the rows.
  await page.locator('#log .new').waitFor();
  await rowOf(page, 'late.mp4').scrollIntoViewIfNeeded();
  await previewIn(rowOf(page, 'late.mp4')).waitFor();
  await button(rowOf(page, 'late.mp4'), 'Play').click();
  await rowOf(page, 'late.mp4').locator('video[src]').waitFor();
  assert.ok(got.length <= 2, `${got.length} previews`);
  await rowOf(page, 'early.mp4').scrollIntoViewIfNeeded();
  await previewIn(rowOf(page, 'early.mp4')).waitFor();
  await write(page, 'back at the end');
  await says(page, 'back at the end');
  assert.equal(got.length, 2);
});

test('a video that gives no picture in time goes without one, and so does one with an absurd picture', async () => {
  const [[, bob], [anns, bobs]] = await lobby('ann', 'bob');
  await anns.evaluate(() => {
    const huge = Object.assign(document.createElement('canvas'), { width: 400, height: 8 }).toDataURL('image/jpeg');
    HTMLCanvasElement.prototype.toDataURL = () => huge;
  });
  await attach(anns, video('absurd.mp4'));
  await anns.evaluate(() => Object.defineProperty(HTMLMediaElement.prototype, 'currentTime', { get: () => 0, set() {} }));
  await attach(anns, video('stuck.mp4'));
  await bob.says(/"name":"stuck.mp4"/);
  for (const name of ['absurd.mp4', 'stuck.mp4']) await button(rowOf(bobs, name), 'Play 0:06').waitFor();
  assert.equal(await bobs.locator('.preview').count(), 0);
});
