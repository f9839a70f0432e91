// Builds the chain of coordinator decisions across terms. Each decision (roster, down, move, committee, phase) references its
// predecessor, and a new coordinator's `lead` entry references the last decision that it builds on. The effective chain
// is the one that ends in the highest effective term, so a deposed coordinator's decision that its successor never
// received is void on every node, whenever it arrives. The chain determines the committee, roster and phase and, with
// the plan, the assignment.

import { unreachable } from '../base/assert.ts';
import type { ExitName } from '../base/errors.ts';
import type { NodeLossPolicy, Plan, ShardId } from '../plan/plan-types.ts';
import { type Assignment, assign, placeShards } from './assign.ts';
import { claimKey, type DecisionEntry, type LogFacts, refKey, refOf } from './facts.ts';
import type { Coordinator } from './leadership.ts';
import {
  type ChainPosition,
  type Committee,
  type DecisionRef,
  type EndReason,
  type EntryOf,
  type Manifest,
  type NodeId,
  type Phase,
  RELEASED_SHARDS,
  type RosterMember,
} from './messages.ts';
import { firstCommittee, membersOf } from './quorum.ts';
import { HOOK_WORK, isExcluded } from './trouble/work.ts';

export interface ChainView extends ChainPosition {
  /** The last decision, or null before the first. */
  readonly tip: DecisionRef | null;
  readonly decisions: readonly DecisionEntry[];
  readonly roster: ReadonlyMap<NodeId, RosterMember>;
  /** The members of the first roster. */
  readonly originals: ReadonlySet<NodeId>;
  /** The node that runs the setup: the first load node that can. It never changes once the setup may have begun. */
  readonly setupNode: NodeId | null;
  /** The node that runs the teardown: of the load nodes that can, the one that has been up for the longest. */
  readonly teardownNode: NodeId | null;
  readonly committee: Committee;
  /** The decision that established the committee, and its position. Null while the founder is the only voter. */
  readonly committeeDecision: (ChainPosition & { readonly decision: DecisionRef }) | null;
  /** The members of the committee, in the order in which they campaign. */
  readonly voters: ReadonlySet<NodeId>;
  /** Current and former committee members. */
  readonly votersEver: ReadonlySet<NodeId>;
  /** The size of the largest committee so far. */
  readonly seatsMax: number;
  readonly down: ReadonlySet<NodeId>;
  /** For each node that is down: how long it had been silent, or RELEASED_SHARDS if it left voluntarily. */
  readonly silentMs: ReadonlyMap<NodeId, number>;
  readonly phase: Phase;
  /** T0 in swarm time once `running` was decided. */
  readonly t0SwarmMs: number | null;
  /** The term in which T0 was decided. */
  readonly startTerm: number | null;
  /** The term in which draining was decided. */
  readonly endTerm: number | null;
  readonly endReason: EndReason | null;
  readonly endMessage: string;
  readonly exit: ExitName | null;
  readonly manifest: Manifest | null;
}

export const emptyChain = (founder: NodeId): ChainView => ({
  tip: null,
  term: 0,
  length: 0,
  decisions: [],
  roster: new Map(),
  originals: new Set(),
  setupNode: null,
  teardownNode: null,
  committee: firstCommittee(founder),
  committeeDecision: null,
  voters: new Set([founder]),
  votersEver: new Set([founder]),
  seatsMax: 1,
  down: new Set(),
  silentMs: new Map(),
  phase: 'forming',
  t0SwarmMs: null,
  startTerm: null,
  endTerm: null,
  endReason: null,
  endMessage: '',
  exit: null,
  manifest: null,
});

/** Returns the decisions from the first to `tip`, or null if one has not arrived yet. */
function collectDecisions(facts: LogFacts, tip: DecisionRef | null): DecisionEntry[] | null {
  const decisions: DecisionEntry[] = [];
  for (let ref = tip; ref !== null;) {
    const entry = facts.decisions.get(refKey(ref));
    if (entry === undefined || decisions.length > facts.decisions.size) return null;
    decisions.push(entry);
    ref = entry.body.previous;
  }
  return decisions.reverse();
}

function manifestOf(facts: LogFacts, ref: DecisionRef | null): Manifest | null {
  if (ref === null) return null;
  const found = facts.commands.find(({ entry }) => entry.author === ref.author && entry.seq === ref.seq);
  return found?.signed.order.order === 'manifest' ? found.signed.order.manifest : null;
}

function keepsSetup(roster: ChainView['roster'], node: NodeId | null): boolean {
  const member = node === null ? undefined : roster.get(node);
  return member !== undefined && (!isExcluded(member, HOOK_WORK) || member.exclusion?.hasStartedSetup === true);
}

