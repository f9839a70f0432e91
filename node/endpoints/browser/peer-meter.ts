// Converts the cumulative statistics of a browser's peer connections into per-interval metrics, with the same formulas
// as for protocol-level participants, and into the usable fraction of each track.

import { mosOf, outageMos } from '../../protocols/media/emodel.ts';
import { PlayoutPace } from '../../protocols/webrtc/playout-pace.ts';
import { OUTAGE_MS } from '../../protocols/webrtc/track.ts';
import type { PairQuality } from '../../protocols/webrtc/types.ts';
import { videoScore } from '../../protocols/webrtc/video-score.ts';
import type { Recorder, Tags } from '../../stats/stats-types.ts';
import type { PageStreamStats, StatsMessage } from './messages.ts';
import { ReceptionStall } from './reception-stall.ts';
import type { TrackMeasurement } from './track-delivery.ts';

/** A shorter interval has too few packets and frames for a quality score. */
const INTERVAL_MS_MIN = 1_000;
/** Maximum streams tracked per session. The least recently updated stream is evicted. */
const STREAMS_MAX = 2_000;
/** A freeze lasts at least 150 ms, so an interval cannot contain more than this. */
const FREEZES_MAX = 40;
/** Assumed for a stream that never had a packet. */
const PACKETS_PER_MS = 0.05;
/** Peers report at least every five seconds, randomized by up to 50%. */
const REPORT_TIMEOUT_MS = 8_000;

type CumulativeStat = { [Key in keyof PageStreamStats]: PageStreamStats[Key] extends number ? Key : never }[keyof PageStreamStats];
/** Returns the increase of a cumulative statistic during the interval. */
type StatDelta = (total: CumulativeStat) => number;

interface Stream {
  stats: PageStreamStats;
  /** Duration of an ongoing freeze that has already been counted here. The browser counts a freeze only when it ends. */
  ongoingFreezeMs: number;
  /** Packets of an ongoing outage that have already been counted here. The browser counts them only when it ends. */
  presumedLost: number;
  /** Packets that the peer had reported as sent but that had not arrived, when the stream last flowed. */
  unseenPackets: number;
  readonly pace: PlayoutPace;
  readonly reception: ReceptionStall;
}

export class PeerMeter {
  readonly #recorder: Recorder;
  readonly #onScore: (quality: Omit<PairQuality, 'subscriber'>) => void;
  readonly #streams = new Map<string, Stream>();

  constructor(recorder: Recorder, onScore: (quality: Omit<PairQuality, 'subscriber'>) => void) {
    this.#recorder = recorder;
    this.#onScore = onScore;
  }

  record({ connection, rttMs, streams }: StatsMessage): TrackMeasurement[] {
    if (rttMs !== null) this.#recorder.trend('webrtc_rtt').record(rttMs);
    const isAnyFlowing = streams.some(({ packetsReceived, silentMs }) => packetsReceived > 0 && silentMs < OUTAGE_MS);
    const tracks = new Map<string, TrackMeasurement>();
    for (const stats of streams) {
      const { kind, mid } = stats;
      const { stream, delta } = this.#update(`${connection} ${stats.id}`, stats);
      this.#recordCounters(stats, delta);
      const isInbound = stats.type === 'inbound-rtp';
      // Of the simulcast layers, the peer may ignore all but one.
      const isIgnored =
        stats.reportAgeMs === null && streams.some((each) => each.type === stats.type && each.mid === mid && each.reportAgeMs !== null);
      if (!isInbound && isIgnored) continue;
      let ratio: TrackMeasurement['ratio'] = 'unknown';
      if (delta('flowingMs') >= INTERVAL_MS_MIN)
        ratio = isInbound ? this.#measureReceived(stream, delta, rttMs ?? 0, isAnyFlowing) : this.#measureSent(stream, delta);
      // The worst layer counts for a sent track. A received track has several streams after a change of its SSRC.
      const other = tracks.get(`${stats.type} ${mid}`)?.ratio;
      if (typeof other === 'number') ratio = typeof ratio === 'number' ? (isInbound ? Math.max : Math.min)(ratio, other) : other;
      tracks.set(`${stats.type} ${mid}`, { stream: `${kind}-${isInbound ? 'in' : 'out'}`, mid, ratio });
    }
    return [...tracks.values()];
  }

