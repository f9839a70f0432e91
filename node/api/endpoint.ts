// The interface of an endpoint type. To add a type, add a file (or a folder with an index.ts) to node/endpoints that
// exports `endpointType: EndpointType`; the registry discovers it, and the compliance suite tests it automatically. An
// endpoint never throws because of the target's behavior. It reports target errors with `context.fail` and generator
// errors with `context.reportGeneratorError`.

import type { ZodType } from 'zod';
import type { ByteSource } from '../base/byte-source.ts';
import type { Clock } from '../base/clock.ts';
import type { ReportError } from '../base/error-fields.ts';
import type { Problem, Result } from '../base/errors.ts';
import type { Redactor, SecretKeeper } from '../base/redactor.ts';
import type { Rng } from '../base/rng.ts';
import type { SessionHistory } from '../base/trace/session-history.ts';
import type { Trace } from '../base/trace/trace.ts';
import type { LivePlan } from '../plan/live-plan.ts';
import type { RunSettings } from '../plan/run-settings.ts';
import type { ClientFaultKind, ExpectedUse, HeldConnections, Pacing } from '../plan/scenario-types.ts';
import type { Traffic, TrafficContext } from '../plan/traffic.ts';
import type { AttemptReporter } from '../stats/attempt-rows.ts';
import type { Expectation, ExpectationOptions, StreamPolicy } from '../stats/delivery-account.ts';
import type { ScoredMedia } from '../stats/session-rows.ts';
import type { MetricDeclaration, Recorder, Series, Tags } from '../stats/stats-types.ts';
import type { MetricSelector, Threshold } from '../stats/threshold-syntax.ts';
import type { ImpairedLink } from './impaired-link.ts';
import type { MachineNeeds } from './machine-needs.ts';
import type { DerivedFiles } from './user-code.ts';

/** Read-only access to the machine for validation. Paths are relative to the scenario. */
export interface ValidationEnvironment {
  fileExists(path: string): boolean;
  commandExists(name: string): boolean;
  /** Returns the contents of a file, or the reason why it cannot be read. */
  read(path: string): Result<Uint8Array>;
  /** Like `read`, for a file that need not be in memory at once. */
  open?(path: string): Result<ByteSource>;
  /** The group attends meetings that have `verify`. */
  readonly isInVerifiedMeeting?: boolean;
}

/** The options that become arguments of an external program. */
export interface CommandLine {
  /** `path` is relative to `behavior`. */
  readonly args: readonly { readonly path: readonly PropertyKey[]; readonly text: string }[];
  /** How to pass a secret instead. */
  readonly hint: string;
}

/** A test whose load an external program schedules. Each node runs one shard of it, called a segment. */
export interface OwnTest {
  /** The highest number of concurrent users. The plan has an endpoint for each of them, from the start. */
  readonly users: number;
  readonly durationMs: number;
  readonly gracefulStopMs: number;
  /** They apply to this group, in addition to those of the scenario. */
  readonly thresholds: readonly Threshold[];
}

/** The iterations that a behavior asks for. The worker counts them, so that a shard that moves continues where it stopped. */
export interface IterationPlan {
  readonly perSession?: number | undefined;
  /** The number that all endpoints of the group share. */
  readonly total?: number | undefined;
  /** The shortest possible time between two iterations of a session. It limits how many a crash can repeat. */
  readonly intervalMsMin?: number | undefined;
}

