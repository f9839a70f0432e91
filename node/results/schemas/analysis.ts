// Schema of the analysis of a run, which `report --out json=FILE` writes and the HTML report is rendered from. The
// analysis is not part of the console API, so the schemas here have no names in the OpenAPI document.

import * as z from 'zod';
import type { Example } from '../../stats/examples/example-types.ts';
import { POOR_SCORE_BELOW } from '../../stats/session-rows.ts';
import { count, flag, labels, ms, nullable, numbers, numeric, rows, text, texts } from './builders.ts';
import { allowAdditionalProperties, compactNullables, type Json, removeSafeIntegerLimits } from './json-schema.ts';
import { metricUnitSchema } from './metrics.ts';
import { summarySchema } from './summary.ts';
import { heatMapSchema, timelineReportSchema } from './timeline.ts';

const spanFields = { fromMs: ms('Start time.'), toMs: ms('End time.') };
const markerFields = { atMs: ms('Time of the event.'), kind: text('Machine-readable kind.'), text: text('Human-readable description.') };
const missingFields = {
  text: text('Description of the missing data.'),
  fromMs: nullable(ms('Start time. Null if unknown.')),
  toMs: nullable(ms('End time. Null if unknown.')),
};
const failureFields = {
  name: text('The cause, endpoint type, region or node.'),
  target: count('Errors attributed to the target.'),
  generator: count('Errors attributed to the load generator.'),
};
const seriesFields = {
  name: text('Series name.'),
  tags: labels('Tags that distinguish series with the same name.'),
  unit: metricUnitSchema,
  atMs: numbers('Time of each point, in milliseconds from T0.'),
  values: z.array(z.number().nullable()).describe('One value per point; null where nothing was recorded.'),
};

const poorMediaSchema = z.strictObject({
  poorMs: ms('Duration of poor media, in whole timeline steps.'),
  groups: texts('Groups of the participants that received poor media.'),
  nodes: texts('Nodes of the participants that received poor media.'),
  lowest: rows('The lowest audio and video score, among the lowest scores that each worker reports per second.', {
    media: z.enum(['audio', 'video']).describe('Media type.'),
    score: numeric('MOS or video score of one stream and interval.'),
    atMs: ms('Time when the score was first reported.'),
  }),
  spans: rows('The first 20 periods of poor media.', spanFields),
});

const meetingsSchema = z.strictObject({
  held: count('Meetings that had a participant.'),
  troubled: count('Meetings with errors.'),
  poor: count('Meetings with poor media, with or without errors. Absent if none was reported.').optional(),
  worst: rows('Up to ten meetings with errors or poor media, worst first.', {
    meeting: count('Index in the plan, starting at 0.'),
    heldMs: ms('Time during which the meeting had participants, in whole timeline steps.'),
    troubledMs: ms('The part of that time with errors.'),
    groups: texts('Groups of the participants that had errors.'),
    nodes: texts('Nodes of the participants that had errors.'),
    troubles: rows('The first 20 periods with errors.', {
      ...spanFields,
      causes: texts('Error causes of these groups during the period, in any meeting.'),
    }),
    media: poorMediaSchema
      .describe(`Audio with a MOS below ${POOR_SCORE_BELOW.audio}, or video with a score below ${POOR_SCORE_BELOW.video}.`)
      .optional(),
  }),
});

/** Names only the ID, because stats/examples/example-file.ts validates examples. */
export const exampleSchema = z.looseObject({ id: text('ID of the example, unique in the run.') }) as z.ZodType as z.ZodType<Example>;

export const analysisSchema = z.strictObject({
  analysisVersion: z.literal(1),
  summary: summarySchema,
  timeline: timelineReportSchema,
  heat: z.array(heatMapSchema),
  spectra: rows('The percentile distribution of each trend.', {
    metric: text('Metric name.'),
    group: text('Group name, or * for all groups.'),
    unit: metricUnitSchema,
    count: count('Number of samples.'),
    percentiles: numbers('Percentiles from 0 to 100, ascending.'),
    values: numbers('The value at each percentile, in `unit`.'),
  }),
  changes: rows('The statistic that changed most in each of the three worst incidents.', {
    atMs: ms('Time of the shift.'),
    untilMs: ms('Time when the value returned to its earlier level. Absent if it did not.').optional(),
    aspect: z.enum(['latency', 'errors', 'throughput', 'quality']).describe('Category of the statistic.'),
    what: text('The statistic, such as "http_req_duration p95 of visitors".'),
    unit: metricUnitSchema,
    before: numeric('Level before the shift, in `unit`.'),
    after: numeric('Level after the shift, in `unit`.'),
    isWorse: flag('Whether the shift is a degradation.'),
    nearest: nullable(z.strictObject(markerFields).describe('The nearest event. Null if no event is close in time.')),
  }),
  markers: rows("Annotations in addition to the summary's events: ramp steps, and those added by users and metric sources.", markerFields),
  missing: rows('Data that is missing or omitted from the report.', missingFields),
  sources: rows('The data of each metric source for the duration of the run.', {
    source: text('Source name.'),
    series: rows('Time series from the source.', seriesFields),
    markers: rows('Events from the source.', markerFields),
    missing: rows('Data that the source could not provide.', missingFields),
  }),
  failures: z
    .strictObject({
      byCause: rows('By error cause.', failureFields),
      byType: rows('By endpoint type.', failureFields),
      byRegion: rows('By region. Empty if no node has a region.', failureFields),
      byNode: rows('By node name.', failureFields),
    })
    .describe('Error counts in descending order. Rows without errors are omitted.'),
  meetings: meetingsSchema,
  examples: z.array(exampleSchema).describe('Example sessions, as in examples.json. Absent if the run has none.').optional(),
  examplesFlaw: text('Why example sessions are missing. Absent if none are.').optional(),
  tainted: rows('Periods in which at least one node was too busy to measure accurately.', {
    ...spanFields,
    windows: count('Tainted windows, summed over nodes.'),
    nodes: texts('Names of the affected nodes.'),
    reasons: texts('Reasons why the windows are tainted.'),
  }),
  quality: rows('Media quality by group, as means and fractions over at least five seconds, the scoring interval.', seriesFields),
  generator: rows('CPU, memory, event loop delay and lateness of the worst load node at each timeline point.', seriesFields),
  reproduction: z
    .strictObject({
      command: nullable(text('Command line for a POSIX shell, with ... in place of possible secrets.')),
      seed: nullable(text('Random seed of the plan.')),
      bundleHash: nullable(text('Hash of the scenario and its files.')),
    })
    .describe('The inputs needed to repeat the run. A field is null if this copy of the run does not include it.'),
});

/** Returns the JSON Schema (2020-12) of the analysis. */
export function describeAnalysis(): Json {
  const described = z.toJSONSchema(analysisSchema, {
    override({ jsonSchema }) {
      removeSafeIntegerLimits(jsonSchema as Json);
      allowAdditionalProperties(jsonSchema as Json);
    },
  });
  return {
    title: 'quilt-swarm analysis',
    description:
      'The analysis of a run. Times are relative to T0, the start of the load. Within an analysisVersion, fields are only added.',
    ...(compactNullables(described) as Json),
  };
}
