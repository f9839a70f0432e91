// Names the timeline metrics from which per-second request and failure counts are computed. The timeline does not carry
// the metric declarations of the endpoint types, so test/unit/results/summary/key-metrics.test.ts checks this table against them.

export interface RequestSeries {
  /** A trend with one sample for each response. */
  readonly latency: string;
  /** A counter or rate that also counts requests without a response. */
  readonly attempts?: string;
  /** In a group that records this metric, `attempts` includes requests of another kind, so only outcomes count. */
  readonly sharedWith?: string;
  /** A counter of failures, or a rate whose true samples are failures. */
  readonly failed?: string;
  /** A rate whose false samples are failures. */
  readonly passed?: string;
  /** The samples are received messages, which are counted apart from requests. */
  readonly isReceived?: boolean;
}

/** One sample of the rate for each request, whether it failed or not. */
const withFailureRate = (latency: string, failed: string): RequestSeries => ({ latency, attempts: failed, failed });

export const REQUEST_SERIES: readonly RequestSeries[] = [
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
    // The call counters include incoming calls, which would count a call between two endpoints twice.
    { latency: `${prefix}_call_setup`, failed: `${prefix}_call_failed` },
    withFailureRate(`${prefix}_register_duration`, `${prefix}_register_failed`),
    withFailureRate(`${prefix}_request_duration`, `${prefix}_request_failed`),
  ]),
  { latency: 'sip_reinvite_duration' },
  { latency: 'sipp_response_time' },
  { latency: 'sipp_call_length', attempts: 'sipp_calls', failed: 'sipp_calls_failed' },
];
