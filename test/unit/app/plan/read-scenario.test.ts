// Tests how the file argument of a command is recognized, and how a file beyond a limit is refused.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { hasK6Module } from '../../../../node/app/plan/k6-modules.ts';
import { readScenarioFile } from '../../../../node/app/plan/read-scenario.ts';
import { parseYamlSource } from '../../../../node/base/yaml/source-map.ts';

const folder = mkdtempSync(join(tmpdir(), 'quilt-read-scenario-'));
afterAll(() => rmSync(folder, { recursive: true }));

function write(name: string, text: string): string {
  const path = join(folder, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

const PADDING = `\n#${'x'.repeat(3 * 1024 * 1024)}`;
const TOO_DEEP = { message: 'the file is nested too deeply', hint: expect.stringContaining('the limit is 1,000') };
const ALIASES = Array.from({ length: 10 }, (_, index) => `a${index + 1}: &a${index + 1} ${'['.repeat(100)}*a${index}${']'.repeat(100)}`);

it.each([
  ['a large scenario', `name: a${PADDING}`, { message: 'the file is larger than 1 MiB', hint: 'put data into CSV files (data:)' }],
  ['a large file of another tool', `openapi: 3.0.0${PADDING}`, { message: 'is an OpenAPI description, not a scenario' }],
  ['deep brackets', `a: ${'{a: '.repeat(20_000)}`, TOO_DEEP],
  ['deep lists without brackets', `a:\n${'- '.repeat(20_000)}1`, TOO_DEEP],
  ['deep aliases', `a0: &a0 1\n${ALIASES.join('\n')}`, TOO_DEEP],
])('refuses %s', async (_, text, problem) => {
  expect(await readScenarioFile(write('scenario.yaml', text), {})).toMatchObject({ ok: false, problems: [problem] });
});

it('does not count brackets in text as levels', () => {
  expect(parseYamlSource("- '\\[(\\d+)'\n".repeat(1100), 'scenario.yaml').ok).toBe(true);
});

it.each([
  ["import './lib/index.js';", true],
  ["export { default } from './lib/index.js';", true],
  ["module.exports = require('./lib/index.js');", true],
  ["// import './lib/index.js';", false],
  ["import './entry.js'; import './missing.js';", false],
  ["import type { User } from 'quilt-swarm'; import './lib/index.js';", false],
])('follows the modules of %s', (entry, isK6) => {
  write('lib/index.js', "import '../entry.js'; export { default } from './visit.ts';");
  write('lib/visit.ts', "import http from 'k6/http';");
  expect(hasK6Module(write('entry.js', entry))).toBe(isK6);
});
