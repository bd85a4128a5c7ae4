// Tests of what people do in the page, with real nodes and a real browser.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { attach, button, command, isAccessible, lobby, log, says, sees, setting, wholeLog, withCut, world, write } from './steps.js';

test('a private message arrives, is counted, and is confirmed', async () => {
  const [, [ann, bob]] = await lobby('ann', 'bob');
  await button(ann, /^bob/).first().click();
  await write(ann, 'psst');
  await ann.getByRole('log').getByRole('img', { name: 'Delivered' }).waitFor();
  const conversation = bob.locator('#conversations').getByRole('button', { name: 'ann 1 new' });
  await conversation.waitFor();
  assert.match(await bob.title(), /^\(1\)/);
  await conversation.click();
  await says(bob, 'psst');
  await says(bob, '1 new');
  await bob.waitForFunction(() => document.title === 'ann');
});

test('a click on a conversation counts although a message arrives meanwhile', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  bob.types('!p ann one');
  await button(page, 'bob 1 new').hover();
  await page.mouse.down();
  bob.types('!p ann two');
  await button(page, 'bob 2 new').waitFor();
  await page.mouse.up();
  await says(page, 'two');
});

test('a command never reaches the group as text', async () => {
  const [, [ann, bob]] = await lobby('ann', 'bob');
  await command(ann, '!p bob my PIN is 1234\nand 5678');
  await ann.getByRole('heading', { name: 'bob' }).waitFor();
  await says(ann, 'my PIN is 1234\nand 5678');
  await button(ann, '# lobby').click();
  await command(ann, '!help p');
  await ann.getByRole('dialog').getByText('send a private message').waitFor();
  await ann.keyboard.press('Escape');
  await command(ann, '/j');
  await ann.getByRole('status').getByText('The command was not run.').waitFor();
  assert.equal(await ann.locator('#line').inputValue(), '/j', 'what was refused can be corrected');
  await write(ann, '!!wow');
  await write(ann, '/etc/hosts');
  await says(bob, '/etc/hosts');
  assert.deepEqual(await log(bob), ['!!wow', '/etc/hosts']);
  // A click on an avatar opens the private conversation.
  await button(bob.getByRole('log'), 'ann').click();
  await says(bob, 'my PIN is 1234\nand 5678');
});

test('a text that the node has not received is sent after its restart', async () => {
  // No other test uses this address, so none takes the port between the two starts.
  const node = await world.node('ann', '--join', 'lobby', '--web', '127.0.35.1:0');
  const page = await world.page(node);
  await sees(page, 'ann');
  await node.kill();
  await page.getByRole('status').getByText('Connecting to Decury').waitFor();
  await write(page, 'one');
  await write(page, 'two');
  const { url } = await world.node('ann', '--web', new URL(node.url).host);
  await page.getByRole('heading', { name: 'Open this page at its new address' }).waitFor();
  await isAccessible(page);
  // Only the part behind the `#` differs.
  await page.evaluate((url) => { location.href = url; }, url);
  await sees(page, 'ann');
  await says(page, 'two');
  await page.reload();
  await says(page, 'two');
  assert.deepEqual(await log(page), ['one', 'two']);
  assert.equal(await page.locator('#line').inputValue(), '');
  await page.locator('#line').fill('three');
  await page.reload();
  await says(page, 'two');
  assert.equal(await page.locator('#line').inputValue(), 'three');
});

test('text from others never becomes a part of the page', async () => {
  const [, [ann, bob]] = await lobby('ann', 'bob');
  const text = '<img src=x onerror="document.title=1"><b>bold</b> https://example.org/?a=<i>';
  await write(ann, text);
  await says(bob, text);
  assert.deepEqual([await bob.locator('#log img').count(), await bob.locator('#log b').count()], [0, 0]);
  assert.deepEqual(await log(bob), [text]);
});

