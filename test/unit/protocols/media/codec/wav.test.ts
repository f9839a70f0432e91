// Tests the WAV reader: supported encodings, rejected files, and a resampler that preserves in-band tones and removes
// those above the telephone band.

import { describe, expect, it } from 'vitest';
import { decodeG711, encodeG711 } from '../../../../../node/protocols/media/codec/g711.ts';
import { readWav } from '../../../../../node/protocols/media/codec/wav.ts';
import { chunk, pcm16, wav } from '../../../../support/media/wav-files.ts';

function samplesOf(bytes: Uint8Array): number[] {
  const result = readWav(bytes);
  if (!result.ok) throw new Error(result.failure.detail);
  return [...result.samples];
}

const failureOf = (bytes: Uint8Array): string => {
  const result = readWav(bytes);
  return result.ok ? 'read' : result.failure.kind;
};

describe('encodings', () => {
  const codes = Uint8Array.of(0x00, 0x7e, 0x80, 0xd5);
  it.each([
    ['PCM 16', wav(), [1, -2, 300]],
    ['PCM 8', wav({ bits: 8, data: Uint8Array.of(128, 0, 255) }), [0, -32_768, 32_512]],
    ['PCM 24', wav({ bits: 24, data: Uint8Array.of(0, 1, 0, 9, 255, 255) }), [1, -1]],
    ['PCM 32', wav({ bits: 32, data: Uint8Array.of(0, 0, 1, 0, 0, 0, 255, 255) }), [1, -1]],
    ['floats', wav({ code: 3, bits: 32, data: new Uint8Array(Float32Array.of(0.5, -1, 2).buffer) }), [16_384, -32_767, 32_767]],
    ['mu-law', wav({ code: 7, bits: 8, data: codes }), [...decodeG711('PCMU', codes)]],
    ['A-law', wav({ code: 6, bits: 8, data: codes }), [...decodeG711('PCMA', codes)]],
    ['stereo', wav({ channels: 2, data: pcm16([100, 200, -5, -6, 9]) }), [150, -6]],
    ['extensible', wav({ code: 0xfffe }), [1, -2, 300]],
    ['preceding chunks of odd length', wav({ before: chunk('LIST', Uint8Array.of(1, 2, 3)) }), [1, -2, 300]],
    ['half a sample at the end', wav({ data: Uint8Array.of(1, 0, 2) }), [1]],
    ['a size of 0 in the header', wav({ dataSize: 0 }), [1, -2, 300]],
    ['a size of 4 GiB in the header', wav({ dataSize: 0xffff_ffff }), [1, -2, 300]],
  ])('%s', (_, bytes, expected) => {
    expect(samplesOf(bytes)).toEqual(expected);
  });
});

describe('refused', () => {
  it.each([
    ['not-wav', new Uint8Array(0)],
    ['not-wav', Buffer.from('RIFF....AVI LIST')],
    ['truncated', wav().subarray(0, 30)],
    ['truncated', wav().subarray(0, 36)],
    ['encoding', wav({ code: 2, bits: 4 })],
    ['encoding', wav({ bits: 12 })],
    ['channels', wav({ channels: 6 })],
    ['channels', wav({ channels: 0 })],
    ['rate', wav({ rateHz: 6000 })],
    ['rate', wav({ rateHz: 4_000_000 })],
    ['empty', wav({ data: new Uint8Array(0) })],
    ['too-long', wav({ bits: 8, data: new Uint8Array(8000 * 1801) })],
  ])('%s', (kind, bytes) => {
    expect(failureOf(bytes)).toBe(kind);
  });
});

describe('resampling', () => {
  const toneAt = (hz: number, rateHz: number): Uint8Array =>
    wav({ rateHz, data: pcm16(Array.from({ length: rateHz }, (_, n) => 10_000 * Math.sin((2 * Math.PI * hz * n) / rateHz))) });

  /** RMS of the middle section, away from the filter's edge effects. */
  const rms = (samples: readonly number[]): number => {
    const middle = samples.slice(1000, 7000);
    return Math.sqrt(middle.reduce((sum, sample) => sum + sample * sample, 0) / middle.length);
  };

  it.each([16_000, 22_050, 24_000, 44_100, 48_000])('from %i Hz preserves a 1 kHz tone', (rateHz) => {
    const samples = samplesOf(toneAt(1000, rateHz));
    expect(samples).toHaveLength(8000);
    const differences = samples.slice(1000, 7000).map((sample, n) => Math.abs(sample - 10_000 * Math.sin((2 * Math.PI * (n + 1000)) / 8)));
    expect(Math.max(...differences)).toBeLessThan(50);
  });

  it.each([16_000, 44_100, 48_000])('from %i Hz attenuates 5 kHz to less than a hundredth', (rateHz) => {
    expect(rms(samplesOf(toneAt(5000, rateHz)))).toBeLessThan(10_000 / Math.SQRT2 / 100);
  });

  it('is skipped at 8 kHz, so G.711 round-trips exactly', () => {
    const codes = Uint8Array.from({ length: 256 }, (_, n) => n).filter((code) => code !== 0x7f);
    expect(encodeG711('PCMU', Int16Array.from(samplesOf(wav({ code: 7, bits: 8, data: codes }))))).toEqual(codes);
  });
});
