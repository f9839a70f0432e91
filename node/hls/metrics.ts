// What viewers of a stream feel, and what their players asked for. Series are resolved once a group.

import type { SocketFigures } from '../http/sockets.ts';
import type { HttpAnswer } from '../http/types.ts';
import type { MetricDeclaration, Recorder } from '../report/stats-types.ts';

export const hlsMetrics = [
  { name: 'hls_first_frame', kind: 'trend', unit: 'ms', help: 'from when a viewer was due until there was a picture' },
  { name: 'hls_stalled', kind: 'rate', unit: 'percent', help: 'share of the viewing time in which the picture stood still' },
  { name: 'hls_stall_duration', kind: 'trend', unit: 'ms', help: 'how long the picture stood still, each time' },
  { name: 'hls_latency', kind: 'trend', unit: 'ms', help: 'how far the picture was behind the end of a live stream' },
  { name: 'hls_bitrate', kind: 'trend', unit: 'bps', help: 'rate of the rendition that a segment was loaded of' },
  { name: 'hls_switches', kind: 'counter', unit: 'count', help: 'changes to a better or a worse rendition', tags: ['to'] },
  { name: 'hls_load_share', kind: 'trend', unit: 'percent', help: 'time that loading a segment took, of the time that it plays' },
  {
    name: 'hls_req_duration',
    kind: 'trend',
    unit: 'ms',
    help: 'from when a request was due to the end of its answer',
    tags: ['name'],
    requests: { by: 'name', failed: 'hls_req_failed' },
  },
  { name: 'hls_req_failed', kind: 'rate', unit: 'percent', help: 'share of requests that failed', tags: ['name'] },
  { name: 'hls_cache_hits', kind: 'rate', unit: 'percent', help: 'share of answers that came out of a cache, of those that say so' },
  { name: 'hls_stale_playlists', kind: 'counter', unit: 'count', help: 'live playlists that brought nothing new when something was due' },
  { name: 'hls_fell_out', kind: 'counter', unit: 'count', help: 'viewers so far behind that the live stream had dropped what came next' },
  { name: 'hls_restarts', kind: 'counter', unit: 'count', help: 'players that could not go on and began anew' },
  { name: 'hls_errors', kind: 'counter', unit: 'count', help: 'what went wrong, by cause', tags: ['cause'] },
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
    help: 'calls before watching: from due to the end of the answer',
    tags: ['name'],
    requests: { by: 'name' },
  },
  { name: 'checks', kind: 'rate', unit: 'percent', help: 'fraction of checks that passed', tags: ['check'] },
  { name: 'data_sent', kind: 'counter', unit: 'bytes', help: 'application bytes sent' },
  { name: 'data_received', kind: 'counter', unit: 'bytes', help: 'application bytes received' },
] as const satisfies readonly MetricDeclaration[];

type Trend = ReturnType<Recorder['trend']>;
type Counter = ReturnType<Recorder['counter']>;
type Rate = ReturnType<Recorder['rate']>;

export interface HlsSeries {
  readonly firstFrame: Trend;
  readonly stalled: Rate;
  readonly stallDuration: Trend;
  readonly latency: Trend;
  readonly bitrate: Trend;
  readonly switchedUp: Counter;
  readonly switchedDown: Counter;
  readonly loadShare: Trend;
  readonly stale: Counter;
  readonly fellOut: Counter;
  readonly restarts: Counter;
  readonly sockets: SocketFigures;
  readonly request: (name: string, answer: HttpAnswer, isOk: boolean) => void;
  readonly error: (cause: string) => void;
}

export function createHlsSeries(recorder: Recorder): HlsSeries {
  const requests = new Map<string, { readonly duration: Trend; readonly failed: Rate }>();
  const errors = new Map<string, Counter>();
  const cacheHits = recorder.rate('hls_cache_hits');
  return {
    firstFrame: recorder.trend('hls_first_frame'),
    stalled: recorder.rate('hls_stalled'),
    stallDuration: recorder.trend('hls_stall_duration'),
    latency: recorder.trend('hls_latency'),
    bitrate: recorder.trend('hls_bitrate'),
    switchedUp: recorder.counter('hls_switches', { to: 'better' }),
    switchedDown: recorder.counter('hls_switches', { to: 'worse' }),
    loadShare: recorder.trend('hls_load_share'),
    stale: recorder.counter('hls_stale_playlists'),
    fellOut: recorder.counter('hls_fell_out'),
    restarts: recorder.counter('hls_restarts'),
    sockets: {
      bytesSent: recorder.counter('data_sent'),
      bytesReceived: recorder.counter('data_received'),
      connecting: recorder.trend('hls_connecting'),
      resent: recorder.counter('hls_reqs_resent'),
    },
    request(name, answer, isOk) {
      let series = requests.get(name);
      if (series === undefined) {
        series = { duration: recorder.trend('hls_req_duration', { name }), failed: recorder.rate('hls_req_failed', { name }) };
        requests.set(name, series);
      }
      const { ended, endMs, dueMs, sentMs } = answer;
      // A refused connection is quick, and no answer; one that breaks later was waited for.
      if (ended !== 'refused' && (ended !== 'failed' || !Number.isNaN(sentMs))) series.duration.record(endMs - dueMs);
      series.failed.add(!isOk);
      const isHit = isOk ? fromCache(answer) : null;
      if (isHit !== null) cacheHits.add(isHit);
    },
    error(cause) {
      let counter = errors.get(cause);
      if (counter === undefined) {
        counter = recorder.counter('hls_errors', { cause });
        errors.set(cause, counter);
      }
      counter.add(1);
    },
  };
}

const CACHE_FIELDS = ['x-cache', 'cf-cache-status', 'x-cache-status', 'x-proxy-cache'] as const;

/** What the cache nearest to the viewer says: of several the last. Null: nobody says anything. */
export function fromCache({ headers }: Pick<HttpAnswer, 'headers'>): boolean | null {
  for (const name of CACHE_FIELDS) {
    const told = headers[name];
    if (typeof told !== 'string') continue;
    const hit = told.search(/hit(?!.*hit)/i);
    const miss = told.search(/(miss|expired|bypass|dynamic|pass)(?!.*(miss|expired|bypass|dynamic|pass))/i);
    if (hit !== miss) return hit > miss;
  }
  return headers.age === undefined ? null : Number(headers.age) > 0;
}
