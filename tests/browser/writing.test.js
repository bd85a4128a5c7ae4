// Tests of where typed and pasted text goes, and that it arrives as it is.

import assert from 'node:assert/strict';
import { truncateSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { photo } from './samples.js';
import { attach, button, command, isAccessible, lobby, log, says, sees, withCut, world, write } from './steps.js';

/** @typedef {import('playwright-core').Page} Page */

/** @param {Page} page */
const status = (page) => page.getByRole('status');

/** @param {Page} page */
const asked = (page) => page.locator('#asked');

test('nothing runs unasked, and what is held back stays in the line', async () => {
  const [[ann, bob], [page]] = await lobby('ann', 'bob');
  for (const text of ['/e', '/q', '/j kidding', '>> bob: what shall we give Cleo?']) {
    await write(page, text);
    await button(asked(page), 'Run the command').waitFor();
    assert.equal(await page.locator('#line').inputValue(), text);
    if (text === '/e') await isAccessible(page);
    await button(asked(page), text.startsWith('/') ? 'Send as text' : 'Run the command').click();
  }
  await bob.says(/"private".*"what shall we give Cleo\?"/);
  await page.getByRole('textbox', { name: 'Message bob' }).waitFor();
  await command(page, '!w lobby');
  await says(page, '/j kidding');
  assert.deepEqual(await log(page), ['/e', '/q', '/j kidding']);

  await command(page, '!w nowhere');
  await status(page).getByText('The command was not run.').waitFor();
  assert.equal(await page.locator('#line').inputValue(), '!w nowhere');
  await command(page, '!j ops');
  await page.getByRole('textbox', { name: 'Message #ops' }).waitFor();
  // The terminal has kept its group.
  ann.types('after');
  await bob.says(/"message".*"group":"lobby".*"after"/);
});

test('a question is about the text that stands in the line, in its own conversation', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  await command(page, '!j ops');
  await page.getByRole('textbox', { name: 'Message #ops' }).waitFor();
  await write(page, '!p bob pay 1');
  await button(asked(page), 'Run the command').waitFor();
  await button(page, '# lobby').click();
  await asked(page).getByRole('alert').waitFor({ state: 'detached' });
  await button(page, /^# ops/).click();
  await page.reload();
  await button(asked(page), 'Run the command').waitFor();
  await page.locator('#line').press('End');
  await page.locator('#line').pressSequentially('00');
  await asked(page).getByRole('alert').waitFor({ state: 'detached' });
  await page.locator('#line').press('Enter');
  await button(asked(page), 'Run the command').click();
  await bob.says(/"private".*"pay 100"/);
});

test('lines that come back after a cut each have their own question', async () => {
  const [[ann, bob]] = await lobby('ann', 'bob');
  let isCut = false;
  let socket;
  const page = await world.page(ann);
  await withCut(page, () => isCut, (opened) => {
    socket = opened;
    opened.connectToServer();
  });
  await page.reload();
  await sees(page, 'ann', 'bob');
  isCut = true;
  await socket.close();
  await write(page, '!help me please');
  await write(page, '>> bob: psst');
  await page.locator('#line').fill('half typed');
  isCut = false;
  await asked(page).getByRole('alert').nth(1).waitFor();
  assert.deepEqual(await asked(page).locator('q:visible').allTextContents(), ['!help me please', '>> bob: psst']);
  await button(asked(page).getByRole('alert').first(), 'Send as text').click();
  await bob.says(/"message".*"!help me please"/);
  assert.equal(await page.locator('#line').inputValue(), '>> bob: psst\nhalf typed');

  // A command that fails stays out of the next message.
  await page.locator('#line').fill('!w nowhere');
  await page.locator('#line').press('Enter');
  await button(asked(page), 'Run the command').waitFor();
  await page.locator('#line').fill('!w nowhere\nnext');
  await button(asked(page), 'Run the command').click();
  await status(page).getByText('Not sent:').waitFor();
  assert.equal(await page.locator('#line').inputValue(), 'next');
});

test('an invitation in an edit or a caption gets the same question', async () => {
  const [[ann], [page]] = await lobby('ann');
  const bob = await world.node('bob');
  bob.types('!j plot --secret\n!invite');
  const [, invitation] = await bob.says(/"text":"(decury:\w+)"/);
  await write(page, 'first');
  await says(page, 'first');
  await page.locator('#line').press('ArrowUp');
  await write(page, `see ${invitation}`);
  await asked(page).getByText('looks like an invitation').waitFor();
  assert.deepEqual(await asked(page).locator('.choice').allTextContents(), ['Send as text']);
  assert.deepEqual(await log(page), ['first']);
  await button(asked(page), 'Send as text').click();
  await ann.says(/"edited".*see decury:/);

  const files = ['a.txt', 'b.txt'].map((name) => ({ name, mimeType: 'text/plain', buffer: Buffer.from(name) }));
  await attach(page, files, `with ${invitation}`);
  await asked(page).getByText('looks like an invitation').waitFor();
  assert.equal(await page.locator('#line').inputValue(), `with ${invitation}`);
  assert.deepEqual(await page.locator('#attached bdi').allTextContents(), ['a.txt', 'b.txt']);
  assert.equal(await page.locator('#log .frame').count(), 0);
  await button(asked(page), 'Send as text').click();
  await page.locator('#log > :not(.sending) .frame').nth(1).waitFor();
  assert.equal(await page.locator('#log .caption').textContent(), `with ${invitation}`);
});

test('a text follows the photos before it, and a caption is what stood there at Enter', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  // No photo is prepared until the test says so.
  await page.evaluate(() => {
    const { arrayBuffer } = Blob.prototype;
    const isAllowed = new Promise((resolve) => { window.allow = resolve; });
    Blob.prototype.arrayBuffer = function held() {
      return isAllowed.then(() => arrayBuffer.call(this));
    };
  });
  const names = Array.from({ length: 10 }, (_, index) => `photo-${index}.jpg`);
  await attach(page, names.map((name) => ({ name, mimeType: 'image/jpeg', buffer: photo('tagged.jpg') })), 'From the hike');
  await write(page, 'The last one is the best');
  await page.getByText('Waiting for photo-0.jpg').waitFor();
  await page.locator('#line').fill('half a sent');
  await isAccessible(page);
  await page.evaluate(() => window.allow());
  await bob.says(/The last one is the best/);
  const arrived = bob.lines.filter((line) => line.includes('"event":"message"')).map((line) => line.match(/photo-\d\.jpg|The last one/)[0]);
  assert.deepEqual(arrived, [...names, 'The last one']);
  await says(page, 'The last one is the best');
  assert.deepEqual(await page.locator('#log .caption').allTextContents(), ['From the hike']);
  assert.equal(await page.locator('#line').inputValue(), 'half a sent');
});

