// Stores the series of monitoring sources like those of scouts, so that incidents are explained by both in the same way.

import { isHostMetric } from '../../../stats/metrics/host-metrics.ts';
import type { ExternalSeries, MetricSourceData } from '../../schemas/analysis-types.ts';
import type { HostMetricInfo } from '../../schemas/impact-types.ts';
import { addToTrack, createHostTracks, HOST_TAGS, type HostTracks } from '../host-tracks.ts';

/** A query counts as a gauge of an exporter, which is named after the source. */
function identityOf(source: string, { name, tags, unit }: ExternalSeries): HostMetricInfo {
  const hostTag = HOST_TAGS.find((tag) => tags[tag] !== undefined) ?? '';
  const others = Object.entries(tags).flatMap(([tag, value]) => (tag === hostTag || tag === 'job' ? [] : value));
  const common = { host: tags[hostTag] ?? '', unit, kind: 'level' } as const;
  if (isHostMetric(name)) return { ...common, metric: name, service: others.join(' ') };
  const service = `${source.split(' ')[0]} ${name}${others.length === 0 ? '' : `{${others.join()}}`}`;
  return { ...common, metric: 'host_exporter_value', service };
}

/** Each point takes the value of the nearest sample. */
export function sourceTracksOf(readings: readonly MetricSourceData[], t0Ms: number, stepMs: number): HostTracks {
  const tracks = { ...createHostTracks(), stepMs };
  for (const { source, series } of readings)
    for (const line of series) {
      const identity = identityOf(source, line);
      for (const [index, value] of line.values.entries()) {
        const sampleMs = line.atMs[index]!;
        const fromMs = (sampleMs + (line.atMs[index - 1] ?? sampleMs)) / 2;
        const toMs = (sampleMs + (line.atMs[index + 1] ?? sampleMs + 1)) / 2;
        for (let atMs = fromMs; value !== null && atMs < toMs; atMs += stepMs) addToTrack(tracks, identity, t0Ms + atMs, value);
      }
    }
  return tracks;
}
