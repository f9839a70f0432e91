// Tests aligned PER against encodings derived by hand from ITU-T X.691, and against inputs designed to be expensive to
// decode.

import { describe, expect, it } from 'vitest';
import { choiceName, constantPer, decodePer, encodePer } from '../../../../../../node/protocols/h323/codec/per/codec.ts';
import {
  type AsnType,
  BOOLEAN,
  bits,
  bmpString,
  choice,
  each,
  extensible,
  GENERAL_STRING,
  ia5String,
  integer,
  listOf,
  NULL,
  OID,
  OPAQUE,
  octets,
  open,
  optional,
  recursive,
  sequence,
  UNSUPPORTED,
} from '../../../../../../node/protocols/h323/codec/per/schema.ts';
import { hex } from '../../../../../support/media/captures.ts';

const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const digits = ia5String(1, 128, '0123456789#*,');
const Abc = choice(each(NULL, 'a', 'b', 'c'), { d: NULL, e: BOOLEAN });

function decoded<Value>(type: AsnType<Value>, bytes: Uint8Array): Value {
  const result = decodePer(type, bytes);
  if (!result.ok) throw new Error(result.failure.detail);
  expect(result.byteLength).toBe(bytes.length);
  return result.value;
}

describe('after one set bit, which reveals the padding', () => {
  it.each<[string, AsnType, unknown, string]>([
    ['a range of one', integer(5, 5), 5, '80'],
    ['a range of 8', integer(3, 10), 8, 'd0'],
    ['a range of 255', integer(1, 255), 255, 'ff00'],
    ['a range of 256', integer(1, 256), 20, '80 13'],
    ['a range of 257', integer(0, 256), 1, '80 0001'],
    ['a range of 64K', integer(0, 65_535), 1720, '80 06b8'],
    ['a range just above 64K', integer(0, 65_536), 256, 'a0 0100'],
    ['the minimum of a 32-bit range', integer(1, 2 ** 32 - 1), 1, '80 00'],
    ['the maximum of a 32-bit range', integer(0, 2 ** 32 - 1), 2 ** 32 - 1, 'e0 ffffffff'],
    ['a lower bound only', integer(-1), 127, '80 01 80'],
    ['128 without bounds', integer(), 128, '80 02 0080'],
    ['-128', integer(), -128, '80 01 80'],
    ['-129', integer(), -129, '80 02 ff7f'],
    ['inside an extensible range', extensible(integer(1, 32_768)), 2190, '80 088d'],
    ['outside an extensible range', extensible(integer(1, 32_768)), 40_000, 'c0 03 009c40'],
    ['two octets', octets(2), hex('ff01'), 'ff8080'],
    ['three octets', octets(3), hex('010203'), '80 010203'],
    ['one or two octets', octets(1, 2), hex('0102'), 'c0 0102'],
    ['outside an extensible size', extensible(octets(1)), hex('0102'), 'c0 02 0102'],
    ['three bits', bits(3), { bytes: hex('a0'), bitCount: 3 }, 'd0'],
    ['an unconstrained bit string', bits(), { bytes: hex('ff80'), bitCount: 9 }, '80 09 ff80'],
    ['digits by their index in the alphabet', digits, '#19', '82 04c0'],
    ['a key by its code', ia5String(1, 1, '0123456789#*ABCD!'), 'A', 'a080'],
    ['two characters', ia5String(2), 'AB', 'a0a100'],
    ['up to two characters', ia5String(1, 2), 'AB', 'c0 4142'],
    ['BMPString', bmpString(1, 256), 'aЖ', '80 01 0061 0416'],
    ['GeneralString', GENERAL_STRING, '0-16', '80 04 302d3136'],
    ['the identifier of H.225.0', OID, '0.0.8.2250.0.7', '80 06 0008914a0007'],
    ['large arcs', OID, `2.999.${2n ** 63n + 1n}`, '80 0c 8837 81808080808080808001'],
    ['a short list', listOf(BOOLEAN, 1, 4), [true, false, true], 'd4'],
    ['a root alternative', Abc, { c: null }, 'a0'],
    ['an added NULL', Abc, { d: null }, 'c000 01 00'],
    ['an added BOOLEAN', Abc, { e: true }, 'c080 01 80'],
    ['the 65th added alternative', Abc, { unknownExtension: { index: 64, bytes: hex('07') } }, 'e0 0140 0107'],
    ['optional fields', sequence(each(optional(BOOLEAN), 'a', 'b'), {}), { b: true }, '98'],
    ['an added field', sequence({}, each(BOOLEAN, 'a', 'b')), { b: true }, 'c0a0 01 80'],
  ])('%s', (_, type, value, expected) => {
    const Padded = sequence({ bit: BOOLEAN, value: type });
    expect(hexOf(encodePer(Padded, { bit: true, value }))).toBe(expected.replaceAll(' ', ''));
    expect(decoded(Padded, hex(expected))).toEqual({ bit: true, value });
  });
});

