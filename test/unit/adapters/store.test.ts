import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { identityFromSeed, verifyByNode } from '../../../node/adapters/identity.ts';
import { openStore, type Store } from '../../../node/adapters/store.ts';
import type { Entry } from '../../../node/core/messages.ts';
import { linux } from '../../support/prerequisites.ts';
import { seededBytes } from '../../support/seeded-bytes.ts';
import { author, entryCodec, sampleEntries } from '../../support/swarm/wire-samples.ts';

let folder = '';
const openStores = new Set<Store>();
const mounts: string[] = [];
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'quilt-store-'));
});
afterEach(async () => {
  await closeAll();
  for (const mount of mounts.splice(0)) execFileSync('umount', [mount]);
  rmSync(folder, { recursive: true, force: true });
});

const openAt = (path: string, hasReserve = false) =>
  openStore({ folder: path, hasReserve, codec: entryCodec, verifyEntry: (entry) => entryCodec.isSigned(entry, verifyByNode) });

async function openOrThrow(path = folder, hasReserve = false): Promise<Store> {
  const result = await openAt(path, hasReserve);
  if (!result.ok) throw new Error(result.problems[0]?.message);
  openStores.add(result.value);
  return result.value;
}

async function closeAll(): Promise<void> {
  await Promise.all([...openStores].map((store) => store.close()));
  openStores.clear();
}

const codeOf = (result: { ok: boolean; problems?: readonly { code: string }[] }): string =>
  result.ok ? 'ok' : (result.problems?.[0]?.code ?? '');
const frames = (...numbers: number[]) => numbers.map((number) => ({ number, payload: new Uint8Array([number, number]) }));
const other = identityFromSeed(new Uint8Array(32).fill(8));
const otherNodeEntry = (seq: number): Entry =>
  entryCodec.seal(
    { author: other.nodeId, seq, prev: seq === 1 ? '' : 'ab'.repeat(32), lamport: seq, kind: 'bye', body: { reason: 'x' } },
    other.sign,
  );

describe('entries', () => {
  it('of this and other nodes are restored unchanged after reopening', async () => {
    const store = await openOrThrow();
    const ownEntries = sampleEntries();
    await store.appendOwn(ownEntries);
    await store.appendReplicated([otherNodeEntry(10), otherNodeEntry(9)]);
    await store.appendOwn([]);
    await closeAll();
    const { entries } = await (await openOrThrow()).restore(author.nodeId);
    expect(entries.filter((entry) => entry.author === author.nodeId)).toEqual(ownEntries);
    expect(entries.filter((entry) => entry.author === other.nodeId)).toEqual([otherNodeEntry(9), otherNodeEntry(10)]);
  });

  it('that fail verification are omitted', async () => {
    const store = await openOrThrow();
    const [first, second] = sampleEntries();
    if (first === undefined || second === undefined) throw new Error('no samples');
    await store.appendOwn([first, { ...second, sig: new Uint8Array(64) }]);
    expect((await store.restore(author.nodeId)).entries).toEqual([first]);
  });

  it('with an invalid node ID or number are a programming error', async () => {
    const store = await openOrThrow();
    expect(() => store.appendReplicated([{ ...otherNodeEntry(1), author: 'a/b' }])).toThrow(/node ID/);
    expect(() => store.appendReplicated([{ ...otherNodeEntry(1), seq: 1.5 }])).toThrow(/number/);
  });
});

describe('windows', () => {
  it('are stored by node and number, and the last number is restored after a restart', async () => {
    const store = await openOrThrow();
    await store.putWindows(author.nodeId, frames(1, 2, 4));
    await store.putWindows('ant', frames(1, 2, 3, 5, 12));
    await store.putWindows('ant2', frames(2));
    expect(await store.windows('ant', 2, 11)).toEqual(frames(2, 3, 5));
    expect(await store.windows('nobody', 1, 9)).toEqual([]);
    await closeAll();
    expect(await (await openOrThrow()).restore(author.nodeId)).toEqual({ entries: [], windowLast: 4 });
  });

  it.skipIf(linux.isMissing)(linux.title('of a long run keep at most 64 table files in memory'), async () => {
    const store = await openOrThrow();
    // Each of these windows fills the write buffer, and so becomes a table file.
    const payload = new Uint8Array(1024 * 1024);
    for (let number = 1; number <= 100; number++) await store.putWindows('ant', [{ number, payload }]);
    const isTable = (path: string): boolean => path.endsWith('.ldb');
    expect(readdirSync(join(folder, 'level')).filter(isTable).length).toBeGreaterThan(90);
    const mappings = readFileSync('/proc/self/maps', 'utf8').split('\n');
    expect(mappings.filter((line) => line.includes(folder) && isTable(line)).length).toBeLessThanOrEqual(64);
    expect(await store.windows('ant', 1, 1)).toHaveLength(1);
  });

  it('are removed from the disk, while later windows and the entries stay', async () => {
    const store = await openOrThrow();
    await store.appendOwn(sampleEntries());
    for (let number = 1; number <= 8; number++) await store.putWindows('ant', [{ number, payload: seededBytes(500_000, number) }]);
    await store.putWindows('ant', frames(9));
    await store.removeWindows('ant', 1, 8);
    expect(await store.windows('ant', 1, 9)).toEqual(frames(9));
    expect(await store.restore('ant')).toEqual({ entries: sampleEntries(), windowLast: 9 });
    await closeAll();
    const sizes = readdirSync(join(folder, 'level')).map((name) => statSync(join(folder, 'level', name)).size);
    expect(Math.max(...sizes)).toBeLessThan(100_000);
  });

  it('are deduplicated', async () => {
    const store = await openOrThrow();
    await store.putWindows('ant', frames(1, 2));
    await store.putWindows('ant', frames(2));
    expect(await store.windows('ant', 0, Number.MAX_SAFE_INTEGER)).toEqual(frames(1, 2));
  });
});

