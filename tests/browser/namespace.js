// Runs a file's tests in a network namespace of their own.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

const ISOLATE = ['--net', '--map-root-user'];

/** @param {string[]} commands */
export function ip(...commands) {
  execFileSync('ip', ['-batch', '-'], { input: `${commands.join('\n')}\n` });
}

/**
 * @param {string} name
 * @param {string} url That of the file, which is started once more.
 * @param {() => Promise<void>} define Defines the tests there.
 */
export async function isolate(name, url, define) {
  if (process.argv.includes('--isolated')) {
    ip('link set lo up');
    return define();
  }
  const skip = spawnSync('unshare', [...ISOLATE, 'ip', 'link', 'add', 'type', 'veth']).status !== 0 && 'needs network namespaces';
  test(name, { skip }, () => {
    const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
    const { status, stdout, stderr } = spawnSync('unshare', [...ISOLATE, process.execPath, fileURLToPath(url), '--isolated'], { env });
    assert.equal(status, 0, `${stdout}${stderr}`);
  });
}

/** The address at which phones reach their host. */
export const WLAN = '192.168.1.20';

/** Starts this process anew in a namespace with a network at that address, unless it is in a namespace already. */
export function enterNetwork() {
  if (process.argv.includes('--isolated')) return;
  if (process.env.IN_NETWORK) {
    ip('link set lo up', 'link add wlan0 type veth peer name router', `address add ${WLAN}/24 dev wlan0`);
    // An address that came later would make the browser drop its connections.
    for (const name of ['wlan0', 'router']) ip(`link set ${name} addrgenmode none`, `link set ${name} up`);
    return;
  }
  const words = [...ISOLATE, process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const { status } = spawnSync('unshare', words, { stdio: 'inherit', env: { ...process.env, IN_NETWORK: '1' } });
  process.exit(status ?? 1);
}
