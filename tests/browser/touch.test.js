// Tests that the page behaves on a phone as any messenger does.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { PHONE, attach, host, suitsFingers, visitor } from './phone.js';
import { button, log, says, sees, world, write } from './steps.js';
import { World, startBrowser } from './world.js';

async function phoneInLobby() {
  const node = await world.node('ann', '--join', 'lobby');
  const phone = await world.page(node, PHONE);
  await button(phone, '# lobby').tap();
  await sees(phone, 'ann');
  return { node, phone };
}

/** Holds back all requests of a transfer but its first, until the returned function is called. */
async function stall(page, pattern) {
  let release;
  const released = new Promise((resolve) => { release = resolve; });
  let count = 0;
  await page.route(pattern, async (route) => {
    if (count++) await released;
    await route.continue();
  });
  return release;
}

test('Back closes a dialog, then the conversation, and only then leaves', async () => {
  const { phone } = await phoneInLobby();
  await button(phone, 'Details').tap();
  await phone.goBack();
  await phone.getByRole('dialog').waitFor({ state: 'hidden' });
  await sees(phone, 'ann');
  await phone.goBack();
  await button(phone, '# lobby').tap();
  await button(phone, 'Details').tap();
  await button(phone, 'Close').tap();
  await phone.reload();
  await sees(phone, 'ann');
  await phone.goBack();
  await button(phone, '# lobby').waitFor();
  await Promise.all([phone.waitForURL('about:blank'), phone.evaluate(() => history.back())]);
});

test('Enter begins a line, and the line grows without covering the latest message', async () => {
  const { node, phone } = await phoneInLobby();
  node.types(`${'earlier\n'.repeat(30)}latest`);
  await says(phone, 'latest');
  const line = phone.getByRole('textbox');
  const height = async () => (await line.boundingBox()).height;
  await line.pressSequentially('one\ntwo');
  assert.equal(await height(), 66);
  await button(phone, 'Send').tap();
  await node.says(/"message".*"one\\ntwo"/);
  assert.equal(await height(), 44);
  await line.fill('words that wrap '.repeat(8));
  assert.ok(await height() > 66);
  await phone.waitForFunction((box) => box.scrollHeight - box.scrollTop - box.clientHeight < 2, await phone.getByRole('log').elementHandle());
  await line.press('Control+Enter');
  await node.says(/"message".*words that wrap/);
});

test('lines wait visibly for the connection, and one can be taken back', async (t) => {
  const { page, network } = await host(t, '--join', 'lobby');
  const phone = await visitor(page);
  network.lose();
  await phone.evaluate(() => dispatchEvent(new Event('offline')));
  await phone.getByText('not connected').waitFor();
  for (const text of ['one', 'oops', 'two']) await write(phone, text);
  assert.equal(await phone.getByText('Waiting for the connection').count(), 3);
  await suitsFingers(phone);
  await button(phone.locator('.msg', { hasText: 'oops' }), 'Cancel').tap();
  network.restore();
  for (const screen of [page, phone]) {
    await says(screen, 'two');
    assert.deepEqual(await log(screen), ['one', 'two']);
  }
});

test('a line that a killed node has not answered is left to the user', async (t) => {
  const { node, page, network, start } = await host(t, '--join', 'lobby');
  const phone = await visitor(page);
  network.lose();
  await write(phone, 'did you get this?');
  await node.kill();
  const again = await start('--join', 'lobby');
  network.restore();
  await phone.getByText('may not have sent this').waitFor();
  await suitsFingers(phone);
  await button(phone, 'Send again').tap();
  await again.says(/"message".*did you get this/);
});

test('a linked phone sends a file and downloads it again, each with its progress', async (t) => {
  const { node } = await host(t, '--join', 'lobby');
  node.types('!link');
  const [, url] = await node.says(/"link".*"url":"([^"]+)"/);
  const phone = await world.page({ url }, PHONE);
  await button(phone, '# lobby').tap();
  const releaseUpload = await stall(phone, '**/uploads/**');
  const releaseDownload = await stall(phone, '**/files/*');
  const hasProgress = () => phone.waitForFunction(() => document.querySelector('progress')?.position % 1 > 0);
  const buffer = randomBytes(400_000);
  await attach(phone, { name: 'song.bin', buffer });
  await hasProgress();
  await write(phone, 'text goes first');
  await button(phone, 'Send now').tap();
  await says(phone, 'text goes first');
  await suitsFingers(phone);
  releaseUpload();
  await button(phone, 'Download').tap();
  await hasProgress();
  const [download] = await Promise.all([phone.waitForEvent('download'), releaseDownload()]);
  assert.deepEqual(readFileSync(await download.path()), buffer);
});

test('over HTTPS, a service worker notifies, and the page has a manifest', async (t) => {
  const browser = await startBrowser();
  const withNotifications = new World(browser);
  t.after(() => withNotifications.end().then(() => browser.close()));
  const certify = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=camp -out chain.pem -keyout key.pem';
  execFileSync('openssl', certify.split(' '), { cwd: world.path(''), stdio: 'ignore' });
  const ann = await world.node('ann', '--join', 'lobby', '--web-cert', 'chain.pem', '--web-key', 'key.pem');
  const bob = await world.node('bob', '--join', 'lobby');
  const prepare = (page) => page.addInitScript(() => {
    document.hasFocus = () => false;
    const { showNotification } = ServiceWorkerRegistration.prototype;
    ServiceWorkerRegistration.prototype.showNotification = async function show(...all) {
      await showNotification.apply(this, all);
      window.hasNotified = true;
    };
  });
  const phone = await withNotifications.page(ann, { ...PHONE, prepare, permissions: ['notifications'] });
  await button(phone, 'Settings').tap();
  await button(phone, 'Notifications').tap();
  await phone.getByLabel('Show notifications in this browser').tap();
  await phone.waitForFunction(() => Object.keys(localStorage).some((key) => key.includes('browser')));
  await button(phone, 'Close').tap();
  bob.types('!p ann psst');
  await phone.waitForFunction(() => window.hasNotified);
  const worker = phone.context().serviceWorkers()[0] ?? await phone.context().waitForEvent('serviceworker');
  const shown = await worker.evaluate(async () => {
    const [notification] = await self.registration.getNotifications();
    self.dispatchEvent(new self.NotificationEvent('notificationclick', { notification }));
    return `${notification.title}: ${notification.body}`;
  });
  assert.equal(shown, 'bob: psst');
  await says(phone, 'psst');
  const { errors, manifest } = await (await phone.context().newCDPSession(phone)).send('Page.getAppManifest');
  assert.deepEqual([errors, manifest.name, manifest.startUrl], [[], 'Decury', ann.url.split('#')[0]]);
});
