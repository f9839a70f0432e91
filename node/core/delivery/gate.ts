// Admission control for delivery messages, based only on their type and size, before they are decoded (P7). This check
// is all that a flood costs the event loop that holds the lease. A token bucket per sender limits what it costs the
// statistics thread.

import { TokenBucket } from '../../base/token-bucket.ts';
import type { NodeId, NodeRole } from '../messages.ts';
import type { DeliveryMessage, DeliveryView } from './messages.ts';

const MIB = 1024 * 1024;
/** Higher than the rate at which windows can be aggregated, so that catching up is not slowed. */
const BYTES_PER_S = 64 * MIB;
const BURST_BYTES = 32 * MIB;
/** Limits a sender to 512 messages per second, with a burst of 256. */
const CHARGE_BYTES_MIN = MIB / 8;

const NON_MEMBER = 'delivery-of-a-non-member';
const OVER_LIMIT = 'delivery-over-limit';

/** One token bucket per member. */
export type DeliveryGate = Map<NodeId, TokenBucket>;

export interface DeliveryArrival {
  readonly from: NodeId;
  /** From the sender's hello, or null if the log has none. The log limits the number of members. */
  readonly role: NodeRole | null;
  readonly type: DeliveryMessage['type'] | undefined;
  readonly bytes: number;
}

/** Returns the reason for dropping the message, or null if it may pass. */
export function checkArrival(
  gate: DeliveryGate,
  view: DeliveryView,
  { from, role, type, bytes }: DeliveryArrival,
  nowMs: number,
): string | null {
  if (role === null) return NON_MEMBER;
  const bucket = gate.getOrInsertComputed(from, () => new TokenBucket(BYTES_PER_S, BURST_BYTES, nowMs));
  if (!bucket.hasTokens(nowMs)) return OVER_LIMIT;
  bucket.spend(Math.max(CHARGE_BYTES_MIN, bytes));
  if (type === undefined) return 'malformed-delivery';
  if (type === 'windows') return role === 'witness' ? 'windows-of-a-witness' : null;
  return view.sources.includes(from) || (type === 'progress' && view.replicas.includes(from)) ? null : `${type}-of-a-non-voter`;
}

/** Whether the mesh should stop reading the sender's stream for a while, so that a flood is not even decrypted. */
export const shouldThrottle = (reason: string): boolean => reason === NON_MEMBER || reason === OVER_LIMIT;
