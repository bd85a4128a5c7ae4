// What others can see of a host with a visitor and a linked phone. No option is set, and the browser checks certificates.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { chromium } from 'playwright-core';
import { Computer } from './computer.js';
import { ip, isolate } from './namespace.js';
import { BROWSER, World } from './world.js';

/** Prints all IPv4 packets of the namespace, except those between loopback addresses. */
const CAPTURE = `
import os, socket
capture = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(3))
capture.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 24)
os.write(1, b"listening")
while packet := capture.recv(1 << 17):
    if packet[0] >> 4 == 4 and packet[12] != 127:
        os.write(1, packet)
`;

/** Returns the arguments of all processes that run Decury. */
function processList() {
  const lines = readdirSync('/proc').filter((name) => /^\d+$/.test(name)).map((pid) => {
    try {
      return readFileSync(`/proc/${pid}/cmdline`, 'latin1');
    } catch {
      return '';
    }
  });
  return lines.filter((line) => /^[^\0]*\/decury\0/.test(line)).join('\n');
}

await isolate('what the network and other users see', import.meta.url, async () => {
  const { PHONE, attach, showCode } = await import('./phone.js');
  const { photo } = await import('./samples.js');
  const { button, says, sees, setting, write } = await import('./steps.js');
  ip('link add lan type veth peer name far', 'address add 192.168.7.2/24 dev lan', 'link set lan up', 'link set far up', 'route add default dev lan');

  /** Scans a code, and goes through the browser's warning. */
  async function scan(browser, url, prepare) {
    const context = await browser.newContext({ ...PHONE, permissions: ['microphone'] });
    const phone = await context.newPage();
    await prepare?.(phone);
    await assert.rejects(phone.goto(url), /ERR_CERT_AUTHORITY_INVALID/);
    await phone.locator('#details-button').click();
    await phone.locator('#proceed-link').click();
    return phone;
  }

  // The socket's address is one at which no one answers.
  const blockSocket = (phone) => phone.addInitScript(() => {
    window.WebSocket = class extends WebSocket {
      constructor() {
        super('wss://192.168.7.2:9/');
      }
    };
  });

  for (const [way, prepare] of [['with the socket', undefined], ['without the socket', blockSocket]]) {
    test(`a visitor joins, talks and sends a photo and a voice message ${way}, and all is encrypted`, async (t) => {
      const browser = await chromium.launch({ executablePath: BROWSER, args: ['--no-sandbox', '--use-fake-device-for-media-stream'] });
      const world = new World(browser);
      const computer = new Computer(t, world.path('home'));
      t.after(() => world.end().then(() => browser.close()));
      const capture = spawn('python3', ['-c', CAPTURE]);
      t.after(() => capture.kill());
      const packets = [];
      await once(capture.stdout.on('data', (data) => packets.push(data)), 'data');

      const opened = await computer.open();
      const page = await world.page(opened);
      await page.getByRole('textbox').fill('Annabel');
      await page.keyboard.press('Enter');
      await button(page, 'New group').first().click();
      await page.keyboard.type('hideaway\n');
      await sees(page, 'Annabel');
      const code = await showCode(page);
      const phone = await scan(browser, code, prepare);
      await phone.getByRole('textbox').fill('Philippa');
      await phone.keyboard.press('Enter');
      await button(page, 'Admit').click();
      await page.keyboard.press('Escape');
      await sees(phone, 'Annabel', 'Philippa');
      await write(phone, 'under the doormat');
      await says(page, 'under the doormat');
      await attach(phone, { name: 'treasure.jpg', buffer: photo('tagged.jpg') });
      await page.locator('#log .file img[src]').waitFor();
      await button(phone, 'Record a voice message').click();
      await phone.getByRole('timer').getByText('0:01').waitFor();
      await phone.locator('#send-voice').click();
      await page.locator('#log .sound audio[src]').waitFor();

      await setting(page, 'Devices', 'Open on my phone');
      const link = await page.locator('#invitation').textContent();
      const own = await scan(browser, link, prepare);
      await own.locator('[data-chat="#hideaway"] .entry').click();
      await says(own, 'under the doormat');

      const secrets = [opened.url, code, link].map((url) => url.split('#')[1]);
      const visits = await phone.evaluate(() => JSON.parse(localStorage.getItem('decury/visits /')));
      const captured = Buffer.concat(packets);
      assert.ok(captured.length > 100_000, 'the capture has the pages');
      assert.match(processList(), /--private/);
      for (const word of ['Annabel', 'annabel', 'hilippa', 'hideaway', 'doormat', 'treasure', visits[0].secret, ...secrets]) {
        assert.ok(!captured.includes(word), `${word} is in the capture`);
        assert.ok(!processList().includes(word), `${word} is in the list of processes`);
      }
    });
  }
});
