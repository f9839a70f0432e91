// Names the timeline metrics from which per-second request and failure counts are computed. A timeline lists them, from the
// declarations of its run's metrics.

import type { MetricDeclaration } from '../../stats/stats-types.ts';
import type { Infer } from '../schemas/builders.ts';
import type { requestSeriesSchema } from '../schemas/timeline.ts';

export type RequestSeries = Infer<typeof requestSeriesSchema>;

/** A metric that several endpoint types declare is listed once. */
export function declaredRequestSeries(metrics: readonly MetricDeclaration[]): RequestSeries[] {
  const byName = new Map(metrics.map((metric) => [metric.name, metric]));
  return [...byName.values()].flatMap(({ name: latency, requests }) => {
    if (requests === undefined) return [];
    const { count, countSharedWith: sharedWith, failed, passed, where, isReceived } = requests;
    // The timeline has no tags, so it cannot apply `where`. A call between two endpoints would count twice.
    const attempts = where !== undefined ? undefined : byName.get(failed ?? '')?.kind === 'rate' ? failed : (count ?? passed);
    const given = Object.entries({ attempts, sharedWith, failed, passed, isReceived }).filter(([, value]) => value !== undefined);
    return { latency, ...Object.fromEntries(given) };
  });
}

/** One sample of the rate for each request, whether it failed or not. */
const withFailureRate = (latency: string, failed: string): RequestSeries => ({ latency, attempts: failed, failed });

/** For the timelines of earlier releases, which list none. They must keep their charts, so this table must not change. */
export const RELEASED_REQUEST_SERIES: readonly RequestSeries[] = [
  withFailureRate('http_req_duration', 'http_req_failed'),
  withFailureRate('hls_req_duration', 'hls_req_failed'),
  { latency: 'hls_http_req_duration' },
  withFailureRate('ws_connecting', 'ws_connect_failed'),
  { latency: 'ws_rtt', attempts: 'ws_msgs_sent', passed: 'ws_rtt_answered', sharedWith: 'ws_step_failed' },
  withFailureRate('ws_step_duration', 'ws_step_failed'),
  { latency: 'ws_delivery', attempts: 'ws_delivery_ratio', passed: 'ws_delivery_ratio', isReceived: true },
  { latency: 'ws_http_req_duration' },
  withFailureRate('webrtc_req_duration', 'webrtc_req_failed'),
  withFailureRate('browser_step_duration', 'browser_step_failed'),
  withFailureRate('operation_duration', 'operation_failed'),
  ...['sip', 'h323'].flatMap((prefix) => [
    { latency: `${prefix}_call_setup`, failed: `${prefix}_call_failed` },
    withFailureRate(`${prefix}_register_duration`, `${prefix}_register_failed`),
    withFailureRate(`${prefix}_request_duration`, `${prefix}_request_failed`),
  ]),
  { latency: 'sip_reinvite_duration' },
  { latency: 'sipp_response_time' },
  { latency: 'sipp_call_length', attempts: 'sipp_calls', failed: 'sipp_calls_failed' },
];
