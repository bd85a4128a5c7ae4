// The steps that all tests share. Each test gets a new `world`.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { after, afterEach, before, beforeEach } from 'node:test';
import { LIGHT_BROWSER, World, startBrowser } from './world.js';

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
let browser;
export let world;

before(async () => { browser = await startBrowser((whole) => LIGHT_BROWSER ?? whole); });
after(() => browser?.close());
beforeEach(() => { world = new World(browser); });
afterEach(() => world.end());

export const button = (page, name) => page.getByRole('button', { name });
/** Waits until this text is in the log, and no longer on its way. */
export const says = (page, text) => page.locator('#log > :not(.sending)').getByText(text, { exact: true }).waitFor();
/** Waits until these people are in the group. */
export const sees = (page, ...names) => page.locator('header').getByText(new RegExp(`^${names.join(', ')} ·`)).waitFor();
export const log = (page) => page.locator('#log .text').allTextContents();

export async function write(page, text) {
  await page.locator('#line').fill(text);
  if (await page.evaluate(() => matchMedia('(pointer: coarse)').matches)) await page.locator('#send').tap();
  else await page.keyboard.press('Enter');
}

/** Waits until the node has the key by which its next run lets this page in. It has that before it answers a later line. */
export async function isRemembered(page) {
  await page.waitForFunction(() => JSON.parse(localStorage.getItem('decury/run /'))?.hasKey);
  await write(page, 'before');
  await says(page, 'before');
}

/** Attaches files, as `setFiles` takes them, and sends them. */
export async function attach(page, files, caption = '') {
  const chosen = page.waitForEvent('filechooser');
  await page.locator('#attach').click();
  await (await chosen).setFiles(files);
  await page.locator('#attached li').first().waitFor();
  await write(page, caption);
}

/** Opens the settings, and presses these buttons in turn. */
export async function setting(page, ...names) {
  await page.keyboard.press('Escape');
  await button(page, 'Settings').click();
  for (const name of names) await button(page.getByRole('dialog'), name).click();
}

/** Opens the diagram of the order. */
export async function showOrder(page) {
  for (const name of ['Details', 'Advanced', 'Order of messages']) await button(page, name).click();
}

/** Scrolls from the end up to the start, and returns the texts of all messages. The page holds only some at a time. */
export const wholeLog = (page) => page.locator('#log').evaluate(async (box) => {
  const { shown } = await import(new URL('scene.js', document.querySelector('[type=module]').src));
  let all = [];
  for (;;) {
    const rows = [...box.querySelectorAll('.msg')].map((row) => ({ key: row.dataset.key, text: row.querySelector('.text').textContent }));
    all = [...rows.filter(({ key }) => !all.some((known) => known.key === key)), ...all];
    if (shown()?.window.has_start) return all.map(({ text }) => text);
    box.scrollTop = 0;
    await new Promise(requestAnimationFrame);
  }
});

/** Starts nodes that are in the lobby, and opens their pages. */
export async function lobby(...names) {
  const nodes = await Promise.all(names.map((name) => world.node(name, '--join', 'lobby')));
  const pages = await Promise.all(nodes.map((node) => world.page(node)));
  for (const page of pages) await sees(page, ...names);
  return [nodes, pages];
}

/** Checks the page as it is for people who cannot see well, or use no mouse. */
export async function isAccessible(page) {
  // The page's own policy lets no foreign script in, so this one comes through the debugger.
  const { violations } = await page.evaluate(`${axe}; axe.run()`);
  const found = violations.map(({ id, nodes }) => `${id}: ${nodes.map((node) => node.html).join('\n')}`);
  assert.deepEqual(found, []);
  assert.deepEqual(page.errors, []);
}

/** Returns a `prepare` that lets `change` alter each update of the timeline on its way to the page. */
export const changingUpdates = (change) => async (page) => {
  // Then the node sends them uncompressed.
  await page.addInitScript(() => delete window.DecompressionStream);
  await page.routeWebSocket('**/socket*', (socket) => socket.connectToServer().onMessage((text) => {
    for (const event of text.trim().split('\n').map((line) => JSON.parse(line))) {
      if (event.event === 'timeline') change(event);
      socket.send(JSON.stringify(event));
    }
  }));
};

/** Routes a page's sockets to `connect`, except during a cut. Its probe fails then too, or it would go on with plain requests. */
export async function withCut(page, isCut, connect) {
  await page.route('**/icon.svg', (route) => (isCut() ? route.abort() : route.continue()));
  await page.routeWebSocket('**/socket*', (socket) => (isCut() ? socket.close() : connect(socket)));
}

/** Types a command, and confirms it. */
export async function command(page, text, confirmation = 'Run the command') {
  await write(page, text);
  await button(page.locator('#asked'), confirmation).click();
}
