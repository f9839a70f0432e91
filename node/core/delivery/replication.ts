// Replicates batch logs by version vector, so that a new coordinator already has the run's history. A replica
// subscribes to each origin at one peer: the origin itself while it responds, otherwise a peer that has more of its
// log. That peer pushes batches within a window of unacknowledged bytes, as a Raft leader does for a follower. A batch
// is stored only if its voter signed it and the author of each window authorized that voter to store it (P7).

import type { NodeId } from '../messages.ts';
import { charge, chargesForCopy } from './budget.ts';
import {
  type BatchOrigin,
  batchBytes,
  DELIVERY_LIMITS,
  type ProgressMessage,
  type ProvenWindowGroup,
  voterOf,
  type WindowBatch,
} from './messages.ts';
import {
  batchVectorOf,
  createPeer,
  isCoordinator,
  isReplica,
  logOf,
  type ReplicaEffects,
  type ReplicaPeer,
  type ReplicaState,
  storedCount,
} from './replica-state.ts';

const MIB = 1024 * 1024;

const PROGRESS_INTERVAL_MS = 1000;
/** A peer that has been silent for this long is no longer a source and is not waited for. */
const PEER_TIMEOUT_MS = 2500;
/** Batches that are written within this time share one message. */
const PUSH_INTERVAL_MS = 100;
/** Per peer. More would not be faster over TCP, and would delay heartbeats on the same connection. */
const IN_FLIGHT_BYTES_MAX = 4 * MIB;
/** Limit on copies waiting for the disk. It exceeds what all honest peers can have in flight. */
const COPY_BYTES_MAX = 64 * MIB;
/** Time for a replica to contact its peers and receive their batches. */
export const CATCH_UP_MS = 2000;
/** A node's windows are no longer merged after they invalidated groups in this many incidents. One stalled aggregator is one incident. */
export const CONFLICTS_MAX = 3;

const isPeerAlive = ({ nowMs }: ReplicaState, peer: ReplicaPeer): boolean => nowMs - peer.lastReceivedMs < PEER_TIMEOUT_MS;
const peerBatchCount = (peer: ReplicaPeer, origin: BatchOrigin): number => peer.progress?.have[origin] ?? 0;

function ensurePeer(state: ReplicaState, node: NodeId): ReplicaPeer {
  return state.peers.getOrInsertComputed(node, () => createPeer(state.config.incarnation, state.nowMs));
}

const isSource = (state: ReplicaState, node: NodeId, peer: ReplicaPeer): boolean =>
  isPeerAlive(state, peer) && !peer.isDistrusted && state.view.sources.includes(node);

const liveSources = (state: ReplicaState): ReplicaPeer[] =>
  [...state.peers].filter(([node, peer]) => isSource(state, node, peer)).map(([, peer]) => peer);

/** Chooses the source peer for each origin, and notifies the peers whose subscription changed. */
export function updateSubscriptions(state: ReplicaState): void {
  const chosen = new Map<BatchOrigin, { peer: ReplicaPeer; rank: number }>();
  for (const peer of isReplica(state) ? liveSources(state) : []) {
    for (const [origin, count] of Object.entries(peer.progress?.have ?? {})) {
      if (origin === state.origin) continue;
      const isAhead = count > (state.logs.get(origin)?.received ?? 0);
      // The current source wins ties, because switching repeats the batches in flight.
      const rank = origin === peer.progress?.origin ? 4 : 2 * Number(isAhead) + Number(peer.want.includes(origin));
      if (rank > (chosen.get(origin)?.rank ?? -1)) chosen.set(origin, { peer, rank });
    }
  }
  for (const peer of state.peers.values()) {
    const want: BatchOrigin[] = [];
    for (const [origin, source] of chosen) if (source.peer === peer && want.length < DELIVERY_LIMITS.originsMax) want.push(origin);
    if (want.length === peer.want.length && want.every((origin) => peer.want.includes(origin))) continue;
    peer.want = want;
    peer.progressAtMs = state.nowMs;
  }
}

