// `quilt-swarm demo`: starts the test target, and runs scenarios/demo.yaml against it as `run` would. It accepts the
// flags of `run`, and the verdict determines the exit code.

import { accessSync, constants, mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { err } from '../../adapters/terminal.ts';
import { demoLoadFor } from '../../app/demo/load-size.ts';
import { startTargetProcess, type TargetProcess } from '../../app/demo/target-process.ts';
import { demoScenarioPath } from '../../app/entry-paths.ts';
import { finishWithProblems, runCommand } from '../../app/finish.ts';
import { type OnceFlags, onceFlagProblems } from '../../app/once/flags.ts';
import { withConsoleDefault } from '../../app/options/console-flags.ts';
import type { Extras } from '../../app/options/extras.ts';
import { startWith } from '../../app/options/run-flags.ts';
import { readVariables } from '../../app/options/variable-sources.ts';
import { succeeds } from '../../base/results.ts';
import { machineCores } from '../../runtime/telemetry/machine-limits.ts';
import { command as defineRun, type RawRunFlags, runScenario } from './run.ts';

type Flags = RawRunFlags & OnceFlags;

/** One node is lost, and two remain to share its load. */
const NODES = 3;
/** The flags that the help text lists. */
const LISTED_FLAGS = ['--nodes', '--run-folder', '--variable', '--quiet', '--summary-mode', '--json', '--no-color', '--console'];

async function runAgainst(target: TargetProcess, given: Flags, extras: Extras, argv: readonly string[]): Promise<void> {
  const file = demoScenarioPath();
  const givenVariables = await readVariables(given, readFileSync(file, 'utf8'));
  if (!givenVariables.ok) return finishWithProblems(givenVariables.problems);
  const sizes = Object.entries(demoLoadFor(machineCores())).map(([name, size]) => [name, String(size)] as const);
  const defaultSizes = sizes.filter(([name]) => !Object.hasOwn(givenVariables.value, name));
  const variable = { target: target.url, sip: target.sipAddress, ...Object.fromEntries(defaultSizes), ...given.variable };
  // The default load is light, so more workers would only slow the start.
  const isDefaultLoad = defaultSizes.length === sizes.length && (given.users ?? given.meetings ?? given.rate) === undefined;
  const workers = given.workers ?? (isDefaultLoad ? 1 : undefined);
  // `readVariables` remembers what it read from a pipe by this object, so it must stay the same.
  const flags = Object.assign(given, { workers, variable, isDemo: true });
  if (flags.once) return (await import('../../app/once/run-once.ts')).runOnce(file, flags, extras);
  if (!flags.quiet) {
    err(`demo: HTTP, WebSocket, SIP and WebRTC load on a mock conferencing service at ${target.url}`);
    err('demo: one node is stopped on purpose, and the others take over its users');
  }
  return runScenario(file, flags, extras, [file, ...argv]);
}

async function runDemo(flags: Flags, extras: Extras, argv: readonly string[]): Promise<void> {
  const target = await startTargetProcess();
  if (!target.ok) return finishWithProblems(target.problems, 'internalFault');
  await runAgainst(target.value, flags, extras, argv).finally(target.value.stop);
}

const isWritable = (folder: string): boolean => succeeds(() => accessSync(folder, constants.W_OK));

/** `argv` holds the arguments after the command name, which are recorded in the run folder. */
export function command(argv: readonly string[] = []): Command {
  const cli = new Command('demo').description('run a short test against a built-in service; the other options of run also apply');
  for (const option of defineRun().options) {
    if (option.long === '--nodes') option.default(NODES).description = 'number of load generator nodes';
    cli.addOption(option.hideHelp(!LISTED_FLAGS.includes(option.long ?? '')));
  }
  return cli.action((flags: Flags) => {
    const problems = onceFlagProblems(cli);
    if (problems.length > 0) return finishWithProblems(problems);
    const needsOtherFolder = cli.getOptionValueSource('runFolder') === 'default' && !isWritable('.');
    const runFolder = needsOtherFolder ? mkdtempSync(join(tmpdir(), 'quilt-demo-')) : flags.runFolder;
    return startWith(flags, (extras) => runDemo({ ...flags, runFolder }, extras, argv), { isLocal: true });
  });
}

export const run = (argv: readonly string[]): Promise<number> => runCommand(command(argv), withConsoleDefault(argv));
