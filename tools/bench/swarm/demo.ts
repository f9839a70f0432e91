// demo: repeats `quilt-swarm demo` from a fresh build, without root and in an empty home folder. On up to three
// cores, the demo has about 40 users, of which 6 make SIP calls and 2 watch over WebRTC. Its protocols start one after another
// during a ramp of 7 s, so the early HTTP latency shows whether their startup disturbs a measurement.

import { chmodSync, existsSync, mkdtempSync, readdirSync, symlinkSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { environmentVariable } from '../../../node/adapters/environment.ts';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { killedWithParent } from '../../../node/base/programs/setpriv.ts';
import { amount, type BenchOptions, type BenchResult, publish, quantile } from '../../bench-helpers.ts';
import { startDaemon } from '../../lab/daemon.ts';
import { type SwarmHarness, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { pinnedTo } from '../media/harness/harness.ts';
import { type Installation, installCurrent } from '../shared/installation.ts';
import { selectRows } from '../shared/select-rows.ts';
import { runUnprivileged } from '../shared/unprivileged-run.ts';
import { earlyP95Ms } from './demo/early-latency.ts';

export const about = 'runs of the demo that pass without root: idle, without ffmpeg, beside a busy loop and on one core';
export const minutesMax = 120;

const EARLY_MS = 4_000;
const RAMP_MS = 8_000;

interface Condition {
  readonly title: string;
  readonly runs: number;
  readonly passedFractionMin: number;
  readonly p95MsMax?: number;
  /** Returns the prefix of the command. */
  readonly prefix?: (folder: string) => string[];
  /** A command that runs at the same time. */
  readonly neighbor?: readonly string[];
}

/** ffmpeg shares its folder with other programs, so the new PATH is a folder of links to all the others. */
function withoutFfmpeg(folder: string): string[] {
  const links = mkdtempSync(join(folder, 'path-'));
  chmodSync(links, 0o755);
  const searched = (environmentVariable('PATH') ?? '').split(delimiter).filter((each) => existsSync(each));
  const programs = new Map(searched.toReversed().flatMap((each) => readdirSync(each).map((name) => [name, resolve(each, name)] as const)));
  programs.delete('ffmpeg');
  for (const [name, path] of programs) symlinkSync(path, join(links, name));
  return ['env', `PATH=${links}`];
}

const IDLE = { runs: 20, passedFractionMin: 1, p95MsMax: 50 };
const CONSTRAINED = { runs: 10, passedFractionMin: 0.9 };
const CONDITIONS: Readonly<Record<string, Condition>> = {
  idle: { ...IDLE, title: 'idle, with ffmpeg' },
  'no-ffmpeg': { ...IDLE, title: 'idle, without ffmpeg', prefix: withoutFfmpeg },
  busy: { ...CONSTRAINED, title: 'beside one busy loop', neighbor: ['sh', '-c', 'while :; do :; done'] },
  'one-core': { ...CONSTRAINED, title: 'on one core', prefix: () => pinnedTo('generator') },
};

/** Returns whether the condition's goals were met. */
async function repeatDemo(harness: SwarmHarness, build: Installation, condition: Condition, runs: number): Promise<boolean> {
  const { title, passedFractionMin, p95MsMax } = condition;
  const inside = condition.prefix?.(harness.folder) ?? [];
  const [program, ...args] = condition.neighbor ? killedWithParent(condition.neighbor) : [];
  const neighbor = program === undefined ? null : startDaemon(program, args);
  const latenciesMs: number[] = [];
  const rampLatenciesMs: number[] = [];
  const inspect = (_summary: unknown, runFolder: string): string => {
    const p95Ms = earlyP95Ms(runFolder, EARLY_MS);
    latenciesMs.push(p95Ms);
    rampLatenciesMs.push(earlyP95Ms(runFolder, RAMP_MS));
    return `HTTP p95 of the first 4 s ${amount(p95Ms, 'ms')}`;
  };
  let passed = 0;
  try {
    for (let run = 1; run <= runs; run++) {
      if (await runUnprivileged(harness, build, { label: `${title}, run ${run}`, args: ['demo'], inside, inspect })) passed++;
    }
  } finally {
    await neighbor?.stop();
  }
  const worstMs = quantile(latenciesMs, 1);
  publish(`Runs that pass, ${title}`, `${passed} of ${runs}`);
  publish(`HTTP p95 of the first 4 s, ${title}`, `median ${amount(quantile(latenciesMs, 0.5), 'ms')}, worst ${amount(worstMs, 'ms')}`);
  publish(`HTTP p95 of the first 8 s, ${title}`, `worst ${amount(quantile(rampLatenciesMs, 1), 'ms')}`);
  return passed / runs >= passedFractionMin && (p95MsMax === undefined || worstMs < p95MsMax);
}

export async function bench({
  quick,
  rows = quick ? 'no-ffmpeg' : undefined,
  rounds = quick ? 1 : undefined,
}: BenchOptions): Promise<BenchResult> {
  const conditions = new Map(selectRows(CONDITIONS, rows));
  if (conditions.has('idle') && !findExecutable('ffmpeg')) throw new Error('the row idle needs ffmpeg on the PATH');
  if (conditions.has('one-core') && !findExecutable('taskset')) throw new Error('the row one-core needs taskset');
  return withSwarmHarness(async (harness) => {
    const build = installCurrent(harness);
    let met = 0;
    for (const condition of conditions.values()) if (await repeatDemo(harness, build, condition, rounds ?? condition.runs)) met++;
    return { figure: met, unit: 'conditions met', baseline: null, reach: conditions.size, better: 'higher' };
  });
}
