// Tests of where typed and pasted text goes, and that it arrives as it is.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { button, isAccessible, lobby, log, says, sees, world, write } from './steps.js';

/** @typedef {import('playwright-core').Page} Page */

/** @param {Page} page */
const status = (page) => page.getByRole('status');

/**
 * Enters lines faster than the node can answer.
 * @param {Page} page
 * @param {string[]} lines
 */
const burst = (page, ...lines) => page.locator('#line').evaluate((line, lines) => lines.forEach((text) => {
  line.value = text;
  line.dispatchEvent(new Event('input'));
  line.form.requestSubmit();
}), lines);

test('text after a join goes to that group, or back into the line', async () => {
  const [[node], [page]] = await lobby('ann');
  const refused = `!j ${'n'.repeat(101)}`;
  await burst(page, 'before', refused, 'secret');
  await page.waitForFunction((text) => document.querySelector('#line').value === text, `${refused}\nsecret`);
  await says(page, 'before');
  await isAccessible(page);
  await burst(page, '!j ops', 'plans');
  await node.says(/"message".*"group":"ops".*"plans"/);
  await says(page, 'plans');
  await write(page, '!w nowhere');
  await page.waitForFunction(() => document.querySelector('#line').value === '!w nowhere');
  await says(page, 'plans');
  await write(page, '!w lobby');
  await says(page, 'before');
  // The terminal has kept its group.
  node.types('after');
  await says(page, 'after');
  assert.deepEqual(await log(page), ['before', 'after']);
  node.types('!e lobby');
  await page.getByRole('heading', { name: 'You are no longer in #lobby' }).waitFor();
});

test('a line for a group leaves a private conversation open', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  await write(page, '!p bob first');
  await says(page, 'first');
  await write(page, '!p #lobby for all');
  await status(page).getByText('Sent to #lobby.').waitFor();
  await write(page, 'for bob');
  await bob.says(/"private".*"for bob"/);
  await says(page, 'for bob');
  assert.deepEqual(await log(page), ['first', 'for bob']);
});

test('an invitation or an indented command is sent only after a question', async () => {
  const [[ann], [page]] = await lobby('ann');
  const bob = await world.node('bob');
  bob.types('!j plot --secret\n!invite');
  const [, invitation] = await bob.says(/"text":"(decury:\w+)"/);
  await write(page, ' !p bob psst');
  await button(status(page), 'Send to #lobby as text').click();
  await ann.says(/"message".*" !p bob psst"/);
  await write(page, `"${invitation.slice(0, 40)}\n${invitation.slice(40)}"`);
  await status(page).getByText('looks like an invitation').waitFor();
  await isAccessible(page);
  await button(status(page), 'Join').click();
  await sees(page, 'ann', 'bob');
  assert.equal(await page.locator('#line').inputValue(), '');
  await button(page, '# lobby').click();
  await says(page, '!p bob psst');
  assert.deepEqual(await log(page), [' !p bob psst']);
});

test('a paste arrives unchanged, in any script', async () => {
  const [, [page]] = await lobby('ann');
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  const texts = ['    if a:\n\tb  \n', '/* a comment */', 'שלום Ann מה נשמע?', 'Bob שלום לך', 'Say שלום to Bob'];
  for (const text of texts) {
    await page.evaluate((text) => navigator.clipboard.writeText(text), text);
    await page.locator('#line').press('Control+V');
    await page.keyboard.press('Enter');
  }
  await says(page, texts.at(-1));
  assert.deepEqual(await log(page), texts);
  const directions = await page.locator('#log .text').evaluateAll((all) => all.map((text) => getComputedStyle(text).direction));
  assert.deepEqual(directions, ['ltr', 'ltr', 'rtl', 'rtl', 'ltr']);

  await page.locator('#line').fill('にほん');
  await page.locator('#line').dispatchEvent('keydown', { key: 'Enter', keyCode: 229 });
  assert.equal(await page.locator('#line').inputValue(), 'にほん');
  await write(page, 'x'.repeat(300_000));
  await status(page).getByText('Longer than 65536 bytes').waitFor();
  assert.equal((await page.locator('#line').inputValue()).length, 300_000);
});
