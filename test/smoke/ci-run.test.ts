// The combined count line and the exit code of .ci/run, with a script in place of npm.

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';
import { fileLine, taintLines } from '../../tools/tests/count-reporter.ts';

const script = fileURLToPath(new URL('../../.ci/run', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'quilt-ci-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const PASSES = 'echo "5 passed, 0 failed"';

function runWith(install: string, test: string, rest: string, setup = 'true') {
  const npm = `case "$*" in ci) ${install};; *test:setup) ${setup};; *test:all*) ${rest};; test*) ${test};; esac`;
  writeFileSync(join(folder, 'npm'), `#!/bin/sh\n${npm}\n`, { mode: 0o755 });
  const { stdout, status } = spawnSync(script, { encoding: 'utf8', env: { PATH: [folder, process.env.PATH].join(delimiter) } });
  return { lines: stdout.trimEnd().split('\n'), status };
}

it.each([
  ['everything passes', 'true', 'echo "10 passed, 0 failed, 2 skipped"', PASSES, '15 passed, 0 failed, 2 skipped', 0],
  ['npm test fails', 'true', 'echo "8 passed, 2 failed"; echo npm error; exit 1', PASSES, '13 passed, 2 failed', 1],
  ['the other tests end without a count', 'true', PASSES, 'exit 124', '5 passed, 1 failed', 1],
  ['the installation fails', 'exit 1', PASSES, PASSES, '0 passed, 1 failed', 1],
])('ends with one count when %s', (_when, install, test, rest, line, exitCode) => {
  const { lines, status } = runWith(install, test, rest);
  expect([lines.at(-1), status]).toEqual([line, exitCode]);
});

it('repeats the failures of an earlier stage before the count', () => {
  const { lines } = runWith(
    'true',
    'echo "failed: a.test.ts > one: wrong"; echo "repeat: npm test -- a"; echo "0 passed, 1 failed"; exit 1',
    PASSES,
  );
  expect(lines.slice(-3)).toEqual(['failed: a.test.ts > one: wrong', 'repeat: npm test -- a', '5 passed, 1 failed']);
});

it('lists the files of all stages by their CPU time before the count', () => {
  const lineOf = (path: string, wallMs: number, processorMs: number): string => fileLine({ path, wallMs, processorMs, programs: [] });
  const [light, medium, heavy] = [lineOf('a.test.ts', 300_000, 9000), lineOf('b.test.ts', 100, 20_000), lineOf('c.test.ts', 9000, 100_000)];
  const { lines } = runWith('true', `echo "${medium}"; ${PASSES}`, `echo "${light}"; echo "${heavy}"; ${PASSES}`);
  expect(lines.slice(-4)).toEqual([heavy, medium, light, '10 passed, 0 failed']);
});

it('adds up the tainted runs that the stages accepted, and names their files', () => {
  const [few, many] = taintLines(new Map(Object.entries({ 'a.test.ts': 2, 'b.test.ts': 10 })));
  const { lines } = runWith('true', `echo "${few}"; ${PASSES}`, `echo "${many}"; ${PASSES}`);
  expect(lines.slice(-4, -1)).toEqual(['== runs that tests accepted as tainted: 12', many, few]);
  expect(runWith('true', PASSES, PASSES).lines.at(-2)).toBe('== runs that tests accepted as tainted: 0');
});

it('fails if a counterpart cannot be installed, and still runs the tests', () => {
  const { lines, status } = runWith('true', PASSES, PASSES, 'exit 1');
  expect([...lines.slice(-3), status]).toEqual([
    'failed: npm run test:setup exited with code 1',
    'repeat: npm run test:setup',
    '10 passed, 1 failed',
    1,
  ]);
});
