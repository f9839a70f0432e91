// Decides from a message's type and size alone whether it may go on to be decoded (P7). This is all that a flood costs
// the event loop that holds the lease, and a token bucket for each sender bounds what it costs the statistics thread.

import { TokenBucket } from '../base/token-bucket.ts';
import type { NodeId, NodeRole } from '../core/messages.ts';
import type { DeliveryMessage, DeliveryView } from './messages.ts';

const MIB = 1024 * 1024;
/** Above the speed at which windows can be folded, so that catching up is not slowed. */
const BYTES_PER_S = 64 * MIB;
const BURST_BYTES = 32 * MIB;
/** Limits a sender to 512 messages a second, and 256 at once. */
const CHARGE_BYTES_MIN = MIB / 8;

const NON_MEMBER = 'delivery-of-a-non-member';
const OVER_LIMIT = 'delivery-over-limit';

/** By member. */
export type Gate = Map<NodeId, TokenBucket>;

export interface Arrival {
  readonly from: NodeId;
  /** From the sender's hello; null if the log has none. The log bounds the number of members. */
  readonly role: NodeRole | null;
  readonly type: DeliveryMessage['type'] | undefined;
  readonly bytes: number;
}

/** Returns the reason for dropping the message, or null if it may pass. */
export function checkArrival(gate: Gate, view: DeliveryView, { from, role, type, bytes }: Arrival, nowMs: number): string | null {
  if (role === null) return NON_MEMBER;
  const bucket = gate.get(from) ?? new TokenBucket(BYTES_PER_S, BURST_BYTES, nowMs);
  gate.set(from, bucket);
  if (!bucket.hasTokens(nowMs)) return OVER_LIMIT;
  bucket.spend(Math.max(CHARGE_BYTES_MIN, bytes));
  if (type === undefined) return 'malformed-delivery';
  if (type === 'windows') return role === 'witness' ? 'windows-of-a-witness' : null;
  return view.sources.includes(from) || (type === 'progress' && view.replicas.includes(from)) ? null : `${type}-of-a-non-voter`;
}

/** Whether the mesh should stop reading the sender's stream for a while, so that a flood is not even decrypted. */
export const shouldThrottle = (refusal: string): boolean => refusal === NON_MEMBER || refusal === OVER_LIMIT;
