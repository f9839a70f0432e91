// Injects the faults of a schedule. Each fault starts at its time and, if it has a duration, ends after it or at the
// heal, whichever is first. `heal` ends all faults: links are restored, disks are fast again, paused nodes resume, and
// crashed nodes that are meant to return restart.

import { unreachable } from '../../node/base/assert.ts';
import { forgedCommandFor, intrude } from './intruder.ts';
import { mockSignCommand } from './mock-crypto.ts';
import { firstAddresses } from './network/firewall.ts';
import { connect, disconnect, dropLinks, isLinked, topologyChanged } from './network/network.ts';
import { crashNode, pauseNode, resumeNode, startNode } from './node-runner.ts';
import type { FaultSpec } from './spec.ts';
import { crashWorkers } from './workers.ts';
import { isUp, type SimNode, type SimWorld } from './world.ts';

/** A broken connection is detected within this time (keep-alive). A paused process keeps its connections for any duration. */
const DETECTION_MS_MAX = 9000;
/** The time that node/adapters/mesh/recovery.ts needs to notice a dead connection that it accepted, and to dial the peer. */
export const REPAIR_MS_MAX = 3500;

function targetOf(world: SimWorld, fault: FaultSpec): SimNode {
  if (fault.target !== 'coordinator') return world.nodes[fault.target]!;
  const { eventQueue } = world;
  const acting = world.nodes.find(
    (node) =>
      isUp(node) && node.state !== null && world.core.isActing(node.state, node.clock.offsetMs + eventQueue.nowMs * node.clock.rate),
  );
  return acting ?? world.nodes[Math.floor(fault.atMs) % world.nodes.length]!;
}

/**
 * Blocks every (from, to) pair that `shouldBlock` selects, and closes their connections after a delay. Reverted after
 * the fault's duration.
 */
function blockLinks(world: SimWorld, fault: FaultSpec, shouldBlock: (from: SimNode, to: SimNode) => boolean): void {
  const { network, nodes, eventQueue, random } = world;
  const pairs: (readonly [SimNode, SimNode])[] = [];
  for (const from of nodes) for (const to of nodes) if (from !== to && shouldBlock(from, to)) pairs.push([from, to]);
  const adjustBlocks = (delta: number): void => {
    for (const [from, to] of pairs) network.blocked[from.index * network.size + to.index]! += delta;
    topologyChanged(network);
  };
  adjustBlocks(1);
  let isOver = false;
  for (const [from, to] of fault.kind === 'outage' || fault.kind === 'new-address' ? [] : pairs) {
    eventQueue.after(random.network.between(300, DETECTION_MS_MAX), () => {
      if (!isOver) disconnect(world, from, to, 50);
    });
  }
  const end = (): void => {
    if (isOver) return;
    isOver = true;
    adjustBlocks(-1);
    world.trace.note(eventQueue.nowMs, `${fault.kind} ends`);
  };
  eventQueue.at(Math.min(eventQueue.nowMs + fault.durationMs, world.spec.healMs), end);
}

function partition(world: SimWorld, fault: FaultSpec): void {
  const side = new Set<SimNode>();
  const sideSize = Math.max(1, Math.round(world.nodes.length * fault.amount));
  side.add(targetOf(world, fault));
  while (side.size < sideSize) side.add(world.random.network.pick(world.nodes));
  world.trace.note(world.eventQueue.nowMs, `${fault.kind}: ${[...side].map((node) => node.id).join(' ')} | the rest`);
  const isOneWay = fault.kind === 'one-way';
  if (isOneWay) world.counts.oneWays += 1;
  else world.counts.partitions += 1;
  blockLinks(world, fault, (from, to) => side.has(from) !== side.has(to) && (!isOneWay || side.has(from)));
}

function isolate(world: SimWorld, fault: FaultSpec, target: SimNode): void {
  world.counts.partitions += 1;
  blockLinks(world, fault, (from, to) => from === target || to === target);
}

/**
 * The node's connections stay silent until it has noticed that and dials their peers. These cannot dial it before they
 * have its new address from the log.
 */
function changeAddress(world: SimWorld, fault: FaultSpec, target: SimNode): void {
  const { eventQueue, network, nodes, random, spec } = world;
  world.counts.newAddresses += 1;
  const silentMs = fault.durationMs + random.network.between(0, REPAIR_MS_MAX);
  blockLinks(world, { ...fault, durationMs: silentMs }, (from, to) => from === target || to === target);
  eventQueue.at(Math.min(eventQueue.nowMs + silentMs, spec.healMs), () => {
    const peers = nodes.filter(({ index }) => isLinked(network, target.index, index));
    dropLinks(world, target, 0);
    target.moves += 1;
    for (const peer of peers) connect(world, target, peer);
    world.deliver(target, { type: 'addresses-changed', nowMs: 0, addresses: firstAddresses(target) });
  });
}

function crash(world: SimWorld, fault: FaultSpec, target: SimNode): void {
  const isPermanent = fault.kind === 'crash-for-good';
  crashNode(world, target, isPermanent && world.random.nodes.bernoulli(0.5));
  if (isPermanent) {
    target.isGone = true;
    return;
  }
  world.eventQueue.at(Math.min(world.eventQueue.nowMs + fault.durationMs, world.spec.healMs), () => {
    if (target.status === 'crashed' && !target.isGone) startNode(world, target);
  });
}

export const isGracefulLeave = ({ kind, amount }: FaultSpec): boolean => kind === 'disk-full' || (kind === 'signal-leave' && amount < 0.7);

