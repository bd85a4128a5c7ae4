// What people expect from other messengers.

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { PHONE, attachOriginal, suitsFingers } from './phone.js';
import { bytes, inserted, landscape, pngChunk, riffChunk, segment, uint32 } from './samples.js';
import { button, command, isAccessible, lobby, says, world, write } from './steps.js';

const rowOf = (page, text) => page.locator('#log .msg:not(.sending)', { hasText: text });
const entryOf = (page, chat) => page.locator(`[data-chat="${chat}"]`);

/** Returns Ann's and Bob's nodes, after Bob has written so many lines that Ann has not seen. */
async function withUnread(count) {
  const [ann, bob] = await Promise.all(['ann', 'bob'].map((name) => world.node(name, '--join', 'lobby')));
  await bob.says(/"members":\["(ann","bob|bob","ann)"\]/);
  for (let line = 1; line <= count; line++) bob.types(`line ${line}`);
  await ann.says(new RegExp(`"line ${count}"`));
  return [ann, bob];
}

const SKIPS = { 'a jump to the end': (page) => button(page, 'Latest messages').click(), 'an answer': (page) => write(page, 'I am back') };
for (const [name, skip] of Object.entries(SKIPS)) {
  test(`${name} marks all as read for good, and a script's line reads nothing`, async () => {
    const [ann] = await withUnread(150);
    ann.types('from a script');
    const page = await world.page(ann);
    await says(page, 'line 1');
    // What the store has not shown yet would come after the skip, and rightly be unread.
    await entryOf(page, '#lobby').locator('[data-latest*="from a script"]').waitFor();
    await entryOf(page, '#lobby').locator('.count').waitFor();
    await skip(page);
    await entryOf(page, '#lobby').locator('.count').waitFor({ state: 'detached' });
    ann.types('!q');
    await ann.says(/"event":"bye"/);
    await ann.kill();
    const phone = await world.page(await world.node('ann'), PHONE);
    await entryOf(phone, '#lobby').waitFor();
    assert.equal(await entryOf(phone, '#lobby').locator('.count').count(), 0);
  });
}

test('a reaction or a new name leaves a video and a selection where they are', async () => {
  const [[, bob], [anns, bobs]] = await lobby('ann', 'bob');
  await attachOriginal(bobs, { name: 'wide.webm', buffer: readFileSync(new URL('recordings/wide.webm', import.meta.url)) });
  await anns.locator('video[src]').waitFor();
  await write(bobs, 'some words');
  await says(anns, 'some words');
  await anns.locator('video').evaluate((video) => video.requestFullscreen());
  await rowOf(anns, 'some words').locator('.text').evaluate((text) => getSelection().selectAllChildren(text));
  for (const key of await anns.locator('.msg').evaluateAll((rows) => rows.map((row) => row.dataset.key))) bob.types(`!react ${key} 👍`);
  bob.types('!nick Robert');
  await anns.locator('.name', { hasText: 'Robert' }).waitFor({ state: 'attached' });
  await anns.locator('.reactions').nth(1).waitFor({ state: 'attached' });
  assert.equal(await anns.evaluate(() => document.fullscreenElement?.tagName), 'VIDEO');
  assert.equal(await anns.evaluate(() => `${getSelection().getRangeAt(0)}`), 'some words');
});

test('addresses are links, up to three emoji are large, and members have different colours', async () => {
  const [[, ...others], [page]] = await lobby('ann', 'bob', 'cid', 'dan');
  const lines = ['see www.example.org, or write to bob@example.org.', '👍🏽', '🇩🇪 ❤️ 👨‍👩‍👧', '😀😀😀😀', '© 1', '😀!'];
  for (const [index, line] of lines.entries()) {
    others[index % 3].types(line);
    await says(page, line);
  }
  const targets = await page.locator('#log a').evaluateAll((links) => links.map(({ href }) => href));
  assert.deepEqual(targets, ['https://www.example.org/', 'mailto:bob@example.org']);
  const sizes = await page.locator('#log .text').evaluateAll((texts) => texts.map((text) => parseFloat(getComputedStyle(text).fontSize)));
  assert.deepEqual(sizes, [16, 40, 40, 16, 16, 16]);
  const hues = await page.locator('#log .avatar').evaluateAll((all) => all.slice(0, 3).map(({ style }) => Number(style.getPropertyValue('--hue'))));
  for (const [index, hue] of hues.entries()) assert.ok([90, 180, 270].includes(Math.abs(hue - hues[(index + 1) % 3])), `${hues}`);
  await isAccessible(page);
});

