// Tests the count line that `npm test` ends with, by running vitest on generated files: tests that pass, fail, are
// skipped with or without a reason, fail to load, or leave an unhandled error. The line must never report success for a
// failed run.

import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { startVitest } from 'vitest/node';
import { countLine, countReporter, skipLines } from '../../tools/tests/count-reporter.ts';
import { repeatCommand } from '../../tools/tests/options.ts';

const rootPath = fileURLToPath(new URL('../..', import.meta.url));
const scratchPath = mkdtempSync(join(tmpdir(), 'quilt-count-'));
afterAll(() => rmSync(scratchPath, { recursive: true, force: true }));

async function countOf(sources: Record<string, string>, { namePattern, pool = 'threads' }: { namePattern?: string; pool?: string } = {}) {
  const root = mkdtempSync(join(scratchPath, 'run-'));
  mkdirSync(join(root, 'test'));
  symlinkSync(join(rootPath, 'node_modules'), join(root, 'node_modules'));
  for (const [name, source] of Object.entries(sources)) {
    writeFileSync(join(root, 'test', name), `import { describe, expect, it } from 'vitest';\n${source}`);
  }
  const reporter = countReporter({ namePattern, repeatCommand: (path) => repeatCommand({ filters: [] }, path) });
  const exitCode = process.exitCode;
  const vitest = await startVitest([], {
    root,
    config: false,
    watch: false,
    include: ['test/*.test.ts'],
    reporters: [reporter],
    pool,
    maxWorkers: 1,
    testNamePattern: namePattern,
  });
  await vitest.close();
  // The inner run sets a failing exit code on this process, which is expected here.
  process.exitCode = exitCode;
  return {
    line: countLine(reporter.counts),
    skips: skipLines(reporter.skips),
    failures: reporter.failures,
    repeats: [...reporter.repeatCommands],
  };
}

describe('the count line', () => {
  it('counts passed and failed tests, names every failure, and groups the skips by reason', async () => {
    const { line, skips, failures } = await countOf({
      'a.test.ts': `it('one', () => {}); it('two', () => { expect(1).toBe(2); });
        it('three', (context) => context.skip('no radio'));
        describe.skipIf(true)('four (skipped: no lamp)', () => { it('inner', () => {}); it('other (skipped: no oil)', () => {}); });`,
      'b.test.ts': `it('five', () => {}); it.skipIf(true)('six', () => {});`,
    });
    expect(line).toBe('2 passed, 1 failed, 4 skipped');
    expect(failures).toEqual(['test/a.test.ts > two (line 2): expected 1 to be 2 // Object.is equality']);
    expect(skips).toEqual(['skipped 2: no lamp', 'skipped 1: no radio', 'skipped 1: no reason given in test/b.test.ts']);
  });

  it('counts a test in a skipped suite of a skipped suite as skipped', async () => {
    const { line } = await countOf({
      'a.test.ts': `it('one', () => {}); describe.skip('outer', () => { describe.skip('inner', () => { it('two', () => {}); }); });`,
    });
    expect(line).toBe('1 passed, 0 failed, 1 skipped');
  });

  it('counts a file that does not load as one failure', async () => {
    const { line } = await countOf({ 'a.test.ts': `it('one', () => {});`, 'b.test.ts': `throw new Error('part missing');` });
    expect(line).toBe('1 passed, 1 failed');
  });

  it('counts an unhandled error outside any test', async () => {
    const { line, repeats } = await countOf({
      'a.test.ts': `it('one', async () => { Promise.reject(new Error('lost')); await new Promise(setImmediate); });`,
    });
    expect(line).toBe('1 passed, 1 failed');
    expect(repeats).toEqual(['npm test -- test/a.test.ts']);
  });

  it('counts a suite hook that throws', async () => {
    const { line } = await countOf({
      'a.test.ts': `import { afterAll } from 'vitest';
        describe('suite', () => { it('one', () => {}); afterAll(() => { throw new Error('left behind'); }); });`,
    });
    expect(line).toBe('1 passed, 1 failed');
  });

  it('comes with one command that runs the whole file again, because a test may depend on earlier ones', async () => {
    const { repeats } = await countOf({ 'a.test.ts': `it('one', () => expect.fail()); it('two', () => expect.fail());` });
    expect(repeats).toEqual(['npm test -- test/a.test.ts']);
  });

  it('names the file and the signal of a process that crashed', async () => {
    const { failures, repeats } = await countOf({ 'a.test.ts': `process.kill(process.pid, 'SIGKILL');` }, { pool: 'forks' });
    expect(failures).toEqual([expect.stringMatching(/in test\/a\.test\.ts: .*SIGKILL/)]);
    expect(repeats).toEqual(['npm test -- test/a.test.ts']);
  });

  it('counts only the tests with the requested name', async () => {
    const sources = { 'a.test.ts': `describe('suite', () => { it('one', () => expect.fail()); it('two', () => {}); });` };
    expect((await countOf(sources, { namePattern: '^suite > one$' })).line).toBe('0 passed, 1 failed');
  });

  it('is a failure when no test has the requested name', async () => {
    expect((await countOf({ 'a.test.ts': `it('one', () => {});` }, { namePattern: 'two' })).line).toBe('0 passed, 1 failed');
  });

  it('is a failure when there is nothing to count', async () => {
    expect((await countOf({})).line).toBe('0 passed, 1 failed');
  });
});
