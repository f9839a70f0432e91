// Queues encoded messages from other nodes until the loop takes them (P7). Each peer has a separate queue and token
// bucket, so a flood fills and delays only its sender's queue, and each peer's messages stay in order. Peers are served
// round-robin, voters first, because their heartbeats, votes and status reports maintain the leases.

import { TokenBucket } from '../base/token-bucket.ts';
import type { NodeId } from '../core/messages.ts';

export const INBOX_LIMITS = {
  /** Minimum charge per message, because processing one costs as much as decoding this many bytes. */
  messageBytesMin: 512,
  /** Decoding and verifying a byte of small entries takes about 0.5 µs, so one peer gets at most a quarter of the loop. */
  peerBytesPerS: 512 * 1024,
  /** Lets the whole log of 1,000 nodes pass without throttling. */
  peerBurstBytes: 4 * 1024 * 1024,
  /** Two messages of the largest size. */
  peerBytesMax: 8 * 1024 * 1024,
  /** Total limit. Beyond it, the longest queue loses its newest messages. */
  bytesMax: 64 * 1024 * 1024,
} as const;

/** Above this many peers, those with an empty queue and a full bucket are evicted. */
const TRACKED_PEERS_MAX = 4096;

interface Queue<T> {
  readonly peer: NodeId;
  readonly items: { readonly item: T; readonly bytes: number }[];
  readonly budget: TokenBucket;
  bytes: number;
}

export class Inbox<T> {
  readonly #isVoter: (peer: NodeId) => boolean;
  readonly #queues = new Map<NodeId, Queue<T>>();
  /** The non-empty queues in round-robin order: voters, then all others. */
  readonly #rotations = [new Set<Queue<T>>(), new Set<Queue<T>>()] as const;
  #bytes = 0;
  #dropped = 0;

  constructor(isVoter: (peer: NodeId) => boolean) {
    this.#isVoter = isVoter;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get dropped(): number {
    return this.#dropped;
  }

  /** Returns false when the item was dropped. */
  add(peer: NodeId, sizeBytes: number, item: T, nowMs: number): boolean {
    const bytes = Math.max(sizeBytes, INBOX_LIMITS.messageBytesMin);
    const queue = this.#queueOf(peer, nowMs);
    if (queue.bytes + bytes > INBOX_LIMITS.peerBytesMax || !this.#makeRoom(queue, bytes)) {
      this.#dropped += 1;
      return false;
    }
    if (queue.items.length === 0) this.#addToRotation(queue);
    queue.items.push({ item, bytes });
    this.#resize(queue, bytes);
    return true;
  }

  /** Returns the next item of a peer that is within its budget, or null if there is none right now. */
  take(nowMs: number): T | null {
    for (const rotation of this.#rotations) {
      for (const queue of rotation) {
        const next = queue.budget.hasTokens(nowMs) ? queue.items.shift() : undefined;
        if (next === undefined) continue;
        queue.budget.spend(next.bytes);
        this.#resize(queue, -next.bytes);
        rotation.delete(queue);
        if (queue.items.length > 0) this.#addToRotation(queue);
        return next.item;
      }
    }
    return null;
  }

  /** Charges a peer for the response that its message caused. */
  charge(peer: NodeId, bytes: number): void {
    this.#queues.get(peer)?.budget.spend(bytes);
  }

  #addToRotation(queue: Queue<T>): void {
    this.#rotations[this.#isVoter(queue.peer) ? 0 : 1].add(queue);
  }

  #resize(queue: Queue<T>, byBytes: number): void {
    queue.bytes += byBytes;
    this.#bytes += byBytes;
  }

  #queueOf(peer: NodeId, nowMs: number): Queue<T> {
    const existing = this.#queues.get(peer);
    if (existing !== undefined) return existing;
    if (this.#queues.size >= TRACKED_PEERS_MAX) {
      for (const [other, { items, budget }] of this.#queues) if (items.length === 0 && budget.isFull(nowMs)) this.#queues.delete(other);
    }
    const queue = { peer, items: [], budget: new TokenBucket(INBOX_LIMITS.peerBytesPerS, INBOX_LIMITS.peerBurstBytes, nowMs), bytes: 0 };
    this.#queues.set(peer, queue);
    return queue;
  }

  /** Longest queue drop, as in stochastic fair queuing. Returns false if the `requester` queue would itself be the longest. */
  #makeRoom(requester: Queue<T>, bytes: number): boolean {
    while (this.#bytes + bytes > INBOX_LIMITS.bytesMax) {
      let longest = requester;
      for (const rotation of this.#rotations) for (const queue of rotation) if (queue.bytes > longest.bytes) longest = queue;
      const newest = longest.bytes > requester.bytes + bytes ? longest.items.pop() : undefined;
      if (newest === undefined) return false;
      this.#resize(longest, -newest.bytes);
      this.#dropped += 1;
      if (longest.items.length === 0) for (const rotation of this.#rotations) rotation.delete(longest);
    }
    return true;
  }
}