test('on a phone, a muted group has a sign and counts in no sum, and nothing covers anything', async () => {
  const [ann] = await withUnread(120);
  const phone = await world.page(ann, PHONE);
  await entryOf(phone, '@bob').click();
  await phone.locator('#elsewhere', { hasText: '120' }).waitFor();
  await command(phone, '!w nowhere');
  const boxes = await Promise.all(['#elsewhere .count', '#back .glyph', '#face', '#notices div', '#log'].map((part) => phone.locator(part).boundingBox()));
  const overlaps = (a, b) => a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;
  boxes.forEach((box, index) => assert.ok(!boxes.slice(index + 1).some((other) => overlaps(box, other)), `box ${index}`));
  await suitsFingers(phone);

  ann.types('!notify off #lobby');
  await phone.locator('#elsewhere .count').waitFor({ state: 'detached' });
  await phone.goBack();
  await entryOf(phone, '#lobby').getByRole('img', { name: 'Muted' }).waitFor();
  await suitsFingers(phone);
});

test('Back closes one layer at a time', async () => {
  const [ann] = await withUnread(1);
  const phone = await world.page(ann, PHONE);
  const closes = async (part) => {
    await phone.locator(part).waitFor();
    await phone.goBack();
    await phone.locator(part).waitFor({ state: 'hidden' });
  };
  await phone.getByRole('searchbox').fill('line');
  await closes('#found .entry');
  await entryOf(phone, '#lobby').click();
  await rowOf(phone, 'line 1').locator('.text').tap();
  await closes('.about');
  await button(phone, 'Details').click();
  await button(phone, 'Advanced').click();
  await closes('#sheet-back');
  await closes('#sheet');
  await closes('#log');
  await entryOf(phone, '#lobby').waitFor();
});

test('what was live goes with the connection, and a node that has ended is not sought', async () => {
  const [[ann], [page]] = await lobby('ann', 'bob');
  await button(page, 'Details').click();
  await button(page, 'Advanced').click();
  await page.getByRole('dialog').getByText(/\d ms/).waitFor();
  let attempts = 0;
  const tried = new Promise((resolve) => page.on('websocket', () => ++attempts > 3 && resolve()));
  ann.types('!q');
  await tried;
  assert.doesNotMatch(await page.locator('body').innerText(), /\d ms|Is it running/);
  await page.getByText('Decury has ended.').waitFor();
});

test('the frame of a picture from a terminal has the shape in which the browser shows it', async () => {
  const [[ann], [, page]] = await lobby('ann', 'bob');
  const exif = (orientation) => bytes('MM\0*', uint32(8), [0, 1, 1, 0x12, 0, 3], uint32(1), [0, orientation, 0, 0], uint32(0));
  const { buffer: jpeg } = await landscape(page, '', 160, 90);
  const drawn = (type) => page.evaluate((as) => Object.assign(document.createElement('canvas'), { width: 160, height: 90 }).toDataURL(as).split(',')[1], type);
  const [png, webp] = await Promise.all(['image/png', 'image/webp'].map(async (type) => Buffer.from(await drawn(type), 'base64')));
  const tagged = bytes(webp.subarray(12), riffChunk('EXIF', exif(6)));
  tagged[8] |= 8;
  const pictures = {
    'turned.jpg': inserted(jpeg, 2, segment(0xe1, 'Exif\0\0', exif(6))),
    'invalid.jpg': inserted(jpeg, 2, segment(0xe1, 'Exif\0\0', exif(9))),
    'turned.png': inserted(png, 33, pngChunk('eXIf', exif(8))),
    'late.png': inserted(png, png.length - 12, pngChunk('eXIf', exif(8))),
    'tagged.webp': bytes('RIFF', uint32(4 + tagged.length).reverse(), 'WEBP', tagged),
  };
  for (const [name, content] of Object.entries(pictures)) {
    writeFileSync(world.path(name), content);
    ann.types(`!send lobby ${world.path(name)}`);
    const image = page.locator(`img[alt="${name}"][src]`);
    const isUpright = await image.evaluate((it) => it.decode().then(() => it.naturalHeight > it.naturalWidth));
    const { width, height } = await image.boundingBox();
    assert.equal(height > width, isUpright, name);
    await write(page, `that was ${name}`);
    await says(page, `that was ${name}`);
  }
});
