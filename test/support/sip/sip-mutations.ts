// A seeded mutation fuzzer for SIP messages. It flips bits, deletes, duplicates and splices ranges, and inserts extreme
// numbers, separators and random bytes. Most results are almost valid SIP, which is the most effective at finding bugs.

import type { Rng } from '../../../node/base/rng.ts';

/** Larger results are truncated, because duplicating mutations can compound. */
const BYTES_MAX = 8192;

/** Tokens that commonly break parsers. */
const trickyTokens = [
  '\r\n',
  '\r\n\r\n',
  '\r\n ',
  '\n',
  '\r',
  '\0',
  '"',
  '\\',
  '<',
  '>',
  ';',
  ',',
  ';;',
  '%',
  '%0',
  '[',
  ']',
  ':',
  '@',
  '=',
  '*',
  ' ',
  '\t',
  '/',
  '?',
  '-1',
  '4294967296',
  '99999999999999999999',
  'é',
  '\ufeff',
  'sip:',
  'SIP/2.0',
  'Via: ',
  'l: 0\r\n',
  'Content-Length: 10\r\n',
  'Digest ',
].map((text) => Buffer.from(text));

type Mutation = (bytes: Buffer, rng: Rng, corpus: readonly Buffer[]) => Buffer;

function spliced(bytes: Buffer, from: number, to: number, middle: Uint8Array): Buffer {
  return Buffer.concat([bytes.subarray(0, from), middle, bytes.subarray(to)]);
}

const randomBytes = (rng: Rng, length: number): Buffer => Buffer.from(Array.from({ length }, () => rng.below(256)));
const randomOffset = (bytes: Buffer, rng: Rng): number => rng.below(bytes.length + 1);

/** Picks a random range of at most `lengthMax` bytes. */
function randomRange(bytes: Buffer, rng: Rng, lengthMax: number): readonly [number, number] {
  const from = randomOffset(bytes, rng);
  return [from, Math.min(bytes.length, from + rng.below(lengthMax + 1))];
}

const pick = (corpus: readonly Buffer[], rng: Rng): Buffer => corpus[rng.below(corpus.length)] as Buffer;

const mutations: readonly Mutation[] = [
  function flip(bytes, rng) {
    const flipped = Buffer.from(bytes);
    for (let round = rng.below(4); round >= 0 && flipped.length > 0; round--) {
      const offset = rng.below(flipped.length);
      flipped[offset] = (flipped[offset] as number) ^ (1 << rng.below(8));
    }
    return flipped;
  },
  (bytes, rng) => bytes.subarray(0, randomOffset(bytes, rng)),
  function cut(bytes, rng) {
    const [from, to] = randomRange(bytes, rng, 40);
    return spliced(bytes, from, to, Buffer.alloc(0));
  },
  function double(bytes, rng) {
    const [from, to] = randomRange(bytes, rng, 200);
    return spliced(bytes, from, from, bytes.subarray(from, to));
  },
  function stumble(bytes, rng) {
    const [from, to] = randomRange(bytes, rng, 2);
    return spliced(bytes, from, to, pick(trickyTokens, rng));
  },
  function borrow(bytes, rng, corpus) {
    const other = pick(corpus, rng);
    const [from, to] = randomRange(bytes, rng, 60);
    const [otherFrom, otherTo] = randomRange(other, rng, 200);
    return spliced(bytes, from, to, other.subarray(otherFrom, otherTo));
  },
  (bytes, rng, corpus) => Buffer.concat([bytes, pick(corpus, rng)]),
  function noise(bytes, rng) {
    const [from, to] = randomRange(bytes, rng, 20);
    return spliced(bytes, from, to, randomBytes(rng, rng.below(20)));
  },
];

/** Applies one to three mutations to a corpus message. One result in fifty is purely random bytes. */
export function mutated(rng: Rng, corpus: readonly Buffer[]): Buffer {
  if (rng.below(50) === 0) return randomBytes(rng, rng.below(300));
  let bytes = pick(corpus, rng);
  for (let round = rng.below(3); round >= 0; round--) bytes = (mutations[rng.below(mutations.length)] as Mutation)(bytes, rng, corpus);
  return bytes.length > BYTES_MAX ? bytes.subarray(0, BYTES_MAX) : bytes;
}
