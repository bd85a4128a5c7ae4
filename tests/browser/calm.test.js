// Tests of the list, the search, the grid of photos, and of keys, pasting and dropping from anywhere.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PHONE, suitsFingers } from './phone.js';
import { landscape } from './samples.js';
import { attach, button, changingUpdates, isAccessible, lobby, says, sees, setting, world, write } from './steps.js';

const listed = (page) => page.locator('#conversations .lines > bdi').allTextContents();
const boxes = (page) => page.locator('#log .bubble').evaluateAll((all) => all.map((bubble) => bubble.getBoundingClientRect().toJSON()));

/** An element that the page has just replaced has no style, so this looks again. */
async function directionOf(locator) {
  const direction = await locator.evaluate((element) => getComputedStyle(element).direction);
  return direction || directionOf(locator);
}

const drop = (locator, name) => locator.evaluate((element, name) => {
  const dataTransfer = new DataTransfer();
  dataTransfer.items.add(new File(['x'], name));
  element.dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true }));
}, name);

test('one list has each person once, by time, and the search marks its words as they are typed', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  assert.deepEqual(await listed(page), ['# lobby', 'bob']);
  bob.types(`${'far away '.repeat(200)}in the CAFÉ at the Straße`);
  await page.locator('#log .text').waitFor();
  bob.types('!p ann Ann שָׁלוֹם לך');
  await button(page, 'bob 1 new').waitFor();
  assert.deepEqual(await listed(page), ['bob', '# lobby']);
  assert.equal(await directionOf(page.locator('[data-latest*=לך]')), 'rtl');

  const search = page.getByRole('searchbox');
  const marks = async (words) => {
    await search.fill('');
    await search.pressSequentially(words);
    await page.locator('#found:not([aria-busy])').waitFor({ state: 'attached' });
    return page.locator('mark').allTextContents();
  };
  assert.deepEqual(await marks('strasse cafe'), ['CAFÉ', 'Straße']);
  assert.deepEqual([await marks('LÖB'), await listed(page)], [[], ['# lobby']]);
  assert.deepEqual(await marks('שלום'), ['שָׁלוֹם']);
  assert.equal(await directionOf(page.locator('.hit')), 'rtl');
  await isAccessible(page);
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await page.locator('#log .text').getByText('לך').hover();
  await button(page, 'Reply').click();
  assert.equal(await directionOf(page.locator('#context bdi')), 'rtl');
  await write(page, 'hello');
  assert.equal(await directionOf(page.locator('.msg:not(.sending) q bdi')), 'rtl');
  bob.types('!w @ann\n!unsend last');
  await page.getByText('No messages found').waitFor();
});

test('photos fill their frames and form a grid, and nothing moves when they load', async () => {
  const [[ann], [page]] = await lobby('ann');
  const bob = await world.node('bob', '--join', 'lobby');
  await sees(page, 'ann', 'bob');
  await attach(page, await Promise.all([[1600, 400], [400, 800], [800, 600]].map((size, index) => landscape(page, `${index}.jpg`, ...size))), 'The lake');
  await bob.says(/"message".*2.jpg/);
  await write(page, 'And this:');
  await attach(page, await landscape(page, 'tall.jpg', 300, 900));
  await bob.says(/"message".*tall.jpg/);
  await page.locator('[data-latest=Photo]').waitFor();
  ann.types('!fault cut');
  await ann.says(/"fault"/);

  const phone = await world.page(bob, { ...PHONE, viewport: { width: 375, height: 1100 } });
  await button(phone, '# lobby').tap();
  await phone.getByRole('progressbar', { name: 'tall.jpg' }).waitFor();
  await suitsFingers(phone);
  const before = await boxes(phone);
  ann.types('!fault clear');
  await phone.waitForFunction(() => [...document.images].filter((image) => image.naturalWidth).length === 4);
  assert.deepEqual(await boxes(phone), before);
  assert.equal(before[0].y, before[1].y, 'two stand side by side');
  for (const photo of await phone.locator('.photo').all()) assert.deepEqual(await photo.locator('img').boundingBox(), await photo.locator('.bubble').boundingBox());
  await button(phone.locator('.tile').nth(1), 'More').tap();
  await suitsFingers(phone);
  await button(phone, 'React with 👍').tap();
  await button(page.locator('.tile').nth(1), '👍 from bob').waitFor();
  await isAccessible(page);
  await page.locator('.tile').first().click({ button: 'right' });
  await button(page, 'Delete for everyone').click();
  await page.getByRole('heading', { name: 'and its caption' }).waitFor();
});

