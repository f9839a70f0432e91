// Anti-entropy: makes the log converge on all nodes (P2). Neighbors announce which authors have advanced (`have`, a
// delta of the version vector, after Demers et al. 1987 and delta-state CRDTs), and request missing entries (`want`).
// Each announcement carries a digest of the whole log, and full vectors are exchanged if digests still differ when
// there is nothing left to announce.
//
// A node's neighbors are its ring successor, which keeps the graph connected, and the top nodes of a rendezvous
// ranking, so its message rate does not depend on swarm size. A node with many peers, such as a seed, refers newcomers
// to other nodes instead of sending them the log (peer exchange).

import { hashString } from '../base/rng.ts';
import { CORE_LIMITS } from './config.ts';
import type { Effects } from './events.ts';
import { heldSeq } from './log.ts';
import type { Entry, Message, NodeId } from './messages.ts';
import { addressesOf } from './reachability/addresses.ts';
import { createPeerSync, type NodeState, type PeerSync } from './state.ts';
import { idlePeriodMs, isAwaited, nextRoundAtMs, RESPONSE_MS_MAX } from './sync/pace.ts';
import { hasLeftOrFailed, refer, sample } from './sync/referral.ts';

/** A node with this many peers refers further ones to other nodes, so that a seed does not send the log to every joiner. */
const PEERS_MAX = CORE_LIMITS.neighborsMax * 3;
/** A node with more connections than this is a seed or a voter, and leaves the greeting to the nodes that dial it. */
const CONNECTED_GREETING_MAX = PEERS_MAX * 2;
/** Maximum number of peers that receive an announcement per round. The others wait for the next round, which limits the message rate. */
const ANNOUNCEMENTS_PER_ROUND_MAX = CORE_LIMITS.neighborsMax * 2;
/**
 * While a large swarm forms, neighbors are chosen only once half of the expected nodes, or this many, are known.
 * Otherwise all nodes would choose the first few.
 */
const NEIGHBOR_CANDIDATES_MIN = 64;
const SMALL_SWARM_NODES = 16;
/** A peer that has been silent for this many idle periods no longer receives announcements. */
const FORGET_PERIODS = 4;
/** A neighbor that is disconnected and silent for UNREACHABLE_PERIODS idle periods is replaced, and retried after RETRY_PERIODS. */
const UNREACHABLE_PERIODS = 2;
const RETRY_PERIODS = 12;

function ensurePeerSync(state: NodeState, peer: NodeId): PeerSync {
  return state.sync.peers.getOrInsertComputed(peer, () => createPeerSync(state.nowMs));
}

/** Records that an author's log has grown, and schedules announcements to all peers except the source. */
export function noteProgress(state: NodeState, author: NodeId, from: NodeId | null): void {
  const seq = heldSeq(state.log, author);
  const source = from === null ? undefined : state.sync.peers.get(from);
  for (const sync of state.sync.peers.values()) if (sync !== source && (sync.known.get(author) ?? 0) < seq) sync.unannounced.add(author);
  state.sync.announceAtMs = Math.min(state.sync.announceAtMs, state.nowMs + state.config.timing.syncMs);
}

/** An object without a prototype starts as a hash table. Otherwise V8 creates a hidden class for every order of authors. */
const emptyVector = (): Record<NodeId, number> => Object.create(null);

function vectorOf(state: NodeState, authors: Iterable<NodeId>): Record<NodeId, number> {
  const vector = emptyVector();
  for (const author of authors) vector[author] = heldSeq(state.log, author);
  return vector;
}

function announce(state: NodeState, effects: Effects, peer: NodeId, sync: PeerSync, full: boolean): void {
  const authors = full ? state.log.authors.keys() : sync.unannounced;
  effects.send.push({ to: peer, message: { type: 'have', have: vectorOf(state, authors), digest: state.log.digest, full } });
  sync.unannounced.clear();
  sync.lastSentMs = state.nowMs;
}