export interface EndpointType<Options = unknown> {
  /** The value of `type:` in a scenario. */
  readonly type: string;
  readonly summary: string;
  /** Schema of the group's `behavior:`. It must be a strict object, so that unknown keys are errors. */
  readonly options: ZodType<Options>;
  /**
   * Completes the options with what the user's files declare, such as a script's metrics. All other members get its result,
   * which is part of the plan hash and must therefore be the same on every machine.
   */
  readonly resolve?: (options: Options, environment: ValidationEnvironment & DerivedFiles) => Result<Options>;
  /** Lets validation warn of a secret on a command line. */
  readonly commandLine?: (options: Options) => CommandLine;
  /** The programs and the user's code that its nodes run, so that a launch can warn of what they would lack. */
  readonly needs?: (options: Options, environment: ValidationEnvironment) => MachineNeeds;
  /** Validation beyond the schema, such as a missing program. The `key` of a problem is relative to `behavior`. */
  readonly check?: (options: Options, environment: ValidationEnvironment) => Problem[];
  /**
   * Warnings of `validate` about options that are valid but probably unintended. `rawOptions` is the behavior before
   * defaults are applied.
   */
  readonly warnings?: (options: Options, rawOptions: unknown, environment: ValidationEnvironment) => Problem[];
  /**
   * Returns the host:port pairs or URLs that this behavior sends load to, for the manifest's target allowlist (P7).
   * Templates such as ${meeting.x} are returned unexpanded.
   */
  readonly targets: (options: Options) => readonly string[];
  readonly metrics: readonly MetricDeclaration[];
  /** Additional metrics that depend on the options, such as those that an `exec` program declares. */
  readonly metricsOf?: (options: Options) => readonly MetricDeclaration[];
  /**
   * All values that each metric tag can have with these options, such as the request names. A threshold on any other
   * value could never be evaluated.
   */
  readonly tagValues?: (options: Options) => Readonly<Record<string, readonly string[]>>;
  /**
   * Template names in addition to those of EndpointContext.values, such as 'message.id'. The 'captured.NAME' entries of
   * a `captures:` map need not be listed.
   */
  readonly names?: readonly string[];
  /** The client faults that the endpoints support. Default: none. */
  readonly clientFaults?: readonly ClientFaultKind[];
  /**
   * The wait for a response that is known to cost an endpoint nothing. An impairment whose delay stays below it excuses no
   * failure. Default: 0, because media and scripts have deadlines of their own.
   */
  readonly harmlessWaitMs?: (options: Options) => number;
  /** The pauses between an endpoint's requests, which the results state as part of the load. */
  readonly pacing?: (options: Options) => Pacing;
  /** Returns the key of an option that only a client can have, because it needs a script or a plug-in. */
  clientOnlyKey?(options: Options): string | undefined;
  /** True if its endpoints call `context.iterations.next`. Otherwise a session is one iteration. */
  readonly iterates?: boolean;
  /** Requires that the endpoints also call `context.iterations.end`. */
  readonly iterationPlan?: (options: Options) => IterationPlan;
  /** True if the type passes the setting `traceContext` to its clients. */
  readonly sendsTraceContext?: boolean;
  /** True if a session may be a task that ends by itself. A handover then gives it time to do so. */
  readonly mayEndItself?: boolean;
  /** Measured CPU use of one active endpoint, in millicores. Fractions are allowed. */
  readonly costMillicores: (options: Options) => number;
  /**
   * Returns the time limit of an arrival whose group has no `stay`, or undefined if the session does not end by itself.
   * It is part of the plan hash.
   */
  readonly arrivalStayMs?: (options: Options) => number | undefined;
  /** Refines the estimate for TLS, and for arrivals that finish early. `isArrival` is true in the open model. */
  readonly expectedUse?: (options: Options, isArrival: boolean) => ExpectedUse | undefined;
  /** Estimates the bandwidth of one active endpoint. If omitted, the plan assumes a default, and states that the cost is unknown. */
  readonly traffic?: (options: Options, context: TrafficContext) => Traffic;
  /**
   * Connections that one active endpoint keeps open for its whole session. A worker has a connection limit, so nodes
   * start more workers as needed. Omit it if the type holds only a few connections at a time.
   */
  readonly connections?: (options: Options) => HeldConnections;
  /**
   * Adapts the options for `run --once`, where an endpoint without a natural end stays for `stayMs`. If omitted, the
   * endpoint runs with its options unchanged and is asked to leave after that time.
   */
  readonly once?: (options: Options, stayMs: number) => OncePlan<Options>;
  /** For a type that brings its own load. Its groups have no `load:`, and cannot be scaled. */
  readonly ownTest?: (options: Options) => OwnTest;
  /** Returns whether the group's factory has a `setup` or a `teardown`. Neither is called otherwise. */
  readonly hasSetupOrTeardown?: (options: Options) => boolean;
  /**
   * Called before the run, once per worker and group (and per part of its `impairment`), to create shared state:
   * agents, pools, compiled templates.
   */
  readonly prepare: (group: GroupContext<Options>) => Promise<EndpointFactory>;
}