it.each<[number, string]>([
  [127, '7f(127)'],
  [128, '8080(128)'],
  [16_383, 'bfff(16383)'],
  [16_384, 'c1(16384)00'],
  [81_923, 'c4(65536)c1(16384)03(3)'],
])('encodes a length of %i as %s', (length, expected) => {
  const value = new Uint8Array(length).fill(0xaa);
  expect(hexOf(encodePer(octets(), value)).replace(/a+/g, (run) => `(${run.length / 2})`)).toBe(expected);
  const Wrapped = sequence({ value: open(octets()), after: integer() });
  const roundTripped = decoded(Wrapped, encodePer(Wrapped, { value, after: 7 }));
  expect([Buffer.compare(roundTripped.value, value), roundTripped.after]).toEqual([0, 7]);
});

describe('versions', () => {
  const New = sequence({ id: BOOLEAN }, { kind: Abc, name: digits, last: BOOLEAN });
  const bytes = encodePer(New, { id: true, kind: { b: null }, name: '12' });

  it.each<[string, AsnType]>([
    ['has no additions', sequence({ id: BOOLEAN }, {})],
    ['has fewer additions', sequence({ id: BOOLEAN }, { kind: Abc })],
    ['has more additions', sequence({ id: BOOLEAN }, each(OPAQUE, 'a', 'b', 'c', 'd'))],
    [
      'does not support the contents of an addition',
      sequence({ id: BOOLEAN }, { kind: choice(each(UNSUPPORTED, 'a', 'b', 'c'), {}), name: digits }),
    ],
  ])('a schema that %s re-encodes the same bytes', (_, Other) => {
    expect(encodePer(Other, decoded(Other, bytes))).toEqual(bytes);
  });

  it('a field can be added to a value from an older sender', () => {
    const old = decoded(New, encodePer(sequence({ id: BOOLEAN }, { kind: Abc }), { id: true, kind: { a: null } }));
    expect(decoded(New, encodePer(New, { ...old, last: true }))).toEqual({ id: true, kind: { a: null }, last: true });
  });

  it('an unknown alternative has a name', () => expect(choiceName(decoded(Abc, hex('85 0100')))).toBe('unknownExtension'));
});

it('encodes a constant once per starting bit offset', () => {
  const Part = sequence({ a: BOOLEAN, b: integer(0, 255), c: BOOLEAN });
  const Whole = sequence({ before: listOf(BOOLEAN), part: Part, after: BOOLEAN });
  const part = constantPer(Part, { a: true, b: 7, c: false });
  for (let length = 0; length < 16; length++) {
    if (length === 8) part.b = 9;
    const otherFields = { before: Array.from({ length }, (_, at) => length < 8 || at % 2 === 0), after: length < 8 };
    expect(encodePer(Whole, { ...otherFields, part })).toEqual(encodePer(Whole, { ...otherFields, part: { ...part, b: 7 } }));
  }
});

const Chain: AsnType = sequence({ next: optional(recursive(() => Chain)) });

it.each<[string, AsnType, string, string]>([
  ['nothing', NULL, '', 'truncated'],
  ['a length without its bytes', octets(), 'c4 00', 'truncated'],
  ['a value that overruns its open type', open(integer(0, 65_535)), '01 0000', 'truncated'],
  ['a count without its items', listOf(BOOLEAN), 'bfff 00', 'truncated'],
  ['five fragments', octets(), 'c5', 'invalid'],
  ['a number beyond its range', integer(0, 4), 'e0', 'invalid'],
  ['a zero-length number', integer(), '00', 'invalid'],
  ['a fourth of three alternatives', Abc, '60', 'invalid'],
  ['a digit beyond the alphabet', digits, '00 f0', 'invalid'],
  ['an unterminated arc', OID, '02 0081', 'invalid'],
  ['a number of 64 bits', integer(), '08 0102030405060708', 'unsupported'],
  ['65,536 zero-bit items', listOf(NULL), 'c4 00', 'too-large'],
  ['many short lists of zero-bit items', listOf(listOf(NULL)), '7f'.repeat(128), 'too-large'],
  ['unlimited nesting', Chain, 'ff'.repeat(1000), 'too-deep'],
])('rejects %s', (_, type, bytes, kind) => {
  expect(decodePer(type, hex(bytes))).toMatchObject({ ok: false, failure: { kind } });
});

it('reports the field path of decoding and encoding errors', () => {
  const Call = sequence({ to: choice({ digits }) });
  expect(decodePer(Call, hex('08'))).toMatchObject({ failure: { detail: 'to.digits: truncated' } });
  expect(() => encodePer(Call, { to: { digits: 'x' } })).toThrow('cannot encode to.digits: a character outside the alphabet');
  expect(() => encodePer(Call, { to: { digits: '' } })).toThrow('size 0 is outside 1..128');
  expect(() => encodePer(Call, { to: {} })).toThrow('to: no alternative is chosen');
});
