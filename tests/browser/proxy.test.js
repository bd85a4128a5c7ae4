// The page behind nginx, with the configuration from the manual.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { attach, downloaded } from './phone.js';
import { says, sees, world, write } from './steps.js';

const NGINX = ['/usr/sbin/nginx', '/usr/bin/nginx'].find(existsSync);
const skip = !NGINX && 'needs nginx';
const [, EXAMPLE] = readFileSync(new URL('../../docs/operators/https.md', import.meta.url), 'utf8').match(/```nginx\n(.*?)```/s);

/**
 * Opens ann's page through nginx, at another port than 443.
 * @param {string} server The configuration.
 */
async function behind(server) {
  const placeholder = createServer().listen(0, '127.0.0.1');
  await once(placeholder, 'listening');
  const { port } = placeholder.address();
  const node = await world.node('ann', '--join', 'lobby', '--web-url', `https://elsewhere.test:${port}/chat/`);
  const [, target] = await node.says(/on to (\S+)/);
  const certify = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=camp -out chain.pem -keyout key.pem';
  execFileSync('openssl', certify.split(' '), { cwd: world.path(''), stdio: 'ignore' });
  const own = server.replace('listen 443', `listen 127.0.0.1:${port}`).replace('127.0.0.1:8000', target).replaceAll('/etc/ssl/example.org', world.path(''));
  const places = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path temp;`).join(' ');
  writeFileSync(world.path('nginx.conf'), `daemon off; user root; master_process off; pid nginx.pid; error_log stderr notice; events {} http { access_log off; ${places} ${own} }`);
  await once(placeholder.close(), 'close');
  await world.program(NGINX, '-e', 'stderr', '-p', world.path(''), '-c', 'nginx.conf').says(/\[notice\].* nginx\//);
  return world.page(node, { ignoreHTTPSErrors: true });
}

test('the documented configuration serves the page', { skip }, async () => {
  assert.match(EXAMPLE, /Host \$host;/);
  const page = await behind(EXAMPLE);
  await sees(page, 'ann');
  await write(page, 'hello');
  await says(page, 'hello');
  const buffer = randomBytes(2_000_000);
  await attach(page, { name: 'notes.bin', buffer });
  assert.ok((await downloaded(page, 'notes.bin')).equals(buffer));
});

test('behind a plain proxy_pass, the page works without a WebSocket', { skip }, async () => {
  const page = await behind(EXAMPLE.replaceAll(/proxy_(?!pass).*/g, ''));
  await sees(page, 'ann');
  await write(page, 'hello');
  await says(page, 'hello');
});
