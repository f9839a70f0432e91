// Listens to one received audio stream. It always notices sound, for which a few packets a second suffice. If its listener
// wants marks, it also puts the packets in order, decodes them, fills the gaps with silence and runs the detector.

import { G711_SAMPLES } from '../codec/g711.ts';
import { G722LowBand } from '../codec/g722.ts';
import type { DecodeBatch, PacketPlayer } from './decode-batch.ts';
import { MarkDetector } from './detector.ts';
import { type HeardMark, type MarkCodec, markCodecOf, SAMPLES_PER_MS } from './format.ts';
import { payloadLevel, type SoundLevel, sampleLevel, soundLevelOf } from './level.ts';
import { type OpusStreamDecoder, openOpusDecoder } from './opus-decoders.ts';

export interface AudioListener {
  /** Defers the decoding of Opus, and thus `onSound` and `onMark`. Their times remain those of the arrival. */
  readonly decodeBatch?: DecodeBatch;
  /** Asked at a stream's first packet in each codec. The answer is ignored for a codec that cannot carry marks. */
  decodes(codec: string): boolean;
  /** Called a few times a second while there is sound, or while the codec does not reveal the level. */
  onSound(atMs: number): void;
  onMark(mark: HeardMark): void;
  /** Called about ten times a second while the audio is decoded. */
  onLevel?(level: SoundLevel, atMs: number): void;
  /** No packet arrived for a while, although the audio before and after that was loud. */
  onGap?(fromMs: number, toMs: number): void;
  /** No Opus decoder is available, so marks go unnoticed. */
  onUndecodable?(): void;
  /** Asked for each source in a codec that can be decoded. */
  record?(codec: MarkCodec): PacketRecorder;
}

/** Gets every packet of one source, and must copy the payload. */
export type PacketRecorder = (payload: Uint8Array, sequence: number, timestamp: number, atMs: number) => void;

type OpusDecoder = Pick<OpusStreamDecoder, 'decode' | 'close'>;

/** Takes the decoded audio. It may bring its own decoder. */
interface SampleSink extends Pick<MarkDetector, 'push'> {
  readonly opus?: OpusDecoder | undefined;
}

interface HeldPacket {
  readonly payload: Uint8Array;
  readonly timestamp: number;
  readonly atMs: number;
}

/** The packets whose level is not looked at after one with sound. */
const SOUND_SKIP_PACKETS = 11;
/** The same after silence. More could miss a word. */
const SILENCE_SKIP_PACKETS = 2;
const LEVEL_INTERVAL_SAMPLES = 100 * SAMPLES_PER_MS;
/** A shorter gap can be jitter, and a longer one is an outage or a pause. */
const GAP_MS = { min: 250, max: 1_000 };
/** How long packets wait for an earlier one, as in a playout buffer. */
const REORDER_MS = 60;
const HELD_PACKETS_MAX = 16;
/** A packet that is further behind is not late, but begins a new sequence (RFC 3550, A.1). */
const MISORDER_MAX = 100;
/** Enough silence to separate what precedes a pause from what follows it. */
const GAP_SAMPLES_MAX = 250 * SAMPLES_PER_MS;
/**
 * A packet that overlaps the audio before it by at most this much continues it. Asterisk gives all packets of one mixing
 * interval (up to 80 ms) the same timestamp, which it reads from its clock.
 */
const OVERLAP_SAMPLES_MAX = 120 * SAMPLES_PER_MS;
const OPUS_TICKS_PER_SAMPLE = 6;
/** After this many silent Opus packets, nothing is decoded until there is sound. Most tracks of a forwarding server are silent. */
const IDLE_PACKETS = 25;

const samples = new Int16Array(GAP_SAMPLES_MAX);
const SILENCE = new Int16Array(GAP_SAMPLES_MAX);

