// Persists the node's log and its window spool in one `level` (LevelDB) database per data folder.
//
// Pitfalls:
// - LevelDB locks the folder, so a second process fails to open it.
// - A write without `sync` survives a process crash but not a machine crash.
// - After a failed write, LevelDB rejects all writes until it is reopened, so a full disk ends this node's part in the
//   run. The synced writes of its handover go to a reserve (store/reserve.ts).
// - An error's reason appears only in the message of a nested cause.
// - LevelDB silently skips a damaged record in its write-ahead log, so entries are verified again when they are read back.

import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Level } from 'level';
import { assert } from '../base/assert.ts';
import { DISK_FULL, fail, ok, type Problem, type Result } from '../base/errors.ts';
import type { EntryCodec } from '../core/codec/entry-codec.ts';
import type { RestoredState } from '../core/events.ts';
import type { Entry, NodeId } from '../core/messages.ts';
import type { RuntimeStore } from '../core/ports.ts';
import { Reserve, readReserve, type StoredPair } from './store/reserve.ts';

export interface Store extends RuntimeStore {
  /** Loads the persisted state when node `self` restarts. Skips entries that fail to decode or verify, because peers have copies. */
  restore(self: NodeId): Promise<RestoredState>;
}

export interface StoreInit {
  readonly folder: string;
  readonly codec: EntryCodec;
  /** Verifies the signature of an entry that was read back. Disks and unsynced writes can corrupt data. */
  readonly verifyEntry: (entry: Entry) => boolean;
  /** Whether to set space aside for a handover. */
  readonly hasReserve?: boolean;
}

/** The types of `level` omit the methods that only its implementation for Node has. */
interface Database extends Level<string, Uint8Array> {
  /** Counts only table files, and not the write buffer. */
  approximateSize(first: string, last: string): Promise<number>;
  compactRange(first: string, last: string): Promise<void>;
}

const putAll = (database: Database, pairs: readonly StoredPair[], sync: boolean): Promise<void> =>
  database.batch(
    pairs.map(([key, value]) => ({ type: 'put', key, value })),
    { sync },
  );

/** Opens or creates the database. Problems: QUILT_STORE_LOCKED, and any problem of a write. */
export async function openStore(init: StoreInit): Promise<Result<Store>> {
  const { folder } = init;
  const reservePath = join(folder, 'reserve');
  const database = new Level<string, Uint8Array>(join(folder, 'level'), {
    keyEncoding: 'utf8',
    valueEncoding: 'view',
    // The log is read once at startup and windows soon after they are written, so the default 8 MiB would only waste
    // memory.
    cacheSize: 512 * 1024,
    writeBufferSize: 1024 * 1024,
    // Each full write buffer becomes a table file, which stays mapped with its index in memory. By default, a long run
    // would collect 990 of them. This is LevelDB's minimum: 64 tables and 10 other files.
    maxOpenFiles: 74,
  }) as Database;
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    await database.open();
    // LevelDB sometimes opens a full or read-only folder without error. The first write detects this.
    await putAll(database, [['opened', new Uint8Array(0)], ...readReserve(reservePath)], true);
    rmSync(reservePath, { force: true });
    return ok(assemble(database, init.hasReserve === true ? Reserve.create(reservePath) : null, init));
  } catch (error) {
    await database.close().catch(() => {});
    return fail(storeProblem(error, folder));
  }
}

