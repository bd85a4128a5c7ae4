// The files that are older than `npm run lint`, from the project's root. All others are checked. Add none.

export const EXEMPT = [
  'node/src/web/page/dialogs.js',
  'node/src/web/page/dom.js',
  'node/src/web/page/keys.js',
  'node/src/web/page/markup.js',
  'node/src/web/page/notices.js',
  'node/src/web/page/order.js',
  'tests/browser/measure.js',
  'tests/browser/order.test.js',
  'tests/browser/page.test.js',
  'tests/browser/start.test.js',
  'tests/browser/steps.js',
  'tests/browser/world.js',
];
