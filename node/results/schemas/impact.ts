// Schemas of the fault injections and of the hosts monitored by scouts, as they appear in the summary and the timeline.

import * as z from 'zod';
import { HIT_UNITS } from '../../core/fault-injection.ts';
import { count, flag, labels, ms, named, nullable, numeric, rows, text, texts } from './builders.ts';
import { metricUnitSchema } from './metrics.ts';

const host = text('The `host` label of the scout.');
const service = text('A process, log or exporter. Empty for the host itself.');
const affectedFields = { felt: texts('Affected by the fault.'), spared: texts('Had load at the time, but unaffected.') };

const deviationFields = {
  figure: text('The statistic that left its normal range, such as "http_req_duration p95" or "errors/s".'),
  unit: metricUnitSchema,
  before: numeric('Typical value before the fault or incident.'),
  worst: numeric('Worst value during it.'),
  afterMs: ms('Time from its start to that of the deviation. It is negative for a restart before an incident.'),
  forMs: ms('Duration of the deviation.'),
};

export const damagesSchema = rows('Deviations that endpoints measured, ordered by start time.', {
  ...deviationFields,
  group: text('Group name.'),
  request: text('Present if the statistic is that of one request.').optional(),
  kind: z.enum(['sessions', 'errors', 'latency', 'throughput', 'media', 'delivery']).describe('Category of the statistic.'),
});

export const serverChangeFields = { ...deviationFields, host, service };

const impactSchema = named(
  'Impact',
  'The measured effect of a fault. Null if the fault was not applied.',
  z.strictObject({
    outcome: z
      .enum(['unfelt', 'recovered', 'not-recovered', 'unknown'])
      .describe('unfelt: no effect was measured; unknown: there was too little load before or during the fault.'),
    firstEffectMs: nullable(ms('Time from the injection to the first effect. Null if there was no effect.')),
    damageMs: ms('Time from the first effect to the last.'),
    recoveryMs: nullable(ms('Time from healing to recovery, or 0 if it recovered earlier. Null if it never recovered or is unknown.')),
    sessions: z
      .strictObject({
        up: count('Sessions that were established at the injection or began during the fault.'),
        dropped: count('Sessions that ended unexpectedly.'),
        attempts: count('Attempts to establish a session.'),
        failedStarts: count('Failed attempts.'),
        reconnected: count('Dropped sessions that reconnected.'),
        reconnectMs: nullable(
          z.strictObject({ p50: ms('Median.'), p95: ms('95th percentile.'), max: ms('Maximum.') }).describe('Time to reconnect.'),
        ),
      })
      .describe('Effect on calls and sessions.'),
    errors: count('Target errors until the recovery.'),
    damages: damagesSchema,
    groups: z.strictObject(affectedFields).describe('Endpoint groups.'),
    regions: z.strictObject(affectedFields).describe('Regions of the load nodes.'),
    meetings: z
      .strictObject({
        ...affectedFields,
        feltCount: count('Meetings in which a participant had an error or was dropped.'),
        sparedCount: count('Unaffected meetings.'),
      })
      .describe('Meetings, identified by `meeting.index`. The lists hold only the first ones.'),
    cascade: rows(
      'The targets of the fault (figure "fault"), and then the deviations of hosts and services by start time.',
      serverChangeFields,
    ),
    overlaps: texts('Other faults that were active, or not yet recovered from, at the time. Effects count toward each of them.'),
  }),
);

const hitsSchema = z.strictObject({
  unit: nullable(z.enum(HIT_UNITS).describe('What was counted. Null if the fault type cannot count its effect.')),
  count: nullable(numeric('How many were affected. Null if that is unknown.')),
});

