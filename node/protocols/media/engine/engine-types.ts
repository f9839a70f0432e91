// Public interface of the packet engine: ports, streams and their measurements. A stream is the media of one m-line in
// both directions, with its RTCP. engine.ts implements it, and hides batching, timer wheels and arenas from the
// endpoint types. Each worker process has one engine, shared by all groups.

import type { ImpairedLink } from '../../../api/impaired-link.ts';
import type { IntervalQuality } from '../../../base/trace/session-history.ts';
import type { Camera } from '../camera.ts';
import type { SrtpKey } from '../codec/srtp.ts';
import type { AudioJudge } from '../emodel.ts';
import type { AudioListener } from '../marks/audio-tap.ts';
import type { Voice } from '../marks/voice.ts';
import type { PacketNetwork } from '../packet-batch.ts';
import type { PacketScript } from '../packet-script.ts';
import type { FrameSeries } from '../pictures/frame-metrics.ts';
import type { SampleVideo } from '../pictures/picture-sample.ts';
import type { WatchVideo } from '../pictures/watched-video.ts';
import type { SendStamps } from '../send-stamp.ts';
import type { NetAddress } from '../udp/udp.ts';
import type { SilenceMode } from './silence.ts';

export type { SrtpKey } from '../codec/srtp.ts';

export interface MediaPort {
  readonly rtp: NetAddress;
  /** Same as `rtp` when multiplexed (RFC 5761). */
  readonly rtcp: NetAddress;
  /** Describes the last RTP packet that was discarded since `sinceMs`, or returns null. It may explain a silence. */
  readonly describeDiscarded: (sinceMs: number) => string | null;
  readonly close: () => void;
}

export interface MediaPortInit {
  /** Local IP literal. */
  readonly host: string;
  /** RTCP shares the RTP port. Otherwise the pair is an even port and the next one (RFC 3550, 11). */
  readonly isMuxed: boolean;
  /** Opens the pair despite `isMuxed`, for peers that decline multiplexing (RFC 5761, 5.1.1). */
  readonly hasFallback?: boolean;
  /** 0 or absent picks any free port. */
  readonly port?: number;
}

export interface RemoteMedia {
  readonly host: string;
  readonly port: number;
  /** Null if RTCP is multiplexed on the RTP port. */
  readonly rtcpPort: number | null;
  /** The SSRC signaled in SDP (a=ssrc), if any. It lets many streams share one address pair. */
  readonly ssrc: number | null;
}

export type StreamDirection = 'in' | 'out';

export interface FrameRule {
  /** Whether the scenario itself may have damaged the video, so that only its packets are judged. */
  readonly isExcused: () => boolean;
  /** Called once, when the video has been unusable for a while although its packets arrive. */
  readonly onIncomplete: (detail: string) => void;
}

