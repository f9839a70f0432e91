// Runs many seeds in parallel. Seeds are independent, so seed i goes to worker i % jobs and the counts are summed. The
// workers are threads, because results are plain data and a thread starts in a few milliseconds.

import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { monotonicNowMs } from '../../node/adapters/clock.ts';
import { addCounts, type Counts, createCounts } from './counts.ts';
import { runSeed, type SimFailure } from './run-seed.ts';

export interface RunSeedsOptions {
  readonly from: number;
  readonly count: number;
  readonly secondsMax: number;
  readonly jobs: number;
  /** Stops after this many failures. */
  readonly failuresMax: number;
  readonly onFailure?: (failure: SimFailure) => void;
}

export interface RunSeedsResult {
  readonly seeds: number;
  readonly counts: Counts;
  readonly failures: readonly SimFailure[];
  readonly elapsedMs: number;
  readonly jobs: number;
}

interface SeedSlice {
  readonly from: number;
  readonly end: number;
  readonly step: number;
  readonly secondsMax: number;
  readonly failuresMax: number;
}
type WorkerMessage = { readonly failure: SimFailure } | { readonly seeds: number; readonly counts: Counts };

/** With a large young generation, a seed's objects become garbage before the collector has to copy them. */
const HEAP = { maxYoungGenerationSizeMb: 192 };

/** Runs every `step`-th seed in [from, end). */
function runSlice(slice: SeedSlice, post: (message: WorkerMessage) => void): void {
  const counts = createCounts();
  const untilMs = monotonicNowMs() + slice.secondsMax * 1000;
  let seeds = 0;
  let failures = 0;
  for (let seed = slice.from; seed < slice.end && failures < slice.failuresMax && monotonicNowMs() < untilMs; seed += slice.step) {
    const outcome = runSeed(seed);
    seeds += 1;
    addCounts(counts, outcome.counts);
    if (outcome.failure === null) continue;
    failures += 1;
    post({ failure: outcome.failure });
  }
  post({ seeds, counts });
}

if (!isMainThread && parentPort !== null) {
  const port = parentPort;
  runSlice((workerData as { share: SeedSlice }).share, (message) => port.postMessage(message));
}

export async function runSeeds(options: RunSeedsOptions): Promise<RunSeedsResult> {
  const { from, count, secondsMax, failuresMax } = options;
  const jobs = Math.max(1, Math.min(options.jobs, count));
  const startedMs = monotonicNowMs();
  const failures: SimFailure[] = [];
  const counts = createCounts();
  let seeds = 0;
  const onMessage = (message: WorkerMessage): void => {
    if ('failure' in message) {
      failures.push(message.failure);
      options.onFailure?.(message.failure);
      return;
    }
    seeds += message.seeds;
    addCounts(counts, message.counts);
  };
  const slices = Array.from(
    { length: jobs },
    (_, job): SeedSlice => ({ from: from + job, end: from + count, step: jobs, secondsMax, failuresMax }),
  );
  await Promise.all(slices.map((slice) => runInThread(slice, onMessage)));
  failures.sort((a, b) => a.seed - b.seed);
  return { seeds, counts, failures, elapsedMs: monotonicNowMs() - startedMs, jobs };
}

function runInThread(slice: SeedSlice, onMessage: (message: WorkerMessage) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    const worker = new Worker(new URL(import.meta.url), { workerData: { share: slice }, resourceLimits: HEAP });
    worker.on('message', onMessage);
    worker.on('error', reject);
    worker.on('exit', (code) => (code === 0 ? resolve() : reject(new Error(`a simulator thread exited with code ${code}`))));
  });
}
