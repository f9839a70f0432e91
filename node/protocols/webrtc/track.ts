// One received track: a publisher's audio or video on one m-line, from one SSRC at a time. It requests retransmissions
// and keyframes as a browser does, and records the quality of each interval. subscriber.ts assigns the packets.

import { read16, read32 } from '../../base/binary/big-endian.ts';
import type { ReportBlock } from '../media/codec/rtcp.ts';
import { writeFir, writeNacks, writePli } from '../media/codec/rtcp-feedback.ts';
import { VIDEO_PAYLOAD_FORMATS } from '../media/codec/video/formats.ts';
import type { RtcVideoCodec, VideoPayloadFormat } from '../media/codec/video/types.ts';
import { mosOf, outageMos } from '../media/emodel.ts';
import { RtcpSession } from '../media/rtcp-session.ts';
import type { RtcCodec } from '../media/sdp/sdp-webrtc.ts';
import { NackTracker, NOT_NEW } from './nack-tracker.ts';
import type { ReceiveParameters } from './negotiation.ts';
import type { RtcpSender } from './rtcp-sender.ts';
import { addRatio, type PeerKindSeries, type PeerSeries } from './series.ts';
import { NO_PAYLOAD, NOT_KEY_FRAME, VideoPlayback, type VideoPlaybackListener } from './video-playback.ts';
import { videoScore } from './video-score.ts';

/** How long to wait for a missing packet, with and without retransmission. */
const REPAIR_MS = 1_000;
const REORDER_MS = 200;
const KEY_REQUEST_INTERVAL_MS = 500;
/** Shorter intervals give no meaningful rates. */
const SPAN_MS_MIN = 1_000;

export interface TrackNetworkState {
  roundTripMs(): number;
  /** Whether the local socket dropped packets, in which case loss and its effects are not the target's fault. */
  hasDropped(): boolean;
}

export class RemoteTrack implements VideoPlaybackListener {
  line: ReceiveParameters;
  /** The time from which media could arrive. */
  readonly sinceMs: number;
  readonly nackTracker = new NackTracker();
  readonly playback: VideoPlayback | null;
  rtcp = new RtcpSession();
  /** Signed, as `read32` returns it. Null before the first packet. */
  ssrc: number | null = null;
  lastMs = Number.NEGATIVE_INFINITY;
  /** The check that the track started in time is still pending. */
  isStartUnchecked = true;
  readonly #series: PeerSeries;
  readonly #network: TrackNetworkState;
  readonly #kindSeries: PeerKindSeries;
  #codec: RtcCodec;
  #format: VideoPayloadFormat | undefined;
  #lastTimestamp = 0;
  /** Arrival time of the first packet with that timestamp. */
  #timestampMs = Number.NaN;
  #jitterMs = 0;
  /** Sum for the interval's mean, because the running jitter decays within a second. */
  #jitterSumMs = 0;
  #jitterSamples = 0;
  /** How far the stream has recently lagged its timestamps, and the number of packets that were too late to play. */
  #lagMs = 0;
  #latePackets = 0;
  #bytes = 0;
  #spanStartMs = 0;
  #keyRequestedMs = Number.NEGATIVE_INFINITY;
  #firSequence = 0;

  constructor(line: ReceiveParameters, series: PeerSeries, network: TrackNetworkState, sinceMs: number) {
    this.#network = network;
    this.line = line;
    this.sinceMs = sinceMs;
    this.#series = series;
    this.#kindSeries = series[line.kind];
    this.#codec = line.codecs[0] as RtcCodec;
    this.#format = formatOf(this.#codec);
    this.playback = line.kind === 'video' ? new VideoPlayback(this) : null;
  }

