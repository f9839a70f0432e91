// Audio for the tests of speaker marks: marks and speech at 8 kHz, a mixer, and a listener that records what it hears.

import { readFileSync } from 'node:fs';
import { createDecoder } from 'libopus-wasm';
import { BufferSource, EncodedPacketSink, Input, OGG } from 'mediabunny';
import { decodeG711 } from '../../../node/protocols/media/codec/g711.ts';
import { MarkDetector } from '../../../node/protocols/media/marks/detector.ts';
import { type HeardMark, MARK_MS, type Mark, type MarkCodec, SAMPLES_PER_MS } from '../../../node/protocols/media/marks/format.ts';
import { MarkPayloads } from '../../../node/protocols/media/marks/payloads.ts';

export function markPackets(mark: Mark, codec: MarkCodec): Uint8Array[] {
  const payloads = new MarkPayloads(mark, codec, 0);
  return Array.from({ length: MARK_MS / 20 }, () => payloads.next(20, 0).slice());
}

export function markSamples(mark: Mark): Int16Array {
  const payloads = new MarkPayloads(mark, 'PCMU', 0);
  const bytes = new Uint8Array(MARK_MS * SAMPLES_PER_MS);
  for (let atMs = 0; atMs < MARK_MS; atMs += 20) bytes.set(payloads.next(20, 0), atMs * SAMPLES_PER_MS);
  return decodeG711('PCMU', bytes);
}

export const samplesOf = (bytes: Uint8Array): Int16Array => new Int16Array(new Uint8Array(bytes).buffer);

export const concatSamples = (parts: readonly Int16Array[]): Int16Array =>
  samplesOf(Buffer.concat(parts.map(({ buffer }) => new Uint8Array(buffer))));

export const framesOf = (samples: Int16Array): Int16Array[] =>
  Array.from({ length: samples.length / 160 }, (_, index) => samples.slice(160 * index, 160 * (index + 1)));

export async function speechPackets(file = 'speech.ogg'): Promise<Uint8Array[]> {
  const source = new BufferSource(readFileSync(new URL(`../../../node/app/media/clips/${file}`, import.meta.url)));
  const track = await new Input({ source, formats: [OGG] }).getPrimaryAudioTrack();
  const packets: Uint8Array[] = [];
  for await (const { data } of new EncodedPacketSink(track!).packets()) packets.push(data);
  return packets;
}

export async function builtinSpeech(file?: string): Promise<Int16Array> {
  const decoder = await createDecoder({ sampleRate: 8000, channels: 1 });
  return concatSamples((await speechPackets(file)).map((packet) => decoder.decode(packet)));
}

/** Adds the sources, each from its own sample position on, and clips the sum. */
export function mix(length: number, sources: readonly (readonly [Int16Array, number])[], gain = 1): Int16Array {
  const sum = new Float32Array(length);
  for (const [samples, start] of sources)
    for (let at = Math.max(0, start); at < Math.min(length, start + samples.length); at++) sum[at]! += samples[at - start]!;
  for (let at = 0; at < length; at++) sum[at] = Math.max(-32_767, Math.min(32_767, gain * sum[at]!));
  return new Int16Array(sum);
}

export function detectMarks(samples: Int16Array): HeardMark[] {
  const marks: HeardMark[] = [];
  new MarkDetector((mark) => marks.push(mark)).push(samples, samples.length, 0);
  return marks;
}

export function recordingListener(isDecoding = true) {
  const marks: HeardMark[] = [];
  const soundsMs: number[] = [];
  return {
    marks,
    soundsMs,
    decodes: () => isDecoding,
    onSound: (atMs: number) => soundsMs.push(atMs),
    onMark: (mark: HeardMark) => marks.push(mark),
  };
}