test('a reload keeps the name of a file that is too large to copy', async () => {
  const [[node], [page]] = await lobby('ann');
  const path = world.path('film.bin');
  writeFileSync(path, '');
  truncateSync(path, 65 << 20);
  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), page.locator('#attach').click()]);
  await chooser.setFiles(path);
  await page.locator('#attached [aria-busy=false]').waitFor();
  await page.reload();
  await button(page, 'Attach it again').waitFor();
  await write(page, 'the film');
  await status(page).getByText('film.bin: the page was reloaded').waitFor();
  assert.equal(await page.locator('#line').inputValue(), 'the film');
  const [again] = await Promise.all([page.waitForEvent('filechooser'), button(page, 'Attach it again').click()]);
  await again.setFiles({ name: 'short.bin', mimeType: 'text/plain', buffer: Buffer.from('short') });
  await button(page, 'Remove film.bin').waitFor({ state: 'detached' });
  await button(page, 'Send').click();
  await node.says(/"name":"short.bin"/);
});

test('the outbox and the drafts of release 0.9.0 lose nothing', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  await page.evaluate(async () => {
    const { withFiles } = await import(new URL('file-store.js', document.querySelector('[type=module]').src));
    const drafted = new File(['drafted'], 'drafted.txt');
    await withFiles((files) => files.put([{ id: 'd', file: drafted, original: drafted }], 'draft ann #lobby'));
    await withFiles((files) => files.put(new File(['notes'], 'notes.txt'), 'e1'));
    // This tab must not send them.
    WebSocket.prototype.send = () => {};
    const entries = [
      { text: 'one', how: { pasted: false } },
      { text: 'notes.txt', how: { caption: 'my notes' }, file: { bytes: 5, done: 0 } },
      { text: '!p bob psst', how: {} },
      { text: '!help me', how: { as_text: true } },
    ];
    for (const [rank, entry] of entries.entries()) {
      localStorage.setItem(`decury/outbox / ann e${rank}`, JSON.stringify({ ...entry, id: `e${rank}`, rank, chat: '#lobby', state: 'waiting', keys: [] }));
    }
  });
  await page.addInitScript(() => localStorage.setItem('decury ann attached #lobby', '"a-version"'));
  await page.reload();
  await bob.says(/"message".*"!help me"/);
  await says(page, '!help me');
  assert.deepEqual((await log(page)).map((text) => text.replace(/ \(.*/, '')), ['one', 'notes.txt', 'my notes', '!help me']);
  assert.equal(await page.locator('#line').inputValue(), '!p bob psst');
  await button(page, 'Remove drafted.txt').waitFor();
});

test('a line for a group leaves a private conversation open', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  await command(page, '!p bob first');
  await says(page, 'first');
  await command(page, '!p #lobby for all');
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
  await button(asked(page), 'Send as text').click();
  await ann.says(/"message".*" !p bob psst"/);
  await write(page, `"${invitation.slice(0, 40)}\n${invitation.slice(40)}"`);
  await asked(page).getByText('looks like an invitation').waitFor();
  await isAccessible(page);
  await button(asked(page), 'Join').click();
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
