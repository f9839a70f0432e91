// Schemas of the comparison of two stored runs.

import * as z from 'zod';
import { type RunComparisonResult, VERDICTS } from '../../results/judge/compare/runs.ts';
import { flag, nullable, numeric, rows, schemaOf, text, texts } from '../../results/schemas/builders.ts';
import { metricSummarySchema } from '../../results/schemas/metrics.ts';
import { runIdParamsSchema } from './folder.ts';

export const runPairParamsSchema = runIdParamsSchema.extend({
  other: runIdParamsSchema.shape.id.describe('Name of the run folder that is compared with the first, or "latest".'),
});

export const runComparisonSchema = schemaOf<RunComparisonResult>()(
  'RunComparison',
  'The differences between two runs, as in the field `comparison` of quilt-swarm compare --json.',
  z.strictObject({
    notes: texts('Caveats about the comparison.'),
    differences: rows('Every compared statistic, with the most serious regression first.', {
      key: text('Identifies the statistic.'),
      of: z.enum(['request', 'stream', 'metric']).describe('What the statistic describes.'),
      name: text('Name of the request, stream or metric.'),
      statistic: text('Such as p50, p95, per s, or share for a rate.'),
      unit: metricSummarySchema.shape.unit,
      first: nullable(numeric('Value in the first run. Null without samples.')),
      second: nullable(numeric('Value in the second run. Null without samples.')),
      interval: nullable(
        z
          .strictObject({ low: numeric('Lower bound.'), high: numeric('Upper bound.') })
          .describe('Confidence interval of the second value minus the first.'),
      ),
      method: z.enum(['windows', 'counts']).describe('Whether the interval is based on per-second data or only on sample counts.'),
      verdict: z.enum(VERDICTS).describe('changed: the value differs, but neither direction is better.'),
      isServer: flag('Set for a metric of scouts, monitoring sources or faults.').optional(),
      gap: text('Why the second run has no value for such a metric.').optional(),
    }),
  }),
);
