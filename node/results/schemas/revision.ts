// The revision of a run's results says which verdict rules apply to it and what its metrics mean. It is stored with the
// run, so that a later release neither changes its verdict nor compares it with values that were measured differently.

export const REVISION = {
  first: 1,
  /** Release 0.3.0. */
  deliveryAccount: 2,
  /** What the scenario declares outranks the built-in rules. */
  declarations: 3,
  /** Latency excludes the granularity of the generator's timers. */
  timerGranularity: 4,
  /** The generator does not decide the result: neither its number of nodes, nor brief lateness that changed nothing. */
  generatorIndependence: 5,
  /** Default thresholds on one account judge the target. */
  defaultThresholds: 6,
  /** The latencies in target-latencies.ts exclude the generator's delay, and record their uncertainty. */
  targetLatency: 7,
  /** A request counts in the stage in which it was due, and a lasting client error is a broken request. */
  correctedVerdicts: 8,
} as const;

export const CURRENT_REVISION = REVISION.correctedVerdicts;

/** Runs of the first two revisions have only a version. */
export const revisionOf = ({ revision, version }: { readonly revision?: number | undefined; readonly version: string }): number =>
  revision ?? (version.startsWith('0.1.') ? REVISION.first : REVISION.deliveryAccount);
