// Runs a real worker process as a node would: sets it up with a scenario and gives it every shard, so that its deltas
// can be read. There is no node, so grants never expire and claims never move.

import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { scenarioFiles } from '../../../../node/app/plan/read-scenario.ts';
import { makePlan } from '../../../../node/plan/plan.ts';
import { loadEndpointTypes } from '../../../../node/runtime/registry/endpoint-registry.ts';
import type { FromWorker, ToWorker } from '../../../../node/runtime/worker/protocol.ts';
import { workerFlags } from '../../../../node/runtime/worker-pool/worker-process.ts';
import { parseScenario } from '../../../../node/scenario/parse.ts';
import { derivedFilesIn } from '../../shared/derived-files.ts';
import { type BenchHarness, type BenchProcess, nextMessage } from './harness.ts';

export interface LoadedWorkerInit {
  readonly scenarioText: string;
  readonly targets: readonly string[];
  readonly nodeFlags?: readonly string[];
}

const SCENARIO_FILE = 'bench.yaml';
const GRANT_MS = 600_000;

/** Resolves when the worker has its shards. Endpoints then start on the scenario's schedule. */
export async function startLoadedWorker(
  harness: BenchHarness,
  { scenarioText, targets, nodeFlags = [] }: LoadedWorkerInit,
): Promise<BenchProcess> {
  const types = await loadEndpointTypes();
  const parsed = parseScenario(scenarioText, SCENARIO_FILE, {
    endpointTypes: [...types.values()],
    files: scenarioFiles(harness.folder),
    derived: derivedFilesIn(harness.folder),
  });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const program = harness.fork('generator', 'node/runtime/worker/worker.ts', [...workerFlags(), ...nodeFlags]);
  const send = (request: ToWorker): boolean => program.child.send(request);
  program.child.on('message', (message: FromWorker) => {
    if (message.type === 'provisioned') send({ type: 'meetings', facts: message.facts });
    if (message.type === 'activity') program.child.send({ type: 'activity', reports: [message.report] } satisfies ToWorker, () => {});
  });
  const ready = nextMessage(program, (received) => {
    const response = received as FromWorker;
    if (response.type === 'setup-failed') throw new Error(response.message);
    return response.type === 'ready' ? true : null;
  });
  send({
    type: 'setup',
    scenarioText,
    scenarioFile: SCENARIO_FILE,
    scenarioFolder: harness.folder,
    variables: {},
    targets,
    workFolder: harness.folder,
    workerIndex: 0,
  });
  await ready;
  const t0Ms = monotonicNowMs();
  send({ type: 'grant', untilMs: t0Ms + GRANT_MS });
  for (const shard of makePlan(parsed.value).shards) {
    const id = `${shard.id}.1`;
    if (shard.kind === 'meetings')
      send({
        type: 'provision',
        id,
        shard,
        meetings: Array.from({ length: shard.meetingCount }, (_, index) => shard.meetingFirst + index),
      });
    else send({ type: 'load', id, shard, t0Ms, fromMs: 0, restartRatePerS: 1000, scales: [] });
  }
  return program;
}