function buildChainView(facts: LogFacts, founder: NodeId, term: number, decisions: readonly DecisionEntry[]): ChainView | null {
  const roster = new Map<NodeId, RosterMember>();
  const silentMs = new Map<NodeId, number>();
  const votersEver = new Set([founder]);
  const hookNodes = new Set<NodeId>();
  const derived = { ...emptyChain(founder), term, length: decisions.length, decisions, roster, silentMs, votersEver };
  for (const [index, entry] of decisions.entries()) {
    switch (entry.kind) {
      case 'roster':
        if (roster.size === 0) {
          derived.originals = new Set(entry.body.add.map(({ node }) => node));
          derived.manifest = manifestOf(facts, entry.body.manifest);
          if (derived.manifest === null) return null;
          derived.phase = 'claiming';
        }
        for (const member of entry.body.add) {
          roster.set(member.node, member);
          silentMs.delete(member.node);
          if (member.role === 'load' && !isExcluded(member, HOOK_WORK)) hookNodes.add(member.node);
          else hookNodes.delete(member.node);
        }
        if (!keepsSetup(roster, derived.setupNode)) derived.setupNode = [...hookNodes][0] ?? null;
        break;
      case 'down':
        for (const removed of entry.body.nodes) {
          silentMs.set(removed.node, removed.silentMs);
          hookNodes.delete(removed.node);
        }
        break;
      case 'move':
        break;
      case 'committee':
        derived.committee = entry.body;
        derived.committeeDecision = { term: entry.body.term, length: index + 1, decision: refOf(entry) };
        for (const voter of entry.body.voters) votersEver.add(voter);
        derived.seatsMax = Math.max(derived.seatsMax, entry.body.voters.length);
        break;
      case 'phase':
        derived.phase = entry.body.phase;
        if (entry.body.phase === 'running') [derived.t0SwarmMs, derived.startTerm] = [entry.body.atSwarmMs, entry.body.term];
        if (entry.body.phase === 'draining') derived.endTerm = entry.body.term;
        if (entry.body.reason !== null) [derived.endReason, derived.endMessage] = [entry.body.reason, entry.body.message];
        if (entry.body.exit !== null) derived.exit = entry.body.exit;
        break;
      default:
        unreachable(entry);
    }
    derived.tip = refOf(entry);
  }
  const [teardownNode = null] = hookNodes;
  return { ...derived, teardownNode, voters: membersOf(derived.committee), down: new Set(silentMs.keys()) };
}

/** Returns the effective chain under this coordinator, or null while part of it is missing. */
export function chainOf(facts: LogFacts, founder: NodeId, coordinator: Coordinator | null): ChainView | null {
  if (coordinator === null) return emptyChain(founder);
  const last = facts.decisionLast.get(`${coordinator.term}/${coordinator.node}`);
  const decisions = collectDecisions(facts, last === undefined ? coordinator.base : refOf(last));
  return decisions === null ? null : buildChainView(facts, founder, coordinator.term, decisions);
}

function loadNodes(roster: ReadonlyMap<NodeId, RosterMember>, down: ReadonlySet<NodeId>): RosterMember[] {
  return [...roster.values()].filter((member) => member.role === 'load' && !down.has(member.node));
}

/** Shards that a node released always move. Shards of a lost node move only if `reassign` is set. */
function afterDown(plan: Plan, previous: Assignment, entry: EntryOf<'down'>, nodes: RosterMember[], reassign: boolean): Assignment {
  const shouldMoveByNode = new Map(entry.body.nodes.map(({ node, silentMs }) => [node, reassign || silentMs === RELEASED_SHARDS]));
  const movable = new Set<ShardId>();
  const owners = previous.owners.map((owner, shard) => {
    const shouldMove = owner === null ? undefined : shouldMoveByNode.get(owner);
    if (shouldMove === true) movable.add(shard);
    return shouldMove === false ? null : owner;
  });
  const retained = { ...previous, owners };
  return movable.size === 0 ? retained : placeShards({ plan, previous: retained, nodes, movable, onlyTo: null });
}

function afterJoin(plan: Plan, previous: Assignment, entry: EntryOf<'roster'>, nodes: RosterMember[], reassign: boolean): Assignment {
  const movable = new Set<ShardId>();
  const movableFromMs = entry.body.movableFromMs;
  const added = new Map<NodeId | null | undefined, RosterMember>(entry.body.add.map((member) => [member.node, member]));
  const owners = [...previous.owners];
  for (const shard of plan.shards) {
    const notStarted = movableFromMs >= 0 && shard.kind === 'endpoints' && shard.startMs >= movableFromMs;
    const isRevoked = isExcluded(added.get(owners[shard.id]), shard.groupIndex);
    if (isRevoked) owners[shard.id] = null;
    if (notStarted || isRevoked || (reassign && previous.owners[shard.id] === null)) movable.add(shard.id);
  }
  return placeShards({
    plan,
    previous: { ...previous, owners },
    nodes,
    movable,
    onlyTo: new Set(entry.body.add.map((member) => member.node)),
  });
}

