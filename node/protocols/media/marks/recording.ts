// Decides whether a member of a verified meeting can play its recording while others talk. Five recordings at the usual level
// of test speech leave room for a speaker mark in a 16-bit mix. G.711 is turned down to that level, which other codecs cannot
// be without an encoder.

import { decodeG711, encodeG711, G711_SAMPLES, type G711Law } from '../codec/g711.ts';
import { G722LowBand } from '../codec/g722.ts';
import { MARK_AMPLITUDE, type MarkCodec, SAMPLES_PER_MS, TONE_COUNT } from './format.ts';
import { openOpusDecoder } from './opus-decoders.ts';
import { BLOCK_SAMPLES, measureTones } from './tone-bank.ts';

/** What a member sends between its marks: generated audio, a recording that fits into the mix, or one that does not. */
export type VoiceContent = 'tone' | 'quiet' | 'loud';

/** The RMS level of test speech, -26 dBov (ITU-T P.830). */
const SPEECH_LEVEL = 1_640;
/** Meters differ by about 1 dB in what they count as a pause. */
const LEVEL_MAX = 1.12 * SPEECH_LEVEL;
/** A block below -50 dBov is a pause. */
const PAUSE_LEVEL = 100;
/** The tones of five members can add up, and half of a mark's amplitude already hides it. */
const MASKING_AMPLITUDE = MARK_AMPLITUDE / 10;
/** Ten seconds in 20 ms packets. The measurement can run in a worker that is already sending. */
const PACKETS_MAX = 500;
const OPUS_SAMPLES_MAX = 120 * SAMPLES_PER_MS;

function decodeOpus(payloads: readonly Uint8Array[]): Int16Array | undefined {
  const decoder = openOpusDecoder();
  if (!decoder) return undefined;
  const samples = new Int16Array(payloads.length * OPUS_SAMPLES_MAX);
  let count = 0;
  for (const payload of payloads) count += decoder.decode(payload, 0, payload.length, samples.subarray(count));
  decoder.close();
  return samples.subarray(0, count);
}

function decode(codec: MarkCodec, payloads: readonly Uint8Array[]): Int16Array | undefined {
  if (codec === 'opus') return decodeOpus(payloads);
  const bytes = Buffer.concat(payloads);
  if (codec !== 'G722') return decodeG711(codec, bytes);
  const decoder = new G722LowBand();
  return Int16Array.from(bytes, (byte) => decoder.decode(byte));
}

/** Returns the RMS level without the pauses. */
function activeLevelOf(samples: Int16Array): number {
  let activePower = 0;
  let activeBlocks = 0;
  for (let start = 0; start + BLOCK_SAMPLES <= samples.length; start += BLOCK_SAMPLES) {
    let power = 0;
    for (let at = start; at < start + BLOCK_SAMPLES; at++) power += (samples[at] as number) ** 2 / BLOCK_SAMPLES;
    if (power < PAUSE_LEVEL ** 2) continue;
    activePower += power;
    activeBlocks++;
  }
  return Math.sqrt(activePower / Math.max(1, activeBlocks));
}

/** Finds a lasting tone on a frequency of the marks, such as the usual test tone of 1 kHz. Speech touches them only briefly. */
function masksMarks(samples: Int16Array): boolean {
  const blockCount = Math.floor(samples.length / BLOCK_SAMPLES);
  const amplitudes = new Uint16Array(TONE_COUNT);
  const loudBlocks = new Uint16Array(TONE_COUNT);
  for (let block = 0; block < blockCount; block++) {
    measureTones(samples, block * BLOCK_SAMPLES, amplitudes, 0);
    for (let tone = 0; tone < TONE_COUNT; tone++) if ((amplitudes[tone] as number) >= MASKING_AMPLITUDE) loudBlocks[tone]!++;
  }
  return loudBlocks.some((count) => count > blockCount / 2);
}

function attenuate(law: G711Law, payloads: readonly Uint8Array[], gain: number): Uint8Array[] {
  const quietSamples = G711_SAMPLES[law].map((sample) => sample * gain);
  const quietCodes = encodeG711(law, quietSamples);
  const bytes = Buffer.concat(payloads);
  for (let at = 0; at < bytes.length; at++) bytes[at] = quietCodes[bytes[at] as number] as number;
  let end = 0;
  return payloads.map(({ length }) => {
    end += length;
    return bytes.subarray(end - length, end);
  });
}

/** Returns the payloads of a quiet recording, null for a loud one, and undefined while no decoder is available. */
export function quietPayloadsOf(codec: MarkCodec, payloads: readonly Uint8Array[]): readonly Uint8Array[] | null | undefined {
  const samples = decode(codec, payloads.slice(0, PACKETS_MAX));
  if (samples === undefined) return undefined;
  if (masksMarks(samples)) return null;
  const level = activeLevelOf(samples);
  if (level <= LEVEL_MAX) return payloads;
  return codec === 'PCMU' || codec === 'PCMA' ? attenuate(codec, payloads, SPEECH_LEVEL / level) : null;
}
