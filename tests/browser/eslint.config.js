// ESLint sees nothing above its directory, so `npm run lint` starts it in the project's root. Paths begin there.

import js from '@eslint/js';
import globals from 'globals';
import { EXEMPT } from './exempt.js';

export default [
  { ...js.configs.recommended, ignores: EXEMPT },
  {
    files: ['node/web/src/**/*.js'],
    languageOptions: { globals: globals.browser, ecmaVersion: 2022 },
    // The syntax of 2022 that Safari 15 lacks: static blocks and lookbehind.
    rules: { 'no-restricted-syntax': ['error', 'StaticBlock', 'Literal[regex.pattern=/\\(\\?<[=!]/]'] },
  },
  { files: ['node/web/src/page/supported.js'], languageOptions: { ecmaVersion: 5, sourceType: 'script' } },
  // Tests pass functions to the browser.
  { files: ['tests/browser/**/*.js'], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
];
