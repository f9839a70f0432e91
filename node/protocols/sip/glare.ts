// The wait before an offer is sent again after it has collided with one from the peer (RFC 3261, 14.1 and 14.2).

import { parseSipRetryAfter } from './codec/headers.ts';
import { headerOf, type SipResponse } from './codec/message.ts';
import type { SipCore } from './core.ts';

/** Maximum Retry-After for an offer collision (14.2). A longer one indicates a server problem and is reported. */
const GLARE_RETRY_AFTER_S_MAX = 10;

/**
 * Returns the retry delay if the offer collided with one from the peer that was in flight (491) or still unanswered
 * (500 with Retry-After; 14.2), and null otherwise.
 */
export function glareWaitMs(response: SipResponse, direction: 'out' | 'in', { random, timers }: SipCore): number | null {
  // The owner of the Call-ID waits longer, so that the retries do not collide again (RFC 3261, 14.1).
  const isOwner = direction === 'out';
  if (response.status === 491) return (isOwner ? 2100 : 0) + Math.floor(random() * (isOwner ? 191 : 201)) * 10;
  const retryAfter = response.status === 500 ? headerOf(response, 'retry-after') : undefined;
  const seconds = retryAfter === undefined ? undefined : parseSipRetryAfter(retryAfter)?.seconds;
  return seconds === undefined || seconds > GLARE_RETRY_AFTER_S_MAX ? null : Math.max(timers.t1Ms, seconds * 1000);
}
