// The real translations, on the journey that `language.test.js` takes in a made-up language.

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { journey } from './languages.js';

for (const file of readdirSync(new URL('../../node/model/po', import.meta.url)).filter((name) => name.endsWith('.po'))) {
  test(`the texts of ${file} fit a narrow phone`, async (t) => assert.deepEqual(await journey(t, file.replace('.po', '')), []));
}