  #update(key: string, stats: PageStreamStats): { readonly stream: Stream; readonly delta: StatDelta } {
    const previous = this.#streams.get(key);
    const stream = {
      ongoingFreezeMs: 0,
      presumedLost: 0,
      unseenPackets: 0,
      pace: new PlayoutPace(),
      reception: new ReceptionStall(),
      ...previous,
      stats,
    };
    for (const report of stats.receiverReports) stream.reception.add(report, stats.clockRate);
    this.#streams.delete(key);
    this.#streams.set(key, stream);
    if (this.#streams.size > STREAMS_MAX) this.#streams.delete(this.#streams.keys().next().value as string);
    // The `flowingMs` of a sent stream is the page's clock, so its first value is no interval.
    const start = previous?.stats ?? (stats.type === 'outbound-rtp' ? { flowingMs: stats.flowingMs } : {});
    return { stream, delta: (total) => Math.max(0, stats[total] - ((start as Partial<PageStreamStats>)[total] ?? 0)) };
  }

  #measureSent({ stats, reception }: Stream, delta: StatDelta): TrackMeasurement['ratio'] {
    const { kind, reportAgeMs, fractionLost } = stats;
    if (delta('packetsSent') === 0) return 'paused';
    if (reportAgeMs === null) return 0;
    const lossRatio = reportAgeMs > REPORT_TIMEOUT_MS || reception.isStalled ? 1 : fractionLost;
    this.#recorder.trend('webrtc_sent_loss', { media: kind }).record(lossRatio);
    return 1 - lossRatio;
  }

  #recordCounters({ type, kind: media }: PageStreamStats, delta: StatDelta): void {
    const recorder = this.#recorder;
    const by = type === 'inbound-rtp' ? 'us' : 'peer';
    recorder.counter('webrtc_packets_sent', { media }).add(delta('packetsSent'));
    recorder.counter('webrtc_bytes_sent', { media }).add(delta('bytesSent') + delta('headerBytesSent'));
    recorder.counter('webrtc_packets_received', { media }).add(delta('packetsReceived'));
    recorder.counter('webrtc_bytes_received', { media }).add(delta('bytesReceived') + delta('headerBytesReceived'));
    recorder.counter('webrtc_nacks', { by }).add(delta('nackCount'));
    recorder.counter('webrtc_key_requests', { by }).add(delta('pliCount') + delta('firCount'));
  }

  /** Windows hold only integer counts. */
  #recordRate(metric: string, part: number, total: number, tags: Tags = {}): void {
    const rate = this.#recorder.rate(metric, tags);
    rate.add(true, Math.round(part));
    rate.add(false, Math.round(total - part));
  }

  /**
   * The page's signaling is unknown here. A silent stream is therefore paused if others flow, and the peer's sender
   * reports continue and show that nothing is missing.
   */
  #measureReceived(stream: Stream, delta: StatDelta, rttMs: number, isAnyFlowing: boolean): TrackMeasurement['ratio'] {
    const { kind, codec, jitter, publisher, silentMs, reportAgeMs, reportedPackets, packetsReceived, packetsLost } = stream.stats;
    const unseenPackets = reportedPackets - packetsReceived - packetsLost;
    if (silentMs < OUTAGE_MS) stream.unseenPackets = Math.max(0, unseenPackets);
    const isConfirmed = reportAgeMs !== null && reportAgeMs < Math.min(REPORT_TIMEOUT_MS, silentMs - OUTAGE_MS);
    if (isAnyFlowing && isConfirmed && unseenPackets <= stream.unseenPackets) return 'paused';
    const tags = { media: kind };
    this.#recorder.trend('webrtc_bitrate', tags).record((8000 * delta('bytesReceived')) / delta('flowingMs'));
    const unrepairedRatio = this.#recordLoss(stream, delta);
    const hasPackets = delta('packetsReceived') > 0;
    if (hasPackets) this.#recorder.trend('webrtc_jitter', tags).record(1000 * jitter);
    const { rtpTimestamp, playedAtMs, clockRate } = stream.stats;
    const slowMs = playedAtMs > 0 && clockRate > 0 ? stream.pace.starvedMs(rtpTimestamp, playedAtMs, clockRate) : 0;
    const slowRatio = Math.min(1, slowMs / delta('flowingMs'));
    if (kind === 'video') return Math.min(1 - slowRatio, this.#recordVideoQuality(stream, delta));
    // The comfort noise of DTX counts as silent concealment. So does a long outage, which shows as lost packets.
    const concealedRatio = (delta('concealedSamples') - delta('silentConcealedSamples')) / Math.max(1, delta('totalSamplesReceived'));
    const lossRatio = hasPackets ? Math.min(1, Math.max(unrepairedRatio, concealedRatio, slowRatio)) : 1;
    const oneWayDelayMs = Math.max(rttMs / 2, slowMs);
    const score = hasPackets ? mosOf({ codec, lossRatio, oneWayDelayMs, jitterMs: 1000 * jitter }) : outageMos(codec || 'opus');
    if (score !== null) {
      this.#recorder.trend('webrtc_mos').record(score);
      this.#onScore({ publisher, kind, score });
    }
    return 1 - lossRatio;
  }

  /** Returns the fraction of the interval's packets that never arrived. */
  #recordLoss(stream: Stream, delta: StatDelta): number {
    const { kind, packetsReceived, packetsLost, flowingMs, silentMs } = stream.stats;
    const packetsPerMs =
      packetsReceived === 0 ? PACKETS_PER_MS : (packetsReceived + packetsLost) / Math.max(INTERVAL_MS_MIN, flowingMs - silentMs);
    const outageMs = packetsReceived === 0 ? flowingMs : silentMs < OUTAGE_MS ? 0 : silentMs;
    const presumed = packetsPerMs * Math.min(outageMs, delta('flowingMs'));
    const lost = Math.max(0, delta('packetsLost') - stream.presumedLost) + presumed;
    stream.presumedLost = presumed + (delta('packetsReceived') > 0 ? 0 : stream.presumedLost);
    // Packets retransmitted over RTX count as received, but remain in the lost count.
    const retransmitted = delta('retransmittedPacketsReceived');
    const expected = Math.max(0, delta('packetsReceived') - retransmitted) + lost;
    const unrepaired = Math.max(0, lost - retransmitted);
    this.#recordRate('webrtc_lost', lost, expected, { media: kind });
    this.#recordRate('webrtc_unrepaired', unrepaired, expected, { media: kind });
    return unrepaired / Math.max(1, expected);
  }

  /** Returns the fraction of the interval that was not frozen. */
  #recordVideoQuality(stream: Stream, delta: StatDelta): number {
    const recorder = this.#recorder;
    const intervalMs = delta('flowingMs');
    const framesPerSecond = (1000 * delta('framesDecoded')) / intervalMs;
    const endedFreezesMs = 1000 * delta('totalFreezesDuration');
    const freezeCount = Math.min(delta('freezeCount'), FREEZES_MAX);
    for (let remaining = freezeCount; remaining > 0; remaining--)
      recorder.trend('webrtc_freeze_duration').record(endedFreezesMs / freezeCount);
    const isStill = framesPerSecond === 0;
    const frozenMs = isStill ? intervalMs : Math.min(intervalMs, Math.max(0, endedFreezesMs - stream.ongoingFreezeMs));
    stream.ongoingFreezeMs = isStill ? stream.ongoingFreezeMs + intervalMs : 0;
    const height = stream.stats.frameHeight;
    const score = videoScore({
      height: Math.min(height, stream.stats.frameWidth || height),
      framesPerSecond,
      rateBps: (8000 * delta('bytesReceived')) / intervalMs,
      frozenRatio: frozenMs / intervalMs,
    });
    this.#recordRate('webrtc_frozen', frozenMs, intervalMs);
    recorder.trend('webrtc_frame_rate').record(framesPerSecond);
    if (height > 0) recorder.trend('webrtc_frame_height').record(height);
    recorder.trend('webrtc_video_score').record(score);
    this.#onScore({ publisher: stream.stats.publisher, kind: 'video', score });
    return 1 - frozenMs / intervalMs;
  }
}
