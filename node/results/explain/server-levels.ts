// Reads the tracks of scouts and monitoring sources for one span of time: the resources at their limit, and the restarts.

import { mean, median } from '../../stats/numbers.ts';
import { type HostTrack, type HostTracks, meanOfTrack, sortedTracks } from '../measure/host-tracks.ts';
import type { TimeSpan } from '../measure/signals/deviations.ts';
import type { ServerChange } from '../schemas/incidents.ts';
import { type Exhaustion, exhaustionsOf, isResourceMetric, type ServerLevel } from './resources.ts';

export interface TrackLevel extends ServerLevel {
  readonly figure: string;
}

function samplesDuring(tracks: HostTracks, track: HostTrack, { fromMs, toMs }: TimeSpan): { atMs: number; value: number }[] {
  const times = Array.from({ length: Math.ceil((toMs - fromMs) / tracks.stepMs) }, (_, index) => fromMs + index * tracks.stepMs);
  return times.flatMap((atMs) => {
    const value = meanOfTrack(tracks, track, atMs, atMs + tracks.stepMs);
    return value === null ? [] : { atMs, value };
  });
}

/** `before` is a time of lighter load or better service. It may be empty. */
export function exhaustionsDuring(allTracks: readonly HostTracks[], during: TimeSpan, before?: TimeSpan): Exhaustion<TrackLevel>[] {
  const levelOf = (tracks: HostTracks, track: HostTrack): TrackLevel[] => {
    const { metric, kind } = track;
    const values = isResourceMetric(metric) ? samplesDuring(tracks, track, during).map(({ value }) => value) : [];
    if (values.length === 0) return [];
    // The seconds in which a resource fills and empties would lower its mean.
    const typical = kind === 'counter' ? mean(values) : median(values);
    const hasBefore = before !== undefined && before.fromMs < before.toMs;
    const usual = (hasBefore ? meanOfTrack(tracks, track, before.fromMs, before.toMs) : null) ?? undefined;
    // An error rate that was never measured before may be normal for the host.
    if (kind === 'counter' && usual === undefined) return [];
    const max = metric === 'process_cpu' ? Math.max(typical, usual ?? 0) : Math.max(...values);
    return [{ ...track, figure: kind === 'counter' ? `${metric}/s` : metric, typical, max, usual }];
  };
  return exhaustionsOf(allTracks.flatMap((tracks) => sortedTracks(tracks).flatMap((track) => levelOf(tracks, track))));
}

/** Returns the last restart of each process, with its time relative to `originMs`. */
export function restartsDuring(allTracks: readonly HostTracks[], span: TimeSpan, originMs: number): ServerChange[] {
  return allTracks.flatMap((tracks) =>
    sortedTracks(tracks).flatMap((track) => {
      const { host, service, metric, unit } = track;
      const last = metric === 'process_restarts' ? samplesDuring(tracks, track, span).findLast(({ value }) => value > 0) : undefined;
      if (last === undefined) return [];
      const times = { afterMs: Math.round(last.atMs - originMs), forMs: tracks.stepMs };
      return { host, service, figure: `${metric}/s`, unit, before: 0, worst: last.value, ...times };
    }),
  );
}
