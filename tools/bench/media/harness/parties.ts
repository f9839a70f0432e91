// Starts call-party.ts on the generator's core, and receives its result.

import { workerFlags } from '../../../../node/runtime/worker-pool/worker-process.ts';
import type { PartyConfig, PartyResult } from './call-party.ts';
import { type BenchHarness, type BenchProcess, nextMessage } from './harness.ts';

const CALLS_MS_MAX = 60_000;

/** Resolves when the caller has warmed up. */
export async function startCaller(harness: BenchHarness, config: PartyConfig): Promise<BenchProcess> {
  const party = harness.fork('generator', 'tools/bench/media/harness/call-party.ts', workerFlags());
  await nextMessage(party, (received) => received === 'started' || null);
  party.child.send(config);
  await nextMessage(party, (received) => received === 'ready' || null);
  return party;
}

export const resultOf = (caller: BenchProcess): Promise<PartyResult> =>
  nextMessage(caller, (received) => received as PartyResult, CALLS_MS_MAX);
