// Tests of phones: visitors, and the link to one's own page.

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { PHONE, attach, host, knock, showCode, suitsFingers, visitor } from './phone.js';
import { button, command, isAccessible, log, says, sees, setting, world, write } from './steps.js';

const DOT = Buffer.from('R0lGODlhAQABAIAAAP8AAP///yH5BAAAAAAALAAAAAABAAEAAAICRAEAOw==', 'base64');
const heading = (page, name) => page.getByRole('heading', { name }).waitFor();

test('a phone scans, names itself and writes; it exchanges files, and misses nothing', async (t) => {
  const { node, page, network } = await host(t, '--join', 'lobby');
  await sees(page, 'ann');
  const phone = await world.page({ url: await showCode(page) }, PHONE);
  await page.getByText('This computer can read its visitors’ messages').click();
  await page.getByText('This computer can read all that its visitors write').waitFor();
  await phone.getByText('ann can read all your messages here').waitFor();
  assert.ok(await phone.getByText('computer of ann, which can read').isHidden());
  assert.deepEqual([await phone.evaluate('isSecureContext'), await phone.getByRole('textbox').count()], [true, 1]);
  await suitsFingers(phone);
  await phone.keyboard.type('Pia');
  await phone.keyboard.press('Enter');
  await heading(phone, 'Waiting for ann');
  await suitsFingers(phone);
  await page.getByRole('status').getByText('Pia wants to join').waitFor();
  await isAccessible(page);
  await button(page, 'Admit').click();
  await page.keyboard.press('Escape');
  await phone.getByRole('textbox', { name: 'Message' }).fill('hello');
  await button(phone, 'Send').tap();
  await says(page, 'hello');
  await phone.getByRole('img', { name: 'Delivered' }).waitFor();
  assert.equal(await button(phone, /Invite|Join/).count(), 0);

  await attach(phone, { name: 'photo.gif', buffer: DOT });
  await page.waitForFunction(() => document.querySelector('.file img')?.naturalWidth === 1);
  const drawing = `<svg xmlns="http://www.w3.org/2000/svg">${' '.repeat(300_000)}</svg>`;
  writeFileSync(world.path('map.svg'), drawing);
  node.types('!send #lobby map.svg');
  const [download] = await Promise.all([phone.waitForEvent('download'), button(phone, 'Download').tap()]);
  assert.deepEqual([download.suggestedFilename(), readFileSync(await download.path(), 'utf8')], ['map.svg', drawing]);
  assert.equal(await phone.locator('.msg', { hasText: 'map.svg' }).locator('img').count(), 0);

  await phone.reload();
  await phone.locator('.msg', { hasText: 'hello' }).getByRole('img', { name: 'Delivered' }).waitFor();
  await phone.getByText('hello', { exact: true }).tap();
  await button(phone, 'Delete for everyone').waitFor();
  await suitsFingers(phone);
  await button(phone, 'Copy').tap();
  await button(phone, 'Copied').waitFor();
  await button(phone, 'Reply').tap();
  await phone.locator('#context').getByText('hello').waitFor();
  await suitsFingers(phone);
  await button(phone, 'Cancel the reply').tap();

  network.lose();
  node.types('while you were out\n!react pia +1\n!p pia psst');
  await phone.getByRole('status').getByText('is off or out of reach').waitFor();
  await write(phone, 'from the tunnel');
  network.restore();
  await Promise.all([says(phone, 'while you were out'), says(page, 'from the tunnel'), says(phone, 'from the tunnel'), button(phone, '👍 from ann').waitFor()]);
  assert.deepEqual(await log(phone), await log(page));
  assert.equal(await page.locator('#log q').count(), 0);
  assert.equal(await page.getByRole('log').getByText(/Pia (joined|left|is away|lost the connection)/).count(), 1);

  await button(phone, 'Details').tap();
  assert.equal(await button(phone, 'Invite').count(), 0);
  await suitsFingers(phone);
  await button(phone, 'Close').tap();
  await button(phone, /Show all conversations.*1 new/).tap();
  await suitsFingers(phone);
  await button(phone, 'Settings').tap();
  await button(phone, 'Notifications').tap();
  await phone.getByText('A closed page gets no notifications').waitFor();
  await suitsFingers(phone);
  await button(phone, 'Back').tap();
  assert.equal(await button(phone, 'Devices').count(), 0);
  await suitsFingers(phone);
  await button(phone, 'Help').tap();
  await suitsFingers(phone);
  await button(phone, 'Commands').tap();
  await heading(phone, 'Commands');
  await suitsFingers(phone);
});

test('a visitor is the same person after a new code and a restart, until the host ends the visit', async (t) => {
  const { node, page, start } = await host(t, '--join', 'lobby');
  const phone = await visitor(page);
  const old = await showCode(page);
  await button(page, 'Turn off this code').click();
  await heading(page, 'The code is turned off');
  await page.keyboard.press('Escape');
  await heading(await world.page({ url: old }, PHONE), 'This code no longer works');
  const url = await showCode(page);
  const eve = await knock(url, '<img src=x>Eve');
  await page.getByRole('status').getByText('<img src=x>Eve wants to join').waitFor();
  await eve.reload();
  await heading(eve, 'Waiting for ann');
  await button(page, 'Deny').click();
  await heading(eve, 'You were not let in');
  await suitsFingers(eve);
  for (const address of [url, url.split('#')[0]]) {
    await phone.goto('about:blank');
    await phone.goto(address);
    await sees(phone, 'ann', 'Pia');
  }
  node.types('!q');
  await node.says(/"bye"/);
  await node.kill();
  const again = await start('--join', 'lobby');
  again.types('back again');
  await says(phone, 'back again');
  for (let tab = 0; tab < 3; tab++) await sees(await world.page({ url }, { beside: phone }), 'ann', 'Pia');
  await button(phone, 'Use it here').tap();
  await sees(phone, 'ann', 'Pia');
  again.types('!deny pia');
  await heading(phone, 'Your visit has ended');
});

