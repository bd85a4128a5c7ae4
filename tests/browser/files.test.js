// Files arrive and look right, for a member and for a visitor.

import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { attach, downloaded, host, visitor } from './phone.js';
import { box, landscape, padded } from './samples.js';
import { button, isAccessible, says, sees, world } from './steps.js';

const recording = (name) => ({ name, buffer: readFileSync(new URL(`recordings/${name}`, import.meta.url)) });
const rowOf = (page, name) => page.locator('#log .msg:not(.sending)', { hasText: name });

/** Starts Ann with a visitor, and Bob at a terminal. `send` lets him offer a file. */
async function camp(t) {
  const { page } = await host(t, '--join', 'lobby', '--file-cache', '64M');
  const phone = await visitor(page);
  const bob = await world.node('bob', '--join', 'lobby');
  await sees(phone, 'ann', 'bob', 'Pia');
  const send = (to, { name, buffer }) => {
    writeFileSync(world.path(name), buffer);
    bob.types(`!send ${to} ${world.path(name)}`);
  };
  return { screens: [page, phone], bob, send };
}

async function choose(screen, chat) {
  if (await screen.locator('#back').isVisible()) await screen.locator('#back').click();
  await screen.locator(`[data-chat="${chat}"] .entry`).click();
}

test('a photo from the terminal has its shape, and a private one is there after its sender has gone', async (t) => {
  const { screens, bob, send } = await camp(t);
  const photo = await landscape(screens[0], 'wide.jpg', 1600, 900);
  let release;
  const released = new Promise((resolve) => { release = resolve; });
  for (const screen of screens) await screen.route('**/files/*', (route) => released.then(() => route.continue()));
  send('lobby', photo);
  const frames = () => Promise.all(screens.map((screen) => rowOf(screen, 'wide.jpg').locator('.frame').boundingBox()));
  const before = await frames();
  for (const { width, height } of before) assert.ok(Math.abs(width / height - 16 / 9) < 0.02, `${width} by ${height}`);
  release();
  for (const screen of screens) await screen.waitForFunction(() => document.querySelector('.picture img')?.naturalWidth);
  assert.deepEqual(await frames(), before);

  for (const [index, reader] of ['ann', 'pia'].entries()) {
    send(`@${reader}`, await landscape(screens[0], `private${index}.jpg`, 800, 600, index));
    await bob.says(new RegExp(`"event":"file".*"private${index}.jpg".*"complete"`));
  }
  await bob.kill();
  for (const screen of screens) {
    await choose(screen, '@bob');
    await screen.waitForFunction(() => document.querySelector('.picture img')?.naturalWidth === 800);
  }
});

test('a video shows a picture and is called one, and a file without pictures plays as a sound', async (t) => {
  const { screens, send } = await camp(t);
  const film = Buffer.concat([recording('upright.mp4').buffer, box('free', Buffer.alloc(6e6))]);
  await attach(screens[0], { name: 'VID_20270104_101500.mp4', buffer: film });
  for (const screen of screens) {
    await screen.waitForFunction(() => {
      const video = document.querySelector('#log video');
      return video?.readyState >= HTMLMediaElement.HAVE_CURRENT_DATA && !video.played.length;
    });
    await screen.locator('[data-latest=Video]').waitFor({ state: 'attached' });
  }
  for (const name of ['voice.webm', 'voice.mp4']) {
    send('lobby', recording(name));
    for (const screen of screens) {
      const sound = rowOf(screen, name).and(screen.locator('.sound')).locator('audio[src]');
      assert.equal(await sound.evaluate((player) => player.play().then(() => player.paused)), false);
    }
  }
  for (const screen of screens) await isAccessible(screen);
});

