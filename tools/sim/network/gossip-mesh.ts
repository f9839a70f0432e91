// Models gossipsub under the cost model, with the settings of node/adapters/mesh/gossip.ts. A message travels hop by
// hop over a mesh of about four peers per node, and queues in each node's event loop. Nodes that the mesh missed fetch
// it after an IHAVE in one of the next three heartbeats. A dead peer stays in the mesh until its connection is seen to
// close.

import type { Gossip } from '../../../node/core/messages.ts';
import { COST_MS, type CostSpec, oneWayMs } from '../costs.ts';
import { isUp, type SimNode, type SimWorld } from '../world.ts';
import { messageBytes } from './message-size.ts';
import { receiveCostMs, transitMs } from './wan.ts';

const D = 4;
const D_LOW = 3;
const D_HIGH = 8;
const D_LAZY = 1;
const HEARTBEAT_MS = 1000;
const ANNOUNCED_HEARTBEATS = 3;
/** Overhead of the author, sequence number, key and signature. */
const SIGNED_BYTES = 150;

/** The connections that a node believes it has, and those among them that carry gossip. */
export interface GossipPeers {
  readonly connected: SimNode[];
  readonly mesh: SimNode[];
}

export const createGossipPeers = (): GossipPeers => ({ connected: [], mesh: [] });

function remove(nodes: SimNode[], node: SimNode): void {
  const index = nodes.indexOf(node);
  if (index >= 0) nodes.splice(index, 1);
}

export function addPeer(node: SimNode, peer: SimNode): void {
  if (!node.peers.connected.includes(peer)) node.peers.connected.push(peer);
}

export function removePeer(node: SimNode, peer: SimNode): void {
  remove(node.peers.connected, peer);
  remove(node.peers.mesh, peer);
}

/** Picks up to `count` connected peers outside the mesh, starting at a random position. */
function pickNonMeshPeers(world: SimWorld, node: SimNode, count: number, isWanted: (peer: SimNode) => boolean): SimNode[] {
  const { connected, mesh } = node.peers;
  const picked: SimNode[] = [];
  if (count <= 0 || connected.length === mesh.length) return picked;
  const first = world.random.network.integer(0, connected.length - 1);
  for (let step = 0; step < connected.length && picked.length < count; step++) {
    const peer = connected[(first + step) % connected.length]!;
    if (!mesh.includes(peer) && isWanted(peer)) picked.push(peer);
  }
  return picked;
}

/** The gossipsub heartbeat of all nodes: a node with too few mesh peers grafts peers that have room. */
export function maintainMeshes(world: SimWorld): void {
  world.eventQueue.after(HEARTBEAT_MS, () => maintainMeshes(world));
  for (const node of world.nodes) {
    const { mesh } = node.peers;
    if (node.status !== 'live' || mesh.length >= D_LOW) continue;
    const hasRoom = ({ peers }: SimNode): boolean => peers.mesh.length < D_HIGH && peers.connected.includes(node);
    for (const peer of pickNonMeshPeers(world, node, D - mesh.length, hasRoom)) {
      mesh.push(peer);
      if (!peer.peers.mesh.includes(node)) peer.peers.mesh.push(node);
    }
  }
}

interface Flood {
  readonly costs: CostSpec;
  readonly author: SimNode;
  readonly gossip: Gossip;
  readonly bytes: number;
  /** By node index: true time at which the first copy arrives. */
  readonly arrivalMs: Float64Array;
  /** By node index: how many heartbeats will still announce it. */
  readonly announcementsLeft: Uint8Array;
  /** Decides whether one copy is lost between two nodes. */
  readonly isLost: (from: SimNode, to: SimNode) => boolean;
}

function sendCopy(world: SimWorld, flood: Flood, from: SimNode, to: SimNode, waitMs: number): void {
  const { eventQueue } = world;
  const arrivalMs = eventQueue.nowMs + waitMs + transitMs(world, flood.costs, from, to, flood.bytes);
  if (arrivalMs >= flood.arrivalMs[to.index]! || !isUp(to) || flood.isLost(from, to)) return;
  flood.arrivalMs[to.index] = arrivalMs;
  const { incarnation } = to;
  eventQueue.at(arrivalMs, () => {
    if (to.incarnation !== incarnation || flood.arrivalMs[to.index] !== arrivalMs) return;
    const run = (): void => {
      flood.announcementsLeft[to.index] = ANNOUNCED_HEARTBEATS;
      for (const peer of to.peers.mesh) if (peer !== from && peer !== flood.author) sendCopy(world, flood, to, peer, 0);
      world.step(to, { type: 'gossip', nowMs: 0, from: flood.author.id, gossip: flood.gossip });
    };
    world.deliver(to, { type: 'job', costMs: COST_MS.gossip + receiveCostMs(flood.bytes), run });
  });
}

/** Each node that lacks the message requests it from the first peer that announces it, which takes an extra round trip. */
function announce(world: SimWorld, flood: Flood): void {
  const { announcementsLeft, arrivalMs } = flood;
  for (const node of world.nodes) {
    if (node.status !== 'live' || arrivalMs[node.index] !== Number.POSITIVE_INFINITY) continue;
    const announcer = node.peers.connected.find(({ index, status, peers }) => {
      if (status !== 'live' || announcementsLeft[index] === 0 || peers.mesh.includes(node)) return false;
      return world.random.network.bernoulli(D_LAZY / Math.max(1, peers.connected.length - peers.mesh.length));
    });
    if (announcer === undefined || flood.isLost(node, announcer)) continue;
    sendCopy(world, flood, announcer, node, 2 * oneWayMs(flood.costs, announcer.index, node.index));
  }
  if (!announcementsLeft.some((remaining) => remaining > 0)) return;
  for (const { index } of world.nodes) if (announcementsLeft[index]! > 0) announcementsLeft[index]! -= 1;
  world.eventQueue.after(HEARTBEAT_MS, () => announce(world, flood));
}

export function floodMesh(world: SimWorld, costs: CostSpec, author: SimNode, gossip: Gossip, isLost: Flood['isLost']): void {
  const { size } = world.network;
  const arrivalMs = new Float64Array(size).fill(Number.POSITIVE_INFINITY);
  const announcementsLeft = new Uint8Array(size);
  const flood: Flood = { costs, author, gossip, bytes: SIGNED_BYTES + messageBytes(gossip), arrivalMs, announcementsLeft, isLost };
  arrivalMs[author.index] = world.eventQueue.nowMs;
  announcementsLeft[author.index] = ANNOUNCED_HEARTBEATS;
  const { mesh } = author.peers;
  for (const peer of [...mesh, ...pickNonMeshPeers(world, author, D - mesh.length, () => true)]) sendCopy(world, flood, author, peer, 0);
  world.eventQueue.after(world.random.network.between(0, HEARTBEAT_MS), () => announce(world, flood));
}
