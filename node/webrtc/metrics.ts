// What is measured of a peer connection, by our own and by a browser's alike. Qualities have one value for each stream
// and interval of five seconds. Shares are recorded as 0 to 1.

import type { MetricDeclaration } from '../report/stats-types.ts';

const metric =
  (kind: MetricDeclaration['kind']) =>
  (name: string, unit: MetricDeclaration['unit'], help: string, ...tags: string[]): MetricDeclaration => ({
    name: `webrtc_${name}`,
    kind,
    unit,
    help,
    tags,
  });
const trend = metric('trend');
const rate = metric('rate');
const counter = metric('counter');

export const peerMetrics: readonly MetricDeclaration[] = [
  trend('join', 'ms', 'from when a connection was due until it was secured'),
  trend('signalling', 'ms', 'of that, until offer and answer were there'),
  trend('ice', 'ms', 'from then until a pair of candidates worked'),
  trend('dtls', 'ms', 'from then until there were keys'),
  trend('first_packet', 'ms', 'from when a stream could come until its first packet', 'media'),
  trend('first_key_frame', 'ms', 'from when a video could come until its first whole key frame'),
  counter('paths', 'count', 'paths that were found, by our own candidate: host, srflx, relay', 'kind'),
  trend('mos', 'mos', 'mean opinion score of sound by the E-model (G.107)'),
  trend('video_score', 'mos', 'of video, 1 to 5, by size, frame rate and freezes'),
  rate('frozen', 'percent', 'share of the time in which video stood still'),
  trend('freeze_duration', 'ms', 'how long video stood still, each time'),
  trend('frame_rate', 'count', 'frames a second that could be shown'),
  trend('frame_height', 'count', 'lines of the picture that came: which layer the server chose'),
  rate('lost', 'percent', 'share of packets that did not come by themselves', 'media'),
  rate('unrepaired', 'percent', 'share of packets that never came, also not when asked for again', 'media'),
  trend('sent_loss', 'percent', 'share of our own packets that the peer missed since its last report', 'media'),
  trend('jitter', 'ms', 'interarrival jitter (RFC 3550, A.8)', 'media'),
  trend('rtt', 'ms', 'round trip to the peer'),
  trend('bitrate', 'bps', 'rate at which a stream came', 'media'),
  trend('bandwidth_granted', 'percent', 'share of the rate that a publisher of video wants which link and server allow'),
  counter('nacks', 'count', 'packets that were asked for again, by `us` or the `peer`', 'by'),
  counter('key_requests', 'count', 'key frames that were asked for (PLI, FIR), by `us` or the `peer`', 'by'),
  counter('packets_sent', 'count', 'RTP packets sent', 'media'),
  counter('packets_received', 'count', 'RTP packets received', 'media'),
  counter('bytes_sent', 'bytes', 'RTP bytes sent, from the RTP header on', 'media'),
  counter('bytes_received', 'bytes', 'RTP bytes received, from the RTP header on', 'media'),
  counter('rejected', 'count', 'packets that were no use: not authentic, replayed, malformed, of no stream', 'kind'),
  trend('send_lateness', 'ms', "how late our own packets left: the generator's doing"),
];
