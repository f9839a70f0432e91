// latency-error: compares the `http_req_duration` that quilt-swarm and k6 report with a reference that depends on neither. They
// take turns on one core, and the target runs on the others. Each run has its own reference. Our verdict is for `p(99)<25`, which
// a healthy nginx meets and the slow targets miss.
//
// In `loaded`, 2,000 users log in to nginx over TLS and check compressed JSON, with a think time of 1 s, a ramp of 15 s and a hold
// of 15 s. In `busy`, 500 users share their core with a busy loop. `users` bisects a ladder from 125 to 7,000 users for the most
// that deliver 97 % of their requests, without failures and with a p99 within 5 ms of the reference. `cpu` runs 500 users, whose
// load k6 still delivers on one core, for a minute, and counts the CPU time of every process from start to exit.
// Its ratio is that of the requests per CPU-second, so k6 is ahead below 1.
//
// The reference for nginx is an otherwise idle probe on the target's cores. It sends about 200 requests a second on an open
// connection without waiting for responses, so about 60 samples lie above its p99. They include its own wait for a core. Our latency
// includes connection setup, unlike that of k6 and the probe, so nginx's part of the handshakes adds to our error. The output also
// has our p99 of the second request alone, which opens no connection.
//
// `slow` and `freeze` send 490 plain HTTP requests a second for 30 s. quilt-swarm uses `every`, and k6 uses an arrival rate with
// enough users to keep it. In `slow`, the target delays every 50th response by 50 to 90 ms, and its own record is the reference.
// In `freeze`, it withholds all responses for 2 s. In that reference, every request that the schedule places in the freeze waits
// until its measured end, whether or not the generator sent it.