/**
 * The instance is terminated when the notice expires, or at the heal at the latest (no fault occurs later), whether or
 * not its node has left.
 */
function spotNotice(world: SimWorld, fault: FaultSpec, target: SimNode): void {
  world.counts.spotNotices += 1;
  world.deliver(target, {
    type: 'signal',
    nowMs: 0,
    mode: 'leave',
    why: { reason: 'its instance is being reclaimed', graceMsMax: fault.amount },
  });
  world.eventQueue.at(Math.min(world.eventQueue.nowMs + fault.durationMs, world.spec.healMs), () => {
    if (isUp(target)) crashNode(world, target, false);
    target.isGone = true;
  });
}

function sendOperatorCommand(world: SimWorld, fault: FaultSpec, target: SimNode): void {
  const { runId } = world.spec.manifest;
  if (fault.kind === 'forged-order') {
    world.counts.forgedOrders += 1;
    world.deliver(target, { type: 'order', nowMs: 0, order: forgedCommandFor(world, fault.amount) });
    return;
  }
  if (!isUp(target)) return;
  if (fault.kind === 'stop-order') {
    world.commands.stops += 1;
    world.counts.stops += 1;
    world.deliver(target, {
      type: 'order',
      nowMs: 0,
      order: mockSignCommand({ order: 'stop', runId, mode: fault.amount < 0.5 ? 'drain' : 'now', reason: 'operator' }),
    });
    return;
  }
  world.commands.scales += 1;
  world.counts.scales += 1;
  world.deliver(target, {
    type: 'order',
    nowMs: 0,
    order: mockSignCommand({ order: 'scale', runId, scale: { group: '*', factor: fault.amount, atMs: 0 } }),
  });
}

export function injectFault(world: SimWorld, fault: FaultSpec): void {
  const target = targetOf(world, fault);
  const { eventQueue } = world;
  const endMs = Math.min(eventQueue.nowMs + fault.durationMs, world.spec.healMs);
  world.trace.note(eventQueue.nowMs, `fault ${fault.kind} at ${target.id} for ${fault.durationMs} ms`);
  switch (fault.kind) {
    case 'partition':
    case 'one-way':
      return partition(world, fault);
    case 'isolate':
    case 'outage':
      return isolate(world, fault, target);
    case 'new-address':
      return changeAddress(world, fault, target);
    case 'collect-garbage':
    case 'sigstop':
      pauseNode(world, target);
      return eventQueue.at(endMs, () => resumeNode(world, target));
    case 'crash-restart':
    case 'crash-for-good':
      return crash(world, fault, target);
    case 'worker-crash':
      world.counts.workerCrashes += 1;
      return crashWorkers(world, target.workers, fault.durationMs);
    case 'slow-disk':
      world.counts.slowDisks += 1;
      target.slowDiskUntilMs = endMs;
      target.slowDiskSyncMs = fault.amount;
      return;
    case 'lossy':
      world.extraLoss += fault.amount;
      return eventQueue.at(endMs, () => {
        world.extraLoss -= fault.amount;
      });
    case 'stop-order':
    case 'scale-order':
    case 'forged-order':
      return sendOperatorCommand(world, fault, target);
    case 'intruder':
      return intrude(world, fault.amount);
    case 'abort-wanted':
      world.commands.aborts += 1;
      return world.deliver(target, { type: 'abort-wanted', nowMs: 0, reason: 'aborted-by-threshold', message: 'p95 above 500 ms' });
    case 'signal-leave':
      return world.deliver(target, { type: 'signal', nowMs: 0, mode: isGracefulLeave(fault) ? 'leave' : 'now' });
    case 'spot-notice':
      return spotNotice(world, fault, target);
    case 'disk-full':
      world.counts.fullDisks += 1;
      target.hadFullDisk = true;
      return world.deliver(target, { type: 'storage-degraded', nowMs: 0, message: 'the disk is full' });
    case 'storage-failed':
      return world.deliver(target, { type: 'storage-failed', nowMs: 0, message: 'no space left on device' });
    case 'clock-jumped':
      return world.deliver(target, { type: 'clock-jumped', nowMs: 0, byMs: fault.amount });
    default:
      return unreachable(fault.kind);
  }
}

/** Faults end automatically at healMs. This reconnects the mesh and lets the operator retry. */
export function heal(world: SimWorld): void {
  world.isHealed = true;
  world.trace.note(world.eventQueue.nowMs, 'HEAL');
  for (const node of world.nodes) if (node.status === 'paused') resumeNode(world, node);
  for (const node of world.nodes) if (node.status === 'crashed' && !node.isGone) startNode(world, node);
  const live = world.nodes.filter((node) => node.status === 'live');
  const [first] = live;
  if (first === undefined) return;
  for (const node of live) if (node !== first && world.random.nodes.bernoulli(0.3)) connect(world, node, first);
  // The operator does not know whether the first submission arrived, and submits the same manifest again.
  submit(world, world.random.nodes.pick(live));
}

/** Submits the manifest. If the node is down, retries shortly afterward at another node. */
export function submit(world: SimWorld, node: SimNode): void {
  if (!isUp(node)) return world.eventQueue.after(500, () => submit(world, world.random.nodes.pick(world.nodes)));
  node.hasBundle = true;
  world.deliver(node, { type: 'order', nowMs: 0, order: mockSignCommand({ order: 'manifest', manifest: world.spec.manifest }) });
}