/** Describes how `run --once` runs one endpoint of a group. */
export interface OncePlan<Options> {
  /** The options for a single pass, without repetition, reconnection or long waits. */
  readonly options: Options;
  /** True if the endpoint finishes without being asked to leave, as a journey or a call does. */
  readonly endsItself?: boolean;
  /**
   * Set if other endpoints may depend on this one (a callee, a publisher, a listener): it starts first and leaves last. The
   * others wait at most this long for it to join. Keep it below the join timeout, in case the endpoint needs them to join.
   */
  readonly headStartMs?: number | undefined;
  /** The endpoint would keep trying to join after an error, so it is asked to leave at the first one. */
  readonly retriesJoin?: boolean;
  /** Explains the failure of an endpoint that neither joined nor reported an error. */
  readonly notJoined?: string;
  /** The endpoint fails with `problem` unless this trend has a sample, or this rate has a true one. */
  readonly requires?: { readonly metric: string; readonly problem: string } | undefined;
}

export interface TargetAllowlist {
  (url: string): void;
  /**
   * Patterns that match the lowercase host:port of allowed targets, for an external program that must enforce the
   * allowlist itself. If omitted, the program must allow nothing.
   */
  readonly patterns?: readonly RegExp[];
}

/** Begins the name of a file or folder with secrets that an endpoint type creates below `scenarioFolder`. The node deletes it at the end. */
export const PRIVATE_FILE_PREFIX = '.quilt-private-';

export interface GroupContext<Options> {
  readonly group: string;
  readonly options: Options;
  readonly recorder: Recorder;
  /** Tags and errors are redacted when they are recorded. Use this for anything else that is kept, such as a program's log. */
  readonly redactor?: Redactor | undefined;
  readonly clock: Clock;
  /**
   * Unix time in milliseconds, for values that a target compares with its own clock, such as a token's expiry. Never
   * use it for measurements.
   */
  readonly wallNowMs: () => number;
  /** Throws for any host that the manifest does not list. Call it before every connection. */
  readonly admitTarget: TargetAllowlist;
  /** Reports problems of the generator itself (P8), which are recorded in the current window. */
  readonly health: GeneratorHealthReporter;
  /** The same on all nodes of a run. Undefined outside a swarm, as in `run --once`. */
  readonly runId?: string | undefined;
  /** Returns the number of endpoint indexes that the plan gives the group on all nodes. It is slow, so call it once. */
  readonly countEndpoints?: () => number;
  /** The sessions of all groups on all nodes. Undefined outside a swarm. */
  readonly plan?: LivePlan | undefined;
  /**
   * Returns the result of the group's `setup`, parsed once per worker. It is known before the first `create` and before
   * `teardown`, but not during `prepare`. Undefined if there is no result.
   */
  readonly setupData?: () => unknown;
  /** What the run's thresholds select, as written. A type that limits its tag values must keep these. */
  readonly selectors?: readonly MetricSelector[] | undefined;
  /** Folder for files of this run (logs of external programs). */
  readonly workFolder: string;
  /** Folder that relative paths in the scenario are relative to. */
  readonly scenarioFolder: string;
  /** Adds a line to the node's log. The caller limits the rate. */
  readonly log?: ((text: string) => void) | undefined;
  /** Present only in `run --once`. Pass it to the shared clients, or report your own exchanges to it. */
  readonly trace?: Trace | undefined;
  /** The settings of the run. Those that concern connections take effect through `connectionSettingsOf`. */
  readonly settings?: RunSettings | undefined;
  readonly isInVerifiedMeeting?: boolean;
}

