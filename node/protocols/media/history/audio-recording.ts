// Keeps the last seconds of the audio packets that a session received, on all its streams. They are decoded and mixed only
// for an example. Nothing conceals a lost or late packet, so it is audible as a gap.

import { OPUS_SILENCE } from '../codec/opus.ts';
import { writeMulawWav } from '../codec/wav.ts';
import { QUALITY_INTERVAL_MS } from '../emodel.ts';
import { type AudioListener, AudioTap, type PacketRecorder } from '../marks/audio-tap.ts';
import { type MarkCodec, SAMPLES_PER_MS } from '../marks/format.ts';
import { type OpusStreamDecoder, openOpusDecoder } from '../marks/opus-decoders.ts';

const CLIP_MS = QUALITY_INTERVAL_MS;
/** A clip of audio that has stopped ends with at most this much of the silence. */
const SILENCE_MS_MAX = 2_000;
/** Like a playout buffer, a clip hides differences in arrival up to this. */
const JITTER_MS_MAX = 120;
const CHUNK_BYTES = 4_096;
/** Enough for a whole clip of about 20 streams that all talk. With more, the clip is shorter. */
const CHUNKS_MAX = 128;
/** The offsets in the record of one packet. */
const FIELD = { atMs: 0, stream: 8, timestamp: 12, sequence: 16, length: 18, codec: 20, payload: 21 };
const CODECS: readonly MarkCodec[] = ['PCMU', 'PCMA', 'G722', 'opus'];
/** After this many silent packets, the decoder retains nothing audible of the previous stream. */
const OPUS_RESET_PACKETS = 5;

/** Packets are copied into chunks, because an object for each would burden the garbage collector. */
interface Chunk {
  readonly bytes: Buffer;
  usedBytes: number;
  lastMs: number;
}

export interface AudioClip {
  readonly startMs: number;
  readonly endMs: number;
  readonly chunks: readonly Chunk[];
}

const NO_LISTENER: AudioListener = { decodes: () => false, onSound() {}, onMark() {} };

/** All clips share one decoder, so that they never use up those that verify meetings. */
let opusDecoder: OpusStreamDecoder | null | undefined;

export class AudioRecording {
  hasSound = false;
  /** A received codec that cannot be recorded. */
  unsupportedCodec: string | undefined;
  readonly #chunks: Chunk[] = [];
  #streamCount = 0;

  /** Returns a listener that records, and otherwise behaves like the given one. */
  wrap(listener: AudioListener = NO_LISTENER): AudioListener {
    return {
      ...(listener.decodeBatch && { decodeBatch: listener.decodeBatch }),
      decodes: (codec) => {
        if (!CODECS.includes(codec as MarkCodec)) this.unsupportedCodec = codec;
        return listener.decodes(codec);
      },
      onSound: (atMs) => {
        this.hasSound = true;
        listener.onSound(atMs);
      },
      onMark: (mark) => listener.onMark(mark),
      onLevel: (level, atMs) => listener.onLevel?.(level, atMs),
      onGap: (fromMs, toMs) => listener.onGap?.(fromMs, toMs),
      onUndecodable: () => listener.onUndecodable?.(),
      record: (codec) => this.#record(codec),
    };
  }

