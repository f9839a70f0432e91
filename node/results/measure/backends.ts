// Sums the responses of a group by request and by the backend that a response header names (stats/attempt-rows.ts).
// explain/errors/backends.ts evaluates them.

import { type AttemptTally, OTHER_BACKENDS } from '../../stats/attempt-rows.ts';
import { createHistogram, type Histogram, mergeEncoded, mergeHistograms } from '../../stats/histogram.ts';
import type { SeriesData } from '../../stats/stats-types.ts';

/** Each pair has a histogram of 5 to 50 kB. With more, all are merged, so that the result does not depend on the order of the windows. */
const PAIRS_MAX = 2000;

export interface BackendTotals extends AttemptTally {
  /** Of the successful requests. */
  readonly durations: Histogram;
  /** The swarm times between which those were in progress. */
  fromMs: number;
  toMs: number;
}

export interface GroupBackends {
  /** By request, then by backend. The request is empty if a limit was exceeded. */
  readonly requests: Map<string, Map<string, BackendTotals>>;
  pairCount: number;
  /** See `ATTEMPT_ROW.visits`. */
  visits: number;
  moves: number;
}

export const createGroupBackends = (): GroupBackends => ({ requests: new Map(), pairCount: 0, visits: 0, moves: 0 });

export function mergeBackendTotals(parts: readonly BackendTotals[]): BackendTotals {
  const merged = {
    attempts: 0,
    failures: 0,
    durations: createHistogram(),
    fromMs: Number.POSITIVE_INFINITY,
    toMs: Number.NEGATIVE_INFINITY,
  };
  for (const { attempts, failures, durations, fromMs, toMs } of parts) {
    merged.attempts += attempts;
    merged.failures += failures;
    mergeHistograms(merged.durations, durations);
    merged.fromMs = Math.min(merged.fromMs, fromMs);
    merged.toMs = Math.max(merged.toMs, toMs);
  }
  return merged;
}

export const backendEntriesOf = ({ requests }: GroupBackends): [backend: string, totals: BackendTotals][] =>
  [...requests.values()].flatMap((backends) => [...backends]);

function totalsOf(all: GroupBackends, request: string, backend: string): BackendTotals {
  const known = all.pairCount > PAIRS_MAX ? all.requests.get('')?.get(OTHER_BACKENDS) : all.requests.get(request)?.get(backend);
  if (known !== undefined) return known;
  all.pairCount += 1;
  const isFull = all.pairCount > PAIRS_MAX;
  const totals = mergeBackendTotals(isFull ? backendEntriesOf(all).map(([, each]) => each) : []);
  if (isFull) all.requests.clear();
  const [scope, name] = isFull ? ['', OTHER_BACKENDS] : [request, backend];
  all.requests.set(scope, (all.requests.get(scope) ?? new Map()).set(name, totals));
  return totals;
}

export function addBackendRow(all: GroupBackends, request: string, backend: string, atMs: number, data: SeriesData): void {
  const totals = totalsOf(all, request, backend);
  if (data.kind === 'rate') {
    totals.attempts += data.total;
    totals.failures += data.pass;
  } else if (data.kind === 'trend') {
    mergeEncoded(totals.durations, data.histogram, data);
    totals.fromMs = Math.min(totals.fromMs, atMs - data.max);
    totals.toMs = Math.max(totals.toMs, atMs);
  }
}
