// Types of the console API, version 1. They are inferred from the schemas in schemas/, so the page, the server and the
// OpenAPI document cannot diverge. Times are in milliseconds, relative to T0 unless the name contains "Wall". Names,
// logs and scenarios are untrusted and must be rendered as text. All imports are type-only, to keep zod out of the
// browser bundle.

import type { HeatColumns } from '../results/measure/sections/timeline-report.ts';
import type { Infer } from '../results/schemas/builders.ts';
import type * as faults from './schemas/faults.ts';
import type * as folder from './schemas/folder.ts';
import type * as machines from './schemas/instances.ts';
import type * as live from './schemas/live.ts';
import type * as problems from './schemas/problems.ts';
import type * as session from './schemas/session.ts';

/** GET /api/v1/nodes/{node}/log */
export type { NodeLogTail } from '../runtime/control-handler.ts';

/** Version 1 allows only additions. Removals and changes of meaning require version 2, under /api/v2. */
export const CONSOLE_PROTOCOL = 1;

/** GET /api/v1/session */
export type SessionView = Infer<typeof session.sessionViewSchema>;

export type NodeRow = Infer<typeof live.nodeRowSchema>;
/** Shard ownership, indexed by shard ID. */
export type ShardMap = Infer<typeof live.shardMapSchema>;
export type EventRow = Infer<typeof live.eventRowSchema>;
export type FaultRow = Infer<typeof faults.faultRowSchema>;
/** GET /api/v1/fault-types */
export type FaultTypeRow = Infer<typeof faults.faultTypeListSchema>[number];
/** Sent once per second. */
export type LiveState = Infer<typeof live.liveStateSchema>;
/** Latency sample counts of a group, by timeline point and bucket. */
export type HeatMap = HeatColumns;
/** The current scale factor of a group. */
export type GroupFactor = Infer<typeof live.groupFactorSchema>;
/** GET /api/v1/status */
export type StateView = Infer<typeof live.stateViewSchema>;
/** A process that this console started. */
export type StartedProcessView = Infer<typeof live.startedProcessViewSchema>;
/** A message on the WebSocket /api/v1/live. */
export type LiveMessage = Infer<typeof live.liveMessageSchema>;
export type UnreachableMessage = Infer<typeof live.unreachableMessageSchema>;
export type EventsMessage = Infer<typeof live.eventsMessageSchema>;
/** GET /api/v1/timeline and GET /api/v1/runs/{id}/timeline */
export type RunTimeline = Infer<typeof live.runTimelineSchema>;
/** The first message has the whole timeline. Later ones have only new or changed points, which replace those with the same `atMs`. */
export type TimelineMessage = Extract<LiveMessage, { type: 'timeline' }>;

/** POST /api/v1/orders. Requires `canSteer`. */
export type CommandRequest = Infer<typeof session.commandRequestSchema>;
export type OkResponse = Infer<typeof session.okResponseSchema>;
/** POST /api/v1/watch: selects one of two concurrent runs. */
export type WatchRequest = Infer<typeof session.watchRequestSchema>;
/** The response to an action, with the equivalent command line. */
export type ActionResponse = Infer<typeof session.actionResponseSchema>;

export type ProblemView = Infer<typeof problems.problemViewSchema>;
/** The body of every response with status 400 or higher. */
export type ApiErrorResponse = Infer<typeof problems.apiErrorSchema>;

/** GET /api/v1/scenarios */
export type ScenarioRow = Infer<typeof folder.scenarioRowsSchema>[number];
/** POST /api/v1/scenarios: creates a scenario for a URL. */
export type NewScenarioRequest = Infer<typeof folder.newScenarioRequestSchema>;
/** POST /api/v1/files */
export type FileRequest = Infer<typeof folder.fileRequestSchema>;
export type AddedFilesView = Infer<typeof folder.addedFilesViewSchema>;
/** Overrides of the total load. */
export type TotalLoadRequest = NonNullable<Infer<typeof folder.totalLoadRequestSchema>>;
/** POST /api/v1/plan */
export type PlanRequest = Infer<typeof folder.planRequestSchema>;
/** The plan of a scenario, or its problems. */
export type PlanView = Infer<typeof folder.planViewSchema>;
/** GET /api/v1/runs, newest first. */
export type RunRow = Infer<typeof folder.runRowSchema>;
/** GET /api/v1/run: the run that was started last. */
export type StartedRun = Infer<typeof folder.startedRunSchema>;
/** POST /api/v1/runs: starts a run, which the console then watches. */
export type StartRequest = Infer<typeof folder.startRequestSchema>;
/** GET /api/v1/runs/{id}/again. Restricted to operators, because the arguments may contain secrets. */
export type RerunView = Infer<typeof folder.rerunViewSchema>;

/** GET /api/v1/clouds */
export type CloudRow = Infer<typeof machines.cloudListSchema>[number];
/** The instances to launch, in the syntax of `launch`. */
export type InstancesRequest = Infer<typeof machines.instancesRequestSchema>;
/** The cost estimate, as computed by `plan --on`. */
export type CostView = Infer<typeof machines.costViewSchema>;
export type ProviderCost = CostView['vendors'][number];
export type InstancesPlan = Infer<typeof machines.instancesPlanSchema>;

/** POST /api/v1/share: a read-only link. */
export type ShareRequest = Infer<typeof session.shareRequestSchema>;
export type ShareView = Infer<typeof session.shareViewSchema>;