function assemble(database: Database, openReserve: Reserve | null, { folder, codec, verifyEntry }: StoreInit): Store {
  const listeners: ((message: string) => void)[] = [];
  let reserve = openReserve;
  let failure: Problem | null = null;
  const write = async (pairs: readonly StoredPair[], sync: boolean): Promise<void> => {
    if (pairs.length === 0) return;
    try {
      if (failure === null) return await putAll(database, pairs, sync);
    } catch (error) {
      failure ??= storeProblem(error, folder);
      for (const listener of listeners.splice(0)) listener(failure.message);
    }
    if (!sync || reserve?.append(pairs) !== true) throw new Error(`${failure.code}: ${failure.message}`);
  };
  const entryPuts = (entries: readonly Entry[]): StoredPair[] =>
    entries.map((entry) => [keyPrefixOf('e', entry.author) + padNumber(entry.seq), codec.encode(entry)]);

  return {
    appendOwn: (entries) => write(entryPuts(entries), true),
    appendReplicated: (entries) => write(entryPuts(entries), false),
    putWindows: (node, windows) =>
      write(
        windows.map(({ number, payload }) => [keyPrefixOf('w', node) + padNumber(number), payload]),
        true,
      ),
    async windows(node, from, to) {
      const prefix = keyPrefixOf('w', node);
      const range = { gte: prefix + padNumber(from), lte: prefix + padNumber(to) };
      const payloads = new Map<string, Uint8Array>();
      for await (const [key, payload] of database.iterator(range)) payloads.set(key, toUint8Array(payload));
      // The reserve has only the newest windows, so the order is kept.
      for (const [key, payload] of reserve?.values ?? []) if (key >= range.gte && key <= range.lte) payloads.set(key, payload);
      return [...payloads].map(([key, payload]) => ({ number: Number(key.slice(prefix.length)), payload }));
    },
    async removeWindows(node, from, to) {
      const prefix = keyPrefixOf('w', node);
      const [firstKey, lastKey] = [prefix + padNumber(from), prefix + padNumber(to)];
      await database.clear({ gte: firstKey, lte: lastKey });
      // A deletion only adds markers. The space is freed when the tables are rewritten, and a short run has none.
      if ((await database.approximateSize(firstKey, lastKey)) > 0) await database.compactRange(firstKey, lastKey);
    },
    async restore(self) {
      const entries: Entry[] = [];
      for await (const bytes of database.values(prefixRange('e/'))) {
        const entry = codec.decode(toUint8Array(bytes));
        if (entry.ok && verifyEntry(entry.value)) entries.push(entry.value);
      }
      const spoolPrefix = keyPrefixOf('w', self);
      const [newest] = await database.keys({ ...prefixRange(spoolPrefix), reverse: true, limit: 1 }).all();
      return { entries, windowLast: Number(newest?.slice(spoolPrefix.length) ?? 0) };
    },
    onFailure: (listener) => void listeners.push(listener),
    close() {
      // The database's lock also protects the reserve.
      reserve?.close();
      reserve = null;
      return database.close();
    },
  };
}

/** LevelDB returns Buffers, some of whose methods behave differently from those of Uint8Array. */
function toUint8Array(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Keys sort as text, so numbers have a fixed width: 16 digits hold every safe integer. */
function padNumber(number: number): string {
  assert(Number.isSafeInteger(number) && number >= 0, `invalid number in a store key: ${number}`);
  return String(number).padStart(16, '0');
}

function keyPrefixOf(namespace: 'e' | 'w', node: NodeId): string {
  assert(node.length > 0 && !node.includes('/'), `invalid node ID in a store key: ${node}`);
  return `${namespace}/${node}/`;
}

/** Returns the range of all keys with a prefix ('0' is the character after '/'). */
function prefixRange(prefix: string): { gt: string; lt: string } {
  return { gt: prefix, lt: `${prefix.slice(0, -1)}0` };
}

function storeProblem(error: unknown, folder: string): Problem {
  const text = describeError(error);
  if (/LEVEL_LOCKED|already held|lock .*temporarily unavailable/i.test(text)) {
    return {
      code: 'QUILT_STORE_LOCKED',
      message: `another process is using the data folder ${folder}`,
      hint: 'stop the other node, or give this one a separate data folder',
    };
  }
  if (/ENOSPC|No space left|EDQUOT|quota/i.test(text)) {
    return {
      code: DISK_FULL,
      message: `the disk of the data folder ${folder} is full`,
      hint: 'free some space or use a data folder on another disk; data written so far is intact',
    };
  }
  // The recursive mkdir of Node.js reports a read-only disk as ENOENT.
  if (/EROFS|EACCES|EPERM|ENOTDIR|EEXIST|ENOENT|Read-only file system|Permission denied|Not a directory|File exists/i.test(text)) {
    return {
      code: 'QUILT_STORE_READONLY',
      message: `cannot write to the data folder ${folder}: ${reasonOf(error)}`,
      hint: 'it must be a folder that this user can write to; check its owner and the mount options',
    };
  }
  if (/LEVEL_CORRUPTION|Corruption|No such file/i.test(text)) {
    return {
      code: 'QUILT_STORE_CORRUPT',
      message: `the database in the data folder ${folder} is damaged: ${reasonOf(error)}`,
      hint: 'move the folder aside and join again: the node gets a new identity and catches up from its peers',
    };
  }
  return {
    code: 'QUILT_STORE_FAILED',
    message: `the database in the data folder ${folder} failed: ${reasonOf(error)}`,
    hint: 'check the disk; if it is healthy, report this as a bug in quilt-swarm',
  };
}

/** Returns the codes and messages along the chain of causes. Used only for classification. */
function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return `${(error as NodeJS.ErrnoException).code ?? ''} ${error.message} ${error.cause === undefined ? '' : describeError(error.cause)}`;
}

/** Returns the innermost message, which comes from the operating system. */
function reasonOf(error: unknown): string {
  return error instanceof Error ? (error.cause === undefined ? error.message : reasonOf(error.cause)) : String(error);
}
