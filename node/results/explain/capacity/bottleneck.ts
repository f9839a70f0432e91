// Names the resources that ran out in a capacity search. Each step that failed is compared with the lightest step, to see
// what the load used up.

import type { ServerSeries } from '../../judge/compare/server-series.ts';
import { HOST_TAGS } from '../../measure/host-tracks.ts';
import { exhaustionsOf, type ServerLevel } from '../resources.ts';
import { sentenceOf } from '../texts.ts';
import { latestStepPerLoad } from './search.ts';
import type { Bottleneck, ExhaustedResource, SearchStep } from './types.ts';

const RESOURCES_MAX = 5;

const keyOf = ({ metric, tags }: ServerSeries): string => JSON.stringify([metric, tags]);

/** A query of a monitoring source counts as a gauge of an exporter, such as `connections{waiting}`. */
function identityOf({ metric, tags }: ServerSeries): Pick<ServerLevel, 'host' | 'service' | 'metric'> {
  const host = HOST_TAGS.map((tag) => tags[tag]).find((value) => value !== undefined) ?? '';
  if (metric === 'host_exporter_value') return { host, metric, service: `${tags.exporter} ${tags.metric}` };
  if (tags.source === undefined || /^(host|process)_/.test(metric)) return { host, metric, service: tags.process ?? '' };
  const values = Object.entries(tags).flatMap(([tag, value]) => ([...HOST_TAGS, 'source', 'job'].includes(tag) ? [] : value));
  return { host, metric: 'host_exporter_value', service: `${tags.source} ${metric}${values.length === 0 ? '' : `{${values.join()}}`}` };
}

/** Returns null if no load broke the target. `seriesAt` returns what was measured on the servers during a step. */
export function bottleneckOf(steps: readonly SearchStep[], seriesAt: (step: SearchStep) => readonly ServerSeries[]): Bottleneck | null {
  const measured = latestStepPerLoad(steps)
    .sort((left, right) => left.load - right.load)
    .map((step) => ({ step, all: seriesAt(step) }));
  const broken = measured.filter(({ step }) => step.outcome === 'broke');
  if (broken.length === 0) return null;
  const atAllLoads = Map.groupBy(
    measured.flatMap(({ all }) => all),
    keyOf,
  );
  const lightestStep = measured.find(({ step }) => step.outcome === 'held');
  const usualMeans = new Map(lightestStep?.all.map((series) => [keyOf(series), series.mean]));
  const levelOf = (series: ServerSeries): ServerLevel & { readonly series: ServerSeries } => {
    const highestMean = Math.max(...atAllLoads.get(keyOf(series))!.map(({ mean }) => mean));
    const max = series.metric === 'process_cpu' ? highestMean : series.max;
    const kind = series.kind === 'counter' ? 'counter' : 'level';
    return { ...identityOf(series), unit: series.unit, kind, typical: series.mean, max, usual: usualMeans.get(keyOf(series)), series };
  };
  const candidates = broken.map(({ step, all }) => ({ load: step.load, exhausted: exhaustionsOf(all.map(levelOf)) }));
  const fromLoad = candidates.map(({ load, exhausted }) => ({ load, exhausted: exhausted.filter(({ hasRisen }) => hasRisen) }));
  // Just above the capacity, a resource may not look exhausted yet. One that was exhausted all along is named only if no other is.
  const { load, exhausted } = [...fromLoad, ...candidates].find((candidate) => candidate.exhausted.length > 0) ?? candidates[0]!;
  const resources = exhausted.slice(0, RESOURCES_MAX).map(({ resource, level, text }): ExhaustedResource => {
    const { metric, tags, unit, mean: value } = level.series;
    return { resource, host: level.host, metric, tags, unit, value, text: sentenceOf([text]) };
  });
  const isMeasured = broken.some(({ all }) => all.length > 0);
  return { load, isMeasured, resources, leftOut: exhausted.length - resources.length };
}
