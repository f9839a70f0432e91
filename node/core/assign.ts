// Decides which node runs which shard. Every node computes the same result from the plan and the roster, decision by decision,
// and the epoch of a shard counts its owners. The method is greedy list scheduling (Graham 1969): the most expensive shards
// are placed first, each on an idle node if there is one, and otherwise on the node whose utilization stays lowest.
// Costs are estimates, so a shard for which no node has room is placed nevertheless.
// Placing S shards on N nodes costs O(S log N), and a lost node moves only its own shards.

import { canonicalJson } from '../base/canonical-json.ts';
import { createHeap, type Heap } from '../base/heap.ts';
import type { NodeLoad } from '../plan/overload.ts';
import type { Plan, Shard, ShardId } from '../plan/plan-types.ts';
import type { Capabilities, NodeId, RosterMember } from './messages.ts';
import { type Exclusion, isExcluded } from './trouble/work.ts';

export interface Assignment {
  /** Owner by shard ID. Null if the shard is unplaceable, or was lost under a policy that tolerates node loss. */
  readonly owners: readonly (NodeId | null)[];
  /** Epoch by shard ID. 0 if the shard has never had an owner. */
  readonly epochs: readonly number[];
  readonly unplaceable: readonly { readonly shard: ShardId; readonly reason: string }[];
}

interface Bin {
  readonly node: NodeId;
  readonly capabilities: Capabilities;
  readonly exclusion: Exclusion | undefined;
  filledMillicores: number;
}

/** Shards of one kind and type and with the same constraints, and the nodes that may run them. */
interface Batch {
  /** The first of the shards. */
  readonly sample: Shard;
  readonly shards: readonly Shard[];
  readonly eligible: readonly Bin[];
}

export const emptyAssignment = (plan: Plan): Assignment => ({
  owners: plan.shards.map(() => null),
  epochs: plan.shards.map(() => 0),
  unplaceable: [],
});

export function canRun(shard: Shard, capabilities: Capabilities): boolean {
  if (!capabilities.types.includes(shard.type)) return false;
  for (const [label, required] of Object.entries(shard.constraints)) if (capabilities.labels[label] !== required) return false;
  return true;
}

function unplaceableReason(shard: Shard, bins: readonly Bin[]): string {
  if (bins.length === 0) return 'no load node is left';
  if (bins.some((bin) => canRun(shard, bin.capabilities))) return 'every suitable node has reported that it cannot run it';
  if (!bins.some((bin) => bin.capabilities.types.includes(shard.type))) return `no node can run endpoints of type '${shard.type}'`;
  const labels = Object.entries(shard.constraints).map(([label, value]) => `${label}=${value}`);
  return `no node that runs '${shard.type}' has the label ${labels.join(', ')}`;
}

const utilization = (bin: Bin, addedMillicores = 0): number =>
  (bin.filledMillicores + addedMillicores) / bin.capabilities.capacityMillicores;
const isIdleWithRoom = (bin: Bin, millicores: number): boolean => bin.filledMillicores === 0 && utilization(bin, millicores) <= 1;
const byNodeId = (a: Bin, b: Bin): number => (a.node < b.node ? -1 : 1);

function batchesOf(shards: readonly Shard[], bins: readonly Bin[]): Batch[] {
  const restrictedGroups = new Set(
    bins.flatMap(({ exclusion }) => (exclusion === undefined || exclusion.work === 'all' ? [] : exclusion.work)),
  );
  const shardsByKind = Map.groupBy(shards, ({ kind, type, constraints, groupIndex }) =>
    canonicalJson([kind, type, constraints, restrictedGroups.has(groupIndex) ? groupIndex : null]),
  );
  return [...shardsByKind.values()].map((similarShards) => ({
    sample: similarShards[0]!,
    shards: similarShards,
    eligible: bins.filter((bin) => canRun(similarShards[0]!, bin.capabilities) && !isExcluded(bin, similarShards[0]!.groupIndex)),
  }));
}

/**
 * Returns batches of equal cost in the order of placement. Endpoints come before meetings, so that an idle node gets real load.
 * Shards with few eligible nodes come before shards that can run anywhere, so that the latter do not take their room.
 */
