// Tests the choice of the quality values for the compact summary.

import { expect, it } from 'vitest';
import type { MetricValues } from '../../../../node/results/schemas/summary-types.ts';
import { qualityValues } from '../../../../node/results/summary/quality-metrics.ts';

it.each([
  [0.2, ['sent loss']],
  [0, []],
])('a loss of %f that the peer reports is shown as %j', (avg, labels) => {
  const values = { kind: 'trend', avg } as MetricValues;
  expect(qualityValues([{ metric: 'sip_rtp_sent_loss', unit: 'percent', values }]).map(({ label }) => label)).toEqual(labels);
});
