// Tests of a person who never types a command. They find each other by discovery, so they need a network of their own.

import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { launch } from 'puppeteer-core';
import { Computer } from './computer.js';
import { ip, isolate } from './namespace.js';
import { PROGRAMS } from './world.js';

const PHOTO = fileURLToPath(new URL('photos/tagged.jpg', import.meta.url));
const FIREFOX = ['/usr/bin/firefox-esr', '/usr/bin/firefox'].find(existsSync);

await isolate('Decury works by mouse alone', import.meta.url, async () => {
  ip('link add lan type veth peer name far', 'address add 192.0.2.1/24 dev lan', 'link set lan up', 'link set far up');
  const steps = await import('./steps.js');
  const { attach, button, isAccessible, says, sees, setting, write } = steps;
  const homes = mkdtempSync(join(tmpdir(), 'decury-homes-'));
  after(() => rmSync(homes, { recursive: true, force: true }));
  let count = 0;
  const computer = (t) => new Computer(t, join(homes, `${++count}`));
  const dialog = (page) => page.getByRole('dialog');

  async function begin(t, name, ...options) {
    const own = computer(t);
    const page = await steps.world.page(await own.open(...options));
    await page.getByRole('textbox').fill(name);
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: `Welcome, ${name}` }).waitFor();
    return [own, page];
  }

  async function startGroup(page, title) {
    await button(page.getByRole('navigation'), 'New group').click();
    await dialog(page).getByRole('textbox').fill(title);
    await isAccessible(page);
    await button(page, 'Create').click();
    await page.getByRole('heading', { name: title, exact: true }).waitFor();
  }

  async function pair(first, second) {
    await setting(first, 'Devices', 'Add a computer');
    await second.getByLabel('Code', { exact: true }).fill(await dialog(first).locator('code').textContent());
    await Promise.all([isAccessible(first), isAccessible(second)]);
    await second.keyboard.press('Enter');
    await first.getByLabel('Six digits').fill(await second.getByText(/^\d{3} \d{3}$/).textContent());
    await button(first, 'Confirm').click();
  }

  async function backUp(page, phrase) {
    await setting(page, 'Security', 'Make a backup');
    await page.getByLabel('Pass phrase', { exact: true }).fill(phrase);
    await page.getByLabel('Repeat the pass phrase').fill(phrase);
    await isAccessible(page);
    const progress = page.getByRole('progressbar', { name: 'Making the backup' }).waitFor();
    await page.route('**/exports/*', (route) => progress.then(() => route.continue()));
    const [download] = await Promise.all([page.waitForEvent('download'), progress, button(page, 'Save the backup').click()]);
    const path = steps.world.path(download.suggestedFilename());
    await download.saveAs(path);
    return path;
  }

  async function restore(page, path, phrase) {
    await page.getByLabel('Backup file').setInputFiles(path);
    if (phrase) await page.getByLabel('Pass phrase').fill(phrase);
    await page.getByRole('button', { name: 'Restore', exact: true }).click();
  }

  const showsPhoto = (page) => page.waitForFunction(() => document.querySelector('#log .picture img')?.naturalWidth > 0);

  test('from an empty home to a photo, a second computer, a backup and its restoration', async (t) => {
    const [first, ann] = await begin(t, 'Ann Müller');
    const [, bob] = await begin(t, 'bob');
    await startGroup(ann, 'Summer camp');
    await button(ann.locator('#conversations'), 'Invite bob').click();
    await bob.getByRole('status').getByText('invites you to Summer camp').waitFor();
    await isAccessible(bob);
    await button(bob.getByRole('status'), 'Join').click();
    await sees(bob, 'Ann Müller', 'bob');
    await attach(ann, PHOTO, 'Our *tent*');
    await Promise.all([showsPhoto(bob), says(bob, 'Our tent')]);

    const laptop = await steps.world.page(await computer(t).open());
    await isAccessible(laptop);
    await button(laptop, 'I already use Decury').click();
    await button(laptop, 'Connect to my other computer').click();
    await pair(ann, laptop);
    await Promise.all([showsPhoto(laptop), says(laptop, 'Our tent')]);
    assert.deepEqual(await laptop.getByRole('status').locator('p').allTextContents(), [], 'nothing is wrong with a second computer');
    await setting(laptop, 'Notifications');
    assert.equal(await laptop.getByRole('radio', { name: 'All' }).isChecked(), true);

    const backup = await backUp(ann, 'grüne Wiese');
    await ann.keyboard.press('Escape');
    await startGroup(ann, 'Later');
    await setting(laptop, 'Quit');
    await button(dialog(laptop), 'Quit').click();
    await laptop.getByRole('heading', { name: 'Decury has quit' }).waitFor();
    await setting(ann, 'Security', 'Restore a backup');
    await restore(ann, backup, 'wrong');
    await ann.getByRole('alert').getByText('Wrong pass phrase').waitFor();
    await isAccessible(ann);
    await ann.getByLabel('Pass phrase').fill('grüne Wiese');
    await Promise.all([ann.waitForEvent('load'), ann.keyboard.press('Enter')]);
    await button(ann, /^Summer camp/).click();
    await Promise.all([showsPhoto(ann), sees(ann, 'Ann Müller', 'bob')]);
    assert.equal(await button(ann, 'Later').count(), 0);
    assert.equal((await first.open()).url.split('#')[0], ann.url());

    await first.run('stop');
    const replacement = await steps.world.page(await computer(t).open());
    await button(replacement, 'I already use Decury').click();
    await button(replacement, 'Restore a backup').click();
    await restore(replacement, backup, 'grüne Wiese');
    await sees(replacement, 'Ann Müller', 'bob');
    await write(replacement, 'I am back');
    await says(bob, 'I am back');
  });

  test('a wrong or oversized backup changes nothing', async (t) => {
    const [, bob] = await begin(t, 'bob');
    const others = await backUp(bob, '');
    const [own, ann] = await begin(t, 'ann');
    await startGroup(ann, 'Camp');
    const sound = readFileSync(await backUp(ann, ''));
    const file = (name, bytes, size) => {
      writeFileSync(steps.world.path(name), bytes);
      if (size) truncateSync(steps.world.path(name), size);
      return steps.world.path(name);
    };
    const entry = (name, size) => {
      const header = Buffer.alloc(512);
      header.write(name);
      header.write(size.toString(8).padStart(12, '0'), 124);
      header.write('        0', 148);
      header.write(`${header.reduce((sum, byte) => sum + byte).toString(8).padStart(6, '0')}\0`, 148);
      return header;
    };
    const bomb = gzipSync(Buffer.concat([entry('decury-backup-1', 3), Buffer.from('ann'.padEnd(512, '\0')), entry('node.db', 9 * 2 ** 30)]));
    const before = readdirSync(join(own.home, '.local/state/decury/ann'));
    await setting(ann, 'Security', 'Restore a backup');
    for (const [path, words] of [
      [PHOTO, 'not a backup of Decury'],
      [file('cut.decury', sound.subarray(0, -20)), 'is damaged'],
      [file('large.decury', sound, 9 * 2 ** 30), 'larger than 8 GiB'],
      [file('bomb.decury', bomb), 'more than 8 GiB'],
      [others, 'another user, bob'],
    ]) {
      await restore(ann, path);
      await ann.getByRole('alert').getByText(words).waitFor();
    }
    assert.deepEqual(readdirSync(join(own.home, '.local/state/decury/ann')), before);
    await ann.keyboard.press('Escape');
    await write(ann, 'still here');
    await says(ann, 'still here');
  });

  test('the first page needs its secret, refuses a bad name or code, and ends with decury stop', async (t) => {
    const own = computer(t);
    const { url } = await own.open();
    assert.equal((await own.open()).url.split('#')[0], url.split('#')[0]);
    const upload = await fetch(new URL('uploads/a/YQ', url), { method: 'PATCH', headers: { 'Upload-Offset': '0' }, body: 'x' });
    assert.equal(upload.status, 403);
    const stranger = await steps.world.page({ url: url.replace(/#./, '#!') });
    await stranger.getByRole('heading', { name: 'Open this page at its new address' }).waitFor();
    const page = await steps.world.page({ url });
    await page.getByRole('textbox').fill('x'.repeat(300));
    await page.keyboard.press('Enter');
    await page.getByRole('alert').getByText(/\w/).waitFor();
    await button(page, 'I already use Decury').click();
    await button(page, 'Connect to my other computer').click();
    await page.getByRole('textbox').fill('decury:nonsense');
    await page.keyboard.press('Enter');
    await page.getByRole('alert').getByText('not the code of another computer').waitFor();
    assert.match(await own.run('status'), /is running, and waits for your name/);
    assert.equal(JSON.parse(await own.run('status', '--json')).running, true);
    assert.match(await own.run('stop'), /has stopped/);
  });

  test('a start that fails brings the first page back, with its reason and the name', async (t) => {
    const obstacle = createSocket('udp4').unref();
    await once(obstacle.bind(7001, '127.0.0.1'), 'listening');
    const page = await steps.world.page(await computer(t).open('--bind', '127.0.0.1:7001'));
    await page.getByRole('textbox').fill('Ann Lee');
    await page.keyboard.press('Enter');
    await page.getByRole('alert').getByText(/That has not worked: .*7001/).waitFor();
    assert.equal(await page.getByRole('textbox').inputValue(), 'Ann Lee');
    await isAccessible(page);
    await once(obstacle.close(), 'close');
    await button(page, 'Start').click();
    await page.getByRole('heading', { name: 'Welcome, Ann Lee' }).waitFor();
  });

  test('whoever has lost his computer gets back into all his groups by the screens, while the tracker refuses his name', async (t) => {
    const tracker = steps.world.program(join(PROGRAMS, 'tracker'), '--listen', '127.0.0.1:7000', '--data', ':memory:');
    await tracker.says(/listening/);
    const [, ann] = await begin(t, 'ann', '--tracker', '127.0.0.1:7000');
    const [lost, bob] = await begin(t, 'bob', '--tracker', '127.0.0.1:7000');
    const invite = async (guest) => {
      await ann.locator('#invite').click();
      const invitation = await ann.locator('#invitation').textContent();
      await ann.keyboard.press('Escape');
      await button(guest.getByRole('navigation'), 'Join a group').click();
      await dialog(guest).getByRole('textbox').fill(invitation);
      await guest.keyboard.press('Enter');
    };
    for (const title of ['Camp', 'Choir']) {
      await startGroup(ann, title);
      await invite(bob);
      await sees(ann, 'ann', 'bob');
    }
    await lost.run('stop');
    const [, afresh] = await begin(t, 'bob', '--tracker', '127.0.0.1:7000');
    await afresh.getByRole('status').getByText('ask whoever runs the tracker to run “tracker forget bob”').waitFor();
    await isAccessible(afresh);

    await invite(afresh);
    await button(ann.getByRole('status'), 'It is bob').first().click();
    await button(dialog(ann), 'The codes match').click();
    await button(afresh.getByRole('status').locator('div', { hasText: 'invites you to Camp' }), 'Join').click();
    for (const title of ['Camp', 'Choir']) {
      for (const page of [ann, afresh]) await button(page.locator('#conversations'), new RegExp(`^${title}`)).click();
      await write(afresh, `back in ${title}`);
      await says(ann, `back in ${title}`);
    }
  });

  test('a bookmark and an open tab come back after a restart, and nothing else of the browser opens the page', async (t) => {
    const own = computer(t);
    const opened = await own.open('--name', 'ann');
    const ann = await steps.world.page(opened);
    await startGroup(ann, 'Camp');
    const isRefused = async (url) => (await steps.world.page({ url })).getByRole('heading', { name: 'Open this page at its new address' }).waitFor();
    const bookmark = { url: ann.url() };
    assert.ok(!bookmark.url.includes('#'));
    await Promise.all([isRefused(opened.url), isRefused(bookmark.url)]);
    await steps.isRemembered(ann);
    const { secret } = await ann.evaluate(() => JSON.parse(localStorage.getItem('decury/run /')));

    await own.run('stop');
    await own.open();
    await write(ann, 'after');
    await says(ann, 'after');
    await says(await steps.world.page(bookmark, { beside: ann }), 'after');
    await isRefused(`${bookmark.url}#${secret}`);

    await own.run('stop');
    await own.open('--web-renew');
    await ann.getByRole('heading', { name: 'Open this page at its new address' }).waitFor();
  });

  test('Decury starts at login on request, and its key can be replaced', async (t) => {
    const [own, ann] = await begin(t, 'ann');
    const [, bob] = await begin(t, 'bob');
    await startGroup(bob, 'Camp');
    await button(bob.locator('#conversations'), 'Invite ann').click();
    await button(ann.getByRole('status'), 'Join').click();
    await sees(bob, 'ann', 'bob');
    const laptop = await steps.world.page(await computer(t).open());
    await button(laptop, 'I already use Decury').click();
    await button(laptop, 'Connect to my other computer').click();
    await pair(ann, laptop);
    await button(laptop, 'Camp').waitFor();
    const secret = () => ann.evaluate(() => JSON.parse(localStorage.getItem('decury/run /')).secret);
    const stolen = await secret();
    await setting(ann, 'Security', 'Replace my key');
    await button(ann, 'Replace my key').click();
    await button(bob.getByRole('status'), 'It is ann').waitFor();
    assert.doesNotMatch(await bob.getByRole('status').textContent() + await ann.getByRole('status').textContent(), /![a-z]/);
    await button(bob.getByRole('status'), 'It is ann').click();
    await button(dialog(bob), 'Someone else').waitFor();
    await isAccessible(bob);
    await button(dialog(bob), 'The codes match').click();
    await write(bob, 'welcome back');
    await says(ann, 'welcome back');
    assert.notEqual(await secret(), stolen);
    await sees(await steps.world.page(await own.open()), 'ann', 'bob');
    await ann.reload();
    await says(ann, 'welcome back');

    await laptop.getByRole('status').getByText('Your key was replaced').waitFor();
    await setting(laptop, 'Devices', 'Connect to my other computer');
    await pair(ann, laptop);
    await button(laptop, 'Camp').click();
    await says(laptop, 'welcome back');
    await ann.keyboard.press('Escape');

    await button(ann, 'Settings').click();
    await ann.getByLabel('Start at login').check();
    await ann.locator('[aria-busy]').waitFor({ state: 'detached' });
    await isAccessible(ann);
    const [, ...words] = own.read('.config/autostart/decury-ann.desktop').match(/^Exec=(.*)/m)[1].match(/"[^"]*"/g).map((word) => JSON.parse(word));
    await own.run('stop');
    assert.match(await own.run(...words), /ann is running in the background/);
    await ann.reload();
    await button(ann, 'Settings').click();
    await ann.getByRole('checkbox', { name: 'Start at login', checked: true }).uncheck();
    await ann.locator('[aria-busy]').waitFor({ state: 'detached' });
    assert.deepEqual(readdirSync(join(own.home, '.config/autostart')), []);
  });

  test('a dismissed question stays with its group, which is called by its title', async (t) => {
    const [founders, ann] = await begin(t, 'ann');
    const [, bob] = await begin(t, 'bob');
    const [, cid] = await begin(t, 'cid');
    await startGroup(ann, 'Mum & Dad');
    for (const [name, page] of Object.entries({ bob, cid })) {
      await button(ann.locator('#conversations'), `Invite ${name}`).click();
      await button(page.getByRole('status'), 'Join').click();
    }
    await sees(bob, 'ann', 'bob', 'cid');
    await write(bob, 'before');
    await says(cid, 'before');
    const answer = async (words, next) => {
      await button(cid.getByRole('status').locator('div', { has: button(cid, words) }), 'Dismiss').click();
      await button(cid, 'A question waits').click();
      await isAccessible(cid);
      await button(dialog(cid), words).click();
      if (next) await button(dialog(cid), next).click();
      await cid.locator('#questions').waitFor({ state: 'hidden' });
      await cid.keyboard.press('Escape');
    };

    await founders.run('stop');
    await sees(bob, 'bob', 'cid');
    await button(bob, 'Details').click();
    for (const words of ['Advanced', 'Continue as my group', 'Continue as mine']) await button(dialog(bob), words).click();
    await bob.getByRole('log').getByText('Mum & Dad continues as your secret group').waitFor();
    await answer('Follow');
    await write(bob, 'after');
    await says(cid, 'after');

    await setting(bob, 'Security', 'Replace my key');
    await button(bob, 'Replace my key').click();
    await button(cid.getByRole('navigation'), 'bob (2) 1 new').waitFor();
    await answer('It is bob', 'The codes match');
    await write(cid, 'with the new key');
    await Promise.all([says(bob, 'with the new key'), says(cid, 'before')]);
    assert.doesNotMatch(await cid.getByRole('log').textContent(), /#mum/);
    await write(cid, '!topic Not #mum-dad');
    await button(cid, 'Run the command').click();
    await cid.getByRole('log').getByText('named the group “Not #mum-dad”').waitFor();
    const onlyEntry = button(cid.getByRole('navigation'), /^bob/);
    await onlyEntry.click();
    // What the new key has written is in bob's own conversation, where cid can answer.
    await cid.locator('#log .msg').first().waitFor();
    await write(cid, 'welcome back');
    await says(cid, 'welcome back');
  });

  test('only the computer that has let a visitor in offers to remove her', async (t) => {
    const { knock, showCode } = await import('./phone.js');
    const [, ann] = await begin(t, 'ann');
    await startGroup(ann, 'Camp');
    const pia = await knock(await showCode(ann), 'Pia');
    await button(ann, 'Admit').waitFor();
    await ann.reload();
    await button(ann, 'Admit').click();
    const showPia = async (page) => {
      await sees(page, 'ann', 'Pia');
      await button(page, 'Details').click();
      await button(dialog(page), /Pia/).click();
    };
    await showPia(ann);
    await button(ann, 'Remove visitor').waitFor();
    await ann.reload();

    const laptop = await steps.world.page(await computer(t).open());
    await button(laptop, 'I already use Decury').click();
    await button(laptop, 'Connect to my other computer').click();
    await pair(ann, laptop);
    await showPia(laptop);
    await dialog(laptop).getByText('on the computer that has let the visitor in').waitFor();
    assert.equal(await button(laptop, 'Remove visitor').count(), 0);

    await showPia(await closed(ann));
    for (const name of ['Remove visitor', 'Remove']) await button(ann, name).click();
    await pia.getByRole('heading', { name: 'Your visit has ended' }).waitFor();
    await dialog(laptop).getByText('You can end this visit').waitFor({ state: 'detached' });
  });

  test('a phone connects over HTTPS, also after a restart, and gets none of the host’s controls', async (t) => {
    const [own, ann] = await begin(t, 'ann');
    await startGroup(ann, 'Camp');
    await ann.locator('#invite').click();
    await button(ann, 'Phones and browsers').click();
    const url = await dialog(ann).getByText(/^https:\/\/192.0.2.1:/).textContent();
    await dialog(ann).getByText('If the phone warns').waitFor();
    await isAccessible(ann);
    const pia = await steps.world.page({ url: url.replace('https:', 'http:') });
    assert.equal(pia.url(), url);
    await pia.getByRole('textbox').fill('Pia');
    await pia.keyboard.press('Enter');
    await button(ann, 'Admit').click();
    await sees(pia, 'ann', 'Pia');
    const certificate = own.read('.local/state/decury/ann/visitors/%certificate.pem');
    await own.run('stop');
    await own.open();
    await write(pia, 'sealed');
    await says(ann, 'sealed');
    assert.equal(own.read('.local/state/decury/ann/visitors/%certificate.pem'), certificate);

    await button(pia, 'Settings').click();
    const labels = async () => (await dialog(pia).getByRole('button').allInnerTexts()).map((text) => text.split('\n')[0]).filter(Boolean);
    assert.deepEqual(await labels(), ['Save', 'Notifications', 'Security', 'Storage', 'Advanced', 'Help']);
    await button(pia, 'Security').click();
    assert.deepEqual(await labels(), []);
    await steps.command(await closed(ann), '!link');
    const phone = await steps.world.page({ url: await dialog(ann).getByText(/^https:/).textContent() });
    await sees(phone, 'ann', 'Pia');
    const tasks = [{ backup: { export: 'a', pass_phrase: '' } }, { restore: { upload: 'a', pass_phrase: '' } }, { start_at_login: true }];
    const lines = tasks.map((upkeep) => JSON.stringify({ upkeep }));
    for (const [page, refused] of [[phone, [...lines, '!device']], [pia, [...lines, '!device', '!newkey', '!q', '!invite #camp @ann']]]) {
      for (const line of refused) assert.equal(await errorOf(page, line), 'not_allowed', line);
    }
  });

  async function closed(page) {
    await page.keyboard.press('Escape');
    return page;
  }

  const errorOf = (page, line) => page.evaluate(async (line) => {
    const { ask } = await import(new URL('link.js', document.querySelector('[type=module]').src));
    return ask(line).then(() => 'none', ({ code }) => code);
  }, line);

  test('Firefox goes from an empty home to a photo', { skip: !FIREFOX && 'needs Firefox' }, async (t) => {
    const [, bob] = await begin(t, 'bob');
    const browser = await launch({ browser: 'firefox', executablePath: FIREFOX, timeout: 120_000, defaultViewport: { width: 1000, height: 700 } });
    t.after(() => browser.close());
    const page = await browser.newPage();
    const errors = [];
    page.on('pageerror', (error) => errors.push(error));
    page.setDefaultTimeout(60_000);
    const click = async (selector) => (await page.waitForSelector(selector, { visible: true })).click();
    await page.goto((await computer(t).open()).url);
    await click('#door input');
    await page.keyboard.type('fox\n');
    await click('#log ::-p-text(New group)');
    await page.keyboard.type('Summer camp\n');
    await click('#conversations .invite');
    await button(bob.getByRole('status'), 'Join').click();
    await page.waitForSelector('header ::-p-text(bob, fox)');
    await page.evaluate((bytes) => {
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([new Uint8Array(bytes)], 'photo.jpg'));
      document.dispatchEvent(new DragEvent('drop', { dataTransfer }));
    }, [...readFileSync(PHOTO)]);
    await page.waitForSelector('#attached img');
    await page.type('#line', 'Our tent\n');
    await Promise.all([showsPhoto(bob), says(bob, 'Our tent')]);
    assert.deepEqual(errors, []);
  });
});
