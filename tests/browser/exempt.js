// The files that are older than `npm run lint`, from the project's root. All others are checked. Add none.

export const EXEMPT = [
  'node/web/src/page/dom.js',
  'node/web/src/page/keys.js',
  'node/web/src/page/markup.js',
  'node/web/src/page/notices.js',
  'node/web/src/page/order.js',
  'tests/browser/measure.js',
  'tests/browser/order.test.js',
  'tests/browser/page.test.js',
  'tests/browser/start.test.js',
  'tests/browser/steps.js',
  'tests/browser/world.js',
];
