// The revision of a run says what its metrics mean and what it recorded. Comparisons read it (judge/compare/meaning.ts), and so
// does the upgrade of stored runs (app/report/upgrade.ts). A change of a verdict rule needs none, because a stored result stands.

export const REVISION = {
  first: 1,
  /** Endpoints account for what the target delivered. */
  deliveryAccount: 2,
  /** Latency excludes name lookups, and late timeouts count as failures. */
  declarations: 3,
  /** Latency excludes the granularity of the generator's timers. */
  timerGranularity: 4,
  /** Gauges cover the whole swarm, and comparisons leave out the seconds in which the generator was late. */
  generatorIndependence: 5,
  /** Metrics declare their roles, errors have fields, and failures with a 4xx status are counted apart. */
  defaultThresholds: 6,
  /** The latencies in target-latencies.ts exclude the generator's delay, and record their uncertainty. */
  targetLatency: 7,
  /** A request counts in the stage in which it was due. */
  correctedVerdicts: 8,
} as const;

export const CURRENT_REVISION = REVISION.correctedVerdicts;

/** Runs of the first two revisions have only a version. */
export const revisionOf = ({ revision, version }: { readonly revision?: number | undefined; readonly version: string }): number =>
  revision ?? (version.startsWith('0.1.') ? REVISION.first : REVISION.deliveryAccount);