export interface MediaStreamInit {
  /**
   * May be shared by many streams. Incoming packets are matched by remote address and then by SSRC (the signaled one,
   * or the local one if the peer echoes).
   */
  readonly port: MediaPort;
  readonly remote: RemoteMedia;
  /** The SSRC, initial sequence number and initial timestamp must be random (RFC 3550, 5.1). */
  readonly ssrc: number;
  readonly firstSequence: number;
  readonly firstTimestamp: number;
  readonly cname: string;
  /** Null for a receive-only stream. */
  readonly script: PacketScript | null;
  readonly sendPayloadType: number;
  /** Index of the script packet to begin with. Default: 0. */
  readonly firstPacket?: number;
  /** Clock time of the first packet. All others are scheduled relative to it. */
  readonly startAtMs: number;
  /** If null, incoming RTP is rejected as coming from an unknown sender. */
  readonly receive: {
    readonly payloadTypes: readonly number[];
    /** The payload type of incoming telephone-events. Those with the type that is sent are accepted too. */
    readonly dtmfPayloadType?: number | null | undefined;
    readonly clockRateHz: number;
    /** Selects the E-model's Ie and Bpl. Null disables MOS (video). */
    readonly codec: string | null;
    readonly videoCodec?: string | undefined;
    /** Expected incoming bitrate on the wire, or null if unknown. */
    readonly expectedBitsPerSecond: number | null;
    /**
     * Expected packet rate. Set it if the peer may packetize the same audio differently; headers are then excluded from
     * the bitrate comparison.
     */
    readonly expectedPacketsPerSecond?: number | undefined;
  } | null;
  /** Payload type of telephone-event (RFC 4733), or null if not negotiated. */
  readonly dtmfPayloadType: number | null;
  readonly srtp: { readonly send: SrtpKey; readonly receive: SrtpKey } | null;
  readonly series: MediaSeries;
  /** The impaired link of the endpoint that owns the stream. */
  readonly impairedLink?: ImpairedLink | undefined;
  /** Writes and reads the send times from which the end-to-end delay is measured. */
  readonly stamps?: SendStamps | undefined;
  /** Offers the received video for decoding. It needs `receive.videoCodec`. */
  readonly sampleVideo?: SampleVideo | undefined;
  /** Connect the video to a member of a verified meeting. `watchVideo` needs `stamps`. */
  readonly camera?: Camera | undefined;
  readonly watchVideo?: WatchVideo | undefined;
  /** Lets the decodable frames decide how much of the received video is usable. Otherwise its packets do. */
  readonly frameRule?: FrameRule | undefined;
  /** Asks for a keyframe through signaling, in addition to each PLI. */
  readonly requestFastUpdate?: (() => void) | undefined;
  readonly judge?: AudioJudge | undefined;
  /** Inserts speaker marks into the sent audio, and tells how much sound was sent. */
  readonly voice?: Voice | undefined;
  /** Is told about sound and speaker marks in the received audio. */
  readonly listener?: AudioListener | undefined;
  /**
   * Called with the usable fraction of the media since the last call: after each interval for `in`, and after each report
   * of the peer for `out`. Null means that nothing was expected or that nothing is known.
   */
  readonly onUsable?: (direction: StreamDirection, ratio: number | null) => void;
  /** If false, a report without blocks does not mean that the peer receives nothing. */
  readonly expectsReports?: boolean | undefined;
  /** Called once, when the peer's reports show that it does not receive the stream (RFC 8083). */
  readonly onMediaTimeout?: (detail: string) => void;
  /** Called for each report that confirms no packet, although the peer had time to receive some. */
  readonly onEmptyReport?: () => void;
  /** Called once, for the first valid packet. */
  readonly onFirstPacket?: (atMs: number) => void;
  /** Called with each value recorded in `series.mos`. */
  readonly onMos?: (mos: number) => void;
  /** Called for each interval whose loss is recorded. */
  readonly onQuality?: (interval: IntervalQuality) => void;
  readonly onDtmf?: (digit: string, durationMs: number) => void;
}

/** `echo`: the incoming stream stopped when the outgoing one did. `peer`: the peer has paused by itself. */
export type MediaPause = 'echo' | 'peer';

