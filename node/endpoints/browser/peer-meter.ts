// Converts the cumulative statistics of a browser's peer connections into per-interval metrics, with the same formulas
// as for protocol-level participants.

import { mosOf } from '../../protocols/media/emodel.ts';
import type { PairQuality } from '../../protocols/webrtc/types.ts';
import { videoScore } from '../../protocols/webrtc/video-score.ts';
import type { Recorder, Tags } from '../../stats/stats-types.ts';
import type { PageStreamStats, StatsMessage } from './messages.ts';

/** A shorter interval has too few packets and frames for a quality score. */
const INTERVAL_MS_MIN = 1_000;
/** Maximum streams tracked per session. The least recently updated stream is evicted. */
const STREAMS_MAX = 2_000;
/** A freeze lasts at least 150 ms, so an interval cannot contain more than this. */
const FREEZES_MAX = 40;

type CumulativeStat = { [Key in keyof PageStreamStats]: PageStreamStats[Key] extends number ? Key : never }[keyof PageStreamStats];
/** Returns the increase of a cumulative statistic during the interval. */
type StatDelta = (total: CumulativeStat) => number;

interface Stream {
  stats: PageStreamStats;
  /** Duration of an ongoing freeze that has already been counted here. The browser counts a freeze only when it ends. */
  ongoingFreezeMs: number;
}

export class PeerMeter {
  readonly #recorder: Recorder;
  readonly #onScore: (quality: Omit<PairQuality, 'subscriber'>) => void;
  readonly #streams = new Map<string, Stream>();

  constructor(recorder: Recorder, onScore: (quality: Omit<PairQuality, 'subscriber'>) => void) {
    this.#recorder = recorder;
    this.#onScore = onScore;
  }

  record({ connection, rttMs, streams }: StatsMessage): void {
    if (rttMs !== null) this.#recorder.trend('webrtc_rtt').record(rttMs);
    for (const stats of streams) {
      const key = `${connection} ${stats.id}`;
      const previous = this.#streams.get(key);
      const stream = { stats, ongoingFreezeMs: previous?.ongoingFreezeMs ?? 0 };
      this.#streams.delete(key);
      this.#streams.set(key, stream);
      if (this.#streams.size > STREAMS_MAX) this.#streams.delete(this.#streams.keys().next().value as string);
      const delta: StatDelta = (total) => Math.max(0, stats[total] - (previous?.stats[total] ?? 0));
      if (stats.type === 'remote-inbound-rtp') this.#recorder.trend('webrtc_sent_loss', { media: stats.kind }).record(stats.fractionLost);
      else this.#recordCounters(stats, delta);
      if (stats.type === 'inbound-rtp' && delta('flowingMs') >= INTERVAL_MS_MIN) this.#recordQuality(stream, delta, rttMs ?? 0);
    }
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

  #recordQuality(stream: Stream, delta: StatDelta, rttMs: number): void {
    const { kind, codec, jitter, publisher } = stream.stats;
    const tags = { media: kind };
    this.#recorder.trend('webrtc_bitrate', tags).record((8000 * delta('bytesReceived')) / delta('flowingMs'));
    if (kind === 'video') this.#onScore({ publisher, kind, score: this.#recordVideoQuality(stream, delta) });
    // Packets retransmitted over RTX count as received, but remain in the lost count.
    const retransmitted = delta('retransmittedPacketsReceived');
    const lost = delta('packetsLost');
    const expected = Math.max(0, delta('packetsReceived') - retransmitted) + lost;
    if (expected === 0) return;
    const unrepaired = Math.max(0, lost - retransmitted);
    this.#recordRate('webrtc_lost', lost, expected, tags);
    this.#recordRate('webrtc_unrepaired', unrepaired, expected, tags);
    this.#recorder.trend('webrtc_jitter', tags).record(1000 * jitter);
    const score = mosOf({ codec, lossRatio: unrepaired / expected, oneWayDelayMs: rttMs / 2, jitterMs: 1000 * jitter });
    if (score === null) return;
    this.#recorder.trend('webrtc_mos').record(score);
    this.#onScore({ publisher, kind, score });
  }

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
    const score = videoScore({ height, framesPerSecond, frozenRatio: frozenMs / intervalMs });
    this.#recordRate('webrtc_frozen', frozenMs, intervalMs);
    recorder.trend('webrtc_frame_rate').record(framesPerSecond);
    if (height > 0) recorder.trend('webrtc_frame_height').record(height);
    recorder.trend('webrtc_video_score').record(score);
    return score;
  }
}