/** An assignment with the state needed to update it incrementally, so that a decision costs only the shards that it affects. */
const createAssignmentState = (plan: Plan) => ({
  plan,
  /**
   * The number of decisions applied, and the last of them. Each decision references its predecessor, so a chain with
   * `last` at that position shares the whole prefix.
   */
  count: 0,
  last: null as DecisionEntry | null,
  roster: new Map<NodeId, RosterMember>(),
  down: new Set<NodeId>(),
  /** Whether load has started. From then on, the node loss policy applies to a lost node's shards; before, they are always reassigned. */
  started: false,
  assignment: null as Assignment | null,
  /** Maps `${shard}.${epoch}` to its owner, including past epochs. */
  holders: new Map<string, NodeId>(),
  /** By the same key, how a claim ended during the load, in the terms of a `down` decision. */
  departures: new Map<string, EntryOf<'down'>['body']['nodes'][number]>(),
});
export type AssignmentState = ReturnType<typeof createAssignmentState>;

function noteDepartures({ departures }: AssignmentState, { owners, epochs }: Assignment, entry: EntryOf<'down'>): void {
  const byNode = new Map(entry.body.nodes.map((departure) => [departure.node, departure]));
  owners.forEach((owner, shard) => {
    const departure = owner === null ? undefined : byNode.get(owner);
    if (departure !== undefined) departures.set(claimKey(shard, epochs[shard] ?? 0), departure);
  });
}

/** During the load, a member can become unable to run its shard only through a restart, so its progress is that of a crash. */
function noteRevocations({ departures, plan, roster }: AssignmentState, { owners, epochs }: Assignment): void {
  for (const { id, groupIndex } of plan.shards) {
    const node = owners[id] ?? null;
    if (node !== null && isExcluded(roster.get(node), groupIndex)) departures.set(claimKey(id, epochs[id] ?? 0), { node, silentMs: 0 });
  }
}

/** A yielded claim has ended like that of a node that left. Its epoch grows even if it returns to the same node. */
function afterMove({ departures }: AssignmentState, previous: Assignment, entry: EntryOf<'move'>): Assignment {
  const owners = [...previous.owners];
  const epochs = [...previous.epochs];
  for (const { shard, epoch, to, releaseSeq } of entry.body.moves) {
    const node = owners[shard] ?? null;
    if (node === null || epochs[shard] !== epoch) continue;
    departures.set(claimKey(shard, epoch), { node, silentMs: RELEASED_SHARDS, releaseSeq });
    owners[shard] = to;
    epochs[shard] = epoch + 1;
  }
  return { ...previous, owners, epochs };
}

function applyDecision(derived: AssignmentState, entry: DecisionEntry, policy: NodeLossPolicy): void {
  const { plan, roster, down, assignment: before } = derived;
  const reassign = policy.kind === 'reassign' || !derived.started;
  if (entry.kind === 'roster') {
    for (const member of entry.body.add) {
      roster.set(member.node, member);
      down.delete(member.node);
    }
    if (derived.started && before !== null) noteRevocations(derived, before);
    const nodes = loadNodes(roster, down);
    derived.assignment = before === null ? assign(plan, nodes) : afterJoin(plan, before, entry, nodes, reassign);
  } else if (entry.kind === 'down' && before !== null) {
    for (const { node } of entry.body.nodes) down.add(node);
    if (derived.started) noteDepartures(derived, before, entry);
    derived.assignment = afterDown(plan, before, entry, loadNodes(roster, down), reassign);
  } else if (entry.kind === 'move' && before !== null) {
    derived.assignment = afterMove(derived, before, entry);
  } else if (entry.kind === 'phase' && entry.body.phase === 'running') {
    derived.started = true;
  }
  derived.count += 1;
  derived.last = entry;
  if (derived.assignment === before) return;
  derived.assignment?.owners.forEach((owner, shard) => {
    const epoch = derived.assignment?.epochs[shard] ?? 0;
    if (owner !== null && epoch !== before?.epochs[shard]) derived.holders.set(claimKey(shard, epoch), owner);
  });
}

/**
 * Returns the assignment after the last decision of `chain`. Continues from `cached` if that covers a prefix of the
 * chain, because the first decision costs shards x nodes and later ones are cheap.
 */
export function assignmentOf(plan: Plan, chain: ChainView, policy: NodeLossPolicy, cached: AssignmentState | null): AssignmentState {
  const isPrefix = cached !== null && cached.plan === plan && cached.count > 0 && chain.decisions[cached.count - 1] === cached.last;
  const derived = isPrefix ? cached : createAssignmentState(plan);
  for (const entry of chain.decisions.slice(derived.count)) applyDecision(derived, entry, policy);
  return derived;
}
