// Frames of any size are packetized as specified, and any untrusted payload is parsed without reading outside it.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../node/base/rng.ts';
import { VIDEO_PAYLOAD_FORMATS } from '../../node/protocols/media/codec/video/formats.ts';
import { VIDEO_PAYLOAD_BYTES } from '../../node/protocols/media/codec/video/types.ts';
import { scaledCases, seedOr } from '../support/seeds.ts';
import { CODECS, frameOf, HEIGHTS, keyHeightOf, payloadsOf } from '../support/webrtc/video-frames.ts';

const seed = seedOr(7741);

describe.each(CODECS)(`%s, seed ${seed}`, (codec) => {
  it('has the requested size, in packets of equal size, and recognizes its own key frames', () => {
    const rng = createRng(seed);
    for (let iteration = 0; iteration < 100; iteration++) {
      const bytes = iteration % 3 === 0 ? rng.below(20_000) : rng.below(4) * VIDEO_PAYLOAD_BYTES + rng.below(3);
      const frame = frameOf({
        height: HEIGHTS[iteration % 4]!,
        bytes,
        number: rng.uint32(),
        sinceKey: rng.below(5),
        isLayered: iteration < 50,
      });
      const payloads = payloadsOf(codec, frame);
      const sizes = payloads.map(({ length }) => length);
      const isKey = frame.sinceKey === 0;
      const bytesMin = Buffer.concat(payloadsOf(codec, { ...frame, bytes: 0 })).length;
      expect(Buffer.concat(payloads).length).toBe(Math.max(bytes, bytesMin));
      expect(Buffer.concat(payloads).equals(Buffer.concat(payloadsOf(codec, frame, 0)))).toBe(true);
      expect(Math.max(...sizes)).toBeLessThanOrEqual(VIDEO_PAYLOAD_BYTES);
      if (!(isKey && codec === 'H264')) expect(sizes.slice(0, -1).filter((size) => size !== Math.max(...sizes))).toEqual([]);
      expect(payloads.map((payload) => keyHeightOf(codec, payload))).toEqual(
        sizes.map((_, index) => (isKey && index === 0 ? frame.height : -1)),
      );
    }
  });

  it('returns a plausible height or none for garbage, regardless of the surrounding bytes', () => {
    const rng = createRng(seed);
    const validPayload = payloadsOf(codec, frameOf({ bytes: 200, isLayered: true }))[0]!;
    const signs = new Set<number>();
    for (let iteration = scaledCases(5_000); iteration > 0; iteration--) {
      const payload = Buffer.alloc(rng.below(80), validPayload);
      for (let remaining = rng.below(iteration % 4 === 0 ? 200 : 5); remaining > 0; remaining--)
        payload[rng.below(80)] = rng.below(4) === 0 ? 0 : rng.below(256);
      const padded = Buffer.alloc(120, rng.below(256));
      padded.set(payload, 7);
      const height = keyHeightOf(codec, payload);
      const isPlausible = Number.isInteger(height) && height >= -1 && height <= 65_536;
      if (!isPlausible || VIDEO_PAYLOAD_FORMATS[codec].keyHeight(padded, 7, 7 + payload.length) !== height)
        expect.fail(`${height} of ${payload.toString('hex')}`);
      signs.add(Math.sign(height));
    }
    expect(signs).toEqual(new Set([-1, 0, 1]));
  });
});
