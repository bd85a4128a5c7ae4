// Checks the pages' scripts and styles against MDN's compatibility data. Types tell which interface a method belongs to.
// ESLint checks the syntax of scripts.

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parse, walk } from 'css-tree';
import ts from 'typescript';

const OLDEST = { safari_ios: 15, safari: 15, firefox: 115, chrome: 104, chrome_android: 104 };
/** Features that the pages test for, or that only add polish. Each includes its members. */
const OPTIONAL = [
  'api.DecompressionStream',
  'api.Document.fullscreenEnabled',
  'api.Element.requestFullscreen',
  'api.HTMLDialogElement',
  'api.Notification',
  'api.ServiceWorkerRegistration.getNotifications',
  'api.ServiceWorkerRegistration.showNotification',
  'css.properties.accent-color',
  'css.properties.cursor',
  'css.properties.overflow-anchor',
  'css.properties.overscroll-behavior',
  'css.properties.resize',
  'css.properties.user-select',
  'css.properties.-webkit-tap-highlight-color',
  'css.selectors.backdrop',
  'css.selectors.focus-visible',
  'css.selectors.fullscreen',
  'javascript.builtins.Intl.Segmenter',
  'javascript.builtins.Intl.Segments',
];
/** What a value without a type may be. */
const UNTYPED = ['Array', 'String', 'Element', 'HTMLElement', 'HTMLFormElement'];

const data = createRequire(import.meta.url)('@mdn/browser-compat-data');
const PAGES = fileURLToPath(new URL('../../node/web/src', import.meta.url));

/**
 * Reports those features that MDN knows and an old browser lacks.
 * @type {(file: string, line: number, features: string[]) => void}
 */
function check(file, line, features) {
  for (const feature of new Set(features)) {
    const support = feature.split('.').reduce((parent, name) => parent?.[name], data)?.__compat?.support;
    if (!support || OPTIONAL.some((optional) => `${feature}.`.startsWith(`${optional}.`))) continue;
    const lacking = Object.entries(OLDEST).filter(([browser, version]) => ![support[browser]].flat().some((range) => covers(range, version)));
    if (!lacking.length) continue;
    console.log(`${relative('', file)}:${line}: ${feature} is missing in ${lacking.map((pair) => pair.join(' ')).join(', ')}`);
    process.exitCode = 1;
  }
}

/** @type {(range: import('@mdn/browser-compat-data').SimpleSupportStatement, version: number) => boolean} */
function covers({ version_added, version_removed, prefix, alternative_name, flags }, version) {
  const number = (text) => parseFloat(`${text}`.replace('≤', ''));
  return !prefix && !alternative_name && !flags && number(version_added) <= version && !(number(version_removed) <= version);
}

/** @param {string} file */
function checkStyles(file) {
  walk(parse(readFileSync(file, 'utf8'), { positions: true, parseCustomProperty: true }), function visit(node) {
    const { type, name, unit } = node;
    if (type === 'Atrule' && name === 'supports') return walk.skip;
    const features = [];
    if (type === 'Atrule') features.push(`at-rules.${name}`);
    if (type === 'FeatureRange') features.push('at-rules.media.range_syntax');
    if (type === 'Declaration') features.push(`properties.${node.property}`);
    if (type === 'Identifier' && this.declaration) features.push(`properties.${this.declaration.property}.${name}`);
    if (type === 'Function') features.push(`types.${name}`, `types.color.${name}`);
    if (type === 'Dimension') features.push(`types.length.${/^[dsl]v/.test(unit) ? 'viewport_percentage_units_dynamic' : unit}`);
    if (type.startsWith('Pseudo')) features.push(`selectors.${name}`);
    if (this.rule && (type === 'Rule' || (type === 'Raw' && node.value.includes('{')))) features.push('selectors.nesting');
    check(file, node.loc?.start.line, features.map((feature) => `css.${feature}`));
  });
}

/**
 * Returns what MDN may call the thing that an identifier refers to.
 * @type {(checker: ts.TypeChecker, node: ts.Identifier) => string[]}
 */
function namesOf(checker, node) {
  const declaration = checker.getSymbolAtLocation(node)?.declarations?.[0];
  const isMember = ts.isPropertyAccessExpression(node.parent) && node.parent.name === node;
  if (!declaration && isMember && ts.isCallExpression(node.parent.parent) && node.parent.parent.expression === node.parent) return UNTYPED.map((owner) => `${owner}.${node.text}`);
  if (!declaration?.getSourceFile().fileName.includes('/typescript/lib/')) return [];
  if (!isMember) return [node.text, `Window.${node.text}`];
  const object = node.parent.expression;
  // MDN lists the members of a mixin under each interface that has it.
  const owners = [declaration.parent.name?.text, checker.getTypeAtLocation(object).getNonNullableType().symbol?.name, object.getText()];
  const members = owners.filter(Boolean).map((owner) => `${owner.replace(/^Readonly/, '').replace(/^\w+\dArray$/, 'TypedArray')}.${node.text}`);
  return [...members, `${object.getText()}.${node.text}_static`];
}

function checkScripts() {
  const { fileNames, options } = ts.getParsedCommandLineOfConfigFile(fileURLToPath(new URL('tsconfig.json', import.meta.url)), {}, ts.sys);
  const program = ts.createProgram(fileNames, options);
  const checker = program.getTypeChecker();
  for (const file of fileNames) {
    const source = program.getSourceFile(file);
    ts.forEachChild(source, function visit(node) {
      if (ts.isIdentifier(node)) {
        const features = namesOf(checker, node).flatMap((name) => [`api.${name}`, `javascript.builtins.${name}`, `javascript.builtins.Intl.${name}`]);
        check(file, source.getLineAndCharacterOfPosition(node.getStart()).line + 1, features);
      }
      ts.forEachChild(node, visit);
    });
  }
}

for (const file of ts.sys.readDirectory(PAGES, ['.css'])) checkStyles(file);
checkScripts();
