// Tests that thresholds, comparisons and trends follow the role that a metric declares, whatever its name.

import { expect, it } from 'vitest';
import { watchedMetrics } from '../../../node/results/explain/trend/watched-metrics.ts';
import { compareRuns } from '../../../node/results/judge/compare/runs.ts';
import type { MetricDeclaration } from '../../../node/stats/stats-types.ts';
import { scriptedRun, thresholdOf } from '../../support/results/scripted-run.ts';

const trend = (name: string, roles = {}): MetricDeclaration => ({ name, kind: 'trend', unit: 'ms', help: '', ...roles });

const METRICS = [
  trend('fetch'),
  trend('hop', { redirectsOf: 'fetch' }),
  trend('queueing', { measures: 'phase' }),
  trend('visit', { measures: 'stay' }),
  trend('pacing', { measures: 'send-lateness' }),
];

const { summary } = scriptedRun(
  (recorder) => {
    for (const { name } of METRICS) recorder.trend(name, { status: name === 'hop' ? '302' : '200' }).record(10);
  },
  { types: [{ type: 'http', metrics: METRICS }], thresholds: [thresholdOf('fetch{status:302}: max<20')] },
);

it('reads the followed redirects for a threshold on their status', () => {
  expect(summary.thresholds).toMatchObject([{ state: 'pass' }]);
});

it('does not watch phases and stays', () => {
  expect(watchedMetrics(summary).map(({ metric }) => metric)).toEqual(['fetch', 'hop', 'pacing']);
});

it("does not compare the generator's lateness", () => {
  const run = { label: 'run', summary, profile: null };
  const names = compareRuns(run, run).differences.map(({ name }) => name);
  expect([names.includes('fetch'), names.includes('pacing')]).toEqual([true, false]);
});
