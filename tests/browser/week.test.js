// A family's week, with names that have no Latin letters. No screen may show a name that Decury has derived.
// With `PICTURES=DIRECTORY`, each screen is saved at two sizes, light and dark.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { Computer } from './computer.js';
import { ip, isolate } from './namespace.js';
import { landscape } from './samples.js';

const DERIVED = /\b[gu][\da-f]{6}\b|~[\da-f]{4}|mary-ann/;
const SIZES = { phone: { width: 375, height: 667 }, desktop: { width: 1280, height: 800 } };

/** Returns all that a person can read or hear on a page. Runs in the browser. */
function allWords() {
  const shown = [...document.querySelectorAll('body *')].filter((element) => element.checkVisibility());
  const labels = shown.flatMap((element) => ['aria-label', 'title', 'placeholder', 'alt', 'value', 'data-latest'].map((name) => element.getAttribute(name)));
  return [document.title, document.body.innerText, ...labels].filter(Boolean).join('\n');
}

let pictures = 0;

async function takePictures(page, name) {
  const size = page.viewportSize();
  const number = `${++pictures}`.padStart(2, '0');
  for (const [device, viewport] of Object.entries(SIZES)) {
    await page.setViewportSize(viewport);
    for (const colorScheme of ['dark', 'light']) {
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: join(process.env.PICTURES, `${number}-${name}-${device}-${colorScheme}.png`) });
    }
  }
  await page.setViewportSize(size);
}

