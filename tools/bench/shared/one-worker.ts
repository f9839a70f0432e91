// Starts a single worker process as a node would, with all the load of a scenario and without a swarm. It is used to
// measure what one core of the generator can do.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { makePlan } from '../../../node/plan/plan.ts';
import { loadEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import type { FromWorker, ToWorker } from '../../../node/runtime/worker/protocol.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';
import { derivedFilesIn } from './derived-files.ts';

const workerPath = fileURLToPath(new URL('../../../node/runtime/worker/worker.ts', import.meta.url));
const GRANT_MS = 3_600_000;

export interface StandaloneWorker {
  readonly pid: number;
  /** Subscribes to the deltas that the worker sends to its node once per second. */
  readonly onDelta: (listener: (delta: Extract<FromWorker, { type: 'delta' }>) => void) => void;
  readonly close: () => Promise<void>;
}

export interface StandaloneInit {
  /** The scenario's files, by name. */
  readonly files?: Readonly<Record<string, string>>;
  readonly nodeFlags?: readonly string[];
}

/** `targets` are host:port pairs, as the manifest would list them. */
export async function startStandaloneWorker(
  scenario: object,
  targets: readonly string[],
  { files = {}, nodeFlags = [] }: StandaloneInit = {},
): Promise<StandaloneWorker> {
  const scenarioText = JSON.stringify(scenario);
  const types = await loadEndpointTypes();
  const folder = mkdtempSync(join(tmpdir(), 'quilt-bench-'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const parsed = parseScenario(scenarioText, 'bench.yaml', { endpointTypes: [...types.values()], derived: derivedFilesIn(folder) });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const child = fork(workerPath, { serialization: 'advanced', execArgv: [...process.execArgv, ...nodeFlags] });
  const send = (message: ToWorker): boolean => child.send(message);
  const listeners: ((delta: Extract<FromWorker, { type: 'delta' }>) => void)[] = [];
  const ready = new Promise<void>((resolve, reject) => {
    child.on('message', (message: FromWorker) => {
      if (message.type === 'ready') resolve();
      if (message.type === 'setup-failed') reject(new Error(message.message));
      if (message.type === 'delta') for (const listener of listeners) listener(message);
    });
  });
  const close = async (): Promise<void> => {
    if (child.exitCode === null && child.signalCode === null) {
      child.kill('SIGKILL');
      await once(child, 'exit');
    }
    rmSync(folder, { recursive: true, force: true });
  };
  try {
    const locations = { scenarioFile: 'bench.yaml', scenarioFolder: folder, variables: {}, workFolder: folder, workerIndex: 0 };
    send({ type: 'setup', scenarioText, targets, ...locations });
    await ready;
    const t0Ms = monotonicNowMs();
    send({ type: 'grant', untilMs: t0Ms + GRANT_MS });
    for (const shard of makePlan(parsed.value).shards)
      send({ type: 'load', id: `${shard.id}.1`, shard, t0Ms, fromMs: 0, restartRatePerS: 1000, scales: [] });
  } catch (error) {
    await close();
    throw error;
  }
  return { pid: child.pid as number, onDelta: (listener) => void listeners.push(listener), close };
}
