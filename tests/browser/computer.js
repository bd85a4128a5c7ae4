// A person's computer: an empty home directory, and the icon that runs `decury open`.

import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { PROGRAMS } from './world.js';

export class Computer {
  #env;

  /** @param {import('node:test').TestContext} t Decury is stopped after this test. */
  constructor(t, home) {
    this.home = home;
    mkdirSync(home, { recursive: true });
    // A pipe makes the test wait until the browser is asked for.
    writeFileSync(join(home, 'browser'), '#!/bin/sh\necho "$1" >"$HOME/opened"\n', { mode: 0o755 });
    this.#env = { PATH: process.env.PATH, HOME: home, BROWSER: join(home, 'browser') };
    t.after(() => this.run('stop'));
  }

  /** Runs `decury`, and returns its output. */
  async run(...words) {
    const { stdout, stderr } = await promisify(execFile)(join(PROGRAMS, 'decury'), words, { env: this.#env, cwd: '/' }).catch((failure) => failure);
    return stdout + stderr;
  }

  /** Clicks the icon. Returns what the browser is asked to open. */
  async open(...options) {
    const opened = join(this.home, 'opened');
    rmSync(opened, { force: true });
    await promisify(execFile)('mkfifo', [opened]);
    const browser = promisify(execFile)('cat', [opened], { timeout: 60_000 });
    const said = await this.run('open', ...options);
    const { stdout } = await browser.catch(() => { throw new Error(`no browser was opened: ${said}`); });
    return { url: stdout.trim() };
  }

  read(path) {
    return readFileSync(join(this.home, path), 'utf8');
  }
}
