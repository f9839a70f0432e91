// Decides how many worker processes a node of a local run starts with. Each takes about 50 MB, compiles the same code again
// and wakes up separately, so a worker is filled before the next one starts.
//
// The plan cannot know how much the target will send, and the node needs seconds to bring in the other workers if the load
// turns out to be heavier (runtime/worker-pool/spare-workers.ts). The law is therefore: a worker gets a small load at once,
// and more for each second that the load takes to rise, until it is full.

import { unroundedMillicores } from '../../plan/plan.ts';
import type { Plan, Shard } from '../../plan/plan-types.ts';
import type { LoadSegment, ValidGroup, ValidScenario } from '../../plan/scenario-types.ts';
import { sum } from '../../stats/numbers.ts';
import { workersFor } from '../options/node-options.ts';

export interface WorkerCounts {
  readonly workers: number;
  /** Workers that the node starts only when it needs them. */
  readonly spareWorkers: number;
}

/** In planned millicores, of which a user who sends one request per second has 0.04. */
const WORKER_CAPACITY = {
  atOnce: 3,
  /** 100 new users per second. On a 2 GHz core, the TLS handshakes and first requests of 200 saturate a worker that has just started. */
  perRampSecond: 4,
  /** About 1,100 requests per second, which take a third of a slow core if they check compressed JSON. */
  full: 45,
} as const;
/** The declared cost of a user without think times. One such user can keep a core busy if the target is fast. */
const UNPACED_MILLICORES = 2;

function isCostPredictable({ type, isPlugin, isSegmented, costMillicores, expectedUse }: ValidGroup): boolean {
  const runsUserCode = type === 'script' || isPlugin === true || isSegmented === true;
  const hasFixedWork = expectedUse?.busyMs !== undefined;
  return !runsUserCode && (hasFixedWork || costMillicores < UNPACED_MILLICORES);
}

/** Returns the time in which the load would reach its peak at its steepest rise, which is 0 if it has a step. */
function rampSecondsOf(segments: readonly LoadSegment[]): number {
  let [level, peakLevel, steepestRisePerMs] = [0, 0, 0];
  for (const { fromMs, toMs, fromLevel, toLevel } of segments) {
    if (fromLevel > level) return 0;
    if (toLevel > fromLevel) steepestRisePerMs = Math.max(steepestRisePerMs, (toLevel - fromLevel) / (toMs - fromMs));
    level = toLevel;
    peakLevel = Math.max(peakLevel, level);
  }
  return peakLevel === 0 ? 0 : peakLevel / steepestRisePerMs / 1000;
}

/** Only HTTP users fill a worker. Moving other endpoints to a further worker would cut their calls and streams. */
function workerMillicoresFor({ type, load }: ValidGroup): number {
  const { atOnce, perRampSecond, full } = WORKER_CAPACITY;
  return type === 'http' ? Math.min(full, atOnce + perRampSecond * rampSecondsOf(load.segments)) : atOnce;
}

/** Returns the fraction of a worker that a shard gets. A shard runs in one worker, so it cannot use more. */
function workerShareOf(shard: Shard, group: ValidGroup): number {
  if (!isCostPredictable(group)) return 1;
  return Math.min(1, unroundedMillicores(shard, group) / workerMillicoresFor(group));
}

export function localWorkersFor(
  { scenario, plan }: { readonly scenario: ValidScenario; readonly plan: Plan },
  { nodes, coresPerNode }: { readonly nodes: number; readonly coresPerNode: number },
): WorkerCounts {
  const shards = plan.shards.filter(({ kind }) => kind === 'endpoints');
  const workersMax = workersFor(Math.min(coresPerNode, shards.length));
  const usableWorkers = sum(shards.map((shard) => workerShareOf(shard, scenario.groups[shard.groupIndex]!)));
  const workers = Math.max(1, Math.min(workersMax, Math.ceil(usableWorkers / nodes)));
  return { workers, spareWorkers: workersMax - workers };
}
