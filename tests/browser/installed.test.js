// Tests of the page as a program: its installation, and an upgrade under it.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chromium } from 'playwright-core';
import { button, says, sees, world } from './steps.js';
import { BROWSER } from './world.js';

test('Chromium can install the page, which then starts without the secret in its address', async () => {
  const node = await world.node('ann', '--join', 'lobby');
  // A private window installs nothing.
  const context = await chromium.launchPersistentContext(world.path('profile'), { executablePath: BROWSER, args: ['--no-sandbox'] });
  try {
    const page = await context.newPage();
    await page.goto(node.url);
    await sees(page, 'ann');
    const session = await context.newCDPSession(page);
    assert.deepEqual(await session.send('Page.getInstallabilityErrors'), { installabilityErrors: [] });
    const start = new URL(JSON.parse((await session.send('Page.getAppManifest')).data).start_url, node.url);
    assert.equal(start.hash, '');
    const installed = await context.newPage();
    await installed.goto(start.href);
    await sees(installed, 'ann');
  } finally {
    await context.close();
  }
});

test('an open page reloads after an upgrade, and keeps its whole draft', async () => {
  const [ann, bob] = await Promise.all(['ann', 'bob'].map((name) => world.node(name, '--join', 'lobby')));
  const sockets = [];
  let isUpgraded = false;
  const prepare = (page) => page.routeWebSocket('**/socket*', (socket) => {
    sockets.push(socket);
    socket.connectToServer().onMessage((text) => socket.send(isUpgraded ? text.replace(/"page":"\w+"/, '"page":"newer"') : text));
  });
  const page = await world.page(ann, { prepare });
  await sees(page, 'ann', 'bob');
  bob.types('Where is the map?');
  await page.getByRole('log').getByText('Where is the map?').click();
  await button(page, 'Reply').click();
  const chosen = page.waitForEvent('filechooser');
  await page.locator('#attach').click();
  await (await chosen).setFiles({ name: 'map.txt', mimeType: 'text/plain', buffer: Buffer.from('X') });
  await page.locator('#line').fill('Here');
  await page.waitForFunction(() => localStorage.getItem('decury ann attached #lobby')?.includes('"isCopied":true'));
  isUpgraded = true;
  await Promise.all([page.waitForEvent('load'), sockets.at(-1).close()]);
  await Promise.all([button(page, 'Remove map.txt').waitFor(), page.getByText('Reply to bob').waitFor()]);
  await page.locator('#send').click();
  await bob.says(/"message".*"reply_to":".*"file_name":"map.txt","caption":"Here"/);
  await says(page, 'Here');
});
