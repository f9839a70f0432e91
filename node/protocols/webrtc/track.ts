// One received track: a publisher's audio or video on one m-line, from one SSRC at a time. It requests retransmissions
// and keyframes as a browser does, measures how much of it is usable, and records the quality of each interval.
// subscriber.ts assigns the packets.

import { read16, read32 } from '../../base/binary/big-endian.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import type { ReceivedTotals } from '../clients/call-stats.ts';
import type { ReportBlock, SenderReport } from '../media/codec/rtcp.ts';
import { writeFir, writeNacks, writePli } from '../media/codec/rtcp-feedback.ts';
import { RECEIVED_VIDEO_FORMATS } from '../media/codec/video/formats.ts';
import { outageMos, PACKETS_ONLY } from '../media/emodel.ts';
import { FLOAT_ZERO } from '../media/float-zero.ts';
import { type AudioListener, AudioTap } from '../media/marks/audio-tap.ts';
import { recordFrames } from '../media/pictures/frame-metrics.ts';
import type { PictureCheck } from '../media/pictures/picture-check.ts';
import {
  BLANK_HEIGHT_MAX,
  KEY_REQUEST_INTERVAL_MS,
  NO_PAYLOAD,
  NOT_KEY_FRAME,
  type PlaybackStats,
  REORDER_MS,
  VideoPlayback,
  type VideoPlaybackListener,
} from '../media/pictures/video-playback.ts';
import type { WatchedVideo } from '../media/pictures/watched-video.ts';
import { RtcpSession } from '../media/rtcp-session.ts';
import type { RtcCodec } from '../media/sdp/sdp-webrtc.ts';
import { NO_DELAY, type SendStamps } from '../media/send-stamp.ts';
import { NackTracker, NOT_NEW } from './nack-tracker.ts';
import type { ReceiveParameters } from './negotiation.ts';
import { PlayoutPace } from './playout-pace.ts';
import type { RtcpSender } from './rtcp-sender.ts';
import { addRatio, type PeerKindSeries, type PeerSeries } from './series.ts';
import type { PeerInit } from './types.ts';
import { videoScore } from './video-score.ts';

/** How long to wait for a missing packet that can be retransmitted. */
const REPAIR_MS = 1_000;
/** Shorter intervals give no meaningful rates. */
const SPAN_MS_MIN = 1_000;
/** DTX sends a packet every 400 ms, so a longer silence is missing audio. */
const DTX_GAP_MS = 500;
/** Exceeds the pauses of DTX and of the slowest video. The packets of a longer silence are presumed lost. */
export const OUTAGE_MS = 1_500;
/** Assumed until a stream has shown its own packet rate. */
const PACKETS_PER_MS = 0.05;
/** An audio payload of at most this size encodes silence. */
const SILENCE_BYTES_MAX = 10;
/** A sender report is evidence of a pause for three report intervals. */
const PAUSE_EVIDENCE_MS = 15_000;

const keySize = { width: 0 };

export interface TrackNetworkState {
  readonly stamps: SendStamps | undefined;
  readonly peer: Pick<PeerInit, 'listener' | 'mediaHistory' | 'sampleVideo' | 'watchVideo'>;
  roundTripMs(): number;
  /** Whether the local socket dropped packets, in which case loss and its effects are not the target's fault. */
  hasDropped(): boolean;
}

