// Small slips, and what the page makes of them.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { PHONE, attachOriginal, host, showCode, visitor } from './phone.js';
import { padded, photo } from './samples.js';
import { attach, button, command, isAccessible, lobby, says, sees, setting, world, write } from './steps.js';

test('a mistyped name of a group leaves a newcomer’s welcome', async () => {
  const phone = await world.page(await world.node('ann'), PHONE);
  await button(phone.getByRole('log'), 'Join a group').tap();
  await phone.keyboard.type('nowhere\n');
  await phone.getByRole('alert').getByText('No open group has this name').waitFor();
  await button(phone, 'Close').tap();
  assert.ok(await phone.getByRole('heading', { name: 'Welcome, ann' }).isVisible());
});

test('a visitor lands in her new group, and takes no member’s name', async (t) => {
  const { node, page } = await host(t, '--join', 'camp');
  const phone = await visitor(page);
  await command(phone, '!p ann psst');
  await says(phone, 'psst');
  await command(page, '!j boat');
  await page.getByRole('textbox', { name: 'Message #boat' }).waitFor();
  await phone.goto(await showCode(page));
  await button(phone, 'Ask to join').tap();
  await button(page, 'Admit').click();
  await phone.getByRole('textbox', { name: 'Message #boat' }).waitFor();
  await node.says(/"view".*"boat".*"pia"/);

  await button(phone, /Show all conversations/).tap();
  await setting(phone);
  for (const [name, refusal] of [['Ann', 'Someone here has this name'], ['', 'Type a name.']]) {
    await phone.getByLabel('Your name').fill(name);
    await phone.keyboard.press('Enter');
    await phone.getByRole('status').getByText(refusal).waitFor();
  }
});

test('the second click of a double click presses nothing that the first one has brought', async () => {
  const [, [page]] = await lobby('ann');
  await page.evaluate(() => {
    const style = 'position: fixed; inset: 0; z-index: 9';
    const trap = Object.assign(document.createElement('button'), { style, onclick: () => { window.isPressed = true; } });
    document.querySelector('#settings').onclick = () => document.body.append(trap);
  });
  await button(page, 'Settings').dblclick();
  assert.equal(await page.evaluate(() => window.isPressed), undefined);
  await page.mouse.click(600, 400);
  assert.equal(await page.evaluate(() => window.isPressed), true);
});

test('each open invitation has one question, which outlasts a reload and ends on any screen', async () => {
  const [[ann, bob], [page]] = await lobby('ann', 'bob');
  for (const group of ['boat', 'tent', 'tent']) bob.types(`!j ${group} --secret\n!invite ${group} @ann`);
  const questions = page.getByRole('status').getByText('invites you to');
  await questions.getByText('tent').waitFor();
  await page.reload();
  await questions.nth(1).waitFor();
  assert.equal(await questions.count(), 2);
  await isAccessible(page);
  ann.types(`!j ${(await ann.says(/"private".*boat.*(decury:\w+)/))[1]}`);
  await questions.getByText('boat').waitFor({ state: 'detached' });
  await button(page.getByRole('status'), 'Join').click();
  await page.getByRole('textbox', { name: 'Message #tent' }).waitFor();
});

test('a removal names the visitors who go too', async (t) => {
  const bob = await world.node('bob');
  bob.types('!j camp --secret\n!invite');
  const { node, page } = await host(t);
  node.types(`!j ${(await bob.says(/"text":"(decury:\w+)"/))[1]}`);
  const bobs = await world.page(bob);
  await sees(page, 'ann', 'bob');
  const phone = await world.page({ url: await showCode(page) }, PHONE);
  await phone.getByRole('textbox').fill('Pia');
  await phone.keyboard.press('Enter');
  await button(page, 'Admit').click();
  await sees(bobs, 'ann', 'bob', 'Pia');
  await button(bobs, 'Details').click();
  await button(bobs.getByRole('dialog'), /^ann/).click();
  await button(bobs, 'Remove from the group').click();
  await bobs.getByText('Their visitors are removed too: Pia.').waitFor();
});

test('an edit that changes nothing is none, also after a reload', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  await write(page, 'same');
  await says(page, 'same');
  await page.locator('#line').press('ArrowUp');
  await page.reload();
  await says(page, 'same');
  await page.locator('#context').waitFor();
  await button(page, 'Send').click();
  await write(page, 'next');
  await bob.says(/"text":"next"/);
  assert.deepEqual(bob.lines.filter((line) => line.includes('"edited"')), []);
});

test('a photo above 20 MB opens like any other', async () => {
  const [, [page]] = await lobby('ann');
  await attach(page, { name: 'large.jpg', mimeType: 'image/jpeg', buffer: padded(photo('tagged.jpg'), 21e6) });
  await page.locator('.picture:has(img[src])').click();
  await page.waitForFunction(() => document.querySelector('#stage img')?.naturalWidth > 0);
});

test('a browser whose canvas returns noise sends no preview', async () => {
  const [, [page]] = await lobby('ann');
  const video = (name) => ({ name, buffer: readFileSync(new URL('recordings/wide.webm', import.meta.url)) });
  await attachOriginal(page, video('clear.webm'));
  await page.locator('.msg.previewed').waitFor();
  await page.evaluate(() => {
    CanvasRenderingContext2D.prototype.getImageData = () => ({ data: crypto.getRandomValues(new Uint8Array(640)) });
  });
  await attachOriginal(page, video('noisy.webm'));
  await page.locator('.msg.video', { hasText: 'noisy.webm' }).waitFor();
  assert.equal(await page.locator('.msg.previewed').count(), 1);
});