function placementOrder(shards: readonly Shard[], bins: readonly Bin[]): Batch[] {
  const batches = batchesOf(shards, bins).flatMap(({ shards: similarShards, eligible }) =>
    [...Map.groupBy(similarShards, (shard) => shard.costMillicores).values()].map((equalCostShards) => ({
      sample: equalCostShards[0]!,
      shards: equalCostShards,
      eligible,
    })),
  );
  return batches.sort(
    (a, b) =>
      Number(a.sample.kind === 'meetings') - Number(b.sample.kind === 'meetings') ||
      a.eligible.length - b.eligible.length ||
      b.sample.costMillicores - a.sample.costMillicores ||
      a.sample.id - b.sample.id,
  );
}

/** Orders the bins as receivers of one more shard of this cost, with the best choice first. */
function receiversOf(bins: readonly Bin[], costMillicores: number): Heap<Bin> {
  return createHeap(
    [...bins],
    (a, b) =>
      Number(isIdleWithRoom(b, costMillicores)) - Number(isIdleWithRoom(a, costMillicores)) ||
      utilization(a, costMillicores) - utilization(b, costMillicores) ||
      byNodeId(a, b),
  );
}

/** Gives an owner to each shard if any node is eligible. All shards of the batch have the same cost. */
function placeBatch({ sample: { costMillicores }, shards, eligible }: Batch, placed: Map<ShardId, Bin>): void {
  const receivers = receiversOf(eligible, costMillicores);
  for (const shard of shards) {
    const bin = receivers.pop();
    if (bin === undefined) return;
    placed.set(shard.id, bin);
    bin.filledMillicores += costMillicores;
    receivers.push(bin);
  }
}

/** Moves shards from the busiest nodes to joiners while that evens out the load. A node never gives up its last shard. */
function moveToJoiners({ shards, eligible }: Batch, placed: Map<ShardId, Bin>, joiners: ReadonlySet<NodeId>): void {
  const shardsByBin = Map.groupBy(shards, (shard) => placed.get(shard.id)!);
  const donors = createHeap(
    [...shardsByBin.keys()].filter((bin) => !joiners.has(bin.node)),
    (a, b) => utilization(b) - utilization(a) || byNodeId(a, b),
  );
  const receivers = receiversOf(
    eligible.filter((bin) => joiners.has(bin.node)),
    Math.min(...shards.map((shard) => shard.costMillicores)),
  );
  for (let turn = 0; ; turn++) {
    const [donor, receiver] = [donors.pop(), receivers.pop()];
    if (donor === undefined || receiver === undefined) return;
    const donorShards = shardsByBin.get(donor)!;
    // The position rotates, so that joiners get shards of all groups.
    const at = turn % donorShards.length;
    const { id, costMillicores } = donorShards[at]!;
    const improvesBalance = isIdleWithRoom(receiver, costMillicores) || utilization(receiver, costMillicores) < utilization(donor);
    if (improvesBalance && donor.filledMillicores > costMillicores) {
      donorShards.splice(at, 1);
      placed.set(id, receiver);
      donor.filledMillicores -= costMillicores;
      receiver.filledMillicores += costMillicores;
      if (donorShards.length > 0) donors.push(donor);
    }
    receivers.push(receiver);
  }
}

export interface PlacementRequest {
  readonly plan: Plan;
  readonly previous: Assignment;
  /** Load nodes that are in the roster and not down. */
  readonly nodes: readonly RosterMember[];
  /** Shards that need an owner or may change owner. All others stay where they are. */
  readonly movable: ReadonlySet<ShardId>;
  /** If set, a movable shard that already has an owner may move only to one of these joiners. */
  readonly onlyTo: ReadonlySet<NodeId> | null;
}

