// Faults and hosts in a summary and a timeline, as node/report/impact/types.ts declares them.

import { z } from 'zod';
import type { FaultsSummary, HostColumn, HostSummary, Impact, PlaySummary } from '../../../node/report/impact/types.ts';
import { metricUnit } from './figures.ts';
import { count, figure, flag, labels, maybe, ms, schemaOf, text, texts } from './parts.ts';

const host = text('the label `host` of its scout');
const service = text('a process, log or exporter; empty = the host itself');
const felt = { felt: texts('those that felt it'), spared: texts('those that had load and did not') };

const departure = {
  figure: text('what left its band'),
  unit: metricUnit,
  before: figure('its usual value before the fault'),
  worst: figure('its worst under it'),
  afterMs: ms('from when the fault was applied'),
  forMs: ms('how long it was outside'),
};

const impact = schemaOf<Impact>()(
  'Impact',
  'What a fault did.',
  z.strictObject({
    outcome: z.enum(['unfelt', 'recovered', 'not-recovered', 'unknown']).describe('unknown: too little load to say'),
    firstEffectMs: maybe(ms('from when it was applied; null = there was none')),
    damageMs: ms('from the first effect to the last'),
    recoveryMs: maybe(ms('from the healing; null = never, or unknown')),
    sessions: z
      .strictObject({
        up: count('when it was applied, or begun while it was on'),
        dropped: count('ended against their will'),
        attempts: count('to get in'),
        failedStarts: count('of these, failed'),
        reconnected: count('of the dropped, back'),
        reconnectMs: maybe(z.strictObject({ p50: ms('median'), p95: ms('p95'), max: ms('longest') }).describe('from a drop until back')),
      })
      .describe('calls and sessions'),
    errors: count('of the target, until the recovery'),
    damages: z
      .array(
        z.strictObject({
          ...departure,
          group: text('name of the endpoint group'),
          kind: z.enum(['sessions', 'errors', 'latency', 'throughput', 'media']).describe('what the figure is of'),
        }),
      )
      .describe('by their beginnings'),
    groups: z.strictObject(felt).describe('endpoint groups'),
    regions: z.strictObject(felt).describe('of load nodes'),
    meetings: z
      .strictObject({ ...felt, feltCount: count('with an error or a drop'), sparedCount: count('without') })
      .describe('the first of them, by index'),
    cascade: z.array(z.strictObject({ ...departure, host, service })).describe('hosts and services in the order in which they followed'),
    overlaps: texts('other faults that were on, or not got over, meanwhile'),
  }),
);

const playSummary = schemaOf<PlaySummary>()(
  'PlaySummary',
  'One time that a fault was due, and what came of it.',
  z.strictObject({
    name: text('of the fault'),
    type: text('its type'),
    text: text('what it breaks'),
    isByHand: flag('an operator ordered it'),
    round: maybe(count('of a search, from 1')),
    atMs: maybe(ms('applied, or else due, from T0; null = its time never came')),
    forMs: ms('until it was healed; as planned where it was not applied'),
    skipped: maybe(
      z
        .strictObject({ cause: z.enum(['unsteady', 'nobody']).describe('for programs'), why: text('for people') })
        .describe('why nobody was told to'),
    ),
    hosts: z
      .array(
        z.strictObject({
          name: text('of the node'),
          state: z.enum(['cued', 'applied', 'refused', 'healed', 'stuck', 'unconfirmed']).describe('the last that is known'),
          touched: texts('what was changed there'),
          why: text('of that state; may be empty'),
          commands: texts('that heal what is stuck, as root on that host'),
        }),
      )
      .describe('who was to carry it out'),
    settled: maybe(
      z
        .strictObject({ isSteady: flag('it was back'), atMs: ms('from T0'), why: text('what did not hold') })
        .describe('the steady state afterwards; null = none, or unknown'),
    ),
    impact: maybe(impact),
  }),
);

const round = z.strictObject({ round: count('from 1'), forMs: ms('its length'), hosts: count('that applied it') });

export const faultsSummary = schemaOf<FaultsSummary>()(
  'FaultsSummary',
  'The faults of a run, and their impact.',
  z.strictObject({
    method: text('how damage is told from noise'),
    stepMs: ms('times of effects are off by up to this and a second'),
    plays: z.array(playSummary),
    searches: z
      .array(
        z.strictObject({
          name: text('of the fault'),
          survived: maybe(round.describe('the worst round that the service came back from')),
          broke: maybe(round.describe('the first that it did not')),
        }),
      )
      .describe('what each search found'),
  }),
);

const hostFigure = {
  service,
  metric: text('its name'),
  unit: metricUnit,
  kind: z.enum(['level', 'counter']).describe('counters are told a second'),
};

export const hostSummary = schemaOf<HostSummary>()(
  'HostSummary',
  'A host that a scout watched, while there was load.',
  z.strictObject({
    host,
    labels: labels('of its scout'),
    isLost: flag('its scout was lost'),
    seconds: count('that its scout has told of'),
    figures: z
      .array(z.strictObject({ ...hostFigure, mean: figure('over the load'), max: figure('of its highest point') }))
      .describe('of several disks or interfaces the highest share, or else the sum'),
  }),
);

export const hostColumn = schemaOf<HostColumn>()(
  'HostColumn',
  'One figure of a host by the second.',
  z.strictObject({ ...hostFigure, host, values: z.array(z.number().nullable()).describe('null = not measured') }),
);
