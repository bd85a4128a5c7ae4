// Drives the page's outbox without a browser: two tabs, a network that breaks, and a node that restarts. `SEED` names one run.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OutboxStore } from '../../node/web/src/page/outbox-store.js';
import { Outbox } from '../../node/web/src/page/outbox.js';

const RUNS = Number(process.env.RUNS ?? 50);
const CHATS = ['#camp', '@bob'];
const LARGE = 100 << 20;
const UPLOADS_MAX = 100;

/** Lets all promises go as far as they can. */
const settle = () => new Promise(setImmediate);

/** A browser's storage, whose items are its own properties. */
class Storage {
  getItem(key) {
    return this[key] ?? null;
  }

  setItem(key, value) {
    this[key] = value;
  }

  removeItem(key) {
    delete this[key];
  }
}

/** The node, with its ledger of lines and its uploads. Only what it has sent outlasts a restart. */
class Node {
  sent = [];
  mark = 0;

  constructor() {
    this.restart();
  }

  restart() {
    this.mark += 1000;
    this.answers = new Map();
    this.uploads = new Set();
  }

  upload(id) {
    if (!this.answers.has(id)) this.uploads.add(id);
    assert.ok(this.uploads.size <= UPLOADS_MAX);
  }

  execute(id, mark, form) {
    if (!this.answers.has(id) && mark !== undefined && mark !== this.mark) return { code: 'unsure' };
    if (!this.answers.has(id)) this.answers.set(id, this.#run(form));
    return this.answers.get(id);
  }

  #run({ text, caption, offer, edit, shape, guarded, in: chat }) {
    if (guarded && (text ?? caption).startsWith('!')) return { code: 'looks_like_command' };
    if (offer) assert.ok(this.uploads.delete(offer), 'an offer follows its upload');
    this.sent.push({ chat, name: offer ? shape.name : text, caption, isEdit: Boolean(edit) });
    return { id: `message ${this.sent.length}` };
  }
}

/** A tab and its connection, which repeats the unanswered lines as `link.js` does. */
class Tab {
  isConnected = false;
  unanswered = [];
  /** What is on its way in each direction, as functions. */
  up = [];
  down = [];
  /** The preparations and uploads that have not ended. */
  jobs = [];
  /** The names of the files that were attached since the last reload. */
  attached = new Set();

  constructor(run, id) {
    Object.assign(this, { run, id });
    this.outbox = new Outbox({
      store: new OutboxStore('outbox '),
      tab: id,
      isConnected: () => this.isConnected,
      newId: () => `id${++run.ids}`,
      submit: (line) => this.#submit(line),
      prepare: (file) => this.#job(() => {
        if (file.isBroken) throw { code: 'unchecked' };
        return { isCopied: file.bytes < LARGE, shape: { name: file.name } };
      }),
      upload: (file, _, signal) => this.#job(() => {
        if (signal.aborted) throw { code: 'cancelled' };
        if (file.bytes >= LARGE && !this.attached.has(file.name)) throw { code: 'no_copy' };
        run.node.upload(file.line);
      }, true),
      dropUpload: ({ line }) => run.node.uploads.delete(line),
      changed: () => {},
      offered: () => {},
      refused: (entry) => run.noteReturned(entry),
    });
  }

  #job(work, needsNode = false) {
    return new Promise((resolve) => this.jobs.push({ needsNode, end: resolve })).then(work);
  }

  #submit(line) {
    this.unanswered.push(line);
    if (this.isConnected) this.#transmit(line);
  }

  #transmit(line) {
    const { id, mark } = line;
    const form = JSON.parse(line.line);
    if (mark === undefined) line.leaving(line.mark = this.mark);
    this.up.push(() => {
      const answer = this.run.node.execute(id, mark, form);
      if (form.text && !form.edit && answer.id) this.down.push(() => line.understood({ as: 'text', key: id }));
      this.down.push(() => {
        this.unanswered.splice(this.unanswered.indexOf(line), 1);
        if (answer.code) line.reject(answer);
        else line.resolve(answer);
      });
    });
  }

  connect() {
    this.isConnected = true;
    this.mark = this.run.node.mark;
    for (const line of [...this.unanswered]) this.#transmit(line);
    this.outbox.resume();
  }

  disconnect() {
    Object.assign(this, { isConnected: false, up: [], down: [] });
  }

  /** Returns all that can happen next without the user. */
  get steps() {
    const jobs = this.jobs.filter(({ needsNode }) => this.isConnected || !needsNode);
    return [
      this.up.length > 0 && (() => this.up.shift()()),
      this.down.length > 0 && (() => this.down.shift()()),
      !this.isConnected && (() => this.connect()),
      ...jobs.slice(0, 2).map((job) => () => this.jobs.splice(this.jobs.indexOf(job), 1)[0].end()),
    ].filter(Boolean);
  }
}

