// Finds the checkpoint from which a shard starts, by going back through its owners to the last one that left a checkpoint.
// The result is final only if the log proves that no owner has run the shard since. Otherwise, the worker reports how much
// may be repeated or skipped (P4).

import { type Checkpoint, NOT_STARTED } from '../../plan/checkpoint.ts';
import type { Effects } from '../events.ts';
import { claimKey } from '../facts.ts';
import { heldSeq } from '../log.ts';
import type { Claim, NodeId } from '../messages.ts';
import type { NodeState } from '../state.ts';
import { recordKey } from './records.ts';

/** The entries of a node that left can be lost with the coordinator, and its shards must not wait forever. */
const AWAIT_MS_MAX = 10_000;
const REQUEST_INTERVAL_MS = 1000;

/** Returns whether to keep waiting for the author's entries up to `seq`, and requests them from the coordinator. */
function awaitEntries(state: NodeState, effects: Effects, author: NodeId, seq: number): boolean {
  const { progress, coordinator, config, nowMs } = state;
  const known = progress.awaited.get(author);
  const awaited = known?.seq === seq ? known : { seq, sinceMs: nowMs, requestAtMs: nowMs };
  progress.awaited.set(author, awaited);
  if (nowMs >= awaited.requestAtMs && coordinator !== null && coordinator.node !== config.self) {
    awaited.requestAtMs = nowMs + REQUEST_INTERVAL_MS;
    effects.send.push({ to: coordinator.node, message: { type: 'want', after: { [author]: heldSeq(state.log, author) }, full: false } });
  }
  return nowMs - awaited.sinceMs < AWAIT_MS_MAX;
}

/** Only a claim's holder and coordinators can record its progress (P7). */
function latestRecorded({ facts, coordinators }: NodeState, claim: Claim, holder: NodeId): Checkpoint | null {
  const authors = [holder, ...coordinators.values().map(({ node }) => node)];
  const checkpoints = authors.flatMap((author) => facts.claimRecords.get(recordKey(claim, author))?.checkpoint ?? []);
  return checkpoints.sort((a, b) => b.atMs - a.atMs)[0] ?? null;
}

/** Returns whether a node claimed the shard under a decision that became void, and may therefore have run it. */
function hasVoidClaim({ facts, assignmentState }: NodeState, shard: number, epoch: number): boolean {
  const key = claimKey(shard, epoch);
  return [...(facts.claims.get(key) ?? [])].some((author) => author !== assignmentState?.holders.get(key));
}

/** Returns null while a former holder's entries are expected. `isComplete` means that it did nothing beyond the checkpoint. */
function progressOf(state: NodeState, effects: Effects, claim: Claim, isCurrent: boolean) {
  const { assignmentState, facts, config, progress } = state;
  const key = claimKey(claim.shard, claim.epoch);
  const holder = assignmentState?.holders.get(key) ?? config.self;
  const own = progress.own.get(claim.shard);
  if (holder === config.self && own?.epoch === claim.epoch) return { checkpoint: own, isComplete: true };
  const departure = assignmentState?.departures.get(key);
  const releaseSeq = departure?.releaseSeq ?? 0;
  const lacksEntries = heldSeq(state.log, holder) < releaseSeq;
  if (lacksEntries && awaitEntries(state, effects, holder, releaseSeq)) return null;
  const isLost = departure !== undefined && releaseSeq === 0;
  const { checkpoint = null, openClaims = 0 } = facts.claimRecords.get(recordKey(claim, holder)) ?? {};
  const isComplete = !isLost && !lacksEntries && openClaims <= (isCurrent ? 1 : 0);
  return { checkpoint: isComplete ? checkpoint : latestRecorded(state, claim, holder), isComplete };
}

/** Returns the checkpoint for a start of the claim, which the caller must then make, or null if the start has to wait. */
export function takeCheckpoint(state: NodeState, effects: Effects, claim: Claim): Checkpoint | null {
  const { shard } = claim;
  let found: Checkpoint | null = null;
  let isCertain = !hasVoidClaim(state, shard, claim.epoch + 1);
  for (let epoch = claim.epoch; epoch > 0 && found === null; epoch--) {
    const progress = progressOf(state, effects, { shard, epoch }, epoch === claim.epoch);
    if (progress === null) return null;
    isCertain &&= progress.isComplete && !hasVoidClaim(state, shard, epoch);
    found = progress.checkpoint;
  }
  const { atMs, data, isFinal } = found ?? NOT_STARTED;
  state.progress.own.set(shard, { ...claim, atMs, data, isFinal: false });
  return { atMs, data, isFinal: isFinal && isCertain };
}
