// Table and property tests for the artifact logic: store addresses and keys, when a segment is due, which parts a
// resumed upload may skip, recovery from a crashed node's ledger, upload pacing, and gap detection in the manifest.

import { describe, expect, it } from 'vitest';
import { parseStoreAddress, pathToKey, validateKey } from '../../../../../node/results/storage/artifacts/address.ts';
import {
  formatLedgerLine,
  isSegment,
  type LedgerLine,
  readLedger,
  type SealedSegment,
} from '../../../../../node/results/storage/artifacts/ledger.ts';
import {
  buildManifest,
  type NodeFileList,
  nodePrefix,
  type StoredArtifact,
  serializeManifest,
} from '../../../../../node/results/storage/artifacts/manifest.ts';
import { createPacer } from '../../../../../node/results/storage/artifacts/pacer.ts';
import {
  PARTS_MAX,
  parseUploadState,
  partBytesFor,
  planResume,
  type UploadState,
  uploadedPartEtag,
  uploadStateMismatch,
} from '../../../../../node/results/storage/artifacts/resume.ts';
import {
  bytesDue,
  isArtifactFile,
  isRotatedFile,
  segmentKey,
  uploadBackoffMs,
} from '../../../../../node/results/storage/artifacts/rotation.ts';
import { fc } from '../../../../support/fast-check.ts';

describe('addresses and keys', () => {
  it.each([
    ['dir:artifacts', { kind: 'dir', path: 'artifacts' }],
    ['dir:/var/lib/x', { kind: 'dir', path: '/var/lib/x' }],
    ['s3://bucket', { kind: 's3', bucket: 'bucket', prefix: '' }],
    ['s3://bucket/', { kind: 's3', bucket: 'bucket', prefix: '' }],
    ['s3://my-bucket.x/a/b/', { kind: 's3', bucket: 'my-bucket.x', prefix: 'a/b/' }],
  ])('parses %s', (text, value) => {
    expect(parseStoreAddress(text)).toEqual({ ok: true, value });
  });

  it.each([
    '',
    'dir:',
    'artifacts',
    's3://',
    's3://B',
    's3://Upper',
    's3://10.0.0.1',
    's3://a..b',
    's3://bucket/../up',
    's3://bucket//x',
    'gs://bucket',
    `s3://bucket/${'x'.repeat(250)}`,
  ])('rejects %j with a hint', (text) => {
    const result = parseStoreAddress(text);
    expect(result).toMatchObject({ ok: false, problems: [{ code: 'QUILT_STORE_ADDRESS' }] });
    expect(result.ok ? '' : result.problems[0]?.hint).not.toBe('');
  });

  it('maps every file name to a distinct valid key', async () => {
    const segment = fc
      .string({ minLength: 1, maxLength: 20, unit: 'binary' })
      .filter((text) => !/[/\0]/.test(text) && text !== '.' && text !== '..');
    await fc.assert(
      fc.property(segment, segment, (one, other) => {
        expect(validateKey(pathToKey(`folder/${one}`))).toBeNull();
        if (Buffer.from(one).compare(Buffer.from(other)) !== 0) expect(pathToKey(one)).not.toBe(pathToKey(other));
      }),
    );
  });
});

describe('segments', () => {
  const rules = { segmentBytes: 100, ageMsMax: 1000 };
  it.each([
    ['no new data', { sizeBytes: 50, takenBytes: 50, waitingSinceMs: 0, isClosed: true }, 0],
    ['too small and too recent', { sizeBytes: 149, takenBytes: 50, waitingSinceMs: 1, isClosed: false }, 0],
    ['old enough', { sizeBytes: 60, takenBytes: 50, waitingSinceMs: 0, isClosed: false }, 10],
    ['closed', { sizeBytes: 60, takenBytes: 50, waitingSinceMs: 999, isClosed: true }, 10],
    ['full', { sizeBytes: 1000, takenBytes: 50, waitingSinceMs: 999, isClosed: false }, 100],
    ['emptied', { sizeBytes: 10, takenBytes: 50, waitingSinceMs: 0, isClosed: true }, 0],
  ])('%s', (_title, source, due) => {
    expect(bytesDue(rules, source, 1000)).toBe(due);
  });

  it('are named so that they sort by offset', () => {
    const keys = [0, 9, 10, 123_456_789_012].map((fromByte) => segmentKey('a b/node.log', 0, fromByte));
    expect([...keys].sort()).toEqual(keys);
    expect(keys[3]).toBe('a=20b/node.log.0000123456789012.zst');
    expect(segmentKey('node.log', 2, 0)).toBe('node.log.g2.0000000000000000.zst');
  });

  it('include artifacts and never secrets', () => {
    expect(['node.log', 'sim/ep1.out', 'x.pcap', 'windows.bin', 'node.log.3'].filter(isArtifactFile)).toHaveLength(5);
    const secrets = [
      'operator.key',
      'ticket',
      'identity',
      'x/run.ticket',
      '.artifacts/a.log',
      '.env.txt',
      'x/.aws/a.json',
      'program',
      'node.pem.log.key',
    ];
    expect(secrets.filter(isArtifactFile)).toEqual([]);
    expect(['node.log.1', 'node.log', 'data.2024', 'data.log.2024'].map(isRotatedFile)).toEqual([true, false, false, false]);
  });

  it('back off after each failure, up to one minute', () => {
    expect([1, 2, 3].map((failures) => uploadBackoffMs(failures, 0.999999))).toEqual([500, 1000, 2000].map((ms) => expect.closeTo(ms, 0)));
    expect(uploadBackoffMs(50, 1)).toBe(60_000);
    expect(uploadBackoffMs(50, 0)).toBe(30_000);
  });
});

