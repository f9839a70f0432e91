// The analysis of a run, which `report --out json=FILE` writes, as node/report/analysis/types.ts declares it. It shares
// summary and timeline with the API and is no part of it: nothing here has a name in the API's description.

import { z } from 'zod';
import type { Analysis, Change, Meetings, SourceReading } from '../../../node/report/analysis/types.ts';
import { POOR_BELOW } from '../../../node/report/session-rows.ts';
import { metricUnit } from './figures.ts';
import { type Json, leaveOpen, shorten, withoutNoise } from './json-schema.ts';
import { heatMap, timelineReport } from './live.ts';
import { count, figure, figures, flag, labels, maybe, ms, provenAs, text, texts } from './parts.ts';
import { summary } from './summary.ts';

const rows = <Shape extends z.ZodRawShape>(meaning: string, shape: Shape) => z.array(z.strictObject(shape)).describe(meaning);

const span = { fromMs: ms('its start'), toMs: ms('its end') };
const marker = { atMs: ms('when'), kind: text('of what happened, for programs'), text: text('for people') };
const missing = {
  text: text('for people'),
  fromMs: maybe(ms('its start; null = not known')),
  toMs: maybe(ms('its end; null = not known')),
};
const failure = {
  name: text('cause, type, region or node'),
  target: count("the target's errors"),
  generator: count("the generator's own"),
};
const series = {
  name: text('what it measures'),
  tags: labels('what sets it apart from others of this name'),
  unit: metricUnit,
  atMs: figures('the points, milliseconds from T0'),
  values: z.array(z.number().nullable()).describe('one for each point; null = nothing recorded'),
};

const change = provenAs<Change>()(
  z.strictObject({
    atMs: ms('when it began'),
    untilMs: ms('when it was back; absent = it stayed').optional(),
    aspect: z.enum(['latency', 'errors', 'throughput', 'quality']).describe('kind of figure'),
    what: text('the figure: http_req_duration p95 of visitors'),
    unit: metricUnit,
    before: figure('its level, in `unit`'),
    after: figure('its level, in `unit`'),
    isWorse: flag('it went the bad way'),
    nearest: maybe(z.strictObject(marker).describe('the event nearest to it; null = nothing happened near it')),
  }),
);

const sourceReading = provenAs<SourceReading>()(
  z.strictObject({
    source: text('its name'),
    series: rows('what it measured', series),
    markers: rows('its events', marker),
    missing: rows('what it could not tell', missing),
  }),
);

const poorMedia = z.strictObject({
  poorMs: ms('for how long, in whole steps of the timeline'),
  groups: texts('of those who received it'),
  nodes: texts('of those who received it'),
  lowest: rows('of sound and of video, as far as it was among the lowest of its worker in some second', {
    media: z.enum(['audio', 'video']).describe('what was scored'),
    score: figure('MOS or video score of one stream and interval'),
    atMs: ms('when it was first told'),
  }),
  spans: rows('the first twenty', span),
});

const meetings = provenAs<Meetings>()(
  z.strictObject({
    held: count('meetings in which somebody was'),
    troubled: count('with errors'),
    poor: count('with poor media; absent = none was told').optional(),
    worst: rows('ten at most, the worst first', {
      meeting: count('its index in the plan, from 0'),
      heldMs: ms('for how long somebody was in it, in whole steps of the timeline'),
      troubledMs: ms('how much of that had errors'),
      groups: texts('of those who had errors'),
      nodes: texts('of those who had errors'),
      troubles: rows('the first twenty', { ...span, causes: texts('of these groups at that time, in any meeting') }),
      media: poorMedia.describe(`sound with a MOS below ${POOR_BELOW.audio}, video with a score below ${POOR_BELOW.video}`).optional(),
    }),
  }),
);

export const analysisSchema = provenAs<Analysis>()(
  z.strictObject({
    analysisVersion: z.literal(1),
    summary,
    timeline: timelineReport,
    heat: z.array(heatMap),
    spectra: rows('all samples of each trend, from the least to the greatest', {
      metric: text('its name'),
      group: text('name of the endpoint group; * = all'),
      unit: metricUnit,
      count: count('samples'),
      percentiles: figures('ascending, from 0 to 100'),
      values: figures('one for each percentile, in `unit`'),
    }),
    changes: z.array(change).describe('the three biggest changes of a figure from one level to another'),
    markers: rows("beside the summary's events: steps of the ramp, and what people and sources marked", marker),
    missing: rows('what the report lacks or left out', missing),
    sources: z.array(sourceReading).describe("what each metric source had for the run's time"),
    failures: z
      .strictObject({
        byCause: rows('by kind of error', failure),
        byType: rows('by endpoint type', failure),
        byRegion: rows('empty where no node has a region', failure),
        byNode: rows("by the node's name", failure),
      })
      .describe('most errors first; who had none has no row'),
    meetings,
    tainted: rows('seconds in a row in which some node was too busy to measure well', {
      ...span,
      windows: count('tainted seconds of all nodes together'),
      nodes: texts('their names'),
      reasons: texts('why'),
    }),
    quality: rows('means and shares of media by group, over five seconds at least', series),
    generator: rows('processor, memory, loop delay and lateness, of the load node that was worst in each', series),
    reproduction: z
      .strictObject({
        command: maybe(text('for a POSIX shell, with ... for whatever may be a secret')),
        seed: maybe(text('of all that the plan leaves to chance')),
        bundleHash: maybe(text('hash of the scenario and its files')),
      })
      .describe('null = not kept with this copy of the run'),
  }),
);

/** JSON Schema 2020-12. */
export function describeAnalysis(): Json {
  const described = z.toJSONSchema(analysisSchema, {
    override({ jsonSchema }) {
      withoutNoise(jsonSchema as Json);
      leaveOpen(jsonSchema as Json);
    },
  });
  return {
    title: 'quilt-swarm analysis',
    description: 'Of one run. Times are from T0, the start of the load. Within an analysisVersion, fields are only added.',
    ...(shorten(described) as Json),
  };
}
