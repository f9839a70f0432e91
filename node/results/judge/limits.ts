// The limits on the generator, which apply to a run and to each step of a capacity search, and those of notes. The limits on
// the target are the default thresholds (stats/default-thresholds.ts).

export const VERDICT_LIMITS = {
  /** Fraction of load windows that may be tainted. A one-second GC pause on one node in ten does not invalidate a minute. */
  taintedFractionMax: 0.05,
  /** More windows may be tainted if the generator was only late in them and the run passes anyway (lateness.ts). */
  lateFractionMax: 0.25,
  /** A node that is late for longer without a break is overloaded. */
  latePeriodMsMax: 5000,
  /** Fraction of due endpoint sessions that may fail to start, in addition to a tolerated node loss. */
  shortfallFractionMax: 0.02,
  /** Fraction of planned endpoint time that may be missing, because reassigning a lost node's load takes seconds. */
  missingLoadFractionMax: 0.1,
  /** Tables mark a stream that lost more of its sessions. */
  failedFractionMax: 0.1,
  /** A stream that was delivered for less of its expected time gets a note. */
  deliveredRatioMin: 0.95,
  /** Fraction of the surviving nodes' windows that may be missing. Normally none is. */
  missingFractionMax: 0.001,
} as const;

export const limitText = (fraction: number): string => `${fraction * 100} %`;
