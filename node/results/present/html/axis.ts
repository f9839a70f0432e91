// Maps values to positions on a chart axis and chooses round tick values, few enough to fit on a phone.

import type { MetricUnit } from '../../../stats/stats-types.ts';
import { formatClock, formatTiny, formatValue } from '../../../stats/units.ts';

export interface Axis {
  readonly format: (value: number) => string;
  readonly label?: string;
  /** Limits and ticks that are omitted are derived from the data. */
  readonly min?: number;
  readonly max?: number;
  readonly ticks?: readonly number[];
  /** Limits the number of derived ticks, for a low chart. */
  readonly stepsMax?: number;
  /** Allows a logarithmic scale if a few high values would flatten all others. */
  readonly mayBeLogarithmic?: boolean;
}

export interface Scale {
  readonly label: string | undefined;
  /** Returns the position from 0 to 1 for a value within the axis range. */
  readonly positionOf: (value: number) => number;
  readonly ticks: readonly { readonly share: number; readonly text: string }[];
}

const STEPS_MAX = 5;
const CLOCK_STEPS_S = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800];
const HOUR_S = 3600;
/** Maximum ratio of the largest value to the median. Above it, half of the values would lie within a few pixels. */
const LINEAR_RATIO_MAX = 20;

function multiples(step: number, min: number, max: number): number[] {
  const first = Math.ceil(min / step - 1e-9);
  const length = Math.floor(max / step + 1e-9) - first + 1;
  return Array.from({ length }, (_, index) => Number(((first + index) * step).toPrecision(12)));
}

export function roundStep(span: number, stepsMax = STEPS_MAX): number {
  const power = 10 ** Math.floor(Math.log10(span / stepsMax));
  return power * ([1, 2, 5].find((factor) => factor * power * stepsMax >= span) ?? 10);
}

/** Creates an axis of milliseconds since T0. */
export function timeAxis(toMs: number): Axis {
  const max = Math.max(1000, toMs);
  const stepSMin = max / 1000 / STEPS_MAX;
  const stepS = CLOCK_STEPS_S.find((seconds) => seconds >= stepSMin) ?? Math.ceil(stepSMin / HOUR_S) * HOUR_S;
  return { format: formatClock, min: 0, max, ticks: multiples(stepS * 1000, 0, max) };
}

/** Ticks are round numbers, so trailing zeros are removed. */
export const unitAxis = (unit: MetricUnit): Axis => ({
  format: (value) => formatTiny(value, unit) ?? formatValue(value, unit).replace(/\.0+\b|(?<=\.\d*[1-9])0+\b/, ''),
});

/** Creates a scale of whole powers of ten, with zero at the bottom. Returns null if a linear scale suits the values. */
function logScale({ label, format }: Axis, values: readonly number[]): Scale | null {
  const sorted = Float64Array.from(values.filter((value) => value > 0)).sort();
  const greatest = sorted.at(-1) ?? 1;
  if (greatest <= (sorted[sorted.length >> 1] ?? 1) * LINEAR_RATIO_MAX || values.some((value) => value < 0)) return null;
  const min = Math.floor(Math.log10(sorted[0] ?? 1));
  const max = Math.ceil(Math.log10(greatest));
  const positionOf = (value: number): number => Math.max(0, (Math.log10(value) - min) / (max - min));
  const ticks = multiples(1, min, max).map((power) => ({ share: positionOf(10 ** power), text: format(10 ** power) }));
  return { label: label ? `${label}, logarithmic` : 'logarithmic', positionOf, ticks };
}

/** Creates a scale that covers the given values. */
export function scaleOf(axis: Axis, values: readonly (number | null)[]): Scale {
  const finite = values.filter((value): value is number => Number.isFinite(value));
  const logarithmic = axis.mayBeLogarithmic ? logScale(axis, finite) : null;
  if (logarithmic !== null) return logarithmic;
  const lowest = axis.min ?? finite.reduce((left, right) => Math.min(left, right), finite[0] ?? 0);
  const greatest = axis.max ?? finite.reduce((left, right) => Math.max(left, right), lowest);
  const span = greatest > lowest ? greatest - lowest : 1;
  const step = roundStep(span, axis.stepsMax);
  const min = axis.min ?? Math.floor(lowest / step) * step;
  const max = axis.max === undefined ? Math.ceil((lowest + span) / step) * step : lowest + span;
  const positionOf = (value: number): number => (value - min) / (max - min);
  const ticks = (axis.ticks ?? multiples(step, min, max)).filter((value) => value >= min && value <= max);
  return { label: axis.label, positionOf, ticks: ticks.map((value) => ({ share: positionOf(value), text: axis.format(value) })) };
}
