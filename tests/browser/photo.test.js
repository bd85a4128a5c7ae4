// What a photo gives away, and what stays of it after its withdrawal.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { attach, chooseFiles, host, suitsFingers, visitor } from './phone.js';
import { hasPosition, photo } from './samples.js';
import { button, command, lobby, sees, world } from './steps.js';
import { leavesOnly, traces } from './traces.js';
import { HERE, recording, withOldIndex } from './videos.js';

/** @typedef {import('playwright-core').Page} Page */

/** @type {(node: { says: Function }, number: number) => Promise<Buffer>} */
const offered = async (node, number) => readFileSync(JSON.parse((await node.says(new RegExp(`.*"event":"file".*"number":${number},.*`)))[0]).path);

/** @type {(page: Page, bytes: Buffer) => Promise<number[]>} The width and the colours, as the browser shows them. */
const pixels = (page, bytes) => page.evaluate(async (base64) => {
  const image = await createImageBitmap(new Blob([Uint8Array.from(atob(base64), (character) => character.charCodeAt(0))]));
  const canvas = new OffscreenCanvas(image.width, image.height).getContext('2d');
  canvas.drawImage(image, 0, 0);
  return [image.width, ...canvas.getImageData(0, 0, image.width, image.height).data];
}, bytes.toString('base64'));

async function attachOriginal(page, name, buffer) {
  await chooseFiles(page, { name, buffer });
  await page.getByLabel('Keep the original').check();
  await button(page, 'Send').click();
  await page.getByLabel('Keep the original').waitFor({ state: 'hidden' });
}

test('a photo loses its metadata and looks the same, unless the sender chooses the original', async () => {
  const [[node], [page]] = await lobby('ann');
  const names = ['tagged.jpg', 'tagged.png', 'packed.png', 'tagged.webp', 'tagged.avif', 'signed.avif', 'signed.gif', 'signed.jpg'];
  for (const [index, name] of names.entries()) {
    await attach(page, { name, buffer: photo(name) });
    const sent = await offered(node, index + 1);
    assert.deepEqual([hasPosition(photo(name)), hasPosition(sent)], [true, false], name);
    assert.deepEqual(await pixels(page, sent), await pixels(page, photo(name)), name);
  }
  await attachOriginal(page, 'signed.jpg', photo('signed.jpg'));
  assert.deepEqual(await offered(node, names.length + 1), photo('signed.jpg'));
});

/** @type {(page: Page, bytes: Buffer) => Promise<unknown[]>} The shape, the duration and one frame, as the browser plays them. */
const played = (page, bytes) => page.evaluate(async (base64) => {
  const video = Object.assign(document.createElement('video'), { muted: true });
  video.src = URL.createObjectURL(new Blob([Uint8Array.from(atob(base64), (character) => character.charCodeAt(0))]));
  await video.play();
  video.pause();
  video.currentTime = 1.3;
  await new Promise((resolve) => video.addEventListener('seeked', resolve));
  // The picture follows the event.
  const shownUs = () => {
    const frame = new VideoFrame(video);
    const { timestamp } = frame;
    frame.close();
    return timestamp;
  };
  while (shownUs() < 0.9e6) await new Promise(requestAnimationFrame);
  const canvas = new OffscreenCanvas(video.videoWidth, video.videoHeight).getContext('2d');
  canvas.drawImage(video, 0, 0);
  return [video.videoWidth, video.videoHeight, video.duration, video.webkitAudioDecodedByteCount > 0, canvas.getImageData(0, 0, 90, 90).data.join()];
}, bytes.toString('base64'));

