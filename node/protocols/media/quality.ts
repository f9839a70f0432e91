// Measures one stream's loss, jitter, bitrate, MOS and usable fraction for every five seconds from the stream's start,
// and for the final partial interval. If the kernel dropped packets at the local socket (SO_RXQ_OVFL), the interval's
// loss and MOS are not recorded, and the generator's health reports the drops instead.
//
// A pause and an outage look alike at first, so an interval that ends in silence waits for evidence: the next packet,
// the sender's RTCP, comfort noise, or `markLost`. An outage counts as loss at the stream's packet rate. Silence that
// lasts to the end is an outage unless there is evidence of a pause.

import type { IntervalQuality } from '../../base/trace/session-history.ts';
import { type AudioJudge, outageMos, PACKETS_ONLY, PLAYOUT_MS_MAX, QUALITY_INTERVAL_MS } from './emodel.ts';
import type { MediaPause, MediaSeries } from './engine/engine-types.ts';
import { WIRE_OVERHEAD_BYTES } from './packet-script.ts';
import type { ReceiveTable } from './receive-stats.ts';
import { STAMP_INTERVAL_MS } from './send-stamp.ts';

/** A shorter partial interval has too few packets for a meaningful ratio. */
const PARTIAL_INTERVAL_MS_MIN = 1_000;
/** Opus with DTX sends a packet every 400 ms, and a peer may stop shortly before its hang-up arrives. */
export const SILENCE_MS_MIN = 1_000;
/** A sender report tells about a silence only if it comes this long after the last packet. */
export const SILENCE_REPORT_MS_MIN = 500;
/** The number of packets in flight can differ by this much between two sender reports. */
const IN_FLIGHT_PACKETS = 5;
/** If less than this fraction of a silence's packets ever existed, the sender had paused. */
const OUTAGE_FRACTION_MIN = 1 / 3;
/** A measured delay is used for this long, which allows for a few lost stamps. */
const DELAY_AGE_MS_MAX = 4 * STAMP_INTERVAL_MS;
const NEVER = Number.NEGATIVE_INFINITY;

export interface QualityInit {
  readonly table: ReceiveTable;
  readonly row: number;
  readonly series: MediaSeries;
  readonly codec: string | null;
  readonly expectedBitsPerSecond: number | null;
  readonly expectedPacketsPerSecond?: number | undefined;
  /** The packet rate that is assumed until one has been measured. */
  readonly nominalPacketsPerSecond: number;
  readonly judge?: AudioJudge | undefined;
  readonly onMos: ((mos: number) => void) | undefined;
  readonly onQuality: ((interval: IntervalQuality) => void) | undefined;
  /** Called with the usable fraction of each interval, or with null if the interval says nothing about the peer. */
  readonly onUsable: (ratio: number | null) => void;
  /** For video, it measures the frames of each interval, and returns the usable fraction in place of that of the packets. */
  readonly endFrames?: ((packets: PacketInterval) => number | null) | undefined;
}

/** What the stream's packet statistics say about an interval that has ended. */
export interface PacketInterval {
  readonly atMs: number;
  /** Null if the interval says nothing about the peer. */
  readonly usableRatio: number | null;
  /** The stream has fallen silent, without any evidence of a pause. */
  readonly isInOutage: boolean;
  /** No further packet is measured, at least until a hold ends. */
  readonly isEnd: boolean;
}

export interface IntervalInputs {
  readonly atMs: number;
  /** Stream totals: bytes on the wire (modulo 2^32), and packets dropped at its socket. */
  readonly bytes: number;
  readonly socketDrops: number;
  readonly roundTripMs: number | null;
  /** Time since the peer's last RTCP report if the next is overdue, and 0 otherwise. */
  readonly rtcpOverdueMs: number;
}

interface Interval {
  readonly endMs: number;
  readonly elapsedMs: number;
  /** Its packets are counted, but it gets no scores. */
  readonly isShort: boolean;
  readonly received: number;
  /** By sequence numbers, without the packets that earlier intervals have counted. */
  readonly lost: number;
  /** The silence at its end. */
  readonly silentMs: number;
  /** How far the media fell behind the clock, leaving the playout buffer empty. */
  readonly lagMs: number;
  readonly jitterMs: number;
  readonly delayMs: number;
}