const injectionSummarySchema = named(
  'PlaySummary',
  'One injection of a fault and its outcome.',
  z.strictObject({
    name: text('Fault name.'),
    type: text('Fault type.'),
    text: text('Description of the fault.'),
    isByHand: flag('Whether an operator injected the fault manually.'),
    round: nullable(count('Round of a search, starting at 1. Null outside a search.')),
    atMs: nullable(ms('Time when the fault was applied, or otherwise due, relative to T0. Null if it never became due.')),
    forMs: ms('Time until the last host had healed, or the planned duration if the fault was not applied.'),
    isLengthUnknown: flag(
      'Set if a host did not confirm healing. `forMs` then counts the fault as active until the end of the load.',
    ).optional(),
    skipped: nullable(
      z
        .strictObject({
          cause: z
            .enum(['unsteady', 'nobody', 'no-overlap'])
            .describe(
              'unsteady: the steady state did not hold; nobody: no node matched; no-overlap: the `during` fault was not in effect.',
            ),
          why: text('Human-readable reason.'),
        })
        .describe('The reason why the injection was skipped. Null if it was not.'),
    ),
    hits: hitsSchema.optional().describe('What the fault affected on all hosts together. Absent if no host reported it.'),
    miss: z
      .strictObject({
        cause: z.enum(['no-hits', 'removed']).describe('no-hits: it affected nothing on any host; removed: something else ended it early.'),
        why: text('Human-readable reason, with what to check.'),
      })
      .optional()
      .describe('The reason why the fault counts as not applied although hosts injected it. Absent otherwise.'),
    hosts: rows('The nodes selected to apply the fault.', {
      name: text('Node name.'),
      state: z.enum(['cued', 'applied', 'refused', 'healed', 'stuck', 'unconfirmed']).describe('Last known state.'),
      touched: texts('Resources that the fault changed on the host.'),
      hits: hitsSchema.optional().describe('What the fault affected on the host. Absent if the host did not report it.'),
      killed: text('The processes that got a SIGKILL that the fault did not ask for. Absent if there were none.').optional(),
      why: text('Reason for the state. May be empty.'),
      commands: texts('Commands to run on the host if the fault is stuck there, or if its scout did not confirm healing.'),
    }),
    settled: nullable(
      z
        .strictObject({
          isSteady: flag('Whether the steady state was restored.'),
          atMs: ms('Time relative to T0.'),
          why: text('The condition that did not hold.'),
        })
        .describe('The steady state check after the fault. Null if no steady state is defined or the run ended first.'),
    ),
    impact: nullable(impactSchema),
  }),
);

const searchRoundSchema = z.strictObject({
  round: count('Round number, starting at 1.'),
  forMs: ms('Duration of the fault.'),
  hosts: count('Number of hosts that applied the fault.'),
});

export const faultsSummarySchema = named(
  'FaultsSummary',
  'The faults of a run and their impact. Absent in runs without faults.',
  z.strictObject({
    method: text('Explains how effects are distinguished from noise.'),
    stepMs: ms('Timeline resolution. Times of effects are accurate to this value plus one second.'),
    plays: z.array(injectionSummarySchema),
    searches: rows('The result of each search.', {
      name: text('Fault name.'),
      survived: nullable(searchRoundSchema.describe('The most severe round that the service recovered from, if any.')),
      broke: nullable(searchRoundSchema.describe('The first round that the service did not recover from, if any.')),
    }),
  }),
);

const hostMetricFields = {
  service,
  metric: text('Metric name.'),
  unit: metricUnitSchema,
  kind: z.enum(['level', 'counter']).describe('Counters are reported as rates per second.'),
};

export const hostSummarySchema = named(
  'HostSummary',
  'Statistics of a host monitored by a scout, for the duration of the load.',
  z.strictObject({
    host,
    labels: labels('Labels of the scout.'),
    isLost: flag('Whether the scout was lost.'),
    seconds: count('Seconds of data that the scout reported.'),
    figures: rows('Host metrics. Several disks or interfaces are combined: the maximum for ratios, otherwise the sum.', {
      ...hostMetricFields,
      mean: numeric('Mean during the load.'),
      max: numeric('Highest timeline point.'),
    }),
  }),
);

export const hostColumnSchema = named(
  'HostColumn',
  'The time series of a host metric.',
  z.strictObject({
    ...hostMetricFields,
    host,
    values: z.array(z.number().nullable()).describe('One value per timeline point; null if not measured.'),
  }),
);