/** Sends only the digest and keeps no state. The receiver responds if it has room for another peer. */
function greet(state: NodeState, effects: Effects, peer: NodeId): void {
  effects.send.push({ to: peer, message: { type: 'have', have: {}, digest: state.log.digest, full: false } });
}

/** Returns the sorted candidates for neighbors. */
function candidates(state: NodeState): NodeId[] {
  const known = [...state.facts.hellos.keys()].filter((node) => node !== state.config.self && !hasLeftOrFailed(state, node)).sort();
  // Machines can fail silently. A node whose neighbors have all failed would otherwise stay cut off from the live ones.
  const reachable = known.filter((node) => (state.sync.unreachable.get(node) ?? 0) <= state.nowMs);
  // Every newcomer knows the founder and the voters, so in a large swarm they would become the neighbors of most nodes.
  const ordinary = reachable.filter((node) => node !== state.config.founder && !state.chain.voters.has(node));
  if (state.config.expectNodes > SMALL_SWARM_NODES && ordinary.length >= CORE_LIMITS.neighborsMax) return ordinary;
  return reachable.length > 0 ? reachable : known;
}

/**
 * Chooses the ring successor, then the current neighbors, then the top of the ranking. Every change costs a connection,
 * so only the successor displaces a neighbor.
 */
function chooseNeighbors(state: NodeState, others: readonly NodeId[]): Set<NodeId> {
  const self = state.config.self;
  const successor = others.find((node) => node > self) ?? others[0];
  const chosen = new Set<NodeId>(successor === undefined ? [] : [successor]);
  const available = new Set(others);
  for (const [peer, sync] of state.sync.peers)
    if (sync.chosen && available.has(peer) && chosen.size < CORE_LIMITS.neighborsMax) chosen.add(peer);
  if (chosen.size >= CORE_LIMITS.neighborsMax) return chosen;
  const seed = hashString(self);
  const ranked = others.map((node) => ({ node, rank: hashString(node, seed) })).sort((a, b) => a.rank - b.rank);
  for (const { node } of ranked) {
    if (chosen.size >= CORE_LIMITS.neighborsMax) break;
    chosen.add(node);
  }
  return chosen;
}

/** Returns whether the choice can wait for the next idle round: the swarm is still forming, or there are enough live neighbors. */
function canChooseLater(state: NodeState): boolean {
  const { config, sync, facts, chain } = state;
  const expected = config.expectNodes + config.expectWitnesses;
  const isForming = chain.roster.size === 0 && facts.hellos.size < Math.min(NEIGHBOR_CANDIDATES_MIN, expected / 2);
  // A referred node has no peer to learn from until it chooses neighbors.
  if (expected > SMALL_SWARM_NODES && isForming && sync.isServed && sync.peers.size > 0) return true;
  let liveCount = 0;
  for (const [peer, { chosen }] of sync.peers) if (chosen && !facts.byes.has(peer) && !chain.down.has(peer)) liveCount += 1;
  return liveCount >= CORE_LIMITS.neighborsMax;
}

function dial(state: NodeState, effects: Effects, peer: NodeId): void {
  effects.dial.push({ peer, addresses: addressesOf(state, peer), connect: true });
}

function refreshNeighbors(state: NodeState, effects: Effects): void {
  state.sync.neighborsDirty = false;
  const chosen = chooseNeighbors(state, candidates(state));
  for (const [peer, sync] of state.sync.peers) sync.chosen = chosen.has(peer);
  for (const peer of chosen) {
    const known = state.sync.peers.has(peer);
    const sync = ensurePeerSync(state, peer);
    sync.chosen = true;
    if (!known || !state.sync.connected.has(peer)) dial(state, effects, peer);
    if (!known) announce(state, effects, peer, sync, false);
  }
}

function replaceNeighbor(state: NodeState, peer: NodeId): void {
  state.sync.unreachable.set(peer, state.nowMs + state.config.timing.syncIdleMs * RETRY_PERIODS);
  state.sync.peers.delete(peer);
  state.sync.neighborsDirty = true;
}