export interface MediaStream {
  /** Pauses or resumes sending, for hold and mute. The script resumes where it would have been. */
  readonly setSending: (isSending: boolean) => void;
  /** Replaces the audio with silence or comfort noise, or with null restores it. */
  readonly setSilence: (mode: SilenceMode | null) => void;
  /** While off (hold), incoming packets are neither measured nor expected. */
  readonly setReceiving: (isReceiving: boolean) => void;
  /** While off (early media, a hold by the peer), incoming packets are measured, but silence is not an outage. */
  readonly setExpecting: (isExpecting: boolean) => void;
  /** Changes the remote address, as after a re-INVITE. */
  readonly retarget: (remote: RemoteMedia) => void;
  /**
   * Applies a renegotiated receive format or DTMF payload type. Sending is unaffected. Has no effect on a stream opened
   * without `receive`.
   */
  readonly setReceiveFormat: (receive: NonNullable<MediaStreamInit['receive']>, dtmfPayloadType: number | null) => void;
  /** Counts a keyframe request, and answers it if the script's keyframes are known. */
  readonly sendKeyframe: () => void;
  /**
   * Sends the digits 0-9 * # A-D and returns the clock time at which the last one ends. Audio packets are suppressed
   * meanwhile, as RFC 4733 specifies. Without telephone-event, a G.711 stream sends tones.
   */
  readonly sendDtmf: (digits: string, options?: { readonly durationMs?: number; readonly gapMs?: number }) => number;
  /** Sends an RTCP BYE and nothing after it (RFC 3550, 6.3.7). Incoming packets are measured until `close`. */
  readonly sendBye: () => void;
  /** Treats the current silence as an outage, even if it looked like a pause. */
  readonly markLost: () => void;
  /** Returns why the current silence is a pause, or null if there is no evidence of one. */
  readonly pause: () => MediaPause | null;
  readonly totals: () => MediaTotals;
  /** Sends an RTCP BYE unless `sendBye` has, records the final partial interval, and removes the stream. */
  readonly close: () => MediaTotals;
}

/** Totals since the stream opened. */
export interface MediaTotals {
  readonly packetsSent: number;
  readonly packetsReceived: number;
  /** Without the packets whose payload type was not negotiated. */
  readonly packetsUsable: number;
  /** Derived from extended sequence numbers. Duplicates count as received only once (RFC 3550, A.3). */
  readonly packetsExpected: number;
  readonly lost: number;
  readonly reordered: number;
  readonly duplicates: number;
  /** Interarrival jitter (RFC 3550, A.8). */
  readonly jitterMs: number;
  readonly roundTripMs: number | null;
}

type Trend = { record(value: number): void };
type Counter = { add(n: number): void };
type Rate = { add(pass: boolean, count?: number): void };

/** The series that receive a stream's measurements. Created once per group and media kind (protocols/media/metrics.ts). */
export interface MediaSeries {
  readonly packetsSent: Counter;
  readonly packetsReceived: Counter;
  readonly bytesSent: Counter;
  readonly bytesReceived: Counter;
  /** One sample per expected packet, true if it was lost. */
  readonly lost: Rate;
  /** One value per stream and interval. */
  readonly lossRatio: Trend;
  readonly sentLossRatio: Trend;
  readonly jitterMs: Trend;
  readonly roundTripMs: Trend;
  /** End-to-end delay of each packet that carries a send time. */
  readonly delayMs: Trend;
  readonly mos: Trend;
  /** Received bitrate as a fraction of the expected bitrate. */
  readonly bitrateRatio: Trend;
  /** Gaps between packets that exceed both three packet times and 60 ms. */
  readonly gapMs: Trend;
  readonly firstPacketMs: Trend;
  /** How late outgoing packets were sent. This measures the generator, not the target. */
  readonly sendLatenessMs: Trend;
  readonly reordered: Counter;
  readonly duplicates: Counter;
  readonly keyframeRequests: Counter;
  /** Only for the main video. */
  readonly frames?: FrameSeries | undefined;
  /** Counts unusable packets by kind: version, truncated, stranger, payload-type, ssrc, auth, rtcp and others. */
  readonly rejected: (kind: string, count: number) => void;
}

export interface MediaEngineInit {
  readonly nowMs: () => number;
  readonly network: PacketNetwork;
  readonly random: () => number;
  /** Each stream yields one value of each quality metric per interval. */
  readonly qualityIntervalMs?: number;
  /** Minimum mean interval between a stream's RTCP reports. Defaults to 5,000 (RFC 3550, 6.2). */
  readonly rtcpIntervalMs?: number;
  readonly health: { readonly taint: (reason: string) => void; readonly socketDrops: (count: number) => void };
}
