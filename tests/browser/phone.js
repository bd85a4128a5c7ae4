// A host, and phones that reach it at a network address, through a network that a test can take away. A file that imports this
// runs in a network namespace of its own.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import tls from 'node:tls';
import { WLAN, enterNetwork } from './namespace.js';
import { button, isAccessible, sees, world } from './steps.js';
import { AIR_PORT } from './world.js';

enterNetwork();

/** @typedef {import('playwright-core').Page} Page */

export const PHONE = { viewport: { width: 375, height: 667 }, hasTouch: true, isMobile: true };

/** The phone's side of the air, which reads along in order to tell sockets from other requests. */
const DIRECT = {
  createServer(handle) {
    const pem = execFileSync('openssl', 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=air -keyout - -out -'.split(' '), { stdio: 'pipe' });
    return tls.createServer({ key: pem, cert: pem }, handle);
  },
  connect: (port) => tls.connect(port, WLAN, { rejectUnauthorized: false }),
  options: [],
};
/** A proxy without HTTPS, under a foreign name. */
const PROXIED = { createServer, connect: (port) => connect(port, '127.0.0.1'), options: ['--web-url', `http://elsewhere.test:${AIR_PORT}/`] };

/** Starts ann with her page. Her phones and visitors come to her own address. */
export const host = (t, ...options) => startHost(t, DIRECT, options);

/** Does the same behind a proxy. */
export const proxiedHost = (t, ...options) => startHost(t, PROXIED, options);

/**
 * `network.lose()` silences all connections without closing them, as a lost radio link does. `deafen()` does so only towards the
 * phone, and `cut()` closes them. No new one gets through until `restore()`.
 * @param {import('node:test').TestContext} t
 * @param {typeof DIRECT} way
 * @param {string[]} options
 */
async function startHost(t, way, options) {
  let [target, isLost] = [0, false];
  const sockets = new Set();
  const keptAlive = new Set();
  const air = way.createServer((outer) => {
    sockets.add(outer.on('error', () => {}));
    if (isLost) return outer.destroy();
    const inner = way.connect(target);
    sockets.add(inner);
    outer.once('data', (request) => {
      if (!request.includes('/socket')) keptAlive.add(outer);
    });
    for (const [from, to] of [[outer, inner], [inner, outer]]) from.on('error', () => to.destroy()).pipe(to);
  });
  t.after(() => {
    air.close();
    sockets.forEach((socket) => socket.destroy());
  });
  await new Promise((resolve) => air.listen(AIR_PORT, '127.0.0.1', resolve));
  const start = async (...more) => {
    const node = await world.node('ann', ...way.options, ...more);
    target = Number(way === DIRECT ? new URL(node.url).port : (await node.says(/on to \S+:(\d+)/))[1]);
    return node;
  };
  const node = await start(...options);
  const page = await world.page({ url: node.url.replace(/^\w+:\/\/[^/]+/, `http://127.0.0.1:${target}`) });
  const network = {
    lose() {
      isLost = true;
      sockets.forEach((socket) => socket.unpipe().pause());
    },
    deafen() {
      isLost = true;
      for (const socket of sockets) {
        if (socket.remotePort === target) socket.unpipe().pause();
      }
    },
    cut() {
      isLost = true;
      for (const socket of sockets) socket.destroy();
    },
    restore() {
      isLost = false;
      // A real network would carry or reset the browser's next request.
      for (const socket of keptAlive) socket.destroy();
    },
  };
  return { node, page, network, start };
}

/**
 * Shows the code for visitors, and returns its address.
 * @param {Page} page
 */
export async function showCode(page) {
  await page.locator('#invite').click();
  await button(page, 'Phones and browsers').click();
  await page.getByRole('img', { name: 'QR code' }).waitFor();
  return page.locator('#invitation').textContent();
}

/**
 * @param {string} url
 * @param {string} name
 */
export async function knock(url, name) {
  const phone = await world.page({ url }, PHONE);
  await phone.getByRole('textbox').fill(name);
  await phone.keyboard.press('Enter');
  return phone;
}

/**
 * Lets Pia into the group that ann has open.
 * @param {Page} page
 */
export async function visitor(page) {
  await sees(page, 'ann');
  const phone = await knock(await showCode(page), 'Pia');
  await button(page, 'Admit').click();
  await page.keyboard.press('Escape');
  await sees(phone, 'ann', 'Pia');
  return phone;
}

/**
 * Puts files into the draft.
 * @param {Page} page
 * @param {{ name: string, buffer: Buffer }[]} files
 */
export async function chooseFiles(page, ...files) {
  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), page.locator('#attach').click()]);
  await chooser.setFiles(files.map((file) => ({ ...file, mimeType: 'application/octet-stream' })));
}

/**
 * Sends files as a user does.
 * @param {Page} page
 * @param {{ name: string, buffer: Buffer }[]} files
 */
export async function attach(page, ...files) {
  await chooseFiles(page, ...files);
  await button(page, `Remove ${files.at(-1).name}`).waitFor();
  await page.locator('#send').click();
}

/**
 * Does the same for a file that the page cannot check for a position.
 * @param {Page} page
 * @param {{ name: string, buffer: Buffer }} file
 */
export async function attachOriginal(page, file) {
  await chooseFiles(page, file);
  await button(page, 'Attach the original').click();
  await button(page, `Remove ${file.name}`).waitFor();
  await page.locator('#send').click();
}

/**
 * Downloads an offered file, and returns its content.
 * @param {Page} page
 * @param {string} name
 */
export async function downloaded(page, name) {
  const row = page.locator('#log .msg:not(.sending)', { hasText: name });
  // A photo's button is in its large view.
  const isPhoto = name.endsWith('.jpg');
  if (isPhoto) await row.locator('.picture:has(img[src])').click();
  const [download] = await Promise.all([page.waitForEvent('download'), button(isPhoto ? page.getByRole('dialog') : row, 'Download').click()]);
  if (isPhoto) await page.keyboard.press('Escape');
  return readFileSync(await download.path());
}

/**
 * Checks that a screen is accessible, fits the phone, and has no target smaller than a fingertip.
 * @param {Page} phone
 */
export async function suitsFingers(phone) {
  await isAccessible(phone);
  const faults = await phone.evaluate(() => [...document.querySelectorAll('button, textarea, select, summary, .check, input:not([type=radio], [type=checkbox])')]
    .filter((element) => element.checkVisibility())
    .filter((element) => {
      const { width, height, left, right } = element.getBoundingClientRect();
      return width < 43.5 || height < 43.5 || left < 0 || right > 375.5;
    })
    .map((element) => element.outerHTML));
  assert.deepEqual(faults, []);
  assert.equal(await phone.evaluate(() => document.documentElement.scrollWidth), 375);
}