test('a video loses its position, and keeps its frames, sound and rotation', async () => {
  const [[node], [page]] = await lobby('ann');
  const videos = [['subtitled.mov', recording('subtitled.mov')], ['subtitled.mp4', recording('subtitled.mp4')], ['iphone.mov', withOldIndex()]];
  for (const [index, [name, buffer]] of videos.entries()) {
    await attach(page, { name, buffer });
    const sent = await offered(node, index + 1);
    assert.deepEqual([buffer.includes(HERE), sent.includes(HERE)], [true, false], name);
    const cleaned = await played(page, sent);
    assert.deepEqual([cleaned[0], cleaned[1], cleaned[3]], [160, 90, true], name);
    assert.deepEqual(cleaned, await played(page, buffer), name);
  }
  await attachOriginal(page, 'iphone.mov', withOldIndex());
  assert.deepEqual(await offered(node, videos.length + 1), withOldIndex());
});

test('a screenshot has no original to keep, and a photo that cannot be checked only if the sender chooses so', async () => {
  const [[node], [page]] = await lobby('ann');
  const screenshot = await page.screenshot();
  await chooseFiles(page, { name: 'screenshot.png', buffer: screenshot });
  await page.locator('#attached img').waitFor();
  assert.ok(await page.getByLabel('Keep the original').isHidden());
  await button(page, 'Send').click();
  assert.deepEqual(await offered(node, 1), screenshot);
  await page.locator('#log > :not(.sending) .file img').waitFor();
  await chooseFiles(page, { name: 'tagged.tif', buffer: photo('tagged.tif') });
  await page.getByRole('status').getByText('tagged.tif was not attached: the browser cannot check it for a GPS position.').waitFor();
  node.types('!j boat');
  await button(page, '# boat').click();
  await button(page, 'Attach the original').click();
  await page.getByRole('textbox', { name: 'Message #lobby' }).waitFor();
  await button(page, 'Send').click();
  assert.deepEqual(await offered(node, 2), photo('tagged.tif'));
});

test('nothing stays of a withdrawn photo but the copy that someone has saved', async (t) => {
  // The session knows absolute paths, and this one is relative.
  const { page } = await host(t, '--join', 'lobby', '--data', 'ann');
  const phone = await visitor(page);
  const bob = await world.node('bob', '--join', 'lobby');
  await sees(phone, 'ann', 'bob', 'Pia');
  await attach(phone, { name: 'regret.jpg', buffer: photo('tagged.jpg') });
  await phone.locator('.file img[src]').waitFor();
  await suitsFingers(phone);
  for (const screen of [page, phone]) await screen.waitForFunction(() => document.querySelector('.file img')?.naturalWidth > 0);
  await bob.says(/"state":"offered"/);
  bob.types('!accept');
  await bob.says(/"state":"complete"/);
  assert.equal(traces(world.path('ann'), photo('tagged.jpg').subarray(-32)).length, 2);
  await command(phone, '!unsend last');
  await Promise.all([bob.says(/"event":"unsent"/), page.getByText('This message was deleted.').waitFor()]);
  await leavesOnly(world.path(''), 'regret', [world.path('regret.jpg')]);
});

test('a photo that its sender deletes leaves the viewer, the results of a search and the choice to forward it', async () => {
  const [[ann], [page, bob]] = await lobby('ann', 'bob');
  await attach(bob, { name: 'regret.jpg', buffer: photo('tagged.jpg') });
  await page.locator('#search').fill('regret');
  await page.locator('.picture img[src]').click();
  await page.locator('#viewer[open]').waitFor();
  await command(bob, '!unsend last');
  await page.locator('#viewer[open]').waitFor({ state: 'hidden' });
  await page.getByText('No messages found').waitFor();
  assert.doesNotMatch(await page.locator('body').innerHTML(), /regret\.jpg|blob:/);

  await attach(bob, { name: 'second.jpg', buffer: photo('tagged.jpg') });
  await page.locator('.picture img[src]').click();
  await page.locator('#forward-photo').click();
  await page.getByText('Forward to').waitFor();
  await command(bob, '!unsend last');
  await page.getByText('Forward to').waitFor({ state: 'hidden' });
  await ann.says(/"event":"unsent"/);
});
