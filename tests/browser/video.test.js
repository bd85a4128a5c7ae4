// What stays of a video's metadata. These tests need no browser.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { withoutMetadata } from '../../node/web/src/page/photo.js';
import { box, bytes, replaced } from './samples.js';

const HERE = '+48.1371';
const REFUSAL = /^Error: cannot clean this/;
const recording = (name) => readFileSync(new URL(`recordings/${name}`, import.meta.url));
const [MOV, FRAGMENTED] = ['located.mov', 'located.mp4'].map(recording);

/** @param {Buffer} content */
const cleaned = async (content) => Buffer.from(await (await withoutMetadata(new File([content], 'video'))).arrayBuffer());

/** Returns the content of the first box of this type. */
function contentOf(video, type) {
  const start = video.indexOf(type) - 4;
  return video.subarray(start + 8, start + video.readUInt32BE(start));
}

test('a video loses its position wherever that stands, and no offset moves', async () => {
  const appended = ['uuid', 'meta', 'free', 'sefd'].map((type) => bytes(recording('upright.mp4'), box(type, HERE)));
  for (const video of [MOV, FRAGMENTED, ...appended]) {
    const result = await cleaned(video);
    assert.deepEqual([video.includes(HERE), result.includes(HERE), result.length], [true, false, video.length]);
    for (const type of ['mdat', 'tkhd', 'stbl']) assert.deepEqual(contentOf(result, type), contentOf(video, type), type);
  }
});

test('a sound and a text stay as they are', async () => {
  for (const content of [recording('voice.mp4'), recording('tone.mp3'), bytes('The free box')]) {
    assert.deepEqual(await cleaned(content), content);
  }
});

test('a video that cannot be cleaned with certainty is refused', async () => {
  const withTrack = (kind) => replaced(recording('upright.mp4'), 'soun', kind);
  const examples = [recording('wide.webm'), MOV.subarray(0, 999), bytes(MOV, HERE), withTrack('meta'), withTrack('sbtl'), replaced(MOV, 'udta', 'gps ')];
  for (const [index, example] of examples.entries()) await assert.rejects(cleaned(example), REFUSAL, `example ${index}`);
});

test('the frames of a large video are not read', async () => {
  const file = new File([MOV, box('mdat', Buffer.alloc(20e6))], 'video');
  let read = 0;
  const slice = file.slice.bind(file);
  file.slice = (...range) => {
    const part = slice(...range);
    const arrayBuffer = part.arrayBuffer.bind(part);
    part.arrayBuffer = () => {
      read += part.size;
      return arrayBuffer();
    };
    return part;
  };
  assert.equal((await withoutMetadata(file)).size, file.size);
  assert.ok(read > 0 && read < MOV.length, `${read} bytes`);
});

test('a damaged video is refused, or keeps its size and has nothing more to remove', async () => {
  const firstSeed = Number(process.env.SEED ?? 1);
  for (let seed = firstSeed; seed < firstSeed + Number(process.env.RUNS ?? 1000); seed++) {
    let state = Math.imul(seed, 0x9e3779b1);
    const random = (limit) => {
      state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
      return Math.floor(state / 2 ** 32 * limit);
    };
    const damaged = Buffer.from(seed % 2 ? MOV : FRAGMENTED);
    const [index, size] = [damaged.indexOf('moov') - 4, contentOf(damaged, 'moov').length];
    for (let count = 1 + random(4); count > 0; count--) {
      damaged[index + random(size)] = [0, 1, 0xff, random(256)][random(4)];
    }
    const result = await cleaned(damaged).catch((error) => assert.match(`${error}`, REFUSAL, `SEED=${seed}`));
    if (result) assert.deepEqual([result.length, await cleaned(result)], [damaged.length, result], `SEED=${seed}`);
  }
});
