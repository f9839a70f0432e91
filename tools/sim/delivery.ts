// Runs the window delivery state machines (node/core/delivery) on a simulated node as node/runtime does: the sender in the
// event loop, and the replica in the statistics thread. Payloads have only a size. Some small swarms also merge
// windows, so that random seeds cover the code paths of large ones.

import { addNumber } from '../../node/base/number-set.ts';
import { isLargeSwarm } from '../../node/core/config.ts';
import { checkArrival, type DeliveryGate } from '../../node/core/delivery/gate.ts';
import type { NodeWindow } from '../../node/core/delivery/merge-windows.ts';
import {
  batchBytes,
  type DeliveryMessage,
  type DeliveryProofs,
  type DeliveryView,
  frameBytes,
  type ProvenFrame,
  type ProvenWindowGroup,
  splitFrames,
} from '../../node/core/delivery/messages.ts';
import { applyBatch, type ReplicaEvent, stepReplica } from '../../node/core/delivery/replica.ts';
import { createReplica, type ReplicaConfig, type ReplicaEffects, type ReplicaState } from '../../node/core/delivery/replica-state.ts';
import { createSender, type SenderEvent, type SenderState, stepSender } from '../../node/core/delivery/sender.ts';
import { createStatusTracker, type StatusTracker, takeStatus } from '../../node/core/delivery/status.ts';
import { keepsLog, watchDeliveryView } from '../../node/core/delivery/view.ts';
import type { NodeId } from '../../node/core/messages.ts';
import { windowBudgetBytes } from '../../node/results/measure/disk-estimate.ts';
import { failGuarantee } from './checkers/checker.ts';
import { toNodeMs, toTrueMs } from './clock.ts';
import { CARRIER_BYTES, COST_MS, IDLE_WINDOW_BYTES, REMAINDER_BYTES, WINDOW_BYTES } from './costs.ts';
import { addRange, numbersOf, storeBatch } from './disk.ts';
import { onStatisticsThread, syncTimeMs } from './event-loop.ts';
import { transmit } from './network/network.ts';
import type { SimSpec } from './spec.ts';
import { isUp, type SimNode, type SimWorld } from './world.ts';

/** The author and origin of the batches that represent a synthetic history. */
export const HISTORY_AUTHOR = 'history';
const MERGING_SEED_EVERY = 3;
const ENVELOPE_BYTES = 100;
const EMPTY = new Uint8Array(0);
const PAYLOADS = {
  idle: new Uint8Array(IDLE_WINDOW_BYTES),
  raw: new Uint8Array(WINDOW_BYTES),
  carrier: new Uint8Array(CARRIER_BYTES),
  remainder: new Uint8Array(REMAINDER_BYTES),
};

/** No simulated node forges windows, so a proof only indicates its kind and costs nothing to check. */
export const SIGNED = new Uint8Array(0);
const ENTRUSTED = new Uint8Array(0);
const PROOFS: DeliveryProofs = {
  checkWindow: ({ frame }) => (frame.proof === ENTRUSTED ? 'entrusted' : 'signed'),
  signBatch: () => SIGNED,
  isBatchSigned: () => true,
};

/** The delivery state of one process. */
export interface SimDelivery {
  readonly nextView: () => DeliveryView | null;
  readonly gate: DeliveryGate;
  readonly sender: SenderState;
  replica: ReplicaState | null;
  readonly tracker: StatusTracker;
  /** Status reports from the replica that the core has not yet processed. */
  reportsWaiting: number;
  readonly timerAtMs: { sender: number; replica: number };
}

export const isMerging = (spec: SimSpec): boolean =>
  isLargeSwarm(spec) || (spec.costs === undefined && spec.seed % MERGING_SEED_EVERY === 2);

const nowOf = (world: SimWorld, node: SimNode): number => toNodeMs(node.clock, world.eventQueue.nowMs);

/** Runs `run` in the event loop of the current process, after `delayMs`. */
function scheduleJob(world: SimWorld, node: SimNode, delayMs: number, run: () => void): void {
  const { incarnation } = node;
  world.eventQueue.after(delayMs, () => {
    if (node.incarnation === incarnation) world.deliver(node, { type: 'job', costMs: 0, run });
  });
}

/** Merges windows into one group per region. */
function merge(world: SimWorld, windows: readonly NodeWindow[]): (readonly NodeWindow[])[] {
  const { costs } = world.spec;
  if (costs === undefined) return [windows];
  const byRegion = Map.groupBy(windows, ({ node }) => costs.regions[world.nodeById.get(node)!.index]);
  const shrink = ({ node, frame }: NodeWindow, index: number): NodeWindow => ({
    node,
    frame: {
      number: frame.number,
      payload: frame.payload === PAYLOADS.idle ? frame.payload : index === 0 ? PAYLOADS.carrier : PAYLOADS.remainder,
    },
  });
  return [...byRegion.values()].map((group) => (group.length === 1 ? group : group.map(shrink)));
}

