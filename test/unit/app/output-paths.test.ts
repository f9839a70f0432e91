// Tests that an output cannot replace an input or another output, however its path is spelled.

import { linkSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { outputPathProblems, runInputsOf } from '../../../node/app/output-paths.ts';
import { scenarioFiles } from '../../../node/app/plan/read-scenario.ts';

const folder = mkdtempSync(join(tmpdir(), 'quilt-outputs-'));
afterAll(() => rmSync(folder, { recursive: true }));
const at = (path: string): string => `${folder}/${path}`;

for (const path of ['deep/er', 'run/nodes', 'store/r1/seed']) mkdirSync(at(path), { recursive: true });
const FILES = 'people.csv body.json program earlier.csv run/summary.json run/report.html run/nodes/node.log store/r1/seed/files.json';
for (const path of FILES.split(' ')) writeFileSync(at(path), 'x', { mode: 0o700 });
linkSync(at('people.csv'), at('hard.csv'));
for (const [link, target] of Object.entries({ 'soft.csv': 'people.csv', dangling: 'new.csv', down: 'deep/er' }))
  symlinkSync(target, at(link));
const files = scenarioFiles(folder);
files.open?.('people.csv');
files.fileExists('./body.json');
files.commandExists('./program');

const messagesOf = (...paths: string[]): string[] =>
  outputPathProblems(
    paths.map((path) => ({ label: path, path: path.startsWith('/') ? path : at(path) })),
    [at('run'), `dir:${at('store')}#r1`].flatMap(runInputsOf),
  ).map(({ message }) => message);

it.each([
  ...['people.csv', './deep/../people.csv', 'down/../../people.csv', 'soft.csv', 'hard.csv', 'body.json', 'program'],
  ...['run/summary.json', 'run/nodes/node.log', 'store/r1/seed/files.json'],
])('refuses the input %s', (path) => {
  expect(messagesOf(path)).toEqual([expect.stringContaining('which this command reads')]);
});

it.each([
  ['earlier.csv', './earlier.csv'],
  ['new.csv', 'dangling'],
  ['deep/er/new', 'down/new'],
])('refuses the outputs %s and %s together', (first, second) => {
  expect(messagesOf(first, second)).toEqual([`${first} and ${second} are the same file`]);
});

it('accepts earlier outputs, new files and shared devices', () => {
  expect(messagesOf('earlier.csv', 'run/report.html', 'new.csv', 'deep/new.csv', '/dev/null', '/dev/null')).toEqual([]);
});
