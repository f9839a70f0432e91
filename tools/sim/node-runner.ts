// Simulates one node process: the bounded inbox, core steps, disk syncs, effects, ticks, starts, restarts and crashes.
// The core is not stepped during a sync (as in node/runtime/node-loop.ts) or a pause. Under the cost model, work also waits
// while the event loop is busy (event-loop.ts).

import { DEFAULT_MESH_LIMITS } from '../../node/adapters/mesh/limits.ts';
import { hashString } from '../../node/base/rng.ts';
import type { NodeConfig } from '../../node/core/config.ts';
import type { Effects, NodeEvent } from '../../node/core/events.ts';
import { toNodeMs, toTrueMs } from './clock.ts';
import { startDelivery } from './delivery.ts';
import { loseUnsynced, restoredFrom } from './disk.ts';
import { createBacklog, hasWork, occupy, type SimWork, stepCostMs, syncTimeMs, takeWork } from './event-loop.ts';
import { mockVerifyCommand, seal } from './mock-crypto.ts';
import { discoverAddresses, firstAddresses } from './network/firewall.ts';
import { createGossipPeers } from './network/gossip-mesh.ts';
import { connect, dropLinks, isLinked, topologyChanged } from './network/network.ts';
import { makeDurable, performEffects } from './perform.ts';
import { sharedAssignmentOf } from './shared-assignments.ts';
import { founderOf, witnessAloneMs } from './spec.ts';
import { closeWindows } from './windows.ts';
import { createWorkers, killWorkers } from './workers.ts';
import { isUp, type SimNode, type SimWorld } from './world.ts';

/** Maximum delay of a tick after its deadline. The runtime guarantees 50 ms. */
const TICK_LATE_MS = 12;
/** Maximum interval between ticks. Nearly all ticks are triggered by the core's deadlines (`wakeAtMs`). */
const TICK_IDLE_MS = 1000;
/** Maximum number of consecutive steps that leave a deadline in the past. More indicates a busy loop in the core. */
const TICK_STREAK_MAX = 300;
const INBOX_MAX = 50_000;
const SEEDS_DIALED = 3;

/** In smaller swarms every node computes its own assignment, so that differences between nodes are detected. */
const SHARING_NODES_MIN = 50;

const isFree = (world: SimWorld, node: SimNode): boolean =>
  node.status === 'live' && node.syncing === null && node.usage.loop.freeMs <= world.eventQueue.nowMs;

export function deliver(world: SimWorld, node: SimNode, work: SimWork): void {
  if (!isUp(node)) return;
  if (isFree(world, node) && !node.isWaking) return perform(world, node, work);
  // As in the runtime, a tick skips the queue.
  if (work.type === 'tick' && node.isWaking) node.inbox.unshift(work);
  else if (work.type === 'job' && work.isLowPriority === true) node.backlog.jobs.push(work);
  else if (node.inbox.length < INBOX_MAX) node.inbox.push(work);
  wakeWhenFree(world, node);
}

function perform(world: SimWorld, node: SimNode, work: SimWork): void {
  if (work.type !== 'job') return stepNode(world, node, work);
  occupy(world, node.usage.loop, work.costMs);
  work.run();
}

/** No wake-up is needed during a sync or a pause, because the inbox is drained when it ends. */
function wakeWhenFree(world: SimWorld, node: SimNode): void {
  if (node.isWaking || node.status !== 'live' || node.syncing !== null) return;
  node.isWaking = true;
  world.eventQueue.at(node.usage.loop.freeMs, () => {
    node.isWaking = false;
    drainInbox(world, node);
  });
}

export function stepNode(world: SimWorld, node: SimNode, original: NodeEvent): void {
  const event = world.sabotage.event === undefined ? original : world.sabotage.event(original, node, world);
  if (event === null) return;
  const nowMs = toNodeMs(node.clock, world.eventQueue.nowMs);
  (event as { nowMs: number }).nowMs = nowMs;
  let effects = world.core.step(node.state!, event);
  if (world.sabotage.effects !== undefined) effects = world.sabotage.effects(effects, event, node, world);
  world.counts.steps += 1;
  world.trace.step(world.eventQueue.nowMs, node, event, effects);
  world.checkers.afterStep(node, event, effects);
  if (world.spec.costs !== undefined) occupy(world, node.usage.loop, stepCostMs(effects));
  if (effects.persist.length === 0) {
    performEffects(world, node, effects);
    if (isUp(node)) scheduleTick(world, node);
    return;
  }
  startSync(world, node, effects);
}

