// Messages that the in-page scripts (in-page.ts) send to the worker. The page belongs to the target and could forge
// them, so every message is validated. Statistics keep the names and units of the W3C "Identifiers for WebRTC's
// Statistics API".

import * as z from 'zod';

const amount = z.number().min(0).max(1e12);
const total = amount.catch(0);
const text = z.string().transform((value) => value.slice(0, 200));
const media = z.enum(['audio', 'video']);

/** The jitter in a receiver report, and the video frames or audio packets that the stream had sent by then. */
const receiverReportSchema = z.object({ jitter: total, framesSent: total });

const streamSchema = z.object({
  id: text,
  type: z.enum(['inbound-rtp', 'outbound-rtp']),
  kind: media,
  mid: text.catch(''),
  /** These three fields are not W3C statistics: the codec name, the publisher from the SDP, and how long the stream has been flowing. */
  codec: text.catch(''),
  publisher: text.catch(''),
  flowingMs: total,
  /** Nor are these: the time since the last packet, and since the last change of the peer's report, which is null without one. */
  silentMs: total,
  reportAgeMs: amount.nullable().catch(null),
  /** The packet count of the peer's last sender report. */
  reportedPackets: total,
  /** The peer's reports about a sent stream since the previous message. */
  receiverReports: z.array(receiverReportSchema).max(100).catch([]),
  /** The RTP timestamp of the last frame that was played, when it was played, and the codec's clock rate. */
  rtpTimestamp: total,
  playedAtMs: z.number().catch(0),
  clockRate: total,
  packetsSent: total,
  bytesSent: total,
  headerBytesSent: total,
  packetsReceived: total,
  retransmittedPacketsReceived: total,
  bytesReceived: total,
  headerBytesReceived: total,
  packetsLost: total,
  fractionLost: total,
  jitter: total,
  totalSamplesReceived: total,
  concealedSamples: total,
  silentConcealedSamples: total,
  nackCount: total,
  pliCount: total,
  firCount: total,
  framesDecoded: total,
  frameWidth: total,
  frameHeight: total,
  freezeCount: total,
  totalFreezesDuration: total,
});

export const pageMessageSchema = z.discriminatedUnion('what', [
  z.object({ what: z.literal('vital'), name: z.enum(['ttfb', 'fcp', 'lcp', 'inp', 'cls']), value: amount }),
  z.object({ what: z.literal('phase'), name: z.enum(['join', 'signalling', 'ice', 'dtls', 'first_key_frame']), ms: amount }),
  z.object({ what: z.literal('first-packet'), media, ms: amount }),
  z.object({ what: z.literal('path'), kind: z.enum(['host', 'srflx', 'relay']).catch('srflx') }),
  z.object({ what: z.literal('refused'), hostPort: text }),
  z.object({ what: z.literal('failed'), cause: z.enum(['ice-failed', 'dtls-failed', 'consent-expired', 'target-refused']) }),
  z.object({ what: z.literal('closed'), connection: text }),
  z.object({ what: z.literal('stats'), connection: text, rttMs: amount.nullable(), streams: z.array(streamSchema).max(1000) }),
]);

export type PageReceiverReport = z.output<typeof receiverReportSchema>;
export type PageStreamStats = z.output<typeof streamSchema>;
export type PageMessage = z.output<typeof pageMessageSchema>;
export type StatsMessage = Extract<PageMessage, { what: 'stats' }>;
