// Runs a scout's fault executor without a swarm, with real watchdogs and a real journal in a temporary folder.

import { monotonicNowMs } from '../../node/adapters/clock.ts';
import type { Hands } from '../../node/goblin/hands.ts';
import type { Outcome, Surroundings } from '../../node/goblin/types.ts';
import type { Fault } from '../../node/plan/fault-types.ts';
import { parseScoutFile, type ScoutFile } from '../../node/scout/allow-file.ts';

/** A duration that no test waits for. */
export const LONG_MS = 240_000;

export const SURROUNDINGS: Surroundings = {
  runId: 'first',
  labels: { zone: 'a' },
  peers: [{ labels: { zone: 'b' }, addresses: ['10.77.0.2'] }],
  lifelines: [],
};

export function scoutFileOf(written: unknown): ScoutFile {
  const file = parseScoutFile(JSON.stringify(written), 'scout.yaml');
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

export interface Playing {
  readonly first: Promise<Outcome>;
  readonly last: Promise<Outcome>;
  heal(): Promise<Outcome>;
}

let plays = 0;

export function play(hands: Hands, fault: Fault, atMs = monotonicNowMs()): Playing {
  const id = `play-${plays++}`;
  const first = Promise.withResolvers<Outcome>();
  const last = Promise.withResolvers<Outcome>();
  hands.renew(monotonicNowMs() + LONG_MS);
  hands.carryOut({ id, fault, atMs, seed: 1, surroundings: SURROUNDINGS }, (outcome) => {
    first.resolve(outcome);
    if (outcome.is !== 'applied') last.resolve(outcome);
  });
  return {
    first: first.promise,
    last: last.promise,
    heal() {
      hands.heal(id, 'asked');
      return last.promise;
    },
  };
}
