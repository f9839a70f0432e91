// The definition of a chart: its title and its lines, which read their data at draw time.

import type { RampCurve } from '../../../../results/present/view/chart-data.ts';

export interface ChartSeries {
  readonly label: string;
  /** Name of the color's CSS variable, without the leading dashes. */
  readonly tone: string;
  readonly read: () => Float32Array | null;
  readonly isDashed?: boolean;
  readonly isFilled?: boolean;
}

export interface ChartSpec {
  readonly title: string;
  readonly lines: readonly ChartSeries[];
  readonly format: (value: number) => string;
  readonly range?: readonly [number, number];
  /** A threshold, drawn as a horizontal line. */
  readonly limit?: number;
  /** If present, the lines are drawn against the load of this ramp instead of against time. */
  readonly ramp?: RampCurve;
}

/** A threshold may stretch the axis to this multiple of the highest value. Any more would flatten the lines. */
const LIMIT_STRETCH_MAX = 2;
const HEADROOM = 1.12;

/** The top of the value axis, and whether the threshold lies above it. `highest` is null if there is no data. */
export function valueScale(highest: number | null, limit: number | undefined): { top: number; isLimitOffScale: boolean } {
  const high = highest ?? 0;
  const isLimitOffScale = limit !== undefined && high > 0 && limit > high * LIMIT_STRETCH_MAX;
  const top = isLimitOffScale ? high : Math.max(high, limit ?? 0);
  return { top: top > 0 ? top * HEADROOM : 1, isLimitOffScale };
}
