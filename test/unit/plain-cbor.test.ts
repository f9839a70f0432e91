// The short way through dag-cbor reads and refuses what the library does.

import { decode, encode } from '@ipld/dag-cbor';
import { expect, it } from 'vitest';
import { decodeCbor } from '../../node/report/plain-cbor.ts';

function outcome(read: (bytes: Uint8Array) => unknown, bytes: Uint8Array): unknown {
  try {
    return read(bytes);
  } catch {
    return 'refused';
  }
}

const WHOLES = [23, 24, 255, 256, 65_536, 2 ** 32, Number.MAX_SAFE_INTEGER, -1, -257, Number.MIN_SAFE_INTEGER];
// Aa and BB have the same hash.
const VALUES = [...WHOLES, 1.5, 'ä', ['Aa', 'BB', ''], [[], [Uint8Array.of(1, 2)]], { a: null }];

it.each(VALUES.map((value) => [value]))('agrees with the library on %j: whole, cut, prolonged and changed', (value) => {
  const bytes = Uint8Array.from(encode(value));
  const changed = [...bytes.keys()].flatMap((at) => [
    bytes.slice(0, at),
    ...[0, 0x18, 0x7f, 0x9b, 0xff].map((byte) => bytes.with(at, byte)),
  ]);
  for (const each of [bytes, Uint8Array.of(...bytes, 0), ...changed]) expect(outcome(decodeCbor, each)).toEqual(outcome(decode, each));
});
