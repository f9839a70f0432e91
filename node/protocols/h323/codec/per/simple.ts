// PER coders for the primitive types NULL, BOOLEAN, INTEGER and OBJECT IDENTIFIER (ITU-T X.691, clauses 18, 12, 13 and
// 24). Like all coders, they can write any value that they have read, so a peer's value can be echoed unchecked.

import { bytesFor, PerError, type PerReader } from './reader.ts';
import type { AsnRange } from './schema.ts';
import type { PerWriter } from './writer.ts';

/** `read` and `write` throw a `PerError`. */
export interface PerCoder<Value = unknown> {
  read(reader: PerReader): Value;
  write(writer: PerWriter, value: Value): void;
  /** Only a SEQUENCE has it. See `constantPer`. */
  markConstant?(value: Value): void;
}

export const nullCoder: PerCoder<null> = { read: () => null, write: () => undefined };
export const booleanCoder: PerCoder<boolean> = { read: (reader) => reader.flag(), write: (writer, value) => writer.flag(value) };

function throwUnsupported(): never {
  throw new PerError('unsupported', 'not supported');
}

export const unsupportedCoder: PerCoder = { read: throwUnsupported, write: throwUnsupported };

/** Writes the extension bit of an extensible range, and returns whether `value` is within the range. */
export function writeExtensionBit(writer: PerWriter, { min, max, isExtensible }: AsnRange, value: number, label: string): boolean {
  const isInRange = value >= min && value <= max;
  if (isExtensible) writer.flag(!isInRange);
  else if (!isInRange) throw new PerError('invalid', `${label} ${value} is outside ${min}..${max}`);
  return isInRange;
}

export function integerCoder(range: AsnRange): PerCoder<number> {
  const { min, max, isExtensible } = range;
  return {
    read(reader) {
      if ((isExtensible && reader.flag()) || min === -Infinity) {
        const byteCount = reader.length();
        const value = reader.unsigned(byteCount);
        return value * 2 < 256 ** byteCount ? value : value - 256 ** byteCount;
      }
      return min + (max === Infinity ? reader.unsigned(reader.length()) : reader.constrainedNumber(max - min));
    },
    write(writer, value) {
      if (!Number.isSafeInteger(value)) throw new PerError('invalid', `${value} is not an integer`);
      const isSigned = !writeExtensionBit(writer, range, value, 'value') || min === -Infinity;
      if (isSigned) writer.numberWithLength(value, bytesFor(2 * (value < 0 ? -value - 1 : value)));
      else if (max === Infinity) writer.numberWithLength(value - min);
      else writer.constrainedNumber(value - min, max - min);
    },
  };
}

/** Decoding an arc takes quadratic time. An arc that holds a UUID has 19 bytes. */
const OID_BYTES_MAX = 127;
/** Cache size. The same few identifiers occur in every message. */
const OID_CACHE_SIZE_MAX = 256;

function memoize(convert: (from: string) => string): (from: string) => string {
  const cache = new Map<string, string>();
  return (from) => {
    let to = cache.get(from);
    if (to === undefined) {
      to = convert(from);
      if (cache.size === OID_CACHE_SIZE_MAX) cache.clear();
      cache.set(from, to);
    }
    return to;
  };
}

/** `contents` is the X.690 (8.19) encoding, one character per byte. Peers send it empty for an unset identifier. */
const decodeOid = memoize((contents) => {
  if (contents.charCodeAt(contents.length - 1) >= 0x80) throw new PerError('invalid', 'an object identifier ends inside an arc');
  const arcs: bigint[] = [];
  let arc = 0n;
  for (let index = 0; index < contents.length; index++) {
    const byte = contents.charCodeAt(index);
    arc = (arc << 7n) | BigInt(byte & 0x7f);
    if (byte >= 0x80) continue;
    if (arcs.length > 0) arcs.push(arc);
    else if (arc < 80n) arcs.push(arc / 40n, arc % 40n);
    else arcs.push(2n, arc - 80n);
    arc = 0n;
  }
  return arcs.join('.');
});

function encodeArc(arc: bigint, continuationBit = 0): string {
  return (arc > 0x7fn ? encodeArc(arc >> 7n, 0x80) : '') + String.fromCharCode(Number(arc & 0x7fn) | continuationBit);
}

const encodeOid = memoize((dotted) => {
  if (dotted === '') return '';
  if (!/^([01]\.[1-3]?\d|2\.\d+)(\.\d+)*$/.test(dotted)) throw new PerError('invalid', `${dotted} is not an object identifier`);
  const [first = 0n, second = 0n, ...rest] = dotted.split('.').map(BigInt);
  return [first * 40n + second, ...rest].map((arc) => encodeArc(arc)).join('');
});

export const oidCoder: PerCoder<string> = {
  read(reader) {
    const byteCount = reader.length();
    if (byteCount > OID_BYTES_MAX) throw new PerError('too-large', `an object identifier of ${byteCount} bytes`);
    const codes: number[] = [];
    while (codes.length < byteCount) codes.push(reader.bits(8));
    return decodeOid(String.fromCharCode(...codes));
  },
  write(writer, dotted) {
    const contents = encodeOid(dotted);
    writer.length(contents.length);
    for (let index = 0; index < contents.length; index++) writer.bits(contents.charCodeAt(index), 8);
  },
};
