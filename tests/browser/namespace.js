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
