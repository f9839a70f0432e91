// `npm run docs` writes the reference and the JSON Schema from the declarations in the source, and the benchmarks page and
// the README's table from the stored results. test/smoke/reference.test.ts fails when one of them is out of date.

import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { err } from '../node/adapters/terminal.ts';
import { generateFiles, REFERENCE_FOLDER } from './docs/files.ts';

const root = dirname(import.meta.dirname);
const { files, undescribedKeys } = await generateFiles();

rmSync(join(root, REFERENCE_FOLDER), { recursive: true, force: true });
for (const [path, text] of files) {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}
for (const key of undescribedKeys) err(`${key} has no description: add .describe() to its schema`);
if (undescribedKeys.length > 0) process.exitCode = 1;
