// Decides from the reports of its hosts whether a fault took effect, and formats what it affected. A fault that hit
// nothing, or that something else removed, would otherwise look like a service that withstood it.

import type { FaultHits, HitUnit, Injection } from '../../../core/fault-injection.ts';
import { sum } from '../../../stats/numbers.ts';
import { formatBytes, formatCount, formatElapsed, formatMs } from '../../../stats/units.ts';
import type { InjectionSummary } from '../../schemas/impact-types.ts';

type HitCount = Pick<FaultHits, 'unit' | 'count'>;

/** The figure of a cascade step that is the fault itself. It is 1 while the fault is applied. */
export const TARGET_FIGURE = 'fault';

const counted = (one: string, many: string) => (count: number) => `${formatCount(count)} ${count === 1 ? one : many}`;

const UNITS: Readonly<Record<HitUnit, { readonly format: (count: number) => string; readonly check: string }>> = {
  packets: {
    format: counted('packet', 'packets'),
    check: 'check its ports, peers and interfaces against the traffic as that host sees it, which NAT may have rewritten',
  },
  processes: { format: counted('process', 'processes'), check: 'check the process in scout.yaml' },
  pods: { format: counted('pod', 'pods'), check: 'check the pod in scout.yaml' },
  endpoints: {
    format: counted('user', 'users'),
    check: 'check its groups and percentage, and that those users are active at that time',
  },
  nodes: { format: counted('node', 'nodes'), check: 'check its host selection' },
  bytes: { format: formatBytes, check: 'check that the service uses that disk or has that much memory to lose' },
  'cpu-ms': { format: (ms) => `${formatMs(ms)} CPU`, check: 'check the CPU limit of the cgroup' },
  connections: {
    format: counted('connection', 'connections'),
    check:
      "check that the clients use the proxy's port during the fault, with new connections for `refuse`, and that the proxy can reach its upstream",
  },
  requests: {
    format: counted('request', 'requests'),
    check: "check that the clients send HTTP/1.1 without TLS to the proxy's port, and that the proxy can reach its upstream",
  },
};

export const hitsText = ({ unit, count }: HitCount): string =>
  unit === null || count === null ? 'not counted' : UNITS[unit].format(count);

/** Returns the sum over the hosts, or undefined if none has reported. The count is null if only unknown counts could make it positive. */
export function totalHitsOf({ hosts }: Injection): HitCount | undefined {
  const reports = hosts.filter(({ appliedSwarmMs }) => appliedSwarmMs !== null).map(({ hits }) => hits);
  const unit = reports.find((hits) => hits !== undefined)?.unit;
  if (unit === undefined) return undefined;
  const count = sum(reports.map((hits) => hits?.count ?? 0));
  return { unit, count: count > 0 || reports.every((hits) => hits?.count === 0) ? count : null };
}

/** Returns why a fault that its hosts applied does not count as applied, or undefined. It may be idle on some of its hosts. */
export function missOf(injection: Injection): InjectionSummary['miss'] {
  for (const { name, hits, why, appliedSwarmMs, healedSwarmMs } of injection.hosts) {
    if (hits?.isRemoved !== true) continue;
    const lastedMs = (healedSwarmMs ?? 0) - (appliedSwarmMs ?? 0);
    // A slow host may finish healing long after the fault was interrupted.
    const ending =
      lastedMs > injection.forMs ? 'interrupted' : `gone after ${formatElapsed(lastedMs)} of ${formatElapsed(injection.forMs)}`;
    return { cause: 'removed', why: `it was ${ending} on ${name}: ${why}` };
  }
  const total = totalHitsOf(injection);
  if (total?.count !== 0 || total.unit === null) return undefined;
  return { cause: 'no-hits', why: `it hit ${hitsText(total)}: ${UNITS[total.unit].check}` };
}