function startSync(world: SimWorld, node: SimNode, effects: Effects): void {
  node.syncing = effects;
  const incarnation = node.incarnation;
  const { loop } = node.usage;
  const syncMs = syncTimeMs(world, node);
  loop.busyMs += syncMs;
  world.eventQueue.at(Math.max(loop.freeMs, world.eventQueue.nowMs) + syncMs, () => {
    if (node.incarnation !== incarnation || !isUp(node)) return;
    if (node.status === 'paused') node.isSyncedWhilePaused = true;
    else finishSync(world, node);
  });
}

function finishSync(world: SimWorld, node: SimNode): void {
  const effects = node.syncing!;
  node.syncing = null;
  makeDurable(node, effects);
  performEffects(world, node, effects);
  if (isUp(node)) scheduleTick(world, node);
  drainInbox(world, node);
}

function drainInbox(world: SimWorld, node: SimNode): void {
  while (hasWork(node) && isFree(world, node)) perform(world, node, takeWork(node, world.eventQueue.nowMs));
  if (hasWork(node)) wakeWhenFree(world, node);
}

function scheduleTick(world: SimWorld, node: SimNode): void {
  const { eventQueue } = world;
  const wakeMs = Math.max(eventQueue.nowMs, toTrueMs(node.clock, node.state!.wakeAtMs));
  node.tickStreak = wakeMs <= eventQueue.nowMs ? node.tickStreak + 1 : 0;
  if (node.tickStreak > TICK_STREAK_MAX) throw new Error(`${node.id} repeatedly requests a wake-up time in the past`);
  const dueMs = Math.min(wakeMs, eventQueue.nowMs + TICK_IDLE_MS);
  if (node.tickAtMs <= dueMs + TICK_LATE_MS && node.tickAtMs > eventQueue.nowMs) return;
  const atMs = dueMs + world.random.nodes.between(0.05, TICK_LATE_MS);
  node.tickAtMs = atMs;
  const incarnation = node.incarnation;
  eventQueue.at(atMs, () => {
    if (node.incarnation !== incarnation || node.tickAtMs !== atMs || !isUp(node)) return;
    node.tickAtMs = 0;
    deliver(world, node, { type: 'tick', nowMs: 0 });
  });
}

function configOf(world: SimWorld, node: SimNode): NodeConfig {
  const { spec } = node;
  const config: NodeConfig = {
    self: node.id,
    role: spec.role,
    voter: spec.voter,
    founder: founderOf(world.spec),
    capabilities: spec.capabilities,
    addresses: firstAddresses(node),
    version: 'sim',
    machine: spec.machine,
    expectNodes: world.spec.expectNodes,
    expectWitnesses: world.spec.expectWitnesses,
    minNodes: world.spec.minNodes,
    isLedBySeed: world.spec.isLedBySeed === true,
    timing: world.spec.timing,
    ...(spec.role === 'witness' ? { isolatedMsMax: witnessAloneMs(world.spec) } : {}),
    randomSeed: world.spec.seed * 1000 + node.index,
    incarnation: node.incarnation,
    seal: (draft) => {
      const entry = seal(draft);
      world.sealed.add(entry);
      return entry;
    },
    verifyCommand: mockVerifyCommand,
  };
  return world.sabotage.config === undefined ? config : world.sabotage.config(config, node);
}

