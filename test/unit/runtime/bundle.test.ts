// Bundles come from other machines, so paths that escape the folder, oversized bundles and hash mismatches must be
// rejected. Packed files must be unpacked byte for byte.

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encode } from '@ipld/dag-cbor';
import { afterAll, describe, expect, it } from 'vitest';
import { fail, ok } from '../../../node/base/errors.ts';
import type { Manifest } from '../../../node/core/messages.ts';
import { BLOB_CHUNK_BYTES, type BlobStore, createBlobStore } from '../../../node/runtime/blobs.ts';
import { fetchBundle, linkExtras } from '../../../node/runtime/load-run.ts';
import { removeBundles } from '../../../node/runtime/remove-bundles.ts';
import { type Bundle, decodeBundle, encodeBundle, packBundle, sha256Hex, unpackBundle } from '../../../node/runtime/scenario-bundle.ts';
import { createManualRuntimeClock } from '../../../tools/sim/runtime/manual-runtime-clock.ts';

const folder = mkdtempSync(join(tmpdir(), 'quilt-bundle-'));
afterAll(() => rmSync(folder, { recursive: true }));
mkdirSync(join(folder, 'data'));
writeFileSync(join(folder, 'data', 'rows.csv'), 'a,b\n1,2\n');
writeFileSync(join(folder, 'run.sh'), '#!/bin/sh\n', { mode: 0o700 });
const pack = (...paths: string[]) =>
  packBundle({ scenarioPath: join(folder, 's.yaml'), scenarioText: 'name: s\n', variables: { v: '1' }, tags: { t: '2' }, paths });

describe('a bundle', () => {
  it('includes the files of a scenario', () => {
    const packed = pack('run.sh', './data/rows.csv');
    if (!packed.ok) throw new Error('not packed');
    const bytes = encodeBundle(packed.value);
    const decoded = decodeBundle(bytes);
    if (!decoded.ok) throw new Error('not decoded');
    expect(decoded.value).toEqual(packed.value);
    const unpacked = unpackBundle(decoded.value, sha256Hex(bytes), join(folder, 'bundles'));
    expect(readFileSync(join(unpacked, 'data', 'rows.csv'), 'utf8')).toBe('a,b\n1,2\n');
    expect(statSync(join(unpacked, 'run.sh')).mode & 0o100).toBe(0o100);
    expect(unpackBundle(decoded.value, sha256Hex(bytes), join(folder, 'bundles'))).toBe(unpacked);
  });

  it('has the same bytes regardless of file order', () => {
    const one = pack('run.sh', 'data/rows.csv');
    const other = pack('data/rows.csv', 'run.sh');
    if (!one.ok || !other.ok) throw new Error('not packed');
    expect(sha256Hex(encodeBundle(one.value))).toBe(sha256Hex(encodeBundle(other.value)));
  });

  it('reports every file that it cannot include', () => {
    const packed = pack('../outside', '/etc/hostname', 'missing.csv');
    expect(packed.ok ? [] : packed.problems.map(({ code }) => code)).toEqual([
      'QUILT_BUNDLE_OUTSIDE',
      'QUILT_BUNDLE_OUTSIDE',
      'QUILT_BUNDLE_FILE',
    ]);
  });

  const valid: Bundle = { scenarioFile: 's.yaml', scenarioText: '', variables: {}, tags: {}, files: [] };
  const file = (path: string) => ({ path, bytes: new Uint8Array(), executable: false });
  it.each([
    ['not a bundle', [1, 2]],
    ['a scenario outside the folder', { ...valid, scenarioFile: '../s.yaml' }],
    ['a file outside the folder', { ...valid, files: [file('../../x')] }],
    ['an absolute path', { ...valid, files: [file('/x')] }],
    ['a file without content', { ...valid, files: [{ path: 'x' }] }],
    ['a variable that is not a string', { ...valid, variables: { x: 1 } }],
  ])('is rejected: %s', (_what, value) => {
    expect(decodeBundle(encode(value))).toMatchObject({ ok: false, problems: [{ code: 'QUILT_BUNDLE_BAD' }] });
  });

  it('is rejected when it is garbage', () => {
    expect(decodeBundle(new Uint8Array(1000).fill(0xff)).ok).toBe(false);
  });
});

describe('removing the bundles of a data folder', () => {
  function unpackInto(dataFolder: string): string {
    const packed = pack('run.sh', 'data/rows.csv');
    if (!packed.ok) throw new Error('not packed');
    const blobs = createBlobStore(join(dataFolder, 'blobs'), async () => fail(), Number);
    return unpackBundle(packed.value, blobs.put(encodeBundle(packed.value)), join(dataFolder, 'bundles'));
  }

  it('deletes the blob, the unpacked files and private files, but not what the extras link to', () => {
    const dataFolder = mkdtempSync(join(folder, 'node-'));
    const unpacked = unpackInto(dataFolder);
    linkExtras(join(folder, 'data'), unpacked);
    writeFileSync(join(unpacked, 'data', '.quilt-private-sipp.xml'), 'password');
    expect(removeBundles(dataFolder)).toBeNull();
    expect(readdirSync(dataFolder)).toEqual([]);
    expect(readdirSync(join(folder, 'data'))).toEqual(['rows.csv']);
  });

  it('keeps the files of programs and users, and lets a restarted node unpack again', () => {
    const dataFolder = mkdtempSync(join(folder, 'node-'));
    const unpacked = unpackInto(dataFolder);
    writeFileSync(join(unpacked, 'result.log'), 'output');
    writeFileSync(join(dataFolder, 'blobs', 'mine.txt'), 'mine');
    expect(removeBundles(dataFolder)).toBeNull();
    expect([readdirSync(unpacked), readdirSync(join(dataFolder, 'blobs'))]).toEqual([['result.log'], ['mine.txt']]);
    expect(readdirSync(unpackInto(dataFolder)).sort()).toEqual(['data', 'result.log', 'run.sh', 's.yaml']);
  });
});

