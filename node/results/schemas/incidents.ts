// Schemas of a run's incidents, and of the findings with which its summary leads.

import * as z from 'zod';
import { IDENTIFIER_KINDS } from '../../base/trace/session-history.ts';
import { count, type Infer, ms, named, nullable, numeric, rows, text, texts } from './builders.ts';
import { damagesSchema, serverChangeFields } from './impact.ts';

export const incidentSchema = named(
  'Incident',
  'A period in which the service got worse.',
  z.strictObject({
    atMs: ms('Start, relative to T0.'),
    untilMs: nullable(ms('The time from which the service was normal again. Null if it was not before the load ended.')),
    faults: texts('The injected faults whose damage it includes.'),
    spike: z
      .strictObject({ usualLoad: numeric('Endpoints before the spike.'), peakLoad: numeric('Endpoints at its peak.') })
      .optional()
      .describe('Present if the incident began during a spike of the load.'),
    recoveryMs: nullable(ms('Time from the end of the fault or spike, or else from the start, to `untilMs`.')),
    requests: rows('The requests that failed or became slow, the worst first.', {
      group: text('Group name.'),
      name: text('Request name.'),
      count: count('Requests during the incident.'),
      failed: count('Failures among them, or 0 if there were no more than usual.'),
      causes: rows('The causes of its errors, the most frequent first.', { cause: text('Error cause.'), count: count('Occurrences.') }),
      slow: z
        .strictObject({
          percentile: numeric('The percentile that is compared: 50 or 95.'),
          beforeMs: ms('Its value before the incident.'),
          duringMs: ms('Its value during the incident.'),
        })
        .optional()
        .describe('Present if the request became slow.'),
    }),
    errors: rows("The causes of the target's errors, the most frequent first.", {
      group: text('Group name.'),
      cause: text('Error cause.'),
      count: count('Occurrences during the incident.'),
      exampleId: text('ID of an example session that had this error during the incident, if one was kept.').optional(),
      identifier: z
        .strictObject({ kind: z.enum(IDENTIFIER_KINDS).describe('Kind of the identifier.'), value: text('The identifier.') })
        .describe("An identifier of that session to search for in the target's logs.")
        .optional(),
    }),
    damages: damagesSchema,
    servers: rows('The metrics of servers that changed with the incident, the most likely cause first.', serverChangeFields),
  }),
);

export const findingSchema = named(
  'Finding',
  'One piece of evidence about the target. It reports what happened together, which does not prove a cause.',
  z.strictObject({
    kind: z.enum(['incident', 'backend', 'saturation', 'growth', 'outlier']).describe('An outlier is a host that differs from its peers.'),
    text: text('The evidence as one sentence.'),
    incident: count('Index into `incidents`.').optional(),
    requests: texts('The requests that it names.'),
    hosts: texts('The hosts and backends that it names.'),
    resources: texts('The server metrics that it names, each followed by its process, log or exporter.'),
  }),
);

export type Incident = Infer<typeof incidentSchema>;
export type Finding = Infer<typeof findingSchema>;
