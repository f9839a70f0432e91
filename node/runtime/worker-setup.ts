// Builds the part of a worker's first message that follows from the run and from the node's settings.

import { connectionsOf } from '../plan/held-connections.ts';
import { levelAt } from '../plan/load-profile.ts';
import { commandSettingsOf } from '../plan/run-settings.ts';
import { type LoadSegment, usedTypeNames, type ValidScenario } from '../plan/scenario-types.ts';
import { sum } from '../stats/numbers.ts';
import { activityBatchMs } from './activity-relay.ts';
import type { LoadedRun } from './load-run.ts';
import type { NodeProcessInit } from './node-contract.ts';
import type { WorkerPoolInit } from './worker-pool/worker-pool.ts';

/** A cold worker starts this many HTTP users in a second without delay, so a warm-up would only postpone the load. */
const COLD_STARTS_MAX = 500;
const FIRST_SECOND_MS = 1000;

const loadStartMsOf = (segments: readonly LoadSegment[]): number =>
  segments.find(({ fromLevel, toLevel }) => fromLevel > 0 || toLevel > 0)?.fromMs ?? Number.POSITIVE_INFINITY;

function peakLevelBefore(segments: readonly LoadSegment[], untilMs: number): number {
  return segments
    .filter(({ fromMs }) => fromMs < untilMs)
    .reduce((peak, { fromLevel, toMs, toLevel }) => Math.max(peak, fromLevel, toMs <= untilMs ? toLevel : levelAt(segments, untilMs)), 0);
}

/** Only the first second of HTTP load counts, because that load warms the workers for any later step. */
export function needsWarmUp({ groups }: ValidScenario, swarmWorkers: number): boolean {
  const curves = groups.filter(({ type }) => type === 'http').map(({ load }) => load.segments);
  const untilMs = Math.min(...curves.map(loadStartMsOf)) + FIRST_SECOND_MS;
  const starts = sum(curves.map((segments) => peakLevelBefore(segments, untilMs)));
  return starts / swarmWorkers > COLD_STARTS_MAX;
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
    settings: commandSettingsOf(bundle),
    targets: manifest.targets,
    runId: manifest.runId,
    workFolder: `${dataFolder}/work`,
    connections: Math.ceil(connections / swarmWorkers),
    needsWarmUp: needsWarmUp(scenario, swarmWorkers),
    types: usedTypeNames(scenario),
    activityBatchMs: activityBatchMs(config.expectNodes),
  };
}
