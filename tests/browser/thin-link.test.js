// A phone on another host, at 100 kbit/s, whose connections are reset every 5 to 20 s.
// `SEED` chooses the times, and `PHOTO_KB` the size of the photos.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { ip, isolate } from './namespace.js';

/** @typedef {import('playwright-core').Page} Page */

const SEED = process.env.SEED ?? '1';
const PHOTO_KB = Number(process.env.PHOTO_KB ?? 40);
const TIMEOUT_MS = 120_000 + 2000 * PHOTO_KB;
/** Bytes on the link, with all headers and retransmissions. */
const FIRST_LOAD_MAX = 180_000;
const HOST = '192.168.7.1';
const SHAPE = 'root tbf rate 100kbit burst 1600 latency 1s';

/** @param {string} command */
const shell = (command) => execFileSync('sh', ['-ec', command], { encoding: 'utf8' });

/**
 * Creates the phone's host. Returns the words that run a command there.
 * @param {import('node:test').TestContext} t
 */
async function plugPhone(t) {
  const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat']);
  t.after(() => holder.kill());
  await once(holder.stdout, 'data');
  const there = `nsenter --net --target ${holder.pid}`;
  ip(`link add wlan0 type veth peer name wlan0 netns ${holder.pid}`);
  for (const [prefix, address] of [['', HOST], [there, '192.168.7.2']]) {
    shell(`${prefix} ip link set wlan0 addrgenmode none
      ${prefix} ip address add ${address}/24 dev wlan0
      ${prefix} ip link set wlan0 up
      ${prefix} tc qdisc add dev wlan0 ${SHAPE}`);
  }
  return there;
}

/**
 * Resets all of the phone's connections from time to time, at either end.
 * @param {string} there
 */
function startResets(there) {
  let timer;
  const resets = { connections: 0, rounds: 0, stop: () => clearTimeout(timer) };
  const schedule = () => {
    const [pause, side] = createHash('sha256').update(`${SEED} ${resets.rounds}`).digest();
    timer = setTimeout(() => {
      const killed = shell(side % 2 ? `${there} ss -HKt dst ${HOST}` : `ss -HKt src ${HOST}`);
      resets.connections += killed.split('\n').length - 1;
      resets.rounds++;
      schedule();
    }, 5000 + (15_000 * pause) / 255);
  };
  schedule();
  return resets;
}

/**
 * Returns what one person sends. The photos are a small picture with noise behind its pixels. The page would remove noise
 * behind the end marker, and take a byte 0xff for the start of a segment.
 * @param {string} user
 * @param {Buffer} picture
 */
const contribution = (user, picture) => ({
  lines: Array.from({ length: 50 }, (_, index) => `line ${index} of ${user}`),
  photos: [1, 2, 3].map((number) => ({
    name: `${user}-${number}.jpg`,
    buffer: Buffer.concat([picture.subarray(0, -2), randomBytes(1000 * PHOTO_KB).map((byte) => byte % 0xff), picture.subarray(-2)]),
  })),
});

/** Notes each text that the page shows twice, be it for a moment. Runs in the browser. */
function watchForDoubles() {
  window.doubles = new Set();
  new MutationObserver(() => {
    const texts = [...document.querySelectorAll('#log .msg .text')].map(({ textContent }) => textContent.match(/\S+\.jpg/)?.[0] ?? textContent);
    for (const text of texts.filter((it, index) => texts.indexOf(it) !== index)) window.doubles.add(text);
  }).observe(document.querySelector('#log'), { childList: true, subtree: true });
}

