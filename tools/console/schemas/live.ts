// The swarm now: its state once a second, the run by the second, and what the live socket says.

import { z } from 'zod';
import { count, flag, labels, ms, named, nullable, numeric, schemaOf, text, texts, wallMs } from '../../../node/report/schemas/builders.ts';
import { dashboardViewSchema } from '../../../node/report/schemas/dashboard.ts';
import { placeLatencySchema, thresholdResultSchema } from '../../../node/report/schemas/metrics.ts';
import { noteFields } from '../../../node/report/schemas/notes.ts';
import { summarySchema } from '../../../node/report/schemas/summary.ts';
import { heatMapSchema, timelineReportSchema } from '../../../node/report/schemas/timeline.ts';
import type { LiveTimeline, RunReport } from '../../../node/runtime/collector.ts';
import type { LogTail } from '../../../node/runtime/node-status.ts';
import { faultRow } from './faults.ts';

export const nodeRow = named(
  'NodeRow',
  'One node now. Figures are of its last window, a second of its statistics; null = no window yet.',
  z.strictObject({
    node: text('id (libp2p peer id)'),
    name: text('short, for people'),
    role: z.enum(['load', 'witness']).describe('witness: carries no load'),
    state: z.enum(['candidate', 'live', 'lost', 'left']).describe('candidate: not in the run yet'),
    isScout: flag('it watches a host under test, and may break things there; left out of others').optional(),
    isCoordinator: flag('it coordinates now'),
    isVoter: flag('it is in the committee that elects the coordinator; absent for other nodes').optional(),
    labels: labels('--label of the node'),
    cores: numeric('processor cores it may use'),
    shards: count('shards it owns'),
    active: nullable(count('active endpoints')),
    started: nullable(count('endpoints that it started, in the whole run')),
    failed: nullable(count('of these, failed')),
    errors: nullable(count('errors of the target, in the whole run')),
    cpuCores: nullable(numeric('cores in use')),
    memoryMb: nullable(numeric('memory in use, MB')),
    loopDelayMs: nullable(ms('delay of its event loop')),
    latenessMs: nullable(ms('how late it started what was due')),
    tainted: texts('why its last window is not to be trusted; empty = it is'),
    windowLast: count('number of its last window'),
    ageMs: nullable(ms('how old that window is')),
  }),
);

export const shardMap = named(
  'ShardMap',
  'Who owns what; each list by shard id.',
  z.strictObject({
    owners: z.array(z.int().min(-1)).describe('index into `nodes`; -1 = nobody'),
    epochs: z.array(z.int()).describe('how often the shard was claimed'),
    groups: z.array(z.int().min(-1)).describe('index into `board.groups`; -1 = meetings'),
    moved: z
      .array(
        z.strictObject({
          shard: count('its id'),
          from: z.int().min(-1).describe('whose it was, index into `nodes`; -1 = not known'),
          agoMs: ms('how long ago'),
        }),
      )
      .describe('what moved in the last minute'),
  }),
);

export const eventRow = named('EventRow', 'Something that happened in the swarm.', z.strictObject(noteFields));

export const groupFactor = named(
  'GroupFactor',
  'What the orders to one group have come to.',
  z.strictObject({
    group: text('its name'),
    factor: numeric('of the planned load, as it was ordered last; 1 = as planned, 0 = paused'),
    resumeFactor: numeric('the last one that was not 0: what Resume goes back to'),
  }),
);

export const liveState = named(
  'LiveState',
  'The swarm now.',
  z.strictObject({
    atWallMs: wallMs('when it was asked'),
    runId: nullable(text('null = no run yet')),
    scenario: text('its name'),
    sinceT0Ms: nullable(ms('since the load began; null = it has not')),
    coordinator: nullable(text('short name; null = none')),
    term: count('number of the election'),
    board: dashboardViewSchema,
    nodes: z.array(nodeRow),
    shards: shardMap,
    thresholds: z.array(thresholdResultSchema),
    latencyByPlace: z.array(placeLatencySchema).describe('by vendor and by region, where nodes differ in them'),
    factor: numeric('of the whole load now, 1 = as planned'),
    factors: z.array(groupFactor).describe('one for each group of the scenario'),
    faults: z.array(faultRow).optional().describe('by their times, those to come last; left out where there are none'),
    isOneMachine: flag('all nodes were started by one `quilt-swarm run`, on one machine'),
  }),
);

