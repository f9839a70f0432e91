// Types of the fault scheduler (Goblin). The operator signs which faults are permitted, the coordinator dispatches them
// to nodes, and each node reports its outcome. All three are entries in the replicated log, so every node, a new
// coordinator and the report see the same state. The fault types define the changes to a host, and the scout ensures
// that they are undone.

import type { Fault, FaultSearch, Labels } from '../plan/fault-types.ts';
import type { MetricUnit } from '../stats/stats-types.ts';
import type { NodeId } from './messages.ts';

/** The `fault` field of an operator command. */
export type FaultCommand =
  /** Permits a fault of the scenario. Sent with the manifest. */
  | { readonly do: 'permit'; readonly fault: Fault; readonly search: FaultSearch | null; readonly when: string }
  /** Injects a fault immediately, regardless of the steady state: either a fault of the scenario by name, or a new one. `id` is random. */
  | { readonly do: 'break'; readonly id: string; readonly fault: string | Fault }
  /** Heals the faults dispatched so far: those with this name, or all if it is null. */
  | { readonly do: 'heal'; readonly id: string; readonly name: string | null };

export const HIT_UNITS = ['packets', 'processes', 'endpoints', 'nodes', 'bytes', 'cpu-ms', 'connections', 'requests', 'pods'] as const;
export type HitUnit = (typeof HIT_UNITS)[number];

/** The reasons for which a scout heals a fault that the run still wants. Such a fault counts as removed. */
export const WITHDRAWALS = {
  leaving: 'this node is leaving',
  shutdown: 'the scout is shutting down',
  leaseExpired: "the scout's lease was not renewed",
} as const;

/** What a fault affected on one node. */
export interface FaultHits {
  /** Null if the fault type cannot count its effect. */
  readonly unit: HitUnit | null;
  /** Null if it is unknown. */
  readonly count: number | null;
  /** Set if something other than the run or its operator ended the fault early. */
  readonly isRemoved?: boolean;
  /** The name in `scout.yaml` of the process at which the fault was aimed. */
  readonly process?: string;
}

export type FaultOutcome =
  /** `graceMs` is the time for which healing may wait for a service to shut down. */
  | { readonly is: 'applied'; readonly touched: readonly string[]; readonly graceMs?: number }
  /** Nothing was changed, or the changes were rolled back. */
  | { readonly is: 'refused'; readonly why: string }
  /** Healing was verified. `why` is set if the fault was healed early, and `killed` describes a SIGKILL that it did not ask for. */
  | { readonly is: 'healed'; readonly why?: string; readonly hits?: FaultHits; readonly killed?: string }
  /** Healing failed. `commands` are shell commands that heal the host when run there as root. */
  | { readonly is: 'stuck'; readonly why: string; readonly commands: readonly string[] };

/**
 * Returns how long a host may take to heal a fault. It allows for three undo commands that time out, after a service's
 * time to shut down. A healer that needs more is hung.
 */
export const healingMsMax = (graceMs = 0): number => graceMs + 120_000;

/** The state of an injection on one node. */
export interface InjectionHost {
  readonly node: NodeId;
  readonly name: string;
  readonly labels: Labels;
  /**
   * `cued`: dispatched but not yet applied. `unconfirmed`: the node was lost, or the run ended, before the node reported
   * healing.
   */
  readonly state: 'cued' | FaultOutcome['is'] | 'unconfirmed';
  readonly appliedSwarmMs: number | null;
  readonly healedSwarmMs: number | null;
  readonly touched: readonly string[];
  /** Absent until the node has healed the fault, and in the runs of earlier releases. */
  readonly hits?: FaultHits;
  /** As in `FaultOutcome`. */
  readonly graceMs?: number;
  readonly killed?: string;
  /** Set if the node applied the fault and will never report what it hit. */
  readonly isCountLost?: true;
  readonly why: string;
  /** Shell commands that heal a host on which the fault is stuck, or may have outlived its scout. */
  readonly commands: readonly string[];
}

/** Only scouts have commands, because a fault on a load node ends with that node. */
export const mayBeBroken = ({ state, commands }: Pick<InjectionHost, 'state' | 'commands'>): boolean =>
  state === 'stuck' || commands.length > 0;

/** The stop condition that ended a run. */
export interface StopBreach {
  readonly selector: string;
  readonly expression: string;
  readonly unit: MetricUnit;
  /** Null if there were no samples. `why` then explains why that counts as a breach. */
  readonly observed: number | null;
  readonly why?: string;
  readonly limit: number;
  /** The generator may have caused the breach. It still stops the run, because the target may be in danger. */
  readonly isUncertain?: boolean;
  readonly windowMs: number;
  /** The end of the window, from T0. */
  readonly atMs: number;
}

/** A period in which the steady state did not hold, after it had first returned and before the next fault began. */
export interface Relapse {
  /** The end of the first interval in which the steady state did not hold. */
  readonly atSwarmMs: number;
  readonly why: string;
  /** The start of the first interval in which it held again, and whether that was within `recoverWithin`. */
  readonly ended: { readonly atSwarmMs: number; readonly isInTime: boolean } | null;
}

/** One injection of a fault. */
export interface Injection {
  /** For a manual injection, the ID of its command. */
  readonly id: string;
  readonly name: string;
  readonly type: string;
  readonly text: string;
  /** Formatted as in the fault schedule. `when` is empty for a manual injection. */
  readonly when?: string;
  readonly where?: string;
  readonly isByHand: boolean;
  /** Round of a search, starting at 1, or null. */
  readonly round: number | null;
  /** Null if the injection has not been dispatched. */
  readonly dueSwarmMs: number | null;
  readonly forMs: number;
  /** Why the injection was not dispatched to any node. */
  readonly skipped: { readonly cause: 'unsteady' | 'nobody' | 'no-overlap'; readonly why: string } | null;
  readonly hosts: readonly InjectionHost[];
  /** Whether the steady state returned afterwards, before any relapse. Null if none is defined or the run ended first. */
  readonly settled: { readonly isSteady: boolean; readonly atSwarmMs: number; readonly why: string } | null;
  /** In time order. Absent in the runs of earlier releases. */
  readonly relapses?: readonly Relapse[];
}

export interface FaultPeer {
  readonly labels: Labels;
  /** IP addresses, excluding loopback. */
  readonly addresses: readonly string[];
}

/** Information about the swarm that a node needs to apply a fault. */
export interface PeerContext {
  readonly runId: string;
  readonly labels: Labels;
  /** The other scouts and the load nodes. */
  readonly peers: readonly FaultPeer[];
  /** TCP addresses on which swarm nodes listen. Connections to them must survive every fault. */
  readonly swarmListeners: readonly { readonly address: string; readonly port: number }[];
}

export interface FaultTask {
  /** Letters, digits and dashes. Unique within a run. */
  readonly id: string;
  /** The fault, with the duration of this round. */
  readonly fault: Fault;
  /** Start time on this machine's monotonic clock, about two seconds ahead. */
  readonly atMs: number;
  /** Derived from the run's seed and the fault's name, so it is the same on all nodes. */
  readonly seed: number;
  readonly peerContext: PeerContext;
}