describe('pacing', () => {
  it('never exceeds its rate plus one burst, for any request pattern', async () => {
    const requestsArbitrary = fc.array(
      fc.record({ bytes: fc.integer({ min: 1, max: 100_000 }), idleMs: fc.integer({ min: 0, max: 50 }) }),
      {
        minLength: 1,
      },
    );
    await fc.assert(
      fc.property(requestsArbitrary, (requests) => {
        const rateBps = 8_000_000;
        let nowMs = 1000;
        const after = (waitMs: number) => {
          nowMs += waitMs;
          return () => {};
        };
        const pacer = createPacer({ nowMs: () => nowMs, after }, rateBps);
        let bytes = 0;
        for (const request of requests) {
          nowMs += request.idleMs;
          void pacer.take(request.bytes, new AbortController().signal);
          bytes += request.bytes;
          // 1000 bytes per millisecond, with a 100 ms burst.
          expect(bytes).toBeLessThanOrEqual((nowMs - 1000 + 100) * 1000 + 1);
        }
      }),
    );
  });
});

describe('a resumed upload', () => {
  const md5 = 'd41d8cd98f00b204e9800998ecf8427e';
  const state: UploadState = {
    version: 1,
    store: 's',
    key: 'k',
    sizeBytes: 25,
    sha256: 'a'.repeat(64),
    partBytes: 10,
    uploadId: 'u',
    parts: [{ number: 1, tag: '"encrypted-1"', sizeBytes: 10 }],
  };
  const { version: _version, uploadId: _uploadId, parts: _parts, ...upload } = state;

  it('requires the same file, destination and part size', () => {
    expect(uploadStateMismatch(state, upload)).toBeNull();
    expect(uploadStateMismatch(state, { ...upload, key: 'other' })).toContain('destination has changed');
    expect(uploadStateMismatch(state, { ...upload, sizeBytes: 26 })).toContain('file has changed');
    expect(uploadStateMismatch(state, { ...upload, sha256: 'b'.repeat(64) })).toContain('file has changed');
    expect(uploadStateMismatch(state, { ...upload, partBytes: 11 })).toContain('part size has changed');
  });

  it('restarts if the store lost the upload or cannot list it, and cleans up where possible', () => {
    expect(planResume(state, { kind: 'gone' })).toMatchObject({ kind: 'fresh', abandonedUploadId: null });
    expect(planResume(state, { kind: 'unlisted', why: 'NotImplemented' })).toMatchObject({ kind: 'fresh', abandonedUploadId: 'u' });
  });

  it.each([
    ['listed with its MD5', [{ number: 1, tag: `"${md5}"`, sizeBytes: 10 }], `"${md5}"`],
    ['listed with the recorded ETag, which is not an MD5', [{ number: 1, tag: '"encrypted-1"', sizeBytes: 10 }], '"encrypted-1"'],
    ['listed with a different MD5', [{ number: 1, tag: `"${'0'.repeat(32)}"`, sizeBytes: 10 }], null],
    ['listed with a different ETag', [{ number: 1, tag: '"encrypted-2"', sizeBytes: 10 }], null],
    ['listed with a different size', [{ number: 1, tag: `"${md5}"`, sizeBytes: 9 }], null],
    ['recorded but not listed', [], null],
  ])('skips a part only when the store has these bytes: %s', (_title, parts, tag) => {
    const plan = planResume(state, { kind: 'listed', parts });
    expect(uploadedPartEtag(plan, { number: 1, sizeBytes: 10, md5 })).toBe(tag);
  });

  it('parses only complete state files', () => {
    const text = JSON.stringify(state);
    expect(parseUploadState(text)).toEqual(state);
    for (let cut = 0; cut < text.length; cut++) expect(parseUploadState(text.slice(0, cut))).toBeNull();
    for (const bad of [
      'null',
      '[]',
      '{"version":2}',
      JSON.stringify({ ...state, parts: [{}] }),
      JSON.stringify({ ...state, uploadId: '' }),
    ]) {
      expect(parseUploadState(bad)).toBeNull();
    }
  });

  it('splits any file into no more parts than S3 allows', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 5 * 1024 ** 4 }), (sizeBytes) => {
        const partBytes = partBytesFor(sizeBytes, 8 * 1024 * 1024);
        expect(partBytes).toBeGreaterThanOrEqual(8 * 1024 * 1024);
        expect(Math.ceil(sizeBytes / partBytes)).toBeLessThanOrEqual(PARTS_MAX);
      }),
    );
  });
});

