// Reads a WAV file as 8 kHz mono samples for telephone audio. It accepts PCM, floats or G.711, mono or stereo, at 8 kHz
// or more; stereo is averaged, and higher rates are resampled through a windowed-sinc low-pass filter at 3.6 kHz. A
// recorder that was killed leaves a size of 0 or 4 GiB in the header, in which case all available bytes are used.

import { decodeG711, encodeG711 } from './g711.ts';

export type WavFailureKind = 'not-wav' | 'truncated' | 'encoding' | 'channels' | 'rate' | 'empty' | 'too-long';

export type WavResult =
  | { readonly ok: true; readonly samples: Int16Array }
  | { readonly ok: false; readonly failure: { readonly kind: WavFailureKind; readonly detail: string } };

/** Sampling rate of the result. */
export const SPEECH_RATE_HZ = 8000;
/** Limited because a media script keeps every packet in memory: 90,000 packets of 20 ms. */
const SECONDS_MAX = 1800;
const RATE_HZ_MAX = 192_000;

const FORMAT_PCM = 1;
const FORMAT_FLOAT = 3;
const FORMAT_PCMA = 6;
const FORMAT_PCMU = 7;
/** The actual format is the first word of the subformat's GUID. */
const FORMAT_EXTENSIBLE = 0xfffe;

interface Format {
  readonly code: number;
  readonly channels: number;
  readonly rateHz: number;
  readonly bits: number;
}

const fail = (kind: WavFailureKind, detail: string): WavResult => ({ ok: false, failure: { kind, detail } });

const tagAt = (bytes: Uint8Array, at: number): string => String.fromCharCode(...bytes.subarray(at, at + 4));

/** Reads a WAV file as 8 kHz mono. Never throws. */
export function readWav(bytes: Uint8Array): WavResult {
  if (bytes.length < 12 || tagAt(bytes, 0) !== 'RIFF' || tagAt(bytes, 8) !== 'WAVE')
    return fail('not-wav', 'does not begin with RIFF and WAVE');
  const { format, data } = findChunks(bytes);
  if (format === null) return fail('truncated', 'no fmt chunk before the end');
  if (data === null) return fail('truncated', 'no data chunk before the end');
  const { code, channels, rateHz, bits } = format;
  if (channels !== 1 && channels !== 2) return fail('channels', `${channels} channels; only mono and stereo are supported`);
  if (rateHz < SPEECH_RATE_HZ || rateHz > RATE_HZ_MAX)
    return fail('rate', `${rateHz} Hz; only ${SPEECH_RATE_HZ} to ${RATE_HZ_MAX} Hz are supported`);
  const decode = decoderOf(code, bits);
  if (decode === null) return fail('encoding', `format ${code} with ${bits} bits; only PCM, floats, mu-law and A-law are supported`);
  const seconds = data.length / ((bits / 8) * channels * rateHz);
  if (seconds > SECONDS_MAX) return fail('too-long', `${Math.round(seconds)} s; at most ${SECONDS_MAX} s are supported`);
  const samples = decode(data);
  const mono = channels === 1 ? samples : downmixToMono(samples);
  if (mono.length === 0) return fail('empty', 'no samples');
  return { ok: true, samples: rateHz === SPEECH_RATE_HZ ? mono : resample(mono, rateHz) };
}

function downmixToMono(stereo: Int16Array): Int16Array {
  const mono = new Int16Array(stereo.length >> 1);
  for (let n = 0; n < mono.length; n++) mono[n] = ((stereo[2 * n] as number) + (stereo[2 * n + 1] as number)) >> 1;
  return mono;
}

function findChunks(bytes: Uint8Array): { format: Format | null; data: Uint8Array | null } {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let format: Format | null = null;
  for (let at = 12; at + 8 <= bytes.length;) {
    const tag = tagAt(bytes, at);
    const size = view.getUint32(at + 4, true);
    const start = at + 8;
    if (tag === 'fmt ' && size >= 16 && start + 16 <= bytes.length) {
      const code = view.getUint16(start, true);
      const isExtensible = code === FORMAT_EXTENSIBLE && size >= 26 && start + 26 <= bytes.length;
      format = {
        code: isExtensible ? view.getUint16(start + 24, true) : code,
        channels: view.getUint16(start + 2, true),
        rateHz: view.getUint32(start + 4, true),
        bits: view.getUint16(start + 14, true),
      };
    }
    if (tag === 'data') return { format, data: bytes.subarray(start, size === 0 ? bytes.length : start + size) };
    // Chunks are padded to even lengths.
    at = start + size + (size & 1);
  }
  return { format, data: null };
}

type SampleReader = (view: DataView, at: number) => number;

