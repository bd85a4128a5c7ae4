// Tests of how the page shows waiting messages, their order, and members that are cut off.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { button, isAccessible, lobby, log, says, sees, showOrder, world, write } from './steps.js';

test('a killed member is named, and the conversation continues', async () => {
  const nodes = await Promise.all(['ann', 'bob', 'cid'].map((name) => world.node(name, '--join', 'lobby', '--suspect-after', '8s')));
  const ann = await world.page(nodes[0]);
  await sees(ann, 'ann', 'bob', 'cid');
  await nodes[1].kill();
  await ann.locator('header').getByText('bob is away').waitFor();
  await sees(ann, 'ann', 'cid');
  await write(ann, 'Where is bob?');
  await says(ann, 'Where is bob?');
});

test('five people see who is cut off, and get what was said meanwhile', async () => {
  const names = ['ann', 'bob', 'cid', 'dan', 'eve'];
  const nodes = await Promise.all(names.map((name) => world.node(name, '--join', 'lobby', '--suspect-after', '8s')));
  const [ann, eve] = await Promise.all([nodes[0], nodes[4]].map((node) => world.page(node)));
  await Promise.all([ann, eve].map((page) => sees(page, ...names)));
  nodes[4].types('!fault cut');
  await ann.locator('header').getByText('eve is away').waitFor();
  await sees(ann, 'ann', 'bob', 'cid', 'dan');
  await button(ann, /^eve away/).waitFor();
  await write(ann, 'Where is eve?');
  await sees(eve, 'eve');
  await write(eve, 'Is anybody there?');
  nodes[4].types('!fault clear');
  await Promise.all([says(ann, 'Is anybody there?'), says(eve, 'Where is eve?')]);
  await sees(ann, ...names);
  await showOrder(ann);
  await button(ann, /^eve [\d.]+ ms/).waitFor();
  await isAccessible(ann);
});

/** Lets ann, bob and cid join in the given order. Then bob's answer reaches ann before cid's question. */
async function answerWaits(joiners, reason) {
  const nodes = {};
  for (const name of joiners) {
    // The question must stay away until the fault is cleared. After a third of `--suspect-after`, bob would relay it.
    nodes[name] = await world.node(name, '--join', 'lobby', '--suspect-after', '600s');
    await nodes[name].says(/"event":"joined"/);
  }
  const { ann, bob, cid } = nodes;
  const [page, other, third] = await Promise.all([ann, bob, cid].map((node) => world.page(node)));
  await Promise.all([page, other, third].map((each) => sees(each, 'ann', 'bob', 'cid')));
  ann.types('!fault from=cid,delay=60s');
  await ann.says(/"fault"/);
  cid.types('question');
  await bob.says(/"message".*"question"/);
  bob.types('answer');
  await Promise.all([
    page.getByText(`1 message from bob is waiting for ${reason}.`).waitFor(),
    other.getByRole('img', { name: 'ann has received it, and it waits there' }).waitFor(),
  ]);
  await page.getByText('Why?').click();
  await page.getByText('no answer comes before its question').waitFor();
  await isAccessible(page);
  assert.deepEqual(await log(page), []);
  ann.types('!fault clear');
  await says(page, 'answer');
  await other.locator('.msg', { hasText: 'answer' }).getByRole('img', { name: 'ann has it' }).waitFor();
  assert.deepEqual(await log(page), ['question', 'answer']);
}

test('a message that waits is shown with the reason', () => answerWaits(['ann', 'bob', 'cid'], "cid's message 1"));

test('a newcomer sees the reason too, although it does not know how much was said before', () =>
  answerWaits(['cid', 'bob', 'ann'], "cid's message 1 in this view"));

test('a chosen message shows what its author had read', async () => {
  const [[ann, bob], [page]] = await lobby('ann', 'bob');
  ann.types('question');
  await bob.says(/"message".*"question"/);
  bob.types('answer');
  await says(page, 'answer');
  assert.ok(await page.locator('#diagram').isHidden());
  await showOrder(page);
  await page.locator('.text').getByText('answer').click();
  await page.getByText('bob had read everything above when writing this.').waitFor();
  await page.locator('.past').getByText('question').waitFor();
  await page.locator('.about').getByText('everyone here has it').waitFor();
  await isAccessible(page);
  await button(page, 'Hide the diagram').click();
  await page.locator('#diagram').waitFor({ state: 'hidden' });
});

test('the page and the log for ShiViz know what was read, also after a change of members', async () => {
  const [[ann, bob], [page]] = await lobby('ann', 'bob');
  bob.types('hello');
  await says(page, 'hello');
  await world.node('cid', '--join', 'lobby');
  await bob.says(/"view".*"cid"/);
  bob.types('question');
  await says(page, 'question');
  ann.types('answer');
  await showOrder(page);
  await page.locator('.text').getByText('answer').click();
  await page.getByText('ann had read everything above when writing this.').waitFor();
  ann.types(`!export shiviz ${world.path('log')}`);
  await ann.says(/"exported"/);
  assert.match(readFileSync(world.path('log'), 'utf8'), /^ann {"ann":1,"bob":2}\nanswer$/m);
});

test('messages that crossed on the way are named', async () => {
  const [ann, bob] = await Promise.all(['ann', 'bob'].map((name) => world.node(name, '--join', 'lobby')));
  const page = await world.page(ann);
  await sees(page, 'ann', 'bob');
  for (const node of [ann, bob]) {
    node.types('!fault delay=4s');
    await node.says(/"fault"/);
  }
  ann.types('tea?');
  bob.types('coffee?');
  await says(page, 'coffee?');
  await showOrder(page);
  await button(page.locator('#diagram'), 'bob: coffee?').press('Enter');
  await page.getByText('It crossed a message from ann on the way').waitFor();
  assert.equal(await page.locator('.past').count(), 0);
});