await isolate('a phone on a thin link', import.meta.url, async () => {
  const { PHONE, attach, downloaded } = await import('./phone.js');
  const { World, startBrowser } = await import('./world.js');
  const steps = await import('./steps.js');

  test(`50 lines and three photos go each way, once and in order (SEED=${SEED})`, async (t) => {
    const { world } = steps;
    const there = await plugPhone(t);
    const browser = await startBrowser((path) => {
      writeFileSync(world.path('browser'), `#!/bin/sh\nexec ${there} ${path} "$@"\n`, { mode: 0o700 });
      return world.path('browser');
    });
    const abroad = new World(browser);
    t.after(() => abroad.end().then(() => browser.close()));
    const node = await world.bareNode('ann', '--no-tracker', '--web', '127.0.0.1:0', '--join', 'camp', '--bind', '[::]:0', '--suspect-after', '30s');
    node.types('!visitors on');
    const [, url] = await node.says(/"url":"([^"]+)"/);
    const resets = startResets(there);
    t.after(resets.stop);
    const began = Date.now();
    const report = (step) => {
      const [, bytes] = shell('tc -s qdisc show dev wlan0').match(/Sent (\d+)/);
      t.diagnostic(`${step}: ${(Date.now() - began) / 1000} s, ${bytes} bytes to the phone, ${resets.rounds} resets`);
      return Number(bytes);
    };
    // The screen is so tall that the page holds the whole conversation, which each new connection brings again.
    const options = { ...PHONE, screen: { width: 375, height: 3000 }, prepare: (page) => page.setDefaultTimeout(TIMEOUT_MS) };
    const phone = await abroad.page({ url: 'about:blank' }, options);
    await phone.goto(url, { waitUntil: 'commit' });
    await phone.getByRole('textbox').fill('Pia');
    const loaded = report('loaded');
    assert.ok(loaded <= FIRST_LOAD_MAX, `the first load has taken ${loaded} bytes`);
    await phone.keyboard.press('Enter');
    await node.says(/"knock"/, TIMEOUT_MS);
    node.types('!admit pia');
    await steps.sees(phone, 'ann', 'Pia');
    await phone.evaluate(watchForDoubles);

    const picture = await phone.screenshot({ type: 'jpeg', clip: { x: 0, y: 0, width: 64, height: 64 } });
    const ann = contribution('ann', picture);
    const pia = contribution('pia', picture);
    await attach(phone, ...pia.photos);
    for (const { name, buffer } of ann.photos) {
      writeFileSync(world.path(name), buffer);
      node.types(`!send #camp ${world.path(name)}`);
    }
    for (const [index, line] of pia.lines.entries()) {
      node.types(ann.lines[index]);
      await steps.write(phone, line);
    }
    await steps.says(phone, pia.lines[49]);
    await steps.says(phone, ann.lines[49]);
    report('lines');
    for (const { name, buffer } of pia.photos) {
      const [, number] = await node.says(new RegExp(`"number":(\\d+).*"name":"${name}"`), TIMEOUT_MS);
      node.types(`!accept ${number} ${world.path(name)}`);
      await node.says(new RegExp(`"name":"${name}".*"complete"`));
      assert.ok(readFileSync(world.path(name)).equals(buffer), name);
    }
    /** @param {Page} page */
    const settled = async (page) => {
      await page.waitForFunction(() => [...document.querySelectorAll('.file img')].filter((image) => image.naturalWidth).length === 6);
      await page.waitForFunction(() => !document.querySelector('#log .sending, #log progress, #log .file p'));
      // The marker of new messages may divide a grid of photos, so two tabs can have the same content in other rows.
      const text = (await page.locator('#log > :not(.new)').allTextContents()).join('');
      const marks = await page.locator('#log [data-key]').evaluateAll((rows) => rows.map((row) => [row.dataset.key, row.querySelector('.mark')?.innerHTML]));
      return { text, marks };
    };
    const content = await settled(phone);
    report('photos');
    for (const { name, buffer } of ann.photos) assert.ok((await downloaded(phone, name)).equals(buffer), name);

    node.types('!h #camp 200');
    const history = JSON.parse((await node.says(/.*"event":"history".*/))[0]).messages.map(({ text }) => text);
    for (const texts of [history, await steps.log(phone)]) {
      for (const [user, { lines, photos }] of Object.entries({ ann, pia })) {
        assert.deepEqual(texts.filter((text) => text.endsWith(`of ${user}`)), lines);
        assert.deepEqual(texts.flatMap((text) => text.match(`${user}-\\d.jpg`) ?? []), photos.map(({ name }) => name));
      }
    }
    assert.deepEqual(await phone.evaluate(() => [...window.doubles]), []);
    assert.equal(await phone.locator('#line').inputValue(), '');
    assert.deepEqual(phone.errors, []);
    assert.ok(resets.connections > 0, '`ss -K` needs a kernel with CONFIG_INET_DIAG_DESTROY');

    resets.stop();
    shell(`tc qdisc delete dev wlan0 root; ${there} tc qdisc delete dev wlan0 root`);
    assert.deepEqual(await settled(await abroad.page({ url }, { beside: phone })), content);
  });
});
