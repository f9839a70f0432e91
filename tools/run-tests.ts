// `npm test` and `npm run test:all`: runs the tests, and ends with the skips, the failures and a count line. Each step
// other than Vitest counts as one test, so the line and the exit code always agree, and a failed step does not hide what
// the others find. docs/develop/testing.md describes the options.

import { spawn } from 'node:child_process';
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs, stripVTControlCharacters } from 'node:util';
import { createVitest, type TestSpecification, type TestUserConfig, type Vitest } from 'vitest/node';
import { monotonicNowMs } from '../node/adapters/clock.ts';
import { isCi } from '../node/adapters/environment.ts';
import { errLines, out } from '../node/adapters/terminal.ts';
import { countLine, countReporter, type FileCost, fileLine, skipLines, taintLines } from './count-reporter.ts';
import { hasIdleCgroups, moveToIdleCgroup, removeCpuShares } from './cpu-share.ts';
import { missingForBoots } from './lab/boot/base.ts';

const rootPath = fileURLToPath(new URL('..', import.meta.url));
const binary = (name: string): string => join(rootPath, 'node_modules', '.bin', name);
const { values: options, positionals: filters } = parseArgs({
  allowPositionals: true,
  options: {
    all: { type: 'boolean', default: false },
    install: { type: 'boolean', default: isCi() },
    bare: { type: 'boolean', default: false },
    coverage: { type: 'boolean', default: false },
    report: { type: 'string' },
    after: { type: 'string' },
  },
});
const isInstalling = options.install && !options.bare;
const isFiltered = filters.length > 0;
const isQuickRun = !options.all && !isFiltered;
const isFullRun = options.all && !isFiltered;
const earlierFiles: FileCost[] = options.after === undefined ? [] : JSON.parse(readFileSync(options.after, 'utf8'));

const reporter = countReporter({
  onFile(file) {
    if (isFullRun || isCi()) out(fileLine(file));
  },
  onFailure(line, error) {
    // A filtered run has Vitest's own reporter.
    if (isFiltered) return;
    out(`failed: ${line}`);
    if (error !== undefined) vitest.logger.printError(error);
  },
});
const openVitest = ({ env, ...overrides }: TestUserConfig = {}): Promise<Vitest> =>
  createVitest('test', {
    config: join(rootPath, 'test', 'vitest.config.ts'),
    watch: false,
    env: { ...env, ...(options.bare ? { QUILT_TEST_BARE: '1' } : {}), ...(isFiltered ? {} : { QUILT_TEST_QUIET: '1' }) },
    reporters: isFiltered ? ['default', reporter] : [reporter],
    coverage: { enabled: options.coverage },
    ...overrides,
  });
const vitest = await openVitest();

const FAILED_OUTPUT_CHARS = 600;

/** Runs a command as one test. Its output is printed in one piece at the end, and only on failure. */
async function runStep(name: string, command: string, args: readonly string[], onSpawn?: (pid: number) => void): Promise<void> {
  let output = '';
  const status = await new Promise<number | string | null>((resolve) => {
    if (!existsSync(command)) return resolve(`${command} does not exist; run npm ci`);
    const child = spawn(command, args, { cwd: rootPath, stdio: ['ignore', 'pipe', 'pipe'] });
    if (child.pid !== undefined) onSpawn?.(child.pid);
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
    child.once('error', (error) => resolve(error.message));
    child.once('close', resolve);
  });
  if (status === 0) {
    reporter.counts.passed++;
    return out(`passed: ${name}`);
  }
  errLines(output);
  // Vitest ends with source lines and totals, which say less than the first failure.
  const plain = stripVTControlCharacters(output).replace(/\s+/g, ' ');
  const firstFailure = plain.indexOf(' FAIL ');
  const excerpt = firstFailure < 0 ? plain.slice(-FAILED_OUTPUT_CHARS) : plain.slice(firstFailure, firstFailure + FAILED_OUTPUT_CHARS);
  reporter.fail(`${name} (${status}): ${excerpt}`);
}

async function checkSources(onSpawn?: (pid: number) => void): Promise<void> {
  await runStep('types', binary('tsc'), ['-p', 'tsconfig.json'], onSpawn);
  await runStep('console page types', binary('tsc'), ['-p', 'node/console/page'], onSpawn);
  await runStep('lint', binary('biome'), ['check', '--config-path=.', '--error-on-warnings', '.'], onSpawn);
}

/** The Debian image is downloaded only if installing is allowed. */
async function bootMachines(): Promise<void> {
  const missing = isInstalling ? missingForBoots() : 'the step `boots` needs --install; npm run test:boot runs it alone';
  if (missing !== '') return reporter.skip(missing);
  const tests = ['test/integration/cloud/boot', 'keeper-systemd'];
  await runStep('boots', process.execPath, ['tools/lab/boot/run.ts', '--required', '--kills', '2', ...tests]);
}

/**
 * A file that declares no program has already run without any. The others run again with every program missing, which
 * finds tests that use a declared program but are not skipped without it. For test/long, that would take too long.
 */
async function checkBareMachine(files: readonly FileCost[]): Promise<void> {
  const declaring = files.filter(({ path, programs }) => programs.length > 0 && !path.startsWith('test/long/'));
  await runStep('bare machine', process.execPath, ['tools/run-tests.ts', '--bare', ...declaring.map(({ path }) => path)]);
}