test('markup looks as in the terminal, and a message has several lines', async () => {
  const [[node], [ann]] = await lobby('ann');
  // A screen that holds all examples.
  const bob = await world.page(await world.node('bob', '--join', 'lobby'), { viewport: { width: 800, height: 3000 } });
  await write(ann, '*one*\n_two_');
  await bob.locator('#log b').getByText('one', { exact: true }).waitFor();
  assert.deepEqual(await log(bob), ['one\ntwo']);
  const examples = JSON.parse(readFileSync(new URL('../markup.json', import.meta.url), 'utf8'));
  examples.forEach(([typed]) => node.types(`!text ${JSON.stringify(typed)}`));
  await bob.locator('#log .text').nth(examples.length).waitFor();
  const shown = await bob.locator('#log .text').evaluateAll((texts) => {
    const name = ({ localName, className, style, textContent, attributes }) => {
      if (localName === 'a') return attributes.href.value === textContent ? 'link' : 'wrong link';
      if (className === 'coloured') return `color=${style.getPropertyValue('--given').slice(1)}`;
      return className || (localName !== 'span' ? localName : `size=${parseInt(style.fontSize)}`);
    };
    const flat = (node, names) => {
      if (node.nodeType === 3) return names.length ? `<${names.join(' ')}:${node.data}>` : node.data;
      return [...node.childNodes].map((child) => flat(child, [...names, name(node)])).join('');
    };
    return texts.map((text) => [...text.childNodes].map((node) => flat(node, [])).join(''));
  });
  assert.deepEqual(shown.slice(1), examples.map((example) => example.at(-1)));
});

test('a message with thousands of links does not stop the conversation', async () => {
  const [, [ann, bob]] = await lobby('ann', 'bob');
  await write(ann, 'http://ab '.repeat(6500));
  await write(ann, 'Still there?');
  await bob.getByRole('log').getByText('Still there?').waitFor();
  assert.equal(await bob.locator('#log a').count(), 100);
});

test('a reply shows what it answers', async () => {
  const [, [ann, bob]] = await lobby('ann', 'bob');
  await write(ann, 'Who brings the ropes?');
  await bob.getByRole('log').getByText('Who brings the ropes?').click();
  await button(bob, 'Reply').click();
  await write(bob, 'I do.\nTwo of them.');
  await ann.locator('#log q').getByText('ann: Who brings the ropes?').waitFor();
  await says(ann, 'I do.\nTwo of them.');
  assert.equal((await log(ann))[1], 'I do.\nTwo of them.');
  await command(ann, '!re bob thanks');
  await bob.locator('#log q').getByText('bob: I do.').waitFor();
  await isAccessible(ann);
});

test('search finds a message and shows it where it was said', async () => {
  const nodes = await Promise.all(['ann', 'bob'].map((name) => world.node(name, '--join', 'lobby')));
  await nodes[1].says(/"members":\["\w+","\w+"\]/);
  nodes[1].types('The mooring is free.');
  for (let number = 1; number <= 250; number++) nodes[1].types(`line ${number}`);
  await nodes[0].says(/"message".*"line 250"/);
  const page = await world.page(nodes[0]);
  await button(page, 'Latest messages').click();
  await says(page, 'line 250');
  await page.getByRole('searchbox').pressSequentially('mooring');
  const found = button(page.locator('#found'), /The mooring is free/);
  await found.waitFor();
  await isAccessible(page);
  await found.click();
  await page.locator('.sought').getByText('The mooring is free.').waitFor();
  assert.ok((await log(page)).includes('line 2'));
  await button(page, 'Latest messages').click();
  await says(page, 'line 250');
});

