// How much evidence tells an outage from chance. Workers apply it to each session (delivery-account.ts), and the verdict and
// the findings to each request and group. docs/results/delivery.md states the same figures for users.

export const EVIDENCE = {
  /** Fewer failures in a row can be chance, even for one user or for a request that never worked. */
  seriesMin: 3,
  /** Fewer failures among all users of a group can be chance, whatever their fraction. */
  failuresMin: 5,
  /** Client errors, or a failure rate that a threshold allows, make shorter series by chance. */
  certainSeriesMin: 10,
  /** A shorter interruption of a group or request can be an ordinary stall. */
  outageMsMin: 3000,
  /** The stream of one user has stopped if it was unusable for this long at its end. */
  stoppedMsMin: 5000,
  /** A stream is down while more than this fraction of its group waits for it. */
  downFractionMin: 0.5,
  /** Below this fraction of a group's peak load, the last few users of a ramp can fail for reasons of their own. */
  loadFractionMin: 0.2,
} as const;

/** Returns whether a target with this usual failure rate is unlikely to fail this many times in a row. */
export const isUnusualSeries = (failures: number, usualRate: number): boolean => usualRate ** failures < 1e-4;
