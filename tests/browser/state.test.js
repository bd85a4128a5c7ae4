// Tests that the page agrees with the node, the disk, the clock and other tabs, in browsers that lack features too.

import assert from 'node:assert/strict';
import { existsSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { test } from 'node:test';
import { button, changingUpdates, command, isAccessible, lobby, log, says, sees, world, write } from './steps.js';

test('all that came while no page was open is unread, until a tab shows it', async () => {
  const [ann, bob] = await Promise.all(['ann', 'bob'].map((name) => world.node(name, '--join', 'lobby')));
  await bob.says(/"members":\["\w+","\w+"\]/);
  for (let number = 1; number <= 120; number++) bob.types(`!p ann line ${number}`);
  await ann.says(/"private".*"line 120"/);
  const first = await world.page(ann);
  const second = await world.page(ann, { beside: first });
  await button(second, 'bob 120 new').waitFor();
  await first.locator('#line').fill('a draft');
  await second.waitForFunction(() => document.querySelector('#line').value === 'a draft');
  await button(first, 'bob 120 new').click();
  await button(first, 'Latest messages').click();
  await second.waitForFunction(() => document.title === '#lobby');
  // Another browser learns it from the node.
  await ann.says(/"event":"read".*"with":"bob"/);
  await Promise.all([first.close(), second.close()]);
  bob.types('!p ann one more');
  await ann.says(/"private".*"one more"/);
  await button(await world.page(ann), 'bob 1 new').waitFor();
});

test('a changed key and a silent inviter are shown for as long as they last', async () => {
  // A join may wait for the silent inviter until it is suspected.
  const ann = await world.node('ann', '--join', 'lobby', '--suspect-after', '5s');
  const page = await world.page(ann);
  const bob = await world.bareNode('bob', '--no-tracker', '--web', '--data', ':memory:', '--peer', (await ann.says(/"udp":"([^"]+)"/))[1], '--join', 'lobby');
  await sees(page, 'ann', 'bob');
  bob.types('!j boat\n!invite');
  const [, invitation] = await bob.says(/"text":"(decury:\w+)"/);
  bob.types('!q');
  await sees(page, 'ann');
  await bob.kill();
  await command(page, `!j ${invitation}`);
  await page.getByRole('heading', { name: 'Your invitation is pending' }).waitFor();
  await world.node('bob', '--join', 'lobby');
  await ann.says(/"view".*"bob~/);
  await page.reload();
  await page.getByRole('status').getByText('Is bob (2) your bob with a new key').waitFor();
  const [, other] = await ann.says(/"key_changed".*"user":"([^"]+)"/);
  ann.types(`!verify ${other}`);
  ann.types((await ann.says(/type (!verify \S+ [\d ]+)\./))[1]);
  await page.getByRole('status').getByText('Is bob (2) your bob with a new key').waitFor({ state: 'hidden' });
});

test('a wrong “Someone else” is corrected by mouse, and the conversation goes on', async () => {
  const ann = await world.node('ann', '--join', 'lobby');
  const page = await world.page(ann);
  const [, address] = await ann.says(/"udp":"([^"]+)"/);
  const startBob = () => world.bareNode('bob', '--no-tracker', '--web', '--data', ':memory:', '--peer', address, '--join', 'lobby');
  const lost = await startBob();
  await sees(page, 'ann', 'bob');
  lost.types('!p ann old times\n!q');
  await sees(page, 'ann');
  await startBob();
  await button(page.getByRole('status'), 'Someone else').waitFor();
  await button(page, 'Details').press('Enter');
  assert.equal(await page.getByRole('button', { name: 'Someone else' }).count(), 1);
  await button(page.getByRole('dialog'), 'Someone else').click();
  await page.keyboard.press('Escape');
  await button(page.getByRole('navigation'), 'bob (2)').click();
  await button(page, 'Details').click();
  for (const words of ['This is someone I know', 'It is bob', 'The codes match']) await button(page.getByRole('dialog'), words).click();
  await says(page, 'old times');
});

test('a wrong yes is taken back by mouse, and a mention from the list reaches one Bob', async () => {
  const ann = await world.node('ann', '--join', 'lobby');
  const page = await world.page(ann);
  const [, address] = await ann.says(/"udp":"([^"]+)"/);
  const startBob = () => world.bareNode('bob', '--no-tracker', '--web', '--data', ':memory:', '--peer', address, '--join', 'lobby');
  const first = await world.page(await startBob());
  await sees(page, 'ann', 'bob');
  const second = await world.page(await startBob());
  const [, other] = await ann.says(/"joined":\["(bob~\w+)"\]/);
  ann.types(`!trust ${other} --as bob`);
  await first.getByRole('status').getByText('has accepted another key as yours').waitFor();
  await command(page, '!verify bob');
  await button(page.getByRole('dialog'), 'Someone else').click();
  await first.getByRole('status').getByText('has accepted another key as yours').waitFor({ state: 'hidden' });
  await page.locator('header').getByText(/^ann, bob, bob \(2\) ·/).waitFor();

  await page.locator('#line').fill('@bob');
  await page.getByRole('option', { name: 'bob (2)' }).click();
  await page.keyboard.press('Enter');
  await says(page, '@bob (2)');
  await Promise.all([says(first, '@bob (2)'), says(second, '@bob')]);
  assert.deepEqual(await Promise.all([first, second].map((bob) => bob.locator('#log .mention').count())), [0, 1]);
});

