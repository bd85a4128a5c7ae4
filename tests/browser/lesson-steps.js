// Starts `decury lesson`, and does on its page what a student does.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

const DECURY = fileURLToPath(new URL(`../../target/${process.env.PROFILE ?? 'debug'}/decury`, import.meta.url));
export const PLAYGROUND_FILE = new URL('../../target/dist/decury-playground.html', import.meta.url);

/** Returns the part of a link that has a run, such as one of the task `exercise/1`. */
export const linkTo = (task, actions) => `#${task}/${Buffer.from(JSON.stringify(actions)).toString('base64url')}`;

/** Starts the program in this home directory. The caller ends it. */
export async function startLesson(home) {
  const program = spawn(DECURY, ['lesson', '--stay'], { cwd: home, env: { HOME: home }, stdio: ['ignore', 'ignore', 'pipe'] });
  await once(program, 'spawn');
  for await (const line of createInterface(program.stderr)) {
    const [, url] = line.match(/^open (http:\/\/127\.0\.0\.1:\S+) in your browser/) ?? [];
    if (url) return { url, program };
  }
  throw new Error('the lesson has printed no address');
}

export const column = (page, name) => page.getByRole('region', { name });
export const packets = (page) => page.getByRole('list', { name: 'In flight' }).getByRole('listitem');
export const logs = (page, names = ['ann', 'bob', 'cid']) => Promise.all(names.map((name) => column(page, name).getByRole('log').locator('.text').allTextContents()));

/** Does something, and waits for the result. The page shows a whole state at once, and changes its address last. */
export async function shows(page, step) {
  const before = await page.evaluate(() => location.hash);
  await step();
  await page.waitForFunction((hash) => location.hash !== hash, before);
}

export const press = (page, name, within = page) => shows(page, () => within.getByRole('button', { name, exact: true }).click());

/** Presses a button of the packet with this text, such as `ann → bob message 1`. */
export const handle = (page, packet, name = 'Deliver') => press(page, name, packets(page).filter({ hasText: packet }).first());

export async function write(page, name, text) {
  await column(page, name).getByRole('textbox').fill(text);
  await shows(page, () => page.keyboard.press('Enter'));
}

/** Delivers packets and lets timers run out until no member waits for anything. */
export async function settle(page) {
  while (await page.getByRole('button', { name: 'Play' }).isEnabled()) {
    await (await packets(page).count() ? handle(page, '→') : press(page, 'Time out'));
  }
}

/** Ann asks, Bob answers, and the answer reaches Cid first. */
export async function overtake(page) {
  await write(page, 'ann', 'Who is hungry?');
  await handle(page, 'ann → bob message 1');
  await write(page, 'bob', 'Me!');
  await handle(page, 'bob → cid message 2');
}
