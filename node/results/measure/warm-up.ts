// The part of a run after its warm-up, which thresholds and comparisons use. Everything else describes the whole run.

import { mean } from '../../stats/numbers.ts';
import type { Aggregate } from './aggregate.ts';
import { WINDOW_MS } from './signals/deviations.ts';

export interface MeasuredPart {
  readonly aggregate: Aggregate;
  /** The time that its windows cover. */
  readonly elapsedMs: number;
}

/** `elapsedMs` is the time since T0. Returns null if no load has been measured after the warm-up. */
export function partAfterWarmUp(whole: Aggregate, warmUpMs: number, elapsedMs: number): MeasuredPart | null {
  const { afterWarmUp, init, timeline } = whole;
  const endMs = init.warmUpEndMs?.() ?? null;
  if (afterWarmUp === undefined || endMs === null || afterWarmUp.firstStartsMs.size === 0) return null;
  // The window in which the warm-up ends is left out, so rates must not count its time.
  const skippedMs = mean([...afterWarmUp.firstStartsMs.values()].map((startMs) => Math.min(WINDOW_MS, startMs - endMs)));
  const measuredMs = elapsedMs - warmUpMs - skippedMs;
  const points = new Map(timeline.points.entries().filter(([key]) => (key + 1) * timeline.stepS * 1000 > endMs));
  return measuredMs <= 0 ? null : { aggregate: { ...afterWarmUp.state, init, timeline: { ...timeline, points } }, elapsedMs: measuredMs };
}
