// The data that one seed expands to: nodes, network, plan, operator commands and faults. All of it is drawn before the
// simulation starts (tools/sim/generate/draw-spec.ts, tools/sim/generate/draw-plan.ts, tools/sim/generate/draw-faults.ts). A run is a pure function of the spec and its seed.

import type { Timing } from '../../node/core/config.ts';
import type { Capabilities, Manifest, NodeId, NodeRole } from '../../node/core/messages.ts';
import type { Work } from '../../node/core/trouble/work.ts';
import type { Plan } from '../../node/plan/plan-types.ts';
import type { SimClock } from './clock.ts';
import type { CostSpec } from './costs.ts';

export interface NodeDefect {
  readonly work: Work;
  readonly lacksPlan: boolean;
  /** How long the node takes to find it. */
  readonly checkMs: number;
  readonly when: 'always' | 'until-restart' | 'after-restart';
}

export interface NodeSpec {
  readonly index: number;
  readonly id: NodeId;
  readonly role: NodeRole;
  readonly voter: boolean;
  /** The node can dial out but accepts no inbound connections. */
  readonly isBehindNat?: boolean;
  /** Indexes of the nodes whose connections a firewall or a NAT rejects. */
  readonly closedTo?: readonly number[];
  /** Behind 1:1 NAT: the time from the node's start until it knows its public address. */
  readonly learnsAddressMs?: number;
  /** Replaces the swarm's `ticketSeeds`, for a node with a ticket that was printed during the run. */
  readonly ticketSeeds?: readonly number[];
  /** True start time. Infinity for an expected node that never starts. */
  readonly bornMs: number;
  readonly clock: SimClock;
  readonly capabilities: Capabilities;
  /** By default, each node has its own. */
  readonly machine?: string | undefined;
  readonly defect?: NodeDefect;
}

export interface NetworkSpec {
  /** Fractions of direct messages that are lost (by a stream reset) and duplicated. */
  readonly loss: number;
  readonly duplicates: number;
  /** Fraction of direct messages that are reordered ahead of earlier ones. */
  readonly overtaking: number;
  readonly gossipLoss: number;
  /** Gossip loss rate in a node's first seconds, while its mesh is still grafting. */
  readonly gossipLossJoining: number;
  readonly delayMsMin: number;
  readonly delayMsMax: number;
}

/** Per-request failure probabilities of operations outside the core. */
export interface FailureRates {
  readonly provisionFails: number;
  readonly prepareFails: number;
  readonly loadPlanFails: number;
  readonly teardownFails: number;
}

/** A node index, or 'coordinator' for the acting coordinator at the time of the fault (a random node if there is none). */
export type SimFaultTarget = number | 'coordinator';

export type FaultKind =
  | 'partition'
  | 'one-way'
  | 'isolate'
  /** The node is unreachable, but its connections survive the outage. */
  | 'outage'
  /** The node is unreachable, and returns with another address. Its connections do not survive that. */
  | 'new-address'
  | 'collect-garbage'
  | 'sigstop'
  | 'crash-restart'
  | 'crash-for-good'
  | 'worker-crash'
  | 'slow-disk'
  | 'lossy'
  | 'stop-order'
  | 'scale-order'
  | 'forged-order'
  | 'intruder'
  | 'abort-wanted'
  | 'signal-leave'
  /** The provider reclaims the instance. The node is notified immediately and terminated after the duration. */
  | 'spot-notice'
  /** The disk is full, but the store's reserve still takes writes. */
  | 'disk-full'
  | 'storage-failed'
  | 'clock-jumped';

export interface FaultSpec {
  readonly kind: FaultKind;
  readonly atMs: number;
  readonly durationMs: number;
  readonly target: SimFaultTarget;
  /** Depends on the kind: for example the loss rate, the sync delay, or the fraction of nodes on one side of a partition. */
  readonly amount: number;
}

export interface SimSpec {
  readonly seed: number;
  /** Set as in a ticket that the `run` command creates. */
  readonly isLedBySeed?: boolean;
  readonly nodes: readonly NodeSpec[];
  readonly expectNodes: number;
  readonly expectWitnesses: number;
  readonly minNodes?: number;
  readonly timing: Timing;
  readonly plan: Plan;
  readonly manifest: Manifest;
  /** When and at which node the operator submits the manifest. */
  readonly submitMs: number;
  readonly submitTo: number;
  readonly network: NetworkSpec;
  /** Regions and CPU costs, which replace the delays of `network`. If absent, work takes no time. */
  readonly costs?: CostSpec;
  /** Indexes of the nodes whose addresses are in the ticket. By default, each node periodically dials one of the first three. */
  readonly ticketSeeds?: readonly number[];
  readonly failureRates: FailureRates;
  readonly faults: readonly FaultSpec[];
  /** Time at which all faults end. From then on, the run must terminate. */
  readonly healMs: number;
  /** No fault or failure occurs, so the checkers expect the exact plan and exit code 0. */
  readonly isFaultFree: boolean;
  /**
   * There are only faults that must not change the outcome: intruders, forged commands, clock steps, a coordinator that
   * stalls for less than its timeout, or an absent observer.
   */
  readonly isHarmless: boolean;
  /** The faults reduce the load, but the run must reach its planned end. */
  readonly mustComplete?: boolean;
  /** Index of the only node that is lost. The run must survive that, unless the operator was warned. */
  readonly onlyLoss?: number;
}

/** Returns the first witness, or the first node if the swarm has no witness. */
export const founderOf = ({ nodes }: SimSpec): NodeId => (nodes.find(({ role }) => role === 'witness') ?? nodes[0]!).id;

export function defectOf({ nodes }: SimSpec, { index, incarnation }: { index: number; incarnation: number }): NodeDefect | undefined {
  const defect = nodes[index]?.defect;
  return defect?.when === (incarnation > 1 ? 'until-restart' : 'after-restart') ? undefined : defect;
}

/** Returns the founder if it is not a voter. */
export const observerOf = (spec: SimSpec): NodeSpec | undefined => spec.nodes.find(({ id, voter }) => !voter && id === founderOf(spec));

/** Returns the time that witnesses wait for a coordinator. Like seeds, they wait longer than other nodes. */
export const witnessAloneMs = ({ timing }: SimSpec): number => timing.graceMs * 3;

/** Returns the time that a teardown may add to the end of a run, including its move to another node. */
export const teardownMs = ({ plan: { setup }, timing }: SimSpec): number =>
  setup?.teardownMsMax ? setup.teardownMsMax + timing.ownerLeaseMs + timing.stopMs + timing.downMarginMs : 0;

/** Returns the true time by which all nodes must have exited. See p5-nothing-left.ts for tighter limits. */
export function endDeadlineMs(spec: SimSpec): number {
  const { timing, plan, manifest } = spec;
  const setupMs = timing.formMsMax + manifest.setupMsMax + timing.startLeadMs;
  const endMs = timing.ownerLeaseMs + timing.stopMs + plan.gracefulStopMs + timing.flushMs + timing.graceMs * 2;
  const witnessMs = spec.nodes.some(({ role }) => role === 'witness') ? witnessAloneMs(spec) - timing.graceMs : 0;
  const observerMs = observerOf(spec) === undefined ? 0 : manifest.wallMsMax + timing.observerWaitMs;
  return spec.healMs + observerMs + witnessMs + setupMs + plan.durationMs + endMs + teardownMs(spec) + 20_000;
}
