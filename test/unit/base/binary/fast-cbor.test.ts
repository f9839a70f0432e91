// Tests that the fast path for dag-cbor decodes, encodes and rejects exactly what the library does.

import { decode, encode } from '@ipld/dag-cbor';
import { expect, it } from 'vitest';
import { decodeCbor, encodeCbor } from '../../../../node/base/binary/fast-cbor.ts';

function outcome(read: (bytes: Uint8Array) => unknown, bytes: Uint8Array): unknown {
  try {
    return read(bytes);
  } catch {
    return 'refused';
  }
}

const INTEGERS = [23, 24, 255, 256, 65_536, 2 ** 32, Number.MAX_SAFE_INTEGER, -1, -257, Number.MIN_SAFE_INTEGER];
// Aa and BB have the same hash.
const LABELED = [
  ['metric', ['group', 'a'.repeat(30)], 1],
  ['metric', ['group', 'b'.repeat(30)], 2],
  ['ab', [], 3],
  ['ä', ['a'], 4],
  ['a', [1], 5],
];
const VALUES = [...INTEGERS, 1.5, 'ä', ['Aa', 'BB', ''], [[], [Uint8Array.of(1, 2)]], { a: null }, LABELED];

it.each(VALUES.map((value) => [value]))('agrees with the library on %j: intact, truncated, extended and corrupted', (value) => {
  const bytes = Uint8Array.from(encode(value));
  const changed = [...bytes.keys()].flatMap((at) => [
    bytes.slice(0, at),
    ...[0, 0x18, 0x7f, 0x9b, 0xff].map((byte) => bytes.with(at, byte)),
  ]);
  for (const each of [bytes, Uint8Array.of(...bytes, 0), ...changed]) expect(outcome(decodeCbor, each)).toEqual(outcome(decode, each));
});

it('writes the same bytes as the library', () => {
  const large = [new Uint8Array(70_000), 'a'.repeat(300_000), [new Uint8Array(200_000), new Uint8Array(200_000)]];
  for (const value of [...VALUES, 0, -0, -24, -25, 2 ** 32 - 1, 2 ** 53, -(2 ** 53), 1e300, ...large])
    expect(Buffer.compare(encodeCbor(value), encode(value))).toBe(0);
  for (const value of [Number.NaN, [undefined]]) expect(() => encodeCbor(value)).toThrow();
});
