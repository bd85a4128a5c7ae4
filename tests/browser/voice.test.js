// Voice messages, with the browser's fake microphone.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PHONE, proxiedHost, suitsFingers, visitor } from './phone.js';
import { button, isAccessible, lobby, says, sees, withCut, world, write } from './steps.js';

const record = (page) => button(page, 'Record a voice message');
const voiceRows = (page) => page.locator('#log .msg.sound:not(.sending)');
const isMicrophoneOn = (page) => page.evaluate(() => window.streams.some(({ active }) => active));

/** Notes the streams that a page gets. */
const watchMicrophone = (page) => page.evaluate(() => {
  const ask = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
  window.streams = [];
  navigator.mediaDevices.getUserMedia = async (wishes) => window.streams[window.streams.push(await ask(wishes)) - 1];
});

async function speak(page) {
  await record(page).click();
  await page.getByRole('timer').getByText('0:01').waitFor();
}

test('a voice message is recorded, sent and played, and is called so everywhere', async () => {
  const [[ann, bob], [, bobs]] = await lobby('ann', 'bob');
  const phone = await world.page(ann, PHONE);
  await phone.locator('[data-chat="#lobby"]').click();
  await watchMicrophone(phone);
  await suitsFingers(phone);
  await speak(phone);
  assert.ok(await phone.locator('#line').isHidden() && await isMicrophoneOn(phone));
  await suitsFingers(phone);
  await button(phone, 'Discard').click();
  assert.equal(await isMicrophoneOn(phone), false);

  await speak(phone);
  await button(phone, 'Send').click();
  assert.equal(await isMicrophoneOn(phone), false);
  await bob.says(/"name":"voice-\w+\.(webm|m4a)"/);
  await voiceRows(bobs).locator('audio[src]').evaluate(async (player) => {
    await player.play();
    await new Promise((resolve) => player.addEventListener('ended', resolve));
  });
  assert.match(await voiceRows(bobs).innerText(), /Voice message\s+0:0[12]/);
  assert.doesNotMatch(await voiceRows(bobs).innerText(), /voice-/);
  await bobs.locator('[data-latest="Voice message"]').waitFor();
  await voiceRows(bobs).hover();
  await button(voiceRows(bobs), 'Reply').click();
  await write(bobs, 'heard');
  await phone.locator('q', { hasText: 'Voice message' }).waitFor();
  await isAccessible(bobs);
  await suitsFingers(phone);
});

