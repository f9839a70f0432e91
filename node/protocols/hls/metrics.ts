// Metrics of HLS viewers: quality of experience, and the requests of their players. The series are resolved once per group.

import { createDelaySeries } from '../../stats/metrics/generator-delay.ts';
import { byTag } from '../../stats/metrics/tagged-series.ts';
import type { MetricDeclaration, Recorder } from '../../stats/stats-types.ts';
import type { HttpResponse } from '../http/types.ts';

export const hlsMetrics = [
  {
    name: 'hls_first_frame',
    kind: 'trend',
    unit: 'ms',
    help: "startup time: from a viewer's scheduled start to the first frame, without generator delay",
    quality: 'startup',
  },
  {
    name: 'hls_stalled',
    kind: 'rate',
    unit: 'percent',
    help: 'rebuffering ratio: fraction of the viewing time spent stalled',
    quality: 'stalled',
    measures: 'stalls',
  },
  { name: 'hls_stall_duration', kind: 'trend', unit: 'ms', help: 'duration of each stall' },
  {
    name: 'hls_latency',
    kind: 'trend',
    unit: 'ms',
    help: 'distance of the frame on the screen from the live edge',
    quality: 'live-latency',
    details:
      'It grows while the picture is frozen or the encoder falls behind. It cannot show a ' +
      'delay that the playlist already had when the viewer arrived.',
  },
  {
    name: 'hls_date_latency',
    kind: 'trend',
    unit: 'ms',
    help: 'age of the frame on the screen, by EXT-X-PROGRAM-DATE-TIME',
    details: "It compares the packager's clock with the generator's, so synchronize both. A date in the future counts as 0.",
  },
  { name: 'hls_bitrate', kind: 'trend', unit: 'bps', help: 'bit rate of the rendition of each loaded segment', quality: 'bitrate' },
  {
    name: 'hls_switches',
    kind: 'counter',
    unit: 'count',
    help: 'ABR switches to a higher or lower rendition',
    tags: ['to'],
    tagValues: { to: ['better', 'worse'] },
  },
  { name: 'hls_load_share', kind: 'trend', unit: 'percent', help: 'download time of a segment as a fraction of its duration' },
  {
    name: 'hls_req_duration',
    kind: 'trend',
    unit: 'ms',
    help: 'time that a request waited for the target until the end of its response, including connection setup',
    details: 'Requests named `playlist, held` are blocking reloads, to which the server responds only when there is new content.',
    tags: ['name'],
    requests: { by: 'name', failed: 'hls_req_failed' },
    measures: 'responses',
  },
  {
    name: 'hls_req_failed',
    kind: 'rate',
    unit: 'percent',
    help: 'fraction of requests that failed',
    tags: ['name'],
    role: { records: 'requests', stream: null },
  },
  {
    name: 'hls_cache_hits',
    kind: 'rate',
    unit: 'percent',
    help: 'cache hit ratio, among responses that report a cache status',
    details: 'It is derived from the headers `x-cache`, `cf-cache-status` and `age`.',
  },
  { name: 'hls_stale_playlists', kind: 'counter', unit: 'count', help: 'live playlist reloads without new segments when some were due' },
  {
    name: 'hls_fell_out',
    kind: 'counter',
    unit: 'count',
    help: 'times a viewer fell so far behind that its next segment had left the live playlist',
  },
  { name: 'hls_restarts', kind: 'counter', unit: 'count', help: 'player restarts after a fatal error' },
  { name: 'hls_errors', kind: 'counter', unit: 'count', help: 'errors, by cause', tags: ['cause'] },
  { name: 'hls_connecting', kind: 'trend', unit: 'ms', help: 'time to establish a connection, including TLS' },
  {
    name: 'hls_reqs_resent',
    kind: 'counter',
    unit: 'count',
    help: 'requests sent again, as browsers do, because the server had closed the idle connection',
  },
  {
    name: 'hls_http_req_duration',
    kind: 'trend',
    unit: 'ms',
    help: 'time that a `before` or `after` request waited for the target until the end of its response',
    tags: ['name'],
    requests: { by: 'name' },
  },
  { name: 'checks', kind: 'rate', unit: 'percent', help: 'fraction of checks that passed', tags: ['check'] },
  { name: 'data_sent', kind: 'counter', unit: 'bytes', help: 'application bytes sent' },
  { name: 'data_received', kind: 'counter', unit: 'bytes', help: 'application bytes received' },
] as const satisfies readonly MetricDeclaration[];

