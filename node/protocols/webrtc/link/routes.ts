// The system lookups that links share: the addresses of a hostname, from the worker's resolver, and the local address
// that routes to a host, which is cached for a limited time.

import type { Clock } from '../../../base/clock.ts';
import { familyOf } from '../../dns/address-rotation.ts';
import { resolverOf } from '../../dns/resolver.ts';
import { localAddressToward } from '../../media/udp/local-address.ts';

const CACHE_MS = 30_000;
const CACHE_SIZE_MAX = 1_024;
/** No packet is sent to this port. */
const ANY_PORT = 9;

export type RouteCache = ReturnType<typeof createRouteCache>;

function withCache<T>(clock: Clock, load: (key: string) => Promise<T>): (key: string) => Promise<T> {
  const entries = new Map<string, { readonly answer: Promise<T>; readonly untilMs: number }>();
  return (key) => {
    const entry = entries.get(key);
    if (entry !== undefined && clock.nowMs() < entry.untilMs) return entry.answer;
    if (entries.size >= CACHE_SIZE_MAX) entries.clear();
    const answer = load(key);
    entries.set(key, { answer, untilMs: clock.nowMs() + CACHE_MS });
    answer.catch(() => entries.delete(key));
    return answer;
  };
}

/** Both functions reject with a Node-style `code`. */
export const createRouteCache = (clock: Clock) => ({
  /** Resolves to at least one address, IPv4 first. An IP literal resolves to itself. */
  addressesOf: async (host: string) =>
    (await resolverOf(clock).addressesOf(host)).toSorted((one, other) => familyOf(one) - familyOf(other)),
  sourceToward: withCache(clock, (address) => localAddressToward(address, ANY_PORT)),
});
