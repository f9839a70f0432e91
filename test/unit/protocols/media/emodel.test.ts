// Tests the E-model against the values that ITU-T publishes, and for monotonicity: more loss, delay or jitter never
// improves the score.

import { describe, expect, it } from 'vitest';
import {
  delayImpairment,
  lossImpairment,
  mosOf,
  mosOfRFactor,
  playoutOf,
  type QualityInput,
  rFactorOf,
} from '../../../../node/protocols/media/emodel.ts';
import { cases, fc } from '../../../support/fast-check.ts';

const undisturbed: QualityInput = { codec: 'PCMU', lossRatio: 0, oneWayDelayMs: 0, jitterMs: 0 };

describe('ratings', () => {
  it('has R = 93.2 and MOS 4.41 with all defaults (G.107, 7.7)', () => {
    expect(rFactorOf(undisturbed)).toBeCloseTo(93.2, 1);
    expect(mosOf(undisturbed)).toBeCloseTo(4.41, 2);
  });

  it.each([
    // G.107 Annex B, table B.1 (user satisfaction limits), and the ends of the scale.
    [90, 4.34],
    [80, 4.03],
    [70, 3.6],
    [60, 3.1],
    [50, 2.58],
    [-5, 1],
    [0, 1],
    [3, 1],
    [100, 4.5],
    [120, 4.5],
  ])('R = %i is MOS %f', (r, mos) => {
    expect(Math.abs(mosOfRFactor(r) - mos)).toBeLessThan(0.01);
  });

  it.each([
    // Computed by hand from Ie,eff = Ie + (95 - Ie) Ppl / (Ppl / BurstR + Bpl).
    ['G.711 without concealment, 1 %', { ie: 0, bpl: 4.3 }, 0.01, 1, 95 / 5.3],
    ['G.711 without concealment, 5 %', { ie: 0, bpl: 4.3 }, 0.05, 1, (95 * 5) / 9.3],
    ['no loss', { ie: 11, bpl: 19 }, 0, 1, 11],
    ['G.729A, 2 %', { ie: 11, bpl: 19 }, 0.02, 1, 11 + (84 * 2) / 21],
    ['in bursts twice as long', { ie: 0, bpl: 25.1 }, 0.05, 2, (95 * 5) / 27.6],
  ])('matches the loss formula: %s', (_, impairment, lossRatio, burstRatio, expected) => {
    expect(lossImpairment(impairment, lossRatio, burstRatio)).toBeCloseTo(expected, 9);
  });

  it.each([
    // Results of an independent implementation of G.107, 7.4 (Idte with TELR 65, Idle with WEPL 110, Idd; No from 7.2).
    // At 0 ms only Idle remains.
    [0, 0.149],
    [100, 2.69],
    [150, 3.82],
    [300, 20.69],
    [400, 31.11],
  ])('a delay of %i ms costs %f', (ms, points) => {
    expect(Math.abs(delayImpairment(ms) - points)).toBeLessThan(0.01);
  });

  it('matches SDP codec names case-insensitively, and returns null for unknown codecs', () => {
    expect(['PCMU', 'pcma', 'opus', 'Opus', 'G729'].map((codec) => mosOf({ ...undisturbed, codec }) !== null)).toEqual([
      true,
      true,
      true,
      true,
      true,
    ]);
    expect([mosOf({ ...undisturbed, codec: 'H264' }), rFactorOf({ ...undisturbed, codec: '' })]).toEqual([null, null]);
  });
});

describe('jitter', () => {
  it('adds the delay of a buffer of four mean deviations, and late loss beyond 200 ms', () => {
    expect(playoutOf(0)).toEqual({ delayMs: 0, lateRatio: 0 });
    expect(playoutOf(10).delayMs).toBeCloseTo(28.28, 2);
    expect(playoutOf(70.7)).toMatchObject({ lateRatio: 0 });
    expect(playoutOf(71).lateRatio).toBeLessThan(0.001);
    expect(playoutOf(141.42).lateRatio).toBeCloseTo((Math.exp(-2) - Math.exp(-4)) / 2, 4);
  });
});

it('never improves with more loss, burstiness, delay or jitter, and stays within the scale', async () => {
  const ratio = fc.double({ min: 0, max: 1, noNaN: true });
  const ms = fc.double({ min: 0, max: 3000, noNaN: true });
  const input = fc.record({
    codec: fc.constantFrom('PCMU', 'PCMA', 'opus', 'G729'),
    lossRatio: ratio,
    burstRatio: fc.double({ min: 1, max: 10, noNaN: true }),
    oneWayDelayMs: ms,
    jitterMs: ms,
  });
  await fc.assert(
    fc.property(input, fc.constantFrom('lossRatio', 'burstRatio', 'oneWayDelayMs', 'jitterMs'), ratio, (better, key, increase) => {
      const worse = { ...better, [key]: key === 'lossRatio' ? Math.min(1, better.lossRatio + increase) : better[key] + increase * 1000 };
      const a = mosOf(better) as number;
      const b = mosOf(worse) as number;
      // In the Recommendation, Idte dips to -0.2 around 1 ms compared with 0 at no delay, which is 0.002 MOS.
      expect(b).toBeLessThanOrEqual(a + (better.oneWayDelayMs < 3 && better.jitterMs < 3 ? 0.005 : 1e-9));
      expect(b).toBeGreaterThanOrEqual(1);
      expect(a).toBeLessThanOrEqual(4.5);
    }),
    cases(2000),
  );
});
