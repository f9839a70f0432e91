// Metadata that every output attaches to its metrics: the source node and the metric declarations.

import { createRedactor } from '../../base/redactor.ts';
import type { NodeId } from '../../core/messages.ts';
import type { NodeState } from '../../core/state.ts';
import { nodeName } from '../../core/view.ts';
import { BUILTIN_METRICS } from '../../stats/metrics/builtin-metrics.ts';
import { HOST_METRICS } from '../../stats/metrics/host-metrics.ts';
import type { MetricOrigin } from '../../stats/metrics/metric-snapshot.ts';
import type { MetricDeclaration, Series, Window } from '../../stats/stats-types.ts';
import type { LoadedRun } from '../load-run.ts';

export function sourceOf(state: NodeState, id: NodeId, { vendor = '', region = '' }: Readonly<Record<string, string>>): MetricOrigin {
  return { id, name: nodeName(state, id), vendor, region };
}

export const declarationsOf = ({ types }: LoadedRun): ReadonlyMap<string, MetricDeclaration> =>
  new Map([...HOST_METRICS, ...types.flatMap(({ metrics }) => metrics), ...BUILTIN_METRICS].map((metric) => [metric.name, metric]));

/** The outputs set these labels themselves. */
const RESERVED_LABELS = ['node', 'region', 'run', 'vendor', 'le'];

/** Adds the tags of --tag to the series of k6 groups, as k6 adds them to its samples. */
export function withRunTags(window: Window, run: LoadedRun | null): Window {
  const groups = run?.scenario.groups.filter(({ isSegmented }) => isSegmented).map(({ name }) => name) ?? [];
  if (run === null || groups.length === 0) return window;
  const given = Object.entries(run.bundle.tags).filter(([name]) => !RESERVED_LABELS.includes(name));
  if (given.length === 0) return window;
  const redactor = createRedactor(run.scenario.secrets.values);
  const runTags = Object.fromEntries(given.map(([name, value]) => [name, redactor.name(value)]));
  const isTagged = ({ metric, tags }: Series): boolean => groups.includes(tags.group ?? '') && !metric.startsWith('ep_');
  return {
    ...window,
    series: window.series.map((series) => (isTagged(series) ? { ...series, tags: { ...runTags, ...series.tags } } : series)),
  };
}
