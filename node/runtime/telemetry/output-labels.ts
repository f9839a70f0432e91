// Metadata that every output attaches to its metrics: the source node and the metric declarations.

import type { NodeId } from '../../core/messages.ts';
import type { NodeState } from '../../core/state.ts';
import { nodeName } from '../../core/view.ts';
import { BUILTIN_METRICS } from '../../stats/metrics/builtin-metrics.ts';
import { HOST_METRICS } from '../../stats/metrics/host-metrics.ts';
import type { MetricOrigin } from '../../stats/metrics/metric-snapshot.ts';
import type { MetricDeclaration } from '../../stats/stats-types.ts';
import type { LoadedRun } from '../load-run.ts';

export function sourceOf(state: NodeState, id: NodeId, { vendor = '', region = '' }: Readonly<Record<string, string>>): MetricOrigin {
  return { id, name: nodeName(state, id), vendor, region };
}

export const declarationsOf = ({ types }: LoadedRun): ReadonlyMap<string, MetricDeclaration> =>
  new Map([...HOST_METRICS, ...types.flatMap(({ metrics }) => metrics), ...BUILTIN_METRICS].map((metric) => [metric.name, metric]));
