// Send-time stamps in filler payloads.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { decodeG711, encodeG711 } from '../../../../node/protocols/media/codec/g711.ts';
import { NO_DELAY, SendStamps, STAMP_BYTES } from '../../../../node/protocols/media/send-stamp.ts';
import { patternScript } from '../../../../node/protocols/media/sources.ts';

const DAY_MS = 86_400_000;
const sender = new SendStamps('run-1', 1_000);
/** Another node, whose clock reads 50,000 at T0. */
const receiver = new SendStamps('run-1', 50_000);
const tone = (): Uint8Array => Uint8Array.from(patternScript({ codec: 'PCMU', ptimeMs: 20 }).packets[0]!.payload);

function stamped(sinceStartMs: number): Uint8Array {
  const payload = tone();
  sender.write(payload, payload.length, 1_000 + sinceStartMs);
  return payload;
}
const delayOf = (payload: Uint8Array, sinceStartMs: number, stamps = receiver): number =>
  stamps.delayMs(payload, 0, payload.length, 50_000 + sinceStartMs);

describe('send stamps', () => {
  it.each([0, 12_345.6, 3 * DAY_MS, 2 ** 32 / 10 - 100])('give the delay of a packet sent %d ms after T0', (sentMs) => {
    expect(delayOf(stamped(sentMs), sentMs + 700.5)).toBeCloseTo(700.5, 0);
  });

  it('give 0 for a packet that seems to arrive early, and nothing for a recording', () => {
    expect(delayOf(stamped(500), 498)).toBe(0);
    expect(delayOf(stamped(500), 120_000)).toBe(NO_DELAY);
  });

  it('change only the low bits of the filler, and not the last byte', () => {
    const [before, after] = [tone(), stamped(77)];
    expect(after.map((byte) => byte >> 4)).toEqual(before.map((byte) => byte >> 4));
    expect(after.subarray(0, -STAMP_BYTES)).toEqual(before.subarray(0, -STAMP_BYTES));
    expect(after.at(-1)).toBe(before.at(-1));
  });

  it('give nothing for another run, or for a transcoded, damaged, short or foreign payload', () => {
    expect(delayOf(stamped(0), 10, new SendStamps('run-2', 50_000))).toBe(NO_DELAY);
    expect(delayOf(encodeG711('PCMA', decodeG711('PCMU', stamped(0))), 10)).toBe(NO_DELAY);
    expect(receiver.delayMs(stamped(0), 161 - STAMP_BYTES, 160, 50_010)).toBe(NO_DELAY);
    for (let back = 2; back <= STAMP_BYTES; back++) {
      const damaged = stamped(0).map((byte, at) => (at === 160 - back ? byte ^ 1 : byte));
      expect(delayOf(damaged, 10)).toBe(NO_DELAY);
    }
    const rng = createRng(1);
    const noise = Uint8Array.from({ length: 200_000 }, () => rng.below(256));
    expect(noise.findIndex((_, end) => receiver.delayMs(noise, 0, end, 50_000) !== NO_DELAY)).toBe(-1);
  });
});
