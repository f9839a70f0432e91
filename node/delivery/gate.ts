// Decides from a message's type and size alone whether it may go on to be decoded (P7). This is all that a flood costs
// the event loop that holds the lease, and a token bucket for each sender bounds what it costs the statistics thread.

import type { NodeId } from '../core/messages.ts';
import type { DeliveryMessage, DeliveryView } from './messages.ts';

const MIB = 1024 * 1024;
/** Above the speed at which windows can be folded, so that catching up is not slowed. */
const REFILL_BYTES_PER_MS = (64 * MIB) / 1000;
const BURST_BYTES = 32 * MIB;
/** Limits a sender to 512 messages a second, and 256 at once. */
const CHARGE_BYTES_MIN = MIB / 8;

/** By member. */
export type Gate = Map<NodeId, { tokens: number; refilledMs: number }>;

export interface Arrival {
  readonly from: NodeId;
  /** Whether the log has the sender's hello. The log bounds the number of members. */
  readonly isMember: boolean;
  readonly type: DeliveryMessage['type'] | undefined;
  readonly bytes: number;
}

/** Returns the reason for dropping the message, or null if it may pass. */
export function checkArrival(gate: Gate, view: DeliveryView, { from, isMember, type, bytes }: Arrival, nowMs: number): string | null {
  if (type === undefined) return 'malformed-delivery';
  if (!isMember) return 'delivery-of-a-non-member';
  const isAllowed = type === 'windows' || view.sources.includes(from) || (type === 'progress' && view.replicas.includes(from));
  if (!isAllowed) return `${type}-of-a-non-voter`;
  const bucket = gate.get(from) ?? { tokens: BURST_BYTES, refilledMs: nowMs };
  gate.set(from, bucket);
  bucket.tokens = Math.min(BURST_BYTES, bucket.tokens + (nowMs - bucket.refilledMs) * REFILL_BYTES_PER_MS);
  bucket.refilledMs = nowMs;
  const charge = Math.max(CHARGE_BYTES_MIN, bytes);
  if (charge > bucket.tokens) return 'delivery-over-limit';
  bucket.tokens -= charge;
  return null;
}
