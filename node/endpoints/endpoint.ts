// The contract of an endpoint type (level 1). A new endpoint type is one new file (or folder with index.ts) in this
// folder that exports `endpointType: EndpointType`. The registry finds it by scanning the folder; the compliance suite
// then tests it because it exists. An endpoint never throws for what the target does: failures of the target are data
// (ctx.fail), failures of the generator are ctx.broken.

import type { ZodType } from 'zod';
import type { Clock } from '../base/clock.ts';
import type { ReportError } from '../base/error-fields.ts';
import type { Problem, Result } from '../base/errors.ts';
import type { Rng } from '../base/rng.ts';
import type { Trace } from '../base/trace.ts';
import type { Mile } from '../media/mile.ts';
import type { HeldConnections } from '../plan/scenario-types.ts';
import type { ScoredMedia } from '../report/session-rows.ts';
import type { MetricDeclaration, Recorder, Series, Tags } from '../report/stats-types.ts';

/** What a check may ask of the machine; paths are relative to the scenario. */
export interface MachineFacts {
  fileExists(path: string): boolean;
  commandExists(name: string): boolean;
  /** What is in a file, or why it cannot be read. */
  read(path: string): Result<Uint8Array>;
}

export interface EndpointType<Options = unknown> {
  /** The word in a scenario's `type:`. */
  readonly type: string;
  readonly summary: string;
  /** Shape of the group's `behavior:` (strict object; unknown keys are errors). */
  readonly options: ZodType<Options>;
  /** Checks beyond shape, e.g. a program that is not there. `key` is relative to the behaviour. */
  readonly check?: (options: Options, facts: MachineFacts) => Problem[];
  /**
   * What is taken as it stands, and hardly meant: notes of `validate`. `written`: the behaviour without its defaults.
   */
  readonly remarks?: (options: Options, written: unknown, facts: MachineFacts) => Problem[];
  /**
   * host:port (or URLs) this behaviour will send load to, so that the manifest can list them (P7). Templates with
   * ${meeting.x} return the template.
   */
  readonly targets: (options: Options) => readonly string[];
  readonly metrics: readonly MetricDeclaration[];
  /** Metrics that these options add (exec: what the program says it reports). */
  readonly metricsOf?: (options: Options) => readonly MetricDeclaration[];
  /**
   * All values that a tag of its metrics can have with these options, e.g. the names of the requests: a threshold on
   * another one could never be judged.
   */
  readonly tagValues?: (options: Options) => Readonly<Record<string, readonly string[]>>;
  /**
   * Template names of its own beside those of EndpointContext.values, e.g. 'message.id'; 'captured.NAME' of a
   * `captures:` map is known without.
   */
  readonly names?: readonly string[];
  /** Thousandths of a core that one active endpoint needs, measured; 0.5 is allowed. */
  readonly costMillicores: (options: Options) => number;
  /**
   * Bits a second that one active endpoint sends, headers included: what traffic costs is estimated from it. Left out:
   * nobody can know, and the estimate says so.
   */
  readonly uplinkBps?: (options: Options) => number;
  /**
   * Connections that one active endpoint holds all the time it is there. A worker has only so many, and nodes start more
   * workers for more. Left out: few at a time, which nobody needs to count.
   */
  readonly connections?: (options: Options) => HeldConnections;
  /**
   * Adapts the options for `run --once`, where an endpoint without a natural end stays for `stayMs`. If omitted, the
   * endpoint runs with its options unchanged and is asked to leave after that time.
   */
  readonly once?: (options: Options, stayMs: number) => OncePlan<Options>;
  /** Called once per worker and group (and part of its `impairment`) before the run: shared agents, pools, compiled templates. */
  readonly prepare: (group: GroupContext<Options>) => Promise<EndpointFactory>;
}

