// The few metrics that describe media and streaming quality, for the compact summary and the live view. They are matched
// by name, because a stored summary has nothing else and because SIP, H.323, RTP and WebRTC share the same suffixes.

import type { MetricUnit } from '../../stats/stats-types.ts';
import type { MetricValues, QualityValue } from '../schemas/summary-types.ts';

/** The summary's category for the metrics of verified meetings. */
export const CONVERSATION_CATEGORY = 'meetings';

type Statistic = 'avg' | 'p5' | 'p95' | 'rate';

/** Shown only if there is any, because it is rare and the line is short of space. */
const SENT_LOSS = /^(sip_rtp|h323_rtp|rtp|webrtc)_sent_loss$/;

/** In display order. Each trend shows its bad end: p5 where more is better, p95 where less is. */
const QUALITY: readonly (readonly [name: RegExp, label: string, statistic: Statistic])[] = [
  [/^meeting_heard$/, 'speakers heard', 'rate'],
  [/^meeting_delay$/, 'mouth-to-ear p95', 'p95'],
  [/^(sip|h323|rtp|webrtc)_mos$/, 'MOS avg', 'avg'],
  [/^(sip|h323|rtp|webrtc)_mos$/, 'MOS p5', 'p5'],
  [/^webrtc_video_score$/, 'video score p5', 'p5'],
  [/^(sip_rtp|h323_rtp|rtp|webrtc)_lost$/, 'packet loss', 'rate'],
  [SENT_LOSS, 'sent loss', 'avg'],
  [/^webrtc_frozen$/, 'frozen', 'rate'],
  [/^(sip_rtp|h323_rtp|rtp|webrtc)_jitter$/, 'jitter p95', 'p95'],
  [/^hls_stalled$/, 'stalled', 'rate'],
  [/^hls_first_frame$/, 'startup p95', 'p95'],
  [/^hls_latency$/, 'live latency p95', 'p95'],
  [/^hls_bitrate$/, 'bitrate avg', 'avg'],
  [/^http_stream_first_event$/, 'first event p95', 'p95'],
  [/^http_stream_gap$/, 'event gap p95', 'p95'],
  [/^http_stream_event_rate$/, 'events/s avg', 'avg'],
  [/^ws_delivery_ratio$/, 'messages delivered', 'rate'],
  [/^ws_audience$/, 'audience reached', 'rate'],
];

export const isQualityMetric = (metric: string): boolean => QUALITY.some(([name]) => name.test(metric));

function statisticOf(values: MetricValues, statistic: Statistic): number | undefined {
  if (statistic === 'rate') return values.kind === 'rate' ? values.pass / values.total : undefined;
  if (values.kind !== 'trend') return undefined;
  return statistic === 'p5' ? values.low?.p5 : values[statistic];
}

/** Picks the quality values from the metrics of one endpoint type. The result is empty for a type without media. */
export const qualityValues = (metrics: readonly { metric: string; unit: MetricUnit; values: MetricValues }[]): QualityValue[] =>
  QUALITY.flatMap(([name, label, statistic]) =>
    metrics.flatMap(({ metric, unit, values }) => {
      const value = name.test(metric) ? statisticOf(values, statistic) : undefined;
      return value === undefined || (name === SENT_LOSS && value === 0) ? [] : [{ metric, label, unit, value }];
    }),
  );