const segmentOf = (fromByte: number, toByte: number, changes: Partial<SealedSegment> = {}): SealedSegment => ({
  key: segmentKey('node.log', 0, fromByte),
  sizeBytes: 10,
  sha256: 'c'.repeat(64),
  source: 'node.log',
  generation: 0,
  fromByte,
  toByte,
  ...changes,
});

describe('the ledger', () => {
  it('recovers the confirmed segments and file offsets after a crash, wherever the last line is truncated', () => {
    const lines: LedgerLine[] = [
      { kind: 'sealed', inode: '7-1', ...segmentOf(0, 100) },
      { kind: 'sealed', inode: '7-1', ...segmentOf(100, 150) },
      { kind: 'confirmed', key: segmentOf(0, 100).key },
    ];
    const text = lines.map(formatLedgerLine).join('');
    const ledger = readLedger(text);
    expect([...ledger.segments.values()]).toEqual([segmentOf(0, 100), segmentOf(100, 150)]);
    expect([...ledger.confirmed]).toEqual([segmentOf(0, 100).key]);
    expect(ledger.sources.get('7-1')).toEqual({ source: 'node.log', generation: 0, takenBytes: 150 });
    const completeLength = lines.slice(0, 2).map(formatLedgerLine).join('').length;
    for (let cut = completeLength; cut < text.length; cut++) {
      const shorter = readLedger(text.slice(0, cut));
      expect(shorter.segments).toEqual(ledger.segments);
      expect(shorter.confirmed.size).toBeLessThanOrEqual(1);
    }
  });

  it('ignores incomplete lines', () => {
    const bad = [
      'x',
      '{}',
      '[]',
      'null',
      '{"kind":"sealed"}',
      '{"kind":"confirmed"}',
      JSON.stringify({ kind: 'sealed', inode: '1', ...segmentOf(0, 1, { sha256: 'no' }) }),
    ];
    expect(readLedger(bad.join('\n'))).toEqual(readLedger(''));
    expect([null, 5, {}, segmentOf(0, 1, { fromByte: -1 })].some(isSegment)).toBe(false);
  });
});

describe('the manifest', () => {
  const list: NodeFileList = { version: 1, node: 'n1', isFinal: true, segments: [segmentOf(0, 100), segmentOf(100, 150)], lostBytes: {} };
  const keyOf = (segment: SealedSegment): string => `${nodePrefix('run', 'n1')}${segment.key}`;
  const stored: ReadonlyMap<string, StoredArtifact> = new Map(
    list.segments.map((segment) => [keyOf(segment), { sizeBytes: segment.sizeBytes, sha256: segment.sha256 }]),
  );
  const facts = { runId: 'run', roster: ['n1'], lists: new Map([['n1', list]]), stored };
  const kinds = (changes: Partial<typeof facts>): string[] => buildManifest({ ...facts, ...changes }).gaps.map(({ kind }) => kind);
  const withList = (changes: Partial<NodeFileList>): Partial<typeof facts> => ({ lists: new Map([['n1', { ...list, ...changes }]]) });

  it('reports no gaps when everything is stored, and is deterministic', () => {
    expect(buildManifest(facts)).toMatchObject({ fileCount: 2, totalBytes: 20, gaps: [], gapsLeftOut: 0 });
    const reordered = {
      ...list,
      segments: list.segments.map((segment) => Object.fromEntries(Object.entries(segment).reverse()) as unknown as SealedSegment),
    };
    expect(serializeManifest(buildManifest({ ...facts, lists: new Map([['n1', reordered]]) }))).toBe(
      serializeManifest(buildManifest(facts)),
    );
  });

  it('reports each kind of gap', () => {
    const first = keyOf(segmentOf(0, 100));
    expect(kinds({ roster: ['n1', 'n2'] })).toEqual(['no-list']);
    expect(kinds({ stored: new Map([...stored].slice(1)) })).toEqual(['absent']);
    expect(kinds({ stored: new Map([...stored, [first, { sizeBytes: 9, sha256: null }]]) })).toEqual(['wrong-size']);
    expect(kinds({ stored: new Map([...stored, [first, { sizeBytes: 10, sha256: 'd'.repeat(64) }]]) })).toEqual(['wrong-hash']);
    expect(kinds({ stored: new Map([...stored, [first, { sizeBytes: 10, sha256: null }]]) })).toEqual(['wrong-hash']);
    expect(kinds(withList({ isFinal: false }))).toEqual(['not-final']);
    expect(kinds(withList({ lostBytes: { 'sim.out': 5, other: 0 } }))).toEqual(['lost']);
    expect(kinds(withList({ segments: [segmentOf(100, 150)] }))).toEqual(['hole']);
  });
});
