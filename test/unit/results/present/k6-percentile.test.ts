// Tests that the summary explains a percentile of a k6 threshold that differs from the one in its tables.

import { expect, it } from 'vitest';
import { renderSummary } from '../../../../node/results/present/terminal/summary.ts';
import { loadOf, summaryOf, thresholdOf, windowsOf } from '../../../support/faults/fault-run.ts';

it.each([
  [[100, 200], 195, true],
  [[200, 200], 200, false],
])('marks the p95 of %j as interpolated only if that changes it', (samples, observed, isMarked) => {
  const windows = windowsOf('east', (second, statistics) => {
    if (second < samples.length) statistics.tagged({ group: 'east' }).trend('http_req_duration').record(samples[second]!);
    return { load: loadOf('east', 1) };
  });
  const summary = summaryOf(windows, { thresholds: [{ ...thresholdOf('http_req_duration', 'p(95)<500'), isK6: true }] });
  expect(summary.thresholds).toMatchObject([{ observed: expect.closeTo(observed, 1), nearestRank: 200 }]);
  const text = renderSummary(summary, { color: false, columns: 80 }).join('\n');
  expect(text.includes('interpolated as in k6')).toBe(isMarked);
});
