// The receiving side of window delivery, as a pure state machine. A replica appends its own batches (intake.ts) and
// those of other voters (replication.ts) to one log, with group commit. It counts a group of windows only if it holds
// none of them, so each window counts exactly once, whichever paths it took (P6).

import { addNumber, createNumberSet, hasNumber } from '../../base/number-set.ts';
import type { NodeId } from '../messages.ts';
import { charge, chargesOf } from './budget.ts';
import { closeBatches, finishBatches, onWindows } from './intake.ts';
import { batchBytes, type DeliveryView, type ProvenWindowGroup, type ReplicaMessage, voterOf, type WindowBatch } from './messages.ts';
import { logOf, type ReplicaEffects, type ReplicaState, storedCount } from './replica-state.ts';
import { acknowledgeCopies, CATCH_UP_MS, onBatches, onProgress, replicationTick, updateSubscriptions } from './replication.ts';

/** Conflicts of one node within this time count as one incident. */
const CONFLICT_INCIDENT_MS = 10_000;

export type ReplicaEvent =
  | { readonly type: 'tick' }
  | { readonly type: 'view'; readonly view: DeliveryView }
  /** `from` is authenticated and a member of the swarm. */
  | { readonly type: 'message'; readonly from: NodeId; readonly message: ReplicaMessage }
  /** The batches of the last `write` effect are on disk. */
  | { readonly type: 'written' }
  /** Stop waiting for more windows to merge. */
  | { readonly type: 'flush' };

function noteConflict({ conflicts, nowMs }: ReplicaState, node: NodeId): void {
  const previous = conflicts.get(node);
  if (previous === undefined || nowMs - previous.atMs >= CONFLICT_INCIDENT_MS)
    conflicts.set(node, { count: (previous?.count ?? 0) + 1, atMs: nowMs });
}

/**
 * Applies a batch that is on disk and returns the groups that count. After a restart, the caller replays every batch in
 * file order, which reproduces the earlier decisions.
 */
export function applyBatch(state: ReplicaState, batch: WindowBatch): ProvenWindowGroup[] {
  const log = logOf(state, batch.origin);
  if (batch.seq !== storedCount(state, batch.origin) + 1) return [];
  log.endBytes.push((log.endBytes.at(-1) ?? 0) + batchBytes(batch));
  // Only a replayed batch is new here. It was verified before it was written.
  if (batch.seq > log.received) charge(state, voterOf(batch.origin), chargesOf(batch));
  log.received = Math.max(log.received, batch.seq);
  const counted: ProvenWindowGroup[] = [];
  for (const group of batch.groups) {
    const duplicates = group.filter(({ node, frame }) => hasNumber(state.held.get(node) ?? createNumberSet(), frame.number));
    if (duplicates.length > 0) {
      if (duplicates.length < group.length) for (const { node } of duplicates) noteConflict(state, node);
      continue;
    }
    for (const window of group) {
      const held = state.held.getOrInsertComputed(window.node, () => createNumberSet());
      addNumber(held, window.frame.number);
    }
    counted.push(group);
  }
  return counted;
}

function onWritten(state: ReplicaState, effects: ReplicaEffects): void {
  const { writing } = state;
  if (writing === null) return;
  state.writing = null;
  for (const batch of writing.batches) {
    if (batch.origin !== state.origin) state.copyBytes -= batchBytes(batch);
    effects.count.push(...applyBatch(state, batch));
  }
  finishBatches(state, effects, writing.acksDue);
  acknowledgeCopies(state);
}

function startWrite(state: ReplicaState, effects: ReplicaEffects): void {
  const isDue = state.nowMs >= state.intake.closeAtMs;
  if (state.writing !== null || (!isDue && state.copies.length === 0)) return;
  const localWrite = isDue ? closeBatches(state) : { batches: [], acksDue: new Map() };
  state.writing = { batches: [...state.copies, ...localWrite.batches], acksDue: localWrite.acksDue };
  state.copies = [];
  effects.write = state.writing.batches;
  if (effects.write.length === 0) onWritten(state, effects);
}

function onView(state: ReplicaState, view: DeliveryView): void {
  const isSuccessor = view.coordinator === state.config.self && state.view.coordinator !== view.coordinator;
  if (isSuccessor && view.sources.length > 1) state.catchingUpUntilMs = state.nowMs + CATCH_UP_MS;
  state.view = view;
  updateSubscriptions(state);
}

function onMessage(state: ReplicaState, effects: ReplicaEffects, from: NodeId, message: ReplicaMessage): void {
  if (message.type === 'windows') onWindows(state, effects, from, message);
  else if (message.type === 'progress') onProgress(state, effects, from, message);
  else onBatches(state, effects, from, message.batches);
}

/** Advances the replica by one event. The caller sends a tick at `state.wakeAtMs`. */
export function stepReplica(state: ReplicaState, event: ReplicaEvent, nowMs: number): ReplicaEffects {
  const effects: ReplicaEffects = { write: [], count: [], send: [], sendBatches: [], refused: [], offenses: [] };
  state.nowMs = Math.max(state.nowMs, nowMs);
  if (event.type === 'view') onView(state, event.view);
  else if (event.type === 'message') onMessage(state, effects, event.from, event.message);
  else if (event.type === 'written') onWritten(state, effects);
  else if (event.type === 'flush') state.intake.closeAtMs = state.nowMs;
  startWrite(state, effects);
  const closeAtMs = state.writing === null ? state.intake.closeAtMs : Number.POSITIVE_INFINITY;
  // Windows are by far the most frequent event, and they change nothing for the peers until they are written.
  const isWindows = event.type === 'message' && event.message.type === 'windows';
  state.wakeAtMs = Math.min(closeAtMs, isWindows ? state.wakeAtMs : replicationTick(state, effects));
  return effects;
}