test('a sound goes on in another conversation, and can be stopped there', async (t) => {
  const { screens, send } = await camp(t);
  send('lobby', await landscape(screens[0], 'view.jpg', 400, 300));
  send('lobby', recording('tone.mp3'));
  for (const screen of screens) {
    const player = await rowOf(screen, 'tone.mp3').locator('audio[src]').elementHandle();
    await player.evaluate((element) => {
      element.addEventListener('pause', () => { element.pauses++; });
      return Object.assign(element, { loop: true, pauses: 0 }).play();
    });
    await screen.locator('.picture:has(img[src])').click();
    await screen.getByRole('dialog').getByText('is playing.').waitFor();
    await isAccessible(screen);
    await button(screen, 'Close').click();
    await choose(screen, '@bob');
    await screen.getByText('is playing.').waitFor();
    await choose(screen, '#lobby');
    await rowOf(screen, 'tone.mp3').locator('audio').waitFor();
    await screen.getByText('is playing.').waitFor({ state: 'detached' });
    await choose(screen, '@bob');
    assert.deepEqual(await player.evaluate(({ paused, pauses }) => [paused, pauses]), [false, 0]);
    await button(screen, 'Stop').click();
    await screen.getByText('is playing.').waitFor({ state: 'detached' });
    assert.equal(await player.evaluate(({ paused }) => paused), true);
  }
});

test('a document and a video that no one has played can be forwarded', async (t) => {
  const { screens, bob, send } = await camp(t);
  const film = Buffer.concat([recording('upright.mp4').buffer, box('free', Buffer.alloc(8.1e6))]);
  const files = [{ name: 'plan.pdf', buffer: Buffer.from('%PDF-1.7') }, { name: 'film.mp4', buffer: film }];
  for (const file of files) send('lobby', file);
  for (const screen of screens) {
    for (const { name, buffer } of files) {
      await choose(screen, '#lobby');
      await rowOf(screen, name).locator('.meta').click();
      await button(screen, 'Forward').click();
      await button(screen.getByRole('dialog'), 'bob').click();
      await button(screen, `Remove ${name}`).waitFor();
      await screen.locator('#send').click();
      const from = screen === screens[0] ? 'ann' : 'pia';
      await bob.says(new RegExp(`"event":"file".*"from":"${from}".*"${name}".*"bytes":${buffer.length},`));
    }
  }
});

test('the viewer reaches photos beyond the rows that are drawn, and the end of the log moves nothing', async (t) => {
  const { screens, bob, send } = await camp(t);
  const between = async (name) => {
    bob.types(Array.from({ length: 150 }, (_, n) => `${name} ${n}`).join('\n'));
    await says(screens[0], `${name} 149`);
  };
  await between('before');
  send('lobby', await landscape(screens[0], 'first.jpg', 400, 300));
  await rowOf(screens[0], 'first.jpg').waitFor();
  await between('between');
  send('lobby', await landscape(screens[0], 'second.jpg', 400, 300, 100));
  for (const screen of screens) {
    await rowOf(screen, 'second.jpg').locator('.picture:has(img[src])').click();
    const shows = (name) => screen.locator(`#viewer:not([aria-busy]) #stage img[src][alt="${name}"]`).waitFor();
    await button(screen, 'Previous photo').click();
    await shows('first.jpg');
    await button(screen, 'Previous photo').click();
    await button(screen, 'Previous photo').waitFor({ state: 'hidden' });
    await shows('first.jpg');
    await button(screen, 'Next photo').click();
    await shows('second.jpg');
    await screen.locator('.sought').waitFor({ state: 'detached' });
    // Closing it in the middle of a search leads back to the photo.
    await screen.evaluate(() => ['#earlier-photo', '#viewer .cancel'].forEach((selector) => document.querySelector(selector).click()));
    await rowOf(screen, 'second.jpg').and(screen.locator('.sought')).waitFor();

    const log = screen.locator('#log');
    await log.evaluate((element) => { element.scrollTop = element.scrollHeight - element.clientHeight - 300; });
    await screen.locator('#latest').waitFor();
    const placeAtEnd = await log.evaluate((element) => {
      element.scrollTop = element.scrollHeight;
      return element.lastElementChild.getBoundingClientRect().bottom;
    });
    await screen.locator('#latest').waitFor({ state: 'hidden' });
    const shift = await log.evaluate((element) => element.lastElementChild.getBoundingClientRect().bottom) - placeAtEnd;
    assert.ok(Math.abs(shift) < 1, `by ${shift} pixels`);
  }
});

