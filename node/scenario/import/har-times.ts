// Derives think times from the timestamps of a recording: the idle time between the end of all earlier requests and the
// next one. The values are rounded to whole or half seconds.

import { sum } from '../../stats/numbers.ts';
import { type HarEntry, isStream } from './har-entry.ts';

/** A longer request is assumed to be a long poll. */
const REQUEST_MS_MAX = 10_000;
/** A shorter gap is the page's own processing time. */
const THINK_MS_MIN = 300;
/** Longer pauses are capped, because the user was probably away. */
const THINK_MS_MAX = 60_000;

const roundThinkTime = (ms: number): number => (ms < 10_000 ? Math.max(500, Math.round(ms / 500) * 500) : Math.round(ms / 1000) * 1000);

/** Returns the think time for a pause. Without timestamps, `idleMs` is NaN and yields none. */
export const thinkTimeOf = (idleMs: number): number => (idleMs >= THINK_MS_MIN ? Math.min(THINK_MS_MAX, roundThinkTime(idleMs)) : 0);

/**
 * Returns the think time after each of `entries`. `allEntries` must be sorted by start time. The last think time is the
 * mean of the others.
 */
export function thinkTimes(entries: readonly HarEntry[], allEntries: readonly HarEntry[]): readonly number[] {
  const thinks: number[] = [];
  let busyUntilMs = Number.NEGATIVE_INFINITY;
  let nextIndex = 0;
  for (const [index, { startMs }] of entries.entries()) {
    for (; nextIndex < allEntries.length && (allEntries[nextIndex] as HarEntry).startMs < startMs; nextIndex++) {
      const other = allEntries[nextIndex] as HarEntry;
      const isWaitedFor = !isStream(other) && other.endMs - other.startMs <= REQUEST_MS_MAX;
      busyUntilMs = Math.max(busyUntilMs, isWaitedFor ? other.endMs : other.startMs);
    }
    if (index > 0) thinks.push(thinkTimeOf(startMs - busyUntilMs));
  }
  const pauses = thinks.filter((ms) => ms > 0);
  const meanMs = sum(pauses) / pauses.length;
  return [...thinks, pauses.length === 0 ? 0 : roundThinkTime(meanMs)];
}
