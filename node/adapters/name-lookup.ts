// Checks before a run that host names resolve, using the system resolver (node:dns lookup, so /etc/hosts applies). It
// does not connect, and it skips IP addresses. A resolver timeout is reported like any other failure.

import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';

/** Returns the names that cannot be resolved, each with the reason. Lookups run concurrently and finish within `timeoutMs`. */
export async function unresolvedHosts(hosts: readonly string[], timeoutMs = 3000): Promise<ReadonlyMap<string, string>> {
  const names = [...new Set(hosts)].filter((host) => isIP(host) === 0);
  const unresolved = new Map<string, string>();
  await Promise.all(
    names.map(async (name) => {
      const reason = await lookupFailure(name, timeoutMs);
      if (reason !== null) unresolved.set(name, reason);
    }),
  );
  return unresolved;
}

async function lookupFailure(name: string, timeoutMs: number): Promise<string | null> {
  let timer: NodeJS.Timeout | undefined;
  const timedOut = new Promise<string>((resolve) => {
    timer = setTimeout(() => resolve(`no response within ${timeoutMs / 1000} s`), timeoutMs);
  });
  const lookupResult = lookup(name).then(
    () => null,
    (error: NodeJS.ErrnoException) => REASON_BY_CODE[error.code ?? ''] ?? error.code ?? error.message,
  );
  const reason = await Promise.race([lookupResult, timedOut]);
  clearTimeout(timer);
  return reason;
}

const REASON_BY_CODE: Readonly<Record<string, string>> = {
  ENOTFOUND: 'no such name',
  EAI_AGAIN: 'the name server is not responding',
};