test('the viewer fetches a large photo, and its sender can download what she has sent', async (t) => {
  const { screens: [page, phone], send } = await camp(t);
  const small = await landscape(page, 'small.jpg', 400, 300);
  const large = await landscape(page, 'large.jpg', 800, 600, 100);
  send('lobby', small);
  await rowOf(page, 'small.jpg').waitFor();
  send('lobby', { ...large, buffer: padded(large.buffer, 16e6) });
  await rowOf(page, 'large.jpg').waitFor();
  await rowOf(page, 'small.jpg').locator('.picture:has(img[src])').click();
  await button(page, 'Next photo').click();
  await page.waitForFunction(() => document.querySelector('#stage img')?.naturalWidth === 800);
  await page.keyboard.press('Escape');

  const notes = { name: 'notes.pdf', buffer: Buffer.from('%PDF-1.4 notes') };
  await attach(page, notes);
  assert.deepEqual(await downloaded(page, notes.name), notes.buffer);

  await attach(page, { name: 'own.jpg', buffer: padded(small.buffer, 16e6) });
  await rowOf(phone, 'own.jpg').getByRole('button').first().click();
  await rowOf(phone, 'own.jpg').locator('.picture img[src]').waitFor();
  await rowOf(page, 'own.jpg').hover();
  assert.equal(await rowOf(page, 'own.jpg').getByText('has it').count(), 0);
  await button(rowOf(page, 'own.jpg'), 'More').click();
  await page.locator('.about').getByText('Pia has it').waitFor();
});

test('the modules of the page import each other in no circle', () => {
  const page = new URL('../../node/web/src/page/', import.meta.url);
  const importsOf = (name) => [...readFileSync(new URL(name, page), 'utf8').matchAll(/^import .*'\.\/(.+)';$/gm)].map((match) => match[1]);
  const finished = new Set();
  const visit = (name, path) => {
    assert.ok(!path.includes(name), [...path, name].join(' > '));
    if (!finished.has(name)) importsOf(name).forEach((other) => visit(other, [...path, name]));
    finished.add(name);
  };
  readdirSync(page).filter((name) => name.endsWith('.js')).forEach((name) => visit(name, []));
});

test('a download shows no speed once the node has gone', async () => {
  const ann = await world.node('ann', '--join', 'lobby');
  const bob = await world.node('bob', '--join', 'lobby', '--fault', 'delay=300ms');
  const page = await world.page(bob);
  await sees(page, 'ann', 'bob');
  writeFileSync(world.path('film.bin'), Buffer.alloc(60e6));
  ann.types(`!send lobby ${world.path('film.bin')}`);
  await button(rowOf(page, 'film.bin'), /Download|Save/).click();
  await rowOf(page, 'film.bin').getByText(/B\/s/).waitFor();
  await bob.kill();
  await rowOf(page, 'film.bin').getByText(/^\d+ %$/).waitFor();
});

test('Storage deletes files without a message and replaced data, and Quit names a file that no one has', async () => {
  const [stray, replaced] = [`ann/uploads/kept/${'ab'.repeat(32)}`, 'ann/replaced-a1B2c3/node.db'].map((name) => world.path(name));
  for (const path of [stray, replaced]) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, Buffer.alloc(2000));
  }
  const page = await world.page(await world.decury('ann', '--data', world.path('ann'), '--join', 'lobby'));
  await attach(page, { name: 'notes.txt', buffer: Buffer.from('only here') });
  await rowOf(page, 'notes.txt').waitFor();
  for (const words of ['Delete the files without a message', 'Delete the data from before a restore']) {
    await button(page, 'Settings').click();
    await page.getByRole('button', { name: /^Storage/ }).click();
    await button(page, words).waitFor();
    await isAccessible(page);
    await button(page, words).click();
    await button(page, 'Delete').click();
  }
  while (existsSync(stray) || existsSync(replaced)) await page.waitForTimeout(50);
  await button(page, 'Settings').click();
  await button(page, 'Quit').click();
  await page.getByText(/No one else has these files yet.*notes\.txt/).waitFor();
});
