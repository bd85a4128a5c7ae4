// While Decury is off, what changes a conversation waits in the outbox, and all else fails visibly.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { attach, button, isAccessible, log, says, sees, setting, world, write } from './steps.js';

/** Starts Ann in a secret group with Bob, and opens her page. `start()` starts her Decury again at the same address. */
async function camp() {
  const bob = await world.node('bob');
  let ann = await world.node('ann', '--web', '127.0.35.3:0');
  ann.types('!j camp --secret\n!invite');
  bob.types(`!j ${(await ann.says(/"text":"(decury:\w+)"/))[1]}`);
  await bob.says(/"event":"joined"/);
  const page = await world.page(ann);
  await sees(page, 'ann', 'bob');
  const stop = async () => {
    ann.types('!q');
    await ann.says(/"event":"bye"/);
    await ann.kill();
    await page.getByRole('status').getByText(/Decury has ended|Is it running/).waitFor();
  };
  const start = async () => {
    ann = await world.node('ann', '--web', new URL(ann.url).host);
    return ann;
  };
  return { bob, page, stop, start };
}

const rowOf = (page, text) => page.locator('#log > *', { hasText: text });

async function choose(page, text, choice) {
  await rowOf(page, text).locator('.text').hover();
  await button(rowOf(page, text), 'More').click();
  await button(page.locator('.about'), choice).click();
}

test('each button that is pressed while Decury is off acts once after its start, or has failed visibly', async () => {
  const { bob, page, stop, start } = await camp();
  const dialog = page.getByRole('dialog');
  for (const text of ['typo', 'regret', 'joke']) await write(page, text);
  await bob.says(/"text":"joke"/);
  await page.locator('.delivered').nth(2).waitFor();
  await stop();

  await choose(page, 'typo', 'Edit');
  await write(page, 'corrected');
  await choose(page, 'regret', 'Delete for everyone');
  await button(dialog, 'Delete').click();
  await choose(page, 'joke', 'React with 👍');
  await choose(page, 'joke', 'Reply');
  await write(page, 'answer');
  await attach(page, { name: 'notes.txt', mimeType: 'text/plain', buffer: Buffer.from('notes') });
  assert.deepEqual(await page.locator('.change bdi').allTextContents(), ['Waiting to become “corrected”', 'Waiting to be deleted', '👍']);
  await isAccessible(page);

  const press = async (...names) => {
    for (const name of names) await button(dialog, name).last().click();
  };
  const details = async (...names) => {
    await button(page, 'Details').click();
    await press(...names);
  };
  const enter = async (text) => {
    await dialog.getByRole('textbox').fill(text);
    await page.keyboard.press('Enter');
  };
  const requests = {
    title: () => details().then(() => enter('Other')),
    invite: () => details('Invite'),
    alerts: () => details().then(() => dialog.getByRole('radio', { name: 'Off' }).click()),
    leave: () => details('Leave', 'Leave'),
    takeOver: () => details('Advanced', 'Continue as my group', 'Continue as mine'),
    admin: () => details(/^bob/, 'Make admin', 'Make admin'),
    codes: () => details(/^bob/, 'Compare codes'),
    block: () => details(/^bob/, 'Block', 'Block'),
    remove: () => details(/^bob/, 'Remove from the group', 'Remove'),
    erase: () => details('Delete conversation', 'Delete'),
    create: () => button(page, 'New group').click().then(() => enter('Other')),
    join: () => button(page, 'Join a group').click().then(() => enter('other')),
    name: () => setting(page).then(() => enter('Other')),
    allAlerts: () => setting(page, 'Notifications').then(() => dialog.getByRole('radio', { name: 'Off' }).click()),
    computer: () => setting(page, 'Devices', 'Add a computer'),
    phone: () => setting(page, 'Devices', 'Open on my phone'),
    key: () => setting(page, 'Security', 'Replace my key', 'Replace my key'),
    backup: () => setting(page, 'Security', 'Make a backup', 'Save the backup'),
    peer: () => setting(page, 'Advanced').then(() => enter('127.0.0.1:9')),
    quit: () => setting(page, 'Quit', 'Quit'),
  };
  const failure = page.getByText('so this was not done');
  for (const [name, request] of Object.entries(requests)) {
    await request();
    await failure.waitFor().catch((error) => assert.fail(`${name}: ${error}`));
    const dismiss = button(page.locator('#notices > div', { has: failure }), 'Dismiss');
    if (await dismiss.count()) await dismiss.click();
    await page.keyboard.press('Escape');
    await dialog.waitFor({ state: 'hidden' });
  }

  await page.close();
  const reopened = await world.page(await start(), { beside: page });
  await bob.says(/"name":"notes.txt"/);
  await write(reopened, 'end');
  const bobs = await world.page(bob);
  for (const screen of [reopened, bobs]) {
    await says(screen, 'end');
    await sees(screen, 'ann', 'bob');
    await button(screen, '👍 from ann').waitFor();
    assert.deepEqual(await log(screen), ['corrected', 'This message was deleted.', 'joke', 'answer', 'notes.txt (5 bytes)', 'end']);
    assert.equal(await screen.locator('#title').textContent(), '# camp');
    assert.equal(await screen.locator('[data-chat^="#"], .change').count(), 1);
  }
});

test('a line that has waited for a group that its writer is no longer in stays in sight', async () => {
  const { page, stop, start } = await camp();
  await stop();
  await write(page, 'still there?');
  await page.close();
  const ann = await start();
  ann.types('!e camp');
  await ann.says(/"event":"left"/);
  const reopened = await world.page(ann, { beside: page });
  await reopened.getByRole('status').getByText(/Not sent: .?still there/).waitFor();
});

test('a cancelled photo gives its caption back, a change can be cancelled, and an empty edit offers to delete', async () => {
  const { page, stop } = await camp();
  await write(page, 'typo');
  await page.locator('.delivered').waitFor();
  await stop();
  await attach(page, ['first.txt', 'second.txt'].map((name) => ({ name, mimeType: 'text/plain', buffer: Buffer.from(name) })), 'our tent');
  await button(rowOf(page, 'first.txt'), 'Cancel').click();
  assert.equal(await page.locator('#line').inputValue(), 'our tent');

  await choose(page, 'typo', 'Edit');
  await write(page, '');
  await page.getByRole('heading', { name: 'Delete this message for everyone?' }).waitFor();
  await button(page.getByRole('dialog'), 'Delete').click();
  await button(page.locator('.change'), 'Cancel').click();
  await page.locator('.change').waitFor({ state: 'detached' });
  assert.equal(await page.locator('#line').inputValue(), 'our tent');
});