/** Describes how `run --once` plays one endpoint of a group. */
export interface OncePlan<Options> {
  /** The options for a single pass, without repetition, reconnection or long waits. */
  readonly options: Options;
  /** The endpoint ends by itself, as a journey or a call does. Otherwise it is asked to leave. */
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

export interface Admission {
  (url: string): void;
  /** They match host:port in lower case, for a program that must decide by itself. Left out: it may admit nothing. */
  readonly patterns?: readonly RegExp[];
}

export interface GroupContext<Options> {
  readonly group: string;
  readonly options: Options;
  readonly recorder: Recorder;
  readonly clock: Clock;
  /** Since 1970, for what a target compares with its own calendar, as a token's expiry. Never for measuring. */
  readonly wallNowMs: () => number;
  /** Refuses (throws TargetRefused) any host that the manifest does not list. Call before connecting anywhere. */
  readonly admitTarget: Admission;
  /** What an endpoint type knows about the generator itself (P8): it marks the window of this second. */
  readonly health: GeneratorNotes;
  /** Folder for files of this run (logs of external programs). */
  readonly workFolder: string;
  /** Folder that relative paths in the scenario are relative to. */
  readonly scenarioFolder: string;
  /** Present only in `run --once`. Pass it to the shared clients, or report your own exchanges to it. */
  readonly trace?: Trace | undefined;
}

export interface EndpointFactory {
  readonly create: (context: EndpointContext) => Endpoint;
  /** Brings the recorder up to date with what is counted elsewhere (bytes of sockets). Called before every delta. */
  readonly flush?: () => void;
  /** Rows for this delta alone, after `flush`: what has too many names for the recorder to keep (report/pairs.ts). */
  readonly takeSeries?: () => readonly Series[];
  /** Releases what prepare made. */
  readonly close: () => Promise<void>;
}

/** `leave`: as planned; `drain`: the run ends; `now`: without goodbyes. */
export type LeaveReason = 'leave' | 'drain' | 'now';

/** `over`: as wished. `lost`: against its will, which is a drop when it was up, and else an attempt that failed. */
export type SessionEvent = 'up' | 'over' | 'lost';

/** One simulated participant's life. */
export interface Endpoint {
  /**
   * Runs the whole life: connect, behave until `context.signal` aborts (planned leave) or the behaviour is over, then
   * leave politely. Resolves when gone. Must resolve within the group's graceful stop after the abort. A rejection is a
   * generator fault (contract broken), never a target's.
   */
  readonly run: () => Promise<void>;
  /**
   * Called when `context.signal` aborts. Endpoints that are held by the ten thousand have it in place of a signal, which
   * is made only for who looks at it and is as large as all the rest of a life.
   */
  readonly leave?: () => void;
  /**
   * The fault `cut`: it loses its connections now, without a goodbye, and goes on as after any such loss. Types that have
   * it are listed in plan/trouble.ts.
   */
  readonly cut?: () => void;
}

export interface EndpointShare {
  readonly stripe: number;
  readonly stripes: number;
  /** Endpoints of the stripe that are planned at once, at most. */
  readonly endpointsMax: number;
}

export interface EndpointContext {
  readonly endpointIndex: number;
  readonly lifeIndex: number;
  /**
   * Values for ${...}: variables (vars.X or X), meeting.X, data.X (unique row), endpoint.index, endpoint.id,
   * group.name. Already flat: name -> text.
   */
  readonly values: Readonly<Record<string, string>>;
  readonly rng: Rng;
  /**
   * A group's endpoints are dealt out in stripes (endpointIndex modulo `stripes`), each of which runs in one process of
   * the swarm at a time: what must not be used twice can be dealt out likewise.
   */
  readonly share: EndpointShare;
  /** When this life was due to start, in clock time. Latency of the first action counts from here. */
  readonly dueMs: number;
  /** Planned leave, in clock time: the signal will abort then at the latest, unless an operator moves it. */
  readonly stopAtMs: number;
  /**
   * T0 in clock time. Stamps that endpoints of other machines compare are relative to it: T0 is one moment of swarm
   * time.
   */
  readonly runStartMs: number;
  /** run() must have resolved this long after the signal aborted; with reason 'now', at once. */
  readonly graceMs: number;
  /** Aborted at the planned leave or at a drain; `signal.reason` is a LeaveReason. */
  readonly signal: AbortSignal;
  /** The reason of the signal, without making one; null while the endpoint may stay. */
  readonly leaving: LeaveReason | null;
  /** Its own network, for the packet engine's streams and for WebRTC links. Left out: nothing is ever impaired. */
  readonly mile?: Mile;
  /** Tags of the group, to be put on every sample by the recorder already. */
  readonly tags: Tags;
  /** Counts an error of the target. The report's diagnosis comes from the cause and the fields, never from the example. */
  readonly fail: ReportError;
  /** The generator itself did something wrong. */
  readonly broken: (cause: string, example: string) => void;
  /** The endpoint is in (joined, connected): drives ep_join_duration and the active/joined counts. */
  readonly joined: () => void;
  /** The target ended its stay before its time: it counts as one that did not get in. */
  readonly thrownOut: () => void;
  /** For types that hold a call or session: what a fault dropped, kept out and let back in is counted from this. */
  session?(event: SessionEvent): void;
  /** For types with media: the MOS or video score of a stream's interval that ends now. Meetings are ranked by it. */
  scored?(media: ScoredMedia, score: number): void;
}

export interface GeneratorNotes {
  /**
   * The generator, not the target, shaped what is measured in this second: `reason` is one of a few short sentences
   * ('media sent late').
   */
  readonly taint: (reason: string) => void;
  /** So many packets were lost at a socket of our own. */
  readonly socketDrops: (count: number) => void;
}