await isolate('a family has calm screens', import.meta.url, async () => {
  ip('link add lan type veth peer name far', 'address add 192.0.2.1/24 dev lan', 'link set lan up', 'link set far up');
  const steps = await import('./steps.js');
  const { PHONE, showCode } = await import('./phone.js');
  const { attach, button, isAccessible, says, setting, write } = steps;
  const homes = mkdtempSync(join(tmpdir(), 'decury-homes-'));
  after(() => rmSync(homes, { recursive: true, force: true }));
  const dialog = (page) => page.getByRole('dialog');
  const list = (page) => page.locator('#conversations');
  const lines = (page) => page.locator('#log > p[data-key]').allTextContents();
  const online = (page, count) => page.waitForFunction((wanted) => document.querySelector('#subtitle').textContent.split(',').length === wanted, count);

  async function look(page, name) {
    if (process.env.PICTURES) await takePictures(page, name);
    assert.doesNotMatch(await page.evaluate(allWords), DERIVED);
    await isAccessible(page);
  }

  async function fits(page) {
    assert.ok(await dialog(page).evaluate((element) => element.scrollHeight <= element.clientHeight), 'the dialog needs no scrolling');
  }

  async function introduce(page, name) {
    await page.getByRole('textbox').fill(name);
    await page.keyboard.press('Enter');
  }

  async function begin(t, home, name) {
    const computer = new Computer(t, join(homes, home));
    const page = await steps.world.page(await computer.open());
    if (name) {
      await introduce(page, name);
      await page.getByRole('heading', { name: 'Welcome,' }).waitFor();
    }
    return [computer, page];
  }

  async function invite(mum, dad) {
    await button(list(mum), 'דוד').waitFor();
    await look(mum, 'empty');
    await button(mum.getByRole('navigation'), 'New group').click();
    await look(mum, 'new-group');
    await introduce(mum, '家族');
    await mum.locator('#invite').click();
    await button(dialog(mum), 'Invite').click();
    await look(mum, 'invite');
    await mum.keyboard.press('Escape');
    await dad.getByRole('status').getByText('invites you to 家族').waitFor();
    assert.equal(await dad.locator('.warning').count(), 0);
    await look(dad, 'invited');
    await button(dad.getByRole('status'), 'Join').click();
    await online(dad, 2);
  }

  async function admit(mum, name) {
    const phone = await steps.world.page({ url: await showCode(mum) }, PHONE);
    await phone.getByRole('textbox').waitFor();
    await look(phone, 'door');
    await introduce(phone, name);
    await button(mum, 'Admit').waitFor();
    await look(mum, 'knock');
    await fits(mum);
    await button(mum, 'Admit').click();
    await mum.keyboard.press('Escape');
    await phone.getByRole('textbox', { name: 'Message 家族' }).waitFor();
    return phone;
  }

  async function talk(mum, dad, son) {
    await write(dad, 'Mary מגיעה בשבת בבוקר, ואחר כך כולנו נוסעים יחד לאגם. מי מביא את האוהל?');
    await mum.locator('#log .text').getByText('בשבת').hover();
    await button(mum, 'Reply').click();
    await button(mum, 'Emoji').click();
    await look(mum, 'emoji');
    await write(mum, '我带帐篷');
    await attach(son, await Promise.all([[1600, 400, 200], [600, 800, 260], [800, 600, 330]].map((shape, index) => landscape(son, `${index}.jpg`, ...shape))), '湖边的帐篷');
    await dad.waitForFunction(() => [...document.images].filter((image) => image.naturalWidth).length === 3);
    await look(dad, 'grid');
    await look(son, 'visitor');
    await attach(mum, { name: 'רשימת קניות.txt', mimeType: 'text/plain', buffer: Buffer.from('tea') });
    await button(dad, 'Download').click();
    await attach(dad, await landscape(dad, 'pano.jpg', 1600, 500, 150));
    await dad.locator('[data-latest=Photo]').waitFor();
    await look(dad, 'files');
    await dad.getByText('Saved in').click();
    await look(dad, 'menu');
    await dad.keyboard.press('Escape');
    await button(dad, 'Details').click();
    await look(dad, 'details');
    await button(dialog(dad), 'Search').click();
    await dad.getByRole('searchbox').fill('帐篷');
    await dad.locator('mark').nth(1).waitFor();
    await look(dad, 'search');
    await dad.getByRole('searchbox').fill('家族');
    await dad.locator('#found:not([aria-busy])').waitFor({ state: 'attached' });
    assert.doesNotMatch(await dad.evaluate(allWords), /decury:/);
    await dad.getByRole('searchbox').press('Escape');
    await dad.keyboard.type('@');
    await look(dad, 'mention');
    await button(son, 'Show all conversations').tap();
    await look(son, 'list');
    await button(son, '家族').tap();
  }

  async function restart(computer, mum, dad, son) {
    const before = await Promise.all([mum, dad, son].map(lines));
    for (let count = 1; count <= 10; count++) {
      assert.doesNotMatch(await computer.run('stop'), DERIVED);
      await dad.locator('header').getByText('3 are away').waitFor();
      if (count === 1) await look(dad, 'away');
      await computer.open();
      await online(dad, 4);
    }
    await write(dad, 'לילה טוב');
    await Promise.all([mum, dad, son].map((page) => says(page, 'לילה טוב')));
    assert.deepEqual(await Promise.all([mum, dad, son].map(lines)), before);
    assert.doesNotMatch(await computer.run('status'), DERIVED);
    await look(mum, 'restarted');
  }

  async function addComputer(dad, laptop) {
    await setting(dad);
    await look(dad, 'settings');
    await fits(dad);
    await setting(dad, 'Devices', 'Add a computer');
    for (const name of ['I already use Decury', 'Connect to my other computer']) await button(laptop, name).click();
    await introduce(laptop, await dialog(dad).locator('code').textContent());
    await dad.getByLabel('Six digits').fill(await laptop.getByText(/^\d{3} \d{3}$/).textContent());
    await button(dad, 'Confirm').click();
    await says(laptop, 'לילה טוב');
    await look(laptop, 'second-computer');
  }

  async function replaceKey(mum, dad, laptop) {
    await setting(dad, 'Security');
    await look(dad, 'security');
    await button(dad, 'Replace my key').click();
    await button(dad, 'Replace my key').click();
    await button(mum.locator('.warning'), 'It is').waitFor();
    await look(mum, 'new-key');
    await look(dad, 'own-new-key');
    await button(mum.getByRole('status'), 'It is').click();
    await button(mum, 'The codes match').waitFor();
    await look(mum, 'codes');
    await button(mum, 'The codes match').click();
    await write(mum, '欢迎回来');
    await says(dad, '欢迎回来');
    await look(mum, 'accepted');
    await look(dad, 'back');
    await look(laptop, 'lost-computer');
    assert.equal(await list(mum).getByText('דוד').count(), 1);
    assert.equal(await list(dad).getByText('דוד').count(), 0);
  }

  test('through invitations, visitors, photos, ten restarts, a second computer and a new key', async (t) => {
    const [computer, mum] = await begin(t, 'mum', '王芳');
    const [, dad] = await begin(t, 'dad', 'דוד');
    await invite(mum, dad);
    const son = await admit(mum, '小明');
    await admit(mum, 'Mary Ann');
    await talk(mum, dad, son);
    await restart(computer, mum, dad, son);
    const [, laptop] = await begin(t, 'laptop');
    await addComputer(dad, laptop);
    await replaceKey(mum, dad, laptop);
    await son.locator('header').getByText('(2)').waitFor({ state: 'detached' });
    await look(son, 'visitor-later');
    await button(list(dad), '王芳').click();
    await dad.getByRole('log').getByText('invites you').first().waitFor();
    await look(dad, 'private');
    await button(list(dad), '家族').click();
    for (const name of ['Details', 'Leave', 'Leave']) await button(dad, name).click();
    await dad.getByRole('heading', { name: 'You have left 家族' }).waitFor();
    await look(dad, 'left');
  });
});
