// Tests of names, titles, reactions, edits, marks, blocks and removals.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { button, command, isAccessible, lobby, log, says, sees, setting, world, write } from './steps.js';

const choose = (page, text) => page.locator('.msg:not(.sending) .text').getByText(text, { exact: true }).click();
const dialog = (page) => page.getByRole('dialog');

async function save(page, label, text) {
  await page.getByRole('textbox', { name: label }).fill(text);
  await page.keyboard.press('Enter');
}

test('names, titles, reactions and edits reach everyone, and stay text', async () => {
  const [, [ann, bob]] = await lobby('ann', 'bob');
  const [name, title, edit] = ['<img src=x>Änne', '<img src=x onerror=alert(1)>', '<img src=x> at *eight*'];
  await button(ann, 'Settings').click();
  await save(ann, 'Your name', name);
  await ann.getByLabel('Theme').selectOption('dark');
  await sees(bob, name, 'bob');
  await isAccessible(ann);
  await ann.keyboard.press('Escape');
  await button(ann, 'Details').click();
  await save(ann, 'Group name', title);
  await bob.getByRole('heading', { name: title, exact: true }).waitFor();
  await isAccessible(ann);
  await ann.keyboard.press('Escape');

  await write(ann, 'at seven');
  await choose(bob, 'at seven');
  assert.equal(await button(bob, /Edit|Delete/).count(), 0);
  await button(bob, 'React with 👍').click();
  await button(ann, '👍 from bob').click();
  await button(bob, /👍 from.*nne/).click();
  await button(ann, /👍 from.*bob/).waitFor({ state: 'detached' });
  await ann.locator('#line').fill('a draft');
  await choose(ann, 'at seven');
  await button(ann, 'Edit').click();
  await write(ann, edit);
  await bob.locator('#log b').getByText('eight').waitFor();
  assert.equal(await ann.locator('#line').inputValue(), 'a draft');
  await write(ann, 'oops');
  await choose(ann, 'oops');
  await button(ann, 'Delete for everyone').click();
  await button(dialog(ann), 'Delete').click();
  for (const isReloaded of [false, true]) {
    if (isReloaded) await bob.reload();
    await Promise.all([says(bob, 'This message was deleted.'), button(bob, `👍 from ${name}`).waitFor(), bob.getByText('edited ·').waitFor()]);
    assert.deepEqual(await log(bob), ['<img src=x> at eight', 'This message was deleted.']);
    assert.deepEqual([await bob.locator('img').count(), await bob.locator('#title').textContent()], [0, title]);
  }

  await bob.locator('#line').pressSequentially('hi @a');
  await bob.getByRole('option', { name }).waitFor();
  await isAccessible(bob);
  await bob.keyboard.press('Enter');
  assert.equal(await bob.locator('#line').inputValue(), `hi @${name} `);
  await command(bob, '!keep lobby on');
  await ann.locator('#log > p').getByText('bob also gets these messages while away').waitFor();
  await command(bob, '!lm');
  await dialog(bob).getByText(name).waitFor();
  await bob.keyboard.press('Escape');
  const [download] = await Promise.all([bob.waitForEvent('download'), command(bob, '!export text all.txt')]);
  assert.match(readFileSync(await download.path(), 'utf8'), /at \*?eight/);
});

test('a mark tells what waits, also after a reload, and a private message can be answered', async () => {
  const [[ann, bob], [page]] = await lobby('ann', 'bob');
  bob.types('!p ann psst');
  await button(page, 'bob 1 new').waitFor();
  bob.types('!fault cut');
  await bob.says(/"fault"/);
  await write(page, 'for all');
  await says(page, 'for all');
  await page.reload();
  await page.getByRole('img', { name: 'bob does not have it yet' }).waitFor();
  await command(page, '!w @bob');
  await choose(page, 'psst');
  await button(page, 'Reply').click();
  await write(page, 'yes?');
  await says(page, 'yes?');
  await page.reload();
  await page.getByRole('img', { name: 'Waiting until' }).waitFor();
  bob.types('!fault clear');
  await bob.says(/"private".*"yes\?".*"reply_to"/);
  await page.getByRole('img', { name: 'Delivered' }).waitFor();
  ann.types('!w lobby');
  await button(page, '# lobby').click();
  await page.getByRole('img', { name: 'Delivered' }).waitFor();
});

test('a member is blocked, and removed from a group that is made secret for that', async () => {
  const nodes = await Promise.all(['ann', 'bob', 'eve'].map((name) => world.node(name, '--join', 'lobby')));
  const page = await world.page(nodes[0]);
  const about = async (user, ...choices) => {
    await button(page, 'Details').click();
    await button(dialog(page), user).click();
    for (const choice of choices) await button(dialog(page), choice).click();
  };
  await sees(page, 'ann', 'bob', 'eve');
  await command(page, '!topic Camp');
  nodes[2].types('spam');
  await says(page, 'spam');
  await about('eve', 'Block', 'Block');
  await page.getByRole('log').getByText('spam').waitFor({ state: 'detached' });
  await page.reload();
  await setting(page, 'Security', 'Unblock eve');
  await page.getByText('You have blocked no one').waitFor();
  await button(page, /^Back$/).click();
  await button(page, 'Advanced').click();
  const [download] = await Promise.all([page.waitForEvent('download'), button(page, 'Export as JSON').click()]);
  assert.match(readFileSync(await download.path(), 'utf8'), /spam/);
  await page.keyboard.press('Escape');
  await says(page, 'spam');
  await about('eve', 'Continue without this person');
  await button(page, 'Make it secret').waitFor();
  await isAccessible(page);
  await button(page, 'Make it secret').click();
  await page.locator('header').getByText('by invitation').waitFor();
  nodes[1].types(`!e lobby\n!j ${(await nodes[1].says(/"private".*(decury:\w+)/))[1]}`);
  await sees(page, 'ann', 'bob');
  const bobs = await world.page(nodes[1]);
  await sees(bobs, 'ann', 'bob');
  await about('bob', 'Remove from the group', 'Remove');
  await bobs.getByRole('log').getByText('you have been removed').waitFor();
  await bobs.locator('#line').waitFor({ state: 'hidden' });
  await sees(page, 'ann');
  await page.reload();
  await page.getByRole('heading', { name: 'Camp', exact: true }).waitFor();
});

test('a pasted image is sent only after it was shown', async () => {
  const [[node], [page]] = await lobby('ann');
  const paste = (name) => page.locator('#line').evaluate(async (line, name) => {
    const canvas = new OffscreenCanvas(2, 2);
    canvas.getContext('2d');
    const clipboardData = new DataTransfer();
    clipboardData.items.add(new File([await canvas.convertToBlob()], name));
    line.dispatchEvent(new ClipboardEvent('paste', { clipboardData }));
  }, name);
  await paste('wrong.png');
  await page.waitForFunction(() => document.querySelector('#attached img')?.naturalWidth === 2);
  await isAccessible(page);
  await button(page, 'Remove wrong.png').click();
  await paste('right.png');
  await button(page, 'Remove right.png').waitFor();
  await button(page, 'Send').click();
  await node.says(/"message".*right.png/);
  await page.locator('.file img').waitFor();
  assert.doesNotMatch((await log(page)).join(), /wrong/);
});
