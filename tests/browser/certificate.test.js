// A self-signed certificate, in a browser that checks certificates.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { chromium } from 'playwright-core';
import { button, isAccessible, isRemembered, says, world, write } from './steps.js';
import { BROWSER, LIGHT_BROWSER, World } from './world.js';

test('a page offers a reload once the browser has forgotten its consent to the certificate', async (t) => {
  const browser = await chromium.launch({ executablePath: LIGHT_BROWSER ?? BROWSER, args: ['--no-sandbox'] });
  const strict = new World(browser);
  t.after(() => strict.end().then(() => browser.close()));
  const certify = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=camp -out chain.pem -keyout key.pem';
  execFileSync('openssl', certify.split(' '), { cwd: world.path(''), stdio: 'ignore' });
  const start = () => world.decury('ann', '--join', 'lobby', '--web-cert', 'chain.pem', '--web-key', 'key.pem');
  const ann = await start();
  let session;
  const consent = (ignore) => session.send('Security.setIgnoreCertificateErrors', { ignore });
  const prepare = async (page) => {
    session = await page.context().newCDPSession(page);
    await consent(true);
  };
  const page = await strict.page(ann, { prepare });
  await isRemembered(page);

  await consent(false);
  await ann.kill();
  await start();
  await page.getByRole('status').getByText('may no longer accept its certificate').waitFor();
  await write(page, 'meanwhile');
  await isAccessible(page);
  // The button must outlast further attempts, or a click could miss it.
  const reload = await button(page, 'Reload').elementHandle();
  await page.waitForEvent('websocket');
  await page.waitForEvent('websocket');
  const refused = page.waitForEvent('requestfailed', (request) => request.isNavigationRequest());
  await reload.click();
  assert.match((await refused).failure().errorText, /ERR_CERT/);

  await page.waitForURL(/^chrome-error:/);
  await consent(true);
  await page.goto(ann.url);
  await says(page, 'meanwhile');
});