export class RemoteTrack implements VideoPlaybackListener {
  line: ReceiveParameters;
  /** The time from which media could arrive. */
  readonly sinceMs: number;
  readonly nackTracker = new NackTracker((atMs) => (atMs - Math.max(this.lastMs, this.sinceMs)) * this.#packetsPerMs());
  readonly playback: VideoPlayback | null;
  rtcp = new RtcpSession();
  /** Signed, as `read32` returns it. Null before the first packet. */
  ssrc: number | null = null;
  lastMs = Number.NEGATIVE_INFINITY;
  /** The check that the track started in time is still pending. */
  isStartUnchecked = true;
  /** The track did not start in time, so it is measured although it has no packet or no picture. */
  isOverdue = false;
  /** Its silence has been reported as `media-stopped`. */
  hasStopped = false;
  /** The scenario declares the stream as optional, so a long silence is a pause. */
  isOptional = false;
  expectation: Expectation | undefined;
  readonly #series: PeerSeries;
  readonly #network: TrackNetworkState;
  readonly #kindSeries: PeerKindSeries;
  #codec: RtcCodec;
  #format: ReturnType<typeof formatOf>;
  #tap: AudioTap | null = null;
  /** Counts down to the next packet that the tap needs. 0 without a listener. */
  #packetsToTap: number;
  /** Undefined before the first packet of a source, and null if its video is not in the sample. */
  #pictures: PictureCheck | null | undefined;
  #watched: WatchedVideo | undefined;
  /** The picture check waits for a keyframe, although playback does not. */
  #wantsKeyFrame = false;
  #lastTimestamp = 0;
  /** Arrival time of the first packet with that timestamp. */
  #timestampMs = Number.NaN;
  #jitterMs = 0;
  /** Sum for the interval's mean, because the running jitter decays within a second. */
  #jitterSumMs = 0;
  #jitterSamples = 0;
  /** How far the stream has recently lagged its timestamps, and the number of packets that were too late to play. */
  #lagMs = FLOAT_ZERO;
  #latePackets = 0;
  #bytes = 0;
  #spanStartMs = 0;
  #keyRequestedMs = Number.NEGATIVE_INFINITY;
  #firSequence = 0;
  #pace = new PlayoutPace();
  /** Arrival time of the SSRC's first packet. */
  #firstMs = 0;
  #lastPayloadBytes = 0;
  /** Totals at the last `takeUsableRatio`, which is NaN before the first. */
  readonly #checked = { atMs: Number.NaN, expected: 0, received: 0, frozenMs: FLOAT_ZERO };
  /** Audio time of this interval that had nothing to play, and the current silence, which may yet prove to be an end. */
  #starvedMs = FLOAT_ZERO;
  /** How far slow media fell behind the clock in this interval, which delays it by as much. */
  #slowMs = FLOAT_ZERO;
  #silentMs = FLOAT_ZERO;
  /** The last sender report, with the packets expected by then, and whether it showed that none was missed. */
  readonly #reported = { atMs: Number.NEGATIVE_INFINITY, packets: 0, expected: 0, isComplete: false };
  #delaySumMs = FLOAT_ZERO;
  #delaySamples = 0;
  /** The mean end-to-end delay of the last interval that had one. */
  #delayMs = FLOAT_ZERO;

  constructor(line: ReceiveParameters, series: PeerSeries, network: TrackNetworkState, sinceMs: number) {
    this.#network = network;
    this.#packetsToTap = line.kind === 'audio' && network.peer.listener !== undefined ? 1 : 0;
    this.line = line;
    this.sinceMs = sinceMs;
    this.#spanStartMs = sinceMs;
    this.#series = series;
    this.#kindSeries = series[line.kind];
    this.#codec = line.codecs[0] as RtcCodec;
    this.#format = formatOf(this.#codec);
    this.playback = line.kind === 'video' ? new VideoPlayback(this) : null;
  }

  /** Returns the totals of the current SSRC. A retransmitted packet counts as lost. */
  totals(): ReceivedTotals {
    const { expected, received } = this.nackTracker;
    return { packetsReceived: received, lost: Math.max(0, expected - received), jitterMs: this.#jitterMs, roundTripMs: null };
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
    if (codec === undefined && !this.#isDtmf(markerAndType & 0x7f)) this.#series.reject('payload-type');
    // Senders probe the link with padding on the RTX stream. A packet with an unknown payload type still uses a
    // sequence number.
    if (isRepair ? to - from < 2 : codec === undefined && ssrc !== this.ssrc) return;
    if (!isRepair && ssrc !== this.ssrc) this.#begin(ssrc, atMs);
    if (codec !== undefined && codec !== this.#codec) {
      this.#codec = codec;
      this.#format = formatOf(codec);
      this.#closeTap();
    }
    const sequence = this.nackTracker.receive(read16(bytes, isRepair ? from : start + 2), isRepair, atMs);
    if (sequence === NOT_NEW) return;
    const timestamp = read32(bytes, start + 4);
    const payloadAt = isRepair ? from + 2 : from;
    const isMedia = codec !== undefined && payloadAt < to;
    this.#bytes += to - payloadAt;
    if (isMedia) {
      if (this.isOptional) this.#skipPause(atMs - this.lastMs);
      this.lastMs = atMs;
      this.#lastPayloadBytes = to - payloadAt;
      this.#listen(bytes, payloadAt, to, sequence, timestamp);
      if (this.playback === null || markerAndType >= 0x80) this.#readStamp(bytes, payloadAt, to, atMs);
    }
    if (isMedia && !isRepair && sequence === this.nackTracker.highest) this.#updateJitter(timestamp, atMs);
    if (this.playback === null) return;
    const keyHeight = isMedia ? this.#readKeyHeight(bytes, payloadAt, to) : NO_PAYLOAD;
    const end = isMedia ? to : payloadAt;
    this.#pictureCheck()?.onPacket(sequence, timestamp, bytes.subarray(payloadAt, end), atMs);
    if (this.#watched !== undefined) this.#watch(bytes, payloadAt, end, sequence, timestamp);
    const undecodableMs = this.playback.onPacket(sequence, timestamp, markerAndType >= 0x80, keyHeight, atMs);
    if (this.#watched !== undefined) this.#watched.undecodableMs += undecodableMs;
  }

  /** A phone may stamp any packet of a frame. */
  #watch(bytes: Uint8Array, from: number, to: number, sequence: number, timestamp: number): void {
    const watched = this.#watched as WatchedVideo;
    watched.readStamp(this.#network.stamps as SendStamps, bytes, from, to, timestamp, this.lastMs);
    if (watched.excerpt !== null) watched.record(sequence, timestamp, bytes.subarray(from, to), this.lastMs);
  }

  #isDtmf(type: number): boolean {
    return this.line.dtmf?.some(({ payloadType }) => payloadType === type) === true;
  }

  #pictureCheck(): PictureCheck | null {
    if (this.#pictures !== undefined) return this.#pictures;
    const wantKeyFrame = this.#wantKeyFrame.bind(this);
    this.#watched = this.#network.peer.watchVideo?.(this.#codec.name, wantKeyFrame);
    this.#pictures = this.#network.peer.sampleVideo?.(this.#codec.name, wantKeyFrame) ?? null;
    return this.#pictures;
  }

  #wantKeyFrame(): void {
    this.#wantsKeyFrame = true;
  }

  get #needsKeyFrame(): boolean {
    return this.#wantsKeyFrame || this.playback?.needsKeyFrame === true;
  }

  #listen(bytes: Uint8Array, from: number, to: number, sequence: number, timestamp: number): void {
    if (this.#packetsToTap === 0 || --this.#packetsToTap > 0) return;
    this.#tap ??= new AudioTap(this.#network.peer.listener as AudioListener, this.#codec.name);
    this.#packetsToTap = 1 + this.#tap.packet(bytes, from, to, sequence, timestamp, this.lastMs);
  }

  /** Releases the audio decoder, or the place in the video sample. */
  #closeTap(): void {
    this.#tap?.close();
    this.#tap = null;
    this.#pictures?.close();
    this.#pictures = undefined;
    this.#watched?.close();
  }

  #skipPause(silentMs: number): void {
    if (silentMs <= OUTAGE_MS || !Number.isFinite(silentMs)) return;
    this.#spanStartMs = Math.min(this.#spanStartMs, this.lastMs) + silentMs;
    this.#silentMs = 0;
    this.playback?.skipPause(silentMs);
  }

