// The steps that all tests share. Each test gets a new `world`.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { after, afterEach, before, beforeEach } from 'node:test';
import { World, startBrowser } from './world.js';

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
let browser;
export let world;

before(async () => { browser = await startBrowser(); });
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
  await page.keyboard.press('Enter');
}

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
