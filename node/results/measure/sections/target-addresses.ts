// Selects the target addresses that reports and the console show. The input is the manifest's allowlist of host:port
// patterns, which has no credentials, paths or queries. A secret can still be part of a hostname, so it is masked.

import { hostOf } from '../../../base/host-port.ts';
import { createRedactor } from '../../../base/redactor.ts';
import { truncatedList } from '../../../stats/units.ts';

const SHOWN_MAX = 3;

const isAnyPort = (pattern: string): boolean => pattern.endsWith(':*');

/** Omits `host:*` (media ports) if the host is also listed with a port. Hostnames in the allowlist are lowercase. */
export function targetAddresses(allowlist: readonly string[], secrets: readonly string[]): string[] {
  const withPort = allowlist.filter((pattern) => !isAnyPort(pattern));
  const mediaOnly = allowlist.filter((pattern) => isAnyPort(pattern) && !withPort.some((other) => hostOf(other) === hostOf(pattern)));
  const mask = createRedactor(secrets.map((secret) => secret.toLowerCase())).name;
  return [...new Set([...withPort, ...mediaOnly].map(mask))];
}

export const targetsText = (addresses: readonly string[]): string => truncatedList(addresses, SHOWN_MAX);