test('each offer has its own state, which follows the disk', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  for (const name of ['one.txt', 'two.txt']) {
    writeFileSync(world.path(name), 'the same');
    bob.types(`!send #lobby ${name}`);
    await says(page, `${name} (8 bytes)`);
  }
  const [one, two] = ['one.txt', 'two.txt'].map((name) => page.locator('.msg', { hasText: name }));
  await button(one, 'Download').click();
  await one.getByText('Saved in Downloads').click();
  await one.getByText(`Saved as ${world.path('Downloads/one.txt')}`).waitFor();
  await button(two, 'Download').waitFor();
  rmSync(world.path('Downloads/one.txt'));
  await page.reload();
  await button(one, 'Download again').click();
  await one.getByText('Saved in').waitFor();
  assert.ok(existsSync(world.path('Downloads/one.txt')));

  // A real drop, of a folder and a file.
  mkdirSync(world.path('photos'));
  writeFileSync(world.path("it's $HOME.txt"), 'hello');
  const debug = await page.context().newCDPSession(page);
  const data = { items: [], files: ['photos', "it's $HOME.txt"].map((name) => world.path(name)), dragOperationsMask: 1 };
  for (const type of ['dragEnter', 'dragOver', 'drop']) await debug.send('Input.dispatchDragEvent', { type, x: 500, y: 300, data });
  await page.getByRole('status').getByText('photos is a folder').waitFor();
  await button(page, "Remove it's $HOME.txt").waitFor();
  await button(page, 'Send').click();
  await bob.says(/"name":"it's \$HOME.txt"/);
  assert.equal(statSync(world.path('ann/uploads')).mode & 0o777, 0o700);
});

test('clocks that jump change no order, and days pass', async () => {
  const node = await world.node('ann', '--join', 'lobby');
  // The clock is right only for the first and the last message.
  const prepare = changingUpdates(({ items }) => {
    for (const item of items.flatMap(({ value, values }) => value ?? values ?? [])) {
      if (item.at) item.at -= 864e8 * ({ one: 0, two: 2, three: 0 }[item.content.value.text] ?? 1);
    }
  });
  const page = await world.page(node, { prepare });
  await sees(page, 'ann');
  await write(page, 'one');
  await says(page, 'one');
  const bob = await world.node('bob', '--join', 'lobby');
  bob.types('two\nthree');
  await says(page, 'three');
  const rows = await page.locator('#log .text, #log > p').allTextContents();
  assert.deepEqual(rows.filter((row) => /^(one|two|three|bob joined)$/.test(row)), ['one', 'bob joined', 'two', 'three']);
  assert.equal(rows.filter((row) => row === 'Today').length, 2);
  await page.clock.setFixedTime(Date.now() + 864e5);
  await page.getByText('Today').first().waitFor({ state: 'hidden' });
});

test('the page works through a proxy, over plain HTTP and without storage, and says what is missing', async (t) => {
  let target;
  const proxy = createServer((outer) => {
    const inner = connect(target, '127.0.0.1');
    for (const [from, to] of [[outer, inner], [inner, outer]]) from.on('error', () => to.destroy()).pipe(to);
  });
  t.after(() => proxy.close());
  await new Promise((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  const node = await world.node('ann', '--join', 'lobby', '--web-url', `http://elsewhere.test:${proxy.address().port}/chat`);
  target = Number((await node.says(/on to \S+:(\d+)/))[1]);
  const prepare = (page) => page.addInitScript(() => {
    Object.defineProperty(window, 'localStorage', { get() { throw new DOMException('denied', 'SecurityError'); } });
  });
  const page = await world.page(node, { prepare });
  await write(page, 'hello');
  await says(page, 'hello');
  assert.deepEqual(await log(page), ['hello']);
  await page.getByRole('status').getByText('The browser stores nothing').waitFor();
  await button(page, 'Settings').click();
  await button(page, 'Notifications').click();
  await page.getByLabel('Show notifications in this browser').click();
  await page.getByRole('status').getByText('or over HTTPS').waitFor();
  await page.keyboard.press('Escape');
  await page.locator('#invite').click();
  await button(page, 'Copy').click();
  await button(page, 'Copied').waitFor();
  await isAccessible(page);
});