export function peerUp(state: NodeState, effects: Effects, peer: NodeId): void {
  state.sync.connected.add(peer);
  if (state.sync.unreachable.delete(peer)) state.sync.neighborsDirty = true;
  // One digest shows whether there is anything to exchange with an inbound peer or a seed. A peer whose hello is
  // unknown may belong to a partition whose nodes, like ours, already have enough neighbors. Without a greeting now,
  // the two partitions would never merge.
  const isUnknownPeer = !state.facts.hellos.has(peer);
  const sync = state.sync.peers.get(peer);
  if (sync !== undefined) announce(state, effects, peer, sync, false);
  else if (state.sync.peers.size < CORE_LIMITS.neighborsMax || isUnknownPeer) {
    if (state.sync.connected.size <= CONNECTED_GREETING_MAX) greet(state, effects, peer);
  }
}

export function peerDown(state: NodeState, peer: NodeId): void {
  state.sync.connected.delete(peer);
  state.sync.referrals.delete(peer);
  state.sync.peers.delete(peer);
  state.sync.neighborsDirty = true;
}

/**
 * Requests from `peer` all entries that it is known to hold, that are missing here, and that are not already requested.
 * Returns whether a request was sent.
 */
function requestMissing(state: NodeState, effects: Effects, peer: NodeId, sync: PeerSync, full: boolean): boolean {
  if (sync.known.size === 0 && !full) return false;
  const after = emptyVector();
  let shouldRequest = full;
  for (const [author, seq] of sync.known) {
    const held = heldSeq(state.log, author);
    if (seq <= held) {
      // Otherwise every message would require a scan of all authors.
      sync.known.delete(author);
      continue;
    }
    const requested = state.sync.requested.get(author);
    // Do not request in-flight entries again, even if more have been written since.
    const inFlightSeq = requested !== undefined && isAwaited(state, requested.atMs) ? requested.seq : 0;
    if (inFlightSeq >= seq) continue;
    state.sync.requested.set(author, { seq, atMs: state.nowMs });
    after[author] = Math.max(held, inFlightSeq);
    shouldRequest = true;
  }
  if (shouldRequest) effects.send.push({ to: peer, message: { type: 'want', after, full } });
  return shouldRequest;
}

/** Requests an author's newer entries directly from that author, unless they were just requested. */
export function requestFromAuthor(state: NodeState, effects: Effects, author: NodeId): void {
  const held = heldSeq(state.log, author);
  const requested = state.sync.requested.get(author);
  if (requested !== undefined && requested.seq > held && isAwaited(state, requested.atMs)) return;
  state.sync.requested.set(author, { seq: held + 1, atMs: state.nowMs });
  effects.send.push({ to: author, message: { type: 'want', after: { [author]: held }, full: false } });
}

/**
 * Compares logs with a coordinator whose election this node missed. The voters' entries are also requested by name,
 * because a node with many peers declines the comparison, and a former coordinator has little time to return.
 */
export function requestElection(state: NodeState, effects: Effects, coordinator: NodeId): void {
  effects.send.push({
    to: coordinator,
    message: { type: 'want', after: vectorOf(state, [coordinator, ...state.chain.voters]), full: true },
  });
}

/**
 * Returns whether this node exchanges logs with `peer`. A node that still sends requests one idle period after its
 * referral has reached no other node or has chosen this one. It is accepted beyond the limit, so that convergence never
 * depends on a referral.
 */
function admit(state: NodeState, effects: Effects, peer: NodeId): boolean {
  const { peers, referrals } = state.sync;
  if (peers.has(peer) || peers.size < PEERS_MAX) return true;
  const referral = referrals.get(peer);
  if (referral !== undefined) return state.nowMs - referral.atMs >= idlePeriodMs(state);
  if (referrals.size >= CORE_LIMITS.authorsMax) referrals.clear();
  referrals.set(peer, { atMs: state.nowMs, isSent: false });
  // The referral is sent after the joiner's hello arrives. When many nodes join together, the hellos of the others have
  // arrived by then.
  if (state.facts.hellos.has(peer)) refer(state, effects, peer);
  else requestFromAuthor(state, effects, peer);
  return false;
}