/** Readers that convert one PCM or float sample to 16 bits, keyed by format and bit depth. */
const READERS: Readonly<Record<string, SampleReader>> = {
  [`${FORMAT_PCM} 8`]: (view, at) => (view.getUint8(at) - 128) << 8,
  [`${FORMAT_PCM} 16`]: (view, at) => view.getInt16(at, true),
  [`${FORMAT_PCM} 24`]: (view, at) => view.getInt16(at + 1, true),
  [`${FORMAT_PCM} 32`]: (view, at) => view.getInt16(at + 2, true),
  [`${FORMAT_FLOAT} 32`]: (view, at) => fromFloat(view.getFloat32(at, true)),
  [`${FORMAT_FLOAT} 64`]: (view, at) => fromFloat(view.getFloat64(at, true)),
};

const fromFloat = (value: number): number => Math.max(-32_768, Math.min(32_767, Math.round(value * 32_767)));

/** Returns null for an unsupported format. A partial sample at the end is dropped. */
function decoderOf(code: number, bits: number): ((data: Uint8Array) => Int16Array) | null {
  if (code === FORMAT_PCMU && bits === 8) return (data) => decodeG711('PCMU', data);
  if (code === FORMAT_PCMA && bits === 8) return (data) => decodeG711('PCMA', data);
  const read = READERS[`${code} ${bits}`];
  if (read === undefined) return null;
  const sampleBytes = bits / 8;
  return (data) => {
    const view = new DataView(data.buffer, data.byteOffset, data.length);
    return Int16Array.from({ length: Math.floor(data.length / sampleBytes) }, (_, n) => read(view, n * sampleBytes));
  };
}

/** Below the Nyquist frequency of 4 kHz, with room for the filter's transition band. */
const CUTOFF_HZ = 3600;
/** Half-length of the filter, in output samples. */
const FILTER_SAMPLES = 16;

/**
 * Polyphase resampling with a Hann-windowed sinc. The phases repeat after at most 8,000 output samples (1 for 16 kHz,
 * 80 for 44.1 kHz), so each phase's filter is computed once.
 */
function resample(source: Int16Array, rateHz: number): Int16Array {
  const halfWidth = Math.ceil((FILTER_SAMPLES * rateHz) / SPEECH_RATE_HZ);
  const filters = new Map<number, Float64Array>();
  const result = new Int16Array(Math.floor((source.length * SPEECH_RATE_HZ) / rateHz));
  for (let n = 0; n < result.length; n++) {
    const phase = (n * rateHz) % SPEECH_RATE_HZ;
    const filter = filters.getOrInsertComputed(phase, () => lowPass(halfWidth, phase / SPEECH_RATE_HZ, rateHz));
    const first = (n * rateHz - phase) / SPEECH_RATE_HZ - halfWidth;
    let sum = 0;
    for (let tap = Math.max(0, -first); tap < filter.length && first + tap < source.length; tap++) {
      sum += (source[first + tap] as number) * (filter[tap] as number);
    }
    result[n] = Math.max(-32_768, Math.min(32_767, Math.round(sum)));
  }
  return result;
}

/** Returns the weights of the source samples within `halfWidth` of a point that lies `offset` samples after the middle one. */
function lowPass(halfWidth: number, offset: number, rateHz: number): Float64Array {
  const bandwidth = (2 * CUTOFF_HZ) / rateHz;
  return Float64Array.from({ length: 2 * halfWidth + 1 }, (_, tap) => {
    const distance = tap - halfWidth - offset;
    if (Math.abs(distance) >= halfWidth) return 0;
    const x = Math.PI * bandwidth * distance;
    return bandwidth * (x === 0 ? 1 : Math.sin(x) / x) * (0.5 + 0.5 * Math.cos((Math.PI * distance) / halfWidth));
  });
}

/** Writes 8 kHz mono as mu-law, which browsers play, and which takes half the space of 16-bit samples. */
export function writeMulawWav(samples: Int16Array): Buffer {
  // A chunk has an even length.
  const data = encodeG711('PCMU', samples.subarray(0, samples.length & ~1));
  const header = Buffer.alloc(46);
  header.write('RIFF');
  header.writeUInt32LE(header.length - 8 + data.length, 4);
  header.write('WAVEfmt ', 8);
  header.writeUInt32LE(18, 16);
  const format = { channels: 1, blockBytes: 1, sampleBits: 8 };
  header.writeUInt16LE(FORMAT_PCMU, 20);
  header.writeUInt16LE(format.channels, 22);
  header.writeUInt32LE(SPEECH_RATE_HZ, 24);
  header.writeUInt32LE(SPEECH_RATE_HZ * format.blockBytes, 28);
  header.writeUInt16LE(format.blockBytes, 32);
  header.writeUInt16LE(format.sampleBits, 34);
  header.write('data', 38);
  header.writeUInt32LE(data.length, 42);
  return Buffer.concat([header, data]);
}
