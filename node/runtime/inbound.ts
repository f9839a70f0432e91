// Turns untrusted bytes into events: messages are decoded and every entry's signature is verified before the core sees
// them (P7). Malformed, unsigned or wrong-version input is dropped without a response and counted per peer. Duplicate
// entries are common (gossip, anti-entropy, retries), so verified hashes are cached and only the first copy costs a
// signature check.

import type { MessageCodec } from '../core/codec/message-codec.ts';
import type { EventDraft } from '../core/events.ts';
import type { Entry, NodeId } from '../core/messages.ts';
import type { GossipTopic } from '../core/ports.ts';
import type { DecodeMessage, NodeLoop } from './node-loop.ts';

export interface InboundInit {
  readonly codec: Pick<MessageCodec, 'decodeGossip' | 'decodeMessage'>;
  /** Verifies the author's signature. */
  readonly verifyEntry: (entry: Entry) => boolean;
  readonly receive: NodeLoop['receive'];
  /** Takes the activity of meetings, which the core does not see. Returns false if it is rejected. */
  readonly onActivity?: (from: NodeId, bytes: Uint8Array) => boolean;
}

/** Size of the cache of verified hashes, at about 100 bytes each. */
const VERIFIED_MAX = 50_000;
/** Maximum number of distinct (reason, peer) pairs. Further peers are counted together. */
const REJECTION_KEYS_MAX = 1_000;

export function createInbound(init: InboundInit) {
  const verified = new Set<string>();
  const rejections = new Map<string, number>();

  const reject = (from: NodeId, reason: string, count = 1): null => {
    let key = `${reason} ${from}`;
    if (!rejections.has(key) && rejections.size >= REJECTION_KEYS_MAX) key = `${reason} (others)`;
    rejections.set(key, (rejections.get(key) ?? 0) + count);
    return null;
  };

  const isVerified = (entry: Entry): boolean => {
    // Decoding computed the hash from the content, so equal hash and equal signature mean an equal entry.
    const key = `${entry.hash}${Buffer.from(entry.sig).toString('latin1')}`;
    if (verified.has(key)) return true;
    if (!init.verifyEntry(entry)) return false;
    if (verified.size >= VERIFIED_MAX) verified.clear();
    verified.add(key);
    return true;
  };

  const verifiedEntries = (from: NodeId, entries: readonly Entry[]): Entry[] => {
    const valid = entries.filter(isVerified);
    if (valid.length < entries.length) reject(from, 'bad-signature', entries.length - valid.length);
    return valid;
  };

  const decodeGossip = (from: NodeId, topic: GossipTopic, bytes: Uint8Array): EventDraft | null => {
    if (topic === 'activity') return init.onActivity?.(from, bytes) ? null : reject(from, 'bad-activity');
    const decoded = init.codec.decodeGossip(bytes);
    if (!decoded.ok) return reject(from, 'malformed-gossip');
    const { message: gossip, rejectedEntries } = decoded.value;
    if (rejectedEntries > 0) reject(from, 'malformed-entry', rejectedEntries);
    if ((topic === 'entries') !== (gossip.type === 'entries')) return reject(from, 'wrong-topic');
    if (gossip.type !== 'entries') return { type: 'gossip', from, gossip };
    const entries = verifiedEntries(from, gossip.entries);
    return entries.length > 0 ? { type: 'gossip', from, gossip: { ...gossip, entries } } : null;
  };

  const decodeMessage = (from: NodeId, bytes: Uint8Array): EventDraft | null => {
    const decoded = init.codec.decodeMessage(bytes);
    if (!decoded.ok) return reject(from, 'malformed-message');
    const { message, rejectedEntries } = decoded.value;
    if (rejectedEntries > 0) reject(from, 'malformed-entry', rejectedEntries);
    if (message.type !== 'entries') return { type: 'message', from, message };
    const entries = verifiedEntries(from, message.entries);
    return entries.length > 0 ? { type: 'message', from, message: { ...message, entries } } : null;
  };

  const enqueue = (from: NodeId, bytes: Uint8Array, decode: DecodeMessage): boolean => {
    const isQueued = init.receive(from, bytes.byteLength, decode);
    if (!isQueued) reject(from, 'inbox-full');
    return isQueued;
  };

  return {
    gossip: (from: NodeId, topic: GossipTopic, bytes: Uint8Array): void =>
      void enqueue(from, bytes, () => decodeGossip(from, topic, bytes)),
    /** Returns false if the sender's queue is full. */
    message: (from: NodeId, bytes: Uint8Array): boolean => enqueue(from, bytes, () => decodeMessage(from, bytes)),
    /** Returns the rejection counts, keyed by `${reason} ${peer}`. */
    rejections: (): ReadonlyMap<string, number> => rejections,
  };
}
