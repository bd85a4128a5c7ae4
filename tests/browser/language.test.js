// The page in its reader's language.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { chromium } from 'playwright-core';
import { PSEUDO, gluedOrUntranslated, journey, translator } from './languages.js';
import { PHONE, host, showCode } from './phone.js';
import { button, command, says, sees, world, write } from './steps.js';
import { BROWSER, LIGHT_BROWSER, World } from './world.js';

const [de, uk] = ['de', 'uk'].map(translator);
const languageOf = (page) => page.locator('html').getAttribute('lang');

test('each text on each screen is one whole text of the catalogue, and fits a narrow phone', async (t) => {
  assert.deepEqual(gluedOrUntranslated('⟦Not sent: ⟦too long⟧⟧ ann ⟦Leave ⟦this group⟧⟧ now'), ['glued: Leave □', 'now']);
  assert.deepEqual(await journey(t, PSEUDO), []);
});

test('the browser chooses the language, and Settings overrides it until the user takes that back', async () => {
  const node = await world.node('ann', '--join', 'lobby');
  for (const [locale, tag] of [['fr-FR', 'en'], ['zh-CN', 'zh'], ['es-419', 'es']]) {
    assert.equal(await languageOf(await world.page(node, { locale })), tag);
  }
  const page = await world.page(node, { locale: 'de-AT' });
  await page.locator('#line').fill('a draft');
  await button(page, de('Settings')).click();
  await page.getByLabel(de('Language')).selectOption({ label: 'Українська' });
  await button(page, uk('Settings')).waitFor();
  const later = await world.page(node, { beside: page });
  await button(later, uk('Settings')).click();
  assert.equal(await later.locator('#line').inputValue(), 'a draft');
  await later.getByLabel(uk('Language')).selectOption('');
  await button(later, de('Settings')).waitFor();
  assert.equal(await languageOf(await world.page(node, { beside: page })), 'de');
  assert.equal(await languageOf(await world.page({ url: node.url.replace('#', '?lang=%3Cb%3E#') }, { locale: 'de' })), 'en');
});

test('a host, her other page, her visitor and her script each read their own language', async (t) => {
  const { node, page } = await host(t, '--join', 'lobby');
  await sees(page, 'ann');
  const german = await world.page({ url: page.url() + new URL(node.url).hash }, { locale: 'de-DE' });
  const phone = await world.page({ url: await showCode(page) }, { ...PHONE, locale: 'uk-UA' });
  await page.keyboard.press('Escape');
  await phone.getByRole('textbox').fill('Pia');
  await button(phone, uk('Ask to join')).click();
  await Promise.all([page.getByText('Pia wants to join #lobby').waitFor(), node.says(/"text":"Pia wants to join #lobby/)]);
  await button(german, de('Admit')).click();
  await command(phone, '!quit', uk('Run the command'));
  await phone.getByText(uk('a visitor cannot do this; you can talk in {groups} and with the members')).waitFor();
  node.types('!topic Camp');
  const named = '{user} named the group “{title}”';
  for (const [reader, words] of [[page, 'named the group'], [german, de(named)], [phone, uk(named)]]) await reader.getByRole('log').getByText(words).waitFor();
  await write(page, 'hello');
  await says(german, 'hello');
  assert.match(await german.locator('.meta').last().textContent(), /^\d\d:\d\d$/);
});

test('the page and the node agree on plurals, and sizes and lists are the language’s', async () => {
  const node = await world.node('ann');
  const samples = { en: '1.5 MB|a, b, and c', de: '1,5 MB|a, b und c', es: '1,5 MB|a, b y c', uk: '1,5 МБ|a, b і c', zh: '1.5 MB|a、b和c' };
  for (const line of readFileSync(new URL('plurals.txt', import.meta.url), 'utf8').trim().split('\n')) {
    const [tag, forms] = line.split(' ');
    const page = await world.page(node, { locale: tag });
    const [own, sample] = await page.evaluate(async (places) => {
      const { joined, size, tn } = await import(new URL('language.js', document.querySelector('[type=module]').src));
      return [Array.from({ length: 201 }, (_, count) => tn(places, count)).join(''), `${size(1.5e6)}|${joined(['a', 'b', 'c'], 'long')}`];
    }, [...new Set(forms)].sort());
    assert.equal(own, forms, tag);
    if (samples[tag]) assert.equal(sample.replace(/\s/g, ' '), samples[tag]);
  }
});

test('the clock is that of the browser’s first language, and traditional Chinese gets English before simplified', async () => {
  const node = await world.node('ann', '--join', 'lobby');
  await node.says(/"event":"joined"/);
  node.types('hello');
  const lists = [['fr-FR,fr,en-US,en', 'en', /^\d\d:\d\d$/], ['en-US,en', 'en', /M$/], ['zh-TW,zh,en-US,en', 'en', /^\p{sc=Han}/u], ['zh-CN,zh,en', 'zh', /^\d\d:\d\d$/]];
  for (const [list, tag, time] of lists) {
    const prepare = async (page) => {
      await page.route('**', (route) => route.continue({ headers: { ...route.request().headers(), 'accept-language': list } }));
      await page.addInitScript((tags) => Object.defineProperty(navigator, 'languages', { value: tags }), list.split(','));
    };
    const page = await world.page(node, { prepare });
    await says(page, 'hello');
    assert.equal(await languageOf(page), tag, list);
    assert.match(await page.locator('.meta').last().textContent(), time, list);
  }
});

test('a browser whose language is no valid tag shows messages, also once the user has chosen a language', async (t) => {
  const node = await world.node('ann', '--join', 'lobby');
  await node.says(/"event":"joined"/);
  node.types('hello');
  for (const [tags, query] of [['C', ''], ['en-US@posix', ''], ['en-US@posix', '?lang=en']]) {
    const browser = await chromium.launch({ executablePath: LIGHT_BROWSER ?? BROWSER, args: ['--no-sandbox', `--accept-lang=${tags}`] });
    const odd = new World(browser);
    t.after(() => odd.end().then(() => browser.close()));
    const page = await odd.page({ url: node.url.replace('#', `${query}#`) });
    assert.equal(await page.evaluate(() => navigator.languages[0]), tags);
    await says(page, 'hello');
    assert.match(await page.locator('.meta').last().textContent(), /\d.\d\d/);
    assert.deepEqual(page.errors, []);
  }
});