test('one setting decides about notifications, and each comes once', { timeout: 120_000 }, async () => {
  const [ann, bob] = await Promise.all(['ann', 'bob'].map((name) => world.node(name, '--join', 'lobby')));
  // Chromium without a screen shows no notifications, and all its pages have the focus.
  const notified = [];
  let wake = () => {};
  const report = (text) => {
    notified.push(text);
    wake();
  };
  const pretend = (page) => page.addInitScript(() => {
    window.Notification = class {
      static permission = 'granted';
      static requestPermission = async () => 'granted';
      constructor(title, { body, renotify, tag }) {
        window.shown.add(tag);
        this.close = () => window.shown.delete(tag);
        window.report(`${title}: ${body}${renotify ? '' : ' (silent)'}`);
      }
    };
    window.shown = new Set();
    document.hasFocus = () => !window.isAway;
  });
  const prepare = (page) => Promise.all([page.exposeFunction('report', report), pretend(page)]);
  const page = await world.page(ann, { prepare });
  const tab = await world.page(ann, { prepare, beside: page });
  await Promise.all([sees(page, 'ann', 'bob'), sees(tab, 'ann', 'bob')]);
  await setting(page, 'Notifications');
  await page.getByLabel('Show notifications in this browser').check();
  await page.keyboard.press('Escape');
  const setAway = (isAway) => Promise.all([page, tab].map((each) => each.evaluate((isAway) => {
    window.isAway = isAway;
    dispatchEvent(new Event('blur'));
  }, isAway)));
  await setAway(true);
  const all = [];
  const say = async (line, notification) => {
    const shown = new Promise((resolve) => { wake = resolve; });
    bob.types(line);
    await shown;
    all.push(notification);
    assert.deepEqual(notified, all);
  };
  await say('Joann is late\ntea, *Ann*?', 'bob in #lobby: tea, Ann?');
  await say('!p ann psst', 'bob: psst');
  await button(page, 'Details').click();
  await page.getByRole('radio', { name: 'All' }).check();
  await ann.says(/for #lobby, the bell rings for all/);
  ann.types('!notify off @bob');
  await ann.says(/the bell is off/);
  await say('!p ann unheard\nfor everyone', 'bob in #lobby: for everyone');
  ann.types('!notify off #lobby');
  await page.getByRole('radio', { name: 'Off', checked: true }).waitFor();
  await page.keyboard.press('Escape');
  // Muted conversations don't count.
  await page.waitForFunction(() => document.title === '#lobby');
  ann.types('!notify all @bob');
  await page.waitForFunction(() => document.title.startsWith('(2)'));
  ann.types('!notify all #lobby');
  await page.waitForFunction(() => document.title.startsWith('(5)'));
  await setAway(false);
  await page.waitForFunction(() => document.title.startsWith('(2)'));
  // The user has read the group, and has clicked no notification.
  const stillShown = () => Promise.all([page, tab].map((each) => each.evaluate(() => [...window.shown])));
  await Promise.all([page, tab].map((each) => each.waitForFunction(() => !window.shown.has('#lobby'))));
  assert.deepEqual((await stillShown()).flat(), ['@bob']);
});

test('a file is offered, fetched and shown', async () => {
  const [nodes, [ann, bob]] = await lobby('ann', 'bob');
  // A picture of a dot.
  const buffer = Buffer.from('R0lGODlhAQABAIAAAP8AAP///yH5BAAAAAAALAAAAAABAAEAAAICRAEAOw==', 'base64');
  await attach(ann, { name: 'a dot.gif', mimeType: 'image/gif', buffer });
  const isShown = (page) => page.waitForFunction(() => document.querySelector('.file img')?.naturalWidth === 1);
  await Promise.all([isShown(ann), isShown(bob)]);
  await button(bob, 'a dot.gif').click();
  const [download] = await Promise.all([bob.waitForEvent('download'), button(bob, 'Download').click()]);
  assert.deepEqual([download.suggestedFilename(), readFileSync(await download.path())], ['a dot.gif', buffer]);
  await bob.keyboard.press('Escape');
  await isAccessible(bob);
  // After a new start of the page, all is as before.
  await bob.reload();
  await isShown(bob);

  // Something dropped on the page, larger than one part.
  await ann.evaluate(() => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([new Uint8Array(200_000)], 'zeros.bin'));
    document.querySelector('#log').dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true }));
  });
  await button(ann, 'Send').click();
  await says(bob, 'zeros.bin (200.0 kB)');
  await button(bob, 'Download').waitFor();
  assert.equal(await bob.getByText('Saved in').count(), 0, 'only a small image is fetched before bob wants it');
  nodes[1].types('!fault from=ann,cut');
  await nodes[1].says(/"fault"/);
  await button(bob, 'Download').click();
  await bob.getByRole('progressbar', { name: 'zeros.bin' }).waitFor();
  await isAccessible(bob);
  await button(bob, 'Cancel').click();
  await bob.getByText('Cancelled').waitFor();
});

