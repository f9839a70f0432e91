// `npm test`: checks types and lint, runs vitest, boots machines, and ends with a count line. Each step other than vitest
// counts as one test, so the line and the exit code always agree, and a failed step does not hide what the others find.
//
// Nothing is installed on a developer's machine: tests whose programs are missing are skipped, and the output ends with
// the packages that provide them. In CI, and with `--install`, doctor installs them while the tests that need none run.
//
//   npm test -- test/unit         runs only the files with this in their path, and no other step
//   npm test -- --install         installs missing Debian packages
//   npm test -- --bare            treats every optional program as missing
//   npm test -- --report FILE     writes the duration of each file as JSON

import { spawn } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { createVitest, type TestSpecification } from 'vitest/node';
import { isCi } from '../node/adapters/environment.ts';
import { err, errLines, out } from '../node/adapters/terminal.ts';
import { type Counts, countLine, countReporter, type FileCost, slowestFiles } from './count-reporter.ts';
import { missingForBoots } from './lab/boot/base.ts';

const rootPath = fileURLToPath(new URL('..', import.meta.url));
const binary = (name: string): string => join(rootPath, 'node_modules', '.bin', name);
const { values: options, positionals: filters } = parseArgs({
  allowPositionals: true,
  options: { install: { type: 'boolean', default: isCi() }, bare: { type: 'boolean', default: false }, report: { type: 'string' } },
});
const isInstalling = options.install && !options.bare;

interface Step {
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
}

const types: Step = { name: 'types', command: binary('tsc'), args: ['-p', 'tsconfig.json'] };
const pageTypes: Step = { name: 'console page types', command: binary('tsc'), args: ['-p', 'node/console/page'] };
const lint: Step = { name: 'lint', command: binary('biome'), args: ['check', '--config-path=.', '--error-on-warnings', '.'] };
const doctor: Step = {
  name: 'doctor',
  command: process.execPath,
  args: ['node/quilt-swarm.mjs', 'doctor', '--for-tests', '--json', ...(isInstalling ? ['--install'] : [])],
};
const boots: Step = { name: 'boots', command: process.execPath, args: ['tools/lab/boot/run.ts', '--required'] };

const total: Counts = { passed: 0, failed: 0, skipped: 0 };
const failedSteps: string[] = [];
const FAILED_OUTPUT_CHARS = 600;

/** Runs a step alongside Vitest. Its output is printed in one piece at the end, and only on failure. */
async function runStep({ name, command, args }: Step): Promise<string> {
  let [stdout, output] = ['', ''];
  const status = await new Promise<number | string | null>((resolve) => {
    if (!existsSync(command)) return resolve(`${command} does not exist; run npm ci`);
    const child = spawn(command, args, { cwd: rootPath, stdio: ['ignore', 'pipe', 'pipe'] });
    child.stdout.on('data', (text) => {
      stdout += text;
      output += text;
    });
    child.stderr.on('data', (text) => (output += text));
    child.once('error', (error) => resolve(error.message));
    child.once('close', resolve);
  });
  total[status === 0 ? 'passed' : 'failed']++;
  if (status !== 0) {
    errLines(output);
    failedSteps.push(`${name}: ${output.replace(/\s+/g, ' ').slice(-FAILED_OUTPUT_CHARS)}`);
  }
  out(status === 0 ? `passed: ${name}` : `FAILED: ${name} (${status})`);
  return stdout;
}

/** The Debian image is downloaded only if installing is allowed. */
async function maybeBoot(): Promise<void> {
  const missing = isInstalling ? missingForBoots() : 'npm run test:boot, or npm test -- --install';
  if (missing === '') return void (await runStep(boots));
  total.skipped++;
  out(`skipped: ${boots.name} (${missing})`);
}

/**
 * A file that declares no program has already run without any. The others run again with every program missing, which
 * finds tests that use a declared program but are not skipped without it.
 */
function bareStep(fileCosts: readonly FileCost[]): Step {
  const declaring = fileCosts.filter(({ programs }) => programs.length > 0).map(({ path }) => path);
  return { name: 'bare machine', command: process.execPath, args: ['tools/run-tests.ts', '--bare', ...declaring] };
}

interface MissingPart {
  readonly name: string;
  readonly isOk: boolean;
  readonly debianPackage?: string;
}

/** Returns the install command for the skipped tests' packages, or undefined if no package is missing. */
function installLine(doctorOutput: string): string | undefined {
  const { parts } = JSON.parse(doctorOutput || '{"parts":[]}') as { parts: readonly MissingPart[] };
  const missing = parts.filter(({ isOk, debianPackage }) => !isOk && debianPackage !== undefined);
  if (missing.length === 0) return undefined;
  const packages = missing.map(({ debianPackage }) => debianPackage).join(' ');
  return `missing: ${missing.map(({ name }) => name).join(', ')}; to test with them: sudo apt-get install --no-install-recommends ${packages}`;
}

const reporter = countReporter();
const config = join(rootPath, 'test', 'vitest.config.ts');
const vitest = await createVitest('test', {
  config,
  watch: false,
  env: options.bare ? { QUILT_TEST_BARE: '1' } : {},
  reporters: ['default', reporter],
});
await vitest.standalone();
const files = await vitest.globTestSpecifications(filters);
const run = async (specifications: readonly TestSpecification[]): Promise<void> => {
  if (specifications.length > 0) await vitest.runTestSpecifications([...specifications]);
};

const isFullRun = filters.length === 0;
const parts = isFullRun || isInstalling ? runStep(doctor) : Promise.resolve('');
const checks = isFullRun
  ? runStep(types)
      .then(() => runStep(pageTypes))
      .then(() => runStep(lint))
  : undefined;
// Start the boot tests early: they mostly wait, for minutes, and would otherwise finish last.
const booted = isFullRun ? parts.then(maybeBoot) : undefined;
const filesOf = (name: string): TestSpecification[] => files.filter(({ project }) => project.name === name);
// The quick tests need no external programs. The others use what doctor may still be installing.
await run(filesOf('quick'));
const doctorOutput = await parts;
await Promise.all([run(filesOf('real')), checks, booted]);
await run(filesOf('alone'));
if (isFullRun && isCi() && !options.bare) await runStep(bareStep(reporter.files));

for (const state of ['passed', 'failed', 'skipped'] as const) total[state] += reporter.counts[state];
// A filter that matches nothing is a failure, so that a renamed file does not silently drop out of a list such as CI's.
for (const filter of filters) {
  if ((await vitest.globTestSpecifications([filter])).length > 0) continue;
  err(`no test file has ${filter} in its path`);
  total.failed++;
}
await vitest.close();
if (options.report !== undefined) writeFileSync(options.report, `${JSON.stringify(reporter.files, null, 2)}\n`);
for (const line of slowestFiles(reporter.files)) out(line);
for (const skip of reporter.skips) out(`skipped: ${skip}`);
for (const failure of [...reporter.failures, ...failedSteps]) out(`failed: ${failure}`);
const installHint = installLine(doctorOutput);
if (installHint !== undefined) out(installHint);
process.exitCode = total.failed === 0 ? 0 : 1;
out(countLine(total));
