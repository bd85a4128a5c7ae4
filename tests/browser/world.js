// The world of one test: a tracker, nodes that serve their pages, and a browser for each.

import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import { WLAN } from './namespace.js';

const PROJECT = fileURLToPath(new URL('../..', import.meta.url));
/** `PROFILE=release` uses the optimised programs. */
export const PROGRAMS = join(PROJECT, 'target', process.env.PROFILE ?? 'debug');
export const BROWSER = ['/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome'].find(existsSync);
export const FIREFOX = ['/usr/bin/firefox-esr', '/usr/bin/firefox'].find(existsSync);
/** Chromium without its user interface, if installed. It needs less processor time, and has no notifications. */
export const LIGHT_BROWSER = ['/usr/bin/chromium-headless-shell'].find(existsSync);
/** With `LIVE=1`, the browser gets the page's scripts and styles from here, so that a change needs no new build. */
const FILES = process.env.LIVE && join(PROJECT, 'node/web/src/page');
/** The time after which a wait counts as hung. Other tests may take most of the processor. A lower `PATIENCE_MS` lets one fail sooner. */
const PATIENCE_MS = Number(process.env.PATIENCE_MS ?? 120_000);

/** In the namespace of `phone.js`, the browser's connections to the host pass through this port. */
export const AIR_PORT = 7000;

/** Starts the browser that all tests share. `wrap` may return another program that runs it. */
export function startBrowser(wrap = (path) => path) {
  if (!BROWSER) throw new Error('Chromium is missing; on Debian: apt-get install chromium');
  // The tests may run as root, where Chromium has no sandbox of its own.
  // The name `elsewhere.test` makes this computer look like another one.
  // A service worker needs a trusted certificate, and those of the tests are self-signed.
  const air = process.env.IN_NETWORK ? `, MAP ${WLAN} 127.0.0.1:${AIR_PORT}` : '';
  const args = ['--no-sandbox', `--host-resolver-rules=MAP elsewhere.test 127.0.0.1${air}`, '--ignore-certificate-errors',
    '--use-fake-device-for-media-stream', '--use-fake-ui-for-media-stream'];
  return chromium.launch({ executablePath: wrap(BROWSER), args });
}

export class World {
  #browser;
  #processes = [];
  #directory = mkdtempSync(join(tmpdir(), 'decury-browser-'));
  #tracker;

  constructor(browser) {
    this.#browser = browser;
  }

  /** Returns the path of a file that is deleted after the test. */
  path(name) {
    return join(this.#directory, name);
  }

  /** Starts a node with its page. Further arguments go to the node. */
  async node(name, ...options) {
    this.#tracker ??= this.#start(join(PROGRAMS, 'tracker'), ['--listen', '127.0.0.1:0', '--data', ':memory:']).says(/listening on (\S+)/);
    const [, tracker] = await this.#tracker;
    const usual = { '--data': this.path(name), '--tracker': tracker, '--web': '127.0.0.1:0', '--suspect-after': '30s' };
    return this.bareNode(name, ...Object.entries(usual).filter(([option]) => !options.includes(option)).flat(), ...options);
  }

  /** Starts a node without a tracker or further settings. Its traffic stays on this computer. */
  bareNode(name, ...options) {
    return this.#node('node', name, options);
  }

  /** Starts `decury` with its page, at an address where no other test takes its port. It opens no browser. */
  decury(name, ...options) {
    return this.#node('decury', name, ['--no-discover', '--stay', '--web=127.0.35.2:0', ...options]);
  }

  /** Starts another program, which ends with the test. */
  program(path, ...options) {
    return this.#start(path, options);
  }

  async #node(program, name, options) {
    const node = this.#start(join(PROGRAMS, program), ['--name', name, ...(options.includes('--bind') ? [] : ['--bind', '127.0.0.1:0']), '--ui', 'json', ...options]);
    [, node.url] = await node.says(/open (\S+) in your browser/);
    await node.says(/"event":"ready"/);
    return node;
  }

  /** Opens a node's page. `prepare` may change the browser's page before it loads. `beside` is another tab of the same browser. */
  async page(node, { prepare, beside, ...options } = {}) {
    const context = beside?.context() ?? await this.#browser.newContext({ viewport: { width: 1280, height: 800 }, reducedMotion: 'reduce', ...options });
    context.setDefaultTimeout(PATIENCE_MS);
    const page = await context.newPage();
    page.errors = [];
    page.on('pageerror', (error) => page.errors.push(error.stack));
    if (FILES) await page.route(/\.(js|css)$/, fromDisk);
    await prepare?.(page);
    await page.goto(node.url);
    return page;
  }

  async end() {
    await Promise.all(this.#browser.contexts().map((context) => context.close()));
    await Promise.all(this.#processes.map((running) => running.kill()));
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #start(path, options) {
    const running = new Running(path, options, { cwd: this.#directory });
    this.#processes.push(running);
    return running;
  }
}

const fromDisk = (route) => route.fulfill({ path: join(FILES, route.request().url().split('/').pop()) });

class Running {
  #child;
  #ended;
  #lines = [];
  #waiting = new Set();

  constructor(path, options, { cwd }) {
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('DECURY_')));
    this.#child = spawn(path, options, { cwd, env: { ...env, HOME: cwd, XDG_DOWNLOAD_DIR: '', XDG_CONFIG_HOME: '/dev/null', XDG_STATE_HOME: cwd } });
    this.#ended = new Promise((resolve) => this.#child.on('exit', resolve).on('error', resolve));
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      createInterface(stream).on('line', (line) => {
        this.#lines.push(line);
        this.#waiting.forEach((check) => check(line));
      });
    }
  }

  /** All that it has printed so far. */
  get lines() {
    return this.#lines;
  }

  get pid() {
    return this.#child.pid;
  }

  /** Waits for a line that matches. */
  says(pattern, patience = PATIENCE_MS) {
    const said = this.#lines.map((line) => line.match(pattern)).find(Boolean);
    if (said) return Promise.resolve(said);
    return new Promise((resolve, reject) => {
      const check = (line) => {
        const match = line.match(pattern);
        if (match) done(resolve, match);
      };
      const late = () => done(reject, new Error(`no ${pattern} in:\n${this.#lines.slice(-20).join('\n')}`));
      const timer = setTimeout(late, patience);
      const done = (settle, result) => {
        clearTimeout(timer);
        this.#waiting.delete(check);
        settle(result);
      };
      this.#waiting.add(check);
    });
  }

  /** Types a line, and waits until the node has read it, or nearly. */
  types(line) {
    return new Promise((resolve) => this.#child.stdin.write(`${line}\n`, resolve));
  }

  /** Ends the program, and waits until it is gone. */
  kill() {
    this.#child.kill('SIGKILL');
    return this.#ended;
  }
}
