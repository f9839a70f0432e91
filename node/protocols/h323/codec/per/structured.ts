// PER coders for SEQUENCE, CHOICE and open types (ITU-T X.691, clauses 19, 23 and 11.2). Extension additions are
// length-prefixed, so one that is unknown or has unsupported content is kept as bytes and re-encoded in place.

import { FRAGMENT_SIZE, PerError, type PerReader } from './reader.ts';
import type { BitString, OtherVersion, UnknownExtension } from './schema.ts';
import type { PerCoder } from './simple.ts';
import { octetsCoder } from './sized.ts';
import type { PerWriter } from './writer.ts';

export interface PerMember {
  readonly name: string;
  /** For an addition, the coder of the enclosing open type. */
  readonly coder: PerCoder;
  readonly isOptional: boolean;
}

type Sequence = Record<string, unknown> & { otherVersion?: OtherVersion };
type Choice = Record<string, unknown> & { unknownExtension?: UnknownExtension };

/** An open type that is not decoded. */
export const opaqueCoder = octetsCoder({ min: 0, max: Infinity });

export const openCoder = (inner: PerCoder): PerCoder => ({
  read(reader) {
    const { bytes, atBit, endBit } = reader;
    const byteCount = reader.length();
    let fromBit = 0;
    if (byteCount < FRAGMENT_SIZE) {
      fromBit = reader.skip(byteCount * 8);
      reader.endBit = reader.atBit;
    } else {
      reader.atBit = atBit;
      reader.bytes = opaqueCoder.read(reader);
      reader.endBit = reader.bytes.length * 8;
    }
    const nextBit = reader.atBit;
    reader.atBit = fromBit;
    try {
      return inner.read(reader);
    } finally {
      reader.bytes = bytes;
      reader.atBit = nextBit;
      reader.endBit = endBit;
    }
  },
  /** Writes in place after a one-byte length, and moves the encoding if the length needs more bytes. */
  write(writer, value) {
    writer.align();
    const lengthAt = writer.reserve(8) >> 3;
    inner.write(writer, value);
    const byteCount = writer.finishEncoding(lengthAt + 1);
    if (byteCount < 0x80) writer.replaceByte(lengthAt, byteCount);
    else {
      const encoding = writer.copy(lengthAt + 1);
      writer.atBit = lengthAt * 8;
      opaqueCoder.write(writer, encoding);
    }
  },
});

function addPathSegment(name: string, thrown: unknown): unknown {
  if (thrown instanceof PerError) thrown.path.push(name);
  return thrown;
}

function readMember(reader: PerReader, { name, coder }: PerMember, target: Record<string, unknown>): void {
  try {
    target[name] = coder.read(reader);
  } catch (thrown) {
    throw addPathSegment(name, thrown);
  }
}

function writeMember(writer: PerWriter, { name, coder }: PerMember, value: unknown): void {
  try {
    coder.write(writer, value);
  } catch (thrown) {
    throw addPathSegment(name, thrown);
  }
}

/** Returns false, with the reader's position restored, if the addition must be kept as bytes. */
function tryReadAddition(reader: PerReader, member: PerMember | undefined, target: Record<string, unknown>): boolean {
  if (member === undefined) return false;
  const { atBit, depth } = reader;
  try {
    readMember(reader, member, target);
    return true;
  } catch (thrown) {
    if (!(thrown instanceof PerError) || thrown.kind !== 'unsupported') throw thrown;
    reader.atBit = atBit;
    reader.depth = depth;
    return false;
  }
}

/** The longest H.323 sequence has about thirty. */
const ADDITIONS_MAX = 256;

