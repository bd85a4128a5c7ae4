// What a photo gives away, and what stays of it after its withdrawal.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { host, suitsFingers, visitor } from './phone.js';
import { button, lobby, sees, world, write } from './steps.js';

/** @typedef {import('playwright-core').Page} Page */

/** @param {string} name */
const photo = (name) => readFileSync(new URL(`photos/${name}`, import.meta.url));
/** The latitude of the photos, 48° 51′: in Exif of both byte orders, in XMP, and in a compressed chunk. */
const POSITION = ['000000300000000100000033', '300000000100000033000000'].map((hex) => Buffer.from(hex, 'hex')).concat(Buffer.from('48,51'), Buffer.from('zTXt'));
/** @param {Buffer} bytes */
const hasPosition = (bytes) => POSITION.some((form) => bytes.includes(form));

/** @type {(page: Page, name: string, buffer: Buffer) => Promise<void>} */
async function attach(page, name, buffer) {
  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), page.locator('#attach').click()]);
  await chooser.setFiles({ name, mimeType: 'application/octet-stream', buffer });
}

/** @type {(node: { says: Function }, number: number) => Promise<Buffer>} */
const offered = async (node, number) => readFileSync(JSON.parse((await node.says(new RegExp(`.*"event":"file".*"number":${number},.*`)))[0]).path);

/**
 * Returns the files in a directory that have a text in their name or content.
 * @type {(directory: string, text: string) => string[]}
 */
const traces = (directory, text) => readdirSync(directory, { recursive: true }).map((name) => join(directory, name))
  .filter((path) => statSync(path).isFile() && (path.includes(text) || readFileSync(path).includes(text)));

test('a photo loses its position and nothing else, unless the sender chooses the original', async () => {
  const [[node], [page]] = await lobby('ann');
  const names = ['tagged.jpg', 'tagged.png', 'packed.png', 'tagged.webp', 'tagged.avif', 'tagged.heic', 'tagged.tif'];
  for (const [index, name] of names.entries()) {
    await attach(page, name, photo(name));
    await page.getByRole('status').getByText(`${name} was sent without its GPS position`).waitFor();
    const sent = await offered(node, index + 1);
    assert.deepEqual([hasPosition(photo(name)), hasPosition(sent), sent.includes('Pinhole')], [true, false, true], name);
    if (/heic|tif/.test(name)) continue;
    const [before, after] = await page.evaluate((both) => Promise.all(both.map(async (bytes) => {
      const image = await createImageBitmap(new Blob([new Uint8Array(bytes)]));
      const canvas = new OffscreenCanvas(image.width, image.height).getContext('2d');
      canvas.drawImage(image, 0, 0);
      return [image.width, ...canvas.getImageData(0, 0, image.width, image.height).data];
    })), [[...photo(name)], [...sent]]);
    assert.deepEqual(after, before, name);
  }
  await button(page, 'Send the original').click();
  assert.deepEqual(await offered(node, names.length + 1), photo('tagged.tif'));
  const archive = Buffer.concat([Buffer.from('PK'), photo('tagged.jpg')]);
  await attach(page, 'all.zip', archive);
  assert.deepEqual(await offered(node, names.length + 2), archive);
});

test('a photo that is cut off anywhere keeps its length', async () => {
  const [, [page]] = await lobby('ann');
  const wrong = await page.evaluate(async (bytes) => {
    const { withoutPosition } = await import('./geotag.js');
    const cut = await Promise.all(bytes.map((_, size) => withoutPosition(new File([new Uint8Array(bytes.slice(0, size))], 'cut'))));
    return cut.findIndex((file, size) => file.size !== size);
  }, [...photo('tagged.jpg').subarray(0, 400)]);
  assert.equal(wrong, -1);
});

test('nothing stays of a withdrawn photo but the copy that someone has saved', async (t) => {
  // The session knows absolute paths, and this one is relative.
  const { page } = await host(t, '--join', 'lobby', '--data', 'ann');
  const phone = await visitor(page);
  const bob = await world.node('bob', '--join', 'lobby');
  await sees(phone, 'ann', 'bob', 'Pia');
  await attach(phone, 'regret.jpg', photo('tagged.jpg'));
  await button(phone, 'Send the original').waitFor();
  await suitsFingers(phone);
  for (const screen of [page, phone]) await screen.waitForFunction(() => document.querySelector('.file img')?.naturalWidth > 0);
  await bob.says(/"state":"offered"/);
  bob.types('!accept');
  await bob.says(/"state":"complete"/);
  assert.equal(traces(world.path('ann'), 'Pinhole').length, 2);
  await write(phone, '!unsend last');
  await Promise.all([bob.says(/"event":"unsent"/), page.getByText('This message was withdrawn.').waitFor()]);
  // No event says when the disk has done its work.
  for (let attempts = 300; ; attempts--) {
    try {
      return assert.deepEqual(traces(world.path(''), 'regret'), [world.path('regret.jpg')]);
    } catch (error) {
      if (!attempts) throw error;
      await sleep(100);
    }
  }
});
