// Selects the series of a run's servers, and merges them as a threshold would: levels are averaged, and counters are added.
// The suffixes `_per_request` and `_per_user` turn a metric into a cost: its sum over the selected series, divided by
// the requests per second or by the active users. A call is one user.

import { mean, sum } from '../../../stats/numbers.ts';
import { matchesTags, seriesLabel } from '../../../stats/series.ts';
import type { MetricUnit } from '../../../stats/stats-types.ts';
import type { MetricSelector } from '../../../stats/threshold-syntax.ts';
import { measuredMsOf } from '../../measure/sections/warm-up.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { PROFILE_BLOCKS, type RunProfile, requestSubject, statisticKey } from './profile.ts';
import { type Curve, curveOver, knownValues, measuredSpanOf, type ServerSeries } from './server-series.ts';

export interface ServerRun {
  /** It must be without its warm-up. */
  readonly summary: Summary;
  readonly profile: RunProfile | null;
  readonly servers?: readonly ServerSeries[] | undefined;
}

export interface SelectedSeries extends ServerSeries {
  /** The series that were merged. */
  readonly parts: readonly ServerSeries[];
  /** For a cost: the factor from the unit of the parts to its own. */
  readonly costFactor?: number;
}

const COST_SUFFIX = /_per_(request|user)$/;

export const serverLabel = ({ metric, tags }: MetricSelector): string => seriesLabel(metric, tags);
export const withoutCostSuffix = (metric: string): string => metric.replace(COST_SUFFIX, '');

/** Scouts and sources use the same names, so the series of the first origin that matches are the only ones. */
function matchingSeries({ servers = [] }: ServerRun, { metric, tags }: MetricSelector): ServerSeries[] {
  const matches = servers.filter((series) => series.metric === metric && matchesTags({ ...series.labels, ...series.tags }, tags));
  return matches.filter((series) => series.tags.source === matches[0]!.tags.source);
}

function mergeCurves(curves: readonly (Curve | undefined)[], combine: (values: number[]) => number): Curve | undefined {
  if (curves.length === 0 || curves.includes(undefined)) return undefined;
  return Array.from({ length: PROFILE_BLOCKS }, (_, block) => {
    const values = knownValues(curves.map((curve) => curve![block] ?? null));
    return values.length === 0 ? null : combine(values);
  });
}

function merge(selector: MetricSelector, parts: readonly ServerSeries[], isSum: boolean): SelectedSeries {
  const samples = sum(parts.map((part) => part.samples ?? 1));
  const curves = parts.map(({ curve }) => curve);
  const peaks = parts.map(({ max }) => max);
  return {
    ...parts[0]!,
    ...selector,
    parts,
    samples,
    mean: isSum ? sum(parts.map((part) => part.mean)) : sum(parts.map((part) => part.mean * (part.samples ?? 1))) / samples,
    max: isSum ? sum(peaks) : Math.max(...peaks),
    curve: mergeCurves(curves, isSum ? sum : mean),
    gap: parts.find(({ gap }) => gap !== undefined)?.gap,
  };
}

interface Work {
  readonly mean: number;
  readonly curve: Curve | undefined;
}

function requestRateOf({ summary, profile }: ServerRun): Work {
  const rows = summary.requests?.rows.filter(({ group }) => group === null) ?? [];
  const curves = rows.map((row) => profile?.[statisticKey(requestSubject(row), 'per s')]?.curve).filter((curve) => curve !== undefined);
  return { mean: sum(rows.map(({ count }) => count)) / (Math.max(1, measuredMsOf(summary)) / 1000), curve: mergeCurves(curves, sum) };
}

function activeUsersOf({ summary }: ServerRun): Work {
  const { stepMs = 1000, active = [] } = summary.load.curve ?? {};
  const curve = curveOver(measuredSpanOf(summary), (fromMs, toMs) => {
    const levels = knownValues(active.slice(Math.floor(fromMs / stepMs), Math.ceil(toMs / stepMs)));
    return levels.length === 0 ? null : mean(levels);
  });
  return { mean: mean(knownValues(curve)), curve };
}

