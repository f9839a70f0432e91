// Models the mesh. A link is a connection, and a direct message opens one if needed. Messages on a link stay in order
// unless they are randomly reordered; a lost message represents a stream reset. Gossip reaches every transitively
// linked node, with independent delay and loss per delivery.
//
// `blocked` is directed, so partitions can be one-way. A link across a partition breaks after a delay, and both ends
// are notified. Under the cost model, wan.ts and gossip-mesh.ts determine the latencies. Nodes that firewall.ts
// separates connect through a seed or a voter, and lose that link with it.

import type { Gossip, Message, NodeId } from '../../../node/core/messages.ts';
import type { SimWork } from '../event-loop.ts';
import { isUp, type SimNode, type SimWorld } from '../world.ts';
import { canDial, DIAL_TIMEOUT_MS } from './firewall.ts';
import { addPeer, floodMesh, removePeer } from './gossip-mesh.ts';
import { messageBytes } from './message-size.ts';
import { deliverAfter, pairKey, receiveCostMs, simulateHandshake, transitMs } from './wan.ts';

export interface SimNetwork {
  readonly size: number;
  /** `links[a * size + b]` is 1 if a and b are connected. Symmetric. */
  readonly links: Uint8Array;
  /** `blocked[a * size + b]` counts the partitions that block traffic from a to b. */
  readonly blocked: Uint8Array;
  /** True time of the last delivery scheduled from a to b. */
  readonly lastArrivalMs: Float64Array;
  /** The nodes that each node's gossip reaches. Computed lazily after a topology change. */
  readonly reach: (readonly number[] | null)[];
  /** The links that pass through a relay, by node pair. */
  readonly relayed: Map<number, { readonly a: SimNode; readonly b: SimNode; readonly relay: SimNode }>;
  /** Callbacks waiting for a pending handshake, by node pair. */
  readonly opening: Map<number, (() => void)[]>;
}

const JOINING_MS = 5000;

export const createNetwork = (size: number): SimNetwork => ({
  size,
  links: new Uint8Array(size * size),
  blocked: new Uint8Array(size * size),
  lastArrivalMs: new Float64Array(size * size),
  reach: new Array<readonly number[] | null>(size).fill(null),
  relayed: new Map(),
  opening: new Map(),
});

export const topologyChanged = (network: SimNetwork): void => {
  network.reach.fill(null);
};

/** Notifies `node` that its connection to `peer` has opened or closed. */
function notify(world: SimWorld, node: SimNode, peer: SimNode, type: 'peer-up' | 'peer-down', delayMs: number): void {
  const run = (): void => {
    if (world.spec.costs !== undefined) (type === 'peer-up' ? addPeer : removePeer)(node, peer);
    // A late notice of a closed connection must not outlive its replacement, which libp2p reports in order.
    world.step(
      node,
      type === 'peer-up' ? { type, nowMs: 0, peer: peer.id, isRelayed: isRelayed(world, node, peer) } : { type, nowMs: 0, peer: peer.id },
    );
    if (type === 'peer-down' && isLinked(world.network, node.index, peer.index)) notify(world, node, peer, 'peer-up', 0);
  };
  // A connection that has been reopened in the meantime stays in the gossip mesh.
  const isStale = (): boolean => world.spec.costs !== undefined && (type === 'peer-up') !== isLinked(world.network, node.index, peer.index);
  deliverAfter(world, node, delayMs, { type: 'job', costMs: 0, run: () => (isStale() ? undefined : run()) });
}

export const isLinked = (network: SimNetwork, a: number, b: number): boolean => network.links[a * network.size + b] === 1;
export const isBlocked = (network: SimNetwork, a: number, b: number): boolean => network.blocked[a * network.size + b]! > 0;

const isRelayed = (world: SimWorld, a: SimNode, b: SimNode): boolean =>
  world.network.relayed.size > 0 && world.network.relayed.has(pairKey(world, a, b));
const isDirect = (world: SimWorld, a: SimNode, b: SimNode): boolean => isLinked(world.network, a.index, b.index) && !isRelayed(world, a, b);

/** Returns whether a firewall keeps `node` from `peer`, and no relay connects them. Healing does not change that. */
export const isFirewalled = (world: SimWorld, node: SimNode, peer: SimNode): boolean =>
  node !== peer && peer.spec.closedTo?.includes(node.index) === true && !isLinked(world.network, node.index, peer.index);

