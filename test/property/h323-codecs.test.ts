// Property tests for the H.323 codecs. Every field of every message survives a round trip, and corrupted bytes are
// either rejected or decoded to a value that can be encoded again. test/long/h323/h323-tables.test.ts checks the tables
// against the ITU definitions.

import { deepStrictEqual } from 'node:assert';
import { describe, expect, it } from 'vitest';
import { createRng, type Rng } from '../../node/base/rng.ts';
import { H323UserInformation } from '../../node/protocols/h323/codec/h225.ts';
import { MultimediaSystemControlMessage, OpenLogicalChannel } from '../../node/protocols/h323/codec/h245.ts';
import { decodePer, encodePer } from '../../node/protocols/h323/codec/per/codec.ts';
import type { AsnType } from '../../node/protocols/h323/codec/per/schema.ts';
import { decodeQ931, encodeQ931 } from '../../node/protocols/h323/codec/q931.ts';
import { RasMessage } from '../../node/protocols/h323/codec/ras.ts';
import { encodeTpkt, TpktFramer } from '../../node/protocols/h323/codec/tpkt.ts';
import { oneOf, pathsOf, randomBytes, randomValue } from '../support/h323/per-values.ts';
import { hex } from '../support/media/captures.ts';
import { scaledCases, seedOr } from '../support/seeds.ts';

const seed = seedOr(323);
const iterations = scaledCases(300);

function corrupt(rng: Rng, bytes: Uint8Array): Uint8Array {
  const at = rng.below(bytes.length);
  const spliced = (dropped: number, put: Uint8Array) => Buffer.concat([bytes.subarray(0, at), put, bytes.subarray(at + dropped)]);
  const lengthByte = oneOf(rng, [0, 1, 0x7f, 0x80, 0xbf, 0xc1, 0xc4, 0xff]);
  const mutated = oneOf(rng, [
    () => spliced(1, Uint8Array.of((bytes[at] ?? 0) ^ (1 << rng.below(8)))),
    () => spliced(1, Uint8Array.of(lengthByte)),
    () => spliced(rng.below(4), randomBytes(rng, rng.below(4))),
    () => spliced(bytes.length, randomBytes(rng, rng.below(2) * 40)),
    () => spliced(0, Buffer.concat(Array(rng.below(100)).fill(bytes.subarray(at, at + 1 + rng.below(6))))),
    () => spliced(0, Buffer.alloc(rng.below(rng.below(50) === 0 ? 65_536 : 64), lengthByte)),
  ])();
  return rng.below(3) === 0 ? corrupt(rng, mutated) : mutated;
}

/**
 * Runs `isAccepted` on corrupted inputs; it throws on a violation. Accepted and rejected inputs must both be common, or
 * the corruption tests nothing.
 */
function fuzz(corpus: readonly Uint8Array[], isAccepted: (bytes: Uint8Array, rng: Rng) => boolean): void {
  const rng = createRng(seed);
  let acceptedCount = 0;
  for (let iteration = 0; iteration < iterations; iteration++) {
    const bytes = corrupt(rng, oneOf(rng, corpus));
    try {
      if (isAccepted(bytes, rng)) acceptedCount++;
    } catch (cause) {
      throw new Error(`seed ${seed}, turn ${iteration}: ${Buffer.from(bytes).toString('hex', 0, 1000)}`, { cause });
    }
  }
  expect(Math.min(acceptedCount, iterations - acceptedCount)).toBeGreaterThan(iterations / 20);
}

describe.each(Object.entries<AsnType>({ H323UserInformation, RasMessage, MultimediaSystemControlMessage, OpenLogicalChannel }))(
  '%s',
  (_, type) => {
    const rng = createRng(seed);
    const values = pathsOf(type).map((path) => randomValue(type, { rng }, path));
    const corpus = values.map((value) => encodePer(type, value));

    it(`round-trips every field and does not reference the input buffer (seed ${seed})`, () => {
      expect(corpus.length).toBeGreaterThan(100);
      for (const [index, bytes] of corpus.entries()) {
        const received = Buffer.from(bytes);
        const result = decodePer(type, received);
        received.fill(0);
        deepStrictEqual(result, { ok: true, value: values[index], byteLength: bytes.length });
      }
    });

    it(`handles ${iterations} corrupted messages`, () => {
      fuzz(corpus, (bytes) => {
        const result = decodePer(type, bytes);
        if (!result.ok) return false;
        const reencoded = encodePer(type, result.value);
        deepStrictEqual(decodePer(type, reencoded), { ok: true, value: result.value, byteLength: reencoded.length });
        return true;
      });
    });
  },
);

const q931Messages = [
  hex('08020001 05 a1 040488188ca5 2803414200 6c0301a037 7003813439 7e000305abcd'),
  hex('08028001 7d 08028291 14010a 1c00 1e028088 2c0123 9e010100 96020100'),
];

it(`Q.931 handles ${iterations} corrupted messages`, () => {
  fuzz(q931Messages, (bytes) => {
    const result = decodeQ931(bytes);
    if (!result.ok) return false;
    const reencoded = decodeQ931(encodeQ931(result.value));
    // Encoding truncates the display element and sorts the other elements.
    const ignoredFields = { display: '', others: [] };
    deepStrictEqual(reencoded.ok && { ...reencoded.value, ...ignoredFields }, { ...result.value, ...ignoredFields });
    return true;
  });
});

it(`TPKT frames ${iterations} corrupted streams identically for any chunking`, () => {
  function framed(bytes: Uint8Array, chunkBytes: number) {
    const packets: string[] = [];
    const framer = new TpktFramer({ onPacket: (payload) => packets.push(Buffer.from(payload).toString('hex')) });
    let failure = null;
    for (let at = 0; at < bytes.length; at += chunkBytes) failure = framer.push(bytes.subarray(at, at + chunkBytes));
    return { packets, failure, pendingBytes: framer.pendingBytes };
  }
  fuzz([encodeTpkt([hex(''), ...q931Messages])], (bytes, rng) => {
    const whole = framed(bytes, bytes.length);
    deepStrictEqual(framed(bytes, 1 + rng.below(40)), whole);
    return whole.failure === null;
  });
});
