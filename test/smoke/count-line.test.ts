// Tests the count line that `npm test` ends with, by running vitest on generated files: tests that pass, fail, are
// skipped with or without a reason, fail to load, or leave an unhandled error. The line must never report success for a
// failed run.

import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { startVitest } from 'vitest/node';
import { countLine, countReporter, skipLines } from '../../tools/tests/count-reporter.ts';
import { parseTestOptions, repeatCommand } from '../../tools/tests/options.ts';

const rootPath = fileURLToPath(new URL('../..', import.meta.url));
const scratchPath = mkdtempSync(join(tmpdir(), 'quilt-count-'));
afterAll(() => rmSync(scratchPath, { recursive: true, force: true }));

async function countOf(sources: Record<string, string>, { namePattern, isolate = true }: { namePattern?: string; isolate?: boolean } = {}) {
  const root = mkdtempSync(join(scratchPath, 'run-'));
  mkdirSync(join(root, 'test'));
  symlinkSync(join(rootPath, 'node_modules'), join(root, 'node_modules'));
  for (const [name, source] of Object.entries(sources)) {
    writeFileSync(join(root, 'test', name), `import { describe, expect, it } from 'vitest';\n${source}`);
  }
  const reporter = countReporter({ namePattern, repeatCommand: (path, name) => repeatCommand({ filters: [] }, path, name) });
  const exitCode = process.exitCode;
  const vitest = await startVitest([], {
    root,
    config: false,
    watch: false,
    include: ['test/*.test.ts'],
    reporters: [reporter],
    pool: 'threads',
    maxWorkers: 1,
    isolate,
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

  it('comes with a command that runs only the failed test again, whatever its name is', async () => {
    const name = JSON.stringify("a user's p(95) costs $HOME [1]\n`or` more?");
    const sources = { 'a.test.ts': `describe('-s', () => { it(${name}, () => expect.fail()); it(${name} + '!', () => {}); });` };
    const { repeats } = await countOf(sources, { isolate: false });
    const printed = execFileSync('sh', ['-c', `npm() { shift 2; printf '%s\\n' "$@"; }; ${repeats[0]}`], { encoding: 'utf8' });
    const options = parseTestOptions(printed.trimEnd().split('\n'));
    expect(options.filters).toEqual(['test/a.test.ts']);
    expect((await countOf(sources, { namePattern: options.name })).line).toBe('0 passed, 1 failed');
  });

  it('is a failure when no test has the requested name', async () => {
    expect((await countOf({ 'a.test.ts': `it('one', () => {});` }, { namePattern: 'two' })).line).toBe('0 passed, 1 failed');
  });

  it('is a failure when there is nothing to count', async () => {
    expect((await countOf({})).line).toBe('0 passed, 1 failed');
  });
});
