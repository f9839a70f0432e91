// Tells sound from silence in a single payload, without a decoder's state. Between the two lies `faint`, which a speaker
// does not count as sound and a listener does not count as silence, so that doubt never accuses the target.

import { G711_SAMPLES } from '../codec/g711.ts';
import { G722LowBand } from '../codec/g722.ts';
import type { MarkCodec } from './format.ts';

export type AudioLevel = 'silent' | 'faint' | 'loud';

/** Mean deviations of 16-bit samples: about -56 dBov, which exceeds a send stamp in silence, and -38 dBov, which opens noise gates. */
const LINEAR_LIMITS = { silent: 48, loud: 400 };
/** Enough samples for a level. The stride is prime, so that it does not follow the zero crossings of a tone. */
const STRIDE = 7;
const probes = new Int16Array(256);

const levelBy = (mean: number, { silent, loud } = LINEAR_LIMITS): AudioLevel => (mean < silent ? 'silent' : mean < loud ? 'faint' : 'loud');

/** Returns the level of the payload in bytes[start, end). */
export function payloadLevel(codec: MarkCodec, bytes: Uint8Array, start: number, end: number): AudioLevel {
  if (end <= start) return 'silent';
  if (codec === 'opus') return opusLevel(bytes, start, end);
  if (codec === 'G722') return g722Level(bytes, start, end);
  const samples = G711_SAMPLES[codec];
  const count = Math.min(probes.length, Math.ceil((end - start) / STRIDE));
  for (let index = 0; index < count; index++) probes[index] = samples[bytes[start + index * STRIDE] as number] as number;
  return sampleLevel(probes, count, 1);
}

/** Returns the level of decoded samples on the 16-bit scale. A constant offset is inaudible, such as G.711 bytes of zero. */
export function sampleLevel(samples: Int16Array, count: number, stride = STRIDE): AudioLevel {
  const probeCount = Math.max(1, Math.ceil(count / stride));
  let sum = 0;
  for (let at = 0; at < count; at += stride) sum += samples[at] as number;
  const offset = (sum / probeCount) | 0;
  let deviation = 0;
  for (let at = 0; at < count; at += stride) deviation += Math.abs((samples[at] as number) - offset);
  return levelBy(deviation / probeCount);
}

/** Codecs and resampling leave a ripple on a clipped wave, so this is 4 dB below full scale. */
const CLIPPED_MIN = 20_000;

/** Returns how many of the samples are near full scale, or 0 if a few probes find none. */
export function clippedSamples(samples: Int16Array, start: number, count: number): number {
  const probe = Math.max(Math.abs(samples[start] as number), Math.abs(samples[start + 4] as number));
  if (probe < CLIPPED_MIN) return 0;
  let clipped = 0;
  for (let at = start; at < start + count; at++) if (Math.abs(samples[at] as number) >= CLIPPED_MIN) clipped++;
  return clipped;
}

/** In samples at 8 kHz. */
const DEFAULT_TONE_PERIOD = 20;

/** Returns about the amplitude of what the samples hold besides the default tone, which cancels from one period to the next. */
export function amplitudeBesideTone(samples: Int16Array, start: number, count: number): number {
  let sum = 0;
  let probeCount = 0;
  for (let at = start + DEFAULT_TONE_PERIOD; at < start + count; at += STRIDE, probeCount++)
    sum += Math.abs((samples[at] as number) - (samples[at - DEFAULT_TONE_PERIOD] as number));
  return sum / probeCount;
}

/** The RMS levels of a stretch of audio: at the frequency of the default tone, and at all others. */
export interface SoundLevel {
  readonly toneRms: number;
  readonly otherRms: number;
}

const TONE_WAVES = [Math.cos, Math.sin].map((wave) =>
  Float64Array.from({ length: DEFAULT_TONE_PERIOD }, (_, at) => wave((2 * Math.PI * at) / DEFAULT_TONE_PERIOD)),
) as [Float64Array, Float64Array];

