// Selects the listeners of a group whose Opus audio is decoded.

/** A group of up to this many endpoints is verified completely, and a larger one has about this many in its sample at least. */
const SAMPLED_ENDPOINTS_MIN = 10;
/** Its multiples spread evenly without a period, so the sample covers early and late joiners and every position in a meeting. */
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

/** `sample` is the requested fraction. The first endpoint is always selected. */
export function isInOpusSample(endpointIndex: number, plannedCount: number, sample: number): boolean {
  // Arrivals and `scale` commands add endpoints beyond the planned count.
  const knownCount = Math.max(plannedCount, endpointIndex + 1);
  const fraction = Math.max(sample, SAMPLED_ENDPOINTS_MIN / knownCount);
  return (endpointIndex * GOLDEN_RATIO) % 1 < fraction;
}
