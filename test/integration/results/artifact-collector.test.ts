// Tests the upload of one node's files with real files and stores. The decompressed content of the store must equal
// what was written, even if files grow, are rotated, truncated or have unusual names, or the process crashes at any
// point. The stores are a folder, and an S3 server that fails at first.

import { randomBytes } from 'node:crypto';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { monotonicNowMs, wallNowMs } from '../../../node/adapters/clock.ts';
import { createDirStore } from '../../../node/adapters/dir-store.ts';
import { type ArtifactCollector, type ArtifactCollectorInit, startCollector } from '../../../node/results/storage/artifacts/collector.ts';
import type { ArtifactManifest } from '../../../node/results/storage/artifacts/manifest.ts';
import { writeManifest } from '../../../node/results/storage/artifacts/manifest-writer.ts';
import { segmentKey } from '../../../node/results/storage/artifacts/rotation.ts';
import { openSegment } from '../../../node/results/storage/artifacts/segment-writer.ts';
import type { ArtifactStore, StoreProblem } from '../../../node/results/storage/artifacts/store.ts';
import { createRuntimeClock } from '../../../node/runtime/runtime-clock.ts';
import { neverAborted, unwrapResult } from '../../compliance/artifact-store.ts';
import { startFaultProxy } from '../../support/results/s3-fault-proxy.ts';
import { openFauxqsHarness } from '../../support/results/store-harnesses.ts';
import { until } from '../../support/until.ts';

const clock = createRuntimeClock(monotonicNowMs, wallNowMs);
const MEBIBYTE = 1024 * 1024;