/** Cores are CPU time per second, and a bit rate for each request per second is a size. */
function costUnitOf({ metric, unit }: ServerSeries, isPerRequest: boolean): readonly [MetricUnit, factor: number] {
  if (metric === 'process_cpu') return ['ms', 1000];
  return unit === 'bps' && isPerRequest ? ['bytes', 1 / 8] : [unit, 1];
}

function costOf(run: ServerRun, selector: MetricSelector, parts: readonly ServerSeries[]): SelectedSeries | null {
  const isPerRequest = selector.metric.endsWith('_request');
  const work = isPerRequest ? requestRateOf(run) : activeUsersOf(run);
  if (!(work.mean > 0)) return null;
  const total = merge(selector, parts, true);
  const [unit, unitFactor] = costUnitOf(parts[0]!, isPerRequest);
  const costFactor = unitFactor / work.mean;
  // The ratio is linearized (delta method), so that a block with little load does not dominate the variation.
  const curve = total.curve?.map((value, block) => {
    const excessWork = (work.curve?.[block] ?? work.mean) / work.mean - 1;
    return value === null ? null : (value - total.mean * excessWork) * costFactor;
  });
  return { ...total, kind: 'level', unit, costFactor, mean: total.mean * costFactor, max: total.max * costFactor, curve };
}

/** Returns null if the run has no such series. */
function selectServerSeries(run: ServerRun, { metric, tags }: MetricSelector): SelectedSeries | null {
  const own = matchingSeries(run, { metric, tags });
  if (own.length > 0) return merge({ metric, tags }, own, own[0]!.kind === 'counter');
  const spent = matchingSeries(run, { metric: withoutCostSuffix(metric), tags }).filter(({ tags }) => tags.fault === undefined);
  return spent.length === 0 ? null : costOf(run, { metric, tags }, spent);
}

/** Leaves out the series of other origins, so that a scout's metric is not compared with a source's metric of the same name. */
const withOriginOf = ({ parts }: SelectedSeries, run: ServerRun): ServerRun => ({
  ...run,
  servers: run.servers?.filter(({ tags }) => tags.source === parts[0]!.tags.source),
});

/** Selects the same series in each run. The first run that has it determines its origin. */
export function selectInRuns(runs: readonly ServerRun[], selector: MetricSelector): (SelectedSeries | null)[] {
  let reference: SelectedSeries | null = null;
  return runs.map((run) => {
    const selected = selectServerSeries(reference === null ? run : withOriginOf(reference, run), selector);
    reference ??= selected;
    return selected;
  });
}

/** Returns the selectors of a run's series and of their CPU costs. A call sends few requests, so its cost is that of a user. */
export function serverSelectorsOf({ servers = [], summary }: ServerRun): MetricSelector[] {
  const hasStreams = summary.delivery?.some(({ stream }) => stream !== 'response') ?? false;
  const cpuCost = hasStreams ? 'process_cpu_per_user' : 'process_cpu_per_request';
  return servers.flatMap(({ metric, tags }) => [{ metric, tags }, ...(metric === 'process_cpu' ? [{ metric: cpuCost, tags }] : [])]);
}

/** Hosts often get new names with each deployment. A series that another run lacks is therefore merged over all hosts. */
export function commonSelector(selector: MetricSelector, runs: readonly ServerRun[]): MetricSelector {
  const { host: _host, instance: _instance, ...tags } = selector.tags;
  const isInRun = (run: ServerRun): boolean =>
    [selector.metric, withoutCostSuffix(selector.metric)].some((metric) => matchingSeries(run, { ...selector, metric }).length > 0);
  return runs.every(isInRun) ? selector : { ...selector, tags };
}
