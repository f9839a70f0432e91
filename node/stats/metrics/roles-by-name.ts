// The roles that metrics have by their names. They apply where nothing declares a role: in stored runs, and for the metrics of
// scripts, programs and plug-ins. A new built-in metric declares its role instead.

import type { MeasuredQuantity, MetricDeclaration, QualityAspect } from '../stats-types.ts';

type Roles = Pick<MetricDeclaration, 'measures' | 'quality' | 'startedBy' | 'redirectsOf' | 'queue'>;

const ROLES: readonly (readonly [name: RegExp, roles: Roles])[] = [
  [/^(http|hls)_req_duration$/, { measures: 'responses' }],
  [/_rtt$/, { measures: 'round-trips' }],
  [/_call_setup$|^webrtc_join$/, { measures: 'call-setup' }],
  [/_msgs_received$/, { measures: 'messages' }],
  [/_packets_received$/, { measures: 'packets' }],
  [/_lost$/, { measures: 'loss' }],
  [/_frozen$/, { measures: 'freezes' }],
  [/_stalled$/, { measures: 'stalls' }],
  [/_send_lateness$/, { measures: 'send-lateness' }],
  [/^(browser_start|http_req_(blocked|service|waiting))$/, { measures: 'phase' }],
  [/_(session|call)_duration$/, { measures: 'stay' }],
  [/^meeting_heard$/, { quality: 'speakers-heard' }],
  [/^meeting_delay$/, { quality: 'mouth-to-ear' }],
  [/^(sip|h323|rtp|webrtc)_mos$/, { quality: 'mos' }],
  [/^webrtc_video_score$/, { quality: 'video-score' }],
  [/^(sip_rtp|h323_rtp|rtp|webrtc)_lost$/, { quality: 'packet-loss' }],
  [/^(sip_rtp|h323_rtp|rtp|webrtc)_sent_loss$/, { quality: 'sent-loss' }],
  [/^webrtc_frozen$/, { quality: 'frozen' }],
  [/^(sip_rtp|h323_rtp|rtp|webrtc)_jitter$/, { quality: 'jitter' }],
  [/^hls_stalled$/, { quality: 'stalled' }],
  [/^hls_first_frame$/, { quality: 'startup' }],
  [/^hls_latency$/, { quality: 'live-latency' }],
  [/^hls_bitrate$/, { quality: 'bitrate' }],
  [/^http_stream_first_event$/, { quality: 'first-event' }],
  [/^http_stream_gap$/, { quality: 'event-gap' }],
  [/^http_stream_event_rate$/, { quality: 'event-rate' }],
  [/^ws_delivery_ratio$/, { quality: 'messages-delivered' }],
  [/^ws_audience$/, { quality: 'audience-reached' }],
  [/^call_failed$/, { startedBy: 'calls' }],
  [/^sip_call_failed$/, { startedBy: 'sip_calls' }],
  [/^h323_call_failed$/, { startedBy: 'h323_calls' }],
  [/^webrtc_dropped$/, { startedBy: 'webrtc_join_failed' }],
  [/^http_redirect_duration$/, { redirectsOf: 'http_req_duration' }],
  [
    /^http_reqs_queued$/,
    {
      queue: {
        of: ['http_reqs', 'http_req_interrupted'],
        service: 'http_req_service',
        latency: 'http_req_duration',
        alsoDelays: ['http_req_blocked', 'iteration_duration'],
      },
    },
  ],
];

const rolesByName = (metric: string): Roles => Object.assign({}, ...ROLES.flatMap(([name, roles]) => (name.test(metric) ? roles : [])));

/** What the declaration states takes precedence. */
export const withRolesByName = (metric: MetricDeclaration): MetricDeclaration => ({ ...rolesByName(metric.name), ...metric });

/** A metric as a summary lists it. */
export interface MetricWithRoles {
  readonly metric: string;
  readonly measures?: MeasuredQuantity | undefined;
  readonly quality?: QualityAspect | undefined;
}

/** Returns the roles that a summary has copied from the metric's declaration, or else those of its name. */
export function rolesOf({ metric, measures, quality }: MetricWithRoles): Omit<MetricWithRoles, 'metric'> {
  const byName = rolesByName(metric);
  return { measures: measures ?? byName.measures, quality: quality ?? byName.quality };
}