function selectFiles(files: readonly TestSpecification[]): TestSpecification[] {
  const { include, exclude } = vitest.getProvidedContext().quickFiles;
  const quickPaths = new Set(globSync(include, { cwd: rootPath, exclude }));
  const earlierPaths = new Set(earlierFiles.map(({ path }) => path));
  return files.filter(({ moduleId }) => {
    const path = relative(rootPath, moduleId);
    return !earlierPaths.has(path) && (quickPaths.has(path) || !isQuickRun);
  });
}

async function runFiles(files: TestSpecification[]): Promise<void> {
  if (files.length > 0) await vitest.runTestSpecifications(files, !isFiltered);
}

const idleCpuMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);

/** Prints how long a batch took, and how much CPU time it left for more files in the background. */
async function timeBatch(name: string, finished: Promise<unknown>): Promise<void> {
  const [startedMs, idleBeforeMs] = [monotonicNowMs(), idleCpuMs()];
  await finished;
  const wallS = Math.round((monotonicNowMs() - startedMs) / 1000);
  const idleS = Math.round((idleCpuMs() - idleBeforeMs) / 1000);
  out(`batch ${name}: ${wallS} s, with ${idleS} s of idle CPU time`);
}

/**
 * Uses only idle CPU time, one file at a time. This takes a second Vitest, because each runs one batch at a time. The busy
 * batches can leave nothing for minutes, so files that start programs, which have their own timeouts, wait for their end.
 */
async function runInBackground(files: readonly TestSpecification[], busyBatches: Promise<void>): Promise<void> {
  const cgroupPrefix = `quilt-steps-${process.pid}`;
  await checkSources((pid) => moveToIdleCgroup(cgroupPrefix, pid));
  removeCpuShares(cgroupPrefix);
  const second = await openVitest({ env: { QUILT_TEST_BACKGROUND: '1' }, maxWorkers: 1 });
  await second.standalone();
  const ownFiles = await second.globTestSpecifications(files.map(({ moduleId }) => moduleId));
  const { computing, others } = Object.groupBy(ownFiles, ({ project }) => (project.name === 'cpu' ? 'computing' : 'others'));
  if (computing !== undefined) await timeBatch('computing in the background', second.runTestSpecifications(computing));
  await busyBatches;
  if (others !== undefined) await timeBatch('programs in the background', second.runTestSpecifications(others));
  await second.close();
}

async function runInBatches(files: TestSpecification[]): Promise<void> {
  const backgroundPaths = hasIdleCgroups() ? globSync(vitest.getProvidedContext().backgroundFiles, { cwd: rootPath }) : [];
  const background = files.filter(({ moduleId }) => backgroundPaths.includes(relative(rootPath, moduleId)));
  const foreground = files.filter((file) => !background.includes(file));
  const {
    early = [],
    long = [],
    alone = [],
  } = Object.groupBy(foreground, ({ project: { name } }) => (name === 'long' || name === 'alone' ? name : 'early'));
  if (background.length === 0) await checkSources();
  // The boots mostly wait, for minutes, so they run beside the files that tolerate a busy machine best.
  const earlyBatch = Promise.all([timeBatch('real', runFiles(early)), timeBatch('boots', bootMachines())]);
  const busyBatches = earlyBatch.then(() => timeBatch('long', runFiles(long)));
  const aloneBatch = busyBatches.then(() => timeBatch('alone', runFiles(alone)));
  await Promise.all([aloneBatch, background.length > 0 && runInBackground(background, busyBatches)]);
}

/** Vitest reports the coverage of one batch. */
async function runInOneBatch(files: TestSpecification[]): Promise<void> {
  await checkSources();
  await bootMachines();
  await runFiles(files);
}

async function runWithSteps(files: TestSpecification[]): Promise<void> {
  await (options.coverage ? runInOneBatch(files) : runInBatches(files));
  if (isCi() && !options.bare) await timeBatch('bare machine', checkBareMachine([...earlierFiles, ...reporter.files]));
}

await vitest.standalone();
const matching = await vitest.globTestSpecifications(filters);
const selected = selectFiles(matching);
// A filter that matches nothing is a failure, so that a renamed file does not silently drop out of a list.
for (const filter of filters) {
  if ((await vitest.globTestSpecifications([filter])).length === 0) reporter.fail(`no test file has ${filter} in its path`);
}
if (isInstalling) await runStep('doctor', process.execPath, ['node/quilt-swarm.mjs', 'doctor', '--for-tests', '--install']);
if (isQuickRun) out(`Running ${selected.length} test files, which takes four to six minutes on two cores.`);
await (isFullRun ? runWithSteps(selected) : runFiles(selected));
await vitest.close();

if (options.report !== undefined) writeFileSync(options.report, `${JSON.stringify(reporter.files, null, 2)}\n`);
if (isFullRun || isCi()) for (const line of taintLines(reporter.taints)) out(line);
for (const line of skipLines(reporter.skips)) out(line);
if (isQuickRun)
  out(`Left to npm run test:all: ${matching.length - selected.length} slower files (test/suites.ts), types, lint and the boot lab.`);
for (const failure of reporter.failures) out(`failed: ${failure}`);
process.exitCode = reporter.counts.failed === 0 ? 0 : 1;
out(countLine(reporter.counts));