export function startDelivery(world: SimWorld, node: SimNode): void {
  node.disk.counted.clear();
  node.delivery = {
    nextView: watchDeliveryView(node.state!, isMerging(world.spec)),
    gate: new Map(),
    sender: createSender(node.disk.windowLast, nowOf(world, node)),
    replica: null,
    tracker: createStatusTracker(),
    reportsWaiting: 0,
    timerAtMs: { sender: Number.POSITIVE_INFINITY, replica: Number.POSITIVE_INFINITY },
  };
}

function openReplica(world: SimWorld, node: SimNode): void {
  const delivery = node.delivery!;
  const state = node.state!;
  const config: ReplicaConfig = {
    self: node.id,
    incarnation: node.incarnation,
    merge: (windows) => merge(world, windows),
    proofs: PROOFS,
    isMember: (author) => state.facts.hellos.has(author),
    // In a synthetic history, one author represents all nodes, and the history is longer than the manifest allows.
    budgetBytes: () => (world.history ? Number.POSITIVE_INFINITY : windowBudgetBytes(state.chain.manifest)),
  };
  const replica = createReplica(config, nowOf(world, node));
  delivery.replica = replica;
  for (const batch of node.disk.batches) countGroups(world, node, applyBatch(replica, batch));
}

/** Called when the effects of a step of the core are performed. */
export function updateDeliveryView(world: SimWorld, node: SimNode): void {
  const delivery = node.delivery!;
  const view = delivery.nextView();
  if (view === null) return;
  runSender(world, node, { type: 'view', view });
  if (delivery.replica === null && keepsLog(view, node.id)) openReplica(world, node);
  runReplica(world, node, { type: 'view', view }, 0);
}

function scheduleWakeUp(world: SimWorld, node: SimNode, part: 'sender' | 'replica', wakeAtMs: number, tick: () => void): void {
  const { timerAtMs } = node.delivery!;
  if (wakeAtMs >= timerAtMs[part]) return;
  timerAtMs[part] = wakeAtMs;
  scheduleJob(world, node, Math.max(0, toTrueMs(node.clock, wakeAtMs) - world.eventQueue.nowMs) + 1, () => {
    if (timerAtMs[part] !== wakeAtMs) return;
    timerAtMs[part] = Number.POSITIVE_INFINITY;
    tick();
  });
}

function messageBytes(message: DeliveryMessage): number {
  if (message.type === 'windows') return message.frames.reduce((sum, frame) => sum + frameBytes(frame), ENVELOPE_BYTES);
  if (message.type === 'batches') return message.batches.reduce((sum, batch) => sum + batchBytes(batch), ENVELOPE_BYTES);
  return message.type === 'ack' ? ENVELOPE_BYTES : 10 * ENVELOPE_BYTES;
}

function send(world: SimWorld, node: SimNode, to: NodeId, message: DeliveryMessage): void {
  const bytes = messageBytes(message);
  if (to === node.id) scheduleJob(world, node, 0, () => receive(world, node, to, message));
  else transmit(world, node, to, bytes, (target) => receiveFromPeer(world, target, node.id, message, bytes));
}

function receiveFromPeer(world: SimWorld, node: SimNode, from: NodeId, message: DeliveryMessage, bytes: number): void {
  const { gate, sender } = node.delivery!;
  const arrival = { from, role: node.state!.facts.hellos.get(from)?.body.role ?? null, type: message.type, bytes };
  if (checkArrival(gate, sender.view, arrival, nowOf(world, node)) === null) receive(world, node, from, message);
}

function receive(world: SimWorld, node: SimNode, from: NodeId, message: DeliveryMessage): void {
  if (message.type !== 'ack') {
    const merged = message.type === 'windows' && message.isFirstOffer && isMerging(world.spec) ? message.frames : [];
    const bytes = merged.reduce((sum, { payload }) => sum + payload.length, 0);
    return runReplica(world, node, { type: 'message', from, message }, (bytes / WINDOW_BYTES) * COST_MS.mergeWindow);
  }
  const { sender } = node.delivery!;
  runSender(world, node, { type: 'ack', from, ack: message });
  if (from === sender.view.coordinator) world.step(node, { type: 'windows-confirmed', nowMs: 0, by: from, upTo: sender.confirmed });
}