class Run {
  node = new Node();
  ids = 0;
  /** Each text and file by its name, in the order of writing. */
  written = new Map();
  tabs = [new Tab(this, 'one'), new Tab(this, 'two')];

  constructor(seed, reached) {
    Object.defineProperty(globalThis, 'localStorage', { value: new Storage(), configurable: true });
    Object.assign(this, { state: Math.imul(seed, 0x9e3779b1), reached });
  }

  below(bound) {
    this.state = (Math.imul(this.state, 1664525) + 1013904223) >>> 0;
    return (this.state >>> 8) % bound;
  }

  pick(all) {
    return all[this.below(all.length)];
  }

  partsOf({ files, text }) {
    return (files.length ? files.map(({ name }) => name) : [text]).map((name) => this.written.get(name));
  }

  noteReturned(entry) {
    this.reached.add('refusal');
    for (const part of this.partsOf(entry)) part.isTakenBack = true;
  }

  write(tab, kind) {
    const chat = this.pick(CHATS);
    const name = `${this.below(12) ? '' : '!'}${kind} ${this.written.size}`;
    const count = { album: this.below(30) ? 1 + this.below(4) : 120, film: 1 }[kind] ?? 0;
    const isBroken = this.below(12) === 0;
    const files = Array.from({ length: count }, (_, index) => ({ name: `${name}/${index}`, bytes: kind === 'film' ? LARGE : 1, isBroken }));
    for (const file of files) tab.attached.add(file.name);
    const change = kind === 'edit' ? { kind, key: 'a message' } : undefined;
    const ahead = new Set(tab.outbox.entries.filter((it) => it.chat === chat && !it.change).flatMap((it) => this.partsOf(it)));
    for (const [index, { name: its }] of (count ? files : [{ name }]).entries()) {
      const part = { name: its, kind, caption: count ? [name][index] ?? '' : undefined, after: change ? [] : [...ahead] };
      this.written.set(its, part);
      ahead.add(part);
    }
    tab.outbox.post({ chat, text: name, files, change });
  }

  /** Presses a button of a waiting entry. */
  decide(tab) {
    const entry = this.pick(tab.outbox.entries);
    if (!entry) return;
    if (this.below(3) === 0) {
      const gone = tab.outbox.discard(entry.id);
      for (const part of gone ? this.partsOf(gone) : []) part.isTakenBack = true;
      if (gone) this.reached.add('cancelling');
    } else if (entry.state === 'unsure') {
      // She has looked, and it has not arrived.
      if (this.arrivals(this.partsOf(entry)[0]).length) return;
      this.reached.add('sending again');
      tab.outbox.resend(entry.id);
    } else if (entry.state === 'waiting' && !entry.files.length && !entry.change) {
      this.reached.add('sending now');
      tab.outbox.hurry(entry);
      for (const { text } of tab.outbox.entries.filter((it) => it.isUrgent)) this.written.get(text).isUrgent = true;
    }
  }

  act() {
    const tab = this.pick(this.tabs);
    const roll = this.below(100);
    if (roll < 12) this.write(tab, this.pick(['text', 'text', 'text', 'album', 'album', 'edit', 'film']));
    else if (roll < 17) this.decide(tab);
    else if (roll < 19) tab.disconnect();
    else if (roll < 20) this.tabs[this.tabs.indexOf(tab)] = new Tab(this, tab.id);
    else if (roll < 21) {
      this.node.restart();
      this.tabs.forEach((each) => each.disconnect());
    } else this.pick(tab.steps)?.();
  }

