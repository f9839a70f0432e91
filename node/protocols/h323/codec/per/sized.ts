// PER coders for the sized types: bit, octet and character strings, and lists (ITU-T X.691, clauses 16, 17, 30 and 20).
// They share the length encoding and fragmentation (11.9), and differ in their items and alignment.

import { bitsFor, FRAGMENT_SIZE, PerError, type PerReader } from './reader.ts';
import type { AsnRange, BitString } from './schema.ts';
import { type PerCoder, writeExtensionBit } from './simple.ts';
import type { PerWriter } from './writer.ts';

/** A size with a larger upper bound is encoded as unconstrained. */
const CONSTRAINED_MAX = 65_535;

abstract class SizedCoder<Value> implements PerCoder<Value> {
  readonly #range: AsnRange;
  readonly #isAligned: boolean;

  constructor(range: AsnRange, isAligned: boolean) {
    this.#range = range;
    this.#isAligned = isAligned;
  }

  protected abstract sizeOf(value: Value): number;
  protected abstract readItems(reader: PerReader, count: number): Value;
  protected abstract writeItems(writer: PerWriter, value: Value, from: number, count: number): void;
  protected abstract join(first: Value, second: Value): Value;

  read(reader: PerReader): Value {
    const { min, max, isExtensible } = this.#range;
    if (isExtensible && reader.flag()) return this.#readFragments(reader, 0, Infinity);
    if (max > CONSTRAINED_MAX) return this.#readFragments(reader, min, max);
    const count = min + reader.constrainedNumber(max - min);
    if (this.#isAligned && count > 0) reader.align();
    return this.readItems(reader, count);
  }

  write(writer: PerWriter, value: Value): void {
    const { min, max } = this.#range;
    const size = this.sizeOf(value);
    if (writeExtensionBit(writer, this.#range, size, 'size') && max <= CONSTRAINED_MAX) {
      writer.constrainedNumber(size - min, max - min);
      if (this.#isAligned && size > 0) writer.align();
      this.writeItems(writer, value, 0, size);
      return;
    }
    for (let from = 0, count = FRAGMENT_SIZE; count >= FRAGMENT_SIZE; from += count) {
      count = writer.length(size - from);
      this.writeItems(writer, value, from, count);
    }
  }

  #readFragments(reader: PerReader, min: number, max: number): Value {
    let count = reader.length();
    let value = this.readItems(reader, count);
    while (count >= FRAGMENT_SIZE) {
      count = reader.length();
      value = this.join(value, this.readItems(reader, count));
    }
    const size = this.sizeOf(value);
    if (size < min || size > max) throw new PerError('invalid', `size ${size} is outside ${min}..${max}`);
    return value;
  }
}

const joinBytes = (first: Uint8Array, second: Uint8Array): Uint8Array => new Uint8Array(Buffer.concat([first, second]));

export class OctetsCoder extends SizedCoder<Uint8Array> {
  constructor(range: AsnRange) {
    super(range, range.min !== range.max || range.max > 2);
  }

  protected sizeOf(value: Uint8Array): number {
    return value.length;
  }

  protected readItems(reader: PerReader, count: number): Uint8Array {
    return reader.field(count * 8);
  }

  protected writeItems(writer: PerWriter, value: Uint8Array, from: number, count: number): void {
    writer.field(value, from, count * 8);
  }

  protected join(first: Uint8Array, second: Uint8Array): Uint8Array {
    return joinBytes(first, second);
  }
}

export class BitsCoder extends SizedCoder<BitString> {
  constructor(range: AsnRange) {
    super(range, range.min !== range.max || range.max > 16);
  }

  protected sizeOf(value: BitString): number {
    return value.bitCount;
  }

  protected readItems(reader: PerReader, bitCount: number): BitString {
    return { bytes: reader.field(bitCount), bitCount };
  }

  protected writeItems(writer: PerWriter, value: BitString, from: number, count: number): void {
    writer.field(value.bytes, from >> 3, count);
  }

  protected join(first: BitString, second: BitString): BitString {
    return { bytes: joinBytes(first.bytes, second.bytes), bitCount: first.bitCount + second.bitCount };
  }
}

export class TextCoder extends SizedCoder<string> {
  readonly #codeMax: number;
  readonly #characterBits: number;
  /** In ascending order. */
  readonly #permitted: readonly number[] | undefined;
  /** Characters are encoded by their index in the alphabet if their codes do not fit (30.5.4). */
  readonly #indexedCodes: readonly number[] | undefined;

  constructor(range: AsnRange, codeMax: number, alphabet: string | undefined) {
    const permitted = alphabet
      ?.split('')
      .sort()
      .map((character) => character.charCodeAt(0));
    const neededBits = bitsFor(permitted ? permitted.length - 1 : codeMax);
    const characterBits = [1, 2, 4, 8].find((each) => each >= neededBits) ?? 16;
    super(range, range.min === range.max ? range.max * characterBits > 16 : range.max * characterBits >= 16);
    this.#codeMax = codeMax;
    this.#characterBits = characterBits;
    this.#permitted = permitted;
    this.#indexedCodes = permitted?.some((code) => bitsFor(code) > characterBits) ? permitted : undefined;
  }

  protected sizeOf(value: string): number {
    return value.length;
  }

  protected readItems(reader: PerReader, count: number): string {
    reader.requireBits(count * this.#characterBits);
    // Joined at the end, because a string built with `+=` stays a rope for as long as a call retains it.
    const characters: string[] = [];
    while (characters.length < count) {
      const encoded = reader.bits(this.#characterBits);
      characters.push(String.fromCharCode(this.#validateCode(this.#indexedCodes ? this.#indexedCodes[encoded] : encoded)));
    }
    return characters.join('');
  }

  protected writeItems(writer: PerWriter, value: string, from: number, count: number): void {
    for (let index = from; index < from + count; index++) {
      const code = this.#validateCode(value.charCodeAt(index));
      writer.bits(this.#indexedCodes ? this.#indexedCodes.indexOf(code) : code, this.#characterBits);
    }
  }

  protected join(first: string, second: string): string {
    return first + second;
  }

  #validateCode(code: number | undefined): number {
    if (code !== undefined && (this.#permitted ? this.#permitted.includes(code) : code <= this.#codeMax)) return code;
    throw new PerError('invalid', 'a character outside the alphabet');
  }
}

export class ListCoder extends SizedCoder<readonly unknown[]> {
  readonly #item: PerCoder;

  constructor(range: AsnRange, item: PerCoder) {
    super(range, false);
    this.#item = item;
  }

  protected sizeOf(value: readonly unknown[]): number {
    return value.length;
  }

  protected readItems(reader: PerReader, count: number): unknown[] {
    reader.enter();
    const items: unknown[] = [];
    while (items.length < count) {
      reader.countValue();
      items.push(this.#item.read(reader));
    }
    reader.leave();
    return items;
  }

  protected writeItems(writer: PerWriter, value: readonly unknown[], from: number, count: number): void {
    for (let index = from; index < from + count; index++) this.#item.write(writer, value[index]);
  }

  protected join(first: readonly unknown[], second: readonly unknown[]): unknown[] {
    return first.concat(second);
  }
}