describe('blobs', () => {
  it('are requested from one peer after another until the hash matches', async () => {
    const bytes = new Uint8Array([1, 2, 3]);
    const requested: string[] = [];
    const blobs = createBlobStore(
      join(folder, 'blobs'),
      async (peer) => {
        requested.push(peer);
        if (peer === 'away') return fail({ code: 'QUILT_X', message: '' });
        return ok(peer === 'liar' ? new Uint8Array([9]) : bytes);
      },
      () => 0,
    );
    const hash = sha256Hex(bytes);
    expect(await blobs.fetch(hash, ['away', 'liar'])).toMatchObject({
      ok: false,
      problems: [{ code: 'QUILT_BLOB_MISSING' }, {}, { code: 'QUILT_BLOB_MISMATCH' }],
    });
    expect(await blobs.fetch(hash, ['liar', 'honest', 'unasked'])).toEqual(ok(bytes));
    expect(requested).toEqual(['away', 'liar', 'liar', 'honest']);
    expect(blobs.serve('peer', new TextEncoder().encode(`${hash} 0`))).toEqual(bytes);
    for (const request of ['../node.key 0', `${'f'.repeat(64)} 0`, ''])
      expect(() => blobs.serve('peer', new TextEncoder().encode(request))).toThrow('no such blob');
  });

  /** Mocks a mesh peer: an exception in its handler becomes a rejected request. */
  const peerWith = (serve: (request: Uint8Array) => Uint8Array) => async (_peer: string, request: Uint8Array) => {
    try {
      return ok(serve(request));
    } catch {
      return fail({ code: 'QUILT_REQUEST_REFUSED', message: '' });
    }
  };

  it.each([1, BLOB_CHUNK_BYTES, 2 * BLOB_CHUNK_BYTES + 3])('of %i bytes are fetched in chunks', async (size) => {
    const bytes = Uint8Array.from({ length: size }, (_, index) => index % 251);
    const source = createBlobStore(
      join(folder, `has-${size}`),
      () => Promise.reject(new Error('unexpected request')),
      () => 0,
    );
    const hash = source.put(bytes);
    const requested: string[] = [];
    const requestBlob = peerWith((request) => {
      requested.push(new TextDecoder().decode(request).slice(65));
      return source.serve('peer', request);
    });
    const fetched = await createBlobStore(join(folder, `new-${size}`), requestBlob, () => 0).fetch(hash, ['peer']);
    expect(fetched.ok && Buffer.compare(fetched.value, bytes)).toBe(0);
    expect(requested).toEqual(
      Array.from({ length: Math.floor(size / BLOB_CHUNK_BYTES) + 1 }, (_, index) => String(index * BLOB_CHUNK_BYTES)),
    );
  });

  it('that are large spread from peer to peer, so that the seed uploads few copies', async () => {
    const clock = createManualRuntimeClock();
    const bytes = new Uint8Array(100_000).fill(7);
    const nodes = new Map<string, BlobStore>();
    let seedUploads = 0;
    for (let index = 0; index < 100; index++) {
      const request = async (peer: string, requestBytes: Uint8Array) => {
        const response = await peerWith((requested) => nodes.get(peer)!.serve(String(index), requested))(peer, requestBytes);
        if (peer === '0' && response.ok && response.value.byteLength > 0) seedUploads += 1;
        return response;
      };
      nodes.set(String(index), createBlobStore(join(folder, `spread-${index}`), request, clock.nowMs));
    }
    const manifest = { bundleHash: nodes.get('0')!.put(bytes) } as Manifest;
    let fetched = 0;
    for (const [node, blobs] of nodes) {
      const from = (): string[] => ['0', ...[1, 7, 31, 59].map((step) => String((Number(node) * 3 + step) % 100))];
      void fetchBundle({ manifest, from, blobs, clock, coordinatorTimeoutMs: 0 }).then(({ ok }) => (fetched += Number(ok)));
    }
    for (let step = 0; step < 100; step++) await clock.advance(100);
    expect(fetched).toBe(100);
    expect(seedUploads).toBeLessThanOrEqual(20);
  });

  it.each([
    [10_000, true],
    [20_000, false],
  ])('are awaited for the coordinator timeout: after an outage of %i ms, fetched is %s', async (outageMs, isFetched) => {
    const clock = createManualRuntimeClock();
    const unreachable = async () => fail({ code: 'QUILT_NO_STREAM', message: 'the peer is unreachable' });
    const seed = createBlobStore(join(folder, `outage-seed-${outageMs}`), unreachable, clock.nowMs);
    const blobs = createBlobStore(
      join(folder, `outage-node-${outageMs}`),
      peerWith((requested) => seed.serve('node', requested)),
      clock.nowMs,
    );
    const manifest = { bundleHash: seed.put(new Uint8Array(10)) } as Manifest;
    const backMs = clock.nowMs() + outageMs;
    const from = (): string[] => (clock.nowMs() < backMs ? [] : ['seed']);
    const fetching = fetchBundle({ manifest, from, blobs, clock, coordinatorTimeoutMs: 10_000 });
    for (let second = 0; second < 25; second++) await clock.advance(1000);
    expect((await fetching).ok).toBe(isFetched);
  });
});
