// A phone keeps nothing of a link or a visit that has ended, and the host's page shows which ways in are open.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PHONE, chooseFiles, host, showCode, visitor } from './phone.js';
import { button, command, isAccessible, log, says, sees, setting, world, write } from './steps.js';

/** Returns all that the browser has stored. */
const stored = (phone) => phone.evaluate(async () => {
  const { withFiles } = await import(new URL('file-store.js', document.querySelector('[type=module]').src));
  const files = await withFiles((store) => store.getAll());
  return JSON.stringify([localStorage, sessionStorage, files.map(({ name }) => name)]);
});

/** Leaves a message, a waiting one and a draft with a file on a phone that has lost its network. */
async function useOffline(phone, network) {
  await write(phone, 'private sent');
  await says(phone, 'private sent');
  network.cut();
  await phone.getByRole('status').getByText('is off or out of reach').waitFor();
  await write(phone, 'private waiting');
  await chooseFiles(phone, { name: 'private.txt', buffer: Buffer.from('notes') });
  await phone.locator('#attached [aria-busy=false]').waitFor();
  await phone.locator('#line').fill('private draft');
  assert.equal((await stored(phone)).match(/private/g).length, 4);
}

async function showLink(page) {
  await setting(page, 'Devices', 'Open on my phone');
  return page.locator('#invitation').textContent();
}

async function openCamp(phone) {
  await phone.locator('#conversations').getByText('camp').click();
  await sees(phone, 'ann');
}

test('a phone whose link is turned off shows and keeps nothing, and a mistyped code wipes nothing', async (t) => {
  const { page, network } = await host(t, '--join', 'camp');
  const url = await showLink(page);
  const phone = await world.page({ url }, PHONE);
  await openCamp(phone);
  await phone.locator('#line').fill('private draft');
  const other = await world.page({ url: url.replace(/.$/, (last) => (last === 'A' ? 'Q' : 'A')) }, { beside: phone });
  await other.getByRole('heading', { name: 'This code no longer works' }).waitFor();
  assert.match(await stored(other), /private draft/);
  await other.close();
  await useOffline(phone, network);

  await page.reload();
  await setting(page, 'The link for your phone is on');
  await isAccessible(page);
  await button(page, 'Turn off').click();
  await button(page, 'Turn off').waitFor({ state: 'detached' });
  // No connection from before is left, so only a node that still listens can refuse the phone.
  const reloaded = phone.waitForEvent('load');
  network.restore();
  await reloaded;
  await phone.getByRole('heading', { name: 'This code no longer works' }).waitFor();
  assert.doesNotMatch(await phone.content() + await stored(phone), /private/);
});

test('a new link starts empty, also if the phone has never heard that the old one has ended', async (t) => {
  const { page, network } = await host(t, '--join', 'camp');
  const phone = await world.page({ url: await showLink(page) }, PHONE);
  await openCamp(phone);
  await useOffline(phone, network);
  await phone.goto('about:blank');
  await button(page, 'Turn off this link').click();
  await button(page, 'Done').click();
  network.restore();
  await phone.goto(await showLink(page));
  await openCamp(phone);
  assert.equal(await phone.locator('#line').inputValue(), '');
  await write(phone, 'new');
  await says(page, 'new');
  assert.deepEqual(await log(page), ['private sent', 'new']);
  assert.doesNotMatch(await stored(phone), /private/);
});

test('a removed visitor’s phone keeps nothing, and her conversation at the host is closed', async (t) => {
  const { node, page, network } = await host(t, '--join', 'camp');
  const phone = await visitor(page);
  await command(page, '!p pia hello');
  await says(page, 'hello');
  await useOffline(phone, network);
  node.types('!visitors off\n!deny pia');
  await page.locator('#closed').getByText('no longer visits any of your groups').waitFor();
  assert.ok(await page.locator('#line').isHidden());
  await page.locator('header').getByText('no longer a visitor').waitFor();
  assert.equal(await page.getByText('You are no longer a member').count(), 0);
  const reloaded = phone.waitForEvent('load');
  network.restore();
  await reloaded;
  await phone.getByRole('heading', { name: 'Your visit has ended' }).waitFor();
  assert.doesNotMatch(await phone.content() + await stored(phone), /private|secret/);
});

test('a removed visitor’s phone keeps the secret of none of her groups', async (t) => {
  const { node, page } = await host(t, '--join', 'camp');
  const phone = await visitor(page);
  await command(page, '!j boat');
  await page.getByRole('textbox', { name: 'Message #boat' }).waitFor();
  await phone.goto(await showCode(page));
  await button(phone, 'Ask to join').tap();
  await button(page, 'Admit').click();
  await phone.getByRole('textbox', { name: 'Message #boat' }).waitFor();
  const reloaded = phone.waitForEvent('load');
  node.types('!deny pia');
  await reloaded;
  await phone.getByRole('heading', { name: 'Your visit has ended' }).waitFor();
  assert.doesNotMatch(await stored(phone), /secret/);
});
