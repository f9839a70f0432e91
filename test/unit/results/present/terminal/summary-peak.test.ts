// Tests when a peak below the planned one is shown as a shortfall.

import { expect, it } from 'vitest';
import { renderCompactSummary } from '../../../../../node/results/present/terminal/summary-compact.ts';
import { secondaryMetrics } from '../../../../../node/results/present/view/run.ts';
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
  const summary = { ...sample, load: { ...sample.load, total } };
  const text = renderCompactSummary(summary, { color: false, columns: 120 }).join('\n');
  expect(text).toContain(isShortfall ? 'peak 2 of 90 planned ·' : 'peak 2 ·');
  expect(secondaryMetrics(summary)[0]?.detail).toBe(isShortfall ? 'of 90 planned' : 'all users finished');
});