export function sequenceCoder(root: readonly PerMember[], additions: readonly PerMember[] | undefined): PerCoder<Sequence> {
  const optionalCount = root.filter((member) => member.isOptional).length;
  /** Padding depends on the bit offset at which a value starts, so a constant has up to eight encodings. */
  const constantEncodings = new WeakMap<object, BitString[]>();
  return {
    read(reader) {
      reader.enter();
      const value: Sequence = {};
      const isExtended = additions !== undefined && reader.flag();
      let presenceBit = reader.skip(optionalCount);
      for (const member of root) if (!member.isOptional || reader.isSet(presenceBit++)) readMember(reader, member, value);
      if (isExtended) readAdditions(reader, additions, value);
      reader.leave();
      return value;
    },
    write(writer, value) {
      const fromBit = writer.atBit;
      const encodings = constantEncodings.get(value);
      const cached = encodings?.[fromBit & 7];
      if (cached) return writer.appendBits(cached);
      const extensionBit = writer.reserve(additions ? 1 : 0);
      let presenceBit = writer.reserve(optionalCount);
      for (const member of root) {
        const field = value[member.name];
        if (field !== undefined) {
          if (member.isOptional) writer.set(presenceBit);
          writeMember(writer, member, field);
        } else if (!member.isOptional) throw new PerError('invalid', `${member.name} is missing`);
        if (member.isOptional) presenceBit++;
      }
      if (additions && maybeWriteAdditions(writer, additions, value)) writer.set(extensionBit);
      if (encodings) encodings[fromBit & 7] = writer.bitsSince(fromBit);
    },
    markConstant: (value) => constantEncodings.set(value, []),
  };
}

function readAdditions(reader: PerReader, additions: readonly PerMember[], target: Sequence): void {
  const additionCount = reader.flag() ? reader.length() : reader.bits(6) + 1;
  if (additionCount === 0 || additionCount > ADDITIONS_MAX) throw new PerError('invalid', `${additionCount} additions`);
  const presenceBit = reader.skip(additionCount);
  const unknown: UnknownExtension[] = [];
  for (let index = 0; index < additionCount; index++) {
    if (!reader.isSet(presenceBit + index)) continue;
    reader.countValue();
    if (!tryReadAddition(reader, additions[index], target)) unknown.push({ index, bytes: opaqueCoder.read(reader) });
  }
  if (additionCount !== additions.length || unknown.length > 0) target.otherVersion = { additionCount, unknown };
}

function maybeWriteAdditions(writer: PerWriter, additions: readonly PerMember[], value: Sequence): boolean {
  const { otherVersion } = value;
  const usedCount = additions.findLastIndex((member) => value[member.name] !== undefined) + 1;
  if (usedCount === 0 && otherVersion === undefined) return false;
  const count = Math.max(usedCount, otherVersion?.additionCount ?? additions.length);
  writer.flag(count > 64);
  if (count > 64) writer.length(count);
  else writer.bits(count - 1, 6);
  const presenceBit = writer.reserve(count);
  for (let index = 0; index < count; index++) {
    const member = index < usedCount ? additions[index] : undefined;
    const field = member && value[member.name];
    const unknownAddition = otherVersion?.unknown.find((each) => each.index === index);
    if (member && field !== undefined) writeMember(writer, member, field);
    else if (unknownAddition) opaqueCoder.write(writer, unknownAddition.bytes);
    else continue;
    writer.set(presenceBit + index);
  }
  return true;
}

/** Returns the name of a CHOICE value's alternative, or `unknownExtension` for an unknown one. */
export function choiceName<Value extends object>(value: Value): keyof Value & string {
  for (const name in value) if (value[name] !== undefined) return name;
  throw new PerError('invalid', 'no alternative is chosen');
}

export function choiceCoder(root: readonly PerMember[], additions: readonly PerMember[] | undefined): PerCoder<Choice> {
  const members = root.concat(additions ?? []);
  const indexes = new Map(members.map(({ name }, index) => [name, index]));
  const isExtensible = additions !== undefined;
  const writeIndex = (writer: PerWriter, index: number): void => {
    if (isExtensible) writer.flag(index >= root.length);
    if (index < root.length) writer.constrainedNumber(index, root.length - 1);
    else writer.smallNumber(index - root.length);
  };
  return {
    read(reader) {
      reader.enter();
      const value: Choice = {};
      if (isExtensible && reader.flag()) {
        const index = reader.smallNumber();
        const isKnown = tryReadAddition(reader, additions[index], value);
        if (!isKnown) value.unknownExtension = { index, bytes: opaqueCoder.read(reader) };
      } else readMember(reader, root[reader.constrainedNumber(root.length - 1)] as PerMember, value);
      reader.leave();
      return value;
    },
    write(writer, value) {
      const name = choiceName(value);
      const index = indexes.get(name);
      if (index !== undefined) {
        writeIndex(writer, index);
        writeMember(writer, members[index] as PerMember, value[name]);
      } else if (isExtensible && value.unknownExtension) {
        writeIndex(writer, root.length + value.unknownExtension.index);
        opaqueCoder.write(writer, value.unknownExtension.bytes);
      } else throw new PerError('invalid', `${name} is not an alternative of this choice`);
    },
  };
}
