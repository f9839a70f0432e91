// Metric source `scouts`: the metrics that scouts measured on the hosts under test, aggregated from their windows in
// the same way as the summary's host table. Counters become per-second rates. A metric that was always zero produces no
// series.

import { SCOUT_WINDOWS_TRACK } from '../../../stats/metrics/host-metrics.ts';
import { addToHostTracks, createHostTracks, type HostTracks, meanOfTrack, sortedTracks } from '../host-tracks.ts';
import type { WindowSource } from './metric.ts';

export const metricSource: WindowSource<HostTracks> = {
  kind: 'windows',
  name: 'scouts',
  watch(hostTracks = createHostTracks()) {
    return {
      state: hostTracks,
      onWindow(_node, window) {
        if (window.load.length === 0) addToHostTracks(hostTracks, window);
      },
      emit(findings) {
        const times = [...hostTracks.points.keys()].map((key) => key * hostTracks.stepMs);
        for (const track of sortedTracks(hostTracks)) {
          const { host, service, metric, kind, unit } = track;
          const values = times.map((atMs) => meanOfTrack(hostTracks, track, atMs, atMs + hostTracks.stepMs));
          if (metric === SCOUT_WINDOWS_TRACK || !values.some(Boolean)) continue;
          const name = kind === 'counter' ? `${metric}_per_second` : metric;
          const add = findings.addSeries({ name, unit, tags: service === '' ? { host } : { host, service } });
          for (const [index, value] of values.entries()) if (value !== null) add(times[index]!, value);
        }
      },
    };
  },
};
