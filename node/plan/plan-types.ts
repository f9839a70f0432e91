// Types of the plan, the deterministic expansion of a scenario that is identical on every node. plan.ts computes it
// from a validated scenario, assign.ts places its shards, and workers expand their shards into endpoint sessions. Times
// are milliseconds from T0, in swarm time.

/** Index into Plan.shards. Dense, 0-based. */
export type ShardId = number;

export interface Shard {
  readonly id: ShardId;
  /** A `meetings` shard provisions meetings [first, first+count). An `endpoints` shard runs one stripe of a group. */
  readonly kind: 'meetings' | 'endpoints';
  /**
   * Endpoint type ('http', 'websocket', 'exec', ...); for meeting shards 'http'. A node must list it among its types.
   */
  readonly type: string;
  /** Index into the scenario's groups (endpoints) or -1 (meetings). */
  readonly groupIndex: number;
  /**
   * endpoints: this shard is stripe `stripe` of `stripes`: endpoint slots i of the group with i % stripes === stripe.
   * meetings: 0 of 1.
   */
  readonly stripe: number;
  readonly stripes: number;
  /** meetings: the range of meeting indexes. endpoints: unused, 0. */
  readonly meetingFirst: number;
  readonly meetingCount: number;
  /** Number of endpoint sessions or meetings in this shard, before any `scale` command. */
  readonly count: number;
  /** Peak number of concurrent endpoints in this shard. */
  readonly activeMax: number;
  /** Declared cost at the peak, in thousandths of a core (endpoint type's cost x activeMax). At least 1. */
  readonly costMillicores: number;
  /** When its first endpoint starts and its last one stops, in ms from T0. For meeting shards: 0 and the planned end. */
  readonly startMs: number;
  readonly stopMs: number;
  /** endpoints: whether its endpoints need meeting entries before they can start. */
  readonly needsMeetings: boolean;
  /** endpoints: its worker must prepare it before the load starts. */
  readonly isSegment?: true;
  /** Labels that a node must have, such as { region: 'eu' }. Empty means any node. */
  readonly constraints: Readonly<Record<string, string>>;
}

/** The plan that the core and every node work from. plan.ts computes it from the scenario and its variables. */
export interface Plan {
  /** A version prefix and the hex SHA-256 of the canonical plan. The run does not start unless it is equal on all nodes. */
  readonly hash: string;
  readonly shards: readonly Shard[];
  /** By group index, for the scale commands. They are not part of the hash. */
  readonly groupNames?: readonly string[];
  readonly meetingCount: number;
  /** Total number of endpoint sessions. `activeMax` is the peak number of concurrent ones. */
  readonly endpointCount: number;
  readonly activeMax: number;
  /** When the last endpoint has stopped, ms from T0. */
  readonly durationMs: number;
  /** How long endpoints may take to leave gracefully after their stop or a drain. */
  readonly gracefulStopMs: number;
  /** Swarm-wide limit per second on restarting reassigned endpoints. It equals the steepest ramp of the load profile. */
  readonly restartRatePerS: number;
  /** Present if the scenario has a setup or a teardown. `teardownMsMax` is 0 without a teardown. */
  readonly setup?: { readonly teardownMsMax: number };
}

/** One session of one endpoint slot, with its start and stop times in ms from T0. Produced per shard, ordered by startMs. */
export interface PlannedSession {
  readonly groupIndex: number;
  /** The 0-based slot within the group. It determines the random seed, data row and meeting. */
  readonly endpointIndex: number;
  /** The 0-based session number within the slot. A slot has several sessions with sawtooth profiles or churn. */
  readonly sessionIndex: number;
  /** Meeting index or -1. */
  readonly meetingIndex: number;
  /** Index into the group's data rows or -1. */
  readonly dataRow: number;
  /** The same for each of the group's `otherTables`. */
  readonly otherRows?: readonly number[];
  readonly startMs: number;
  readonly stopMs: number;
}

/** An operator's command to scale the load from a given time. `factor` multiplies the group's planned curve. */
export interface ScaleCommand {
  /** Group name, or '*' for all. */
  readonly group: string;
  /** Multiplies the planned level from `atMs` (ms from T0) onward. 0 <= factor <= 100. */
  readonly factor: number;
  readonly atMs: number;
}

export type NodeLossPolicy =
  { readonly kind: 'reassign' } | { readonly kind: 'tolerate'; readonly percent: number } | { readonly kind: 'fail' };

/** Work that runs once for the whole swarm. */
export type Hook = 'setup' | 'teardown';

export interface MeetingFacts {
  readonly meeting: number;
  /** Values captured from the provisioning response, by the names given in the scenario. */
  readonly values: Readonly<Record<string, string>>;
}