function findRelay(world: SimWorld, a: SimNode, b: SimNode): SimNode | undefined {
  if (b.spec.isBehindNat === true) return undefined;
  const isRelay = ({ id, spec }: SimNode): boolean => spec.role === 'witness' || a.state!.chain.voters.has(id);
  return world.nodes.find((node) => isRelay(node) && isDirect(world, a, node) && isDirect(world, node, b));
}

/** Performs a `dial` effect. The kernel of a paused node still accepts connections, so that dial does not fail. */
export function dialPeer(world: SimWorld, node: SimNode, peer: SimNode): void {
  connect(world, node, peer);
  if (isDirect(world, node, peer) || peer.status === 'paused' || !node.state!.reachability.probes.has(peer.id)) return;
  deliverAfter(world, node, DIAL_TIMEOUT_MS, { type: 'peer-unreachable', nowMs: 0, peer: peer.id });
}

/** Connects two nodes if they can reach each other, directly if possible. Returns true if they are connected afterward. */
export function connect(world: SimWorld, a: SimNode, b: SimNode): boolean {
  const { network } = world;
  if (a === b || isDirect(world, a, b)) return a !== b;
  if (!isUp(a) || b.status !== 'live' || isBlocked(network, a.index, b.index) || isBlocked(network, b.index, a.index)) return false;
  const key = pairKey(world, a, b);
  if (canDial(a, b)) network.relayed.delete(key);
  else {
    if (network.relayed.has(key)) return true;
    const relay = findRelay(world, a, b);
    if (relay === undefined) return false;
    // A node that is reached through a relay dials back.
    if (!canDial(b, a)) network.relayed.set(key, { a, b, relay });
  }
  network.links[a.index * network.size + b.index] = 1;
  network.links[b.index * network.size + a.index] = 1;
  topologyChanged(network);
  const onOpen = (): void => {
    notify(world, a, b, 'peer-up', world.random.network.between(0.5, 5));
    notify(world, b, a, 'peer-up', world.random.network.between(0.5, 5));
  };
  if (world.spec.costs === undefined) onOpen();
  else simulateHandshake(world, world.spec.costs, a, b, onOpen, () => disconnect(world, a, b, 0));
  return true;
}

export function disconnect(world: SimWorld, a: SimNode, b: SimNode, noticeMs: number): void {
  const { network } = world;
  if (!isLinked(network, a.index, b.index)) return;
  network.links[a.index * network.size + b.index] = 0;
  network.links[b.index * network.size + a.index] = 0;
  topologyChanged(network);
  network.opening.delete(pairKey(world, a, b));
  network.relayed.delete(pairKey(world, a, b));
  notify(world, a, b, 'peer-down', world.random.network.between(0, noticeMs));
  notify(world, b, a, 'peer-down', world.random.network.between(0, noticeMs));
}

/**
 * Closes all links of a dead node. Peers notice quickly if the operating system closes the connections, and late if the
 * whole host is gone.
 */
export function dropLinks(world: SimWorld, node: SimNode, noticeMs: number): void {
  for (const peer of world.nodes) disconnect(world, node, peer, noticeMs);
  for (const { a, b, relay } of world.network.relayed.values()) if (relay === node) disconnect(world, a, b, noticeMs);
}

function delayMs(world: SimWorld): number {
  const { network, chance: random } = { network: world.spec.network, chance: world.random.network };
  const base = random.skewedLow(network.delayMsMin, network.delayMsMax);
  return random.bernoulli(0.005) ? base * 5 : base;
}

export function sendMessage(world: SimWorld, from: SimNode, to: NodeId, message: Message): void {
  const bytes = world.spec.costs === undefined ? 0 : messageBytes(message);
  const isLowPriority = world.spec.costs !== undefined && world.nodeById.get(to)?.state?.chain.voters.has(from.id) === false;
  transmit(world, from, to, bytes, (target) => world.step(target, { type: 'message', nowMs: 0, from: from.id, message }), isLowPriority);
}

/**
 * Sends `bytes` on a direct stream. `onArrival` runs in the receiver's event loop. It does not run if the message is
 * lost, and runs twice if it is duplicated.
 */
