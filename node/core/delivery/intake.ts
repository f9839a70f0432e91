// A voter's intake of windows from their authors: verifies proofs, limits the cost of each author (P7), merges
// entrusted windows, closes batches, and acknowledges them once they are on disk. Only the coordinator accepts
// retransmissions, and only of windows that it lacks, so a retransmission cannot displace a merged group that it has
// already counted.

import { contiguousUpTo, createNumberSet, hasNumber, holesUpTo } from '../../base/number-set.ts';
import { splitBySize } from '../../base/split-by-size.ts';
import type { NodeId, WindowFrame } from '../messages.ts';
import { CHARGE_BYTES_MIN, charge, chargesOf, storedBytes } from './budget.ts';
import {
  DELIVERY_LIMITS,
  frameBytes,
  groupBytes,
  type ProvenWindow,
  type ProvenWindowGroup,
  type WindowBatch,
  type WindowsMessage,
} from './messages.ts';
import { type AckDue, type AuthorState, isCoordinator, isReplica, logOf, type ReplicaEffects, type ReplicaState } from './replica-state.ts';

const MIB = 1024 * 1024;

/** Every node closes one window in this time. A shorter wait merges less, and a longer one delays thresholds. */
const MERGE_WAIT_MS = 1000;
/** Limits on windows waiting for the disk, per author and in total. Dropped windows are retransmitted later. */
const AUTHOR_PENDING_BYTES_MAX = 8 * MIB;
const PENDING_BYTES_MAX = 64 * MIB;
/** An author may store at 100 times the typical rate, with a burst of six hours of typical windows. */
const ALLOWANCE_BYTES_PER_MS = MIB / 1000;
const ALLOWANCE_BYTES_MAX = 256 * MIB;
/** Maximum number of disjoint ranges per author. Beyond it, only a window that extends a range is accepted. */
const RANGES_MAX = 256;
/** Limits on retransmissions in flight, per author and in total. 4 MiB is about what TCP keeps in flight on one connection. */
const AUTHOR_CREDIT_BYTES_MAX = 4 * MIB;
const CREDIT_BYTES_MAX = 16 * MIB;
const GRANT_MS = 2000;
const TYPICAL_WINDOW_BYTES = 11 * 1024;

function ensureAuthorState({ intake, nowMs }: ReplicaState, node: NodeId): AuthorState {
  const author = intake.authors.getOrInsertComputed(node, () => ({
    pending: new Set(),
    pendingBytes: 0,
    windowBytes: TYPICAL_WINDOW_BYTES,
    allowanceBytes: ALLOWANCE_BYTES_MAX,
    refilledMs: nowMs,
    spentBytes: 0,
    hasExceededBudget: false,
  }));
  author.allowanceBytes = Math.min(ALLOWANCE_BYTES_MAX, author.allowanceBytes + (nowMs - author.refilledMs) * ALLOWANCE_BYTES_PER_MS);
  author.refilledMs = nowMs;
  return author;
}

const chargeOf = (frame: WindowFrame): number => Math.max(CHARGE_BYTES_MIN, frameBytes(frame));

function remainingBudgetBytes(state: ReplicaState, node: NodeId, author: AuthorState): number {
  // The log also accounts for what earlier incarnations accepted.
  author.spentBytes = Math.max(author.spentBytes, storedBytes(state, state.config.self, node));
  return state.config.budgetBytes() - author.spentBytes;
}

function rejectOverBudget(effects: ReplicaEffects, node: NodeId, author: AuthorState, bytes: number): void {
  if (effects.refused.length === 0) effects.refused.push('windows-over-budget');
  if (!author.hasExceededBudget) effects.offenses.push({ kind: 'over-budget', node });
  author.hasExceededBudget = true;
  author.windowBytes = bytes;
}

