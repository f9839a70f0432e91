// Tests the VP8, VP9 and AV1 packetizers with independent depacketizers (RFC 7741, RFC 9628, the AV1 payload format).

import { describe, expect, it } from 'vitest';
import { packetizeFrame, writePictureNumber } from '../../../../../../node/protocols/media/codec/video/packetize.ts';
import { stillFrame } from '../../../../../../node/protocols/media/codec/video/still-frames.ts';
import { fc } from '../../../../../support/fast-check.ts';
import { depacketizeFrame } from '../../../../../support/media/depacketize.ts';

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const SIZE = { width: 640, height: 360 };
const bytesMax = fc.integer({ min: 64, max: 1400 });

describe.each(['VP8', 'VP9'] as const)('%s', (codec) => {
  it('packets reassemble to the frame, with or without picture IDs', async () => {
    const data = fc.uint8Array({ minLength: 1, maxLength: 5000, size: 'max' });
    await fc.assert(
      fc.property(data, bytesMax, fc.boolean(), fc.boolean(), (data, payloadBytesMax, isKey, hasPictureId) => {
        const payloads = packetizeFrame({ data, isKey }, { codec, ...SIZE, payloadBytesMax, hasPictureId });
        expect(Math.max(...payloads.map(({ length }) => length))).toBeLessThanOrEqual(payloadBytesMax);
        expect(hex(depacketizeFrame(codec, payloads))).toBe(hex(data));
      }),
    );
  });

  it('the picture ID wraps at 15 bits, and TL0PICIDX at 8', () => {
    const options = { codec, ...SIZE, payloadBytesMax: 100, hasPictureId: true };
    const [payload = Buffer.of()] = packetizeFrame({ data: Uint8Array.of(0xaa), isKey: false }, options);
    writePictureNumber(codec, 0x1_1234, payload, 0);
    expect(hex(payload)).toBe(codec === 'VP8' ? '90e092343400aa' : 'ed92340034aa');
  });
});

it('a still frame has the requested size, but at least that of the image', () => {
  expect([1, 387, 4000].map((bytes) => stillFrame('VP8', 180, true, bytes).length)).toEqual([386, 387, 4000]);
  // A shown keyframe, the start code, and 320x180 without scaling.
  expect(hex(stillFrame('VP8', 180, true, 400).subarray(0, 10))).toBe('d014009d012a4001b400');
});

it('AV1 packets reassemble to the temporal unit without its delimiter, and only a keyframe begins a sequence', async () => {
  const obu = fc
    .tuple(fc.constantFrom(1, 3, 4, 6), fc.uint8Array({ maxLength: 3000, size: 'max' }), fc.boolean())
    .map(([type, bytes, isShort]) => {
      const body = isShort ? bytes.subarray(0, bytes.length % 70) : bytes;
      return Buffer.of((type << 3) | 2, 0x80 | (body.length & 0x7f), 0x80 | (body.length >> 7), 0, ...body);
    });
  await fc.assert(
    fc.property(fc.array(obu, { minLength: 1, maxLength: 8 }), bytesMax, fc.boolean(), (obus, payloadBytesMax, isKey) => {
      const data = Buffer.concat([Buffer.of(0x12, 0), ...obus]);
      const payloads = packetizeFrame({ data, isKey }, { codec: 'AV1', ...SIZE, payloadBytesMax, hasPictureId: false });
      expect(Math.max(...payloads.map(({ length }) => length))).toBeLessThanOrEqual(payloadBytesMax);
      expect(payloads.map(([header = 0]) => (header & 8) !== 0)).toEqual(payloads.map((_, index) => isKey && index === 0));
      expect(hex(depacketizeFrame('AV1', payloads))).toBe(hex(Buffer.concat(obus)));
    }),
  );
});