test('the mouse reacts without a menu, in a picker at its button, which moves only if the user likes motion', async () => {
  const [[ann], [page]] = await lobby('ann');
  await write(page, 'hello');
  await page.locator('.msg:not(.sending) .text').hover();
  const pressed = await button(page, 'React').boundingBox();
  await button(page, 'React').click();
  const picker = page.getByRole('dialog', { name: 'Emoji' });
  const { y, height } = await picker.boundingBox();
  assert.ok(Math.abs(y + height - pressed.y) < 16);
  await isAccessible(page);
  const animation = () => picker.evaluate((element) => getComputedStyle(element).animationName);
  assert.equal(await animation(), 'none');
  await page.emulateMedia({ reducedMotion: 'no-preference' });
  assert.notEqual(await animation(), 'none');
  await button(picker, '🍕').click();
  await ann.says(/"emoji":"🍕"/);
  await button(page, 'Emoji').click();
  await page.keyboard.type('cake');
  assert.equal(await page.locator('#line').inputValue(), '');
  await page.keyboard.press('Escape');
  assert.ok(await picker.isHidden());
});

test('keys, pasting and dropping work from anywhere, and go to what the user sees', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  bob.types(Array.from({ length: 38 }, (_, index) => `line ${index + 1}`).join('\n'));
  await says(page, 'line 38');
  await page.keyboard.press('PageUp');
  await button(page, 'Settings').focus();
  await page.keyboard.press('ArrowUp');
  assert.match(await page.locator('.picked .text').textContent(), /^line 2\d$/);

  await page.evaluate(() => navigator.clipboard.writeText('/* pasted */'));
  await page.keyboard.press('Control+V');
  await page.keyboard.press('Enter');
  await bob.says(/"text":"\/\* pasted \*\/"/);
  await page.evaluate(async () => {
    const { canvas } = new OffscreenCanvas(2, 2).getContext('2d');
    await navigator.clipboard.write([new ClipboardItem({ 'image/png': await canvas.convertToBlob() })]);
  });
  await button(page, 'Details').click();
  await page.keyboard.press('Control+V');
  await button(page, 'Remove image.png').click();

  await setting(page, 'Security', 'Restore a backup');
  await drop(page.getByRole('dialog'), 'ann.decury');
  assert.match(await page.getByLabel('Backup file').inputValue(), /ann.decury$/);
  await page.keyboard.press('Escape');
  await drop(button(page.getByRole('navigation'), 'bob'), 'for-bob.txt');
  await button(page, 'Remove for-bob.txt').waitFor();
  await button(page, '# lobby').click();
  assert.equal(await page.locator('#attached li').count(), 0);

  await page.setViewportSize({ width: 375, height: 667 });
  await button(page, 'Show all conversations').click();
  await drop(page.locator('#me'), 'unseen.txt');
  await page.getByRole('status').getByText('Choose a conversation first').waitFor();
  await page.keyboard.type('bo');
  assert.equal(await page.getByRole('searchbox').inputValue(), 'bo');
});

test('only an unproven message has a mark, and its details say why', async () => {
  const node = await world.node('ann', '--join', 'lobby');
  const prepare = changingUpdates(({ items }) => {
    for (const { content } of items.flatMap(({ value, values }) => value ?? values ?? [])) {
      if (content.kind === 'message') content.value.flags = [content.value.text];
    }
  });
  const page = await world.page(node, { prepare });
  node.types('caught_up\nunproven');
  await says(page, 'unproven');
  assert.deepEqual((await page.locator('.meta').allTextContents()).map((text) => text.replace(/\d.*/, '')), ['', 'unproven · ']);
  await page.getByText('unproven ·').click();
  await page.getByText('could have changed it').waitFor();
});
