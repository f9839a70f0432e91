// Schema of the results by stage in summary.json.

import * as z from 'zod';
import { count, ms, nullable, numeric, rows, text } from './builders.ts';

export const stagesSummarySchema = z.strictObject({
  rows: rows('The stages that began, by group and in time order.', {
    group: text('Group name.'),
    name: text('The name by which a threshold selects the stage. Several stages can share one.'),
    kind: z.enum(['ramp', 'hold', 'step', 'spike', 'sawtooth']).describe('Kind of the stage.'),
    fromMs: ms('Start, from T0.'),
    toMs: ms('End of the stage, or of the run if that came first.'),
    plannedToMs: ms('Planned end, to which the levels refer. Present only if the run ended before it.').optional(),
    unit: z.enum(['endpoints', 'rate']).describe('Whether the levels are concurrent endpoints or arrivals per second.'),
    fromLevel: numeric("Planned load at the start. The levels do not include an operator's scaling."),
    peakLevel: numeric('Highest planned load.'),
    toLevel: numeric('Planned load at the end.'),
    activeMean: numeric('Mean number of active endpoints.'),
    count: count('Requests that were due during the stage. Received messages do not count.'),
    ratePerS: numeric('Requests per second.'),
    failed: count('Failed requests.'),
    p50: nullable(ms('Median latency. Null without responses.')),
    p95: nullable(ms('95th percentile of the latency. Null without responses.')),
  }),
  leftOut: count('Stages beyond the limit of 200, which have no row.'),
});