/** Returns false if the window must be dropped. */
function hasRoom(state: ReplicaState, effects: ReplicaEffects, node: NodeId, author: AuthorState, frame: WindowFrame): boolean {
  const { intake } = state;
  const held = state.held.get(node) ?? createNumberSet();
  if (hasNumber(held, frame.number) || author.pending.has(frame.number)) return false;
  const bytes = chargeOf(frame);
  if (bytes > remainingBudgetBytes(state, node, author)) {
    rejectOverBudget(effects, node, author, bytes);
    return false;
  }
  const isFragmented = held.intervals.length >= RANGES_MAX && !hasNumber(held, frame.number - 1) && frame.number > 1;
  const isFull = author.pendingBytes + bytes > AUTHOR_PENDING_BYTES_MAX || intake.pendingBytes + bytes > PENDING_BYTES_MAX;
  if (isFragmented || isFull || bytes > author.allowanceBytes) {
    if (effects.refused.length === 0) effects.refused.push('windows-over-limit');
    return false;
  }
  return true;
}

function admit({ intake }: ReplicaState, author: AuthorState, frame: WindowFrame): void {
  const bytes = chargeOf(frame);
  author.pending.add(frame.number);
  author.windowBytes = bytes;
  author.spentBytes += bytes;
  author.allowanceBytes -= bytes;
  author.pendingBytes += bytes;
  intake.pendingBytes += bytes;
}

function isMergeable(state: ReplicaState, node: NodeId): boolean {
  const { isMerging, coordinator } = state.view;
  return isMerging && !(coordinator !== null && state.peers.get(coordinator)?.progress?.unmergeable.includes(node));
}

export function onWindows(state: ReplicaState, effects: ReplicaEffects, from: NodeId, message: WindowsMessage): void {
  const { intake, nowMs } = state;
  const isAddressee = message.isFirstOffer ? state.view.sources.includes(state.config.self) : isCoordinator(state);
  if (!isReplica(state) || !isAddressee) return;
  const author = ensureAuthorState(state, from);
  const isForMerging = message.isFirstOffer && isMergeable(state, from);
  for (const frame of message.frames) {
    if (!hasRoom(state, effects, from, author, frame)) continue;
    const window = { node: from, frame };
    // The other replicas would treat a batch with an invalid proof as a forgery by this voter.
    const kind = state.config.proofs.checkWindow(window, state.config.self);
    if (kind === null) {
      effects.refused.push('windows-without-proof');
      break;
    }
    admit(state, author, frame);
    (isForMerging && kind === 'entrusted' ? intake.mergeable : intake.raw).push(window);
  }
  const ackDue = { serial: message.serial, last: message.last };
  if (author.pending.size === 0) return acknowledge(state, effects, from, ackDue);
  intake.acksDue.set(from, ackDue);
  intake.closeAtMs = Math.min(intake.closeAtMs, state.view.isMerging && message.isFirstOffer ? nowMs + MERGE_WAIT_MS : nowMs);
}

function mergedGroups(state: ReplicaState, windows: readonly ProvenWindow[]): readonly ProvenWindowGroup[] {
  if (windows.length <= 1) return windows.map((window) => [window]);
  const proofs = new Map(windows.map(({ node, frame }) => [`${frame.number} ${node}`, frame.proof]));
  const groups = state.config
    .merge(windows)
    .map((group) =>
      group.map(({ node, frame: { number, payload } }) => ({ node, frame: { number, payload, proof: proofs.get(`${number} ${node}`)! } })),
    );
  const fits = (group: ProvenWindowGroup): boolean =>
    group.length <= DELIVERY_LIMITS.windowsMax && groupBytes(group) <= DELIVERY_LIMITS.groupBytesMax;
  if (groups.every(fits)) return groups;
  const half = windows.length >> 1;
  return [...mergedGroups(state, windows.slice(0, half)), ...mergedGroups(state, windows.slice(half))];
}

function sealBatch(state: ReplicaState, groups: readonly ProvenWindowGroup[]): WindowBatch {
  const { origin, config } = state;
  const content = { origin, seq: ++logOf(state, origin).received, groups };
  const batch = { ...content, signature: config.proofs.signBatch(content) };
  charge(state, config.self, chargesOf(batch));
  return batch;
}

