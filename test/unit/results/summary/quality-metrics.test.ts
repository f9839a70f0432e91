// Tests the choice of the quality values for the compact summary, and that a summary carries the roles of its metrics.

import { expect, it } from 'vitest';
import { isThroughput } from '../../../../node/results/explain/trend/watched-metrics.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { categoriesOf } from '../../../../node/results/measure/sections/metrics.ts';
import { qualityValues } from '../../../../node/results/measure/sections/quality-metrics.ts';
import type { MetricValues } from '../../../../node/results/schemas/summary-types.ts';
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
