// Remembers for a short time which hosts are unreachable. A launch or a teardown calls each host several times, and
// would otherwise wait for a connection timeout every time.

import type { HostCall, HostResult } from './host-call.ts';
import type { Host } from './inventory.ts';

/** Covers one teardown. A host that is back sooner is skipped for the rest of this time. */
export const DEAD_HOST_MS = 30_000;
/** A host that refuses the connection costs no time, and may accept the next one. */
const SLOW_FAILURE_MS = 5_000;

/** A host counts as dead only if another one responded meanwhile, because this computer may have been offline. */
export function skippingDeadHosts(call: HostCall, wallNowMs: () => number): HostCall {
  const dead = new Map<Host, { readonly untilMs: number; readonly result: HostResult }>();
  let responses = 0;
  return async (host, script) => {
    const startedMs = wallNowMs();
    const known = dead.get(host);
    if (known !== undefined && startedMs < known.untilMs) return known.result;
    const responsesBefore = responses;
    const result = await call(host, script);
    const nowMs = wallNowMs();
    if (result.error?.cause !== 'unreachable') responses += 1;
    else if (responses > responsesBefore && nowMs - startedMs >= SLOW_FAILURE_MS)
      dead.set(host, { untilMs: nowMs + DEAD_HOST_MS, result: { lines: [], error: result.error } });
    return result;
  };
}
