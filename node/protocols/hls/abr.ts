// Adaptive bit rate (ABR) selection, as pure functions. `auto` uses the bandwidth estimate and the buffer level, as
// hls.js 1.7 does. `buffer` maps the buffer level to a bit rate (Huang et al., 2014). `highest` and `lowest` are fixed.

import type { BandwidthEstimator } from './bandwidth-estimator.ts';

export type AbrRule = 'auto' | 'buffer' | 'highest' | 'lowest';

export interface AbrInput {
  /** Bit rates of the renditions, lowest first. Null for one that has failed or is kept for failover. */
  readonly rates: readonly (number | null)[];
  /** Index of the rendition loaded last, or null before the first download. */
  readonly last: number | null;
  readonly bandwidth: Pick<BandwidthEstimator, 'bps' | 'firstByteMs'>;
  /** Forward buffer, in seconds. */
  readonly aheadS: number;
  /** Maximum forward buffer, in seconds. */
  readonly aheadSMax: number;
  /** Duration of the fragment to load. */
  readonly fragmentS: number;
  readonly isLive: boolean;
}

/** Safety factors for the bandwidth estimate: for keeping or lowering the quality, and for raising it. */
const BANDWIDTH_FACTOR = 0.95;
const BANDWIDTH_UP_FACTOR = 0.7;
/** Longest stall that is accepted in exchange for a higher quality. */
const STARVATION_S_MAX = 4;
/** Fractions of the maximum buffer: below the first, the lowest bit rate is used; above the second, the highest. */
const RESERVOIR_FRACTION = 0.2;
const FULL_FRACTION = 0.9;

export function chooseQuality(rule: AbrRule, input: AbrInput): number {
  const { rates } = input;
  const firstUsable = rates.findIndex((rate) => rate !== null);
  const lowest = Math.max(0, firstUsable);
  if (rule === 'lowest') return lowest;
  if (rule === 'highest') return highestWhere(rates, () => true) ?? lowest;
  return (rule === 'buffer' ? chooseByBuffer(input) : chooseByBandwidth(input)) ?? lowest;
}

function highestWhere(rates: AbrInput['rates'], fits: (bps: number, index: number) => boolean): number | null {
  const highest = rates.findLastIndex((bps, index) => bps !== null && fits(bps, index));
  return highest < 0 ? null : highest;
}

function chooseByBandwidth(input: AbrInput): number | null {
  const { rates, last, bandwidth, aheadS, fragmentS, isLive } = input;
  const fits =
    (stallS: number) =>
    (bps: number, index: number): boolean => {
      const usableBps = bandwidth.bps * (last === null ? 1 : index > last ? BANDWIDTH_UP_FACTOR : BANDWIDTH_FACTOR);
      const loadS = bandwidth.firstByteMs / 1000 + (bps * fragmentS) / usableBps;
      return usableBps >= bps && (isLive || loadS < aheadS + stallS);
    };
  return (aheadS > 0 ? highestWhere(rates, fits(0)) : null) ?? highestWhere(rates, fits(Math.min(fragmentS, STARVATION_S_MAX)));
}

function chooseByBuffer({ rates, last, aheadS, aheadSMax }: AbrInput): number | null {
  const usableRates = rates.filter((rate) => rate !== null);
  const [low, high] = [usableRates[0] ?? 0, usableRates.at(-1) ?? 0];
  const fraction = (aheadS / aheadSMax - RESERVOIR_FRACTION) / (FULL_FRACTION - RESERVOIR_FRACTION);
  const bps = low + Math.min(1, Math.max(0, fraction)) * (high - low);
  const wanted = highestWhere(rates, (rate) => rate <= bps);
  // Hysteresis: switch up as soon as the next rendition fits, but down only when the target rate has fallen to the one
  // below.
  if (wanted === null || last === null || wanted >= last) return wanted;
  const below = rates.slice(0, last).findLast((rate) => rate !== null) ?? 0;
  return bps > below && rates[last] !== null ? last : wanted;
}

export interface DownloadProgress {
  readonly bytes: number;
  readonly firstByteMs: number;
  readonly forMs: number;
  readonly bps: number;
  readonly lowerBps: number;
}

/** Returns true if a download is so slow that playback would stall before it completes, and a lower rendition would arrive sooner. */
export function isTooSlow(
  { bytes, firstByteMs, forMs, bps, lowerBps }: DownloadProgress,
  { aheadS, fragmentS, bandwidth }: AbrInput,
): boolean {
  const streamingMs = forMs - firstByteMs;
  const rateBps = bytes > 0 && streamingMs > 0 ? (8000 * bytes) / streamingMs : bandwidth.bps;
  const remainingS = Math.max(0, bps * fragmentS - 8 * bytes) / rateBps;
  const lowerLoadS = bandwidth.firstByteMs / 1000 + (lowerBps * fragmentS) / rateBps;
  return remainingS > aheadS && lowerLoadS < remainingS && lowerLoadS < fragmentS * 10;
}
