// What a family does every day: it leaves drafts, searches, tidies up, and closes its pages.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { attach, host, suitsFingers, visitor } from './phone.js';
import { photo } from './samples.js';
import { button, command, isAccessible, lobby, log, says, sees, world, write } from './steps.js';
import { leavesOnly } from './traces.js';

const entry = (page, chat) => page.locator(`#conversations [data-chat="${chat}"]`);

test('a conversation has its own draft and search, and leaves nothing behind when it is deleted', async () => {
  const [, [ann, bob]] = await lobby('ann', 'bob');
  await write(bob, 'dinner for all');
  await command(bob, '!p ann a regrettable dinner');
  await says(bob, 'a regrettable dinner');
  await attach(bob, { name: 'regret.jpg', buffer: photo('tagged.jpg') });
  await entry(ann, '@bob').locator('.entry').click();
  await ann.locator('.picture img[src]').waitFor();
  await ann.locator('#line').fill('no regrets');
  await entry(ann, '#lobby').click();
  await entry(ann, '@bob').locator('[data-latest="Draft: "] + [data-latest="no regrets"]').waitFor();

  for (const name of ['Details', 'Search']) await button(ann, name).click();
  await ann.keyboard.type('dinner');
  await ann.locator('#found:not([aria-busy]) li').waitFor();
  assert.deepEqual(await ann.locator('#found .hit').allTextContents(), ['dinner for all']);
  await isAccessible(ann);
  await button(ann, 'Search all conversations').click();
  await button(ann, 'a regrettable dinner').click();
  await button(ann, 'Details').click();
  await button(ann, 'Delete conversation').click();
  await button(ann, 'Delete').click();
  await ann.getByText('The conversation is deleted').waitFor();
  await leavesOnly(world.path('ann'), 'regret', []);
  assert.doesNotMatch(await ann.evaluate(() => JSON.stringify(localStorage)), /regret/);

  await write(bob, 'afresh');
  await ann.locator('#search').fill('');
  await entry(ann, '@bob').locator('.entry').click();
  await says(ann, 'afresh');
  assert.deepEqual(await log(ann), ['afresh']);
});

test('a visitor is away while her page is closed, and reads plainly that her host is off', async (t) => {
  const { node, page } = await host(t, '--join', 'lobby');
  const phone = await visitor(page);
  const url = phone.url();
  await phone.goto('about:blank');
  await page.locator('header').getByText('Pia is away').waitFor();
  await command(page, '!p pia hello');
  await page.getByRole('img', { name: 'Kept for them on your computer' }).waitFor();
  await phone.goto(url);
  await page.getByRole('img', { name: 'Delivered' }).waitFor();
  await write(page, 'again');
  await page.getByRole('img', { name: 'Delivered' }).nth(1).waitFor();
  await button(phone, 'Details').click();
  assert.equal(await phone.getByRole('radio', { name: 'All' }).isChecked(), true);
  await node.kill();
  await phone.getByText('ann’s computer is off or out of reach. Your messages are sent when it is back.').waitFor();
  await phone.getByRole('dialog').getByRole('heading', { name: 'Not connected' }).waitFor();
});

test('only a new user of decury is notified of all messages', async () => {
  await (await world.bareNode('bob', '--no-tracker', '--web', '127.0.0.1:0')).kill();
  for (const [name, usual] of [['ann', 'all'], ['ann', 'all'], ['bob', 'mentions']]) {
    const node = await world.decury(name);
    node.types('!notify');
    assert.equal((await node.says(/notifications: (\w+)/))[1], usual);
    await node.kill();
  }
});

test('the page follows a font of twice the size', async (t) => {
  const { page } = await host(t, '--join', 'lobby');
  const phone = await visitor(page);
  await sees(page, 'ann', 'Pia');
  await write(phone, 'Dinner is ready');
  for (const [screen, check] of [[page, isAccessible], [phone, suitsFingers]]) {
    await (await screen.context().newCDPSession(screen)).send('Page.setFontSizes', { fontSizes: { standard: 32 } });
    await says(screen, 'Dinner is ready');
    await screen.waitForFunction(() => getComputedStyle(document.querySelector('#log .text')).fontSize === '32px');
    await check(screen);
    await button(screen, 'Details').click();
    await check(screen);
  }

  // A member's absence stands below her name, and leaves it the whole width.
  await phone.goto('about:blank');
  const member = page.getByRole('dialog').locator('.entry', { hasText: 'last seen' });
  const [name, absence] = await Promise.all(['bdi', '.reach'].map((part) => member.locator(part).boundingBox()));
  assert.equal(absence.x, name.x);
});
