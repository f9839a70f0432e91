// Makes calls with the `sip` endpoint type in a real worker process, as a node would run it.

import type { DeltaTotals } from './deltas.ts';
import { type BenchHarness, type BenchProcess, HOST } from './harness.ts';
import { startLoadedWorker } from './loaded-worker.ts';

export interface SipWorkerInit {
  readonly calls: number;
  /** Port of the called server, on the benchmark's host. */
  readonly uasPort: number;
  /** Ports to which the server's answers direct the media, if they differ from `uasPort`. */
  readonly mediaPorts: readonly number[];
  readonly rampS: number;
}

function scenarioOf({ calls, uasPort, rampS }: SipWorkerInit): string {
  const behavior = {
    server: `sip:${HOST}:${uasPort}`,
    call: `sip:service@${HOST}:${uasPort}`,
    media: { audio: 'audio-80k', ports: 'shared' },
    do: [{ talk: '1h' }],
  };
  const load = { endpoints: calls, shape: [{ ramp: '100%', over: `${rampS}s` }, { hold: '1h' }] };
  return JSON.stringify({ name: 'bench-calls', groups: { phones: { type: 'sip', load, behavior } } });
}

/** Throws unless nearly all calls are established, because the measurements would otherwise be meaningless. */
export function requireCallsEstablished(totals: DeltaTotals, calls: number): void {
  const established = totals.level('sip_calls_active');
  if (established < calls * 0.99)
    throw new Error(`only ${established} of ${calls} calls are established: ${JSON.stringify(totals.errors.slice(0, 3))}`);
}

/** Resolves when the worker has received its load. The calls are then established during the ramp. */
export const startSipWorker = (harness: BenchHarness, init: SipWorkerInit): Promise<BenchProcess> =>
  startLoadedWorker(harness, {
    scenarioText: scenarioOf(init),
    targets: [init.uasPort, ...init.mediaPorts].map((port) => `${HOST}:${port}`),
  });