function usableRatioOf({ elapsedMs, received, lost, lagMs }: Interval, outageMs: number): number {
  const arrivedRatio = lost === 0 ? 1 : received / (received + lost);
  return arrivedRatio * Math.max(0, 1 - (outageMs + lagMs) / elapsedMs);
}

export class QualityMeter {
  readonly #init: QualityInit;
  #startMs = 0;
  #expected = 0;
  #received = 0;
  #bytes = 0;
  #socketDrops = 0;
  #usableRatio: number | null = null;
  #packetsPerMs = 0;
  /** The period in which silence counts. */
  #expectedFromMs = NEVER;
  #expectedUntilMs = Number.POSITIVE_INFINITY;
  /** When the current source began, and the arrival and timestamp of the packet from which its lag is measured. */
  #sourceMs = NEVER;
  #anchorMs = 0;
  #anchorTimestamp = 0;
  /** Intervals of the current silence that wait for evidence. */
  #undecided: Interval[] = [];
  /** The length of the current silence at the end of the last interval, and the packets counted as lost in it. */
  #silenceMs = 0;
  #estimatedLost = 0;
  /** The arrival of the last packet before a silence that is known to be an outage. */
  #lostAfterMs: number | null = null;
  #hasPausedBefore = false;
  /** Arrival of the last telephone event or comfort noise packet, and of the last sign that a pause begins. */
  #untimedMs = NEVER;
  #pauseMs = NEVER;
  #mutedMs = NEVER;
  #comfortNoiseMs = NEVER;
  /** The last report of the source: its arrival, the packets that it had sent beyond those seen here, and what that shows. */
  #reportMs = NEVER;
  #unseenPackets: number | null = null;
  #reported: 'outage' | 'pause' | null = null;
  /** What the peer's reports say while none of its packets has arrived. Null without a report. */
  #hasPeerSent: boolean | null = null;
  /** Packets of this interval with a payload type that was not negotiated. */
  #unusablePackets = 0;
  #delaySumMs = 0;
  #delayCount = 0;
  #delayMs = 0;
  #delayAtMs = NEVER;

  constructor(init: QualityInit) {
    this.#init = init;
    this.#setPacketRate(init.nominalPacketsPerSecond / 1000);
  }

