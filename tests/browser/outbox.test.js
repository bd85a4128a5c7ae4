// Lines, files and the page itself get through breaks of the connection, reloads and restarts.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { PHONE, attach, downloaded, host, showCode, visitor } from './phone.js';
import { button, log, says, sees, world, write } from './steps.js';

/** @typedef {import('playwright-core').Page} Page */

/**
 * Starts ann in the camp, with a linked phone.
 * @param {import('node:test').TestContext} t
 */
async function linked(t) {
  const ann = await host(t, '--join', 'camp');
  ann.node.types('!link');
  const [, url] = await ann.node.says(/"url":"([^"]+)"/);
  const phone = await world.page({ url }, PHONE);
  await phone.locator('#conversations').getByText('camp').click();
  await sees(phone, 'ann');
  return { ...ann, phone, url };
}

/** @type {(page: Page, text: string) => Promise<void>} */
const waits = (page, text) => page.locator('#log .sending', { hasText: text }).waitFor();
/** @param {Page} page */
const isOffline = (page) => page.getByRole('status').getByText('is off or out of reach').waitFor();

test('a line whose answer is lost, and those behind it, arrive once after a reload', async (t) => {
  const { page, phone, network } = await linked(t);
  network.deafen();
  for (const line of ['one', 'two', 'two']) await write(phone, line);
  await says(page, 'one');
  await waits(phone, 'one');
  network.restore();
  await phone.reload();
  await write(phone, 'end');
  for (const screen of [page, phone]) {
    await says(screen, 'end');
    assert.deepEqual(await log(screen), ['one', 'two', 'two', 'end']);
  }
});

test('lines that have waited leave together, and a command among them returns to the line', async (t) => {
  const { phone, network } = await linked(t);
  network.cut();
  await isOffline(phone);
  for (const line of ['one', 'two', '!j other', 'three']) await write(phone, line);
  const traffic = [];
  phone.on('websocket', (socket) => {
    socket.on('framesent', ({ payload }) => traffic.push(...payload.match(/text\\":\\"(.*?)\\"/)?.slice(1) ?? []));
    socket.on('framereceived', ({ payload }) => payload.includes('"understood"') && traffic.push('understood'));
  });
  network.restore();
  await says(phone, 'three');
  assert.deepEqual(traffic.slice(0, 5), ['one', 'two', '!j other', 'three', 'understood']);
  assert.equal(await phone.locator('#line').inputValue(), '!j other');
  assert.deepEqual(await log(phone), ['one', 'two', 'three']);
});

test('two tabs share one outbox', async (t) => {
  const { page, phone, network, url } = await linked(t);
  const tab = await world.page({ url }, { beside: phone });
  await sees(tab, 'ann');
  network.cut();
  await Promise.all([phone, tab].map(isOffline));
  for (const [screen, line] of [[phone, 'one'], [tab, 'two'], [phone, 'oops'], [phone, 'three']]) await write(screen, line);
  await button(tab.locator('.sending', { hasText: 'oops' }), 'Cancel').click();
  await attach(phone, { name: 'notes.bin', buffer: randomBytes(900_000) });
  await waits(tab, 'notes.bin');
  network.restore();
  await button(tab, 'Download').waitFor();
  await write(tab, 'end');
  for (const screen of [page, phone, tab]) {
    await says(screen, 'end');
    const texts = await log(screen);
    assert.deepEqual(texts.filter((text) => !text.includes('notes.bin')), ['one', 'two', 'three', 'end']);
    assert.equal(texts.length, 5);
  }
});

test('after a restart, the user decides about the one line that was on its way', async (t) => {
  const { node, phone, network, start } = await linked(t);
  network.lose();
  await write(phone, 'on its way');
  await write(phone, 'behind it');
  await node.kill();
  network.cut();
  network.restore();
  await start();
  await says(phone, 'behind it');
  await button(phone, 'Send again').click();
  await says(phone, 'on its way');
  assert.deepEqual(await log(phone), ['behind it', 'on its way']);
});

test('what a visitor writes while the host is down arrives after its start', async (t) => {
  const { node, page, start } = await host(t, '--join', 'camp');
  const phone = await visitor(page);
  await node.kill();
  await isOffline(phone);
  await write(phone, 'one');
  await write(phone, 'two');
  await attach(phone, { name: 'notes.bin', buffer: randomBytes(100) });
  // The page comes back as early as it can, before the visitor is in the group again.
  await phone.evaluate(() => setInterval(() => dispatchEvent(new Event('online')), 20));
  const again = await start();
  for (const text of ['one', 'two', 'notes.bin']) await again.says(new RegExp(`"message".*"${text}"`));
  await says(phone, 'two');
  assert.deepEqual((await log(phone)).filter((text) => !text.includes('notes.bin')), ['one', 'two']);
});

test('an upload lets text pass on request and resumes after a reload, and the phone downloads its own file', async (t) => {
  const { page, phone } = await linked(t);
  const buffer = randomBytes(900_000);
  const offsets = [];
  let limit = 100_000;
  await phone.route('**/uploads/**', (route) => {
    const offset = Number(route.request().headers()['upload-offset']);
    offsets.push(offset);
    return offset > limit ? route.abort() : route.continue();
  });
  await attach(phone, { name: 'größe ?.bin', buffer });
  await phone.waitForFunction(() => document.querySelector('.sending progress')?.value > 100_000);
  await phone.waitForFunction(() => Object.keys(localStorage).some((key) => key.startsWith('decury/outbox')));
  await write(phone, 'meanwhile');
  await phone.getByText('Waiting for größe').waitFor();
  await button(phone, 'Send now').click();
  await says(page, 'meanwhile');
  offsets.length = 0;
  await phone.reload();
  limit = Infinity;
  let parts = 0;
  await phone.route('**/files/*', (route) => (++parts === 3 ? route.abort() : route.continue()));
  assert.ok((await downloaded(phone, 'größe')).equals(buffer));
  assert.deepEqual(offsets.filter((offset) => offset <= 100_000), [0]);
});

test('a page that loses one of its files loads again', async (t) => {
  const { node } = await host(t, '--join', 'camp');
  const page = await world.page(node, { prepare: (tab) => tab.route('**/outbox.js', (route) => route.abort(), { times: 2 }) });
  await sees(page, 'ann');
});

test('a knock waits for the connection', async (t) => {
  const { page, network } = await host(t, '--join', 'camp');
  await sees(page, 'ann');
  const phone = await world.page({ url: await showCode(page) }, PHONE);
  await phone.getByRole('textbox').fill('Pia');
  network.lose();
  await phone.keyboard.press('Enter');
  network.cut();
  network.restore();
  await button(page, 'Admit').click();
  await sees(phone, 'ann', 'Pia');
});
