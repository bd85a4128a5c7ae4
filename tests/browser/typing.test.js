// What a person types is data: it arrives as it is, or stays where it was, with a reason in her language.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { translator } from './languages.js';
import { button, says, world, write } from './steps.js';

const de = translator('de');
const SEED = Number(process.env.SEED ?? 1);
const BEGINNINGS = ['>> bob:', '>>bob', '!wichtig', '!!!', '!?', '!!Achtung!!', '/usr/bin', '//x', '"Kegeln', '-', '--secret', '???', '#lobby', '@bob', '🎿', 'Kegeln', 'שלום', 'C:\\Users'];
const PARTS = ['"', '„so“', '\'', '🏖️', '>>', '!p', 'total', '--secret', '~/a b.txt', '\\', 'Мар’яна', '你好', 'مرحبا', '-', '#x', '{"a":1}', '<b>'];

/** Returns a text for each beginning, with other parts behind it. */
function awkwardTexts() {
  let state = Math.imul(SEED, 0x9e3779b1);
  const below = (bound) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return (state >>> 8) % bound;
  };
  return BEGINNINGS.map((first) => [first, ...Array.from({ length: below(3) }, () => PARTS[below(PARTS.length)])].join(' '));
}

/** Matches an event with these fields, in this order. */
function event(fields) {
  const literal = (pair) => pair.map((part) => JSON.stringify(part)).join(':').replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  return new RegExp(Object.entries(fields).map(literal).join('.*'));
}

/** Opens Ann's page in German. Bob is at a terminal. */
async function camp() {
  const [ann, bob] = await Promise.all(['ann', 'bob'].map((name) => world.node(name, '--join', 'lobby')));
  const page = await world.page(ann, { locale: 'de-DE' });
  await page.locator('header').getByText('bob').waitFor();
  return { ann, bob, page, dialog: page.getByRole('dialog') };
}

test('a line and an edit arrive as typed, in the open conversation', async () => {
  const { bob, page } = await camp();
  const confirmIfHeld = async (text) => {
    if (!/^(>> ?bob(:| |$)|!p )/.test(text)) return;
    await page.getByRole('alert').getByText(de('This looks like a command, and was not sent.')).waitFor();
    assert.equal(await page.locator('#line').inputValue(), text);
    await button(page, de('Send as text')).click();
  };
  for (const text of awkwardTexts()) {
    await write(page, text);
    await confirmIfHeld(text);
    await bob.says(event({ event: 'message', group: 'lobby', text }));
  }
  await write(page, 'draft');
  await says(page, 'draft');
  for (const text of [...awkwardTexts(), '!p bob psst']) {
    await page.locator('#line').press('ArrowUp');
    await page.locator('#context').waitFor();
    await write(page, text);
    await confirmIfHeld(text);
    await bob.says(event({ event: 'edited', text }));
    await page.locator('#log .change').waitFor({ state: 'detached' });
  }
  assert.deepEqual(page.errors, []);
});

test('a title and a name are taken as typed', async () => {
  const { bob, page, dialog } = await camp();
  const save = async (label, text) => {
    await dialog.getByLabel(de(label)).fill(text);
    await page.keyboard.press('Enter');
  };
  const dismiss = async (reason, text) => {
    await button(page.getByRole('status').locator('div', { hasText: de(reason) }), de('Dismiss')).click();
    assert.equal(await dialog.getByRole('textbox').inputValue(), text);
  };
  await button(page, de('Details')).click();
  for (const title of awkwardTexts()) {
    await save('Group name', title);
    await bob.says(event({ event: 'topic', text: title }));
    await page.waitForFunction((text) => document.querySelector('#title').textContent === text, title);
  }
  await page.keyboard.press('Escape');
  await button(page, de('Settings')).click();
  for (const name of awkwardTexts()) {
    await save('Your name', name);
    if (/[:~@#]/.test(name)) await dismiss('a name cannot have any of : ~ @ # ( )', name);
    else await bob.says(event({ display_name: name }));
  }
  await button(dialog, de('Advanced')).click();
  for (const text of awkwardTexts()) {
    await save('Look for a friend’s computer at an address', text);
    await dismiss('this is no address. Write it with its port, as in 192.0.2.7:7467', text);
  }
});

test('a new group has its name as typed, and a refused one stays in its form', async () => {
  const { page, dialog } = await camp();
  const submit = async (form, text) => {
    await page.keyboard.press('Escape');
    await button(page.getByRole('navigation'), de(form)).click();
    await dialog.getByRole('textbox').fill(text);
    await page.keyboard.press('Enter');
  };
  const isRefused = async (text, reason) => {
    await dialog.getByRole('alert').getByText(de(reason)).waitFor();
    assert.equal(await dialog.getByRole('textbox').inputValue(), text);
  };
  const texts = awkwardTexts().filter((text) => !text.startsWith('#lobby'));
  for (const text of texts) {
    await submit('Join a group', text);
    await isRefused(text, 'no open group has this name. If your friends’ group is secret, ask them for an invitation');
  }
  for (const title of ['Urlaub 🎿', 'Urlaub 🏖️', ...texts]) {
    await submit('New group', title);
    await page.waitForFunction((text) => document.querySelector('#title').textContent === text, title);
    await write(page, 'first');
    await says(page, 'first');
    assert.equal(await page.locator('#log').getByText(de('{user} named the group “{title}”')).count(), 0, title);
  }
  await submit('New group', 'urlaub 🎿');
  await isRefused('urlaub 🎿', 'you are in a group with this name already. Choose another name');
});