export class AudioTap {
  readonly #listener: AudioListener;
  readonly #codec: MarkCodec | undefined;
  readonly #ticksPerSample: number;
  #sink: SampleSink | null;
  #record: PacketRecorder | undefined;
  #packetsToSkip = 0;
  #g722: G722LowBand | undefined;
  #opus: OpusDecoder | null | undefined;
  #silentPackets = IDLE_PACKETS;
  #packetsToLevel = 0;
  #samplesSinceLevel = 0;
  #wasLoud = false;
  /** The last packet that was played, and the timestamp that continues it. */
  #sequence = -1;
  #nextTimestamp = 0;
  #playedMs = Number.NEGATIVE_INFINITY;
  /** The packets after a missing one, by sequence number. */
  #held: Map<number, HeldPacket> | null = null;
  #heldSinceMs = 0;

  /** `sink` replaces the detector. */
  constructor(listener: AudioListener, codecName: string, sink?: SampleSink) {
    this.#listener = listener;
    this.#codec = markCodecOf(codecName);
    this.#ticksPerSample = this.#codec === 'opus' ? OPUS_TICKS_PER_SAMPLE : 1;
    const isDecoded = listener.decodes(this.#codec ?? codecName) && this.#codec !== undefined;
    this.#sink = sink ?? (isDecoded ? new MarkDetector((mark) => listener.onMark(mark)) : null);
    this.#record = this.#codec && listener.record?.(this.#codec);
  }

  /** Takes the payload in bytes[start, end). Returns how many of the following packets the caller may leave out. */
  packet(bytes: Uint8Array, start: number, end: number, sequence: number, timestamp: number, atMs: number): number {
    if (this.#record === undefined) return this.#listen(bytes, start, end, sequence, timestamp, atMs);
    this.#record(bytes.subarray(start, end), sequence, timestamp, atMs);
    // The listener sees the same packets as without a recording.
    if (this.#packetsToSkip-- === 0) this.#packetsToSkip = this.#listen(bytes, start, end, sequence, timestamp, atMs);
    return 0;
  }

  #listen(bytes: Uint8Array, start: number, end: number, sequence: number, timestamp: number, atMs: number): number {
    if (this.#sink === null) return this.#checkLevel(bytes, start, end, atMs);
    const step = this.#sequence < 0 ? 1 : this.#stepTo(sequence);
    if (step === 1 || step > HELD_PACKETS_MAX || step < -MISORDER_MAX) {
      if (step !== 1) this.#release(true);
      this.#sequence = sequence & 0xffff;
      this.#accept(bytes, start, end, timestamp, atMs);
    } else if (step > 1) {
      if (this.#held === null) this.#heldSinceMs = atMs;
      this.#held ??= new Map();
      this.#held.set(sequence & 0xffff, { payload: new Uint8Array(bytes.subarray(start, end)), timestamp, atMs });
    }
    if (this.#held !== null) this.#release(atMs - this.#heldSinceMs >= REORDER_MS);
    return 0;
  }

  /** The next packet has another SSRC, and thus unrelated numbers, although its audio may continue a mark. */
  restart(): void {
    this.#release(true);
    this.#sequence = -1;
    this.#record = this.#codec && this.#listener.record?.(this.#codec);
  }

  close(): void {
    this.#closeOpus();
    this.#sink = null;
  }

  #checkLevel(bytes: Uint8Array, start: number, end: number, atMs: number): number {
    if (this.#codec !== undefined && payloadLevel(this.#codec, bytes, start, end) === 'silent') return SILENCE_SKIP_PACKETS;
    this.#listener.onSound(atMs);
    return SOUND_SKIP_PACKETS;
  }

  #stepTo(sequence: number): number {
    return ((sequence - this.#sequence) << 16) >> 16;
  }

  /** Plays the held packets up to the next missing one, or all of them. */
  #release(skipsMissing: boolean): void {
    while (this.#held !== null) {
      const sequence = (this.#sequence + 1) & 0xffff;
      const packet = this.#held.get(sequence);
      if (packet === undefined && !skipsMissing) return;
      this.#sequence = sequence;
      if (packet === undefined) continue;
      this.#held.delete(sequence);
      const [oldest] = this.#held.values();
      if (oldest === undefined) this.#held = null;
      else this.#heldSinceMs = oldest.atMs;
      this.#accept(packet.payload, 0, packet.payload.length, packet.timestamp, packet.atMs);
    }
  }

  /** Takes the next packet in order. */
  #accept(bytes: Uint8Array, start: number, end: number, timestamp: number, atMs: number): void {
    if (this.#codec === 'opus' && !this.#prepareOpus(bytes, start, end)) return;
    const batch = this.#opus && this.#listener.decodeBatch;
    if (batch) batch.add(this.#play, bytes.subarray(start, end), timestamp, atMs);
    else this.#play(bytes, start, end, timestamp, atMs);
  }

  readonly #play: PacketPlayer = (bytes, start, end, timestamp, atMs) => {
    const count = this.#decode(bytes, start, end);
    if (count === 0) return;
    const pauseMs = atMs - this.#playedMs;
    if (pauseMs >= GAP_MS.min && pauseMs <= GAP_MS.max && this.#wasLoud && sampleLevel(samples, count) === 'loud')
      this.#listener.onGap?.(this.#playedMs, atMs);
    const gap = this.#advanceTimeline(timestamp, count, atMs);
    if (this.#packetsToLevel > 0) this.#packetsToLevel--;
    else if (sampleLevel(samples, count) !== 'silent') {
      this.#packetsToLevel = SOUND_SKIP_PACKETS;
      this.#listener.onSound(atMs);
    }
    this.#samplesSinceLevel += count;
    if (this.#samplesSinceLevel >= LEVEL_INTERVAL_SAMPLES) {
      this.#samplesSinceLevel = 0;
      this.#wasLoud = sampleLevel(samples, count) === 'loud';
      this.#listener.onLevel?.(soundLevelOf(samples, count), atMs);
    }
    if (gap > 0) this.#sink?.push(SILENCE, gap, atMs - gap / SAMPLES_PER_MS);
    this.#sink?.push(samples, count, atMs);
  };

  /** Places a packet of `count` samples, and returns how many are missing before it. */
  #advanceTimeline(timestamp: number, count: number, atMs: number): number {
    const gap = (((timestamp - this.#nextTimestamp) | 0) / this.#ticksPerSample) | 0;
    const pauseMs = atMs - this.#playedMs - count / SAMPLES_PER_MS;
    const isContinuous = Number.isFinite(pauseMs) && gap >= -OVERLAP_SAMPLES_MAX && gap < count / 2;
    this.#nextTimestamp = ((isContinuous ? this.#nextTimestamp : timestamp) + count * this.#ticksPerSample) | 0;
    this.#playedMs = atMs;
    if (isContinuous) return 0;
    if (Math.abs(gap) <= GAP_SAMPLES_MAX) return gap;
    // Bridges rebase timestamps when they switch sources, so the arrival decides after a jump.
    return pauseMs < REORDER_MS ? 0 : Math.min(GAP_SAMPLES_MAX, Math.round(pauseMs * SAMPLES_PER_MS));
  }

  /** Fills `samples` and returns their number. */
  #decode(bytes: Uint8Array, start: number, end: number): number {
    const codec = this.#codec as MarkCodec;
    if (codec === 'opus') return this.#opus?.decode(bytes, start, end, samples) ?? 0;
    const count = Math.min(end - start, samples.length);
    if (codec === 'G722') {
      this.#g722 ??= new G722LowBand();
      for (let index = 0; index < count; index++) samples[index] = this.#g722.decode(bytes[start + index] as number);
      return count;
    }
    const table = G711_SAMPLES[codec];
    for (let index = 0; index < count; index++) samples[index] = table[bytes[start + index] as number] as number;
    return count;
  }

  /** Returns whether the packet needs a decoder and has one. */
  #prepareOpus(bytes: Uint8Array, start: number, end: number): boolean {
    this.#silentPackets = payloadLevel('opus', bytes, start, end) === 'silent' ? this.#silentPackets + 1 : 0;
    if (this.#silentPackets > IDLE_PACKETS || this.#sink === null) {
      this.#closeOpus();
      return false;
    }
    this.#opus ??= this.#sink.opus ?? openOpusDecoder();
    if (this.#opus === null) {
      this.close();
      this.#listener.onUndecodable?.();
    }
    return Boolean(this.#opus);
  }

  #closeOpus(): void {
    if (this.#opus) this.#listener.decodeBatch?.flush();
    this.#opus?.close();
    this.#opus = undefined;
  }
}
