// `npm run bench` lists the benchmarks, and `npm run bench -- NAME... [--quick]` runs them, each in a separate process
// so that they share no heap or sockets. A benchmark is a file in tools/bench/ that exports a BenchModule
// (bench-helpers.ts). `--save` stores the result of a published benchmark, and rewrites the pages that show it.
//
// Exit codes: 0 if everything was measured, whatever the results; 1 if a benchmark failed, hung or measured nothing;
// 104 for an unknown name or flag, or for `--save` with a guard.

import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { err, out } from '../node/adapters/terminal.ts';
import { EXIT } from '../node/base/errors.ts';
import { currentCommit, findBenchmarks, PUBLISHED, saveResult } from './bench/stored-results.ts';
import { type BenchModule, type BenchOptions, describeHardware, describeMachine, publishedRows, resultLine } from './bench-helpers.ts';
import { benchmarkFiles } from './docs/benchmarks.ts';

/**
 * Time limits after which a benchmark counts as hung, for example on an unclosed socket. Quick runs take 30 s, plus a
 * margin for a busy machine.
 */
const minutesMax = { quick: 2, full: 20 } as const;

const benchmarks = findBenchmarks();

const flagsOf = (options: BenchOptions): string[] =>
  Object.entries(options).flatMap(([flag, value]) => (value === false ? [] : [`--${flag}${value === true ? '' : `=${value}`}`]));

async function load(name: string): Promise<BenchModule> {
  const loaded: Partial<BenchModule> = await import(pathToFileURL(benchmarks.get(name)!).href);
  if (typeof loaded.about !== 'string' || typeof loaded.bench !== 'function') {
    throw new Error(`benchmark ${name} must export about (string) and bench (function)`);
  }
  return loaded as BenchModule;
}

async function list(names: readonly string[]): Promise<number> {
  for (const name of names) out(`${name.padEnd(20)}${PUBLISHED.includes(name) ? 'published' : 'guard    '}  ${(await load(name)).about}`);
  out(`\nnpm run bench -- NAME [--quick] [--save]`);
  return EXIT.pass;
}

/** Runs one benchmark in this child process. The process must exit on its own, so that a leak shows up as a hang. */
async function runInProcess(name: string, options: BenchOptions): Promise<number> {
  const { about, bench, savesItself } = await load(name);
  out(`${name}: ${about}${options.quick ? ' (quick)' : ''}`);
  out(`machine: ${describeMachine()}`);
  // A benchmark may pin this process, which then sees fewer cores.
  const machine = describeHardware();
  // The checkout may change while a long benchmark runs.
  const commit = options.save ? currentCommit() : null;
  if (commit?.endsWith('-dirty')) err(`${name}: the source has uncommitted changes, so the result will name the commit ${commit}`);
  const result = await bench(options);
  out(resultLine(name, result));
  if (commit !== null && !savesItself) {
    const flags = flagsOf({ ...options, save: false }).join(' ');
    saveResult(name, { flags, machine, commit, rows: publishedRows });
  }
  return EXIT.pass;
}

/** Runs a benchmark in a child process. Returns whether it succeeded in time. */
async function runInChild(name: string, options: BenchOptions): Promise<boolean> {
  const args = [fileURLToPath(import.meta.url), '--here', name, ...flagsOf(options)];
  const minutes = options.quick ? minutesMax.quick : ((await load(name)).minutesMax ?? minutesMax.full);
  const { status, signal } = spawnSync(process.execPath, args, {
    stdio: ['ignore', 'inherit', 'inherit'],
    timeout: minutes * 60_000,
    killSignal: 'SIGKILL',
  });
  if (signal !== null) err(`${name}: killed by ${signal}; the time limit is ${minutes} minutes`);
  return status === 0;
}

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    options: {
      quick: { type: 'boolean', default: false },
      save: { type: 'boolean', default: false },
      here: { type: 'boolean', default: false },
      concurrency: { type: 'string' },
      trials: { type: 'string' },
      seed: { type: 'string' },
      minutes: { type: 'string' },
      meetings: { type: 'string' },
      rounds: { type: 'string' },
      install: { type: 'boolean' },
      solo: { type: 'boolean' },
      rows: { type: 'string' },
      before: { type: 'string' },
      commit: { type: 'string' },
      fault: { type: 'string' },
      service: { type: 'string' },
      interrupt: { type: 'string' },
      keep: { type: 'string' },
      rescore: { type: 'string' },
    },
    allowPositionals: true,
  });
  const names = [...benchmarks.keys()];
  const unknown = positionals.filter((name) => !names.includes(name));
  if (unknown.length > 0) {
    err(`no such benchmark: ${unknown.join(', ')}; available: ${names.join(', ')}`);
    return EXIT.badConfiguration;
  }
  const guards = positionals.filter((name) => !PUBLISHED.includes(name));
  if (values.save && guards.length > 0) {
    err(`--save is only for published benchmarks, and not for guards: ${guards.join(', ')}`);
    return EXIT.badConfiguration;
  }
  const { quick, save, here, fault, service, interrupt, rows, before, commit, install, solo, keep, rescore, ...texts } = values;
  if (Object.values(texts).some((text) => !/^[1-9]\d*$/.test(text))) {
    err('--concurrency, --trials, --seed, --rounds, --minutes and --meetings must be positive integers');
    return EXIT.badConfiguration;
  }
  const selections = Object.fromEntries(
    Object.entries({ fault, service, interrupt, rows, before, commit, install, solo, keep, rescore }).filter(([, value]) => value),
  );
  const options = { quick, save, ...selections, ...Object.fromEntries(Object.entries(texts).map(([flag, text]) => [flag, Number(text)])) };
  const [first] = positionals;
  if (first === undefined) return list(names);
  if (here) return runInProcess(first, options);
  const failed: string[] = [];
  for (const name of positionals) if (!(await runInChild(name, options))) failed.push(name);
  if (save) for (const [path, text] of benchmarkFiles()) writeFileSync(new URL(`../${path}`, import.meta.url), text);
  if (failed.length > 0) err(`not measured: ${failed.join(', ')}`);
  return failed.length === 0 ? EXIT.pass : EXIT.internalFault;
}

try {
  process.exitCode = await main();
} catch (error) {
  const isArgument = error instanceof TypeError && 'code' in error && String(error.code).startsWith('ERR_PARSE_ARGS');
  if (isArgument) err(error.message);
  else err(error instanceof Error ? (error.stack ?? error.message) : String(error));
  process.exitCode = isArgument ? EXIT.badConfiguration : EXIT.internalFault;
}
