// Separates the CPU use of three runs into a fixed cost, the cost of a meeting, and that of decoding an Opus listener.

export interface UsePoint {
  readonly meetings: number;
  /** The number of Opus listeners that were decoded. */
  readonly decoded: number;
  readonly cores: number;
}

export interface Costs {
  readonly fixedCores: number;
  readonly meetingCores: number;
  readonly decodedCores: number;
}

/** `allDecoded` has as many meetings as `large`. Throws if more work did not cost more, because noise then decides the result. */
export function fitCosts(small: UsePoint, large: UsePoint, allDecoded: UsePoint): Costs {
  const decodedCores = (allDecoded.cores - large.cores) / (allDecoded.decoded - large.decoded);
  const undecodedCoresOf = ({ cores, decoded }: UsePoint): number => cores - decoded * decodedCores;
  const meetingCores = (undecodedCoresOf(large) - undecodedCoresOf(small)) / (large.meetings - small.meetings);
  if (![decodedCores, meetingCores].every((cores) => Number.isFinite(cores) && cores > 0))
    throw new Error('a run with more work did not use more CPU; use an idle machine, or more --meetings');
  return { fixedCores: undecodedCoresOf(small) - small.meetings * meetingCores, meetingCores, decodedCores };
}
