// PER coders for the sized types: bit, octet and character strings, and lists (ITU-T X.691, clauses 16, 17, 30 and 20).
// They share the length encoding and fragmentation (11.9), and differ in their items and alignment.

import { bitsFor, FRAGMENT_SIZE, PerError, type PerReader } from './reader.ts';
import type { AsnRange, BitString } from './schema.ts';
import { type PerCoder, writeExtensionBit } from './simple.ts';
import type { PerWriter } from './writer.ts';

/** A size with a larger upper bound is encoded as unconstrained. */
const CONSTRAINED_MAX = 65_535;

/** What distinguishes one sized type from another. */
interface ItemFormat<Value> {
  /** Whether the items after a constrained length start at a byte boundary. */
  readonly isAligned: boolean;
  sizeOf(value: Value): number;
  read(reader: PerReader, count: number): Value;
  write(writer: PerWriter, value: Value, from: number, count: number): void;
  join(first: Value, second: Value): Value;
}

function sizedCoder<Value>(range: AsnRange, items: ItemFormat<Value>): PerCoder<Value> {
  const { min, max, isExtensible } = range;
  return {
    read(reader) {
      if (isExtensible && reader.flag()) return readFragments(reader, items, 0, Infinity);
      if (max > CONSTRAINED_MAX) return readFragments(reader, items, min, max);
      const count = min + reader.constrainedNumber(max - min);
      if (items.isAligned && count > 0) reader.align();
      return items.read(reader, count);
    },
    write(writer, value) {
      const size = items.sizeOf(value);
      if (writeExtensionBit(writer, range, size, 'size') && max <= CONSTRAINED_MAX) {
        writer.constrainedNumber(size - min, max - min);
        if (items.isAligned && size > 0) writer.align();
        items.write(writer, value, 0, size);
        return;
      }
      for (let from = 0, count = FRAGMENT_SIZE; count >= FRAGMENT_SIZE; from += count) {
        count = writer.length(size - from);
        items.write(writer, value, from, count);
      }
    },
  };
}

function readFragments<Value>(reader: PerReader, items: ItemFormat<Value>, min: number, max: number): Value {
  let count = reader.length();
  let value = items.read(reader, count);
  while (count >= FRAGMENT_SIZE) {
    count = reader.length();
    value = items.join(value, items.read(reader, count));
  }
  const size = items.sizeOf(value);
  if (size < min || size > max) throw new PerError('invalid', `size ${size} is outside ${min}..${max}`);
  return value;
}

const joinBytes = (first: Uint8Array, second: Uint8Array): Uint8Array => new Uint8Array(Buffer.concat([first, second]));

export const octetsCoder = (range: AsnRange): PerCoder<Uint8Array> =>
  sizedCoder(range, {
    isAligned: range.min !== range.max || range.max > 2,
    sizeOf: (value) => value.length,
    read: (reader, count) => reader.field(count * 8),
    write: (writer, value, from, count) => writer.field(value, from, count * 8),
    join: joinBytes,
  });

export const bitsCoder = (range: AsnRange): PerCoder<BitString> =>
  sizedCoder(range, {
    isAligned: range.min !== range.max || range.max > 16,
    sizeOf: (value) => value.bitCount,
    read: (reader, bitCount) => ({ bytes: reader.field(bitCount), bitCount }),
    write: (writer, value, from, count) => writer.field(value.bytes, from >> 3, count),
    join: (first, second) => ({ bytes: joinBytes(first.bytes, second.bytes), bitCount: first.bitCount + second.bitCount }),
  });

export function textCoder(range: AsnRange, codeMax: number, alphabet: string | undefined): PerCoder<string> {
  const permitted = alphabet
    ?.split('')
    .sort()
    .map((character) => character.charCodeAt(0));
  const neededBits = bitsFor(permitted ? permitted.length - 1 : codeMax);
  const characterBits = [1, 2, 4, 8].find((each) => each >= neededBits) ?? 16;
  // Characters are encoded by their index in the alphabet if their codes do not fit (30.5.4).
  const indexedCodes = permitted?.some((code) => bitsFor(code) > characterBits) ? permitted : undefined;
  const validated = (code: number | undefined): number => {
    if (code !== undefined && (permitted ? permitted.includes(code) : code <= codeMax)) return code;
    throw new PerError('invalid', 'a character outside the alphabet');
  };
  return sizedCoder<string>(range, {
    isAligned: range.min === range.max ? range.max * characterBits > 16 : range.max * characterBits >= 16,
    sizeOf: (value) => value.length,
    read(reader, count) {
      reader.requireBits(count * characterBits);
      // Joined at the end, because a string built with `+=` stays a rope for as long as a call retains it.
      const characters: string[] = [];
      while (characters.length < count) {
        const encoded = reader.bits(characterBits);
        characters.push(String.fromCharCode(validated(indexedCodes ? indexedCodes[encoded] : encoded)));
      }
      return characters.join('');
    },
    write(writer, value, from, count) {
      for (let index = from; index < from + count; index++) {
        const code = validated(value.charCodeAt(index));
        writer.bits(indexedCodes ? indexedCodes.indexOf(code) : code, characterBits);
      }
    },
    join: (first, second) => first + second,
  });
}

export const listCoder = (range: AsnRange, item: PerCoder): PerCoder<readonly unknown[]> =>
  sizedCoder<readonly unknown[]>(range, {
    isAligned: false,
    sizeOf: (value) => value.length,
    read(reader, count) {
      reader.enter();
      const items: unknown[] = [];
      while (items.length < count) {
        reader.countValue();
        items.push(item.read(reader));
      }
      reader.leave();
      return items;
    },
    write(writer, value, from, count) {
      for (let index = from; index < from + count; index++) item.write(writer, value[index]);
    },
    join: (first, second) => first.concat(second),
  });