export const stateView = named(
  'StateView',
  'The swarm now, and what happened in it lately.',
  z.strictObject({ ...liveState.shape, events: z.array(eventRow).describe('the newest') }),
);

export const runBySecond = schemaOf<LiveTimeline>()(
  'RunBySecond',
  'The run by the second, and latencies as a picture.',
  z.strictObject({ timeline: timelineReportSchema, heat: z.array(heatMapSchema) }),
);

export const report = schemaOf<RunReport>()(
  'Report',
  'The report of a finished run.',
  z.strictObject({ summary: summarySchema, text: text('The summary as the terminal prints it.') }),
);

export const logTail = schemaOf<LogTail>()(
  'LogTail',
  'The last lines that a node logged.',
  z.strictObject({
    node: text('id'),
    lines: texts('JSON objects with time, level and msg, oldest first; hostile text is possible in any'),
  }),
);

const timelineMessage = named(
  'TimelineMessage',
  'Whole at first; then only points that are new or changed, to be put over those of the same `atMs`.',
  z.strictObject({
    type: z.literal('timeline'),
    isWhole: flag('forget the points known so far'),
    timeline: timelineReportSchema,
    heat: z.array(heatMapSchema),
  }),
);

export const eventsMessage = named(
  'EventsMessage',
  'What happened: all of it at first, then only what is new. All again where older notes or another T0 came to be known.',
  z.strictObject({ type: z.literal('events'), isWhole: flag('forget those known so far'), events: z.array(eventRow) }),
);

export const awayMessage = named(
  'AwayMessage',
  'The swarm does not answer, or there is none. Unless its run is over it is asked again; what was sent before stays true of the moment when it was last heard.',
  z.strictObject({
    type: z.literal('away'),
    message: text('why'),
    heardWallMs: nullable(wallMs('when it answered last; null = never')),
    isOver: flag('the run was ending when it was last heard, or is known to be over: nothing new will come'),
    isForming: flag('a run was started here and has told nothing yet: whatever was sent before is of an earlier one'),
  }),
);

export const startedView = named(
  'StartedView',
  'A process that this console started, or somebody else in its folder after it: what it does before its run can be watched, and whatever else it says to this console.',
  z.strictObject({
    command: text('as a person would type it'),
    verb: z.enum(['run', 'launch']).describe('on this computer, or on rented machines'),
    isRunning: flag('its process lives'),
    exitCode: z.int().nullable().describe('null while it runs, where a signal ended it, or where somebody else started it'),
    said: texts('the last lines on its standard error, oldest first'),
    run: nullable(text('name of its run folder; null = there is none yet')),
    hasFailed: flag('it ended without a run to look at: `said` has why'),
    isOfOthers: flag('somebody else started it, in the folder of this console').optional(),
    beside: z
      .strictObject({ run: text('name of its run folder'), isOwn: flag('this console started it') })
      .optional()
      .describe('a run that goes on too and is not the one that is watched; POST /api/v1/watch changes over'),
  }),
);

const startedMessage = named(
  'StartedMessage',
  'What was started last, whenever there is something new about it; for operators.',
  z.strictObject({ type: z.literal('started'), started: startedView }),
);

export const liveMessage = named(
  'LiveMessage',
  'A message of the live socket, as JSON text.',
  z.discriminatedUnion('type', [
    z.strictObject({ type: z.literal('state').describe('once a second'), state: liveState }),
    eventsMessage,
    timelineMessage,
    awayMessage,
    startedMessage,
    z.strictObject({
      type: z.literal('report').describe('the run is over, and this is its report'),
      summary: summarySchema,
      isOneMachine: flag('as in the state of a run that goes on'),
    }),
  ]),
);
