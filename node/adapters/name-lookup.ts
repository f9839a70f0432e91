// Checks before a run that host names resolve, using the system resolver as the workers do. It
// does not connect, and it skips IP addresses. A resolver timeout is reported like any other failure.

import { isIP } from 'node:net';
import { type LookupError, systemLookup } from '../protocols/dns/system-lookup.ts';

/** Returns the names that cannot be resolved, each with the reason. Lookups run concurrently and finish within `timeoutMs`. */
export async function unresolvedHosts(hosts: readonly string[], timeoutMs = 3000): Promise<ReadonlyMap<string, string>> {
  const names = [...new Set(hosts)].filter((host) => isIP(host) === 0);
  const outcomes = await Promise.all(names.map(async (name) => ({ name, reason: await lookupFailure(name, timeoutMs) })));
  return new Map(outcomes.flatMap(({ name, reason }) => (reason === null ? [] : [[name, reason]])));
}

async function lookupFailure(name: string, timeoutMs: number): Promise<string | null> {
  let timer: NodeJS.Timeout | undefined;
  const timedOut = new Promise<string>((resolve) => {
    timer = setTimeout(() => resolve(`the name server did not respond within ${timeoutMs / 1000} s`), timeoutMs);
  });
  const lookupResult = systemLookup(name).then(
    () => null,
    (error: LookupError) => error.reason,
  );
  const reason = await Promise.race([lookupResult, timedOut]);
  clearTimeout(timer);
  return reason;
}