test('a recording stays in its conversation, and ends when it no longer shows or after five minutes', async () => {
  const [[, bob], [page]] = await lobby('ann', 'bob');
  await watchMicrophone(page);
  await speak(page);
  await page.locator('[data-chat="@bob"]').click();
  assert.equal(await isMicrophoneOn(page), false);
  await page.locator('[data-chat="#lobby"] [data-latest="Voice message"]').waitFor();
  assert.ok(await page.locator('#attached').isHidden());

  await speak(page);
  await page.evaluate(() => {
    const now = performance.now.bind(performance);
    performance.now = () => now() + 300_000;
  });
  await page.locator('#attached').getByText('Voice message, 5:00').waitFor();
  assert.equal(await isMicrophoneOn(page), false);

  await page.locator('[data-chat="#lobby"]').click();
  await button(page, 'Send').click();
  await bob.says(/"name":"voice-.*"to":"#lobby"|"to":"#lobby".*"name":"voice-/);
});

test('a lost connection does not lose a recording', async () => {
  const [ann] = await Promise.all(['ann', 'bob'].map((name) => world.node(name, '--join', 'lobby')));
  const sockets = [];
  let isDown = false;
  const prepare = (page) => withCut(page, () => isDown, (socket) => sockets.push(socket) && socket.connectToServer());
  const page = await world.page(ann, { prepare });
  await sees(page, 'ann', 'bob');
  await record(page).click();
  isDown = true;
  await Promise.all(sockets.splice(0).map((socket) => socket.close()));
  await page.getByRole('timer').getByText('0:01').waitFor();
  await button(page, 'Send').click();
  await page.locator('.sending', { hasText: 'Voice message' }).getByText('Waiting for the connection').waitFor();
  isDown = false;
  await voiceRows(page).waitFor();
});

test('a refused microphone gets one line, and plain HTTP has no button', async (t) => {
  const { page } = await proxiedHost(t, '--join', 'lobby');
  const phone = await visitor(page);
  await write(phone, 'hello');
  await says(page, 'hello');
  assert.equal(await record(phone).count(), 0);
  await page.evaluate(() => { navigator.mediaDevices.getUserMedia = () => Promise.reject(new DOMException('', 'NotAllowedError')); });
  await record(page).click();
  await page.getByRole('status').getByText('Allow it in the browser’s settings').waitFor();
  assert.ok(await page.locator('#line').isVisible());
});

test('a recorder that fails at its start makes way for the next format, and the last failure gets one line', async () => {
  const ann = await world.node('ann', '--join', 'lobby');
  // As in Chrome on Windows, which takes any bit rate, and fails once it encodes.
  const prepare = (page) => page.addInitScript(() => {
    window.tried = [];
    window.failures = 0;
    window.MediaRecorder = class extends MediaRecorder {
      static isTypeSupported = () => true;

      constructor(stream, options) {
        super(stream);
        window.tried.push(`${options.mimeType} ${options.audioBitsPerSecond}`);
        if (window.failures-- > 0) setTimeout(() => this.dispatchEvent(new Event('error')));
      }
    };
  });
  const page = await world.page(ann, { prepare });
  await sees(page, 'ann');
  await watchMicrophone(page);
  const formats = ['audio/mp4;codecs=mp4a.40.2 24000', 'audio/webm;codecs=opus 24000', 'audio/mp4;codecs=mp4a.40.2 96000'];
  for (const [failures, ending] of ['m4a', 'webm', 'm4a'].entries()) {
    await page.evaluate((count) => Object.assign(window, { tried: [], failures: count }), failures);
    await speak(page);
    await button(page, 'Send').click();
    await ann.says(new RegExp(`"number":${failures + 1},.*"name":"voice-\\w+\\.${ending}"`));
    assert.deepEqual(await page.evaluate(() => window.tried), formats.slice(0, failures + 1));
  }
  await page.evaluate(() => { window.failures = 3; });
  await record(page).click();
  await page.getByRole('status').getByText('This browser cannot record').waitFor();
  assert.equal(await isMicrophoneOn(page), false);
});

test('a double click sends nothing, and a recording without a duration shows that of its offer', async () => {
  const [, [page, bobs]] = await lobby('ann', 'bob');
  await page.evaluate(() => {
    const at = performance.now();
    performance.now = () => at;
  });
  await record(page).click();
  // Until the microphone is on, "Send" is the button beside the line.
  await page.getByRole('timer').waitFor();
  await button(page, 'Send').click();
  await page.getByRole('status').getByText('too short, and was not sent').waitFor();
  assert.equal(await page.locator('#log .msg').count(), 0);

  // With time slices, Chromium writes no duration either.
  await bobs.evaluate(() => {
    window.MediaRecorder = class extends MediaRecorder {
      parts = [];

      start() {
        super.start(100);
        const { ondataavailable } = this;
        this.ondataavailable = null;
        this.addEventListener('dataavailable', ({ data }) => {
          this.parts.push(data);
          const whole = new Blob(this.parts);
          if (this.state === 'inactive') (this.whole ?? ondataavailable)({ data: whole });
        });
        Object.defineProperty(this, 'ondataavailable', { set: (handler) => { this.whole = handler; } });
      }
    };
  });
  await speak(bobs);
  await button(bobs, 'Send').click();
  await voiceRows(page).locator('audio[src]').waitFor();
  await voiceRows(page).getByText(/0:0\d/).waitFor();
  await page.locator('#log audio').evaluate(async (player) => {
    await player.play();
    await new Promise((resolve) => player.addEventListener('ended', resolve));
  });
});