export type HlsSeries = ReturnType<typeof createHlsSeries>;

export function createHlsSeries(recorder: Recorder) {
  const requests = byTag((name) => ({
    duration: recorder.trend('hls_req_duration', { name }),
    failed: recorder.rate('hls_req_failed', { name }),
    delays: createDelaySeries(recorder, 'hls_req_duration', name),
  }));
  const errors = byTag((cause) => recorder.counter('hls_errors', { cause }));
  const cacheHits = recorder.rate('hls_cache_hits');
  return {
    firstFrame: recorder.trend('hls_first_frame'),
    firstFrameDelays: createDelaySeries(recorder, 'hls_first_frame'),
    stalled: recorder.rate('hls_stalled'),
    stallDuration: recorder.trend('hls_stall_duration'),
    latency: recorder.trend('hls_latency'),
    dateLatency: recorder.trend('hls_date_latency'),
    bitrate: recorder.trend('hls_bitrate'),
    switchedUp: recorder.counter('hls_switches', { to: 'better' }),
    switchedDown: recorder.counter('hls_switches', { to: 'worse' }),
    loadTimeRatio: recorder.trend('hls_load_share'),
    stale: recorder.counter('hls_stale_playlists'),
    fellBehindWindow: recorder.counter('hls_fell_out'),
    restarts: recorder.counter('hls_restarts'),
    sockets: {
      bytesSent: recorder.counter('data_sent'),
      bytesReceived: recorder.counter('data_received'),
      connecting: recorder.trend('hls_connecting'),
      resent: recorder.counter('hls_reqs_resent'),
    },
    request(name: string, response: HttpResponse, isOk: boolean): void {
      const series = requests(name);
      const { ended, sentMs, dueMs, endMs, hopDelayMs, generatorDelayMs, lookupMs, uncertaintyMs, latencyMs } = response;
      // A refused connection fails fast and would distort the latency. A connection that breaks after sending did cost
      // waiting time.
      if (ended !== 'refused' && (ended !== 'failed' || !Number.isNaN(sentMs))) {
        // After redirects, this is the time of the last request.
        series.duration.record(endMs - dueMs - hopDelayMs, latencyMs);
        series.delays.record(generatorDelayMs - lookupMs, uncertaintyMs, latencyMs);
      }
      if (ended !== 'interrupted') series.failed.add(!isOk, 1, latencyMs);
      const isHit = isOk ? isCacheHit(response) : null;
      if (isHit !== null) cacheHits.add(isHit);
    },
    error: (cause: string) => errors(cause).add(1),
  };
}

const CACHE_FIELDS = ['x-cache', 'cf-cache-status', 'x-cache-status', 'x-proxy-cache'] as const;

/** Returns whether the cache nearest to the viewer (the last one listed) reports a hit, or null if no header reports a cache status. */
export function isCacheHit({ headers }: Pick<HttpResponse, 'headers'>): boolean | null {
  for (const name of CACHE_FIELDS) {
    const value = headers[name];
    if (typeof value !== 'string') continue;
    const hit = value.search(/hit(?!.*hit)/i);
    const miss = value.search(/(miss|expired|bypass|dynamic|pass)(?!.*(miss|expired|bypass|dynamic|pass))/i);
    if (hit !== miss) return hit > miss;
  }
  return headers.age === undefined ? null : Number(headers.age) > 0;
}
