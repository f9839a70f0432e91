// Tests the choice of the quality values for the compact summary, and that a summary carries the roles of its metrics.

import { expect, it } from 'vitest';
import { isThroughput } from '../../../../node/results/explain/trend/watched-metrics.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { categoriesOf } from '../../../../node/results/measure/sections/metrics.ts';
import { qualityValues } from '../../../../node/results/measure/sections/quality-metrics.ts';
import { programMetricSection } from '../../../../node/results/present/view/metrics.ts';
import type { MetricValues, Summary } from '../../../../node/results/schemas/summary-types.ts';
import { BUILTIN_METRICS } from '../../../../node/stats/metrics/builtin-metrics.ts';
import { CLEAN_HEALTH } from '../../../support/results/windows.ts';

it.each([
  [0.2, ['sent loss']],
  [0, []],
])('a loss of %f that the peer reports is shown as %j', (avg, labels) => {
  const values = { kind: 'trend', avg } as MetricValues;
  expect(qualityValues([{ metric: 'sip_rtp_sent_loss', unit: 'percent', values }]).map(({ label }) => label)).toEqual(labels);
});

it('reads the roles that metrics declare, whatever their names', () => {
  const metrics = [
    { name: 'srt_gaps', kind: 'rate', unit: 'percent', help: '', quality: 'packet-loss' },
    { name: 'srt_datagrams', kind: 'counter', unit: 'count', help: '', measures: 'packets' },
  ] as const;
  const tags = { group: 'viewers' };
  const series = [
    { metric: 'srt_gaps', tags, data: { kind: 'rate', pass: 1, total: 4 } },
    { metric: 'srt_datagrams', tags, data: { kind: 'counter', sum: 3 } },
  ] as const;
  const aggregate = createAggregate({ isWinner: () => true });
  addWindowToAggregate(aggregate, 'node', { number: 1, startMs: 0, durationMs: 1000, series, errors: [], load: [], health: CLEAN_HEALTH });
  const rows = categoriesOf(aggregate, [{ type: 'srt', metrics }], 1000)[0]!.metrics;
  expect(qualityValues(rows)).toEqual([{ metric: 'srt_gaps', label: 'packet loss', unit: 'percent', value: 0.25 }]);
  expect(rows.filter(isThroughput).map(({ metric }) => metric)).toEqual(['srt_datagrams']);
});

it("describes a built-in metric without a category, and does not show it as a metric of the user's program", () => {
  const series = ['dns_lookup_failed', 'cache_warm'].map((metric) => ({
    metric,
    tags: {},
    data: { kind: 'rate', pass: 1, total: 4 } as const,
  }));
  const aggregate = createAggregate({ isWinner: () => true });
  addWindowToAggregate(aggregate, 'node', { number: 1, startMs: 0, durationMs: 1000, series, errors: [], load: [], health: CLEAN_HEALTH });
  const categories = categoriesOf(aggregate, [], 1000);
  const { unit, help } = BUILTIN_METRICS.find(({ name }) => name === 'dns_lookup_failed')!;
  expect(categories).toMatchObject([{ category: 'other', metrics: [{ metric: 'cache_warm' }, { unit, help }] }]);
  const shown = JSON.stringify(programMetricSection({ categories } as unknown as Summary));
  expect(shown).toContain('cache_warm');
  expect(shown).not.toContain('dns_lookup_failed');
});
