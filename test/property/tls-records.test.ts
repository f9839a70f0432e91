// Fuzzes the TLS 1.3 record layer. Its result does not depend on how the bytes are split, it delivers nothing from a damaged
// record on, and no authentic content makes it throw.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../node/base/rng.ts';
import { TlsLibrary } from '../../node/protocols/native/tls-calls.ts';
import { tlsFastPath } from '../../node/protocols/tls/fast-path.ts';
import { RecordLayer } from '../../node/protocols/tls/record-layer.ts';
import { type CipherSuite, CONTENT_BYTES_MAX, CONTENT_TYPE, cipherSuiteOf, TrafficKey } from '../../node/protocols/tls/traffic-key.ts';
import { needFor } from '../support/prerequisites.ts';
import { scaledCases, seedOr } from '../support/seeds.ts';

const seed = seedOr(8446);
const CONNECTIONS = scaledCases(100);
const SUITES = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'];
const fastPath = needFor(tlsFastPath.get() === null ? 'needs Linux and the addon of koffi' : '');

const rng = createRng(seed);
const pick = <Item>(...items: Item[]): Item => items[rng.below(items.length)]!;
const keyOf = (suite: string): TrafficKey => new TrafficKey(cipherSuiteOf(suite) as CipherSuite, Buffer.alloc(32, seed));
let library: TlsLibrary | undefined;

function piecesOf(bytes: Buffer): Buffer[] {
  const pieces = [];
  for (let at = 0; at < bytes.length; at += pieces.at(-1)!.length) pieces.push(bytes.subarray(at, at + 1 + rng.below(pick(3, 40, 20_000))));
  return pieces;
}

/** Returns valid records with the plaintext of each, and the key for the next one. */
function validRecords(suite: string) {
  let key = keyOf(suite);
  const records: { bytes: Buffer; text: string }[] = [];
  const add = (type: number, content: Buffer, text = ''): void => {
    const inner = Buffer.concat([content, Buffer.of(type), Buffer.alloc(Math.min(pick(0, 9), CONTENT_BYTES_MAX - content.length))]);
    records.push({ bytes: Buffer.from(key.seal(inner.at(-1)!, inner.subarray(0, -1))), text });
  };
  for (let steps = 1 + rng.below(6); steps > 0; steps--) {
    const data = Buffer.alloc(pick(0, 1, rng.below(300), CONTENT_BYTES_MAX), pick(0, rng.below(256)));
    add(CONTENT_TYPE.applicationData, data, data.toString('latin1'));
    const ticket = pick([], [4, 0, 0, 14, 0, 0, 0, 60, 0, 0, 0, 0, 0, 0, 1, 7, 0, 0]);
    const keyUpdate = pick([], [24, 0, 0, 1, rng.below(2)]);
    for (const piece of piecesOf(Buffer.of(...ticket, ...keyUpdate))) add(CONTENT_TYPE.handshake, piece);
    if (keyUpdate.length > 0) key = key.next();
  }
  return { records, key, stream: Buffer.concat(records.map(({ bytes }) => bytes)) };
}

const textOf = (records: { text: string }[]): string => records.map(({ text }) => text).join('');

/** Like a real owner, the listener writes while it reads, and the input is overwritten after each call. */
function read(suite: string, pieces: Buffer[]) {
  const outcome = { text: '', ends: [] as unknown[] };
  library ??= new TlsLibrary();
  const keys = { client: keyOf(suite), server: keyOf(suite) };
  const layer = new RecordLayer(library, keys, {
    onCiphertext() {},
    onPlaintext(bytes) {
      layer.write(Buffer.from('reply'));
      outcome.text += bytes.toString('latin1');
    },
    onTlsEnd: (error) => outcome.ends.push(error?.code),
  });
  for (const piece of pieces) {
    const input = Buffer.from(piece);
    layer.receive(input);
    input.fill(0xff);
  }
  // node:tls would report a leftover error on one of its own connections.
  expect(library.calls.ERR_peek_error()).toBe(0);
  return outcome;
}

describe.skipIf(fastPath.isMissing).each(SUITES)(fastPath.title(`%s, seed ${seed}`), (suite) => {
  it('reads valid records in any pieces', () => {
    for (let count = 0; count < CONNECTIONS; count++) {
      const { records, stream } = validRecords(suite);
      expect(read(suite, piecesOf(stream))).toEqual({ text: textOf(records), ends: [] });
    }
  });

  it('fails at a record with a flipped bit', () => {
    for (let count = 0; count < CONNECTIONS; count++) {
      const { records } = validRecords(suite);
      const index = rng.below(records.length);
      const damaged = records[index]!.bytes;
      damaged[rng.below(pick(5, damaged.length))]! ^= 1 << rng.below(8);
      // The filler completes a record whose length has grown.
      const stream = Buffer.concat([...records.map(({ bytes }) => bytes), Buffer.alloc(CONTENT_BYTES_MAX)]);
      expect(read(suite, piecesOf(stream))).toEqual({ text: textOf(records.slice(0, index)), ends: [expect.stringMatching(/^ERR_SSL_/)] });
    }
  });

  it('ends at most once, whatever authentic records contain', () => {
    for (let count = 0; count < CONNECTIONS; count++) {
      const { key, stream: start } = validRecords(suite);
      const content = () => Uint8Array.from({ length: rng.below(7) }, () => pick(0, 0, 0, 1, 4, 24, rng.below(256)));
      const arbitrary = Array.from({ length: 4 }, () => Buffer.from(key.seal(pick(0, 20, 21, 22, 22, 23), content())));
      const stream = Buffer.concat([start, ...arbitrary]);
      const outcome = read(suite, [stream]);
      expect(outcome.ends.length).toBeLessThanOrEqual(1);
      expect(read(suite, piecesOf(stream))).toEqual(outcome);
    }
  });
});
