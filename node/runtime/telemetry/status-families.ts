// Converts a node's status to metric families: its own state (phase, term, shards) and, on the coordinator, the state
// of the run (nodes, load, thresholds, faults, cost). Only the coordinator exports run metrics, so that sums over nodes
// count nothing twice. Unknown values are omitted instead of being reported as zero.

import { type InjectionHost, mayBeBroken } from '../../core/fault-injection.ts';
import { PHASES } from '../../core/messages.ts';
import type { MetricFamily } from '../../stats/metrics/metric-families.ts';
import { labelsOf, type MetricLabel } from '../../stats/metrics/metric-names.ts';
import type { StatusView } from '../control-handler.ts';

interface Value {
  readonly tags?: Readonly<Record<string, string>>;
  readonly value: number | null | undefined;
}

const MS_PER_S = 1000;
/** Exceeds the interval between pushes, so that a receiver also sees a fault that ends at once. */
const FAULT_SHOWN_MS_MIN = 6000;

function family(type: 'gauge' | 'counter', name: string, unit: string, help: string, values: readonly Value[]): MetricFamily[] {
  const series = values.flatMap(({ tags = {}, value }) => {
    if (typeof value !== 'number' || !Number.isFinite(value)) return [];
    const labels: MetricLabel[] = labelsOf(tags);
    return [[JSON.stringify(labels), { labels, value, buckets: null }] as const];
  });
  const fullName = `quilt_${name}`;
  return series.length === 0
    ? []
    : [{ name: fullName, type, unit, help, scale: 1, bounds: [], boundsUnits: [], origin: fullName, series: new Map(series) }];
}

function nodeFamilies({ node, phase, isCoordinator, term, nodes, workerPids, counters }: StatusView): MetricFamily[] {
  const localNode = nodes.find((candidate) => candidate.node === node);
  const phases = PHASES.map((name) => ({ tags: { phase: name }, value: name === phase ? 1 : 0 }));
  const events = Object.entries(counters).map(([event, value]) => ({ tags: { event }, value }));
  return [
    ...family('gauge', 'node_phase', '', 'phase of the run as seen by this node: 1 for the current phase', phases),
    ...family('gauge', 'node_coordinator', '', '1 while this node is the coordinator', [{ value: isCoordinator ? 1 : 0 }]),
    ...family('gauge', 'node_term', '', 'term of the coordinator that this node follows', [{ value: term }]),
    ...family('gauge', 'node_shards', '', 'shards that this node owns', [{ value: localNode?.shards }]),
    ...family('gauge', 'node_workers', '', 'worker processes of this node', [{ value: workerPids.length }]),
    ...family('counter', 'node_events', '', 'bytes, messages, rejections and drops, by name', events),
  ];
}

function runFamilies({ board, nodes, thresholds, sinceT0Ms }: StatusView): MetricFamily[] {
  const states = [...new Set(nodes.map(({ state }) => state))];
  const countOf = (targetState: string): number => nodes.filter(({ state }) => state === targetState).length;
  const rows = thresholds.map(({ selector: metric, expression, observed, state }) => ({ tags: { metric, expression }, observed, state }));
  const nodeCounts = states.map((state) => ({ tags: { state }, value: countOf(state) }));
  const planned = board.groups.map(({ group, planned }) => ({ tags: { group }, value: planned }));
  const observed = rows.map(({ tags, observed }) => ({ tags, value: observed }));
  const met = rows.map(({ tags, state }) => ({ tags, value: state === 'no-samples' ? null : state === 'pass' ? 1 : 0 }));
  return [
    ...family('gauge', 'run_elapsed_seconds', 'seconds', 'time since T0', [{ value: sinceT0Ms === null ? null : sinceT0Ms / MS_PER_S }]),
    ...family('gauge', 'run_nodes', '', 'nodes of the run by state', nodeCounts),
    ...family('gauge', 'run_endpoints_planned', '', 'planned number of active endpoints', planned),
    ...family('gauge', 'run_threshold_observed', '', "observed value in the metric's unit (ms, ratio, count)", observed),
    ...family('gauge', 'run_threshold_met', '', '1 if met, 0 if not; omitted while there are no samples', met),
    ...family('gauge', 'run_cost_usd', 'usd', 'cost so far, where prices are known', [{ value: board.spending?.usd }]),
  ];
}

/** The injections of a repeated fault share one series. A fault whose healing failed or was not confirmed stays active. */
function faultFamilies({ plays = [], nowSwarmMs }: StatusView): MetricFamily[] {
  const isActive = ({ appliedSwarmMs, ...host }: InjectionHost): boolean =>
    appliedSwarmMs !== null && (host.state === 'applied' || mayBeBroken(host) || nowSwarmMs - appliedSwarmMs < FAULT_SHOWN_MS_MIN);
  const values = [...Map.groupBy(plays, ({ name, type }) => `${type} ${name}`).values()].map((injections) => ({
    tags: { fault: injections[0]!.name, type: injections[0]!.type },
    value: injections.some(({ hosts }) => hosts.some(isActive)) ? 1 : 0,
  }));
  return family('gauge', 'run_fault_active', '', '1 while the fault is applied, and for at least 6 s', values);
}

export const statusFamilies = (status: StatusView): MetricFamily[] => [
  ...nodeFamilies(status),
  ...(status.isCoordinator ? [...runFamilies(status), ...faultFamilies(status)] : []),
];