export function onHave(state: NodeState, effects: Effects, from: NodeId, message: Extract<Message, { type: 'have' }>): void {
  if (!admit(state, effects, from)) return;
  const sync = ensurePeerSync(state, from);
  sync.lastReceivedMs = state.nowMs;
  if (message.full) sync.known.clear();
  const authors = Object.keys(message.have);
  for (const author of authors) {
    const seq = message.have[author] ?? 0;
    const held = heldSeq(state.log, author);
    if (seq > held) sync.known.set(author, Math.max(seq, sync.known.get(author) ?? 0));
    if (seq >= held) sync.unannounced.delete(author);
  }
  const isDigestOnly = authors.length === 0;
  state.sync.isServed ||= !isDigestOnly;
  const digestDiffers = message.digest !== state.log.digest;
  // While the log grows, digests nearly always differ, and the announcements since the last comparison explain why.
  // Repeating it is worthwhile only with a short vector.
  const isRepeated = state.log.authors.size > SMALL_SWARM_NODES && isAwaited(state, sync.comparedAtMs);
  const shouldCompare = digestDiffers && isDigestOnly && !message.full && !isRepeated;
  if (shouldCompare) sync.comparedAtMs = state.nowMs;
  const hasRequested = requestMissing(state, effects, from, sync, shouldCompare);
  // An idle digest is acknowledged with an empty request. Otherwise a node whose neighbors have no updates would
  // consider itself cut off and turn to the seed.
  if (!hasRequested && isDigestOnly && !sync.chosen) effects.send.push({ to: from, message: { type: 'want', after: {}, full: false } });
  if (!message.full || !digestDiffers) return;
  // The peer sent its full vector, so announce every author for which it is behind.
  for (const [author, entries] of state.log.authors) if ((message.have[author] ?? 0) < entries.length) sync.unannounced.add(author);
  if (sync.unannounced.size > 0) announce(state, effects, from, sync, false);
}

export function onWant(state: NodeState, effects: Effects, from: NodeId, message: Extract<Message, { type: 'want' }>): void {
  // A request for specific authors is served without making the sender a peer, because every node may send one to the
  // coordinator.
  const sync = message.full && admit(state, effects, from) ? ensurePeerSync(state, from) : state.sync.peers.get(from);
  if (sync !== undefined) sync.lastReceivedMs = state.nowMs;
  if (sync !== undefined && message.full) {
    sync.comparedAtMs = state.nowMs;
    announce(state, effects, from, sync, true);
  }
  const entries: Entry[] = [];
  for (const [author, after] of Object.entries(message.after)) {
    const held = state.log.authors.get(author) ?? [];
    const first = Math.max(0, after);
    entries.push(...held.slice(first, first + CORE_LIMITS.entriesPerMessageMax - entries.length));
  }
  if (entries.length > 0) effects.send.push({ to: from, message: { type: 'entries', entries } });
}

/**
 * After a batch with `newCount` new entries, requests what the message limit cut off. A batch without new entries
 * triggers no request, because the same entries would be returned and rejected in a tight loop (as with a forked log).
 */
export function requestMore(state: NodeState, effects: Effects, from: NodeId, newCount: number, receivedCount: number): void {
  const sync = state.sync.peers.get(from);
  if (sync === undefined) return refer(state, effects, from);
  if (newCount === 0) return;
  const isTruncated = receivedCount >= CORE_LIMITS.entriesPerMessageMax;
  let responseMs = RESPONSE_MS_MAX;
  let isResponse = false;
  for (const [author, { seq, atMs }] of state.sync.requested) {
    const held = heldSeq(state.log, author);
    if (held >= seq) [responseMs, isResponse] = [Math.min(responseMs, state.nowMs - atMs), true];
    if (held >= seq || (isTruncated && (sync.known.get(author) ?? 0) > held)) state.sync.requested.delete(author);
  }
  if (isResponse) state.sync.responseMs += (responseMs - state.sync.responseMs) / 4;
  requestMissing(state, effects, from, sync, false);
}