describe('the artifacts of a node', { timeout: 60_000 }, () => {
  let root: string;
  let folder: string;
  let store: ArtifactStore;
  let notes: string[];
  let problems: StoreProblem[];
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'quilt-collector-'));
    folder = join(root, 'node');
    mkdirSync(folder);
    store = createDirStore({ path: join(root, 'store') });
    notes = [];
    problems = [];
  });
  afterEach(() => rmSync(root, { recursive: true, force: true }));

  const start = (overrides: Partial<ArtifactCollectorInit> = {}): Promise<ArtifactCollector> =>
    startCollector({
      folder,
      store,
      runId: 'run',
      node: 'n1',
      clock,
      random: () => 0,
      onProblem: (problem) => problems.push(problem),
      onNote: (note) => notes.push(note),
      ...overrides,
      limits: { segmentBytes: MEBIBYTE, scanMs: 10, ageMsMax: 600_000, readBps: 1e12, ...overrides.limits },
    });
  const manifest = async (roster = ['n1']): Promise<ArtifactManifest> =>
    unwrapResult(await writeManifest({ store, runId: 'run', roster, signal: neverAborted }));
  /** Returns the stored content of a source, decompressed and in segment order. */
  const stored = async (source: string, generation = 0): Promise<Buffer> => {
    const segments = (await manifest()).nodes.n1?.segments ?? [];
    const matching = segments.filter((segment) => segment.source === source && segment.generation === generation);
    matching.sort((one, other) => one.fromByte - other.fromByte);
    const parts: Buffer[] = [];
    for (const { key } of matching) {
      const path = join(root, 'back');
      unwrapResult(await store.getFile(`run/n1/${key}`, path, neverAborted));
      parts.push(zstdDecompressSync(readFileSync(path)));
    }
    return Buffer.concat(parts);
  };
  const finish = async (collector: ArtifactCollector): Promise<void> => {
    const end = await collector.finish(neverAborted);
    expect(end.remaining).toEqual([]);
    expect(end.isComplete).toBe(true);
    expect(end.counters.waitingBytes).toBe(0);
  };
  const randomLog = (sizeBytes: number): Buffer => Buffer.from(randomBytes(sizeBytes / 2).toString('hex'));

  it('are uploaded while they grow, and the rest at the end', async () => {
    const collector = await start();
    const first = randomLog(2 * MEBIBYTE + 1000);
    writeFileSync(join(folder, 'node.log'), first);
    await until('the full segments are confirmed', () => collector.counters().confirmedFiles >= 2);
    const second = randomLog(5000);
    appendFileSync(join(folder, 'node.log'), second);
    mkdirSync(join(folder, 'sim output'));
    writeFileSync(join(folder, 'sim output', 'ünï.log'), 'strange name');
    writeFileSync(join(folder, 'operator.key'), 'secret');
    await finish(collector);
    expect(notes).toEqual([]);
    expect((await stored('node.log')).equals(Buffer.concat([first, second]))).toBe(true);
    expect((await stored('sim output/ünï.log')).toString()).toBe('strange name');
    const { gaps, nodes } = await manifest();
    expect(gaps).toEqual([]);
    expect(nodes.n1?.segments.map(({ source }) => source)).not.toContain('operator.key');
    expect(existsSync(join(folder, 'node.log'))).toBe(true);
    expect(readdirSync(join(folder, '.artifacts', 'files')).filter((name) => !name.startsWith('sim'))).toEqual([]);
  });

  it('follow a rotated file, delete it after the upload, and never mix it with its successor', async () => {
    const collector = await start();
    const path = join(folder, 'out.log');
    const first = randomLog(MEBIBYTE + 500);
    const second = randomLog(700);
    const third = randomLog(900);
    writeFileSync(path, first);
    await until('the first segment is confirmed', () => collector.counters().confirmedFiles >= 1);
    appendFileSync(path, second);
    renameSync(path, `${path}.1`);
    writeFileSync(path, third);
    await until('the rotated file is gone', () => !existsSync(`${path}.1`));
    await finish(collector);
    expect((await stored('out.log', 0)).equals(Buffer.concat([first, second]))).toBe(true);
    expect((await stored('out.log', 1)).equals(third)).toBe(true);
    expect((await manifest()).gaps).toEqual([]);
  });

  it('begin a new generation when a file is truncated', async () => {
    const collector = await start();
    const path = join(folder, 'out.log');
    const first = randomLog(MEBIBYTE);
    writeFileSync(path, first);
    await until('the first is confirmed', () => collector.counters().confirmedFiles >= 1);
    truncateSync(path);
    appendFileSync(path, 'next');
    await finish(collector);
    expect((await stored('out.log', 0)).equals(first)).toBe(true);
    expect((await stored('out.log', 1)).toString()).toBe('next');
  });

  it('resume after a crash at any point, without duplicates or gaps', async () => {
    const bytes = randomLog(3 * MEBIBYTE);
    writeFileSync(join(folder, 'node.log'), bytes);
    // The store hangs, so all segments are sealed but none is confirmed. Then the process disappears without cleanup.
    const unavailableStore: ArtifactStore = { ...store, putFile: () => new Promise(() => {}) };
    const dead = await start({ store: unavailableStore });
    await until('all is sealed', () => dead.counters().waitingFiles === 3);
    const spool = join(folder, '.artifacts');
    const ledger = readFileSync(join(spool, 'ledger.jsonl'), 'utf8');
    const snapshot = join(root, 'snapshot');
    for (const cut of [ledger.length, ledger.length - 1, ledger.length - 100, 10, 0]) {
      // Simulates a crash between sealing a segment and writing its ledger line, or in the middle of that line.
      const other = join(snapshot, String(cut));
      mkdirSync(join(other, '.artifacts', 'files'), { recursive: true });
      writeFileSync(join(other, '.artifacts', 'ledger.jsonl'), ledger.slice(0, cut));
      for (const name of readdirSync(join(spool, 'files'))) {
        writeFileSync(join(other, '.artifacts', 'files', name), readFileSync(join(spool, 'files', name)));
      }
      writeFileSync(join(other, '.artifacts', 'files', '.half.zst.open'), 'half made');
      writeFileSync(join(other, 'node.log'), bytes);
      store = createDirStore({ path: join(root, `store-${cut}`) });
      await finish(await start({ folder: other, store }));
      const { gaps, nodes } = await manifest();
      expect(gaps).toEqual([]);
      const generations = new Set(nodes.n1?.segments.map(({ generation }) => generation));
      // The copy has a different inode, so the ledger's entries refer to a file that no longer exists, and the copy
      // counts as a new file.
      for (const generation of generations) {
        const part = await stored('node.log', generation);
        expect(bytes.subarray(0, part.length).equals(part)).toBe(true);
      }
      expect((await stored('node.log', Math.max(...generations))).equals(bytes)).toBe(true);
    }
    // If the file is the same one, it is not read again.
    store = createDirStore({ path: join(root, 'store') });
    const again = await start();
    await finish(again);
    expect((await manifest()).nodes.n1?.segments).toHaveLength(3);
    expect((await stored('node.log')).equals(bytes)).toBe(true);
  });

  it('from a sink are never on disk uncompressed, and a segment truncated by a crash is recovered', async () => {
    const collector = await start();
    const sink = collector.sink('sim/ep1.out');
    const bytes = randomLog(MEBIBYTE + 40_000);
    for (let offset = 0; offset < bytes.length; offset += 65_536) expect(sink.write(bytes.subarray(offset, offset + 65_536))).toBe(true);
    await finish(collector);
    expect((await stored('sim/ep1.out')).equals(bytes)).toBe(true);

    // Simulates a process that died with a segment flushed but not sealed.
    const unsealed = randomLog(20_000);
    const path = join(folder, '.artifacts', 'sinks', segmentKey('sim/ep1.out', 0, bytes.length));
    const half = await openSegment(path);
    await half.write(unsealed);
    await half.flush();
    await until('the flushed bytes are in the file', () => readdirSync(join(folder, '.artifacts', 'sinks', 'sim')).length === 1);
    const next = await start();
    expect(notes.join()).toContain('bytes from a truncated segment');
    expect(next.sink('sim/ep1.out').write(Buffer.from('and on'))).toBe(true);
    await finish(next);
    const all = await stored('sim/ep1.out');
    expect(all.subarray(0, bytes.length).equals(bytes)).toBe(true);
    expect(all.subarray(bytes.length).equals(Buffer.concat([unsealed, Buffer.from('and on')]))).toBe(true);
  });

  it('stay in their files when the spool is full, while a sink drops and counts its data', async () => {
    let isOpen = false;
    const gated: ArtifactStore = {
      ...store,
      putFile: (...args) =>
        isOpen
          ? store.putFile(...args)
          : Promise.resolve({ ok: false, problems: [{ cause: 'unreachable', code: 'QUILT_STORE_UNREACHABLE', message: 'closed' }] }),
    };
    const bytes = randomLog(4 * MEBIBYTE);
    writeFileSync(join(folder, 'node.log'), bytes);
    const collector = await start({ store: gated, limits: { spoolBytesMax: MEBIBYTE + 700_000 } });
    await until('the spool is full', () => collector.counters().heldBackBytes > 0);
    expect(collector.counters().waitingBytes).toBeLessThanOrEqual(MEBIBYTE + 700_000);
    expect(collector.sink('sim.out').write(Buffer.alloc(1000))).toBe(false);
    expect(problems.map(({ cause }) => cause)).toEqual(['unreachable']);
    isOpen = true;
    await finish(collector);
    expect((await stored('node.log')).equals(bytes)).toBe(true);
    expect((await manifest()).gaps.map(({ kind, what }) => [kind, what])).toEqual([['lost', 'sim.out']]);
  });

  it('are reported as a gap when there are more files than the limit', async () => {
    for (const name of ['a.log', 'b.log', 'c.log']) writeFileSync(join(folder, name), 'one line\n');
    await finish(await start({ limits: { filesMax: 1 } }));
    const { gaps, fileCount } = await manifest();
    expect(fileCount).toBe(1);
    expect(gaps).toEqual([
      { kind: 'lost', node: 'n1', what: 'n1', detail: 'its folder has too many files, so 2 files could not be collected' },
    ]);
  });

  it('stay on disk, and are reported, when the store does not recover in time', async () => {
    const unavailableStore: ArtifactStore = {
      ...store,
      putFile: () => Promise.resolve({ ok: false, problems: [{ cause: 'denied', code: 'QUILT_STORE_DENIED', message: 'no' }] }),
    };
    const bytes = randomLog(10_000);
    writeFileSync(join(folder, 'node.log'), bytes);
    const collector = await start({ store: unavailableStore });
    const deadline = new AbortController();
    const ending = collector.finish(deadline.signal);
    await until('an upload was denied', () => problems.length > 0);
    deadline.abort();
    const end = await ending;
    expect(end.isComplete).toBe(false);
    expect(end.remaining.some(({ path }) => existsSync(path))).toBe(true);
    expect((await manifest()).gaps.map(({ kind }) => kind)).toEqual(['no-list']);
    await finish(await start());
    expect((await stored('node.log')).equals(bytes)).toBe(true);
  });

  it('reach an S3 store that first fails, cuts connections and corrupts data', async () => {
    const harness = await openFauxqsHarness();
    const proxy = await startFaultProxy(harness.url);
    const faults = [
      { kind: 'answer', status: 503 },
      { kind: 'cut', afterBytes: 1000 },
      { kind: 'alter' },
      { kind: 'lose-answer' },
    ] as const;
    proxy.choose = ({ method, count }) => (method === 'PUT' ? (faults[count - 1] ?? null) : null);
    store = harness.openWith({ AWS_ENDPOINT_URL_S3: proxy.url });
    const bytes = randomLog(3 * MEBIBYTE);
    writeFileSync(join(folder, 'node.log'), bytes);
    const collector = await start({ limits: { segmentBytes: 2 * MEBIBYTE } });
    await finish(collector);
    expect(problems.map(({ cause }) => cause)).toEqual(['throttled', 'unreachable', 'corrupt', 'unreachable']);
    expect((await stored('node.log')).equals(bytes)).toBe(true);
    expect((await manifest(['n1', 'n2'])).gaps.map(({ kind, node }) => [kind, node])).toEqual([['no-list', 'n2']]);
    await proxy.close();
    await harness.close();
  });
});
