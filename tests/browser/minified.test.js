// The node serves its scripts and styles minified. That must not change their meaning.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { parse as parseScript } from 'acorn';
import { generate, parse as parseStyles } from 'css-tree';
import { world } from './steps.js';

const PAGE = new URL('../../node/web/src/page/', import.meta.url);

const withoutPlaces = (key, value) => (key === 'start' || key === 'end' ? undefined : value);

const MEANINGS = {
  js: (code) => JSON.stringify(parseScript(code, { ecmaVersion: 'latest', sourceType: 'module' }), withoutPlaces),
  css: (code) => generate(parseStyles(code, { parseCustomProperty: true })),
};

test('each script and style sheet is served with the syntax tree of its source', async () => {
  const node = await world.node('ann');
  // The loader is part of the HTML.
  const names = readdirSync(PAGE).filter((name) => /\.(js|css)$/.test(name) && name !== 'loader.js');
  assert.ok(names.includes('main.js'));
  for (const name of names) {
    const meaning = MEANINGS[name.split('.').pop()];
    const answer = await fetch(new URL(name, node.url));
    assert.equal(meaning(await answer.text()), meaning(readFileSync(new URL(name, PAGE), 'utf8')), name);
  }
});
