// Tests when a peak below the planned one is shown as a shortfall.

import { expect, it } from 'vitest';
import { renderCompactSummary } from '../../../../../node/results/present/terminal/summary.ts';
import { summarize } from '../../../../../node/results/summarize.ts';
import { sampleAggregate, sampleFacts } from '../../../../support/results/sample-run.ts';

const sample = summarize(sampleAggregate(), sampleFacts());
const arrivals = { livesDue: 90, started: 90, finished: 90, failed: 0, activePeakPlanned: 90, ownedPeak: 90, activePeak: 2 };

it.each([
  ['all arrivals finished early', false, {}],
  ['a session failed', true, { finished: 89, failed: 1 }],
  ['a session never started', true, { started: 89, finished: 89 }],
  ['a session restarted', true, { started: 91 }],
  ['load had no node', true, { ownedPeak: 45 }],
])('if %s, a shortfall is shown: %s', (_, isShortfall, changes) => {
  const total = { ...sample.load.total, ...arrivals, ...changes };
  const group = { ...sample.load.groups[0]!, ...arrivals, ...changes };
  const stage = { ...sample.stages?.rows[0], group: group.group, unit: 'endpoints', fromLevel: 90, peakLevel: 90, toLevel: 90 };
  const summary = { ...sample, stages: { rows: [stage], leftOut: 0 }, load: { ...sample.load, total, groups: [group] } } as typeof sample;
  const [, loadLine] = renderCompactSummary(summary, { color: false, columns: 120 });
  expect(loadLine?.endsWith('only 2 at the peak')).toBe(isShortfall);
});
