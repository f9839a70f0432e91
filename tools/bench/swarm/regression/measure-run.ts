// Runs a workload through the command line of a build, and returns what it cost.

import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { wallNowMs } from '../../../../node/adapters/clock.ts';
import type { Summary, TimelineReport } from '../../../../node/results/schemas/summary-types.ts';
import { sum } from '../../../../node/stats/numbers.ts';
import { amount } from '../../../bench-helpers.ts';
import type { SwarmHarness } from '../../../lab/swarm-harness.ts';
import { pinnedTo } from '../../media/harness/harness.ts';
import type { Installation } from '../../shared/installation.ts';
import { measureProcesses, workerCoresBetween } from './process-cost.ts';
import { findRunProblem } from './run-validity.ts';
import type { Target } from './targets.ts';
import { plannedCountOf, scenarioOf, type Workload } from './workloads.ts';

/** The time after the ramp that V8 gets to compile the hot paths, unless the workload sets its own. */
const WARM_UP_S = 2;
const SHARED_PERIOD_MS_MIN = 3000;

export const COSTS = {
  cpuS: { title: 'CPU time', unit: 's' },
  steadyCpuUs: { title: 'steady CPU time of the workers per request or packet', unit: 'µs' },
  memoryMb: { title: 'memory', unit: 'MB' },
  processes: { title: 'processes', unit: '' },
  firstRequestMs: { title: 'time to the first request', unit: 'ms' },
  medianMs: { title: 'reported median', unit: 'ms' },
} as const;

export type Cost = keyof typeof COSTS;
/** A cost that does not apply to the workload is NaN. */
export type MeasuredRun = Readonly<Record<Cost, number>> & { readonly exitCode: number | null; readonly delivered: number };

export const describeRun = (run: MeasuredRun, costs: readonly Cost[]): string =>
  [`exit ${run.exitCode}`, ...costs.map((cost) => `${COSTS[cost].title} ${amount(run[cost], COSTS[cost].unit)}`)].join(', ');

/** A period in wall time. */
interface Period {
  readonly fromMs: number;
  readonly untilMs: number;
}

interface CompletedRun {
  readonly costs: Omit<MeasuredRun, 'steadyCpuUs'>;
  readonly steadyPeriod: Period;
  readonly steadyCpuUsIn: (period: Period) => number;
}

/** Returns the mean rate of a counter in a period. A step of the timeline counts by its part in that period. */
function meanRateIn({ fromMs, untilMs }: Period, counter: string, t0WallMs: number, timeline: TimelineReport): number {
  const rates = timeline.metrics.find(({ metric }) => metric === counter)?.perS ?? [];
  const weightedRates = timeline.atMs.map((atMs, index) => {
    const stepFromMs = t0WallMs + atMs;
    const overlapMs = Math.min(untilMs, stepFromMs + timeline.stepMs) - Math.max(fromMs, stepFromMs);
    return (rates[index] ?? 0) * Math.max(0, overlapMs);
  });
  return sum(weightedRates) / (untilMs - fromMs);
}

/** Throws if the run fails or does not deliver its work. */
async function completeRun(
  harness: SwarmHarness,
  build: Installation,
  workload: Workload,
  target: Target,
  variables: readonly string[],
): Promise<CompletedRun> {
  const runs = mkdtempSync(join(harness.folder, 'runs-'));
  const scenario = harness.writeScenario(scenarioOf(workload, target.url));
  const inside = ['env', 'OPENSSL_CONF=/dev/null', ...variables, ...(workload.isPinned ? pinnedTo('generator') : [])];
  const startedWallMs = wallNowMs();
  const run = harness.start(['run', scenario, '--quiet', '--run-folder', runs], { ...build, inside });
  const cost = await measureProcesses(run);
  const [firstRequestWallMs = Number.NaN] = target.takeRequestTimesMs?.() ?? [];
  if (!existsSync(join(runs, 'latest/summary.json'))) throw new Error(`build ${build.name} wrote no summary\n${run.text()}`);

  const summary: Summary = JSON.parse(readFileSync(join(runs, 'latest/summary.json'), 'utf8'));
  const requests = summary.requests?.rows ?? [];
  const work = summary.categories.flatMap(({ metrics }) => metrics).find(({ metric }) => metric === workload.counter)?.values;
  const failedThresholds = summary.thresholds.filter(({ state }) => state === 'fail');
  const delivered = work?.kind === 'counter' ? work.sum : 0;
  const problem = findRunProblem({
    exitCode: run.exitCode(),
    failures: summary.load.total.failed + sum(requests.map(({ failed }) => failed)) + failedThresholds.length,
    delivered,
    planned: plannedCountOf(workload),
  });
  if (problem !== null) throw new Error(`build ${build.name} ${problem}\n${run.text()}`);

  const timeline: TimelineReport = JSON.parse(readFileSync(join(runs, 'latest/timeline.json'), 'utf8'));
  const t0WallMs = summary.run.startedWallMs ?? Number.NaN;
  const { rampS, holdS, warmUpS = WARM_UP_S, counter } = workload;
  return {
    costs: {
      ...cost,
      exitCode: run.exitCode(),
      delivered,
      firstRequestMs: firstRequestWallMs - startedWallMs,
      medianMs: requests[0]?.p50 ?? Number.NaN,
    },
    // The load may already end within the last step of the timeline.
    steadyPeriod: { fromMs: t0WallMs + (rampS + warmUpS) * 1000, untilMs: t0WallMs + (rampS + holdS) * 1000 - timeline.stepMs },
    // Fixed costs dominate a short run, and would hide a change in the cost of the load itself. Only the workers count
    // here, because a run of ffmpeg or a compaction of the node's heap adds a tenth if it falls into these few seconds.
    steadyCpuUsIn: (period) =>
      (1e6 * workerCoresBetween(cost, period.fromMs, period.untilMs)) / meanRateIn(period, counter, t0WallMs, timeline),
  };
}

/** Throws if the run fails or does not deliver its work. */
export async function measureRun(
  harness: SwarmHarness,
  build: Installation,
  workload: Workload,
  target: Target,
  variables: readonly string[] = [],
): Promise<MeasuredRun> {
  const { costs, steadyPeriod, steadyCpuUsIn } = await completeRun(harness, build, workload, target, variables);
  return { ...costs, steadyCpuUs: steadyCpuUsIn(steadyPeriod) };
}

/**
 * Runs the builds at the same time, and measures the period in which all of them are steady. The speed of a virtual core
 * can change by half from one second to the next, and builds that share the core see the same changes. The total CPU
 * time is unknown, because the kernel adds up all children that have ended.
 */
export async function measureSideBySide(
  harness: SwarmHarness,
  sides: readonly { readonly build: Installation; readonly target: Target }[],
  workload: Workload,
  variables: readonly string[],
): Promise<MeasuredRun[]> {
  const pending = sides.map(({ build, target }) => completeRun(harness, build, workload, target, variables));
  await Promise.allSettled(pending);
  const runs = await Promise.all(pending);
  const fromMs = Math.max(...runs.map(({ steadyPeriod }) => steadyPeriod.fromMs));
  const untilMs = Math.min(...runs.map(({ steadyPeriod }) => steadyPeriod.untilMs));
  if (untilMs - fromMs < SHARED_PERIOD_MS_MIN) throw new Error('the builds started too far apart to share a steady period');
  return runs.map(({ costs, steadyCpuUsIn }) => ({ ...costs, cpuS: Number.NaN, steadyCpuUs: steadyCpuUsIn({ fromMs, untilMs }) }));
}
