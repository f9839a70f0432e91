// Computes what one user of a group needs: CPU, bandwidth, connections and targets. Its clients, the other endpoint types
// whose sessions it starts, add theirs.

import type { HeldConnectionsByUrl } from '../../plan/held-connections.ts';
import type { ValidGroup } from '../../plan/scenario-types.ts';
import { sum } from '../../stats/numbers.ts';
import type { EndpointKind } from '../endpoint-kind.ts';

interface Behavior {
  readonly kind: EndpointKind;
  readonly options: unknown;
}

type Demand = Pick<ValidGroup, 'costMillicores' | 'expectedUse' | 'uplinkBps' | 'connections' | 'targets'>;

const ownDemand = ({ kind, options }: Behavior): Demand => ({
  costMillicores: kind.costMillicores(options),
  uplinkBps: kind.uplinkBps?.(options) ?? null,
  connections: kind.connections?.(options) ?? null,
  targets: kind.targets(options),
});

/** Returns what one user needs. It is assumed to hold one session of every client all the time. */
export function demandOf(behavior: Behavior & { readonly clients?: readonly Behavior[] }, isArrival: boolean): Demand {
  if (behavior.clients === undefined) {
    const expectedUse = behavior.kind.expectedUse?.(behavior.options, isArrival);
    return { ...ownDemand(behavior), ...(expectedUse && { expectedUse }) };
  }
  const all = [behavior, ...behavior.clients].map(ownDemand);
  const places = all.flatMap(({ connections, targets }) =>
    connections === null ? [] : ((connections as HeldConnectionsByUrl).places ?? { ...connections, url: targets[0] ?? '' }),
  );
  const connections: HeldConnectionsByUrl = { each: sum(all.map((each) => each.connections?.each ?? 0)), areSpread: false, places };
  return {
    costMillicores: sum(all.map(({ costMillicores }) => costMillicores)),
    uplinkBps: sum(all.map(({ uplinkBps }) => uplinkBps ?? 0)),
    connections: places.length === 0 ? null : connections,
    targets: [...new Set(all.flatMap(({ targets }) => targets))],
  };
}
