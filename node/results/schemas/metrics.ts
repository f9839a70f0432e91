// Schemas that the summary and the live views share: metrics, thresholds and cost.

import * as z from 'zod';
import { MEASURED_QUANTITIES, METRIC_UNITS, type MetricKind, type MetricUnit, QUALITY_ASPECTS } from '../../stats/stats-types.ts';
import { count, flag, labels, ms, named, nullable, numeric, rows, schemaOf, text } from './builders.ts';

export const metricUnitSchema = schemaOf<MetricUnit>()(
  'MetricUnit',
  'The unit of a metric. percent: a fraction from 0 to 1; bps: bits per second; mos: a score from 1 to 5; usd: US dollars.',
  z.enum(METRIC_UNITS),
);

const metricKindSchema = schemaOf<MetricKind>()(
  'MetricKind',
  'trend: a distribution; counter: a sum; rate: the fraction of true samples; gauge: a current value.',
  z.enum(['trend', 'counter', 'rate', 'gauge']),
);

export const spendingSchema = named(
  'Spending',
  'The cost of the run according to the price tables, summed over all nodes. Null if no instance has a price and no limit is set.',
  z.strictObject({
    usd: numeric('Cost so far, in US dollars.'),
    usdPerHour: numeric('Current hourly cost of the nodes that reported recently, including traffic, in US dollars.'),
    limitUsd: nullable(numeric('The run ends before it reaches this cost, in US dollars. Null if there is no limit.')),
    machines: count('Number of nodes whose instance has a price.'),
    usdAtEnd: numeric('Projected cost when the last instance has shut down, in US dollars. Absent after that time.').optional(),
  }),
);

export const thresholdResultSchema = named(
  'ThresholdResult',
  'A threshold of the scenario and its state.',
  z.strictObject({
    selector: text('The selector as written, such as http_req_duration{group:viewers}.'),
    expression: text('The expression as written, such as p(95)<200.'),
    unit: metricUnitSchema,
    observed: nullable(numeric('Measured value in `unit`; rates are fractions from 0 to 1. Null if there are no samples.')),
    limit: numeric('The limit, in `unit`.'),
    state: z.enum(['pass', 'fail', 'no-samples']).describe('Current state.'),
    isUncertain: flag(
      'Set if the limit was missed, but the recorded uncertainty of the latencies, or what `why` names, can explain that.',
    ).optional(),
    abortOnFail: flag('Whether the run ends when the threshold fails.'),
    nearestRank: numeric(
      'For a percentile of a k6 script, which is interpolated as in k6: the value by the method of the tables.',
    ).optional(),
    swarmValue: numeric(
      'The value of the whole swarm, if `observed` is that of one group on one node. Only runs up to release 0.5.0 have it.',
    ).optional(),
    why: text(
      'The reason why no value was observed, such as "never recovered", or why a network allowance makes a miss uncertain.',
    ).optional(),
  }),
);

export const metricValuesSchema = named(
  'MetricValues',
  'Statistics of a metric over the whole run, in the unit of the metric. Percentiles are computed from merged histograms.',
  z.discriminatedUnion('kind', [
    z.strictObject({
      kind: z.literal('trend'),
      count: count('Number of samples.'),
      ratePerS: numeric('Samples per second.'),
      avg: numeric('Mean.'),
      min: numeric('Minimum.'),
      p50: numeric('Median.'),
      p90: numeric('90th percentile.'),
      p95: numeric('95th percentile.'),
      p99: numeric('99th percentile.'),
      max: numeric('Maximum.'),
      low: z
        .strictObject({ p10: numeric('10th percentile.'), p5: numeric('5th percentile.'), p1: numeric('1st percentile.') })
        .optional()
        .describe('Low percentiles, for metrics where higher is better.'),
    }),
    z.strictObject({ kind: z.literal('counter'), sum: numeric('Sum over the run.'), ratePerS: numeric('Increase per second.') }),
    z.strictObject({ kind: z.literal('rate'), pass: count('Number of true samples.'), total: count('Number of samples.') }),
    z.strictObject({
      kind: z.literal('gauge'),
      value: numeric('Last value, summed over nodes.'),
      min: numeric('Minimum.'),
      max: numeric('Maximum.'),
      perNode: z
        .strictObject({ min: numeric('Minimum.'), max: numeric('Maximum.') })
        .optional()
        .describe('The extremes of one group on one node. Present if `min` and `max` are those of the whole swarm.'),
    }),
  ]),
);

export const metricSummarySchema = named(
  'MetricSummary',
  'A row of the metrics table.',
  z.strictObject({
    metric: text('Metric name, as used in thresholds.'),
    tags: labels('Tags that select this row. Empty for the whole metric.'),
    kind: metricKindSchema,
    unit: metricUnitSchema,
    help: text('Description of the metric.'),
    measures: z.enum(MEASURED_QUANTITIES).describe('What the metric measures, if it declares that.').optional(),
    quality: z.enum(QUALITY_ASPECTS).describe('The aspect of media or streaming quality that it describes, if any.').optional(),
    values: metricValuesSchema,
    groups: rows('Statistics by group, if there is more than one group.', { group: text('Group name.'), values: metricValuesSchema }),
  }),
);

export const locationLatencySchema = named(
  'PlaceLatency',
  'Latency measured from one provider or region over the run so far.',
  z.strictObject({
    label: z.enum(['vendor', 'region']).describe('The node label that the row is grouped by.'),
    value: text('Value of the label.'),
    metric: text('Metric name.'),
    count: count('Number of samples.'),
    p50Ms: ms('Median.'),
    p95Ms: ms('95th percentile.'),
  }),
);
