// Tests of the first minute: from `node --web` to a group with a friend in it.

import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { button, command, isAccessible, says, sees, world, write } from './steps.js';

/** These tests need the trackers' default port, and must not sign in at a real tracker there. */
const skip = await new Promise((resolve) => {
  const server = createServer().on('error', () => resolve('port 7400 is in use'));
  server.listen(7400, '127.0.0.1', () => server.close(() => resolve(false)));
});

async function start(name, ...options) {
  const node = await world.bareNode(name, '--web', ...options);
  return [node, await world.page(node)];
}

async function create(page, group) {
  await page.locator('#new-group').click();
  await page.getByLabel('Anyone on the same network').check();
  await page.getByLabel('Group name').fill(group);
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').waitFor({ state: 'hidden' });
}

async function join(page, group) {
  await page.locator('#join').click();
  await page.getByLabel('Invitation, or the name').fill(group);
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').waitFor({ state: 'hidden' });
}

test('--web alone leads to a group with a friend on another computer, also after a restart', { skip }, async () => {
  const [node, ann] = await start('ann');
  await create(ann, 'boat');
  await write(ann, 'hello');
  await says(ann, 'hello');
  await command(ann, '!invite');
  const invitation = await ann.locator('#invitation', { hasText: 'decury:' }).textContent();
  // On another computer, bob has a tracker of his own.
  const [, bob] = await start('bob', '--host=127.0.0.1:0');
  await join(bob, invitation);
  await says(bob, 'hello');
  assert.equal(await bob.locator('.name').textContent(), 'ann');
  await bob.locator('#log .text').click();
  await bob.getByText('Fetched afterwards').waitFor();
  node.types('!q');
  await node.says(/"bye"/);
  await node.kill();
  const [, again] = await start('ann');
  await sees(again, 'ann', 'bob');
  await command(bob, '!p ann psst');
  await button(again, 'bob 1 new').waitFor();
});

test('nodes on one computer meet by name, and take turns to run the tracker', { skip }, async () => {
  const [first, ann] = await start('ann');
  const [second, bob] = await start('bob');
  await first.kill();
  await ann.close();
  await second.says(/"tracker_lost"/);
  await create(bob, 'boat');
  // Ann accepts the tracker's key, although bob runs it now.
  const [, again] = await start('ann');
  await join(again, 'boat');
  await sees(again, 'ann', 'bob');
});

test('a node that stores nothing starts a group without a tracker', { skip }, async () => {
  const [node, page] = await start('ann', '--data', ':memory:');
  await node.says(/"tracker":null/);
  await create(page, 'boat');
  await sees(page, 'ann');
});

test('a newcomer starts a group, and a friend joins with the invitation', async () => {
  const [ann, bob] = await Promise.all(['ann', 'bob'].map(async (name) => world.page(await world.node(name))));
  await ann.getByRole('heading', { name: 'Welcome, ann' }).waitFor();
  await isAccessible(ann);
  await button(ann.getByRole('log'), 'New group').click();
  await ann.keyboard.type('Boat trip');
  await isAccessible(ann);
  await ann.keyboard.press('Enter');
  await ann.getByRole('heading', { name: 'Boat trip' }).first().waitFor();
  await ann.getByRole('log').getByRole('button', { name: 'Invite' }).click();
  const invitation = await ann.locator('#invitation', { hasText: 'decury:' }).textContent();
  await isAccessible(ann);
  await ann.keyboard.press('Escape');

  await bob.locator('#join').click();
  // Some programs break long lines.
  await bob.keyboard.type(`${invitation.slice(0, 60)} ${invitation.slice(60)}`);
  await bob.keyboard.press('Enter');
  await sees(bob, 'ann', 'bob');
  await write(bob, 'Is anybody at the mooring?');
  await says(ann, 'Is anybody at the mooring?');
  await write(ann, 'Yes, me.');
  await says(bob, 'Yes, me.');
  await isAccessible(bob);
});

test('an open group is joined by its name in any script, and keeps its title once it is left', async () => {
  const [ann, bob] = await Promise.all(['ann', 'bob'].map(async (name) => world.page(await world.node(name))));
  await create(ann, 'Наша семья');
  await write(ann, 'привет');
  await says(ann, 'привет');
  await join(bob, 'наша семья');
  await says(bob, 'привет');
  await bob.getByRole('heading', { name: 'Наша семья', exact: true }).waitFor();
  for (const name of ['Details', 'Leave', 'Leave']) await button(bob, name).click();
  await bob.getByRole('heading', { name: 'You have left Наша семья' }).waitFor();
  await button(bob.locator('#conversations'), 'Наша семья').waitFor();
});

test('the page is accessible before the node has answered', async () => {
  const prepare = (page) => page.routeWebSocket('**/socket*', () => {});
  await isAccessible(await world.page(await world.node('ann'), { prepare }));
});

test('an old address says what to do', async () => {
  const node = await world.node('ann');
  node.url = node.url.replace(/#.*/, '#old');
  const page = await world.page(node);
  await page.getByRole('heading', { name: 'Open this page at its new address' }).waitFor();
  await isAccessible(page);
});
