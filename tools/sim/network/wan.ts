// Models connections between regions under the cost model. A handshake costs round trips and CPU time at both ends. A
// message costs CPU time, the sender's uplink bandwidth and the propagation delay.

import { HANDSHAKES_MAX } from '../../../node/adapters/mesh/handshakes.ts';
import { DEFAULT_MESH_LIMITS } from '../../../node/adapters/mesh/limits.ts';
import { bytesCostMs, COST_MS, type CostSpec, HANDSHAKE_ROUND_TRIPS, oneWayMs, UPLINK_BYTES_PER_MS } from '../costs.ts';
import { occupy, type SimWork } from '../event-loop.ts';
import type { SimNode, SimWorld } from '../world.ts';

/** Maximum queuing delay, as a fraction of the propagation delay. */
const JITTER_RATIO = 0.1;
/** Fraction of packets that are lost. TCP retransmits them after a round trip plus its minimum timeout. */
const RETRANSMIT_RATE = 0.002;
const RETRANSMIT_MS_MIN = 200;

/** Delivers work to a node after a delay, unless the node has restarted by then. */
export function deliverAfter(world: SimWorld, node: SimNode, delayMs: number, work: SimWork): void {
  const incarnation = node.incarnation;
  world.eventQueue.after(delayMs, () => {
    if (node.incarnation === incarnation) world.deliver(node, work);
  });
}

export const pairKey = (world: SimWorld, a: SimNode, b: SimNode): number =>
  Math.min(a.index, b.index) * world.network.size + Math.max(a.index, b.index);

/** The inbound handshakes of one process, queued as in node/adapters/mesh/handshakes.ts. */
export interface Handshakes {
  running: number;
  readonly waiting: (() => void)[];
}

function admitHandshakes(handshakes: Handshakes): void {
  while (handshakes.running < HANDSHAKES_MAX && handshakes.waiting.length > 0) handshakes.waiting.shift()!();
}

/**
 * Simulates `a` dialing `b`. Calls `onOpen` and then the callbacks queued in `network.opening`, or calls `onTimeout`.
 * Calls neither if the connection breaks first.
 */
export function simulateHandshake(
  world: SimWorld,
  costs: CostSpec,
  a: SimNode,
  b: SimNode,
  onOpen: () => void,
  onTimeout: () => void,
): void {
  const { eventQueue, network } = world;
  const { handshakes, incarnation } = b;
  const key = pairKey(world, a, b);
  const waiting = [onOpen];
  network.opening.set(key, waiting);
  const isOpening = (): boolean => network.opening.get(key) === waiting;
  const roundTripMs = 2 * oneWayMs(costs, a.index, b.index);
  const halfMs = (HANDSHAKE_ROUND_TRIPS / 2) * roundTripMs;
  const open = (): void => {
    if (!isOpening()) return;
    network.opening.delete(key);
    for (const run of waiting) run();
  };
  let endsLeft = 2;
  const finishEnd = (): void => {
    endsLeft -= 1;
    if (endsLeft === 0) eventQueue.after(COST_MS.handshake + halfMs, open);
  };
  const accept = (): void => {
    finishEnd();
    eventQueue.after(roundTripMs, () => {
      handshakes.running -= 1;
      admitHandshakes(handshakes);
    });
  };
  const startHandshake = (): void => {
    if (!isOpening() || b.incarnation !== incarnation) return;
    handshakes.running += 1;
    deliverAfter(world, b, 0, { type: 'job', costMs: COST_MS.handshake, run: accept });
  };
  deliverAfter(world, a, halfMs, { type: 'job', costMs: COST_MS.handshake, run: finishEnd });
  eventQueue.after(halfMs, () => {
    handshakes.waiting.push(startHandshake);
    admitHandshakes(handshakes);
  });
  eventQueue.after(DEFAULT_MESH_LIMITS.dialMsMax, () => {
    if (isOpening()) onTimeout();
  });
}

/** Charges the sender for a message and returns the delay until it arrives. */
export function transitMs(world: SimWorld, costs: CostSpec, from: SimNode, to: SimNode, bytes: number): number {
  const { usage } = from;
  const random = world.random.network;
  occupy(world, usage.loop, COST_MS.send + bytesCostMs(bytes));
  usage.sentBytes += bytes;
  usage.uplinkFreeMs = Math.max(usage.uplinkFreeMs, usage.loop.freeMs) + bytes / UPLINK_BYTES_PER_MS;
  const propagationMs = oneWayMs(costs, from.index, to.index);
  const retransmitMs = random.bernoulli(RETRANSMIT_RATE) ? RETRANSMIT_MS_MIN + 2 * propagationMs : 0;
  return usage.uplinkFreeMs - world.eventQueue.nowMs + propagationMs * random.between(1, 1 + JITTER_RATIO) + retransmitMs;
}

export const receiveCostMs = (bytes: number): number => COST_MS.receive + bytesCostMs(bytes);
