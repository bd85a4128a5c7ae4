// Tests of a messenger's everyday gestures.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { attach, button, isAccessible, lobby, log, says, sees, world, write } from './steps.js';

const PHOTO = fileURLToPath(new URL('photos/tagged.jpg', import.meta.url));
const message = (page, text) => page.locator('#log .text').getByText(text, { exact: true });

test('a photo answers a message, has a caption, and is large on a click', async () => {
  const [, [ann, bob]] = await lobby('ann', 'bob');
  await write(bob, 'Show me the tent');
  await message(ann, 'Show me the tent').click();
  await button(ann, 'Reply').click();
  await attach(ann, PHOTO, 'Here, *bob*: a/b');
  await write(ann, 'Do you like it?');
  await says(bob, 'Do you like it?');
  await bob.waitForFunction(() => document.querySelector('.picture img')?.naturalWidth > 0);
  const photo = bob.locator('.msg.mention', { has: bob.locator('.picture') });
  assert.deepEqual([await photo.locator('q').textContent(), await photo.locator('.caption').textContent()], ['bob: Show me the tent', 'Here, bob: a/b']);
  assert.equal(await bob.locator('#log q').count(), 1, 'the quote does not move to the next text');
  assert.equal(await photo.locator('img').evaluate((image) => getComputedStyle(image).objectFit), 'contain');
  await photo.locator('img').click();
  await bob.getByRole('dialog').getByText('Here, bob: a/b').waitFor();
  await isAccessible(bob);
  const [download] = await Promise.all([bob.waitForEvent('download'), button(bob, 'Download').click()]);
  assert.equal(download.suggestedFilename(), 'tagged.jpg');
});

test('a quote leads to its message, a menu moves nothing, and Arrow Up edits', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  await write(page, '!!! great news');
  await bob.says(/"text":"!!! great news"/);
  bob.types('!re ann tell me');
  await says(page, 'tell me');
  const before = await message(page, 'tell me').boundingBox();
  await message(page, '!!! great news').click({ button: 'right' });
  await button(page, 'Another reaction').waitFor();
  assert.deepEqual(await message(page, 'tell me').boundingBox(), before);
  await isAccessible(page);
  await button(page, 'Another reaction').click();
  await button(page, '🎉').click();
  await bob.says(/"emoji":"🎉"/);
  for (let number = 1; number <= 100; number++) bob.types(`line ${number}`);
  bob.types('!re ann well?');
  await says(page, 'well?');
  await page.locator('.msg', { hasText: 'well?' }).locator('.quote').click();
  await page.locator('.sought').getByText('!!! great news').waitFor();

  await page.locator('#line').press('ArrowUp');
  assert.equal(await page.locator('#line').inputValue(), '!!! great news');
  await write(page, 'good news');
  await bob.says(/"edit.*good news/);
  await button(page, 'Emoji').click();
  await button(page, '🍕').click();
  assert.equal(await page.locator('#line').inputValue(), '🍕');
});

test('a forwarded text does not run, and a double click replies', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  bob.types('!p ann !e');
  await button(page, 'bob 1 new').click();
  await message(page, '!e').click();
  await button(page, 'Forward').click();
  await button(page.getByRole('dialog'), '# lobby').click();
  await page.keyboard.press('Enter');
  await button(page, 'Send as text').click();
  await bob.says(/"message".*"text":"!e"/);
  await says(page, '!e');
  await page.locator('.msg').last().dblclick({ position: { x: 5, y: 10 } });
  await page.getByText('Reply to ann').waitFor();
});

test('a group that was left keeps its messages, the list has times, and Join starts no group', async () => {
  const page = await world.page(await world.node('ann', '--join', 'camp'));
  await sees(page, 'ann');
  await write(page, 'last words');
  await says(page, 'last words');
  await page.locator('#conversations .end [data-latest*=":"]').waitFor();
  await button(page, 'Details').click();
  assert.doesNotMatch(await page.getByRole('dialog').textContent(), /causal|\bms\b|![a-z]/);
  await button(page, 'Leave').click();
  await button(page, 'Leave').click();
  await button(page.locator('#conversations'), '# camp').click();
  await page.getByText('You are no longer in this group').waitFor();
  await says(page, 'last words');
  assert.deepEqual([await log(page), await page.getByRole('textbox').count()], [['last words'], 0]);
  await isAccessible(page);
  await page.locator('#join').click();
  await page.keyboard.type('cmap\n');
  await page.getByRole('alert').getByText('No open group has this name').waitFor();
  await isAccessible(page);
  assert.equal(await page.locator('#conversations li').count(), 1);
});
