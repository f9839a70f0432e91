// Goblin: faults as the swarm sees them. The operator signs what may be broken, the coordinator says when and on which
// nodes, and each of these says what it did. All three are entries of the log, so every node, a successor and a report
// know the same. What a fault does to a host is node/faults; who keeps it from lasting is node/scout.

import type { NodeId } from '../core/messages.ts';
import type { Fault, FaultSearch, Labels } from '../plan/fault-types.ts';

/** In the field `fault` of an operator's order. */
export type FaultOrder =
  /** Given with the manifest, for each fault of the scenario. */
  | { readonly do: 'permit'; readonly fault: Fault; readonly search: FaultSearch | null; readonly when: string }
  /** Now, whatever the steady state is: a fault of the scenario by its name, or a new one. `id` is random. */
  | { readonly do: 'break'; readonly id: string; readonly fault: string | Fault }
  /** Ends what has been cued so far: the faults of this name, or all. */
  | { readonly do: 'heal'; readonly id: string; readonly name: string | null };

export type Outcome =
  | { readonly is: 'applied'; readonly touched: readonly string[] }
  /** Nothing was changed, or what was is back. */
  | { readonly is: 'refused'; readonly why: string }
  /** Verified. `why`: when it was before its time. */
  | { readonly is: 'healed'; readonly why?: string }
  /** `commands`: for a shell on that host, as root. */
  | { readonly is: 'stuck'; readonly why: string; readonly commands: readonly string[] };

/** One node's part in a play. */
export interface PlayHost {
  readonly node: NodeId;
  readonly name: string;
  readonly labels: Labels;
  /** unconfirmed: the node was lost before it had said that it healed; its watchdog does that without it. */
  readonly state: 'cued' | Outcome['is'] | 'unconfirmed';
  readonly appliedSwarmMs: number | null;
  readonly healedSwarmMs: number | null;
  readonly touched: readonly string[];
  readonly why: string;
  readonly commands: readonly string[];
}

/** One time that a fault was due. */
export interface Play {
  /** Of a fault by hand, the id of its order. */
  readonly id: string;
  readonly name: string;
  readonly type: string;
  readonly text: string;
  /** As the timetable says them; `when` is empty by hand. */
  readonly when?: string;
  readonly where?: string;
  readonly isByHand: boolean;
  /** Of a search, from 1; else null. */
  readonly round: number | null;
  /** Null = its time has not come, or never came. */
  readonly dueSwarmMs: number | null;
  readonly forMs: number;
  /** Why nobody was told to. */
  readonly skipped: { readonly cause: 'unsteady' | 'nobody'; readonly why: string } | null;
  readonly hosts: readonly PlayHost[];
  /** Of the steady state afterwards; null = there is none, or the run ended before it was known. */
  readonly settled: { readonly isSteady: boolean; readonly atSwarmMs: number; readonly why: string } | null;
}

export interface Peer {
  readonly labels: Labels;
  /** IP addresses, without those of loopback. */
  readonly addresses: readonly string[];
}

/** What a node knows of the others when it is to break something. */
export interface Surroundings {
  readonly runId: string;
  readonly labels: Labels;
  /** The other scouts, and the load nodes. */
  readonly peers: readonly Peer[];
  /** TCP ports at which nodes of the swarm listen: connections to them must live through every fault. */
  readonly lifelines: readonly { readonly address: string; readonly port: number }[];
}

export interface Task {
  /** Letters, digits and dashes; once in a run. */
  readonly id: string;
  /** With the length of this round. */
  readonly fault: Fault;
  /** On this machine's monotonic clock, about two seconds ahead. */
  readonly atMs: number;
  /** From the run's seed and the fault's name: the same on all nodes. */
  readonly seed: number;
  readonly surroundings: Surroundings;
}
