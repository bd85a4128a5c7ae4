// Does what `tsc` does, without the findings in exempt files. `tsc` itself reports on every file that is imported.

import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { EXEMPT } from './exempt.js';

const PROJECT = fileURLToPath(new URL('../..', import.meta.url));
const CONFIG = fileURLToPath(new URL('tsconfig.json', import.meta.url));

const { fileNames, options, errors } = ts.getParsedCommandLineOfConfigFile(CONFIG, {}, ts.sys);
const all = [...errors, ...ts.getPreEmitDiagnostics(ts.createProgram(fileNames, options))];
const found = all.filter(({ file }) => !file || !EXEMPT.includes(relative(PROJECT, file.fileName)));
process.stdout.write(ts.formatDiagnostics(found, ts.createCompilerHost(options)));
process.exitCode = found.length ? 1 : 0;