/** `count` must cover at least one period of the default tone. A constant offset is inaudible, and is left out. */
export function soundLevelOf(samples: Int16Array, count: number): SoundLevel {
  const [cosine, sine] = TONE_WAVES;
  const length = count - (count % DEFAULT_TONE_PERIOD);
  let [sum, squares, real, imaginary] = [0, 0, 0, 0];
  for (let phase = 0; phase < DEFAULT_TONE_PERIOD; phase++) {
    let folded = 0;
    for (let at = phase; at < length; at += DEFAULT_TONE_PERIOD) {
      const sample = samples[at] as number;
      folded += sample;
      squares += sample * sample;
    }
    sum += folded;
    real += folded * (cosine[phase] as number);
    imaginary += folded * (sine[phase] as number);
  }
  const tonePower = (2 * (real * real + imaginary * imaginary)) / length ** 2;
  const otherPower = squares / length - (sum / length) ** 2 - tonePower;
  return { toneRms: Math.sqrt(tonePower), otherRms: Math.sqrt(Math.max(0, otherPower)) };
}

/** A new decoder begins with its smallest step and no prediction, so its output is far below the true level. */
const G722_LIMITS = { silent: 12, loud: 32 };

function g722Level(bytes: Uint8Array, start: number, end: number): AudioLevel {
  const decoder = new G722LowBand();
  let sum = 0;
  for (let at = start; at < end; at++) sum += Math.abs(decoder.decode(bytes[at] as number));
  return levelBy(sum / (end - start), G722_LIMITS);
}

const FIRST_HYBRID_CONFIGURATION = 12;
const FIRST_CELT_CONFIGURATION = 16;
const OPUS_IS_STEREO = 4;
/** An inactive stereo SILK frame of at most this size has no room for a signal. */
const STEREO_SILENCE_BYTES_MAX = 24;
/** The probabilities of the first inactive frame type and of the lowest gains (RFC 6716, tables 9 and 11). */
const LOW_OFFSET_SHARE = 26 / 256;
const LOWEST_GAIN_SHARE = 32 / 256;

/** Judges a packet by its first frame (RFC 6716, 3.2). */
function opusLevel(bytes: Uint8Array, start: number, packetEnd: number): AudioLevel {
  let at = start;
  let end = packetEnd;
  const toc = bytes[at++] as number;
  const code = toc & 3;
  const countByte = code === 3 ? (bytes[at++] ?? 0) : code === 2 ? 0x82 : code + 1;
  for (let hasPadding = (countByte & 0x40) !== 0; hasPadding && at < end; at++) {
    hasPadding = bytes[at] === 255;
    end -= Math.min(bytes[at] as number, 254);
  }
  const count = Math.max(1, countByte & 0x3f);
  if ((countByte & 0x80) !== 0) for (let index = 1; index < count && at < end; index++) at += (bytes[at] as number) < 252 ? 1 : 2;
  const frameBytes = (end - at) / count;
  if (frameBytes <= 2) return 'silent';
  const head = ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
  // A CELT frame begins with its silence flag, whose probability is 2^-15 (4.3).
  if (toc >> 3 >= FIRST_CELT_CONFIGURATION) return head >= 0xfffe ? 'silent' : 'loud';
  return silkLevel(toc, head, frameBytes);
}

/** A steady tone also loses its voice activity flags (4.2.3), so silence needs the lowest gain too. */
function silkLevel(toc: number, head: number, frameBytes: number): AudioLevel {
  const configuration = toc >> 3;
  const flagCount = configuration >= FIRST_HYBRID_CONFIGURATION ? 1 : Math.max(1, configuration & 3);
  if (head >> (16 - flagCount) !== 0) return 'loud';
  if ((toc & OPUS_IS_STEREO) !== 0) return frameBytes <= STEREO_SILENCE_BYTES_MAX * flagCount ? 'silent' : 'faint';
  // The position in the range coder's interval after the flags. It exceeds 1 if redundant frames come first.
  const position = head / 2 ** (15 - flagCount);
  const gainPosition = position < LOW_OFFSET_SHARE ? position / LOW_OFFSET_SHARE : (position - LOW_OFFSET_SHARE) / (1 - LOW_OFFSET_SHARE);
  return gainPosition < LOWEST_GAIN_SHARE ? 'silent' : 'faint';
}
