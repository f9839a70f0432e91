// Runs a workload through the command line of a build, and returns what it cost.

import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { wallNowMs } from '../../../../node/adapters/clock.ts';
import type { Summary, TimelineReport } from '../../../../node/results/schemas/summary-types.ts';
import { mean, sum } from '../../../../node/stats/numbers.ts';
import { amount } from '../../../bench-helpers.ts';
import type { SwarmHarness } from '../../../lab/swarm-harness.ts';
import { pinnedTo } from '../../media/harness/harness.ts';
import type { Installation } from '../../shared/installation.ts';
import { measureProcesses, type ProcessCost, workerCoresBetween } from './process-cost.ts';
import { findRunProblem } from './run-validity.ts';
import type { Target } from './targets.ts';
import { plannedCountOf, scenarioOf, type Workload } from './workloads.ts';

/** The time after the ramp that V8 gets to compile the hot paths. */
const WARM_UP_S = 2;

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
export type MeasuredRun = Readonly<Record<Cost, number>> & { readonly exitCode: number | null };

export const describeRun = (run: MeasuredRun, costs: readonly Cost[]): string =>
  [`exit ${run.exitCode}`, ...costs.map((cost) => `${COSTS[cost].title} ${amount(run[cost], COSTS[cost].unit)}`)].join(', ');

/**
 * Fixed costs dominate a short run, and would hide a change in the cost of the load itself. Only the workers count here,
 * because a run of ffmpeg or a compaction of the node's heap adds a tenth if it happens to fall into these few seconds.
 * The total CPU time includes those.
 */
function steadyCpuUsOf({ rampS, holdS, counter }: Workload, cost: ProcessCost, t0WallMs: number, timeline: TimelineReport): number {
  const [fromMs, untilMs] = [(rampS + WARM_UP_S) * 1000, (rampS + holdS) * 1000];
  const rates = timeline.metrics.find(({ metric }) => metric === counter)?.perS ?? [];
  const steadyRates = timeline.atMs.flatMap((atMs, index) =>
    atMs >= fromMs && atMs + timeline.stepMs < untilMs ? [rates[index] ?? 0] : [],
  );
  return (1e6 * workerCoresBetween(cost, t0WallMs + fromMs, t0WallMs + untilMs)) / mean(steadyRates);
}

/** Throws if the run fails or does not deliver its work. */
export async function measureRun(
  harness: SwarmHarness,
  build: Installation,
  workload: Workload,
  target: Target,
  variables: readonly string[] = [],
): Promise<MeasuredRun> {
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
  const problem = findRunProblem({
    exitCode: run.exitCode(),
    failures: summary.load.total.failed + sum(requests.map(({ failed }) => failed)) + failedThresholds.length,
    delivered: work?.kind === 'counter' ? work.sum : 0,
    planned: plannedCountOf(workload),
  });
  if (problem !== null) throw new Error(`build ${build.name} ${problem}\n${run.text()}`);

  const timeline: TimelineReport = JSON.parse(readFileSync(join(runs, 'latest/timeline.json'), 'utf8'));
  return {
    ...cost,
    exitCode: run.exitCode(),
    steadyCpuUs: steadyCpuUsOf(workload, cost, summary.run.startedWallMs ?? Number.NaN, timeline),
    firstRequestMs: firstRequestWallMs - startedWallMs,
    medianMs: requests[0]?.p50 ?? Number.NaN,
  };
}