/** Starts a node, or restarts it from the data that survived on disk. */
export function startNode(world: SimWorld, node: SimNode): void {
  if (isUp(node) || node.status === 'exited') return;
  const isRestart = node.incarnation > 0;
  node.incarnation += 1;
  node.status = 'live';
  node.bornMs = world.eventQueue.nowMs;
  node.inbox = [];
  node.backlog = createBacklog();
  node.syncing = null;
  node.tickAtMs = 0;
  node.peers = createGossipPeers();
  node.handshakes = { running: 0, waiting: [] };
  node.workers = createWorkers(node, node.incarnation);
  if (isRestart) world.counts.restarts += 1;
  if (isRestart && world.random.nodes.bernoulli(0.3))
    node.clock = { ...node.clock, offsetMs: node.clock.offsetMs + world.random.nodes.between(-2000, 2000) };
  node.ghost.contactMs = world.eventQueue.nowMs;
  node.ghost.pausedMs = 0;
  const nowMs = toNodeMs(node.clock, world.eventQueue.nowMs);
  node.state = world.core.createNode(configOf(world, node), nowMs, isRestart ? restoredFrom(node.disk) : undefined);
  if (world.nodes.length >= SHARING_NODES_MIN) node.state.assignmentOf = sharedAssignmentOf(world, node);
  startDelivery(world, node);
  if (isRestart) world.checkers.restarted(node);
  topologyChanged(world.network);
  deliver(world, node, { type: 'tick', nowMs: 0 });
  joinMesh(world, node, node.incarnation);
  discoverAddresses(world, node);
  closeWindows(world, node);
}

/** Connects to a few of the ticket's seeds in a node-specific order, as node/adapters/mesh/seeds.ts does. */
function dialSeeds(world: SimWorld, node: SimNode, indexes: readonly number[]): void {
  const rankOf = ({ id, index }: SimNode): number =>
    isLinked(world.network, node.index, index) ? -1 : hashString(id, hashString(node.id));
  let connectedCount = 0;
  for (const seed of indexes.map((index) => world.nodes[index]!).sort((a, b) => rankOf(a) - rankOf(b)))
    if (connectedCount < SEEDS_DIALED && connect(world, node, seed)) connectedCount += 1;
}

/**
 * Models the mesh adapter, which keeps dialing the ticket's seeds even when it has peers. Otherwise disconnected
 * components would never merge.
 */
function joinMesh(world: SimWorld, node: SimNode, incarnation: number): void {
  if (node.incarnation !== incarnation || !isUp(node)) return;
  const { ticketSeeds = world.spec.ticketSeeds } = node.spec;
  if (ticketSeeds !== undefined) {
    if (node.status === 'live') dialSeeds(world, node, ticketSeeds);
    return world.eventQueue.after(DEFAULT_MESH_LIMITS.sweepMs, () => joinMesh(world, node, incarnation));
  }
  if (node.status === 'live') {
    const seeds = world.nodes.slice(0, SEEDS_DIALED).filter((peer) => peer !== node);
    if (seeds.length > 0) connect(world, node, world.random.nodes.pick(seeds));
  }
  world.eventQueue.after(world.random.nodes.between(800, 3000), () => joinMesh(world, node, incarnation));
}

export function pauseNode(world: SimWorld, node: SimNode): void {
  if (node.status !== 'live') return;
  node.status = 'paused';
  node.ghost.pausedMs = world.eventQueue.nowMs;
  world.counts.pauses += 1;
  topologyChanged(world.network);
}

export function resumeNode(world: SimWorld, node: SimNode): void {
  if (node.status !== 'paused') return;
  node.status = 'live';
  // The checkers measure how long a node ran without contact, and a paused process cannot act on a deadline.
  node.ghost.contactMs = Math.max(node.ghost.contactMs, world.eventQueue.nowMs - world.spec.timing.graceMs);
  topologyChanged(world.network);
  const tick: NodeEvent = { type: 'tick', nowMs: 0 };
  if (world.random.nodes.bernoulli(0.5)) node.inbox.unshift(tick);
  else node.inbox.push(tick);
  if (node.syncing === null) drainInbox(world, node);
  else if (node.isSyncedWhilePaused) finishSync(world, node);
  node.isSyncedWhilePaused = false;
}

export function crashNode(world: SimWorld, node: SimNode, isMachine: boolean): void {
  if (!isUp(node)) return;
  if (node.syncing !== null && world.random.disk.bernoulli(0.5)) makeDurable(node, node.syncing);
  node.status = 'crashed';
  node.crashedMs = world.eventQueue.nowMs;
  node.state = null;
  node.syncing = null;
  node.isSyncedWhilePaused = false;
  node.inbox = [];
  loseUnsynced(node.disk, world.eventQueue.nowMs, world.random.disk);
  killWorkers(world, node.workers);
  dropLinks(world, node, isMachine ? 15_000 : 200);
  topologyChanged(world.network);
  world.counts.crashes += 1;
}
