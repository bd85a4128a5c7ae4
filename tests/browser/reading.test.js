// Tests that no message is missed: where a conversation opens, what counts as read, and notifications.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { button, isAccessible, says, sees, world } from './steps.js';

const title = (page, words) => page.waitForFunction((wanted) => document.title === wanted, words);
const numbered = (word, count) => Array.from({ length: count }, (_, index) => `${word} ${index + 1}`).join('\n');

/** Returns the texts of the messages that are on the screen. */
const onScreen = (page) => page.locator('#log').evaluate((log) => {
  const { top } = log.getBoundingClientRect();
  const bottom = log.getBoundingClientRect().bottom - document.querySelector('#jumps').offsetHeight;
  const isInside = (text) => text.getBoundingClientRect().top >= top && text.getBoundingClientRect().bottom <= bottom;
  return [...log.querySelectorAll('.text')].filter(isInside).map((text) => text.textContent);
});

async function pair() {
  const nodes = await Promise.all(['ann', 'bob'].map((name) => world.node(name, '--join', 'lobby')));
  await Promise.all(nodes.map((node) => node.says(/"members":\["\w+","\w+"\]/)));
  return nodes;
}

test('a conversation opens at its first unread message, and only what was shown counts as read', async () => {
  const [ann, bob] = await pair();
  bob.types(numbered('line', 60));
  await ann.says(/"message".*"line 60"/);
  const page = await world.page(ann);
  await page.locator('#latest .count').waitFor();
  const shown = await onScreen(page);
  assert.equal(shown[0], 'line 1');
  await page.waitForFunction((most) => Number(document.title.match(/\d+/)) <= most, 60 - shown.length);
  const left = Number((await page.title()).match(/\d+/));
  assert.ok(left >= 60 - shown.length - 1, `${left} are left`);
  await button(page, new RegExp(`^Latest messages ↓ ?${left} new`)).waitFor();
  const [log, bar] = await Promise.all(['#log', '#jumps'].map((selector) => page.locator(selector).boundingBox()));
  assert.deepEqual([bar.width, bar.y + bar.height], [log.width, log.y + log.height], 'no text shows beside or below the button');
  await isAccessible(page);

  await page.reload();
  await page.locator('#latest .count').waitFor();
  assert.equal((await onScreen(page))[0], `line ${61 - left}`);
  await button(page, 'Latest messages').click();
  await button(page, 'Latest messages').waitFor({ state: 'hidden' });
  await says(page, 'line 60');
  assert.ok((await onScreen(page)).includes('line 60'));
});

test('messages that come late stay unread, and a button leads to them', async () => {
  const [ann, bob] = await Promise.all(['ann', 'bob'].map((name) => world.node(name, '--join', 'lobby', '--suspect-after', '2s')));
  const page = await world.page(ann);
  await sees(page, 'ann', 'bob');
  ann.types('!fault cut');
  bob.types('!fault cut');
  await Promise.all([sees(page, 'ann'), bob.says(/"view".*"members":\["bob"\].*"left":\["ann"\]/)]);
  bob.types(numbered('late', 20));
  await bob.says(/"message".*"late 20"/);
  ann.types(numbered('own', 50));
  await says(page, 'own 50');
  ann.types('!fault clear');
  bob.types('!fault clear');
  await button(page, '20 unread').waitFor();
  await isAccessible(page);
  bob.types('live');
  await says(page, 'live');
  await title(page, '(20) #lobby');
  await button(page, '20 unread').click();
  await button(page, 'Latest messages').waitFor();
  assert.equal((await onScreen(page))[0], 'late 1');
  await page.locator('#log').evaluate((log) => log.scrollBy(0, 400));
  await title(page, '#lobby');
});

test('skipped messages can be marked as read', async () => {
  const [ann, bob] = await pair();
  bob.types(numbered('line', 150));
  await ann.says(/"message".*"line 150"/);
  const page = await world.page(ann);
  await says(page, 'line 1');
  await page.locator('#log').evaluate((log) => log.scrollBy(0, 1500));
  await button(page, 'Mark as read').click();
  await title(page, '#lobby');
  await page.reload();
  await says(page, 'line 150');
  assert.equal(await page.title(), '#lobby');
});