for (const hasDoor of [false, true]) {
  test(`a page that has missed the end of its visit hears of it ${hasDoor ? 'although the code still works' : 'from a host that lets no one in'}`, async (t) => {
    const { node, page, network, start } = await host(t, '--join', 'lobby');
    const phone = await visitor(page);
    await node.kill();
    await phone.getByRole('status').getByText('Your messages are sent when it is back').waitFor();
    network.cut();
    const again = await start('--join', 'lobby');
    again.types(hasDoor ? '!deny pia' : '!visitors off\n!deny pia');
    await again.says(/"denied"/);
    network.restore();
    await heading(phone, 'Your visit has ended');
  });
}

test('the link opens my own page on my phone, until I end it', async (t) => {
  const { page } = await host(t, '--join', 'lobby');
  await setting(page, 'Devices', 'Open on my phone');
  const phone = await world.page({ url: await page.locator('#invitation').textContent() }, PHONE);
  await isAccessible(page);
  await button(phone, '# lobby').tap();
  await write(phone, 'it is me');
  await page.locator('.own').getByText('it is me').waitFor();
  await suitsFingers(phone);
  await button(page, 'Turn off this link').click();
  await heading(phone, 'This code no longer works');
});

test('a visitor whose browser has lost its storage cannot type her name, and is back with one scan', async (t) => {
  const { node, page } = await host(t, '--join', 'lobby');
  const old = await visitor(page);
  node.types('!p pia psst');
  const namesake = await knock(await showCode(page), 'Pia');
  await namesake.getByRole('alert').getByText('ask the host for your personal code').waitFor();
  await page.keyboard.press('Escape');
  await button(page, 'Details').click();
  await button(page.getByRole('dialog'), /Pia/).click();
  await button(page, 'Show a personal code').click();
  await heading(page, 'Personal code');
  await isAccessible(page);
  const phone = await world.page({ url: await page.locator('#invitation').textContent() }, PHONE);
  await sees(phone, 'ann', 'Pia');
  await page.getByRole('dialog').getByText('The code has been used, and Pia is back.').waitFor();
  await phone.reload();
  await Promise.all([sees(phone, 'ann', 'Pia'), heading(old, 'Your visit has ended')]);
  await button(phone, /Show all conversations/).tap();
  await button(phone.getByRole('navigation'), /^ann/).tap();
  await says(phone, 'psst');
});

test('one phone keeps its name in two groups, and leaves one of them', async (t) => {
  const { node, page } = await host(t, '--join', 'lobby');
  const phone = await visitor(page);
  node.types('!j boat\n!visitors on');
  const [, url] = await node.says(/"url":"([^"]+)"/);
  const board = async () => {
    await phone.goto('about:blank');
    await phone.goto(url);
    await button(phone, 'Ask to join').tap();
    await button(page, 'Admit').click();
    await phone.getByRole('textbox', { name: 'Message #boat' }).waitFor();
    await sees(phone, 'ann', 'Pia');
  };
  await board();
  await command(phone, '!e');
  await heading(phone, 'Your visit to #boat has ended');
  await button(phone, /Show all conversations/).tap();
  await button(phone, '# lobby').tap();
  await write(phone, 'still here');
  await says(page, 'still here');
  await board();
});

test('a visitor who was away when her host left learns that the visit has ended', async (t) => {
  const { node, page } = await host(t, '--join', 'lobby');
  const phone = await visitor(page);
  const url = phone.url();
  await phone.goto('about:blank');
  node.types('!e');
  await node.says(/"kind":"denied"/);
  await phone.goto(url);
  await heading(phone, 'Your visit has ended');
});

test('members see who is a visitor, and whose', async (t) => {
  const { page } = await host(t, '--join', 'lobby');
  const phone = await visitor(page);
  const bob = await world.page(await world.node('bob', '--join', 'lobby'), PHONE);
  await button(bob, '# lobby').tap();
  await write(phone, 'hello');
  await bob.locator('.msg', { hasText: 'hello' }).getByText('visitor of ann').waitFor();
  await button(bob, 'Details').tap();
  await bob.getByRole('dialog').getByText('visitor of ann').waitFor();
  await bob.getByRole('dialog').getByText('host can read all that the visitor gets').waitFor();
  await suitsFingers(bob);
});

for (const line of ['!deny pia', '!e']) {
  test(`after the host's ${line}, the members no longer expect the visitor`, async (t) => {
    const { node, page, network } = await host(t, '--join', 'lobby');
    const phone = await visitor(page);
    const bob = await world.page(await world.node('bob', '--join', 'lobby'));
    await sees(bob, 'ann', 'bob', 'Pia');
    node.types(line);
    await bob.getByRole('log').getByText(/Pia.* left/).waitFor();
    await bob.locator('header').getByText(/Pia|away/).waitFor({ state: 'detached' });
    await heading(phone, 'Your visit has ended');
    network.cut();
    await button(phone, 'Ask again').tap();
    await heading(phone, 'The host does not answer');
  });
}
