// Enforces the target allowlist in the worker (P7): load goes only to addresses that the manifest lists. Patterns are
// host:port, where `*` matches one or more labels of a host, or any port. An address that cannot be parsed as host:port
// is rejected.

import type { TargetAllowlist } from '../../api/endpoint.ts';
import { hostPortOf } from '../../base/host-port.ts';

/** Thrown to endpoint code that requests a target outside the manifest. */
export class TargetRefused extends Error {
  override readonly name = 'TargetRefused';
  readonly code = 'QUILT_TARGET_REFUSED';
}

export function createAdmission(patterns: readonly string[]): TargetAllowlist {
  const admitted = new Set<string>();
  const matchers = patterns.map(patternOf);
  const admit = (url: string): void => {
    const hostPort = hostPortOf(url);
    if (hostPort !== null && (admitted.has(hostPort) || matchers.some((matcher) => matcher.test(hostPort)))) {
      if (admitted.size < ADMITTED_MAX) admitted.add(hostPort);
      return;
    }
    throw new TargetRefused(`${hostPort ?? url} is not among the run's targets (${patterns.join(', ')})`);
  };
  return Object.assign(admit, { patterns: matchers });
}

const ADMITTED_MAX = 10_000;

function patternOf(pattern: string): RegExp {
  const normalized = pattern.includes('*') ? pattern.toLowerCase() : (hostPortOf(pattern) ?? pattern.toLowerCase());
  const [, host = normalized, port] = /^(.*?)(?::(\d+|\*))?$/.exec(normalized) ?? [];
  const escaped = host.replace(/[.[\]+?^${}()|\\]/g, '\\$&').replaceAll('*', '[a-z0-9.-]+');
  return new RegExp(`^${escaped}:${port === undefined || port === '*' ? '\\d+' : port}$`);
}
