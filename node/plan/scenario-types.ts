// Types of a validated scenario, in which references are resolved, durations are in milliseconds and defaults are
// filled in. parseScenario produces it, identically on every node; plan.ts turns it into shards, and workers read their
// groups' options from it. Strings that still contain ${meeting.x}, ${data.x}, ${endpoint.x} or ${group.name} are
// templates for substitute.ts. A change to the fields can need a new version of the plan hash.

import type * as z from 'zod';
import type { Problem } from '../base/errors.ts';
import type { DefaultThreshold } from '../stats/default-thresholds.ts';
import type { StreamPolicies } from '../stats/delivery-account.ts';
import type { MetricDeclaration } from '../stats/stats-types.ts';
import type { Threshold } from '../stats/threshold-syntax.ts';
import type { Assumptions } from './assumptions.ts';
import type { FaultSchedule } from './fault-types.ts';
import type { HttpCallOptions, LinkOptions } from './http-call-schema.ts';
import type { ImpairmentMixPart } from './impairment.ts';
import type { NamedValueOptions } from './named-values.ts';
import type { DurationDistribution } from './option-schemas.ts';
import type { NodeLossPolicy } from './plan-types.ts';
import type { ScenarioSettings } from './run-settings.ts';
import type { verifySchema } from './verify-schema.ts';

/** One segment of a piecewise linear curve, over [fromMs, toMs). Segments are contiguous in time, but the level may jump between them. */
export interface LoadSegment {
  readonly fromMs: number;
  readonly toMs: number;
  readonly fromLevel: number;
  readonly toLevel: number;
}

/** One stage of a load shape. The levels are those at its start, peak and end. Several stages can have the same name. */
export interface NamedStage extends LoadSegment {
  readonly name: string;
  readonly kind: 'ramp' | 'hold' | 'step' | 'spike' | 'sawtooth';
  readonly peakLevel: number;
}

export interface ValidLoad {
  /**
   * `endpoints`: the curve is the number of active endpoints (closed model). `rate`: it is arrivals per second, and
   * each stays for `stay` (open model).
   */
  readonly unit: 'endpoints' | 'rate';
  readonly arrivals: 'even' | 'poisson';
  readonly segments: readonly LoadSegment[];
  /** Only the results use them. */
  readonly stages?: readonly NamedStage[];
}

/** The rows of a data table, each a list of strings. Rows are materialized on demand, because there may be millions. */
export interface DataRows extends Iterable<readonly string[]> {
  readonly length: number;
  readonly at: (index: number) => readonly string[] | undefined;
}

export interface DataTable {
  readonly name: string;
  readonly file: string;
  readonly unique: boolean;
  /** The order of the rows if each iteration takes a new one. Omitted if each endpoint keeps its row. */
  readonly perIteration?: 'sequential' | 'random';
  /** Makes a random order independent of that of other tables. Omitted if no group combines the table with another. */
  readonly randomKey?: number;
  /** Set if all members of a meeting get the row with its index. */
  readonly isRoomList?: true;
  readonly columns: readonly string[];
  readonly rows: DataRows;
}

/** A table, and where the rows of one group begin in it. */
export interface TableShare {
  readonly data: DataTable;
  readonly dataRowFirst: number;
}

/** Assumed rate, in each direction, of an endpoint that declares none: an audio and video call at 230 kbit/s. */
export const UPLINK_BPS_DEFAULT = 230_000;

/** The connections that one endpoint holds for its whole session. */
export interface HeldConnections {
  readonly each: number;
  /** Whether they use all local addresses that can reach the target, instead of only the default one. */
  readonly areSpread: boolean;
  /**
   * Cost of one endpoint in a large group, if lower than the declared cost. Small groups use the declared cost, so that
   * their plans stay stable.
   */
  readonly millicoresOfMany?: number;
  /** Resident memory of one endpoint, if it is a listener. */
  readonly listenerKb?: number;
}

/**
 * `cut` needs `Endpoint.cut`. `impairment` needs the endpoint to send its packets through `EndpointContext.impairedLink`,
 * and `tcp-impairment` to open its connections over `EndpointContext.tcpLink`.
 */
export type ClientFaultKind = 'cut' | 'impairment' | 'tcp-impairment';

/** The type under which nodes and workers run the groups of endpoint plug-ins, which every node can do. */
export const PLUGIN_TYPE = 'plugin';

/** The behavior of a group whose type is a plug-in. */
export interface PluginBehavior {
  /** The compiled plug-in in the bundle. */
  readonly module: { readonly name: string; readonly hash: string };
  /** The options, before the plug-in's schema parses them. */
  readonly input: unknown;
  readonly metrics: readonly MetricDeclaration[];
  readonly targets: readonly string[];
  readonly costMillicores: number;
  readonly clientFaults: readonly ClientFaultKind[];
  /** As under `clients:` of a script. */
  readonly clients?: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
}

