// Schemas of the live state of the swarm and of the messages on the live WebSocket.

import * as z from 'zod';
import { count, flag, labels, ms, named, nullable, numeric, schemaOf, text, texts, wallMs } from '../../results/schemas/builders.ts';
import { dashboardViewSchema } from '../../results/schemas/dashboard.ts';
import { locationLatencySchema, thresholdResultSchema } from '../../results/schemas/metrics.ts';
import { noteFields } from '../../results/schemas/notes.ts';
import { summarySchema } from '../../results/schemas/summary.ts';
import { heatMapSchema, timelineReportSchema } from '../../results/schemas/timeline.ts';
import type { NodeLogTail } from '../../runtime/control-handler.ts';
import type { LiveTimeline, RunReport } from '../../runtime/statistics/collector.ts';
import { faultRowSchema } from './faults.ts';

export const nodeRowSchema = named(
  'NodeRow',
  'The current state of a node. Measurements are from its latest one-second window, and null before the first window.',
  z.strictObject({
    node: text('Node ID (libp2p peer ID).'),
    name: text('Display name.'),
    role: z.enum(['load', 'witness']).describe('witness: the node generates no load.'),
    state: z.enum(['candidate', 'live', 'lost', 'left']).describe('candidate: the node has not joined the run yet.'),
    isScout: flag('Set for a scout, which monitors a host under test and may inject faults there.').optional(),
    isCoordinator: flag('Whether the node is the current coordinator.'),
    isVoter: flag('Set if the node is in the committee that elects the coordinator.').optional(),
    labels: labels('Labels given with --label.'),
    cores: numeric('CPU cores available to the node.'),
    shards: count('Number of shards that the node owns.'),
    active: nullable(count('Active endpoints.')),
    started: nullable(count('Endpoint sessions started during the run.')),
    failed: nullable(count('Failed sessions among them.')),
    errors: nullable(count('Target errors during the run.')),
    cpuCores: nullable(numeric('CPU usage, in cores.')),
    memoryMb: nullable(numeric('Memory usage, in MB.')),
    loopDelayMs: nullable(ms('Event loop delay.')),
    latenessMs: nullable(ms('Delay in starting scheduled work.')),
    tainted: texts('Reasons why the latest window is tainted. Empty if it is not.'),
    windowLast: count('Number of the latest window.'),
    ageMs: nullable(ms('Age of the latest window.')),
  }),
);

export const shardMapSchema = named(
  'ShardMap',
  'Shard ownership. The lists are indexed by shard ID.',
  z.strictObject({
    owners: z.array(z.int().min(-1)).describe('Index into `nodes`, or -1 if the shard has no owner.'),
    epochs: z.array(z.int()).describe('Number of times that the shard was claimed.'),
    groups: z.array(z.int().min(-1)).describe('Index into `board.groups`, or -1 for a meeting shard.'),
    moved: z
      .array(
        z.strictObject({
          shard: count('Shard ID.'),
          from: z.int().min(-1).describe('The previous owner as an index into `nodes`, or -1 if unknown.'),
          agoMs: ms('Time since the move.'),
        }),
      )
      .describe('Shards that moved in the last minute.'),
  }),
);

export const eventRowSchema = named('EventRow', 'An event in the swarm.', z.strictObject(noteFields));

export const groupFactorSchema = named(
  'GroupFactor',
  'The scale factor of a group.',
  z.strictObject({
    group: text('Group name.'),
    factor: numeric('The latest factor applied to the planned load: 1 is as planned, 0 is paused.'),
    resumeFactor: numeric('The latest non-zero factor, which Resume restores.'),
  }),
);

export const liveStateSchema = named(
  'LiveState',
  'The current state of the swarm.',
  z.strictObject({
    atWallMs: wallMs('Time when the state was requested.'),
    runId: nullable(text('Run ID. Null if there is no run yet.')),
    scenario: text('Scenario name.'),
    sinceT0Ms: nullable(ms('Time since the load began. Null if it has not begun.')),
    coordinator: nullable(text('Display name of the coordinator. Null if there is none.')),
    term: count('Election term.'),
    board: dashboardViewSchema,
    nodes: z.array(nodeRowSchema),
    shards: shardMapSchema,
    thresholds: z.array(thresholdResultSchema),
    latencyByPlace: z.array(locationLatencySchema).describe('Latency by provider and by region, if the nodes differ in these labels.'),
    factor: numeric('Current scale factor of the whole load; 1 is as planned.'),
    factors: z.array(groupFactorSchema).describe('The scale factor of each group.'),
    faults: z.array(faultRowSchema).optional().describe('Faults in time order, pending ones last. Absent if there are none.'),
    isOneMachine: flag('Whether all nodes were started on one machine by one `quilt-swarm run`.'),
  }),
);

