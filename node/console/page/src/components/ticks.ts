// Chooses the ticks of the console's charts, so that each label is the exact value at its position.

import { roundStep, timeAxis } from '../../../../results/present/html/axis.ts';

/** Returns evenly spaced round values from 0 up to `top`. The step grows until `format` can tell all of them apart. */
export function valueTicks(top: number, format: (value: number) => string): number[] {
  for (let span = top; span > 0 && Number.isFinite(span); span *= 2) {
    const step = roundStep(span);
    const multipleOf = (index: number): number => Number((index * step).toPrecision(12));
    const ticks = Array.from({ length: Math.floor(top / step + 1e-9) + 1 }, (_, index) => multipleOf(index));
    // The last label may have been rounded up to that of the next tick.
    const labels = [...ticks, multipleOf(ticks.length)].map((value) => format(value));
    if (new Set(labels).size === labels.length) return ticks;
  }
  return [0];
}

/** Returns evenly spaced whole seconds from 0 up to `endMs`. */
export const timeTicks = (endMs: number): number[] => (timeAxis(endMs).ticks ?? []).filter((ms) => ms <= endMs);