/** Returns the built-in type that runs a group. */
export const runnerTypeOf = ({ type, isPlugin }: Pick<ValidGroup, 'type' | 'isPlugin'>): string => (isPlugin ? PLUGIN_TYPE : type);

export interface ValidGroup {
  readonly name: string;
  readonly index: number;
  readonly type: string;
  /** Set if `type` names a plug-in. `behavior` is then a PluginBehavior. */
  readonly isPlugin?: true;
  readonly description: string;
  /** The options of the endpoint type, as parsed by its schema. */
  readonly behavior: unknown;
  /** The other endpoint types whose sessions its users start. Absent if there are none. */
  readonly clients?: readonly { readonly name: string; readonly type: string; readonly behavior: unknown }[];
  /** Endpoints per meeting when the group is sized by meetings, else 0. */
  readonly perMeeting: number;
  /** How slots are assigned to meetings. Null if the group's endpoints join no meeting. */
  readonly meetings: 'round-robin' | 'fill' | null;
  readonly load: ValidLoad;
  /** An external program schedules the load, in one shard per node (`ownTest` in api/endpoint.ts). */
  readonly isSegmented?: true;
  /** Session duration. Null means as long as the curve keeps the slot active. */
  readonly stay: DurationDistribution | null;
  /** Pause between two sessions of one slot. */
  readonly pause: DurationDistribution | null;
  readonly constraints: Readonly<Record<string, string>>;
  readonly tags: Readonly<Record<string, string>>;
  /** Omitted if no caller of the group is impaired. */
  readonly impairment?: readonly ImpairmentMixPart[];
  /** The client faults that the group's endpoints support. */
  readonly clientFaults: readonly ClientFaultKind[];
  /** As the endpoint type declares it (api/endpoint.ts). */
  readonly harmlessWaitMs?: number;
  readonly pacing?: Pacing;
  /** The names of the requests of an `http` group, before secrets are redacted. */
  readonly requestNames?: readonly string[];
  /** The leading table, which is the one that restricts the group's work the most. */
  readonly data: DataTable | null;
  /** The group's first row of `data`. Groups that use the same unique data get disjoint rows. */
  readonly dataRowFirst: number;
  /** The number of the group's rows, if each iteration takes a unique one. */
  readonly dataRowCount?: number;
  /** Omitted unless the group has several tables. An iteration that has a row of `data` also has one of each of these. */
  readonly otherTables?: readonly TableShare[];
  readonly streams?: StreamPolicies;
  readonly gracefulStopMs: number;
  /** Declared cost of one active endpoint, thousandths of a core. */
  readonly costMillicores: number;
  /** Omitted if the declared cost applies for the whole session. */
  readonly expectedUse?: ExpectedUse;
  readonly assume?: Assumptions;
  /** Omitted if the group sends no files. */
  readonly uploads?: readonly Upload[];
  /** Null if there are too few to need counting. */
  readonly connections: HeldConnections | null;
  /** URLs or host:port addresses that the behavior sends load to. May contain templates. */
  readonly targets: readonly string[];
  /** Omitted unless the group's type has a `setup` or a `teardown` for it. */
  readonly hasSetupOrTeardown?: true;
}

/** A path as a request has it, and the size of its file. If data rows choose the file, it is the size of the largest. */
export interface Upload {
  readonly file: string;
  readonly bytes: number;
}

export interface Pacing {
  /** The mean think time after a request. */
  readonly thinkMs: number;
  /** The fixed interval at which an endpoint starts its iterations. */
  readonly everyMs?: number | undefined;
  /** The total at which the group ends. */
  readonly iterations?: number | undefined;
}

/** What an endpoint is expected to use, where that differs from what it declares. */
export interface ExpectedUse {
  readonly millicores: number;
  /** The endpoint has done its work after this time, however long it may stay. */
  readonly busyMs?: number;
  /** Further CPU time that each arrival needs once. The default is that of the handshakes of its secure connections. */
  readonly startCpuMs?: number;
}

/** The top-level `setup:` or `teardown:` list. */
export interface HookCalls {
  /** The options of an `http` endpoint that makes the calls once. */
  readonly behavior: unknown;
  readonly targets: readonly string[];
  /** The names of the captured values. */
  readonly captures: readonly string[];
}

/** One call to the provisioning API. Strings are templates over meeting.index, vars, targets and, for teardown, the captured meeting.x. */
export type MeetingCall = HttpCallOptions &
  LinkOptions &
  Required<Pick<HttpCallOptions, 'method' | 'timeout' | 'expect'>> & {
    /** Calls per second that one worker makes. */
    readonly rate: number;
  };