/** Turns the waiting windows into batches of this replica's log. No other write may be in progress. */
export function closeBatches(state: ReplicaState): { batches: WindowBatch[]; acksDue: ReadonlyMap<NodeId, AckDue> } {
  const { intake } = state;
  const { acksDue } = intake;
  // A window that arrived by another path during the wait would invalidate its whole group.
  const isNew = ({ node, frame }: ProvenWindow): boolean => !hasNumber(state.held.get(node) ?? createNumberSet(), frame.number);
  const groups = [...intake.raw.filter(isNew).map((window) => [window]), ...mergedGroups(state, intake.mergeable.filter(isNew))];
  for (const { node, frame } of [...intake.raw, ...intake.mergeable])
    intake.closed.push({ node, number: frame.number, bytes: chargeOf(frame) });
  intake.raw = [];
  intake.mergeable = [];
  intake.acksDue = new Map();
  intake.closeAtMs = Number.POSITIVE_INFINITY;
  return { batches: splitBySize(groups, DELIVERY_LIMITS.messageBytes, groupBytes).map((part) => sealBatch(state, part)), acksDue };
}

/** Called once the closed batches are on disk and counted. Sends the pending acknowledgments. */
export function finishBatches(state: ReplicaState, effects: ReplicaEffects, acksDue: ReadonlyMap<NodeId, AckDue>): void {
  const { intake } = state;
  for (const { node, number, bytes } of intake.closed.splice(0)) {
    const author = ensureAuthorState(state, node);
    author.pending.delete(number);
    author.pendingBytes -= bytes;
    intake.pendingBytes -= bytes;
  }
  for (const [node, ackDue] of acksDue) acknowledge(state, effects, node, ackDue);
}

/** Divides the credit among the authors that are retransmitting. Each gets at least one window, so none starves. */
function grantCredit(state: ReplicaState, node: NodeId, missingCount: number): number {
  const { intake, nowMs } = state;
  const release = (holder: NodeId): void => {
    intake.grantedBytes -= intake.grants.get(holder)?.bytes ?? 0;
    intake.grants.delete(holder);
  };
  release(node);
  for (const [holder, { untilMs }] of intake.grants) {
    if (untilMs > nowMs) break;
    release(holder);
  }
  if (missingCount === 0 || nowMs < state.catchingUpUntilMs) return 0;
  const author = ensureAuthorState(state, node);
  const { windowBytes, allowanceBytes } = author;
  // Otherwise an author at its limit would retransmit the same dropped windows in a tight loop.
  const isAtLimit =
    allowanceBytes < AUTHOR_CREDIT_BYTES_MAX || (author.hasExceededBudget && windowBytes > remainingBudgetBytes(state, node, author));
  if (isAtLimit || intake.pendingBytes > PENDING_BYTES_MAX / 2) return 0;
  const grantBytes = Math.min(AUTHOR_CREDIT_BYTES_MAX, CREDIT_BYTES_MAX / (intake.grants.size + 1), CREDIT_BYTES_MAX - intake.grantedBytes);
  const credit = Math.min(missingCount, Math.max(1, Math.floor(grantBytes / windowBytes)));
  intake.grants.set(node, { bytes: credit * windowBytes, untilMs: nowMs + GRANT_MS });
  intake.grantedBytes += credit * windowBytes;
  return credit;
}

function acknowledge(state: ReplicaState, effects: ReplicaEffects, to: NodeId, { serial, last }: AckDue): void {
  const held = state.held.get(to) ?? createNumberSet();
  const missing = isCoordinator(state) ? holesUpTo(held, last).slice(0, DELIVERY_LIMITS.rangesPerAckMax) : [];
  const missingCount = missing.reduce((sum, hole) => sum + hole.last - hole.first + 1, 0);
  const credit = grantCredit(state, to, missingCount);
  effects.send.push({ to, message: { type: 'ack', serial, upTo: contiguousUpTo(held), missing, credit } });
}
