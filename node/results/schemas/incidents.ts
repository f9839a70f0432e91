// Schemas of a run's incidents, and of the findings with which its summary leads.

import * as z from 'zod';
import { count, flag, type Infer, ms, named, nullable, numeric, rows, text, texts } from './builders.ts';
import { damagesSchema, serverChangeFields } from './impact.ts';
import { identifierSchema } from './summary-sections.ts';

export const RESOURCES = ['core', 'cpu', 'memory', 'descriptors', 'threads', 'disk', 'pool', 'queue'] as const;

const unit = z.enum(['users', 'arrivals', 'calls']).describe('The unit of the load. Arrivals are per second.');

const kneeSchema = z.strictObject({
  group: text('Group name.'),
  load: numeric('The highest load of the group with which the target kept up.'),
  unit,
  isUpperBound: flag('The target was at its limit when the ramp began, so the knee is at this load or below it.').optional(),
  throughput: z
    .strictObject({
      request: text('Present if the figures are those of one request, because the others kept up.').optional(),
      kneePerS: numeric('Successful responses per second at the knee.'),
      peakLoadPerS: numeric('Successful responses per second at the highest load.'),
      beforeP50Ms: nullable(ms('Median latency below the knee.')),
      peakLoadP50Ms: nullable(ms('Median latency at the highest load. Null if there was no response.')),
    })
    .optional()
    .describe('Present if throughput stopped following the load. Otherwise, lasting damage to sessions or media began at the knee.'),
});

export const rampSchema = named(
  'Ramp',
  'How far the target kept up with the rising load of a group.',
  z.strictObject({
    group: text('Group name.'),
    unit,
    peakLoad: numeric('The highest planned load.'),
    outcome: z
      .enum(['healthy', 'knee', 'generator', 'unknown'])
      .describe('generator: the load generator reached a limit of its own; unknown: the measurements show neither a knee nor health.'),
    load: nullable(numeric('The highest load with which the target kept up. Null if it is unknown.')),
  }),
);

export const incidentSchema = named(
  'Incident',
  'A period in which the service got worse.',
  z.strictObject({
    atMs: ms('Start, relative to T0.'),
    untilMs: nullable(ms('The time from which the service was normal again. Null if it was not before the load ended.')),
    load: numeric('The planned load of all groups at its start. Absent in runs of earlier releases.').optional(),
    unit: unit.optional(),
    knee: kneeSchema.optional().describe('Present if the service gave out under a rising load.'),
    pauses: z
      .strictObject({ count: count('Number of pauses.'), everyMs: ms('Their interval.'), forMs: ms('Their typical length.') })
      .optional()
      .describe('Present if the incident consists of pauses at a regular interval.'),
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
      identifier: identifierSchema.describe("An identifier of that session to search for in the target's logs.").optional(),
    }),
    damages: damagesSchema,
    servers: rows('The metrics of servers that changed with the incident, the most likely cause first.', {
      ...serverChangeFields,
      exhaustion: z
        .strictObject({ resource: z.enum(RESOURCES).describe('Kind of the resource.'), text: text('The evidence as one clause.') })
        .optional()
        .describe('Present if the metric shows a resource at its limit.'),
    }),
  }),
);

export const findingSchema = named(
  'Finding',
  'One piece of evidence about the target. It reports what happened together, which does not prove a cause.',
  z.strictObject({
    kind: z
      .enum(['incident', 'backend', 'saturation', 'growth', 'outlier', 'knee'])
      .describe('An outlier is a host that differs from its peers.'),
    text: text('The evidence as one sentence.'),
    incident: count('Index into `incidents`.').optional(),
    requests: texts('The requests that it names.'),
    hosts: texts('The hosts and backends that it names.'),
    resources: texts('The server metrics that it names, each followed by its process, log or exporter.'),
  }),
);

export type Incident = Infer<typeof incidentSchema>;
export type Finding = Infer<typeof findingSchema>;
export type Ramp = Infer<typeof rampSchema>;
export type Knee = Infer<typeof kneeSchema>;
export type LoadLevel = Pick<Knee, 'load' | 'unit'>;
export type Resource = (typeof RESOURCES)[number];
export type ServerChange = Incident['servers'][number];
