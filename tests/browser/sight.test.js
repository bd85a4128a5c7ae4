// What is in sight comes first, and can be read.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { translator } from './languages.js';
import { landscape, padded } from './samples.js';
import { button, isAccessible, lobby, says, world } from './steps.js';

const de = translator('de');
const PHOTO_BYTES = 2e6;

test('in an album of 40 photos, the first in sight shows after the bytes of at most three', async () => {
  const [[ann], [first]] = await lobby('ann');
  for (let index = 1; index <= 40; index++) {
    const { buffer } = await landscape(first, '', 400, 300, index);
    writeFileSync(world.path(`${index}.jpg`), padded(buffer, PHOTO_BYTES));
    ann.types(`!send lobby ${world.path(`${index}.jpg`)}`);
  }
  await first.locator('#log .msg', { hasText: '40.jpg' }).waitFor();
  await first.close();
  const prepare = (page) => page.addInitScript(() => {
    let bytes = 0;
    const { fetch } = window;
    window.fetch = async (...request) => {
      const answer = await fetch(...request);
      if (answer.url.includes('/files/') && answer.status === 206) bytes += Number(answer.headers.get('Content-Length'));
      return answer;
    };
    new MutationObserver((changes) => {
      const isInSight = ({ target }) => target.matches('#log .picture img[src^=blob]') && target.getBoundingClientRect().bottom > document.querySelector('#log').offsetTop;
      if (changes.some(isInSight)) window.bytesUntilShown ??= bytes;
    }).observe(document, { subtree: true, attributeFilter: ['src'] });
  });
  const page = await world.page(ann, { prepare });
  const bytes = await (await page.waitForFunction(() => window.bytesUntilShown)).jsonValue();
  assert.ok(bytes <= 3 * PHOTO_BYTES, `${bytes} bytes`);
});

test('a message below the view counts on the button that leads there', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  bob.types(Array.from({ length: 60 }, (_, n) => `line ${n}`).join('\n'));
  await says(page, 'line 59');
  await page.locator('#skipped').waitFor();
  await page.locator('#log').evaluate((log) => { log.scrollTop -= 400; });
  await page.locator('#latest').waitFor();
  bob.types('new');
  await button(page, /^Latest messages.*1 new/).waitFor();
});

test('a colour from markup can be read in both themes', async () => {
  const [[ann, bob], [page]] = await lobby('ann', 'bob');
  const colours = ['ffffff', '000000', 'ffff00', '0000ff', '808080', '00ff00', 'ff0000'];
  for (const node of [ann, bob]) node.types(colours.map((colour) => `[color=${colour}]tent[/color]`).join(' '));
  await page.locator('.coloured').nth(2 * colours.length - 1).waitFor();
  for (const colorScheme of ['light', 'dark']) {
    await page.emulateMedia({ colorScheme });
    await isAccessible(page);
  }
});

test('the reply bar and the search speak of an invitation in the reader’s language, and a mention completes after Chinese', async () => {
  const [[ann, bob]] = await lobby('ann', 'bob');
  const page = await world.page(ann, { locale: 'de' });
  await page.locator('header').getByText('bob').waitFor();
  await page.locator('#line').pressSequentially('你好@b');
  await page.keyboard.press('Tab');
  assert.equal(await page.locator('#line').inputValue(), '你好@bob ');

  bob.types('!j plot --secret\n!invite @ann');
  await page.locator('[data-chat="@bob"] .entry').click();
  const words = de('{name} invites you to {group}.');
  await page.locator('#log').getByText(words).hover();
  await button(page.locator('#log'), de('Reply')).click();
  await page.locator('#context').getByText(words).waitFor();
  await page.getByRole('searchbox').fill('plot');
  assert.equal(await page.locator('#found .hit').textContent(), `${de('Invitation to {group}')} #plot`);
});