/** Whom a member of a meeting should see: all others, the current speaker, or a number of others. */
export type MeetingView = 'all' | 'speaker' | number;

/** Durations are in milliseconds. */
export type VerifyOptions = Readonly<z.output<typeof verifySchema>>;

export interface ValidMeetings {
  /** Absent if it is off. */
  readonly verify?: VerifyOptions;
  readonly count: number;
  readonly provision: MeetingCall | readonly MeetingCall[] | null;
  readonly teardown: MeetingCall | readonly MeetingCall[] | null;
}

export const meetingCalls = (calls: ValidMeetings['provision'] | undefined): readonly MeetingCall[] => [calls ?? []].flat();

export interface TraceContextOptions {
  /** The fraction of traces that have the sampled flag, from 0 to 1. */
  readonly sampling: number;
}

export interface ValidPolicies {
  readonly onNodeLoss: NodeLossPolicy;
  readonly onCoordinatorLoss: 'terminate' | 'reelect';
}

export interface ScenarioSecrets {
  /** The values of secret variables, and the credentials that are written in the scenario. */
  readonly values: readonly string[];
  /** Names of the variables that are or contain a secret. */
  readonly variables: readonly string[];
  /** Names of the secret captures of meeting provisioning. */
  readonly meeting: readonly string[];
  /** Names of the secret captures of `setup:`. Omitted without that section. */
  readonly setup?: readonly string[];
  /** By group, the secret values that differ between sessions, such as `data.password`, `meeting.pin` and `captured.token`. */
  readonly references: Readonly<Record<string, readonly string[]>>;
  /** The columns and captures among them that only a name such as `key` makes secret. Their ordinary values are not redacted. */
  readonly ambiguous: readonly string[];
  /** The values of the variables with `secret: true`, by name. */
  readonly marked: Readonly<Record<string, string>>;
  /** Each tag value that the scenario declares or selects, with the form in which it is recorded. */
  readonly tagValues: readonly (readonly [string, string])[];
  /** The original form of the scenario's fields that were redacted, for the plan hash. */
  readonly unredacted: Partial<Omit<ValidScenario, 'secrets'>>;
}

export interface ValidScenario extends ScenarioSettings {
  readonly name: string;
  readonly description: string;
  readonly seed: number;
  /** Every declared variable, with its value as a string. */
  readonly variables: Readonly<Record<string, string>>;
  readonly targets: Readonly<Record<string, string>>;
  /** Omitted if the scenario has no `values` section. */
  readonly values?: Readonly<Record<string, NamedValueOptions>>;
  /** Absent without these sections. */
  readonly setup?: HookCalls;
  readonly teardown?: HookCalls;
  readonly meetings: ValidMeetings | null;
  readonly groups: readonly ValidGroup[];
  readonly thresholds: readonly Threshold[];
  /** Absent without a warm-up. */
  readonly warmUpMs?: number;
  /** The replacements that the scenario sets. Absent without any. */
  readonly defaultThresholds?: readonly DefaultThreshold[];
  /** The fault schedule. Omitted if the scenario has no faults, scouts, steady state or stop conditions. */
  readonly faultSchedule?: FaultSchedule;
  readonly policies: ValidPolicies;
  readonly deadlineMs: number;
  /** Whether the scenario leaves `deadline` unset. The plan hash does not depend on this field. */
  readonly hasDefaultDeadline?: boolean;
  readonly setupMsMax: number;
  readonly gracefulStopMs: number;
  /** Endpoints and meetings per shard. If null, plan.ts chooses. */
  readonly shardEndpoints: number | null;
  readonly shardMeetings: number | null;
  readonly tags: Readonly<Record<string, string>>;
  /** Files that the scenario references, relative to its folder. They are included in the bundle. */
  readonly files: readonly string[];
  /** Warnings about how ambiguous files were interpreted. They are shown to the user and do not affect the run. */
  readonly notes: readonly Problem[];
  readonly secrets: ScenarioSecrets;
}

export const hasTeardown = ({ teardown, groups }: Pick<ValidScenario, 'groups'> & { readonly teardown?: HookCalls | undefined }): boolean =>
  teardown !== undefined || groups.some((group) => group.hasSetupOrTeardown);

/** Returns the endpoint types that a worker needs for a scenario. */
export const usedTypeNames = ({ groups, setup, teardown }: ValidScenario): string[] => [
  ...groups.flatMap(({ type, clients = [] }) => [type, ...clients.map((client) => client.type)]),
  ...(setup || teardown ? ['http'] : []),
];
