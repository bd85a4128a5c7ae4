// Tests of who is nearby, of who can join a group, and of coming to one later.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { button, changingUpdates, isAccessible, isRemembered, says, sees, showOrder, world, write } from './steps.js';

const about = (page, text) => page.locator('header').getByText(text).waitFor();

async function enter(page, how, name) {
  await button(page.getByRole('navigation'), how).click();
  await page.getByRole('dialog').getByRole('textbox').fill(name);
  await page.keyboard.press('Enter');
}

test('people and open groups nearby are listed, and a click joins one', async () => {
  const bob = await world.node('bob', '--join', 'camp');
  await bob.says(/"joined"/);
  // Discovery would leave this computer, so the list comes from here.
  let isAlone = true;
  const person = (user) => ({ user, name: user, is_nearby: true, route: null });
  const prepare = changingUpdates((update) => {
    isAlone &&= !update.conversations.length;
    update.people = [{ op: 'reset', values: ['ann', 'bob'].map(person) }];
    update.nearby = [{ op: 'reset', values: isAlone ? [{ chat: '#camp', members: 1 }] : [] }];
  });
  const ann = await world.page(await world.node('ann'), { prepare, viewport: { width: 375, height: 700 } });
  await ann.locator('#conversations').getByText('bob').waitFor();
  await isAccessible(ann);
  await button(ann, '# camp').click();
  await about(ann, 'ann, bob · open to all');
  assert.equal(await ann.locator('#conversations').getByText('Open group').count(), 0);
});

test('a new group is by invitation, and an open one is joined by its name', async () => {
  await (await world.node('bob', '--join', 'camp')).says(/"joined"/);
  const ann = await world.page(await world.node('ann'));
  await enter(ann, 'New group', 'surprise');
  await about(ann, 'ann · by invitation');
  await enter(ann, 'Join a group', 'Camp');
  await about(ann, 'ann, bob · open to all');
});

test('an invitation is pending until a member answers, also after a reload', async () => {
  const bob = await world.node('bob', '--join', 'camp');
  bob.types('!invite');
  const [invitation] = await bob.says(/decury:\w+/);
  await bob.kill();
  const ann = await world.page(await world.node('ann'));
  await enter(ann, 'Join a group', invitation);
  await about(ann, 'invitation pending');
  await ann.reload();
  await ann.getByRole('heading', { name: 'Your invitation is pending' }).waitFor();
  await isAccessible(ann);
  await world.node('bob');
  await sees(ann, 'ann', 'bob');
  await ann.getByText('pending').first().waitFor({ state: 'detached' });
});

test('after a quit and a start, the page sends what has waited, and keeps its draft', async () => {
  const node = await world.decury('ann', '--join', 'camp');
  const ann = await world.page(node);
  await sees(ann, 'ann');
  await isRemembered(ann);
  node.types('!q');
  await ann.getByRole('status').getByText('Decury has ended').waitFor();
  await node.kill();
  await ann.locator('header').getByText('not connected').waitFor();
  await write(ann, 'meanwhile');
  await ann.getByRole('status').getByText('Decury has ended').waitFor();
  await ann.locator('#line').fill('half a thought');
  assert.equal((await world.decury('ann')).url.split('#')[0], node.url.split('#')[0]);
  await sees(ann, 'ann');
  await says(ann, 'meanwhile');
  assert.equal(await ann.locator('#line').inputValue(), 'half a thought');
});

test('the order claims nothing about earlier messages of different views', async () => {
  const [ann, bob] = await Promise.all(['ann', 'bob'].map((name) => world.node(name, '--join', 'camp')));
  const talk = async (from, to, text) => {
    from.types(text);
    await to.says(new RegExp(`"text":"${text}"`));
  };
  await Promise.all([ann, bob].map((node) => node.says(/"members":\["\w+","\w+"\]/)));
  await talk(ann, bob, 'hi bob');
  bob.types('!e\n!j camp');
  await talk(bob, ann, 'back again');
  const cid = await world.page(await world.node('cid', '--join', 'camp'));
  await showOrder(cid);
  await cid.locator('#diagram [role=button]', { hasText: 'back again' }).click();
  await cid.locator('#picked').getByText('is not known here').waitFor();
});
