// Builds the part of a worker's first message that follows from the run and from the node's settings.

import { connectionsOf } from '../plan/held-connections.ts';
import { usedTypeNames } from '../plan/scenario-types.ts';
import { activityBatchMs } from './activity-relay.ts';
import type { LoadedRun } from './load-run.ts';
import type { NodeProcessInit } from './node-contract.ts';
import type { WorkerPoolInit } from './worker-pool/worker-pool.ts';

export function workerSetupOf(run: LoadedRun, { config, dataFolder, workerCount }: NodeProcessInit): WorkerPoolInit['setup'] {
  const { bundle, folder, plan, manifest, scenario } = run;
  const connections = plan.shards.reduce((sum, shard) => sum + connectionsOf(scenario, shard), 0);
  return {
    scenarioText: bundle.scenarioText,
    scenarioFile: bundle.scenarioFile,
    scenarioFolder: folder,
    variables: bundle.variables,
    targets: manifest.targets,
    runId: manifest.runId,
    workFolder: `${dataFolder}/work`,
    connections: Math.ceil(connections / Math.max(1, config.expectNodes * workerCount)),
    types: usedTypeNames(scenario),
    activityBatchMs: activityBatchMs(config.expectNodes),
  };
}
