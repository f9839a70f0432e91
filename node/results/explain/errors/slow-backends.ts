// Finds the backends that are clearly slower than their peers. Only responses to the same request during the same period
// are compared. A percentile must exceed that of the median backend by a wide margin, and the responses beyond the middle
// of that margin must be concentrated on the backend by more than chance explains (stats/concentration.ts).

import { concentrationOf } from '../../../stats/concentration.ts';
import { forEachCount, UNITS_PER_VALUE, valueAtPercentile } from '../../../stats/histogram.ts';
import { type BackendTotals, backendEntriesOf, type GroupBackends } from '../../measure/backends.ts';
import type { BackendSummary } from '../../schemas/summary-types.ts';

export type BackendSlowness = NonNullable<BackendSummary['slow']>;
type Entry = readonly [backend: string, totals: BackendTotals];

/** The second one finds a backend that stalls now and then. */
const PERCENTILES = [50, 95] as const;
const RATIO_MIN = 1.5;
/** A smaller difference can be that between two racks. */
const DIFFERENCE_MS_MIN = 10;
/** For all comparisons of a group together. */
const SIGNIFICANCE = 1e-3;
const SLOW_RATE_RATIO_MIN = 2;
/** A backend that served for less of the time, such as one that was added at the peak, has seen a different load. */
const PRESENCE_FRACTION_MIN = 0.75;
const SECOND_MS = 1000;

function presentThroughout(backends: ReadonlyMap<string, BackendTotals>): Entry[] {
  const timed = [...backends].filter(([, { durations }]) => durations.count > 0);
  const periodMs = Math.max(...timed.map(([, { toMs }]) => toMs)) - Math.min(...timed.map(([, { fromMs }]) => fromMs));
  return timed.filter(([, { fromMs, toMs }]) => toMs + SECOND_MS - fromMs >= PRESENCE_FRACTION_MIN * periodMs);
}

/** `weight` is the fraction of the responses that count as independent. */
function responsesBeyond(limitMs: number, entries: readonly Entry[], weight: number): { count: number; exposure: number } {
  let count = 0;
  let exposure = 0;
  for (const [, { durations }] of entries) {
    exposure += durations.count;
    forEachCount(durations, (units, added) => {
      if (units > limitMs * UNITS_PER_VALUE) count += added * weight;
    });
  }
  return { count, exposure };
}

function slowerThanPeers(entries: readonly Entry[], percentile: number, weight: number, significance: number) {
  const ranked = entries.map((entry) => ({ entry, ms: valueAtPercentile(entry[1].durations, percentile) })).sort((a, b) => a.ms - b.ms);
  const peersMs = ranked[Math.floor((ranked.length - 1) / 2)]?.ms ?? 0;
  const isSlower = (ms: number): boolean => ms >= Math.max(RATIO_MIN * peersMs, peersMs + DIFFERENCE_MS_MIN);
  const peers = ranked.filter(({ ms }) => !isSlower(ms)).map(({ entry }) => entry);
  return ranked.flatMap(({ entry, ms }) => {
    if (!isSlower(ms)) return [];
    const limitMs = Math.sqrt(ms * peersMs);
    const counts = new Map([
      ['backend', responsesBeyond(limitMs, [entry], weight)],
      ['peers', responsesBeyond(limitMs, peers, weight)],
    ]);
    const { keys } = concentrationOf(counts, { significance, countFractionMin: 0, rateRatioMin: SLOW_RATE_RATIO_MIN });
    return keys[0] === 'backend' ? [{ backend: entry[0], percentile, ms, peersMs }] : [];
  });
}

/** Returns the slow backends by name, each with the request that shows it best. */
export function slowBackendsOf(all: GroupBackends): Map<string, BackendSlowness> {
  const attempts = backendEntriesOf(all).reduce((sum, [, totals]) => sum + totals.attempts, 0);
  // A user that stays with one backend, and whose data makes its requests slow, is only one observation.
  const weight = Math.min(1, all.visits / attempts);
  const significance = SIGNIFICANCE / (all.pairCount * PERCENTILES.length);
  const found = [...all.requests].flatMap(([request, backends]) => {
    const entries = request === '' ? [] : presentThroughout(backends);
    const slower = PERCENTILES.flatMap((percentile) => slowerThanPeers(entries, percentile, weight, significance));
    return slower.map((each) => ({ ...each, request }));
  });
  found.sort((a, b) => a.percentile - b.percentile || b.ms - b.peersMs - (a.ms - a.peersMs) || (a.request < b.request ? -1 : 1));
  const slow = new Map<string, BackendSlowness>();
  for (const [backend, cases] of Map.groupBy(found, (each) => each.backend)) {
    const { request, percentile, ms, peersMs } = cases[0]!;
    slow.set(backend, { request, percentile, ms, peersMs, requests: [...new Set(cases.map((each) => each.request))] });
  }
  return slow;
}