  get pause(): MediaPause | null {
    const lastMs = this.#lastPacketMs();
    if (this.#evidence(lastMs) !== 'pause') return null;
    return Math.abs(lastMs - this.#mutedMs) < SILENCE_MS_MIN ? 'echo' : 'peer';
  }

  /** Starts measuring, or resumes after a hold. */
  begin(inputs: IntervalInputs): void {
    this.#settle(false);
    this.#endSilence();
    this.#sourceMs = NEVER;
    this.#lostAfterMs = null;
    this.#expectedFromMs = inputs.atMs;
    this.#startInterval(inputs);
  }

  /** While the peer need not send, its packets are measured but its silence does not count. */
  setExpecting(isExpecting: boolean, atMs: number): void {
    if (isExpecting === (this.#expectedUntilMs === Number.POSITIVE_INFINITY)) return;
    this.#expectedUntilMs = isExpecting ? Number.POSITIVE_INFINITY : atMs;
    if (isExpecting) this.#expectedFromMs = atMs;
  }

  /** Treats the current silence as an outage. */
  markLost(): void {
    this.#lostAfterMs = this.#lastPacketMs();
    this.#settle(true);
  }

  /** A new source, or a restarted sequence, has been validated. */
  onSource(atMs: number): void {
    // The time before the first packet is start-up, and a new sequence cannot show that nothing was lost.
    this.#settle(this.#sourceMs !== NEVER && this.#evidence(this.#startMs - this.#silenceMs) !== 'pause');
    this.#endSilence();
    this.#sourceMs = atMs;
    this.#hasPeerSent = true;
    this.#unseenPackets = null;
    this.#setAnchor();
  }

  /** A packet without audio has arrived: a telephone event, or comfort noise, which announces a pause. */
  onUntimed(atMs: number, isComfortNoise: boolean): void {
    this.#untimedMs = atMs;
    if (!isComfortNoise) return;
    this.#pauseMs = atMs;
    this.#comfortNoiseMs = atMs;
    this.#init.table.markPause(this.#init.row);
  }

  onUnusable(): void {
    this.#unusablePackets += 1;
  }

  /** This side has stopped sending. If the incoming stream stops right afterwards, it is an echo under another SSRC. */
  onMuted(atMs: number): void {
    this.#mutedMs = atMs;
    if (atMs - this.#lastPacketMs() < SILENCE_MS_MIN) this.#pauseMs = atMs + SILENCE_MS_MIN;
  }

  /** The source has sent an RTCP BYE. */
  onBye(atMs: number): void {
    this.#pauseMs = atMs;
  }

  /** Takes the source's packet count from its sender report. Null stands for a receiver report, which a sender does not send. */
  onSourceReport(packetCount: number | null, atMs: number): void {
    const { table, row } = this.#init;
    const unseen = packetCount === null ? this.#unseenPackets : packetCount - table.expected(row);
    const isPause = (unseen ?? 0) - (this.#unseenPackets ?? 0) <= IN_FLIGHT_PACKETS;
    // The first count may include packets from before this stream.
    this.#reported = isPause ? 'pause' : this.#unseenPackets === null ? null : 'outage';
    this.#unseenPackets = unseen;
    this.#reportMs = atMs;
  }

  /** Takes a report that precedes the first packet. A mixer that suppresses silence sends nothing until someone speaks. */
  onEarlyReport(packetCount: number): void {
    this.#hasPeerSent ||= packetCount > 0;
  }

  onDelay(delayMs: number, atMs: number): void {
    this.#init.series.delayMs.record(delayMs);
    this.#delaySumMs += delayMs;
    this.#delayCount += 1;
    this.#delayMs = this.#delaySumMs / this.#delayCount;
    this.#delayAtMs = atMs;
  }

  /** Records the interval that ends now, and starts the next. */
  end(inputs: IntervalInputs, isEnd = false): void {
    const { atMs } = inputs;
    const { endFrames, onUsable } = this.#init;
    if (atMs <= this.#startMs) return;
    const usableRatio = this.#record(inputs, isEnd && atMs - this.#startMs < PARTIAL_INTERVAL_MS_MIN);
    const isInOutage = usableRatio !== null && this.#silenceMs > 0 && this.pause === null;
    onUsable(endFrames === undefined ? usableRatio : endFrames({ atMs, usableRatio, isInOutage, isEnd }));
    this.#startInterval(inputs);
  }

  /** Records the last interval before a hold or the end of the stream. */
  finish(inputs: IntervalInputs): void {
    this.end(inputs, true);
    const isStartUp = this.#sourceMs === NEVER && this.#silenceMs < QUALITY_INTERVAL_MS;
    this.#settle(!isStartUp && this.#evidence(this.#lastPacketMs()) !== 'pause');
  }

  #startInterval({ atMs, bytes, socketDrops }: IntervalInputs): void {
    const { table, row } = this.#init;
    this.#startMs = atMs;
    this.#expected = table.expected(row);
    this.#received = table.received(row);
    this.#bytes = bytes;
    this.#socketDrops = socketDrops;
    this.#unusablePackets = 0;
    this.#delaySumMs = 0;
    this.#delayCount = 0;
    this.#setAnchor();
  }

  #setAnchor(): void {
    const { table, row } = this.#init;
    this.#anchorMs = table.lastArrivalMs(row);
    this.#anchorTimestamp = table.lastTimestamp(row);
  }

  #setPacketRate(packetsPerMs: number): void {
    this.#packetsPerMs = packetsPerMs;
    this.#init.table.setPacketRate(this.#init.row, packetsPerMs * 1000);
  }

  #lastPacketMs(): number {
    const { table, row } = this.#init;
    return table.isValid(row) ? Math.max(table.lastArrivalMs(row), this.#untimedMs) : NEVER;
  }

  /** Returns the usable fraction of the interval. */
  #record({ atMs, bytes, socketDrops, roundTripMs, rtcpOverdueMs }: IntervalInputs, isShort: boolean): number | null {
    const { table, row, series } = this.#init;
    const elapsedMs = atMs - this.#startMs;
    const expected = table.expected(row) - this.#expected;
    const received = table.received(row) - this.#received;
    const jitterMs = table.jitterMs(row);
    // The bit rate and packet rate of discontinuous transmission say nothing about the path.
    const isContinuous = this.#comfortNoiseMs < this.#startMs - SILENCE_MS_MIN;
    const isUnused = this.#sourceMs === NEVER && this.#expectedUntilMs < atMs - SILENCE_MS_MIN;
    if (!isShort) {
      if (isContinuous && !isUnused) this.#recordBitrate((bytes - this.#bytes) >>> 0, received, elapsedMs);
      if (received > 0) series.jitterMs.record(jitterMs);
    }
    const lastMs = this.#lastPacketMs();
    const hasPackets = received > 0 && lastMs >= this.#startMs;
    if (socketDrops !== this.#socketDrops) {
      if (hasPackets) this.#settle(false);
      if (hasPackets) this.#endSilence();
      return null;
    }
    // Late packets from an earlier interval offset the loss in this one.
    let lost = Math.max(0, expected - received);
    let lagMs = hasPackets ? this.#lagMs(expected, jitterMs) : 0;
    if (hasPackets && this.#silenceMs > 0) {
      const isOutage = this.#judgeEndedSilence(expected, lost, lagMs, elapsedMs);
      lost = Math.max(0, lost - this.#estimatedLost);
      lagMs = isOutage ? Math.max(0, lagMs - this.#silenceMs) : 0;
    } else if (hasPackets && isContinuous) {
      const spanMs = lastMs - Math.max(this.#startMs, this.#sourceMs);
      if (spanMs >= PARTIAL_INTERVAL_MS_MIN) this.#setPacketRate(expected / spanMs);
    }
    if (hasPackets) this.#endSilence();
    const untilMs = Math.min(atMs, this.#expectedUntilMs);
    const silenceMs = untilMs - Math.max(lastMs, this.#expectedFromMs);
    const silentMs = silenceMs < SILENCE_MS_MIN ? 0 : Math.max(0, Math.min(silenceMs, untilMs - this.#startMs));
    if (!hasPackets && silentMs === 0) return null;
    const delayMs = atMs - this.#delayAtMs <= DELAY_AGE_MS_MAX ? this.#delayMs : (roundTripMs ?? 0) / 2;
    const interval = { endMs: atMs, elapsedMs, isShort, received: hasPackets ? received : 0, lost, silentMs, lagMs, jitterMs, delayMs };
    if (silentMs === 0) {
      this.#score(interval, 0, 0);
      return this.#judgeUsable(interval, 0);
    }
    this.#silenceMs = silenceMs;
    this.#undecided.push(interval);
    const isReplaced = this.#unusablePackets > silentMs * this.#packetsPerMs * OUTAGE_FRACTION_MIN;
    const evidence = rtcpOverdueMs > 0 || isReplaced ? 'outage' : this.#evidence(lastMs);
    // While the peer still sent reports, its silence was a pause.
    if (rtcpOverdueMs > 0) this.#settle(false, atMs - rtcpOverdueMs);
    if (evidence === 'outage') this.markLost();
    // A stream that has not begun is not delivered, whatever the reason.
    const isPaused = evidence === 'pause' && this.#sourceMs !== NEVER;
    return this.#judgeUsable(interval, isPaused ? 0 : hasPackets ? silentMs : elapsedMs);
  }

  /** Returns what is known about the silence since `lastMs`. */
  #evidence(lastMs: number): 'outage' | 'pause' | null {
    if (lastMs === this.#lostAfterMs) return 'outage';
    if (this.#sourceMs === NEVER) return this.#hasPeerSent === false && this.#init.codec !== null ? 'pause' : null;
    const reported = this.#reportMs >= lastMs + SILENCE_REPORT_MS_MIN ? this.#reported : null;
    return reported ?? (this.#pauseMs >= lastMs || this.#hasPausedBefore ? 'pause' : null);
  }

  /**
   * Settles a silence that a packet has ended, and returns whether it was an outage. After a pause, the timestamps have
   * kept up with the clock and the sequence continues. Otherwise its packets were lost, came late, or were not produced.
   */
  #judgeEndedSilence(expected: number, lost: number, lagMs: number, elapsedMs: number): boolean {
    const surplus = expected - Math.max(this.#packetsPerMs, this.#init.nominalPacketsPerSecond / 1000) * elapsedMs;
    const missingMs = Math.max(lagMs, lost / this.#packetsPerMs, surplus / this.#packetsPerMs);
    const isOutage = this.#undecided.length === 0 || missingMs >= this.#silenceMs * OUTAGE_FRACTION_MIN;
    // Video has no silence suppression, so one freeze does not excuse the next.
    this.#hasPausedBefore ||= !isOutage && this.#init.codec !== null;
    this.#settle(isOutage, Number.POSITIVE_INFINITY, lost);
    return isOutage;
  }

  #endSilence(): void {
    this.#silenceMs = 0;
    this.#estimatedLost = 0;
  }

  /** Returns how much less media arrived than time passed, if a playout buffer cannot absorb the difference. */
  #lagMs(expected: number, jitterMs: number): number {
    const { table, row, codec } = this.#init;
    const passedMs = table.lastArrivalMs(row) - this.#anchorMs;
    const mediaMs = table.ticksToMs(row, (table.lastTimestamp(row) - this.#anchorTimestamp) | 0);
    // Timestamps may step back when a bridge switches speakers. The number of packets then shows that nothing is missing.
    const packetsMs = codec === null || mediaMs === 0 ? 0 : expected * table.packetMs(row);
    const lagMs = mediaMs < 0 ? 0 : passedMs - Math.max(mediaMs, packetsMs);
    return lagMs > PLAYOUT_MS_MAX + 4 * jitterMs ? lagMs : 0;
  }

  /** Scores the waiting intervals that ended by `untilMs`. `lostMax` limits the estimated loss of the whole silence. */
  #settle(isOutage: boolean, untilMs = Number.POSITIVE_INFINITY, lostMax = Number.POSITIVE_INFINITY): void {
    while ((this.#undecided[0]?.endMs ?? Number.NaN) <= untilMs) {
      const interval = this.#undecided.shift() as Interval;
      const outageMs = isOutage ? interval.silentMs : 0;
      const estimate = Math.max(0, Math.min(Math.round(outageMs * this.#packetsPerMs), lostMax - this.#estimatedLost));
      this.#estimatedLost += estimate;
      this.#score(interval, outageMs, estimate);
    }
  }

  #score(interval: Interval, outageMs: number, estimatedLost: number): void {
    const { series, codec } = this.#init;
    const { received, isShort, jitterMs } = interval;
    const lost = interval.lost + estimatedLost;
    if (lost > 0) series.lost.add(true, lost);
    if (received > 0) series.lost.add(false, received);
    if (isShort || (received === 0 && outageMs === 0)) return;
    const lossFraction = received === 0 ? 1 : lost / (received + lost);
    series.lossRatio.record(lossFraction);
    const mos = codec === null ? null : this.#mosOf(codec, interval, outageMs);
    this.#init.onQuality?.({ atMs: interval.endMs, score: received === 0 ? null : (mos ?? undefined), lossFraction, jitterMs });
    if (mos === null) return;
    series.mos.record(mos);
    this.#init.onMos?.(mos);
  }

  #mosOf(codec: string, interval: Interval, outageMs: number): number | null {
    const { received, jitterMs, delayMs, lagMs } = interval;
    const lossRatio = 1 - usableRatioOf(interval, outageMs);
    const input = { codec, lossRatio, oneWayDelayMs: Math.max(delayMs, lagMs), jitterMs };
    return received === 0 ? outageMos(codec) : (this.#init.judge ?? PACKETS_ONLY).mosOf(input);
  }

  #judgeUsable(interval: Interval, outageMs: number): number | null {
    const ratio = usableRatioOf(interval, outageMs);
    // A short interval is too short to show a recovery.
    this.#usableRatio = interval.isShort ? Math.min(ratio, this.#usableRatio ?? 1) : ratio;
    return (this.#init.judge ?? PACKETS_ONLY).usableRatio(this.#usableRatio);
  }

  #recordBitrate(bytes: number, packets: number, elapsedMs: number): void {
    const { series, expectedBitsPerSecond, expectedPacketsPerSecond = 0 } = this.#init;
    if (expectedBitsPerSecond === null) return;
    const headerBytes = expectedPacketsPerSecond === 0 ? 0 : WIRE_OVERHEAD_BYTES;
    const expectedBytes = ((expectedBitsPerSecond / 8 - expectedPacketsPerSecond * headerBytes) * elapsedMs) / 1000;
    if (expectedBytes > 0) series.bitrateRatio.record(Math.max(0, bytes - packets * headerBytes) / expectedBytes);
  }
}
