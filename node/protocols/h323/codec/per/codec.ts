// Encodes and decodes the types of schema.ts with the aligned Packed Encoding Rules (ITU-T X.691). A type is compiled
// to a tree of coders on first use. Invalid input yields a failure value. Encoding an invalid value fails an assertion,
// so user input must be validated beforehand.

import { AssertionFailure, unreachable } from '../../../../base/assert.ts';
import { PerError, type PerFailureKind, PerReader } from './reader.ts';
import type { AsnDescriptor, AsnFields, AsnType } from './schema.ts';
import { booleanCoder, integerCoder, nullCoder, oidCoder, type PerCoder, unsupportedCoder } from './simple.ts';
import { bitsCoder, listCoder, octetsCoder, textCoder } from './sized.ts';
import { choiceCoder, opaqueCoder, openCoder, type PerMember, sequenceCoder } from './structured.ts';
import { PerWriter } from './writer.ts';

export { choiceName } from './structured.ts';

export interface PerFailure {
  readonly kind: PerFailureKind;
  /** For example `setup.conferenceID: truncated`. Never contains text from the peer. */
  readonly detail: string;
}

export type PerResult<Value> =
  { readonly ok: true; readonly value: Value; readonly byteLength: number } | { readonly ok: false; readonly failure: PerFailure };

/** Four times the maximum of TPKT or UDP. Joining the fragments of a long value takes quadratic time. */
const MESSAGE_BYTES_MAX = 256 * 1024;
const PATH_NAMES_MAX = 6;

const coders = new WeakMap<AsnDescriptor, PerCoder>();
const sharedWriter = new PerWriter();

/** Encodes a value into a new buffer. */
export function encodePer<Value>(type: AsnType<Value>, value: NoInfer<Value>): Uint8Array {
  sharedWriter.atBit = 0;
  try {
    coderOf(type).write(sharedWriter, value);
  } catch (thrown) {
    throw thrown instanceof PerError ? new AssertionFailure(`cannot encode ${formatPerError(thrown)}`) : thrown;
  }
  sharedWriter.finishEncoding(0);
  return sharedWriter.copy(0);
}

/** Decodes one value from the start of `bytes`. Another may follow at `byteLength`. The value does not reference `bytes`. */
export function decodePer<Value>(type: AsnType<Value>, bytes: Uint8Array): PerResult<Value> {
  if (bytes.length > MESSAGE_BYTES_MAX)
    return { ok: false, failure: { kind: 'too-large', detail: `more than ${MESSAGE_BYTES_MAX} bytes` } };
  const reader = new PerReader(bytes);
  try {
    reader.requireBits(8);
    const value = coderOf(type).read(reader) as Value;
    return { ok: true, value, byteLength: Math.max((reader.atBit + 7) >> 3, 1) };
  } catch (thrown) {
    if (!(thrown instanceof PerError)) throw thrown;
    return { ok: false, failure: { kind: thrown.kind, detail: formatPerError(thrown) } };
  }
}

/** Marks a SEQUENCE value as immutable. It is encoded once, and its bits are copied into every message that contains it. */
export function constantPer<Value extends object>(type: AsnType<Value>, value: NoInfer<Value>): Value {
  coderOf(type).markConstant?.(value);
  return value;
}

function formatPerError({ path, reason }: PerError): string {
  return path.length === 0 ? reason : `${path.slice(0, PATH_NAMES_MAX).reverse().join('.')}: ${reason}`;
}

function coderOf({ shape: descriptor }: AsnType): PerCoder {
  let coder = coders.get(descriptor);
  if (coder === undefined) {
    coder = createCoder(descriptor);
    coders.set(descriptor, coder);
  }
  return coder;
}

const openCoderOf = (inner: AsnType): PerCoder => (inner.shape.kind === 'opaque' ? opaqueCoder : openCoder(coderOf(inner)));

function membersOf(fields: AsnFields, toCoder: (type: AsnType) => PerCoder): PerMember[] {
  return Object.entries(fields).map(([name, type]) => ({ name, coder: toCoder(type), isOptional: 'isOptional' in type }));
}

function createCoder(descriptor: AsnDescriptor): PerCoder {
  switch (descriptor.kind) {
    case 'null':
      return nullCoder;
    case 'boolean':
      return booleanCoder;
    case 'oid':
      return oidCoder;
    case 'unsupported':
      return unsupportedCoder;
    case 'integer':
      return integerCoder(descriptor.range);
    case 'octets':
      return octetsCoder(descriptor.range);
    case 'bits':
      return bitsCoder(descriptor.range);
    case 'text':
      return textCoder(descriptor.range, descriptor.codeMax, descriptor.alphabet);
    case 'list':
      return listCoder(descriptor.range, coderOf(descriptor.item));
    case 'sequence':
    case 'choice': {
      const root = membersOf(descriptor.root, coderOf);
      const additions = descriptor.additions && membersOf(descriptor.additions, openCoderOf);
      return descriptor.kind === 'sequence' ? sequenceCoder(root, additions) : choiceCoder(root, additions);
    }
    case 'open':
      return openCoderOf(descriptor.inner);
    case 'recursive': {
      const type = descriptor.resolve();
      return { read: (reader) => coderOf(type).read(reader), write: (writer, value) => coderOf(type).write(writer, value) };
    }
    case 'opaque':
      throw new AssertionFailure('only extension additions and open types have a length, so only they can be opaque');
    default:
      return unreachable(descriptor);
  }
}