  /** Returns the audio up to `nowMs`, which later packets do not displace, or null if none has arrived. */
  clip(nowMs: number): AudioClip | null {
    const [first, last] = [this.#chunks[0], this.#chunks.at(-1)];
    if (first === undefined || last === undefined) return null;
    const endMs = Math.min(nowMs, last.lastMs + SILENCE_MS_MAX);
    const startMs = Math.max(endMs - CLIP_MS, first.bytes.readDoubleLE(FIELD.atMs));
    return endMs > startMs ? { startMs, endMs, chunks: [...this.#chunks] } : null;
  }

  #record(codec: MarkCodec): PacketRecorder {
    const stream = this.#streamCount++;
    return (payload, sequence, timestamp, atMs) => {
      const recordBytes = FIELD.payload + payload.length;
      if (recordBytes > CHUNK_BYTES) return;
      const chunk = this.#chunkWithRoom(recordBytes, atMs);
      const { bytes, usedBytes: at } = chunk;
      bytes.writeDoubleLE(atMs, at + FIELD.atMs);
      bytes.writeUInt32LE(stream, at + FIELD.stream);
      bytes.writeInt32LE(timestamp | 0, at + FIELD.timestamp);
      bytes.writeUInt16LE(sequence & 0xffff, at + FIELD.sequence);
      bytes.writeUInt16LE(payload.length, at + FIELD.length);
      bytes[at + FIELD.codec] = CODECS.indexOf(codec);
      bytes.set(payload, at + FIELD.payload);
      chunk.usedBytes += recordBytes;
      chunk.lastMs = atMs;
    };
  }

  #chunkWithRoom(recordBytes: number, nowMs: number): Chunk {
    const chunks = this.#chunks;
    const last = chunks.at(-1);
    if (last !== undefined && last.usedBytes + recordBytes <= CHUNK_BYTES) return last;
    // One chunk from before the clip remains, so that a clip can begin within a gap.
    while (chunks.length >= CHUNKS_MAX || (chunks[1]?.lastMs ?? nowMs) < nowMs - CLIP_MS) chunks.shift();
    const chunk = { bytes: Buffer.alloc(CHUNK_BYTES), usedBytes: 0, lastMs: nowMs };
    chunks.push(chunk);
    return chunk;
  }
}

/** Returns a WAV file, or null if a decoder is unavailable. */
export function renderClip({ startMs, endMs, chunks }: AudioClip): Buffer | null {
  const mix = new Int16Array(Math.round((endMs - startMs) * SAMPLES_PER_MS));
  const streams = Map.groupBy(recordsOf(chunks), (record) => record.readUInt32LE(FIELD.stream));
  for (const records of streams.values()) {
    const codec = CODECS[records[0]?.[FIELD.codec] as number] as MarkCodec;
    const opus = codec === 'opus' ? resetOpusDecoder() : undefined;
    if (opus === null) return null;
    const tap = new AudioTap(NO_LISTENER, codec, { opus, push: mixInto(mix, startMs) });
    for (const record of records) {
      const [sequence, timestamp] = [record.readUInt16LE(FIELD.sequence), record.readInt32LE(FIELD.timestamp)];
      tap.packet(record, FIELD.payload, record.length, sequence, timestamp, record.readDoubleLE(FIELD.atMs));
    }
    // This plays the packets that still wait for a lost one.
    tap.restart();
  }
  return writeMulawWav(mix);
}

function* recordsOf(chunks: readonly Chunk[]): Generator<Buffer> {
  for (const { bytes, usedBytes } of chunks)
    for (let start = 0; start < usedBytes;) {
      const end = start + FIELD.payload + bytes.readUInt16LE(start + FIELD.length);
      yield bytes.subarray(start, end);
      start = end;
    }
}

function resetOpusDecoder(): Pick<OpusStreamDecoder, 'decode' | 'close'> | null {
  opusDecoder ??= openOpusDecoder();
  if (!opusDecoder) return null;
  const discarded = new Int16Array(20 * SAMPLES_PER_MS);
  for (let count = 0; count < OPUS_RESET_PACKETS; count++) opusDecoder.decode(OPUS_SILENCE, 0, OPUS_SILENCE.length, discarded);
  return { decode: opusDecoder.decode.bind(opusDecoder), close() {} };
}

/** Returns the function that adds the consecutive samples of one stream to the mix. */
function mixInto(mix: Int16Array, startMs: number): (samples: Int16Array, count: number, atMs: number) => void {
  let position = Number.NEGATIVE_INFINITY;
  return (samples, count, atMs) => {
    const arrival = Math.round((atMs - startMs) * SAMPLES_PER_MS);
    if (arrival - position > JITTER_MS_MAX * SAMPLES_PER_MS) position = arrival;
    for (let index = Math.max(0, -position); index < count && position + index < mix.length; index++) {
      const sum = (mix[position + index] as number) + (samples[index] as number);
      mix[position + index] = Math.max(-0x8000, Math.min(0x7fff, sum));
    }
    position += count;
  };
}