export function transmit(
  world: SimWorld,
  from: SimNode,
  to: NodeId,
  bytes: number,
  onArrival: (target: SimNode) => void,
  isLowPriority = false,
): void {
  const target = world.nodeById.get(to);
  if (target === undefined || target === from || !isUp(target)) return;
  const { network, counts } = world;
  const { costs } = world.spec;
  const random = world.random.network;
  let openMs = 0;
  if (!isLinked(network, from.index, target.index)) {
    if (!connect(world, from, target)) return;
    openMs = 2 * delayMs(world);
  }
  const waiting = network.opening.size === 0 ? undefined : network.opening.get(pairKey(world, from, target));
  if (waiting !== undefined) return void waiting.push(() => transmit(world, from, to, bytes, onArrival, isLowPriority));
  const loss = world.isHealed ? 0 : world.spec.network.loss + world.extraLoss;
  if (isBlocked(network, from.index, target.index) || random.bernoulli(loss)) {
    counts.lostMessages += 1;
    return;
  }
  const pair = from.index * network.size + target.index;
  const { eventQueue } = world;
  let arrivalMs = eventQueue.nowMs + (costs === undefined ? openMs + delayMs(world) : transitMs(world, costs, from, target, bytes));
  if (!world.isHealed && random.bernoulli(world.spec.network.overtaking)) counts.overtakings += 1;
  else if (arrivalMs <= network.lastArrivalMs[pair]!) arrivalMs = network.lastArrivalMs[pair]! + 0.001;
  if (arrivalMs > network.lastArrivalMs[pair]!) network.lastArrivalMs[pair] = arrivalMs;
  const job: SimWork = { type: 'job', costMs: costs === undefined ? 0 : receiveCostMs(bytes), run: () => onArrival(target), isLowPriority };
  deliverAfter(world, target, arrivalMs - eventQueue.nowMs, job);
  if (world.isHealed || !random.bernoulli(world.spec.network.duplicates)) return;
  counts.duplicates += 1;
  deliverAfter(world, target, arrivalMs - eventQueue.nowMs + delayMs(world), job);
}

/** Returns the nodes that gossip from `source` can reach over unblocked links. A paused node does not forward gossip. */
function reachOf(world: SimWorld, source: SimNode): readonly number[] {
  const { network, nodes } = world;
  const cached = network.reach[source.index];
  if (cached) return cached;
  const seen = new Uint8Array(network.size);
  seen[source.index] = 1;
  const reached: number[] = [source.index];
  for (let at = 0; at < reached.length; at++) {
    const hop = reached[at]!;
    if (at > 0 && nodes[hop]!.status !== 'live') continue;
    for (let next = 0; next < network.size; next++) {
      if (seen[next] === 1 || network.links[hop * network.size + next] === 0 || isBlocked(network, hop, next)) continue;
      seen[next] = 1;
      reached.push(next);
    }
  }
  reached.shift();
  network.reach[source.index] = reached;
  return reached;
}

function isGossipLost(world: SimWorld, from: SimNode, to: SimNode): boolean {
  const { eventQueue, spec } = world;
  const isJoining = eventQueue.nowMs - to.bornMs < JOINING_MS || eventQueue.nowMs - from.bornMs < JOINING_MS;
  const loss = isJoining ? spec.network.gossipLossJoining : world.isHealed ? 0.002 : spec.network.gossipLoss + world.extraLoss;
  return world.random.network.bernoulli(loss);
}

export function publishGossip(world: SimWorld, from: SimNode, gossip: Gossip): void {
  const { network, spec } = world;
  if (spec.costs !== undefined) {
    const isLost = (a: SimNode, b: SimNode): boolean =>
      !isLinked(network, a.index, b.index) || isBlocked(network, a.index, b.index) || isGossipLost(world, a, b);
    return floodMesh(world, spec.costs, from, gossip, isLost);
  }
  for (const index of reachOf(world, from)) {
    const target = world.nodes[index]!;
    if (!isUp(target) || isGossipLost(world, from, target)) continue;
    deliverAfter(world, target, delayMs(world) * 1.5, { type: 'gossip', nowMs: 0, from: from.id, gossip });
  }
}
