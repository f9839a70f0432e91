// Metrics of a peer connection, used for both protocol-level participants and browsers. Quality metrics have one value
// per stream and five-second interval. Ratios are recorded from 0 to 1.

import type { MetricDeclaration } from '../../stats/stats-types.ts';
import { frameMetrics } from '../media/pictures/frame-metrics.ts';

const metric =
  (kind: MetricDeclaration['kind']) =>
  (name: string, unit: MetricDeclaration['unit'], help: string, ...tags: string[]): MetricDeclaration => ({
    name: `webrtc_${name}`,
    kind,
    unit,
    help,
    tags,
    ...(tags.includes('media') && { tagValues: { media: ['audio', 'video', 'content'] } }),
  });
const trend = metric('trend');
const rate = metric('rate');
const counter = metric('counter');

export const peerMetrics: readonly MetricDeclaration[] = [
  { ...trend('join', 'ms', 'time from the scheduled start of a connection until it was secured'), measures: 'call-setup' },
  trend('signalling', 'ms', 'part of the join time until offer and answer were exchanged'),
  trend('ice', 'ms', 'time from the offer/answer exchange until a candidate pair worked'),
  trend('dtls', 'ms', 'time from ICE connectivity until the DTLS handshake completed'),
  trend('first_packet', 'ms', 'time from when a stream could start until its first packet', 'media'),
  counter('paths', 'count', 'selected paths, by local candidate type: host, srflx, relay', 'kind'),
  { ...trend('mos', 'mos', 'audio mean opinion score from the E-model (G.107)'), quality: 'mos' },
  {
    ...trend('video_score', 'mos', 'video quality from 1 to 5, based on resolution, bitrate, frame rate and freezes'),
    quality: 'video-score',
  },
  ...frameMetrics('webrtc'),
  { ...rate('lost', 'percent', 'rate of packets lost, before retransmission', 'media'), measures: 'loss', quality: 'packet-loss' },
  rate('unrepaired', 'percent', 'rate of packets lost, even after retransmission', 'media'),
  { ...trend('sent_loss', 'percent', "loss of sent packets since the peer's previous report", 'media'), quality: 'sent-loss' },
  { ...trend('jitter', 'ms', 'interarrival jitter (RFC 3550, A.8)', 'media'), quality: 'jitter' },
  { ...trend('rtt', 'ms', 'round-trip time to the peer'), measures: 'round-trips' },
  { ...trend('rtp_delay', 'ms', 'time from a publisher in this run to a subscriber, through the server', 'media'), isBetweenNodes: true },
  trend('bitrate', 'bps', 'bitrate of a received stream', 'media'),
  trend('bandwidth_granted', 'percent', "fraction of a video publisher's target bitrate that the link and server allow"),
  counter('nacks', 'count', 'packets requested for retransmission, by `us` or the `peer`', 'by'),
  counter('key_requests', 'count', 'keyframes requested (PLI, FIR), by `us` or the `peer`', 'by'),
  counter('packets_sent', 'count', 'RTP packets sent', 'media'),
  { ...counter('packets_received', 'count', 'RTP packets received', 'media'), measures: 'packets' },
  counter('bytes_sent', 'bytes', 'RTP bytes sent, including the RTP header', 'media'),
  counter('bytes_received', 'bytes', 'RTP bytes received, including the RTP header', 'media'),
  counter('rejected', 'count', 'unusable packets: unauthenticated, replayed, malformed, or matching no stream', 'kind'),
  { ...trend('send_lateness', 'ms', 'how late the generator sent its packets'), measures: 'send-lateness' },
];