export interface EndpointFactory {
  readonly create: (context: EndpointContext) => Endpoint;
  /**
   * Runs once in the swarm, before meetings are provisioned, on a factory that is prepared for this call and whose
   * measurements are discarded. Resolves to JSON data for `GroupContext.setupData`. Only a rejection fails the run, with
   * the error's message. `context.signal` aborts at the time limit, or if the run ends first.
   */
  readonly setup?: (context: EndpointContext) => Promise<unknown>;
  /** Runs like `setup`, after the meetings' teardown and possibly on another node. It is skipped if `setup` did not succeed. */
  readonly teardown?: (context: EndpointContext) => Promise<void>;
  /** With `ownTest`: prepares a segment of this worker. The load starts when all have resolved, and a rejection fails the run. */
  readonly prepareSegment?: (partition: EndpointPartition) => Promise<void>;
  /** With `ownTest`: returns the number of active users, which is reported instead of the number of endpoints. */
  readonly activeUsers?: () => number;
  /** Updates the recorder with values that are counted elsewhere, such as socket bytes. Called before every delta. */
  readonly flush?: () => void;
  /**
   * Returns series for this delta only, after `flush`. Use it for series whose cardinality is too high for the
   * recorder, such as publisher-subscriber pairs.
   */
  readonly takeSeries?: () => readonly Series[];
  /**
   * Offers an exception that nothing caught. Returns true if it comes from the user's code of this group, in which case
   * the factory has counted it with `report`. An exception that no group claims violates the contract.
   */
  readonly claimError?: (error: unknown, report: EndpointContext['reportGeneratorError']) => boolean;
  /** Releases the resources that `prepare` created. */
  readonly close: () => Promise<void>;
}

/** `leave`: the planned end of the session. `drain`: the run is ending. `now`: stop immediately, without a graceful close. */
export type LeaveReason = 'leave' | 'drain' | 'now';

/** `up`: established. `over`: ended as intended. `lost`: a drop if it was up, otherwise a failed attempt. */
export type SessionEvent = 'up' | 'over' | 'lost';

/** One session of a virtual user. */
export interface Endpoint {
  /**
   * Runs the whole session: connects, performs the behavior until it ends or `context.signal` aborts, and then closes
   * gracefully. Must resolve within the group's graceful stop time after the abort. A rejection violates this contract
   * and counts as a generator error.
   */
  readonly run: () => Promise<void>;
  /**
   * Called when `context.signal` aborts. High-density types use this instead of the signal, which is created lazily and
   * needs as much memory as the rest of a session.
   */
  readonly leave?: () => void;
  /**
   * Injects the fault `cut`: the endpoint drops its connections immediately, without a graceful close, and recovers as
   * after any connection loss. The type must list `cut` in its `clientFaults`.
   */
  readonly cut?: () => void;
}

export interface EndpointPartition {
  readonly stripe: number;
  readonly stripes: number;
  /** Maximum number of concurrent endpoints planned for the stripe. */
  readonly endpointsMax: number;
  /** The stripe starts in the middle of the run, because its node left or was lost, or its worker was replaced. */
  readonly isResumed?: boolean;
}

export interface SessionIterations {
  /**
   * Starts an iteration, and puts its data row into `context.values`. `total` is the number of iterations that the group
   * shares, if it has one. Returns false if none of those is left, or if the unique rows have run out, which is reported.
   */
  next(total?: number): boolean;
  /** Ends the iteration. Omit the call if it was cut off because the endpoint had to leave. */
  end?(): void;
  /** Gives up at most `count` iterations that are overdue, and returns how many there were. */
  drop?(count: number): number;
  /** The iterations that the session can still start. It excludes those that it started before its shard moved. */
  readonly left?: number;
  /** For an endpoint that was asked to leave: whether the plan meant its current iteration to finish first. */
  readonly mustFinish?: boolean;
  /** The iteration's number, which is unique in the group on all nodes. */
  readonly number: number;
  /** The number of earlier iterations of this session. */
  readonly count: number;
  /** Random numbers that depend only on the seed, the group and the iteration's number. */
  readonly rng: Rng;
}