export function runSender(world: SimWorld, node: SimNode, event: SenderEvent): void {
  const { sender } = node.delivery!;
  const payloadOf = (number: number): Uint8Array =>
    world.spec.costs === undefined ? EMPTY : number <= node.ghost.idleWindowLast ? PAYLOADS.idle : PAYLOADS.raw;
  for (const { to, header, ranges, isEntrusted } of stepSender(sender, event, nowOf(world, node))) {
    const frames: ProvenFrame[] = [];
    const proof = isEntrusted ? ENTRUSTED : SIGNED;
    for (const { first, last } of ranges)
      for (let number = first; number <= last; number++) frames.push({ number, payload: payloadOf(number), proof });
    if (!header.isFirstOffer) world.counts.retransmissions += frames.length;
    const parts = splitFrames(frames);
    const final = parts.pop() ?? [];
    for (const part of parts) send(world, node, to, { ...header, serial: header.serial - 1, frames: part });
    send(world, node, to, { ...header, frames: final });
  }
  scheduleWakeUp(world, node, 'sender', sender.wakeAtMs, () => runSender(world, node, { type: 'tick' }));
}

/** Adds the synthetic windows of every node (history.ts) once their last batch is counted. */
function countHistory({ history }: SimWorld, { disk, delivery }: SimNode): void {
  for (const [author, range] of history?.ranges ?? []) {
    for (const byNode of [disk.stored, disk.counted, delivery!.replica!.held]) addRange(numbersOf(byNode, author), range);
    delivery!.tracker.changed.add(author);
  }
}

export function countGroups(world: SimWorld, node: SimNode, groups: readonly ProvenWindowGroup[]): void {
  for (const group of groups) {
    for (const { node: author, frame } of group) {
      if (!addNumber(numbersOf(node.disk.counted, author), frame.number))
        failGuarantee('P6', `${node.id} counts window ${frame.number} of ${author} twice`);
      if (author !== HISTORY_AUTHOR) node.delivery!.tracker.changed.add(author);
      else if (frame.number === world.history?.seconds) countHistory(world, node);
    }
  }
}

function aggregationMs({ history, spec }: SimWorld, group: ProvenWindowGroup): number {
  const count = group[0]?.node === HISTORY_AUTHOR ? (history?.ranges.size ?? 0) : group.length;
  return count * (count > 1 && isMerging(spec) ? COST_MS.foldMergedWindow : COST_MS.foldWindow);
}

function write(world: SimWorld, node: SimNode, batches: ReplicaEffects['write']): void {
  // A crash before the sync may leave any prefix of the write.
  const unsyncedPrefix = world.random.disk.integer(0, batches.length);
  for (const batch of batches.slice(0, unsyncedPrefix)) storeBatch(node.disk, batch);
  const groups = batches.flatMap((batch) => batch.groups);
  const costMs = groups.reduce<number>((sum, group) => sum + aggregationMs(world, group), COST_MS.write);
  world.counts.mergedGroups += groups.filter(({ length }) => length > 1).length;
  scheduleJob(world, node, syncTimeMs(world, node), () => {
    for (const batch of batches.slice(unsyncedPrefix)) storeBatch(node.disk, batch);
    runReplica(world, node, { type: 'written' }, costMs);
  });
}

function report(world: SimWorld, node: SimNode, delivery: SimDelivery, replica: ReplicaState): void {
  const status = takeStatus(replica, delivery.tracker);
  if (status === null) return;
  delivery.reportsWaiting += 1;
  scheduleJob(world, node, 0, () => {
    delivery.reportsWaiting -= 1;
    world.step(node, { type: 'windows-held', nowMs: 0, ...status });
  });
}

function runReplica(world: SimWorld, node: SimNode, event: ReplicaEvent, costMs: number): void {
  const delivery = node.delivery!;
  const { replica } = delivery;
  if (replica === null) return;
  onStatisticsThread(world, node, costMs, () => {
    if (!isUp(node)) return;
    const rawEffects = stepReplica(replica, event, nowOf(world, node));
    const effects = world.sabotage.replica?.(rawEffects, world) ?? rawEffects;
    for (const offense of effects.offenses) failGuarantee('P7', `${node.id} accuses the honest ${offense.node} of ${offense.kind}`);
    if (effects.write.length > 0) write(world, node, effects.write);
    countGroups(world, node, effects.count);
    for (const { to, origin, first, last } of effects.sendBatches) {
      send(world, node, to, { type: 'batches', batches: node.disk.byOrigin.get(origin)!.slice(first - 1, last) });
    }
    for (const { to, message } of effects.send) {
      if (message.type === 'ack') world.checkers.acknowledges(node, to, message.upTo);
      send(world, node, to, message);
    }
    report(world, node, delivery, replica);
    scheduleWakeUp(world, node, 'replica', replica.wakeAtMs, () => runReplica(world, node, { type: 'tick' }, 0));
  });
}
