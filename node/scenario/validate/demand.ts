// Computes what one user of a group needs: CPU, connections and targets. Its clients, the other endpoint types
// whose sessions it starts, add theirs.

import type { HeldConnectionsByUrl } from '../../plan/held-connections.ts';
import type { ValidGroup } from '../../plan/scenario-types.ts';
import { isSecureUrl, TLS_CPU_MS } from '../../plan/tls-cost.ts';
import { sum } from '../../stats/numbers.ts';
import type { ParsedBehavior } from '../endpoint-kind.ts';

type Demand = Pick<ValidGroup, 'costMillicores' | 'expectedUse' | 'connections' | 'targets'>;

const ownDemand = ({ kind, options }: ParsedBehavior): Demand => ({
  costMillicores: kind.costMillicores(options),
  connections: kind.connections?.(options) ?? null,
  targets: kind.targets(options),
});

const placesOf = ({ connections, targets }: Demand): NonNullable<HeldConnectionsByUrl['places']> =>
  connections === null ? [] : ((connections as HeldConnectionsByUrl).places ?? [{ ...connections, url: targets[0] ?? '' }]);

/** Returns what one user needs. Arrivals keep opening connections, so their handshakes are part of the steady load. */
export function demandOf(behavior: ParsedBehavior, isArrival: boolean): Demand {
  const demand = runningDemandOf(behavior, isArrival);
  const handshakes = sum(placesOf(demand).map(({ url, each }) => (isSecureUrl(url) ? each : 0)));
  if (!isArrival || handshakes === 0) return demand;
  const millicores = demand.connections?.millicoresOfMany ?? demand.costMillicores;
  return { ...demand, expectedUse: { millicores, startCpuMs: handshakes * TLS_CPU_MS.connection, ...demand.expectedUse } };
}

/** A user is assumed to hold one session of every client all the time. */
function runningDemandOf(behavior: ParsedBehavior, isArrival: boolean): Demand {
  if (behavior.clients === undefined) {
    const expectedUse = behavior.kind.expectedUse?.(behavior.options, isArrival);
    return { ...ownDemand(behavior), ...(expectedUse && { expectedUse }) };
  }
  const all = [behavior, ...behavior.clients].map(ownDemand);
  const places = all.flatMap(placesOf);
  const connections: HeldConnectionsByUrl = { each: sum(all.map((each) => each.connections?.each ?? 0)), areSpread: false, places };
  return {
    costMillicores: sum(all.map(({ costMillicores }) => costMillicores)),
    connections: places.length === 0 ? null : connections,
    targets: [...new Set(all.flatMap(({ targets }) => targets))],
  };
}
