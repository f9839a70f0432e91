// The lower band of G.722, against a packet that ffmpeg has encoded and in a round trip.

import { expect, it } from 'vitest';
import { G722_TONE, G722LowBand } from '../../../../../node/protocols/media/codec/g722.ts';

const rmsOf = (samples: readonly number[]): number => Math.hypot(...samples) / Math.sqrt(samples.length);

it("decodes ffmpeg's 400 Hz tone", () => {
  const decoder = new G722LowBand();
  const samples = Array.from({ length: 8000 }, (_, at) => decoder.decode(G722_TONE[at % 160]!)).slice(4000);
  const risingCrossings = samples.filter((sample, at) => sample >= 0 && samples.at(at - 1)! < 0);
  expect(risingCrossings).toHaveLength(200);
  expect(rmsOf(samples) / (3277 / Math.SQRT2)).toBeCloseTo(1, 0);
});

it('keeps its noise 30 dB below the signal', () => {
  const [encoder, decoder] = [new G722LowBand(), new G722LowBand()];
  const samples = Array.from({ length: 2000 }, (_, at) => Math.round(9000 * Math.sin(at / 3) + 3000 * Math.sin(at)));
  const errors = samples.map((sample) => decoder.decode(encoder.encode(sample)) - sample).slice(400);
  expect(20 * Math.log10(rmsOf(samples) / rmsOf(errors))).toBeGreaterThan(30);
});