  codecOf(type: number): RtcCodec | undefined {
    if (type === this.#codec.payloadType) return this.#codec;
    return this.line.codecs.find(({ payloadType, repairType }) => payloadType === type || repairType === type);
  }

  /** The packet starts at `start`, and its payload without padding is bytes[from, to). */
  onPacket(bytes: Uint8Array, start: number, from: number, to: number, atMs: number): void {
    const markerAndType = bytes[start + 1] as number;
    const codec = this.codecOf(markerAndType & 0x7f);
    const isRepair = codec?.repairType === (markerAndType & 0x7f);
    const ssrc = read32(bytes, start + 8);
    const { counts } = this.#kindSeries;
    counts.packets_received++;
    counts.bytes_received += to - start;
    if (codec === undefined) this.#series.reject('payload-type');
    // Senders probe the link with padding on the RTX stream. A packet with an unknown payload type still uses a
    // sequence number.
    if (isRepair ? to - from < 2 : codec === undefined && ssrc !== this.ssrc) return;
    if (!isRepair && ssrc !== this.ssrc) this.#begin(ssrc, atMs);
    if (codec !== undefined && codec !== this.#codec) {
      this.#codec = codec;
      this.#format = formatOf(codec);
    }
    const sequence = this.nackTracker.receive(read16(bytes, isRepair ? from : start + 2), isRepair, atMs);
    if (sequence === NOT_NEW) return;
    const timestamp = read32(bytes, start + 4);
    const payloadAt = isRepair ? from + 2 : from;
    const isMedia = codec !== undefined && payloadAt < to;
    this.#bytes += to - payloadAt;
    if (isMedia) this.lastMs = atMs;
    if (isMedia && !isRepair && sequence === this.nackTracker.highest) this.#updateJitter(timestamp, atMs);
    this.playback?.onPacket(
      sequence,
      timestamp,
      markerAndType >= 0x80,
      isMedia ? (this.#format?.keyHeight(bytes, payloadAt, to) ?? NOT_KEY_FRAME) : NO_PAYLOAD,
      atMs,
    );
  }

  #begin(ssrc: number, atMs: number): void {
    if (this.ssrc === null) {
      this.#kindSeries.firstPacketMs.record(Math.max(0, atMs - this.sinceMs));
      this.#spanStartMs = atMs;
    } else {
      this.nackTracker.restart();
      this.playback?.restart();
      this.rtcp = new RtcpSession();
      this.#timestampMs = Number.NaN;
    }
    this.ssrc = ssrc;
  }

  /** Updates the jitter between frames (RFC 3550, A.8). As in browsers, a jump of five seconds is a discontinuity, not jitter. */
  #updateJitter(timestamp: number, atMs: number): void {
    if (timestamp === this.#lastTimestamp) return;
    const stepMs = (((timestamp - this.#lastTimestamp) | 0) * 1000) / this.#codec.clockRateHz;
    const transitDeltaMs = atMs - this.#timestampMs - stepMs;
    if (Math.abs(transitDeltaMs) < 5_000) {
      this.#jitterMs += (Math.abs(transitDeltaMs) - this.#jitterMs) / 16;
      // Delayed packets arrive in a burst. A persistent lag is a longer route or a new source, and decays.
      const isBurst = transitDeltaMs < -stepMs / 2;
      this.#lagMs = Math.max(0, this.#lagMs * (isBurst ? 1 : 0.9) + transitDeltaMs);
      if (isBurst && this.#lagMs > REORDER_MS) this.#latePackets++;
    }
    this.#jitterSumMs += this.#jitterMs;
    this.#jitterSamples++;
    this.#lastTimestamp = timestamp;
    this.#timestampMs = atMs;
  }

  /** Whether there is something to request or to give up on. A sender that has stopped gets no keyframe requests. */
  get needsRepair(): boolean {
    return this.nackTracker.isWaiting || (this.playback?.needsKeyFrame === true && this.lastMs > this.#keyRequestedMs);
  }

  requestRepairs(rtcp: RtcpSender, nowMs: number): void {
    const roundTripMs = this.#network.roundTripMs();
    const { feedback } = this.#codec;
    const canNack = this.playback !== null && feedback.includes('nack');
    const feedbackSsrcs = { from: rtcp.ssrc, about: this.ssrc ?? 0 };
    const begin = (): number => rtcp.begin(() => this.block(nowMs));
    this.nackTracker.giveUp(nowMs - (canNack ? REPAIR_MS : REORDER_MS));
    this.playback?.drain(nowMs);
    const sequences = canNack ? this.nackTracker.dueNacks(nowMs, 1.5 * roundTripMs + 20) : [];
    if (sequences.length > 0) {
      this.#series.nacks.us.add(sequences.length);
      rtcp.send(writeNacks(rtcp.out, begin(), feedbackSsrcs, sequences));
    }
    if (this.playback?.needsKeyFrame !== true || nowMs - this.#keyRequestedMs < KEY_REQUEST_INTERVAL_MS + roundTripMs) return;
    this.#keyRequestedMs = nowMs;
    this.#series.keyRequests.us.add(1);
    const isFir = feedback.includes('ccm fir') && !feedback.includes('nack pli');
    rtcp.send(isFir ? writeFir(rtcp.out, begin(), feedbackSsrcs, this.#firSequence++) : writePli(rtcp.out, begin(), feedbackSsrcs));
  }

  block(nowMs: number): ReportBlock | null {
    if (this.ssrc === null) return null;
    const { expected, received, highest } = this.nackTracker;
    const jitterTicks = (this.#jitterMs * this.#codec.clockRateHz) / 1000;
    return this.rtcp.block({ ssrc: this.ssrc, expected, received, highestSequence: highest, jitterTicks }, nowMs);
  }

  /** Records the interval and returns its score, if any. Silence has no score unless it is an outage. */
  endInterval(nowMs: number, isEnd: boolean, isOutage: boolean): number | null {
    const spanMs = nowMs - this.#spanStartMs;
    if (this.ssrc === null || (spanMs < SPAN_MS_MIN && !isEnd)) return null;
    const series = this.#kindSeries;
    const { direct, repaired, unrecovered } = this.nackTracker.takeOutcomes();
    const totalPackets = direct + repaired + unrecovered;
    const stats = this.playback?.takeStats(nowMs, isEnd) ?? null;
    const rateBps = (this.#bytes * 8_000) / spanMs;
    const jitterMs = this.#jitterSamples === 0 ? this.#jitterMs : this.#jitterSumMs / this.#jitterSamples;
    const unplayed = unrecovered + this.#latePackets;
    this.#jitterSumMs = 0;
    this.#jitterSamples = 0;
    this.#latePackets = 0;
    this.#bytes = 0;
    this.#spanStartMs = nowMs;
    if (this.#network.hasDropped()) return null;
    addRatio(series.lost, repaired + unrecovered, totalPackets);
    addRatio(series.unrepaired, unrecovered, totalPackets);
    if (stats !== null) addRatio(this.#series.frozen, Math.round(stats.frozenMs), Math.round(stats.spanMs));
    if (spanMs < SPAN_MS_MIN) return null;
    series.rateBps.record(rateBps);
    if (totalPackets > 0) series.jitterMs.record(jitterMs);
    if (this.playback === null && isOutage) return outageMos(this.#codec.name);
    if (this.playback === null)
      return totalPackets === 0
        ? null
        : mosOf({ codec: this.#codec.name, lossRatio: unplayed / totalPackets, oneWayDelayMs: this.#network.roundTripMs() / 2, jitterMs });
    if (stats === null) return this.isStartUnchecked ? null : 1;
    if (stats.spanMs < SPAN_MS_MIN / 2) return null;
    const { height } = this.playback;
    const framesPerSecond = (stats.frames * 1000) / stats.spanMs;
    this.#series.frameRate.record(framesPerSecond);
    if (height > 0) this.#series.frameHeight.record(height);
    return videoScore({ height: stats.meanHeight, framesPerSecond, frozenRatio: stats.frozenMs / stats.spanMs });
  }

  firstFrame(atMs: number): void {
    this.#series.firstKeyFrameMs.record(Math.max(0, atMs - this.sinceMs));
  }

  freeze(durationMs: number): void {
    if (!this.#network.hasDropped()) this.#series.freezeMs.record(durationMs);
  }

  isAwaited(sequence: number): boolean {
    return this.nackTracker.isAwaited(sequence);
  }
}

const formatOf = ({ name }: RtcCodec): VideoPayloadFormat | undefined => VIDEO_PAYLOAD_FORMATS[name.toUpperCase() as RtcVideoCodec];
