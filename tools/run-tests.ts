// `npm test`, `npm run test:all` and `npm run fuzz`: runs the selected tests, and ends with the skips, the failures, the
// commands that repeat them, and a count line. `npm test -- --help` lists the options.

import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { createVitest, type TestSpecification, type TestUserConfig, type Vitest } from 'vitest/node';
import { environmentVariable, isCi } from '../node/adapters/environment.ts';
import { out } from '../node/adapters/terminal.ts';
import { plural } from '../node/stats/units.ts';
import { hasIdleCgroups } from './cpu-share.ts';
import { countLine, countReporter, type FileCost, fileLine, skipLines, taintLines } from './tests/count-reporter.ts';
import { environmentOf, parseTestOptions, repeatCommand } from './tests/options.ts';
import { type Lane, type Lanes, runFullSuite, runQuickSuite } from './tests/schedule.ts';
import { narrowsFiles, selectTests } from './tests/selection.ts';
import { rootPath, runStep } from './tests/steps.ts';

const options = parseTestOptions(process.argv.slice(2));
const isInstalling = options.install === true && !options.bare;
const isFiltered = narrowsFiles(options) || options.name !== undefined;
const isFullRun = options.all === true && !isFiltered;
const earlierFiles: FileCost[] = options.after === undefined ? [] : JSON.parse(readFileSync(options.after, 'utf8'));

const reporter = countReporter({
  namePattern: options.name,
  repeatCommand: (path) => repeatCommand(options, path),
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

/** They stay open until the end, because all use the build folder of the one that ran first. */
const instances: Vitest[] = [];

async function openVitest({ env, ...overrides }: TestUserConfig = {}): Promise<Vitest> {
  const instance = await createVitest('test', {
    config: join(rootPath, 'test', 'vitest.config.ts'),
    watch: false,
    env: { ...env, ...environmentOf(options), ...(!isFiltered && { QUILT_TEST_QUIET: '1' }) },
    reporters: isFiltered ? ['default', reporter] : [reporter],
    coverage: { enabled: options.coverage === true },
    testNamePattern: options.name,
    update: options.update,
    ...overrides,
  });
  instances.push(instance);
  await instance.standalone();
  return instance;
}

function laneOf(instance: Vitest): Lane {
  return async (files) => {
    const ownFiles = files.map(({ project, moduleId }) => instance.getProjectByName(project.name).createSpecification(moduleId));
    if (ownFiles.length > 0) await instance.runTestSpecifications(ownFiles, !isFiltered);
  };
}

const vitest = await openVitest();
const lanes: Lanes = { main: laneOf(vitest), open: (overrides) => openVitest(overrides).then(laneOf) };
const { quickFiles, backgroundFiles } = vitest.getProvidedContext();
const quickPaths = new Set(globSync(quickFiles.include, { cwd: rootPath, exclude: quickFiles.exclude }));
const pathOf = ({ moduleId }: TestSpecification): string => relative(rootPath, moduleId);

async function checkSources(onSpawn?: (pid: number) => void): Promise<void> {
  await runStep(reporter, 'types', { script: 'check:types', onSpawn });
  await runStep(reporter, 'lint', { script: 'check:lint', onSpawn });
}

/** The Debian image is downloaded only if installing is allowed. */
async function bootMachines(): Promise<void> {
  // The lab imports much of the product, and an error there must not keep other tests from starting.
  const { missingForBoots } = await import('./lab/boot/base.ts');
  const missing = isInstalling ? missingForBoots() : 'the step `boots` needs --install; npm run test:boot runs it alone';
  if (missing !== '') return reporter.skip(missing);
  const args = ['--required', '--kills', '2', 'test/integration/cloud/boot', 'keeper-systemd'];
  await runStep(reporter, 'boots', { script: 'test:boot', args });
}

/** `npm test` must pass without optional programs. Its files that declared none have shown that, and the others run again. */
async function checkBareMachine(): Promise<void> {
  const ranFiles = [...earlierFiles, ...reporter.files];
  const paths = ranFiles.filter(({ path, programs }) => quickPaths.has(path) && programs.length > 0).map(({ path }) => path);
  if (paths.length > 0) await runStep(reporter, 'bare machine', { script: 'test', args: ['--bare', ...paths] });
}

async function runWithSteps(files: readonly TestSpecification[]): Promise<void> {
  // Vitest reports the coverage of one batch.
  if (options.coverage) {
    await checkSources();
    await bootMachines();
    return lanes.main(files);
  }
  const backgroundPaths = hasIdleCgroups() ? globSync(backgroundFiles, { cwd: rootPath }) : [];
  const background = files.filter((file) => backgroundPaths.includes(pathOf(file)));
  const foreground = files.filter((file) => !background.includes(file));
  await runFullSuite(lanes, { foreground, background, checkSources, bootMachines });
  if (isCi() && !options.bare) await checkBareMachine();
}

async function runSelection(): Promise<void> {
  const allFiles = await vitest.globTestSpecifications();
  // npm runs its scripts in the root of the repository.
  const callerFolder = environmentVariable('INIT_CWD') ?? process.cwd();
  const { paths, slowerCount } = selectTests(options, { rootPath, callerFolder, paths: allFiles.map(pathOf), quickPaths });
  const earlierPaths = new Set(earlierFiles.map(({ path }) => path));
  const files = allFiles.filter((file) => paths.includes(pathOf(file)) && !earlierPaths.has(pathOf(file)));
  if (isInstalling) await runStep(reporter, 'doctor', { script: 'start', args: ['doctor', '--for-tests', '--install'] });
  out(`Running ${plural(files.length, 'test file')}${options.seed === undefined ? '' : ` with the seed ${options.seed}`}.`);
  if (isFullRun) await runWithSteps(files);
  else if (isFiltered || options.coverage) await lanes.main(files);
  else await runQuickSuite(lanes, files);
  if (options.coverage) out('The coverage of each file is in coverage/index.html.');
  if (slowerCount > 0) out(`Add --all to include ${plural(slowerCount, 'slower file')}${isFiltered ? '' : ', types and lint'}.`);
}

await runSelection().catch((error: Error) => reporter.fail(error.message));
for (const instance of instances.toReversed()) await instance.close();

if (options.report !== undefined) writeFileSync(options.report, `${JSON.stringify(reporter.files, null, 2)}\n`);
if (isFullRun || isCi()) for (const line of taintLines(reporter.taints)) out(line);
for (const line of skipLines(reporter.skips)) out(line);
for (const failure of reporter.failures) out(`failed: ${failure}`);
for (const command of reporter.repeatCommands) out(`repeat: ${command}`);
process.exitCode = reporter.counts.failed === 0 ? 0 : 1;
out(countLine(reporter.counts));
