// What the console's page and its server say to each other (version 1): types, each read from the schema that describes
// and validates it (schemas/), so that page, server and /api/v1/openapi.json cannot differ. Times are milliseconds;
// `at` from T0 unless the name says wall. Everything that names, logs or scenarios can hold is hostile text, and is
// shown as text. Nothing is imported from schemas/ but types: the page must not carry the validator to browsers.

import type { Infer } from '../../node/report/schemas/builders.ts';
import type { HeatColumns } from '../../node/report/timeline-report.ts';
import type * as faults from './schemas/faults.ts';
import type * as folder from './schemas/folder.ts';
import type * as live from './schemas/live.ts';
import type * as machines from './schemas/machines.ts';
import type * as problems from './schemas/problems.ts';
import type * as session from './schemas/session.ts';

/** GET /api/v1/nodes/{node}/log */
export type { LogTail } from '../../node/runtime/node-status.ts';

/** Version 1 takes additions only: what is removed or means something else is version 2, below /api/v2. */
export const CONSOLE_PROTOCOL = 1;

/** GET /api/v1/session: who is looking, at what. */
export type SessionView = Infer<typeof session.sessionView>;

export type NodeRow = Infer<typeof live.nodeRow>;
/** Who owns what, by shard id. */
export type ShardMap = Infer<typeof live.shardMap>;
export type EventRow = Infer<typeof live.eventRow>;
export type FaultRow = Infer<typeof faults.faultRow>;
/** GET /api/v1/fault-types */
export type FaultTypeRow = Infer<typeof faults.faultTypeList>[number];
/** Once a second. */
export type LiveState = Infer<typeof live.liveState>;
/** Latency of one group over time as a picture: counts by column of `timeline.atMs` and by band. */
export type HeatMap = HeatColumns;
/** Orders to one group so far, in their result. */
export type GroupFactor = Infer<typeof live.groupFactor>;
/** GET /api/v1/status */
export type StateView = Infer<typeof live.stateView>;
/** A process that this console started. */
export type StartedView = Infer<typeof live.startedView>;
/** On the socket /api/v1/live. */
export type LiveMessage = Infer<typeof live.liveMessage>;
export type AwayMessage = Infer<typeof live.awayMessage>;
export type EventsMessage = Infer<typeof live.eventsMessage>;
/** GET /api/v1/timeline and GET /api/v1/runs/{id}/timeline */
export type RunBySecond = Infer<typeof live.runBySecond>;
/**
 * The run by the second: whole at first, then only points that are new or changed, to be put over those of the same
 * `atMs`.
 */
export type TimelineMessage = Extract<LiveMessage, { type: 'timeline' }>;

/** POST /api/v1/orders, with canSteer. The answer names the command that does the same. */
export type OrderRequest = Infer<typeof session.orderRequest>;
export type IsDone = Infer<typeof session.isDone>;
/** POST /api/v1/watch: which run, where two go on. */
export type WatchRequest = Infer<typeof session.watchRequest>;
/** Everything that was done or would be done: as a line for a terminal. */
export type Done = Infer<typeof session.done>;

export type ProblemView = Infer<typeof problems.problemView>;
/** Whatever is refused, with any status from 400 on. */
export type Refusal = Infer<typeof problems.refusal>;

/** GET /api/v1/scenarios */
export type ScenarioRow = Infer<typeof folder.scenarioRows>[number];
/** POST /api/v1/scenarios: a scenario for an address. */
export type NewRequest = Infer<typeof folder.newRequest>;
/** POST /api/v1/files */
export type FileRequest = Infer<typeof folder.fileRequest>;
export type AddedView = Infer<typeof folder.addedView>;
/** The load as a whole. */
export type TotalRequest = NonNullable<Infer<typeof folder.totalRequest>>;
/** POST /api/v1/plan */
export type PlanRequest = Infer<typeof folder.planRequest>;
/** Problems, or what would run. */
export type PlanView = Infer<typeof folder.planView>;
/** GET /api/v1/runs, newest first. */
export type RunRow = Infer<typeof folder.runRow>;
/** GET /api/v1/run: the run that was started last. */
export type StartedRun = Infer<typeof folder.startedRun>;
/** POST /api/v1/runs: starts `quilt-swarm run`, and the console watches it. */
export type StartRequest = Infer<typeof folder.startRequest>;
/** GET /api/v1/runs/{id}/again, for operators, since its words may hold secrets. */
export type AgainView = Infer<typeof folder.againView>;

/** GET /api/v1/clouds: where machines can be rented. */
export type CloudRow = Infer<typeof machines.cloudList>[number];
/** Machines of a launch, in the words of `launch`. */
export type MachinesRequest = Infer<typeof machines.machinesRequest>;
/** As `plan --on` reckons it. */
export type CostView = Infer<typeof machines.costView>;
export type VendorCost = CostView['vendors'][number];
export type MachinesPlan = Infer<typeof machines.machinesPlan>;

/** POST /api/v1/share: a link that only reads. */
export type ShareView = Infer<typeof session.shareView>;
