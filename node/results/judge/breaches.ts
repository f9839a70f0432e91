// Records an event when a threshold is breached and when it is met again. The coordinator evaluates thresholds once a
// second. A breach begins with the first failed evaluation and ends once the threshold has been met for MET_DELAY_MS
// without interruption, so that a value near its limit produces one band instead of many. The effect of thresholds on
// the run is in lifecycle.ts and verdict.ts.

import type { StopBreach } from '../../core/fault-injection.ts';
import { formatElapsed, formatMeasured, truncatedList } from '../../stats/units.ts';
import type { Note } from '../measure/notes.ts';
import type { ThresholdResult } from '../schemas/summary-types.ts';

const MET_DELAY_MS = 5000;

/**
 * The breached thresholds, keyed by `selector expression`. `metSinceMs` is the local time since which a threshold has
 * been met again, or null.
 */
export type Breaches = Map<string, { metSinceMs: number | null }>;

export const createBreaches = (): Breaches => new Map();

/**
 * Returns the event that a new coordinator records once, to end the breaches of its predecessor that are now met.
 * Current breaches are recorded by `noteBreaches`.
 */
export function noteMetAfterTakeover(results: readonly ThresholdResult[]): Note[] {
  const met = results.filter(({ state }) => state === 'pass').map(({ selector, expression }) => `${selector} ${expression}`);
  if (met.length === 0) return [];
  const text = `thresholds met after the change of coordinator: ${met.join(', ')}`;
  // The event's kind differs from that of its spans, so it ends open bands but draws no annotation of its own.
  return [{ kind: 'phase', level: 'info', text, spans: met.map((key) => ({ kind: 'threshold', key, is: 'end' })) }];
}

const measuredOf = ({ selector, expression, observed, limit, unit }: ThresholdResult): string =>
  `${selector} ${expression}, measured ${formatMeasured(observed ?? 0, limit, unit)}`;

export function stopBreachText({ selector, expression, observed, why, limit, unit, windowMs, atMs, isUncertain }: StopBreach): string {
  const found = observed === null ? 'no samples' : `measured ${formatMeasured(observed, limit, unit)}`;
  const detail = `${found} in the last ${formatElapsed(windowMs)}${why === undefined || isUncertain ? '' : `, and ${why}`}`;
  return `the stop condition ${selector} ${expression} stopped the run at ${formatElapsed(atMs)}: ${detail}`;
}

/** Takes a threshold or stop condition whose miss is uncertain. It has a reason of its own only if a network allowance explains it. */
export const whyUncertain = ({ why }: { readonly why?: string | undefined }): string =>
  why ?? 'the generator was too busy to time some responses exactly, which can explain the excess';

/** Describes the stop condition and the thresholds whose miss is uncertain, or returns an empty string. */
export function uncertainMissesText(thresholds: readonly ThresholdResult[], stopCondition: StopBreach | undefined): string {
  const missed = thresholds.filter(({ isUncertain }) => isUncertain);
  const stops = stopCondition?.isUncertain ? [stopCondition] : [];
  const misses = [...stops.map(stopBreachText), ...missed.map(measuredOf)];
  const reasons = new Set([...stops, ...missed].map(whyUncertain));
  return misses.length === 0 ? '' : `inconclusive: ${truncatedList(misses, 3)}; ${[...reasons].join('; ')}`;
}

/** Returns the events for the changes in this evaluation. */
export function noteBreaches(breaches: Breaches, results: readonly ThresholdResult[], nowMs: number): Note[] {
  const notes: Note[] = [];
  for (const result of results) {
    const { selector, expression, state } = result;
    if (state === 'no-samples') continue;
    const key = `${selector} ${expression}`;
    const breached = breaches.get(key);
    if (state === 'fail') {
      if (breached === undefined) {
        const text = `threshold not met: ${measuredOf(result)}`;
        notes.push({ kind: 'threshold', level: 'warning', text, spans: [{ kind: 'threshold', key, is: 'begin' }] });
      }
      breaches.set(key, { metSinceMs: null });
    } else if (breached !== undefined) {
      breached.metSinceMs ??= nowMs;
      const agoMs = Math.round(nowMs - breached.metSinceMs);
      if (agoMs < MET_DELAY_MS) continue;
      breaches.delete(key);
      const text = `threshold met again: ${measuredOf(result)}`;
      notes.push({ kind: 'threshold', level: 'info', text, spans: [{ kind: 'threshold', key, is: 'end', agoMs }] });
    }
  }
  return notes;
}

/** Returns events that end the open breaches of thresholds that are met at the end of the run. */
export function noteMetAtEnd(notes: readonly Pick<Note, 'spans'>[], results: readonly ThresholdResult[]): Note[] {
  const breached = new Set<string>();
  for (const { kind, key, is } of notes.flatMap(({ spans = [] }) => spans)) {
    if (kind !== 'threshold') continue;
    if (is === 'end') breached.delete(key);
    else breached.add(key);
  }
  return results.flatMap((result): Note[] => {
    const key = `${result.selector} ${result.expression}`;
    if (result.state !== 'pass' || !breached.has(key)) return [];
    const text = `threshold met at the end: ${measuredOf(result)}`;
    return [{ kind: 'threshold', level: 'info', text, spans: [{ kind: 'threshold', key, is: 'end' }] }];
  });
}