export function onProgress(state: ReplicaState, effects: ReplicaEffects, from: NodeId, progress: ProgressMessage): void {
  const { sources, replicas } = state.view;
  if (!sources.includes(from) && !replicas.includes(from)) return void effects.refused.push('progress-of-a-non-voter');
  // Otherwise a voter could pose as the best source of another voter's log, and withhold it.
  if (voterOf(progress.origin) !== from) return void effects.refused.push('progress-of-another-origin');
  const peer = ensurePeer(state, from);
  if (progress.request !== peer.progress?.request) peer.sent.clear();
  for (const origin of peer.sent.keys()) if (!progress.want.includes(origin)) peer.sent.delete(origin);
  if (!isPeerAlive(state, peer)) peer.progressAtMs = state.nowMs;
  peer.progress = progress;
  peer.lastReceivedMs = state.nowMs;
  peer.pushAtMs = Math.min(peer.pushAtMs, state.nowMs);
  // The stream is ordered, so a batch that was sent before this message and has not arrived was lost.
  const isLost = (origin: BatchOrigin): boolean => (progress.sent[origin] ?? 0) > (state.logs.get(origin)?.received ?? 0);
  if (progress.serving === peer.request && peer.want.some(isLost)) {
    peer.request += 1;
    peer.progressAtMs = state.nowMs;
  }
  updateSubscriptions(state);
}

function isAuthentic({ config: { proofs } }: ReplicaState, batch: WindowBatch): boolean {
  const voter = voterOf(batch.origin);
  const isProven = (group: ProvenWindowGroup): boolean =>
    group.every((window) => {
      const kind = proofs.checkWindow(window, voter);
      return kind === 'entrusted' || (kind === 'signed' && group.length === 1);
    });
  return proofs.isBatchSigned(batch) && batch.groups.every(isProven);
}

/** An honest voter neither writes nor relays a forged batch. The nodes retransmit what only this peer holds. */
function distrust(state: ReplicaState, effects: ReplicaEffects, node: NodeId, peer: ReplicaPeer): void {
  peer.isDistrusted = true;
  effects.refused.push('forged-batch');
  effects.offenses.push({ kind: 'forgery', node });
  updateSubscriptions(state);
}

export function onBatches(state: ReplicaState, effects: ReplicaEffects, from: NodeId, batches: readonly WindowBatch[]): void {
  if (!state.view.sources.includes(from)) return void effects.refused.push('batches-of-a-non-voter');
  const peer = ensurePeer(state, from);
  peer.lastReceivedMs = state.nowMs;
  for (const batch of batches) {
    const { origin, seq } = batch;
    if (!peer.want.includes(origin) || seq !== (state.logs.get(origin)?.received ?? 0) + 1) continue;
    const isFull = state.copyBytes > COPY_BYTES_MAX || (!state.logs.has(origin) && state.logs.size >= DELIVERY_LIMITS.originsMax);
    if (isFull) return void effects.refused.push('batches-over-limit');
    const copyCharges = chargesForCopy(state, batch);
    if (copyCharges === null) return void effects.refused.push('batches-over-budget');
    if (!isAuthentic(state, batch)) return distrust(state, effects, from, peer);
    charge(state, copyCharges.voter, copyCharges.charges);
    logOf(state, origin).received = seq;
    state.copies.push(batch);
    const bytes = batchBytes(batch);
    state.copyBytes += bytes;
    peer.unacknowledgedBytes += bytes;
    if (peerBatchCount(peer, origin) > seq) state.catchingUpUntilMs = state.nowMs + CATCH_UP_MS;
  }
}

/** Called after a write. Acknowledges early to peers whose flow control window is filling up. */
export function acknowledgeCopies(state: ReplicaState): void {
  for (const peer of state.peers.values()) if (peer.unacknowledgedBytes >= IN_FLIGHT_BYTES_MAX / 8) peer.progressAtMs = state.nowMs;
}