import { out } from '../../../node/adapters/terminal.ts';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { amount, type BenchOptions, type BenchResult, publish, quantile } from '../../bench-helpers.ts';
import { kill, type SwarmHarness, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { describeCores, pinnedTo, pinProcess } from '../media/harness/harness.ts';
import { installCurrent } from '../shared/installation.ts';
import { selectRows } from '../shared/select-rows.ts';
import { ONE_MINUTE } from '../swarm/peers/journey.ts';
import { startWebTarget } from '../swarm/regression/targets.ts';
import { JOURNEY, type Workload } from '../swarm/regression/workloads.ts';
import { k6Generator, type LoadGenerator, ourGenerator, PACED, type Report } from './latency-error/generators.ts';
import { type Defect, startDefectiveTarget, startProbe } from './latency-error/references.ts';

export const about = 'error of the reported p99 against an independent reference, beside k6';

/** Bisection takes four runs for 15 steps. A higher step would approach nginx's limit of connections. */
const LADDER: readonly number[] = [125, 250, 500, 750, 1000, 1250, 1500, 2000, 2500, 3000, 3500, 4000, 5000, 6000, 7000];
const QUICK_LADDER: readonly number[] = [125, 500, 2000];
const QUICK_SHAPE = { rampS: 4, holdS: 4 } as const;
const DELIVERED_FRACTION_MIN = 0.97;
const LADDER_ERROR_MS_MAX = 5;

interface Trial {
  readonly harness: SwarmHarness;
  readonly generator: LoadGenerator;
  readonly quick: boolean;
}

interface Measurement {
  /** NaN if the run did not deliver its load, so that it meets no goal. */
  readonly figure: number;
  readonly text: string;
}

interface Row {
  readonly title: string;
  readonly measure: (trial: Trial) => Promise<Measurement>;
  /** For a goal relative to k6, which is not judged without k6. */
  readonly ratioOf?: (ours: number, k6: number) => number;
  readonly isMet: (ours: number, ratio: number) => boolean;
}

function measurementOf({ deliveredFraction, failures, verdict }: Report, error: number, comparison: string): Measurement {
  const isDelivered = failures === 0 && deliveredFraction >= DELIVERED_FRACTION_MIN;
  const parts = [comparison, `${amount(100 * deliveredFraction, '%')} of the load`];
  if (failures > 0) parts.push(amount(failures, 'failures'));
  if (verdict !== undefined) parts.push(`verdict: ${verdict}`);
  return { figure: isDelivered ? error : Number.NaN, text: parts.join('; ') };
}

async function measureJourney({ harness, generator, quick }: Trial, users: number): Promise<Measurement> {
  const workload: Workload = { ...JOURNEY, endpoints: users, rampS: 15, holdS: 15, ...(quick && QUICK_SHAPE) };
  const target = await startWebTarget(harness);
  try {
    const probe = await startProbe(target.url);
    const report = await generator.runJourney(workload, target.url).finally(probe.stop);
    const endedWallMs = report.startedWallMs + (workload.rampS + workload.holdS) * 1000;
    const samplesMs = probe.latenciesMsBetween(report.startedWallMs, endedWallMs);
    const referenceMs = quantile(samplesMs, 0.99);
    const errorMs = Math.abs(report.p99Ms - referenceMs);
    const comparison = `${amount(errorMs, 'ms')} (reported ${amount(report.p99Ms, 'ms')}, probe ${amount(referenceMs, 'ms')})`;
    const measurement = measurementOf(report, errorMs, comparison);
    const withoutSetup = report.itemsP99Ms === undefined ? '' : `; p99 without connection setup ${amount(report.itemsP99Ms, 'ms')}`;
    out(`  ${generator.name}, ${users} users: error ${measurement.text}; ${samplesMs.length} probe samples${withoutSetup}`);
    return measurement;
  } finally {
    await target.stop();
  }
}

function measureOnBusyCore(trial: Trial): Promise<Measurement> {
  const loop = trial.harness.start(['while :; do :; done'], { runtime: 'sh', entry: '-c', inside: pinnedTo('generator') });
  return measureJourney(trial, 500).finally(() => {
    kill(loop.pid);
    return loop.ended;
  });
}

async function measureDefect({ generator, quick }: Trial, defect: Defect): Promise<Measurement> {
  const workload: Workload = quick ? { ...PACED, holdS: 12 } : PACED;
  const target = await startDefectiveTarget(defect, workload);
  const report = await generator.runPaced(workload, target.url).finally(target.stop);
  const percentiles = [
    { name: 'p99', reportedMs: report.p99Ms, trueMs: target.quantileMs(0.99) },
    { name: 'p99.9', reportedMs: report.p999Ms, trueMs: target.quantileMs(0.999) },
  ];
  const errorPercent = 100 * Math.max(...percentiles.map(({ reportedMs, trueMs }) => Math.abs(reportedMs / trueMs - 1)));
  const details = percentiles.map(({ name, reportedMs, trueMs }) => `${name} ${amount(reportedMs, 'ms')}, true ${amount(trueMs, 'ms')}`);
  return measurementOf(report, errorPercent, `${amount(errorPercent, '%')} (${details.join('; ')})`);
}

async function searchUsers(trial: Trial): Promise<Measurement> {
  let steps = trial.quick ? QUICK_LADDER : LADDER;
  let best: Measurement = { figure: 0, text: `under ${steps[0]}` };
  while (steps.length > 0) {
    const users = steps[Math.floor(steps.length / 2)]!;
    const { figure: errorMs, text } = await measureJourney(trial, users);
    const isAccurate = errorMs <= LADDER_ERROR_MS_MAX;
    if (isAccurate) best = { figure: users, text: `${amount(users)}, with an error of ${text}` };
    steps = steps.filter((step) => (isAccurate ? step > users : step < users));
  }
  return best;
}

async function measureCpu({ harness, generator, quick }: Trial): Promise<Measurement> {
  const workload: Workload = { ...ONE_MINUTE, endpoints: 500, isPinned: true, ...(quick && { ...QUICK_SHAPE, endpoints: 200 }) };
  const target = await startWebTarget(harness);
  const { cpuS, delivered } = await generator.measureCost(workload, target).finally(target.stop);
  return { figure: cpuS, text: `${amount(cpuS, 's')} for ${amount(delivered, 'requests')}` };
}

const ROWS: Readonly<Record<string, Row>> = {
  loaded: {
    title: 'error of the p99 with 2,000 users on one core',
    measure: (trial) => measureJourney(trial, 2000),
    isMet: (ms) => ms <= 2,
  },
  slow: { title: 'error with a slow 2 %', measure: (trial) => measureDefect(trial, 'slow'), isMet: (percent) => percent <= 5 },
  freeze: { title: 'error with a freeze of 2 s', measure: (trial) => measureDefect(trial, 'freeze'), isMet: (percent) => percent <= 5 },
  busy: { title: 'error of the p99 with 500 users beside a busy loop', measure: measureOnBusyCore, isMet: (ms) => ms <= 2 },
  users: {
    title: 'users on one core with a p99 within 5 ms',
    measure: searchUsers,
    ratioOf: (ours, k6) => ours / k6,
    isMet: (users, ratio) => users >= 5000 && ratio >= 4,
  },
  cpu: { title: 'CPU time of the journey', measure: measureCpu, ratioOf: (ours, k6) => k6 / ours, isMet: (_, ratio) => ratio >= 2 },
};

export async function bench({ quick, rows: selection = quick ? 'loaded' : undefined, solo }: BenchOptions): Promise<BenchResult> {
  const rows = selectRows(ROWS, selection);
  if (!solo && findExecutable('k6') === undefined) throw new Error('k6 is not on the PATH: install it, or leave it out with --solo');
  if (pinnedTo('generator').length === 0) throw new Error(`latency-error needs two cores and taskset (${describeCores()})`);
  out(describeCores());
  return withSwarmHarness(async (harness) => {
    const generator = ourGenerator(harness, installCurrent(harness));
    // The probe and the defective targets run in this process, and nginx inherits its cores.
    pinProcess('peer', process.pid);
    const outcomes: boolean[] = [];
    for (const [name, { title, measure, ratioOf, isMet }] of rows) {
      const ours = await measure({ harness, generator, quick });
      const k6 = solo ? undefined : await measure({ harness, generator: k6Generator(harness), quick });
      const ratio = k6 && ratioOf ? ratioOf(ours.figure, k6.figure) : Number.NaN;
      publish(title, ours.text, k6 && `k6: ${k6.text}`, Number.isFinite(ratio) ? ratio.toFixed(2) : undefined);
      if (solo && ratioOf !== undefined) {
        out(`The goal of the row ${name} cannot be judged without k6.`);
        continue;
      }
      const isGoalMet = isMet(ours.figure, ratio);
      outcomes.push(isGoalMet);
      out(`The goal of the row ${name} was ${isGoalMet ? 'met' : 'missed'}.`);
    }
    return { figure: outcomes.filter(Boolean).length, unit: 'goals met', baseline: null, reach: rows.length, better: 'higher' };
  });
}