  #readKeyHeight(bytes: Uint8Array, from: number, to: number): number {
    const height = this.#format?.keyHeight(bytes, from, to, keySize) ?? NOT_KEY_FRAME;
    if (height > BLANK_HEIGHT_MAX && this.playback !== null) this.playback.shortSideRatio = Math.min(1, keySize.width / height);
    return height;
  }

  #readStamp(bytes: Uint8Array, from: number, to: number, atMs: number): void {
    const delayMs = this.#network.stamps?.delayMs(bytes, from, to, atMs) ?? NO_DELAY;
    if (delayMs === NO_DELAY) return;
    this.#kindSeries.delayMs.record(delayMs);
    this.#delaySumMs += delayMs;
    this.#delaySamples++;
  }

  #begin(ssrc: number, atMs: number): void {
    this.#firstMs = atMs;
    if (this.ssrc === null) {
      this.#kindSeries.firstPacketMs.record(Math.max(0, atMs - this.sinceMs));
      if (!this.isOverdue) this.#spanStartMs = atMs;
    } else {
      this.nackTracker.restart();
      this.#closeTap();
      this.playback?.restart();
      this.rtcp = new RtcpSession();
      this.#timestampMs = Number.NaN;
      this.#pace = new PlayoutPace();
      this.#checked.expected = 0;
      this.#checked.received = 0;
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
    return this.nackTracker.isWaiting || (this.#needsKeyFrame && this.lastMs > this.#keyRequestedMs);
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
    if (!this.#needsKeyFrame || nowMs - this.#keyRequestedMs < KEY_REQUEST_INTERVAL_MS + roundTripMs) return;
    this.#keyRequestedMs = nowMs;
    this.#wantsKeyFrame = false;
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

  onSenderReport(report: SenderReport, atMs: number): void {
    this.rtcp.onSenderReport(report, atMs);
    const reported = this.#reported;
    const { expected } = this.nackTracker;
    reported.isComplete = ((report.packetCount - reported.packets) | 0) <= expected - reported.expected;
    reported.atMs = atMs;
    reported.packets = report.packetCount;
    reported.expected = expected;
  }

  /** Audio is paused, not lost, if it ended in silence and the server reports that it has sent nothing since. */
  isPaused(nowMs: number): boolean {
    const { atMs, isComplete } = this.#reported;
    const isConfirmed = isComplete && atMs - this.lastMs > DTX_GAP_MS && nowMs - atMs < PAUSE_EVIDENCE_MS;
    return isConfirmed && this.playback === null && this.#lastPayloadBytes <= SILENCE_BYTES_MAX;
  }

  #packetsPerMs(): number {
    const activeMs = this.lastMs - this.#firstMs;
    return activeMs < SPAN_MS_MIN ? PACKETS_PER_MS : this.nackTracker.expected / activeMs;
  }

  /** Whether `takeUsableRatio` has found anything to play. */
  get hasBeenMeasured(): boolean {
    return !Number.isNaN(this.#checked.atMs);
  }

  /** Returns the fraction of the time since the last call that could be played, or null during a pause. */
  takeUsableRatio(nowMs: number): number | null {
    if (!Number.isFinite(this.lastMs) || this.playback?.hasShownFrame === false) return 0;
    const checked = this.#checked;
    const { expected, received } = this.nackTracker;
    const spanMs = Math.max(1, nowMs - (Number.isNaN(checked.atMs) ? this.#firstMs : checked.atMs));
    const arrivedRatio = expected > checked.expected ? Math.min(1, (received - checked.received) / (expected - checked.expected)) : 1;
    const slowMs = this.#pace.starvedMs(this.#lastTimestamp, this.#timestampMs, this.#codec.clockRateHz);
    const hasPackets = expected > checked.expected;
    checked.atMs = nowMs;
    checked.expected = expected;
    checked.received = received;
    if (this.playback !== null) {
      // A freeze is recognized up to a second late. What does not fit into this span counts in the next.
      const frozenMs = Math.min(spanMs, this.playback.totalFrozenMs(nowMs) - checked.frozenMs);
      checked.frozenMs += frozenMs;
      return Math.max(0, 1 - Math.max(frozenMs, slowMs) / spanMs);
    }
    if (this.isPaused(nowMs)) {
      this.#silentMs = 0;
      return null;
    }
    // A lag that exceeds the span is the end of a silence, which has been counted already.
    const starvedMs = slowMs < spanMs ? slowMs : 0;
    const silentMs = Math.max(0, Math.min(spanMs, nowMs - this.lastMs - DTX_GAP_MS));
    this.#slowMs += starvedMs;
    this.#starvedMs += starvedMs + (hasPackets ? this.#silentMs : 0);
    this.#silentMs = silentMs + (hasPackets ? 0 : this.#silentMs);
    return arrivedRatio * Math.max(0, 1 - (starvedMs + silentMs) / spanMs);
  }

  /** Records the interval and returns its score, if any. Expected media that did not arrive gets the worst values. */
  endInterval(nowMs: number, isEnd: boolean, judge = PACKETS_ONLY): number | null {
    const hasBadPicture = this.#pictures?.isFaulty === true;
    if (isEnd) this.#closeTap();
    const spanMs = nowMs - this.#spanStartMs;
    if ((this.ssrc === null && !this.isOverdue) || (spanMs < SPAN_MS_MIN && !isEnd) || !(spanMs > 0)) return null;
    const series = this.#kindSeries;
    const isPaused = this.isPaused(nowMs);
    if (!isPaused && nowMs - this.lastMs > OUTAGE_MS) this.nackTracker.presumeLost(nowMs);
    const { direct, repaired, unrecovered } = this.nackTracker.takeOutcomes();
    const totalPackets = direct + repaired + unrecovered;
    const rateBps = (this.#bytes * 8_000) / spanMs;
    const jitterMs = this.#jitterSamples === 0 ? this.#jitterMs : this.#jitterSumMs / this.#jitterSamples;
    const lossRatio = Math.max((unrecovered + this.#latePackets) / Math.max(1, totalPackets), this.#starvedMs / spanMs);
    const stats = this.playback?.takeStats(nowMs, isEnd) ?? null;
    if (this.#delaySamples > 0) this.#delayMs = this.#delaySumMs / this.#delaySamples;
    const oneWayDelayMs = Math.max(this.#slowMs, this.#delayMs || this.#network.roundTripMs() / 2);
    this.#startInterval(nowMs);
    if (this.#network.hasDropped()) return null;
    addRatio(series.lost, repaired + unrecovered, totalPackets);
    addRatio(series.unrepaired, unrecovered, totalPackets);
    if (direct > 0 && spanMs >= SPAN_MS_MIN) series.jitterMs.record(jitterMs);
    if (spanMs >= SPAN_MS_MIN && !isPaused) series.rateBps.record(rateBps);
    const hasPackets = direct + repaired > 0;
    const withHistory = (score: number | null): number | null => {
      const lossFraction = hasPackets ? unrecovered / totalPackets : 1;
      const interval = { atMs: nowMs, score: hasPackets ? score : null, lossFraction, jitterMs };
      if (score !== null) this.#network.peer.mediaHistory?.addQuality(this.line.kind, interval);
      return score;
    };
    if (this.playback !== null) return withHistory(this.#scoreVideo(stats, spanMs, hasBadPicture ? 0 : rateBps));
    if (spanMs < SPAN_MS_MIN || totalPackets === 0) return null;
    const codec = this.#codec.name;
    return withHistory(hasPackets ? judge.mosOf({ codec, lossRatio, oneWayDelayMs, jitterMs }) : outageMos(codec));
  }

  #startInterval(nowMs: number): void {
    this.#jitterSumMs = 0;
    this.#jitterSamples = 0;
    this.#delaySumMs = 0;
    this.#delaySamples = 0;
    this.#latePackets = 0;
    this.#starvedMs = 0;
    this.#slowMs = 0;
    this.#bytes = 0;
    this.#spanStartMs = nowMs;
    // An outage has been counted as lost packets.
    if (nowMs - this.lastMs > OUTAGE_MS) this.#silentMs = 0;
  }

  /** `shown` is null if no frame was ever shown. `rateBps` counts only bits that carry a usable picture. */
  #scoreVideo(shown: PlaybackStats | null, spanMs: number, rateBps: number): number | null {
    if (shown === null && !this.isOverdue) return null;
    const framesPerSecond = recordFrames(this.#series, shown, spanMs, this.playback?.height ?? 0);
    if (framesPerSecond === null) return null;
    const frozenRatio = shown === null ? 1 : shown.frozenMs / shown.spanMs;
    return videoScore({ height: shown?.meanHeight ?? 0, framesPerSecond, rateBps, frozenRatio });
  }

  frame(timestamp: number, isKey: boolean): void {
    this.#watched?.showFrame(timestamp, isKey);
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

const formatOf = ({ name }: RtcCodec): (typeof RECEIVED_VIDEO_FORMATS)[string] | undefined => RECEIVED_VIDEO_FORMATS[name.toUpperCase()];
