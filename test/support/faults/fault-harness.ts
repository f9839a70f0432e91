// Runs a scout's fault executor without a swarm, with real watchdogs and a real journal in a temporary folder.

import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import type { FaultOutcome, PeerContext } from '../../../node/core/fault-injection.ts';
import type { FaultExecutor } from '../../../node/faults/scheduler/fault-executor.ts';
import { parseScoutFile, type ScoutFile } from '../../../node/faults/scout/scout-file.ts';
import type { Fault } from '../../../node/plan/fault-types.ts';

/** A duration that no test waits for. */
export const LONG_MS = 240_000;

export const PEER_CONTEXT: PeerContext = {
  runId: 'first',
  labels: { zone: 'a' },
  peers: [{ labels: { zone: 'b' }, addresses: ['10.77.0.2'] }],
  swarmListeners: [],
};

export function scoutFileOf(config: unknown): ScoutFile {
  const file = parseScoutFile(JSON.stringify(config), 'scout.yaml');
  if (!file.ok) throw new Error(JSON.stringify(file.problems));
  return file.value;
}

export const faultOf = (type: string, options: unknown, forMs = LONG_MS): Fault => ({
  name: type,
  type,
  options,
  text: '',
  actor: 'scout',
  where: [{}],
  pick: { count: 1 },
  forMs,
});

export interface RunningInjection {
  readonly first: Promise<FaultOutcome>;
  readonly last: Promise<FaultOutcome>;
  heal(why?: string): Promise<FaultOutcome>;
}

let injectionCount = 0;

export function inject(executor: FaultExecutor, fault: Fault, atMs = monotonicNowMs()): RunningInjection {
  const id = `play-${injectionCount++}`;
  const first = Promise.withResolvers<FaultOutcome>();
  const last = Promise.withResolvers<FaultOutcome>();
  executor.renew(monotonicNowMs() + LONG_MS);
  executor.apply({ id, fault, atMs, seed: 1, peerContext: PEER_CONTEXT }, (outcome) => {
    first.resolve(outcome);
    if (outcome.is !== 'applied') last.resolve(outcome);
  });
  return {
    first: first.promise,
    last: last.promise,
    heal(why = 'asked') {
      executor.heal(id, why);
      return last.promise;
    },
  };
}