/** Fills the nodes with the shards that they own. `placed` has the movable ones among them. */
function fillBins({ plan, previous, nodes, movable, onlyTo }: PlacementRequest): { bins: Bin[]; placed: Map<ShardId, Bin> } {
  const bins = nodes
    .filter(({ role }) => role === 'load')
    .map(({ node, capabilities, exclusion }): Bin => ({ node, capabilities, exclusion, filledMillicores: 0 }));
  const binByNode = new Map<NodeId | null | undefined, Bin>(bins.map((bin) => [bin.node, bin]));
  // A movable shard keeps its capacity on its current owner until a joiner takes it.
  const placed = new Map<ShardId, Bin>();
  for (const shard of plan.shards) {
    const bin = binByNode.get(previous.owners[shard.id]);
    if (bin === undefined || (onlyTo === null && movable.has(shard.id))) continue;
    bin.filledMillicores += shard.costMillicores;
    if (movable.has(shard.id)) placed.set(shard.id, bin);
  }
  return { bins, placed };
}

/** Returns the movable shards that even out the load by moving to joiners. A joiner with more than the mean load gives up shards too. */
export function shardsForJoiners(request: Omit<PlacementRequest, 'onlyTo'>, joiners: ReadonlySet<NodeId>): ShardId[] {
  const { plan, previous } = request;
  const { bins, placed } = fillBins({ ...request, onlyTo: joiners });
  const ownedShards = plan.shards.filter(({ id }) => placed.has(id));
  for (const batch of batchesOf(ownedShards, bins)) {
    const totalOf = (amountOf: (bin: Bin) => number): number => batch.eligible.reduce((sum, bin) => sum + amountOf(bin), 0);
    const meanUtilization = totalOf((bin) => bin.filledMillicores) / totalOf((bin) => bin.capabilities.capacityMillicores);
    const receivers = batch.eligible.filter((bin) => joiners.has(bin.node) && utilization(bin) < meanUtilization);
    moveToJoiners(batch, placed, new Set(receivers.map(({ node }) => node)));
  }
  return ownedShards.map(({ id }) => id).filter((id) => placed.get(id)?.node !== previous.owners[id]);
}

/** Places the movable shards. The result does not depend on the order of `nodes`. */
export function placeShards(request: PlacementRequest): Assignment {
  const { plan, previous, movable, onlyTo } = request;
  const { bins, placed } = fillBins(request);
  const shards = plan.shards.filter((shard) => movable.has(shard.id));
  const ownedShards = shards.filter((shard) => placed.has(shard.id));
  const ownerlessBatches = (): Batch[] =>
    placementOrder(
      shards.filter((shard) => !placed.has(shard.id)),
      bins,
    );
  for (const batch of ownerlessBatches()) placeBatch(batch, placed);
  if (onlyTo !== null) for (const batch of batchesOf(ownedShards, bins)) moveToJoiners(batch, placed, onlyTo);

  const owners = [...previous.owners];
  const epochs = [...previous.epochs];
  for (const { id } of shards) {
    const owner = placed.get(id)?.node ?? null;
    if (owner !== null && owner !== owners[id]) epochs[id] = (epochs[id] ?? 0) + 1;
    owners[id] = owner;
  }
  // A shard that an earlier decision could not place stays unplaceable unless it is movable.
  const unplaceable = previous.unplaceable.filter(({ shard }) => !movable.has(shard));
  for (const batch of ownerlessBatches()) {
    const reason = unplaceableReason(batch.sample, bins);
    for (const { id } of batch.shards) unplaceable.push({ shard: id, reason });
  }
  return { owners, epochs, unplaceable };
}

/** Returns the estimated load of each node that owns a shard. */
export function nodeLoadsOf(plan: Plan, { owners }: Assignment, nodes: readonly RosterMember[]): NodeLoad[] {
  const shardsByOwner = Map.groupBy(plan.shards, ({ id }) => owners[id]);
  return nodes.flatMap(({ node, capabilities: { capacityMillicores } }) => {
    const millicores = shardsByOwner.get(node)?.reduce((sum, shard) => sum + shard.costMillicores, 0);
    return millicores === undefined ? [] : { millicores, capacityMillicores };
  });
}

/** Computes the initial assignment of a plan to these nodes. The `plan` command shows it, and the sealed roster produces it. */
export function assign(plan: Plan, nodes: readonly RosterMember[]): Assignment {
  const movable = new Set(plan.shards.map((shard) => shard.id));
  return placeShards({ plan, previous: emptyAssignment(plan), nodes, movable, onlyTo: null });
}
