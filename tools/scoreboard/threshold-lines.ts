// The table of thresholds, for both summary modes and the live view.

import { clean } from '../../node/base/clean-text.ts';
import type { ThresholdResult } from '../../node/report/summary-types.ts';
import { formatMeasured } from '../../node/report/units.ts';
import type { Style } from './style.ts';
import type { Column, Row } from './table.ts';

const SIGNS = { pass: '✓', fail: '✗', 'no-samples': '?' } as const;

export const THRESHOLD_COLUMNS: readonly Column[] = [
  { title: '', align: 'left' },
  { title: '', align: 'left', isFlexible: true },
  { title: '', align: 'left' },
  { title: '', align: 'right' },
];

export const isMet = ({ state }: ThresholdResult): boolean => state === 'pass';

export const metText = (thresholds: readonly ThresholdResult[]): string => `${thresholds.filter(isMet).length} of ${thresholds.length} met`;

/** `paintNoSamples`: a threshold without samples fails a finished run, but is only undecided while the run lasts. */
export function thresholdRow(result: ThresholdResult, style: Style, paintNoSamples = style.bad): Row {
  const { state, selector, expression, observed, limit, unit, why = 'no samples' } = result;
  const paint = { pass: style.good, fail: style.bad, 'no-samples': paintNoSamples }[state];
  return [
    { text: SIGNS[state], paint },
    { text: clean(selector) },
    { text: clean(expression), paint: style.dim },
    { text: observed === null ? clean(why) : formatMeasured(observed, limit, unit), paint: (text) => style.bold(paint(text)) },
  ];
}
