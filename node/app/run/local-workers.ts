// Decides how many worker processes a node of a local run starts with. Each takes about 50 MB and a third of a CPU second
// to start, so a light load gets only as many as it can use. The node starts the others if the load turns out to be
// heavier (runtime/worker-pool/spare-workers.ts).

import { unroundedMillicores } from '../../plan/plan.ts';
import type { Plan, Shard } from '../../plan/plan-types.ts';
import type { ValidGroup, ValidScenario } from '../../plan/scenario-types.ts';
import { sum } from '../../stats/numbers.ts';
import { workersFor } from '../options/node-options.ts';

export interface WorkerCounts {
  readonly workers: number;
  /** Workers that the node starts only when it needs them. */
  readonly spareWorkers: number;
}

/** About 60 requests per second. It is a small part of a core, because the plan cannot know how much the target will send. */
const PLANNED_MILLICORES_PER_WORKER = 3;
/** The declared cost of a user without think times. One such user can keep a core busy if the target is fast. */
const UNPACED_MILLICORES = 2;

function isCostPredictable({ type, isPlugin, isSegmented, costMillicores, expectedUse }: ValidGroup): boolean {
  const runsUserCode = type === 'script' || isPlugin === true || isSegmented === true;
  const hasFixedWork = expectedUse?.busyMs !== undefined;
  return !runsUserCode && (hasFixedWork || costMillicores < UNPACED_MILLICORES);
}

/** Returns the fraction of a worker that a shard gets. A shard runs in one worker, so it cannot use more. */
function workerShareOf(shard: Shard, group: ValidGroup): number {
  if (!isCostPredictable(group)) return 1;
  return Math.min(1, unroundedMillicores(shard, group) / PLANNED_MILLICORES_PER_WORKER);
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