  /** Tells each tab of the others' changes, as the event `storage` does. */
  async share() {
    await settle();
    for (const { outbox } of this.tabs) outbox.advance();
    await settle();
    for (const entry of this.tabs[0].outbox.entries) {
      if (entry.state === 'unsure') this.partsOf(entry).forEach((part) => { part.wasUnsure = true; });
    }
  }

  arrivals({ name }) {
    return this.node.sent.flatMap((sent, place) => (sent.name === name ? [{ ...sent, place }] : []));
  }

  check() {
    const left = this.tabs.flatMap(({ outbox }) => outbox.entries).filter(({ state }) => state !== 'sent');
    assert.deepEqual(left.filter(({ state }) => state !== 'unsure'), [], 'only the user can hold an entry up');
    const asked = left.flatMap((entry) => this.partsOf(entry));
    for (const part of this.written.values()) {
      const [first, ...repeats] = this.arrivals(part);
      assert.ok(part.kind === 'edit' || !repeats.length, `${part.name} arrives once`);
      assert.ok(first || part.isTakenBack || asked.includes(part), `${part.name} is not lost`);
      if (!first) continue;
      assert.ok(!part.isTakenBack || part.wasUnsure || part.kind === 'edit', `${part.name} was taken back`);
      assert.ok(!part.name.startsWith('!'), `${part.name} is held back`);
      assert.equal(first.caption, part.caption);
      const mayPass = (earlier) => (earlier.kind === 'film' || earlier.wasUnsure || (part.isUrgent && earlier.kind === 'album'));
      for (const earlier of part.after.filter((it) => !mayPass(it))) {
        assert.ok(this.arrivals(earlier).every(({ place }) => place < first.place), `${part.name} follows ${earlier.name}`);
      }
    }
  }

  async play() {
    for (let step = 0; step < 300; step++) {
      this.act();
      await this.share();
    }
    for (let steps; (steps = this.tabs.flatMap((tab) => tab.steps)).length;) {
      this.pick(steps)();
      await this.share();
    }
    this.check();
  }
}

test('each entry arrives once, whole and in its order, or is visibly still there', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const reached = new Set();
  for (const seed of process.env.SEED ? [Number(process.env.SEED)] : Array(RUNS).keys()) {
    await new Run(seed, reached).play().catch((error) => assert.fail(`SEED=${seed}: ${error.stack}`));
  }
  if (!process.env.SEED) assert.deepEqual([...reached].sort(), ['cancelling', 'refusal', 'sending again', 'sending now']);
});

/** Returns a connected tab, and a function that lets one round trip pass. */
async function alone(t) {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const run = new Run(0, new Set());
  const [tab] = run.tabs;
  tab.connect();
  const roundTrip = async () => {
    for (const queue of [tab.up, tab.down]) queue.splice(0).forEach((arrive) => arrive());
    await settle();
  };
  return { tab, roundTrip, sent: () => run.node.sent.map(({ name }) => name) };
}

test('twenty texts in a burst take two round trips', async (t) => {
  const { tab, roundTrip, sent } = await alone(t);
  const texts = Array.from({ length: 20 }, (_, index) => `text ${index}`);
  for (const text of texts) tab.outbox.post({ chat: '#camp', text });
  await roundTrip();
  await roundTrip();
  assert.deepEqual(sent(), texts);
});

test('nothing waits for a large file, and a change or another conversation for no file at all', async (t) => {
  const { tab, roundTrip, sent } = await alone(t);
  tab.outbox.post({ chat: '#camp', text: '', files: [{ name: 'film', bytes: LARGE }] });
  tab.outbox.post({ chat: '#camp', text: 'late' });
  tab.outbox.post({ chat: '#camp', text: '', files: [{ name: 'photo', bytes: 1 }] });
  tab.outbox.post({ chat: '#camp', text: 'nice' });
  tab.outbox.post({ chat: '#camp', text: 'edited', change: { kind: 'edit', key: 'a message' } });
  tab.outbox.post({ chat: '@bob', text: 'psst' });
  for (let count = 0; count < 5; count++) await roundTrip();
  assert.deepEqual(sent(), ['late', 'edited', 'psst']);
});