test('after a lost connection nothing is missing and nothing is twice', async () => {
  const [ann, bob] = await Promise.all(['ann', 'bob'].map((name) => world.node(name, '--join', 'lobby')));
  const sockets = [];
  let isCut = false;
  const prepare = (page) => withCut(page, () => isCut, (socket) => {
    socket.connectToServer();
    sockets.push(socket);
  });
  const page = await world.page(ann, { prepare });
  await sees(page, 'ann', 'bob');
  bob.types('one');
  await says(page, 'one');
  isCut = true;
  await sockets.at(-1).close({ code: 1001, reason: 'cut' });
  await page.getByRole('status').getByText('Connecting to Decury').waitFor();
  bob.types('two');
  ann.types('three');
  await ann.says(/"message".*"three"/);
  await ann.says(/"message".*"two"/);
  await write(page, 'four');
  isCut = false;
  await says(page, 'three');
  await bob.says(/"message".*"four"/);
  bob.types('five');
  await says(page, 'five');
  assert.deepEqual((await log(page)).sort(), ['one', 'two', 'three', 'four', 'five'].sort());
});

test('a long history is read in parts, and what came meanwhile is counted', async () => {
  const nodes = await Promise.all(['ann', 'bob'].map((name) => world.node(name, '--join', 'lobby')));
  await nodes[1].says(/"members":\["\w+","\w+"\]/);
  for (let number = 1; number <= 250; number++) nodes[1].types(`line ${number}`);
  await nodes[0].says(/"message".*"line 250"/);
  const page = await world.page(nodes[0]);
  await button(page, 'Latest messages').click();
  await says(page, 'line 250');
  assert.ok((await log(page)).length <= 150);
  const lines = await wholeLog(page);
  assert.deepEqual(lines, Array.from({ length: 250 }, (_, index) => `line ${index + 1}`));
});

test('the page works on a phone and in the dark', async () => {
  const node = await world.node('ann', '--join', 'lobby');
  const phone = await world.page(node, { viewport: { width: 360, height: 640 }, colorScheme: 'dark' });
  await button(phone, '# lobby').click();
  await write(phone, 'hello');
  await says(phone, 'hello');
  await isAccessible(phone);
  const width = await phone.evaluate(() => document.documentElement.scrollWidth);
  assert.equal(width, 360, 'nothing is wider than the screen');
  await button(phone, 'Show all conversations').click();
  await button(phone, '# lobby').waitFor();
  await isAccessible(phone);
});

test('the keyboard searches, chooses, replies, and switches conversations', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  const press = async (...keys) => { for (const key of keys) await page.keyboard.press(key); };
  const line = page.getByRole('textbox');
  bob.types('one\ntwo\n!p ann psst');
  await Promise.all([says(page, 'two'), button(page, 'bob 1 new').waitFor()]);
  await press('Shift+Tab', '/');
  await page.locator('#search:focus').waitFor();
  await press('x', 'Escape');
  await page.keyboard.type('/etc/hosts');
  assert.equal(await line.inputValue(), '/etc/hosts');
  await press('Shift+Tab', 'ArrowUp', 'ArrowUp');
  await page.locator('.picked').getByText('one', { exact: true }).waitFor();
  await press('Enter', 'Enter');
  await page.locator('.msg:not(.sending) q').getByText('bob: one').waitFor();
  await press('Escape', 'ArrowUp');
  assert.deepEqual([await page.locator('.picked').count(), await line.inputValue()], [0, '/etc/hosts']);
  await press('Alt+ArrowDown');
  await says(page, 'psst');
});

test('the page fits a very wide screen, and 200 % zoom', async () => {
  const [, [page]] = await lobby('ann');
  await write(page, 'long'.repeat(100));
  await says(page, 'long'.repeat(100));
  for (const [width, height] of [[2560, 1440], [960, 540], [640, 400]]) {
    await page.setViewportSize({ width, height });
    assert.deepEqual(await page.locator('html').evaluate((all) => [all.scrollWidth, all.scrollHeight]), [width, height]);
    await isAccessible(page);
  }
});
