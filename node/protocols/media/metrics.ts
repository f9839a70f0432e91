// RTP metrics common to the endpoint types with media, each under its own prefix. `mediaMetrics` declares them, and
// `createMediaSeries` resolves the series once per group and media kind. Quality metrics have one value per stream and
// five-second interval, and use kernel timestamps.

import { byTag } from '../../stats/metrics/tagged-series.ts';
import type { MetricDeclaration, Recorder } from '../../stats/stats-types.ts';
import type { MediaSeries } from './engine/engine-types.ts';
import { createFrameSeries, frameMetrics } from './pictures/frame-metrics.ts';

const MEDIA = ['media'];

/** The `rtp` type does not repeat "rtp" in its metric names. */
const rtpPrefix = (prefix: string): string => (prefix === 'rtp' ? prefix : `${prefix}_rtp`);

/** `prefix` is the endpoint type's prefix, such as `sip` in sip_mos. */
export function mediaMetrics(prefix: string): MetricDeclaration[] {
  const rtp = rtpPrefix(prefix);
  const metrics: MetricDeclaration[] = [
    {
      name: `${prefix}_mos`,
      kind: 'trend',
      unit: 'mos',
      help: 'mean opinion score from the E-model (G.107), per stream and interval',
      quality: 'mos',
      details:
        "It uses loss, jitter, delay and the codec's Ie and Bpl (G.113). Above 4.0 is good, and G.711 reaches " +
        '4.4. G.722 has no MOS, except in H.323 calls, which score it and G.722.1 as G.711.',
    },
    {
      name: `${rtp}_lost`,
      kind: 'rate',
      unit: 'percent',
      help: 'rate of expected packets that never arrived',
      quality: 'packet-loss',
      details: 'It includes the packets of outages. Below 0.5% is good.',
      measures: 'loss',
    },
    {
      name: `${rtp}_loss`,
      kind: 'trend',
      unit: 'percent',
      help: 'packet loss per stream and interval',
      details: 'Its distribution shows whether a few calls lose many packets or all lose a few.',
    },
    {
      name: `${rtp}_sent_loss`,
      kind: 'trend',
      unit: 'percent',
      help: 'loss of sent packets since the previous RTCP report, as reported by the peer',
      quality: 'sent-loss',
    },
    {
      name: `${rtp}_jitter`,
      kind: 'trend',
      unit: 'ms',
      help: "interarrival jitter (RFC 3550, A.8) at the end of each stream's interval",
      quality: 'jitter',
      details: "Below 20 ms is good. Select `{media:audio}` in thresholds, because video jitter includes the sender's pacing.",
    },
    { name: `${rtp}_rtt`, kind: 'trend', unit: 'ms', help: 'round-trip time, from RTCP reports', measures: 'round-trips' },
    {
      name: `${rtp}_delay`,
      kind: 'trend',
      unit: 'ms',
      isBetweenNodes: true,
      help: 'end-to-end delay of packets that an endpoint of this run sent and the target forwarded',
    },
    {
      name: `${rtp}_bitrate`,
      kind: 'trend',
      unit: 'percent',
      percentScale: 'factor',
      help: 'received bitrate relative to the expected bitrate, per stream and interval',
      details: 'For a file, the mean bitrate is expected. In a threshold, `max<1.2` means 120%.',
    },
    {
      name: `${rtp}_gap`,
      kind: 'trend',
      unit: 'ms',
      help: 'gaps between packets longer than both three packet times and 60 ms',
      details: 'A gap at the end of a call counts if it lasts at least 1 s.',
    },
    { name: `${rtp}_first_packet`, kind: 'trend', unit: 'ms', help: 'time from the start of a stream to its first received packet' },
    {
      name: `${rtp}_send_lateness`,
      kind: 'trend',
      unit: 'ms',
      help: 'how late the generator sent its packets',
      details:
        'Its p(99) should be below 5 ms. If it is high, the generator was overloaded, and the other metrics do not describe the target.',
      measures: 'send-lateness',
    },
    { name: `${rtp}_packets_sent`, kind: 'counter', unit: 'count', help: 'RTP packets sent' },
    {
      name: `${rtp}_packets_received`,
      kind: 'counter',
      unit: 'count',
      help: 'RTP packets received, excluding duplicates',
      measures: 'packets',
    },
    { name: `${rtp}_bytes_sent`, kind: 'counter', unit: 'bytes', help: 'RTP bytes sent, IP and UDP headers included' },
    { name: `${rtp}_bytes_received`, kind: 'counter', unit: 'bytes', help: 'RTP bytes received, IP and UDP headers included' },
    { name: `${rtp}_reordered`, kind: 'counter', unit: 'count', help: 'packets that arrived out of order' },
    { name: `${rtp}_duplicates`, kind: 'counter', unit: 'count', help: 'duplicate packets' },
    { name: `${rtp}_keyframe_requests`, kind: 'counter', unit: 'count', help: 'keyframe requests received, in RTCP or in signaling' },
  ];
  const rejected: MetricDeclaration = {
    name: `${rtp}_rejected`,
    kind: 'counter',
    unit: 'count',
    help: 'unusable packets: malformed, from an unknown sender, too late, from a restarted sequence, or rejected by the kernel on sending',
    tags: [...MEDIA, 'kind'],
  };
  const tagValues = { media: ['audio', 'video', 'content'] };
  return [...[...metrics, rejected].map((metric) => ({ tags: MEDIA, tagValues, ...metric })), ...frameMetrics(prefix)];
}

export function createMediaSeries(recorder: Recorder, prefix: string, media: 'audio' | 'video' | 'content'): MediaSeries {
  const rtp = rtpPrefix(prefix);
  const tags = { media };
  const rejected = byTag((kind) => recorder.counter(`${rtp}_rejected`, { ...tags, kind }));
  return {
    packetsSent: recorder.counter(`${rtp}_packets_sent`, tags),
    packetsReceived: recorder.counter(`${rtp}_packets_received`, tags),
    bytesSent: recorder.counter(`${rtp}_bytes_sent`, tags),
    bytesReceived: recorder.counter(`${rtp}_bytes_received`, tags),
    lost: recorder.rate(`${rtp}_lost`, tags),
    lossRatio: recorder.trend(`${rtp}_loss`, tags),
    sentLossRatio: recorder.trend(`${rtp}_sent_loss`, tags),
    jitterMs: recorder.trend(`${rtp}_jitter`, tags),
    roundTripMs: recorder.trend(`${rtp}_rtt`, tags),
    delayMs: recorder.trend(`${rtp}_delay`, tags),
    mos: recorder.trend(`${prefix}_mos`, tags),
    bitrateRatio: recorder.trend(`${rtp}_bitrate`, tags),
    gapMs: recorder.trend(`${rtp}_gap`, tags),
    firstPacketMs: recorder.trend(`${rtp}_first_packet`, tags),
    sendLatenessMs: recorder.trend(`${rtp}_send_lateness`, tags),
    reordered: recorder.counter(`${rtp}_reordered`, tags),
    duplicates: recorder.counter(`${rtp}_duplicates`, tags),
    frames: media === 'video' ? createFrameSeries(recorder, prefix) : undefined,
    // Created on first use, because most streams are audio.
    keyframeRequests: { add: (count) => recorder.counter(`${rtp}_keyframe_requests`, tags).add(count) },
    rejected: (kind, count) => rejected(kind).add(count),
  };
}
