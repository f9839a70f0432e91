// Decides what runs side by side. Files that start programs spend much of their time waiting, so the files that only compute
// run beside them. Each such lane needs its own Vitest, which runs one batch at a time.

import { cpus } from 'node:os';
import type { TestSpecification, TestUserConfig } from 'vitest/node';
import { monotonicNowMs } from '../../node/adapters/clock.ts';
import { out } from '../../node/adapters/terminal.ts';
import { moveToIdleCgroup, removeCpuShares } from '../cpu-share.ts';

type Files = readonly TestSpecification[];
/** Runs a batch of files. The previous batch must have ended. */
export type Lane = (files: Files) => Promise<void>;

export interface Lanes {
  readonly main: Lane;
  readonly open: (overrides?: TestUserConfig) => Promise<Lane>;
}

export interface FullRun {
  readonly foreground: Files;
  /** Empty on a machine without idle cgroups. */
  readonly background: Files;
  readonly checkSources: (onSpawn?: (pid: number) => void) => Promise<void>;
  /** The boots mostly wait, for minutes, so they run beside the files that tolerate a busy machine best. */
  readonly bootMachines: () => Promise<void>;
}

/** Groups the files by their project in test/vitest.config.ts. */
function batchesOf(files: Files) {
  const { cpu = [], mocked = [], real = [], long = [], alone = [] } = Object.groupBy(files, ({ project }) => project.name);
  return { computing: cpu, real: [...mocked, ...real], long, alone };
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

export async function runQuickSuite(lanes: Lanes, files: Files): Promise<void> {
  const { computing, real, long, alone } = batchesOf(files);
  const second = await lanes.open({ maxWorkers: 2 });
  await Promise.all([lanes.main(computing), second([...real, ...long])]);
  await lanes.main(alone);
}

/**
 * Uses only idle CPU time. The busy batches can leave nothing for minutes, so files that start programs, which have their own
 * timeouts, wait for their end.
 */
async function runInBackground(lanes: Lanes, { background, checkSources }: FullRun, busyBatches: Promise<void>): Promise<void> {
  const { computing, real, long } = batchesOf(background);
  const settings = { env: { QUILT_TEST_BACKGROUND: '1' }, maxWorkers: 1 };
  async function compute(): Promise<void> {
    const cgroupPrefix = `quilt-steps-${process.pid}`;
    await checkSources((pid) => moveToIdleCgroup(cgroupPrefix, pid));
    removeCpuShares(cgroupPrefix);
    const lane = await lanes.open(settings);
    await timeBatch('computing in the background', lane(computing));
  }
  async function runPrograms(): Promise<void> {
    const lane = await lanes.open(settings);
    await timeBatch('programs in the background', lane([...real, ...long]));
  }
  await Promise.all([compute(), busyBatches.then(runPrograms)]);
}

export async function runFullSuite(lanes: Lanes, run: FullRun): Promise<void> {
  const { computing, real, long, alone } = batchesOf(run.foreground);
  const hasBackground = run.background.length > 0;
  if (!hasBackground) await run.checkSources();
  const earlyBatch = Promise.all([timeBatch('real', lanes.main([...computing, ...real])), timeBatch('boots', run.bootMachines())]);
  const busyBatches = earlyBatch.then(() => timeBatch('long', lanes.main(long)));
  const aloneBatch = busyBatches.then(() => timeBatch('alone', lanes.main(alone)));
  await Promise.all([aloneBatch, hasBackground && runInBackground(lanes, run, busyBatches)]);
}
