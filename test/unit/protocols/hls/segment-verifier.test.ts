// Tests timestamp extraction from segments and the inspector's checks, with valid, invalid and arbitrary bytes.

import { describe, expect, it } from 'vitest';
import { mediaTimes, parseTimescales } from '../../../../node/protocols/hls/codec/media-times.ts';
import { SegmentVerifier } from '../../../../node/protocols/hls/segment-verifier.ts';
import type { HlsFragment } from '../../../../node/protocols/hls/timeline.ts';
import { cases, fc } from '../../../support/fast-check.ts';

/** Returns a 188-byte TS packet that starts a video frame with the given timestamp. */
function frame(seconds: number): Buffer {
  const ticks = Math.round(seconds * 90_000) % 2 ** 33;
  const timestampBytes = [
    0x21 | (Math.floor(ticks / 2 ** 30) << 1),
    (ticks >>> 22) & 0xff,
    ((ticks >>> 14) & 0xfe) | 1,
    (ticks >>> 7) & 0xff,
    ((ticks << 1) & 0xfe) | 1,
  ];
  return Buffer.concat([Buffer.from([0x47, 0x41, 0, 0x10, 0, 0, 1, 0xe0, 0, 0, 0x80, 0x80, 5, ...timestampBytes])], 188);
}

const frames = (fromS: number, count: number): Buffer =>
  Buffer.concat(Array.from({ length: count }, (_, index) => frame(fromS + index / 25)));

const box = (type: string, ...parts: readonly (Buffer | readonly number[])[]): Buffer => {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part as Buffer)));
  const head = Buffer.alloc(8);
  head.writeUInt32BE(content.length + 8);
  head.write(type, 4, 'latin1');
  return Buffer.concat([head, content]);
};
const words = (...values: readonly number[]): Buffer => {
  const bytes = Buffer.alloc(values.length * 4);
  for (const [index, value] of values.entries()) bytes.writeUInt32BE(value, index * 4);
  return bytes;
};
const initSection = box('moov', box('trak', box('tkhd', words(0, 0, 0, 7, 0, 0)), box('mdia', box('mdhd', words(0, 0, 0, 1000, 0, 0)))));
const fragment = (from: number): Buffer =>
  box('moof', box('traf', box('tfhd', words(8, 7, 40)), box('tfdt', words(0, from)), box('trun', words(0, 50))));

describe('the times of a segment', () => {
  it('come from its video frames, even across a timestamp wraparound', () => {
    expect(mediaTimes(frames(10, 50), new Map())).toEqual({ fromS: expect.closeTo(10), toS: expect.closeTo(12) });
    const wrapS = 2 ** 33 / 90_000;
    expect(mediaTimes(frames(wrapS - 1, 50), new Map())).toEqual({
      fromS: expect.closeTo(wrapS - 1, 3),
      toS: expect.closeTo(wrapS + 1, 3),
    });
  });

  it('come from MP4 fragments, in the timescale of the initialization section', () => {
    expect(mediaTimes(fragment(4000), parseTimescales(initSection))).toEqual({ fromS: 4, toS: 6 });
    expect(mediaTimes(fragment(4000), new Map())).toMatch(/^neither/);
  });

  it('can be computed for arbitrary bytes without throwing', async () => {
    const samples = [frames(1, 3), initSection, fragment(0)];
    const corrupted = fc.tuple(fc.constantFrom(...samples), fc.nat(), fc.nat(255), fc.nat()).map(([bytes, at, value, length]) => {
      const copy = Buffer.from(bytes);
      copy[at % copy.length] = value;
      return copy.subarray(0, length % (copy.length + 1));
    });
    await fc.assert(
      fc.property(fc.oneof(corrupted, fc.uint8Array({ maxLength: 400 })), (bytes) => {
        mediaTimes(bytes, parseTimescales(bytes));
        mediaTimes(bytes, parseTimescales(initSection));
      }),
      cases(2000, 17),
    );
  });
});

it('the inspector checks segments against their playlist', () => {
  const failed: string[] = [];
  const checks: string[] = [];
  const recorder = {
    rate: (_: string, tags?: { check?: string }) => ({ add: (passed: boolean) => void checks.push(`${tags?.check}: ${passed}`) }),
  };
  const inspector = new SegmentVerifier({
    recorder: recorder as never,
    fail: (cause, example) => void failed.push(`${cause} | ${example}`),
  });
  const fragmentOf = (number: number, overrides: Partial<HlsFragment> = {}): HlsFragment => ({
    uri: `${number}.ts`,
    range: null,
    segment: number,
    part: null,
    isPreloadHint: false,
    startS: number * 2,
    durationS: 2,
    map: null,
    keyUri: null,
    encryption: null,
    isDiscontinuity: false,
    isGap: false,
    ...overrides,
  });
  inspector.verifyFragment(fragmentOf(0), frames(10, 50));
  inspector.verifyFragment(fragmentOf(1), frames(12, 50));
  inspector.verifyFragment(fragmentOf(2), frames(17, 20));
  inspector.verifyFragment(fragmentOf(3, { isDiscontinuity: true }), frames(0, 50));
  inspector.verifyFragment(fragmentOf(4, { encryption: { method: 'AES-128', isIdentityKey: true } }), Buffer.from('encrypted'));
  inspector.verifyFragment(fragmentOf(5), Buffer.from('<html>'));
  inspector.verifyFragment(fragmentOf(6), Buffer.from('ID3 and sound'));
  expect(checks.filter((check) => check.endsWith('true'))).toHaveLength(9);
  expect(failed).toEqual([
    'check-failed:segment length | 2.ts lasts 0.80 s, but its playlist declares 2',
    'check-failed:segment goes on | 2.ts starts 3.00 s after the end of the previous segment',
    'check-failed:segment is media | 5.ts: neither a transport stream nor fragmented MP4 with known tracks',
  ]);
});
