// Calling everyone, the pinned message, reactions as confirmations, and searches that are cut.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { button, command, isAccessible, lobby, says, sees, world, write } from './steps.js';

test('the author pins after a warning, the bar leads to the message, and anyone unpins', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  const bobs = await world.page(bob);
  await write(page, 'the plan');
  await says(bobs, 'the plan');
  await bobs.locator('#log .text', { hasText: 'the plan' }).click();
  await button(bobs, 'Reply').first().waitFor();
  assert.equal(await button(bobs, 'Pin').count(), 0);
  await button(bobs, 'React with 👍').click();

  await page.locator('#log .text', { hasText: 'the plan' }).click();
  await button(page, 'Pin').click();
  await page.getByRole('dialog').getByText('Everyone who joins later can read this message.').waitFor();
  await button(page.getByRole('dialog'), 'Pin').click();
  bob.types(Array.from({ length: 200 }, (_, number) => `line ${number}`).join('\n'));
  await says(bobs, 'line 199');
  await isAccessible(bobs);
  await button(bobs, /ann pinned:.*the plan/).click();
  await bobs.locator('#log .text', { hasText: 'the plan' }).click();
  await button(bobs, 'Unpin').click();
  await button(bobs.getByRole('dialog'), 'Unpin').click();
  await page.locator('#pinned').waitFor({ state: 'hidden' });
});

test('the details of a message name those who have not reacted', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob', 'cid');
  await write(page, 'thumbs up, please');
  await bob.says(/thumbs up, please/);
  bob.types('!react ann +1');
  await button(page, '👍 from bob').waitFor();
  await page.locator('#log .text', { hasText: 'thumbs up' }).click();
  await page.getByText('No reaction from cid', { exact: true }).waitFor();
});

test('completion offers the writer’s word for everyone last, and it marks the message in any language', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  const bobs = await world.page(bob, { locale: 'de-DE' });
  await sees(page, 'ann', 'bob');
  await bobs.locator('header').getByText('ann').waitFor();
  await bobs.locator('#line').fill('@a');
  assert.deepEqual(await bobs.getByRole('option').allTextContents(), ['ann', 'alle']);
  await bobs.getByRole('option').last().click();
  await bobs.keyboard.type('los!\n');
  await page.locator('.mention', { hasText: '@alle los!' }).waitFor();
  await command(page, '!j ops');
  await page.getByRole('textbox', { name: 'Message #ops' }).waitFor();
  bob.types('@all again');
  await page.locator('#conversations').getByRole('img', { name: 'Mentions' }).waitFor();
  await isAccessible(page);
});

test('a search that is cut offers the rest, and takes a phrase', async () => {
  const [[ann], [page]] = await lobby('ann');
  ann.types([...Array(50).fill('north gate'), 'the gate in the north'].join('\n'));
  await says(page, 'the gate in the north');
  await page.locator('#search').fill('north gate');
  await button(page, 'Show more').click();
  await page.locator('#found > *').nth(50).waitFor();
  await button(page, 'Show more').waitFor({ state: 'hidden' });
  await page.locator('#search').fill('“north gate”');
  await page.locator('#found > *').nth(50).waitFor({ state: 'detached' });
  assert.equal(await page.locator('#found mark').first().textContent(), 'north gate');
  assert.ok(await button(page, 'Show more').isHidden());
});