describe('an unusable folder', () => {
  it('is reported as locked when another store has it open', async () => {
    await openOrThrow();
    expect(codeOf(await openAt(folder))).toBe('QUILT_STORE_LOCKED');
  });

  it('is reported as read-only when it is a file', async () => {
    const file = join(folder, 'file');
    writeFileSync(file, '');
    expect(codeOf(await openAt(file))).toBe('QUILT_STORE_READONLY');
    expect(codeOf(await openAt(join(file, 'deeper')))).toBe('QUILT_STORE_READONLY');
  });

  it('is reported as corrupt when its database is damaged', async () => {
    const store = await openOrThrow();
    await store.putWindows('ant', frames(1));
    await closeAll();
    const manifest = readdirSync(join(folder, 'level')).find((name) => name.startsWith('MANIFEST')) ?? '';
    writeFileSync(join(folder, 'level', manifest), 'rubbish');
    expect(codeOf(await openAt(folder))).toBe('QUILT_STORE_CORRUPT');
  });

  it('is reported as read-only on a read-only mount', async (context) => {
    const path = mountTmpfs('size=4m', context);
    execFileSync('mount', ['-o', 'remount,ro', path]);
    expect(codeOf(await openAt(path))).toBe('QUILT_STORE_READONLY');
  });

  it('is reported as full, both on open and on write', async (context) => {
    const path = mountTmpfs('size=3m', context);
    const store = await openOrThrow(path);
    const fill = async (): Promise<void> => {
      // Use random data, because LevelDB compresses.
      for (let number = 1; number <= 200; number++) await store.putWindows('ant', [{ number, payload: seededBytes(64 * 1024, number) }]);
    };
    await expect(fill()).rejects.toThrow(/QUILT_STORE_FULL/);
    await closeAll();
    const full = mountTmpfs('size=64k', context);
    writeFileSync(join(full, 'filler'), new Uint8Array(64 * 1024));
    expect(codeOf(await openAt(full))).toBe('QUILT_STORE_FULL');
  });
});

describe('the reserve', () => {
  const largeFrame = (number: number) => ({ number, payload: new Uint8Array(seededBytes(64 * 1024, number)) });

  async function openOnFullDisk(context: Parameters<typeof mountTmpfs>[1]) {
    const path = mountTmpfs('size=3m', context);
    const store = await openOrThrow(path, true);
    const failures: string[] = [];
    store.onFailure((message) => failures.push(message));
    await store.putWindows('ant', frames(1));
    expect(() => writeFileSync(join(path, 'filler'), new Uint8Array(3 * 1024 * 1024))).toThrow('ENOSPC');
    return { path, store, failures };
  }

  it("takes the node's own entries and windows on a full disk, and they are restored once it has room", async (context) => {
    const { path, store, failures } = await openOnFullDisk(context);
    const windows = [...frames(1), largeFrame(2), ...frames(3)];
    for (const window of windows.slice(1)) await store.putWindows('ant', [window]);
    await store.appendOwn(sampleEntries());
    await expect(store.appendReplicated([otherNodeEntry(1)])).rejects.toThrow(/QUILT_STORE_FULL/);
    expect(failures).toEqual([`the disk of the data folder ${path} is full`]);
    expect(await store.windows('ant', 1, 9)).toEqual(windows);
    expect(await store.windows('ant', 3, 3)).toEqual(frames(3));
    await closeAll();
    expect(codeOf(await openAt(path, true))).toBe('QUILT_STORE_FULL');
    rmSync(join(path, 'filler'));
    const reopened = await openOrThrow(path, true);
    expect(await reopened.restore('ant')).toEqual({ entries: sampleEntries(), windowLast: 3 });
    expect(await reopened.windows('ant', 1, 9)).toEqual(windows);
  });

  it('rejects writes once it is used up', async (context) => {
    const { store } = await openOnFullDisk(context);
    const fill = async (): Promise<void> => {
      for (let number = 2; number <= 40; number++) await store.putWindows('ant', [largeFrame(number)]);
    };
    await expect(fill()).rejects.toThrow(/QUILT_STORE_FULL/);
    // A smaller record would still fit, but leave a gap before it.
    await expect(store.putWindows('ant', frames(41))).rejects.toThrow(/QUILT_STORE_FULL/);
  });

  it('is done without if the disk is too small for it', async (context) => {
    const path = mountTmpfs('size=1m', context);
    await (await openOrThrow(path, true)).putWindows('ant', [largeFrame(1)]);
    expect(readdirSync(path)).toEqual(['level']);
  });

  it('is deleted if it was not needed', async () => {
    await openOrThrow(folder, true);
    expect(readdirSync(folder)).toEqual(['level', 'reserve']);
    await closeAll();
    expect(readdirSync(folder)).toEqual(['level']);
  });
});

/** Mounts a small dedicated file system, which requires root. */
function mountTmpfs(options: string, context: { skip: (reason: string) => never }): string {
  const path = join(folder, `disk-${mounts.length}`);
  mkdirSync(path);
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', path], { stdio: 'pipe' });
  } catch {
    context.skip('mounting a small file system needs root');
  }
  mounts.push(path);
  return path;
}
