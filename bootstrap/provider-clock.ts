// Checks the local clock against the provider's. Resources are tagged with an expiry by the launcher's clock and
// terminated by the clock of whichever process finds them expired, so both must be close to the provider's, their
// common reference.

import type { Problem } from '../node/base/errors.ts';
import type { Cloud } from './cloud.ts';
import type { FleetRegion } from './fleet-record.ts';
import { regionText } from './host-list.ts';

/** Two clocks that are this far off in opposite directions still differ by less than `reap` allows (CLOCK_SKEW_ALLOWANCE_MS). */
export const CLOCK_SKEW_MS_MAX = 2 * 60_000;

/** Returns null if the clock is within the limit, or if the provider has not reported its time. */
export function checkClockSkew({ cloud, region }: FleetRegion, { clockAheadMs }: Cloud): Problem | null {
  const aheadMs = clockAheadMs?.(region) ?? 0;
  if (Math.abs(aheadMs) <= CLOCK_SKEW_MS_MAX) return null;
  return {
    code: 'QUILT_CLOCK',
    message: `this computer's clock is ${Math.round(Math.abs(aheadMs) / 1000)} s ${aheadMs > 0 ? 'ahead of' : 'behind'} that of ${cloud} ${regionText(region)}, and run expiry depends on it`,
    hint: 'set the clock (NTP) and try again',
  };
}
