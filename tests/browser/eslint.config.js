// ESLint sees nothing above its directory, so `npm run lint` starts it in the project's root. Paths begin there.

import js from '@eslint/js';
import globals from 'globals';
import { EXEMPT } from './exempt.js';

export default [
  { ignores: EXEMPT },
  js.configs.recommended,
  { files: ['node/src/web/**/*.js'], languageOptions: { globals: globals.browser } },
  // Tests pass functions to the browser.
  { files: ['tests/browser/**/*.js'], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
];
