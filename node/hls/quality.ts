// Adaptive bit rate (ABR) selection, as pure functions. `auto` uses the bandwidth estimate and the buffer level, as
// hls.js 1.7 does. `buffer` maps the buffer level to a bit rate (Huang et al., 2014). `highest` and `lowest` are fixed.

import type { Bandwidth } from './bandwidth.ts';

export type QualityRule = 'auto' | 'buffer' | 'highest' | 'lowest';

export interface QualityFacts {
  /** Bit rates of the renditions, lowest first. Null for one that has failed or is kept for failover. */
  readonly rates: readonly (number | null)[];
  /** Index of the rendition loaded last, or null before the first download. */
  readonly last: number | null;
  readonly bandwidth: Pick<Bandwidth, 'bps' | 'firstByteMs'>;
  /** Forward buffer, in seconds. */
  readonly aheadS: number;
  /** Maximum forward buffer, in seconds. */
  readonly aheadSMax: number;
  /** Duration of the fragment to load. */
  readonly pieceS: number;
  readonly isLive: boolean;
}

/** Safety factors for the bandwidth estimate: for keeping or lowering the quality, and for raising it. */
const TRUSTED_SHARE = 0.95;
const TRUSTED_SHARE_UP = 0.7;
/** Longest stall that is accepted in exchange for a higher quality. */
const STARVATION_S_MAX = 4;
/** Fractions of the maximum buffer: below the first, the lowest bit rate is used; above the second, the highest. */
const RESERVE_SHARE = 0.2;
const FULL_SHARE = 0.9;

export function chooseQuality(rule: QualityRule, facts: QualityFacts): number {
  const { rates } = facts;
  const lowest = Math.max(
    0,
    rates.findIndex((rate) => rate !== null),
  );
  if (rule === 'lowest') return lowest;
  if (rule === 'highest') return highestWhere(rates, () => true) ?? lowest;
  return (rule === 'buffer' ? byBuffer(facts) : byLine(facts)) ?? lowest;
}

function highestWhere(rates: QualityFacts['rates'], fits: (bps: number, index: number) => boolean): number | null {
  for (let index = rates.length - 1; index >= 0; index--) {
    const bps = rates[index] ?? null;
    if (bps !== null && fits(bps, index)) return index;
  }
  return null;
}

function byLine(facts: QualityFacts): number | null {
  const { rates, last, bandwidth, aheadS, pieceS, isLive } = facts;
  const fits =
    (patienceS: number) =>
    (bps: number, index: number): boolean => {
      const usableBps = bandwidth.bps * (last === null ? 1 : index > last ? TRUSTED_SHARE_UP : TRUSTED_SHARE);
      const loadS = bandwidth.firstByteMs / 1000 + (bps * pieceS) / usableBps;
      return usableBps >= bps && (isLive || loadS < aheadS + patienceS);
    };
  return (aheadS > 0 ? highestWhere(rates, fits(0)) : null) ?? highestWhere(rates, fits(Math.min(pieceS, STARVATION_S_MAX)));
}

function byBuffer({ rates, last, aheadS, aheadSMax }: QualityFacts): number | null {
  const known = rates.filter((rate) => rate !== null);
  const [low, high] = [known[0] ?? 0, known.at(-1) ?? 0];
  const share = (aheadS / aheadSMax - RESERVE_SHARE) / (FULL_SHARE - RESERVE_SHARE);
  const bps = low + Math.min(1, Math.max(0, share)) * (high - low);
  const wanted = highestWhere(rates, (rate) => rate <= bps);
  // Hysteresis: switch up as soon as the next rendition fits, but down only when the target rate has fallen to the one
  // below.
  if (wanted === null || last === null || wanted >= last) return wanted;
  const below = rates.slice(0, last).findLast((rate) => rate !== null) ?? 0;
  return bps > below && rates[last] !== null ? last : wanted;
}

export interface SlowLoad {
  readonly bytes: number;
  readonly firstByteMs: number;
  readonly forMs: number;
  readonly bps: number;
  readonly lowerBps: number;
}

/** Returns true if a download is so slow that playback would stall before it completes, and a lower rendition would arrive sooner. */
export function isTooSlow({ bytes, firstByteMs, forMs, bps, lowerBps }: SlowLoad, { aheadS, pieceS, bandwidth }: QualityFacts): boolean {
  const streamingMs = forMs - firstByteMs;
  const rateBps = bytes > 0 && streamingMs > 0 ? (8000 * bytes) / streamingMs : bandwidth.bps;
  const leftS = Math.max(0, bps * pieceS - 8 * bytes) / rateBps;
  const lowerS = bandwidth.firstByteMs / 1000 + (lowerBps * pieceS) / rateBps;
  return leftS > aheadS && lowerS < leftS && lowerS < pieceS * 10;
}
