// Saves the progress of shards. A node that leaves appends its final checkpoints before its release. Against a crash, it
// sends periodic checkpoints to two voters, which only hold them in memory, and the coordinator appends them once the node
// is lost or has restarted. A healthy swarm therefore adds nothing to the log.

import { splitBySize } from '../../base/split-by-size.ts';
import { append } from '../append.ts';
import { isLargeSwarm } from '../config.ts';
import type { Effects } from '../events.ts';
import { hasSpareEntries } from '../log.ts';
import type { Claim, ClaimCheckpoint, NodeId } from '../messages.ts';
import { countRejected, type NodeState } from '../state.ts';

/** A larger entry could not be gossiped. */
const ENTRY_BYTES = 96 * 1024;
/** What a voter holds for one node. */
const HELD_BYTES_MAX = 256 * 1024;
/** The encoded fields beside the data. */
const OVERHEAD_BYTES = 64;
/** With these limits, a voter receives at most about 2 MB and 200 messages per second. */
const SEND_LIMITS = { small: { intervalMs: 500, bytesPerMs: 32 }, large: { intervalMs: 5000, bytesPerMs: 2 } } as const;
/** Unchanged checkpoints are sent again after this many intervals, because messages get lost and voters change. */
const RESEND_INTERVALS = 10;
/** The coordinator and its likely successor. */
const RECEIVERS = 2;

const sizeOf = ({ data }: ClaimCheckpoint): number => data.byteLength + OVERHEAD_BYTES;
const totalSizeOf = (checkpoints: readonly ClaimCheckpoint[]): number => checkpoints.reduce((sum, each) => sum + sizeOf(each), 0);

function appendCheckpoints(state: NodeState, effects: Effects, all: readonly ClaimCheckpoint[]): void {
  for (const checkpoints of splitBySize(all, ENTRY_BYTES, sizeOf)) append(state, effects, 'progress', { checkpoints, unstarted: [] });
}

const isOwnedBy = ({ assignment }: NodeState, node: NodeId, { shard, epoch }: Claim): boolean =>
  assignment?.owners[shard] === node && assignment.epochs[shard] === epoch;

export function onWorkerCheckpoints({ progress }: NodeState, checkpoints: readonly ClaimCheckpoint[]): void {
  for (const checkpoint of checkpoints)
    if (progress.own.get(checkpoint.shard)?.epoch === checkpoint.epoch) progress.own.set(checkpoint.shard, checkpoint);
  progress.hasChanged = true;
}

/** Call once all load has stopped, before the release. */
export function appendOwnProgress(state: NodeState, effects: Effects): void {
  const { owner, progress, chain } = state;
  if (chain.phase !== 'claiming' && chain.phase !== 'running') return;
  appendCheckpoints(state, effects, [...progress.own.values()]);
  const claims = [...owner.owned.values()].map(({ claim }) => claim);
  const unstarted = claims.filter(({ shard, epoch }) => progress.own.get(shard)?.epoch !== epoch);
  if (unstarted.length > 0) append(state, effects, 'progress', { checkpoints: [], unstarted });
}

/** Call once the load of these claims has stopped, before they are yielded. */
export function appendProgressOf(state: NodeState, effects: Effects, claims: readonly Claim[]): void {
  const checkpoints = claims.flatMap(({ shard }) => state.progress.own.get(shard) ?? []);
  appendCheckpoints(state, effects, checkpoints);
}

export function sendCheckpoints(state: NodeState, effects: Effects): void {
  const { progress, config, coordinator, chain, nowMs } = state;
  if (coordinator === null || nowMs < (progress.hasChanged ? progress.sendAtMs : progress.resendAtMs)) return;
  const sendable = [...progress.own.values()].filter(
    (checkpoint) => checkpoint.data.byteLength > 0 && sizeOf(checkpoint) <= HELD_BYTES_MAX && isOwnedBy(state, config.self, checkpoint),
  );
  const [checkpoints = []] = splitBySize(sendable, HELD_BYTES_MAX, sizeOf);
  const limits = SEND_LIMITS[isLargeSwarm(config) ? 'large' : 'small'];
  const intervalMs = Math.max(limits.intervalMs, totalSizeOf(checkpoints) / limits.bytesPerMs);
  progress.hasChanged = false;
  progress.resendAtMs = nowMs + intervalMs * RESEND_INTERVALS;
  if (checkpoints.length === 0) return;
  progress.sendAtMs = nowMs + intervalMs;
  const voters = [...new Set([coordinator.node, ...chain.committee.voters])].filter(
    (node) => node !== config.self && !chain.down.has(node),
  );
  for (const to of voters.slice(0, RECEIVERS)) effects.send.push({ to, message: { type: 'checkpoints', checkpoints } });
}

/** A node can report only the progress of its own shards (P7). */
export function onPeerCheckpoints(state: NodeState, from: NodeId, received: readonly ClaimCheckpoint[]): void {
  if (totalSizeOf(received) > HELD_BYTES_MAX) return countRejected(state, 'checkpoints-too-large');
  const incarnation = state.facts.hellos.get(from)?.body.incarnation;
  const checkpoints = received.filter((checkpoint) => isOwnedBy(state, from, checkpoint));
  if (incarnation === undefined || checkpoints.length === 0 || !state.chain.voters.has(state.config.self)) return;
  state.progress.held.set(from, { incarnation, checkpoints });
}

/** The coordinator calls this before it declares the nodes down, so that a node with that decision has their checkpoints. */
export function appendHeldProgress(state: NodeState, effects: Effects, nodes: readonly NodeId[]): void {
  const { held } = state.progress;
  const checkpoints = nodes.flatMap((node) => (state.facts.leaving.has(node) ? [] : (held.get(node)?.checkpoints ?? [])));
  for (const node of nodes) held.delete(node);
  if (hasSpareEntries(state.log, state.config.self)) appendCheckpoints(state, effects, checkpoints);
}

/** A node that restarts within its lease keeps its shards, but has lost their checkpoints. */
export function returnProgressIfRestarted(state: NodeState, effects: Effects, node: NodeId): void {
  const held = state.progress.held.get(node);
  if (held !== undefined && held.incarnation !== state.facts.hellos.get(node)?.body.incarnation) appendHeldProgress(state, effects, [node]);
}
