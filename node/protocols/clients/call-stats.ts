// Combines the totals of a call's incoming streams into the statistics that a script reads.

import { sum } from '../../stats/numbers.ts';
import type { CallStats } from './types.ts';

export interface ReceivedTotals {
  readonly packetsReceived: number;
  readonly lost: number;
  readonly jitterMs: number;
  readonly roundTripMs: number | null;
}

export const NOTHING_RECEIVED: ReceivedTotals = { packetsReceived: 0, lost: 0, jitterMs: 0, roundTripMs: null };

/** The round-trip time is that of the last stream that has one. */
export const mergeTotals = (streams: readonly ReceivedTotals[]): ReceivedTotals => ({
  packetsReceived: sum(streams.map(({ packetsReceived }) => packetsReceived)),
  lost: sum(streams.map(({ lost }) => lost)),
  jitterMs: Math.max(0, ...streams.map(({ jitterMs }) => jitterMs)),
  roundTripMs: streams.findLast(({ roundTripMs }) => roundTripMs !== null)?.roundTripMs ?? null,
});

export function callStatsOf(streams: readonly ReceivedTotals[], mos: number | null): CallStats {
  const { packetsReceived, lost, jitterMs, roundTripMs } = mergeTotals(streams);
  return { packetsReceived, packetsLost: lost, jitterMs: packetsReceived === 0 ? null : jitterMs, roundTripMs, mos };
}
