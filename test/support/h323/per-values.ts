// Generates random values for any PER type, and the paths to each of its fields, so that every field is tested
// automatically.

import { unreachable } from '../../../node/base/assert.ts';
import type { Rng } from '../../../node/base/rng.ts';
import type { AsnDescriptor, AsnRange, AsnType } from '../../../node/protocols/h323/codec/per/schema.ts';

/** Names of fields and alternatives, outermost first. */
export type FieldPath = readonly string[];

export interface RandomValueOptions {
  readonly rng: Rng;
  /** Whether an optional field or an alternative that is not on the path may be drawn. */
  readonly allows?: (name: string, type: AsnType) => boolean;
  /** Returns a value to use instead of a random one. */
  readonly given?: (name: string, type: AsnType) => unknown;
}

export const randomBytes = (rng: Rng, count: number): Uint8Array => new Uint8Array(count).map(() => rng.below(256));
export const oneOf = <Item>(rng: Rng, items: readonly Item[]): Item => items[rng.below(items.length)] as Item;

export const membersOf = (shape: AsnDescriptor): [string, AsnType][] =>
  'root' in shape ? Object.entries({ ...shape.root, ...shape.additions }) : [];

function isPossible({ shape }: AsnType): boolean {
  return shape.kind === 'choice' ? membersOf(shape).some(([, type]) => isPossible(type)) : shape.kind !== 'unsupported';
}

/** Returns the path to every member of every type within `type`. A type that occurs in several places is expanded only at the first. */
export function pathsOf({ shape }: AsnType, seen = new Set<AsnDescriptor>()): FieldPath[] {
  if (shape.kind === 'list') return pathsOf(shape.item, seen);
  if (shape.kind === 'open') return pathsOf(shape.inner, seen);
  if (shape.kind === 'recursive') return pathsOf(shape.resolve(), seen);
  const members = seen.has(shape) ? [] : membersOf(shape).filter(([, type]) => isPossible(type));
  seen.add(shape);
  return members.length === 0 ? [[]] : members.flatMap(([name, type]) => pathsOf(type, seen).map((path) => [name, ...path]));
}

/** Favors the ends of the range, and covers every encoded length. */
function randomInteger(rng: Rng, range: AsnRange): number {
  const min = Math.max(range.min, -(2 ** 31));
  const max = range.max === Infinity ? 2 ** 31 - 1 : range.max;
  const span = Math.min(max - min + 1, 256 ** (1 + rng.below(4)));
  return oneOf(rng, [min, max, min + Math.floor(rng.float() * span), min + Math.floor(rng.float() * (max - min))]);
}

const randomSize = (rng: Rng, { min, max }: AsnRange): number => Math.min(min + rng.below(rng.below(16) === 0 ? 200 : 8), max);

/** Returns a value that contains the member at `path`. Values get sparser with depth, so that recursive types terminate. */
export function randomValue(type: AsnType, draw: RandomValueOptions, path: FieldPath = [], depth = 0): unknown {
  const { shape } = type;
  const { rng, allows, given } = draw;
  const isAllowed = ([name, member]: [string, AsnType]): boolean => isPossible(member) && (allows?.(name, member) ?? true);
  const fillMembers = (members: [string, AsnType][]): unknown =>
    Object.fromEntries(
      members.map(([name, member]) => [
        name,
        given?.(name, member) ?? randomValue(member, draw, name === path[0] ? path.slice(1) : [], depth + 1),
      ]),
    );
  switch (shape.kind) {
    case 'null':
      return null;
    case 'boolean':
      return rng.below(2) === 0;
    case 'integer':
      return randomInteger(rng, shape.range);
    case 'oid':
      return `1.3.9999.${rng.below(200)}.${rng.below(2 ** 24)}`;
    case 'opaque':
      return randomBytes(rng, 1 + rng.below(6));
    case 'octets':
      return randomBytes(rng, randomSize(rng, shape.range));
    case 'bits': {
      const bitCount = randomSize(rng, shape.range);
      const bytes = randomBytes(rng, Math.ceil(bitCount / 8));
      return { bytes: bytes.map((byte, at) => (at === bitCount >> 3 ? byte & (0xff00 >> (bitCount & 7)) : byte)), bitCount };
    }
    case 'text': {
      const alphabet = [...(shape.alphabet ?? (shape.codeMax > 0xff ? 'Room7éЖ会' : 'Room7.:z'))];
      return Array.from({ length: randomSize(rng, shape.range) }, () => oneOf(rng, alphabet)).join('');
    }
    case 'list': {
      const count = Math.max(shape.range.min, path.length > 0 ? 1 : 0, depth < 10 ? rng.below(3) : 0);
      return Array.from({ length: Math.min(count, shape.range.max) }, () => randomValue(shape.item, draw, path, depth + 1));
    }
    case 'sequence': {
      const isNeeded = ([name, member]: [string, AsnType]): boolean =>
        name === path[0] || (name in shape.root && !('isOptional' in member));
      return fillMembers(membersOf(shape).filter((member) => isNeeded(member) || (rng.below(3) === 0 && isAllowed(member))));
    }
    case 'choice':
      return fillMembers([
        oneOf(
          rng,
          membersOf(shape).filter((member) => (path.length > 0 ? member[0] === path[0] : isAllowed(member))),
        ),
      ]);
    case 'open':
      return randomValue(shape.inner, draw, path, depth);
    case 'recursive':
      return randomValue(shape.resolve(), draw, path, depth);
    case 'unsupported':
      throw new Error('a PER type requires an unsupported field');
    default:
      return unreachable(shape);
  }
}