/** Announces updates to peers, starting with those that have waited longest. */
function announceUpdates(state: NodeState, effects: Effects): void {
  const { sync, nowMs } = state;
  let waiting = [...sync.peers].filter(([, peerSync]) => peerSync.unannounced.size > 0);
  sync.lastRoundMs = nowMs;
  if (waiting.length > ANNOUNCEMENTS_PER_ROUND_MAX) {
    waiting = waiting.sort(([, a], [, b]) => a.lastSentMs - b.lastSentMs).slice(0, ANNOUNCEMENTS_PER_ROUND_MAX);
    sync.announceAtMs = nowMs;
  }
  for (const [peer, peerSync] of waiting) announce(state, effects, peer, peerSync, false);
}

/**
 * After most of a swarm fails silently, the ring and the ranking point to dead nodes for minutes. A connected peer is
 * alive, so a node without a responsive neighbor greets its connected peers.
 */
function greetConnected(state: NodeState, effects: Effects): void {
  const { sync, config, nowMs } = state;
  if (nowMs - sync.greetedAtMs < idlePeriodMs(state)) return;
  sync.greetedAtMs = nowMs;
  const others = [...sync.connected].filter((peer) => peer !== config.self && !sync.peers.has(peer));
  for (const peer of sample(state, others)) greet(state, effects, peer);
}

/** Periodic work: neighbors, announcements and idle digests. Returns the time of the next wakeup. */
export function syncTick(state: NodeState, effects: Effects): number {
  const { sync, nowMs, config } = state;
  if (nextRoundAtMs(state) <= nowMs) {
    sync.announceAtMs = Number.POSITIVE_INFINITY;
    if (sync.neighborsDirty && !canChooseLater(state)) refreshNeighbors(state, effects);
    announceUpdates(state, effects);
  }
  if (sync.idleAtMs <= nowMs) {
    sync.idleAtMs = nowMs + config.timing.syncIdleMs;
    if (sync.neighborsDirty) refreshNeighbors(state, effects);
    const periodMs = idlePeriodMs(state);
    const recentMs = periodMs * UNREACHABLE_PERIODS;
    const hasLiveNeighbor = [...sync.peers].some(
      ([peer, { chosen, lastReceivedMs }]) => chosen && sync.connected.has(peer) && nowMs - lastReceivedMs < recentMs,
    );
    if (!hasLiveNeighbor) greetConnected(state, effects);
    for (const [peer, peerSync] of sync.peers) {
      const silentMs = nowMs - peerSync.lastReceivedMs;
      if (!peerSync.chosen && silentMs > periodMs * FORGET_PERIODS) sync.peers.delete(peer);
      // Only the choosing side sends idle digests, unless no neighbor responds. Otherwise a seed's traffic would grow
      // with the swarm.
      else if ((peerSync.chosen || !hasLiveNeighbor) && nowMs - peerSync.lastSentMs >= periodMs / 2)
        announce(state, effects, peer, peerSync, false);
      if (peerSync.chosen && !sync.connected.has(peer)) {
        dial(state, effects, peer);
        if (silentMs > recentMs) replaceNeighbor(state, peer);
      }
      // A request to a disconnected peer would block the same request to a live one.
      if (sync.connected.has(peer)) requestMissing(state, effects, peer, peerSync, false);
    }
    if (sync.neighborsDirty) refreshNeighbors(state, effects);
  }
  return Math.min(nextRoundAtMs(state), sync.idleAtMs);
}
