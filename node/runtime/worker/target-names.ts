// Prepares the worker's resolver for a run. The targets' names are looked up before the load, so that no request waits
// for a lookup, and the resolver's work is recorded in metrics of its own.

import type { Clock } from '../../base/clock.ts';
import { hostOf } from '../../base/host-port.ts';
import { resolverOf } from '../../protocols/dns/resolver.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import type { Recorder } from '../../stats/stats-types.ts';

/** A name server that hangs delays the start by this much. The requests that need the name then report it. */
const PREFETCH_MS_MAX = 3_000;

/** `targets` are the manifest's patterns. */
export function resolveTargetNames(targets: readonly string[], clock: Clock, recorder: Recorder): Promise<void> {
  const resolver = resolverOf(clock);
  resolver.observer = {
    onLookup(durationMs, error) {
      recorder.trend(METRIC.lookupDuration).record(durationMs);
      recorder.rate(METRIC.lookupFailed).add(error !== null);
    },
    onFailover: (address) => recorder.counter(METRIC.failovers, { address }).add(1),
  };
  const hosts = targets.filter((target) => /^[\w.-]+:(\d+|\*)$/.test(target)).map(hostOf);
  return resolver.prefetch(hosts, PREFETCH_MS_MAX);
}