/** Sends the batches that the peer subscribed to, as far as its window allows. Returns whether any were sent. */
function pushBatches(state: ReplicaState, effects: ReplicaEffects, to: NodeId, peer: ReplicaPeer): boolean {
  const cursors = (peer.progress?.want ?? [])
    .filter((origin) => peerBatchCount(peer, origin) < storedCount(state, origin))
    .map((origin) => {
      const acknowledged = peerBatchCount(peer, origin);
      return { origin, endBytes: logOf(state, origin).endBytes, acknowledged, sent: Math.max(acknowledged, peer.sent.get(origin) ?? 0) };
    });
  const count = effects.sendBatches.length;
  for (const { origin, endBytes, acknowledged, sent } of cursors) {
    const bytesAfter = (from: number, to: number): number => (endBytes[to] ?? Number.POSITIVE_INFINITY) - (endBytes[from] ?? 0);
    for (let last = sent; last < endBytes.length - 1 && bytesAfter(acknowledged, last) < IN_FLIGHT_BYTES_MAX / cursors.length;) {
      const first = last + 1;
      last = first;
      while (bytesAfter(first - 1, last + 1) <= DELIVERY_LIMITS.messageBytes) last += 1;
      effects.sendBatches.push({ to, origin, first, last });
      peer.sent.set(origin, last);
    }
  }
  return effects.sendBatches.length > count;
}

function progressFor(state: ReplicaState, peer: ReplicaPeer): ProgressMessage {
  const conflicting = isCoordinator(state) ? [...state.conflicts].filter(([, { count }]) => count >= CONFLICTS_MAX) : [];
  return {
    type: 'progress',
    origin: state.origin,
    have: batchVectorOf(state),
    want: peer.want,
    request: peer.request,
    serving: peer.progress?.request ?? 0,
    sent: Object.fromEntries(peer.sent),
    unmergeable: conflicting.slice(0, DELIVERY_LIMITS.unmergeableMax).map(([node]) => node),
  };
}

/** Returns true if no responsive voter has a batch that this replica lacks. */
export function isCaughtUp(state: ReplicaState): boolean {
  // This runs after every window, so it allocates nothing.
  for (const [node, peer] of state.peers) {
    if (peer.progress === null || !isSource(state, node, peer)) continue;
    for (const origin in peer.progress.have) if (peerBatchCount(peer, origin) > storedCount(state, origin)) return false;
  }
  return true;
}

/** Returns whether another node is coordinator and has all of this replica's batches, so that this one may leave. */
export function isHandedOver(state: ReplicaState): boolean {
  const { coordinator } = state.view;
  const peer = coordinator === null ? undefined : state.peers.get(coordinator);
  if (state.intake.pendingBytes > 0) return false;
  for (const [origin, { received }] of state.logs) if (received > (peer === undefined ? 0 : peerBatchCount(peer, origin))) return false;
  return true;
}

/** Pushes batches and sends progress messages that are due. Returns the time of the next wakeup. */
export function replicationTick(state: ReplicaState, effects: ReplicaEffects): number {
  const { view, config, nowMs } = state;
  // A former voter copies nothing, and stays in contact only until the coordinator has its batches.
  const isActive = isReplica(state) || !isHandedOver(state);
  if (isActive) for (const node of view.replicas) if (node !== config.self) ensurePeer(state, node);
  let wakeAtMs = Number.POSITIVE_INFINITY;
  for (const [node, peer] of state.peers) {
    const isListed = view.replicas.includes(node);
    if (isListed && isPeerAlive(state, peer)) {
      if (nowMs < peer.pushAtMs) wakeAtMs = Math.min(wakeAtMs, peer.pushAtMs);
      else if (pushBatches(state, effects, node, peer)) peer.pushAtMs = nowMs + PUSH_INTERVAL_MS;
    }
    if (!isActive || !(isListed || isPeerAlive(state, peer))) continue;
    if (nowMs >= peer.progressAtMs) {
      effects.send.push({ to: node, message: progressFor(state, peer) });
      peer.progressAtMs = nowMs + PROGRESS_INTERVAL_MS;
      peer.unacknowledgedBytes = 0;
    }
    wakeAtMs = Math.min(wakeAtMs, peer.progressAtMs);
  }
  return wakeAtMs;
}
