// Tests H.264 packetization (RFC 6184) with an independent depacketizer: every NAL unit survives the round trip, and no
// packet exceeds the size limit.

import { describe, expect, it } from 'vitest';
import { annexBUnits, h264Payloads } from '../../../../../node/protocols/media/codec/video/packetize-h264.ts';
import { cases, fc } from '../../../../support/fast-check.ts';

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** RFC 6184, sections 5.6 to 5.8. Rejects anything that packetization mode 1 does not allow. */
function depacketize(payloads: readonly Uint8Array[]): Uint8Array[] {
  const nals: Uint8Array[] = [];
  let fragment: number[] | null = null;
  for (const payload of payloads) {
    const type = (payload[0] as number) & 0x1f;
    if (type === 28) {
      const fu = payload[1] as number;
      const isStart = (fu & 0x80) !== 0;
      expect(isStart).toBe(fragment === null);
      expect((fu & 0xc0) === 0xc0).toBe(false);
      fragment ??= [((payload[0] as number) & 0xe0) | (fu & 0x1f)];
      fragment.push(...payload.subarray(2));
      if ((fu & 0x40) !== 0) {
        nals.push(Uint8Array.from(fragment));
        fragment = null;
      }
      continue;
    }
    expect(fragment).toBeNull();
    if (type !== 24) {
      expect(type).toBeLessThan(24);
      nals.push(payload);
      continue;
    }
    for (let at = 1; at < payload.length;) {
      const length = ((payload[at] as number) << 8) | (payload[at + 1] as number);
      nals.push(payload.subarray(at + 2, at + 2 + length));
      at += 2 + length;
    }
  }
  expect(fragment).toBeNull();
  return nals;
}

const unit = (header: number, bytes: number): Uint8Array => Buffer.alloc(bytes, 0x55).fill(header, 0, 1);

it('a byte stream splits at short and long start codes, without trailing zeros', () => {
  const stream = Buffer.from('0000000167420000030100000168ce00000000000165b8', 'hex');
  expect([...annexBUnits(stream)].map(hex)).toEqual(['674200000301', '68ce', '65b8']);
});

describe('packets', () => {
  it('aggregate small units and fragment large ones', () => {
    const payloads = h264Payloads([unit(0x67, 3), unit(0x68, 2), unit(0x65, 487)], 200);
    expect(payloads.map((payload) => hex(payload.subarray(0, 2)))).toEqual(['7800', '7c85', '7c05', '7c45']);
    expect(hex(payloads[0] as Uint8Array)).toBe('78000367555500026855');
  });

  it('leave a small unit unchanged', () => {
    expect(h264Payloads([unit(0x41, 64)], 64)).toEqual([unit(0x41, 64)]);
  });

  it('round-trip NAL units of any type and size', async () => {
    const nal = fc
      .tuple(fc.integer({ min: 1, max: 23 }), fc.integer({ min: 0, max: 3 }), fc.uint8Array({ maxLength: 3000 }))
      .map(([type, nri, rest]) => Uint8Array.of((nri << 5) | type, ...rest));
    await fc.assert(
      fc.property(fc.array(nal, { minLength: 1, maxLength: 6 }), fc.integer({ min: 64, max: 1400 }), (nals, bytesMax) => {
        const payloads = h264Payloads(nals, bytesMax);
        expect(Math.max(...payloads.map(({ length }) => length))).toBeLessThanOrEqual(bytesMax);
        expect(depacketize(payloads).map(hex)).toEqual(nals.map(hex));
      }),
      cases(200),
    );
  });
});
