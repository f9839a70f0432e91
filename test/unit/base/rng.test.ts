// Tests that seeded randomness is reproducible, independent per key, and uniform enough for shard placement.

import { describe, expect, it } from 'vitest';
import { createRng, hashInts, hashString, keyedRng, mix32 } from '../../../node/base/rng.ts';

const PINNED = {
  seed1: [2_442_144_158, 3_238_099_751, 3_819_917_871, 2_104_621_829],
  hashes: [3_426_962_075, 3_719_425_806, 1_281_766_171, 1_364_076_727],
};

const draw = (count: number, rng: ReturnType<typeof createRng>): number[] => Array.from({ length: count }, () => rng.uint32());

describe('the generator', () => {
  it('produces a pinned sequence for a seed, so that runs are reproducible', () => {
    expect(draw(4, createRng(1))).toEqual(PINNED.seed1);
    expect([hashString('quilt'), hashString('quilt', 7), hashInts(1, 2, 3), mix32(1)]).toEqual(PINNED.hashes);
  });

  it('produces different sequences for different seeds, keys and key orders', () => {
    const first = [createRng(1), createRng(2), keyedRng(1, 2), keyedRng(2, 1), keyedRng(1, 2, 0)].map((rng) => draw(2, rng).join());
    expect(new Set(first).size).toBe(first.length);
    expect(draw(3, keyedRng(4, 5, 6))).toEqual(draw(3, keyedRng(4, 5, 6)));
  });

  it('draws uniform floats in [0, 1) and integers below the limit', () => {
    const rng = createRng(42);
    const tenths = new Array<number>(10).fill(0);
    for (let turn = 0; turn < 20_000; turn++) {
      const float = rng.float();
      expect(float >= 0 && float < 1).toBe(true);
      const tenth = rng.below(10);
      tenths[tenth] = (tenths[tenth] ?? 0) + 1;
    }
    // Each bucket expects 2,000 with a standard deviation of 42. Allow five standard deviations.
    for (const count of tenths) expect(Math.abs(count - 2000)).toBeLessThan(212);
  });
});

describe('mixing', () => {
  it('maps different integers to different ones and changes about half of the bits', () => {
    const mixed = new Set(Array.from({ length: 10_000 }, (_, value) => mix32(value)));
    expect(mixed.size).toBe(10_000);
    let flipped = 0;
    for (let bit = 0; bit < 32; bit++) flipped += (mix32(12_345) ^ mix32(12_345 ^ (1 << bit))).toString(2).replace(/[^1]/g, '').length;
    expect(flipped / 32).toBeGreaterThan(10);
  });
});