export const stateViewSchema = named(
  'StateView',
  'The current state of the swarm and its recent events.',
  z.strictObject({ ...liveStateSchema.shape, events: z.array(eventRowSchema).describe('The most recent events.') }),
);

export const runTimelineSchema = schemaOf<LiveTimeline>()(
  'RunBySecond',
  'The timeline of a run and its latency heat maps.',
  z.strictObject({ timeline: timelineReportSchema, heat: z.array(heatMapSchema) }),
);

export const runReportSchema = schemaOf<RunReport>()(
  'Report',
  'The report of a finished run.',
  z.strictObject({ summary: summarySchema, text: text('The summary as the terminal prints it.') }),
);

export const logTailSchema = schemaOf<NodeLogTail>()(
  'LogTail',
  'The most recent log lines of a node.',
  z.strictObject({
    node: text('Node ID.'),
    lines: texts('JSON objects with time, level and msg, oldest first. May contain untrusted text.'),
  }),
);

const timelineMessage = named(
  'TimelineMessage',
  'The first message has the whole timeline. Later ones have only new or changed points, which replace those with the same `atMs`.',
  z.strictObject({
    type: z.literal('timeline'),
    isWhole: flag('If true, discard all earlier points.'),
    timeline: timelineReportSchema,
    heat: z.array(heatMapSchema),
  }),
);

export const eventsMessageSchema = named(
  'EventsMessage',
  'The first message has all events, later ones only new events. All are sent again if older events arrive or T0 changes.',
  z.strictObject({ type: z.literal('events'), isWhole: flag('If true, discard all earlier events.'), events: z.array(eventRowSchema) }),
);

export const unreachableMessageSchema = named(
  'AwayMessage',
  'The swarm is unreachable, or there is none. The console retries unless the run has ended. Earlier messages describe the time of the last response.',
  z.strictObject({
    type: z.literal('away'),
    message: text('The reason.'),
    heardWallMs: nullable(wallMs('Time of the last response. Null if there was none.')),
    isOver: flag('Whether the run has ended, or was ending at the last response. No more data will follow.'),
    isForming: flag('Whether a run was started here and has not reported yet. Earlier messages belong to a previous run.'),
  }),
);

export const startedProcessViewSchema = named(
  'StartedView',
  'A process that this console started, or that another user started later in its folder. It shows progress and errors before the run can be watched.',
  z.strictObject({
    command: text('The command line.'),
    verb: z.enum(['run', 'launch']).describe('run: local nodes; launch: cloud instances.'),
    isRunning: flag('Whether the process is running.'),
    exitCode: z.int().nullable().describe('Null while the process runs, if a signal ended it, or if this console did not start it.'),
    said: texts('The last lines of its standard error, oldest first.'),
    run: nullable(text('Name of the run folder. Null if it does not exist yet.')),
    hasFailed: flag('Whether the process ended without a run. `said` has the reason.'),
    isOfOthers: flag("Set if another process started the run in this console's folder.").optional(),
    beside: z
      .strictObject({ run: text('Name of the run folder.'), isOwn: flag('Whether this console started the run.') })
      .optional()
      .describe('Another run in progress that is not being watched. POST /api/v1/watch switches to it.'),
  }),
);

const startedMessage = named(
  'StartedMessage',
  'Sent to operators whenever the state of the most recently started process changes.',
  z.strictObject({ type: z.literal('started'), started: startedProcessViewSchema }),
);

export const liveMessageSchema = named(
  'LiveMessage',
  'A message on the live WebSocket, as JSON text.',
  z.discriminatedUnion('type', [
    z.strictObject({ type: z.literal('state').describe('Sent once per second.'), state: liveStateSchema }),
    eventsMessageSchema,
    timelineMessage,
    unreachableMessageSchema,
    startedMessage,
    z.strictObject({
      type: z.literal('report').describe('Sent when the run has ended.'),
      summary: summarySchema,
      isOneMachine: flag('Whether all nodes were started on one machine by one `quilt-swarm run`.'),
    }),
  ]),
);