/** What all TCP connections of one user have in common. */
export interface UserNetwork {
  /** The user's impaired link, if its HTTP and WebSocket connections must use it. Undefined for calls, whose signaling is spared. */
  readonly tcpLink?: ImpairedLink | undefined;
  /** The address that the user has for each host name. It keeps one until that fails or leaves the name's record. */
  readonly serverAddresses?: Record<string, string> | undefined;
}

export interface EndpointContext extends UserNetwork, AttemptReporter, SecretKeeper, SessionHistory {
  readonly endpointIndex: number;
  readonly sessionIndex: number;
  /**
   * Template values as a flat map from name to text: variables (vars.X or X), meeting.X, data.X (a unique row),
   * endpoint.index, endpoint.id and group.name.
   */
  readonly values: Readonly<Record<string, string>>;
  readonly rng: Rng;
  readonly iterations: SessionIterations;
  /**
   * A group's endpoints are partitioned into stripes (endpointIndex modulo `stripes`), and each stripe runs in one
   * process of the swarm at a time. Resources that must not be used twice can be partitioned in the same way.
   */
  readonly partition: EndpointPartition;
  /**
   * Scheduled start of this session, in clock time. The latency of the first action is measured from it, which avoids
   * coordinated omission. If the session started within the granularity of timers, this is its actual start.
   */
  readonly dueMs: number;
  /** Scheduled end of this session, in clock time. The signal aborts no later than this, unless an operator changes it. */
  readonly stopAtMs: number;
  /**
   * Start of the run (T0) in clock time. T0 is the same instant on all nodes, so timestamps that are compared across
   * machines are relative to it.
   */
  readonly runStartMs: number;
  /** Time within which run() must resolve after the signal aborts. With the reason 'now', it must resolve immediately. */
  readonly graceMs: number;
  /** Aborts at the scheduled end or when the run drains. `signal.reason` is a LeaveReason. */
  readonly signal: AbortSignal;
  /** The abort reason, available without creating the signal. Null until the endpoint is asked to leave. */
  readonly leaving: LeaveReason | null;
  /** The endpoint's impaired link, used by the packet engine's streams and by WebRTC links. Undefined if its traffic is never impaired. */
  readonly impairedLink?: ImpairedLink;
  /** Tags of the group. The recorder already adds them to every sample. */
  readonly tags: Tags;
  /** Counts an error of the target. The report's diagnosis comes from the cause and the fields, never from the example. */
  readonly fail: ReportError;
  /** Counts an error of the generator. */
  readonly reportGeneratorError: (cause: string, example: string) => void;
  /** Reports that the endpoint has joined or connected. Feeds ep_join_duration and the active and joined counts. */
  readonly joined: () => void;
  /** The same, with the clock time at which the endpoint would have joined without the generator's delays. A later `joined` has no effect. */
  readonly joinedAt?: (atMs: number) => void;
  /** Reports that the target disconnected the endpoint early. It then counts as having failed to join. */
  readonly disconnected: () => void;
  /**
   * Declares that the endpoint expects something from the target from now on, such as responses or incoming audio. All
   * time that it does not report as delivered counts against the run. `stream` becomes a tag, so it must be one of a few
   * fixed names.
   */
  expect(stream: string, options?: ExpectationOptions): Expectation;
  /**
   * Returns what the group's `streams` declares about a stream. The delivery account applies that itself, so an endpoint
   * asks only before it reports a silence or an end as an error.
   */
  streamPolicy?(stream: string): StreamPolicy | undefined;
  /** For types that hold a call or session. The drops, failed attempts and recoveries during a fault are counted from these events. */
  session?(event: SessionEvent): void;
  /** For types with media: reports the MOS or video score of the stream interval that just ended. Meetings are ranked by these scores. */
  reportScore?(media: ScoredMedia, score: number): void;
}

export interface GeneratorHealthReporter {
  /** Reports load that the generator starts late, although it has not waited for a timer. */
  readonly lateness?: (lateMs: number) => void;
  /**
   * Reports that the generator, not the target, affected the measurements of this second. `reason` is one of a few
   * short phrases, such as 'media sent late'.
   */
  readonly taint: (reason: string) => void;
  /** Reports packets that were dropped at one of the generator's own sockets. */
  readonly socketDrops: (count: number) => void;
}
