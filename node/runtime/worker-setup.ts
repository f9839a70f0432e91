// Builds the part of a worker's first message that follows from the run and from the node's settings.

import { connectionsOf } from '../plan/held-connections.ts';
import { levelAt } from '../plan/load-profile.ts';
import { usedTypeNames, type ValidGroup, type ValidScenario } from '../plan/scenario-types.ts';
import { sum } from '../stats/numbers.ts';
import { activityBatchMs } from './activity-relay.ts';
import type { LoadedRun } from './load-run.ts';
import type { NodeProcessInit } from './node-contract.ts';
import type { WorkerPoolInit } from './worker-pool/worker-pool.ts';

/** A cold worker starts this many HTTP users in a second without delay, so a warm-up would only postpone the load. */
const COLD_STARTS_MAX = 500;
const FIRST_SECOND_MS = 1000;

/** Returns about how many users of the group start in the first second of its load. */
function firstSecondStartsOf({ load: { segments } }: ValidGroup): number {
  const first = segments.find(({ fromLevel, toLevel }) => fromLevel > 0 || toLevel > 0);
  return first === undefined ? 0 : Math.max(first.fromLevel, levelAt(segments, first.fromMs + FIRST_SECOND_MS));
}

export function needsWarmUp({ groups }: ValidScenario, swarmWorkers: number): boolean {
  const httpGroups = groups.filter(({ type }) => type === 'http');
  return sum(httpGroups.map(firstSecondStartsOf)) / swarmWorkers > COLD_STARTS_MAX;
}

export function workerSetupOf(run: LoadedRun, { config, dataFolder, workerCount }: NodeProcessInit): WorkerPoolInit['setup'] {
  const { bundle, folder, plan, manifest, scenario } = run;
  const connections = plan.shards.reduce((sum, shard) => sum + connectionsOf(scenario, shard), 0);
  const swarmWorkers = Math.max(1, config.expectNodes * workerCount);
  return {
    scenarioText: bundle.scenarioText,
    scenarioFile: bundle.scenarioFile,
    scenarioFolder: folder,
    variables: bundle.variables,
    targets: manifest.targets,
    runId: manifest.runId,
    workFolder: `${dataFolder}/work`,
    connections: Math.ceil(connections / swarmWorkers),
    needsWarmUp: needsWarmUp(scenario, swarmWorkers),
    types: usedTypeNames(scenario),
    activityBatchMs: activityBatchMs(config.expectNodes),
  };
}
