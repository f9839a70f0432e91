// Schema of the live dashboard's data. The view is computed from the aggregate once per second, rendered in the terminal
// and sent unchanged to consoles.

import * as z from 'zod';
import { count, flag, ms, named, nullable, numeric, rows, text, texts } from './builders.ts';
import { metricUnitSchema, spendingSchema, thresholdResultSchema } from './metrics.ts';

const requestRateFields = {
  ratePerS: numeric('Requests per second.'),
  failedPerS: numeric('Failed requests per second.'),
  p95Ms: nullable(ms('95th percentile of the latency. Null if no response was received.')),
};

export const dashboardViewSchema = named(
  'BoardView',
  'The overview of the swarm that the live dashboard shows. Recent values cover the last few seconds.',
  z.strictObject({
    boardVersion: z.literal(1),
    scenario: text('Scenario name.'),
    targets: texts('host:port of each target, with secrets masked. Absent until the scenario is loaded.').optional(),
    load: text('The run and its planned load in words, such as "shop: 10 users for 30 s". Absent until the scenario is loaded.').optional(),
    phase: z.enum(['forming', 'claiming', 'running', 'draining', 'sealed']).describe('Current phase. The values are in run order.'),
    elapsedMs: ms('Time since T0, or since startup until T0 is set.'),
    totalMs: nullable(ms('Planned duration. Null if not yet known.')),
    endpointsActive: count('Active endpoints in the swarm.'),
    endpointsPlanned: count('Endpoints planned for the current time.'),
    endpointsPeak: count('Planned peak of endpoints.'),
    nodesLive: count('Live nodes.'),
    nodesExpected: count('Nodes expected according to the ticket.'),
    coordinator: nullable(text('Display name of the coordinator. Null if there is none.')),
    term: count('Election term.'),
    voters: rows('The committee. Absent if it has only one voter.', {
      name: text('Display name.'),
      isLive: flag('False if the voter was lost or has left, and has not been replaced yet.'),
    }).optional(),
    redundancyWarning: text(
      'Why the run would not survive the loss of one node, and what to change. Absent if there is no such warning.',
    ).optional(),
    groups: rows('Load by group.', {
      group: text('Group name.'),
      type: text('Endpoint type.'),
      active: count('Active endpoints.'),
      planned: count('Endpoints planned for the current time.'),
      peak: count('Planned peak of endpoints.'),
      ratePerS: nullable(
        numeric('Recent requests per second, with or without a response, or samples of the main latency metric. Null if there are none.'),
      ),
      p95Ms: nullable(ms('95th percentile of the recent latency.')),
      errorsPerS: numeric('Current errors per second.'),
    }),
    troubles: rows('Current warnings and errors.', {
      level: z.enum(['warning', 'error']).describe('Severity.'),
      text: text('The message.'),
      causes: texts('What identifies the problem while the counts in its message change. If absent, the message does.').optional(),
      side: z.enum(['target', 'generator']).optional().describe('Whose errors the message counts, if it counts any.'),
      kind: z
        .enum(['threshold', 'node'])
        .optional()
        .describe('threshold: `thresholds` has the same information. node: a problem of the named nodes.'),
    }),
    note: nullable(text('A status note such as "paused" or "load scaled to 120 %". Null if there is none.')),
    spending: nullable(spendingSchema),
    requests: rows('Recent statistics of up to 20 requests: the failing and the most frequent ones. Absent while there are none.', {
      name: text('Request name from the scenario.'),
      type: text('Endpoint type.'),
      ...requestRateFields,
    }).optional(),
    total: z
      .strictObject(requestRateFields)
      .optional()
      .describe('Recent statistics of all requests, including those omitted from `requests`. Absent while there are none.'),
    received: z
      .strictObject(requestRateFields)
      .optional()
      .describe('The part of `total` that is deliveries of published messages. Absent while there are none.'),
    sent: z
      .strictObject(requestRateFields)
      .optional()
      .describe('The rest of `total`. Absent without `received`, or while there is no rest.'),
    quality: rows('Recent media and streaming quality. Absent while there are no samples.', {
      type: text('Endpoint type that measured the values.'),
      values: rows('Quality statistics.', {
        metric: text('Metric name.'),
        label: text('Display name with the statistic, such as "MOS p5".'),
        unit: metricUnitSchema,
        value: numeric('Value in `unit`; rates are fractions from 0 to 1.'),
      }),
    }).optional(),
    thresholds: z.array(thresholdResultSchema).optional().describe('State of the thresholds so far. Absent before the load starts.'),
  }),
);
