// Persists the node's log and its window spool in one `level` (LevelDB) database per data folder.
//
// Pitfalls:
// - LevelDB locks the folder, so a second process fails to open it.
// - A write without `sync` survives a process crash but not a machine crash.
// - After a failed write, LevelDB rejects all writes until it is reopened, so a full disk ends this node's part in the
//   run, with a specific code.
// - An error's reason appears only in the message of a nested cause.
// - LevelDB silently skips a damaged record in its write-ahead log, so entries are verified again when they are read back.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Level } from 'level';
import { assert } from '../base/assert.ts';
import { DISK_FULL, fail, ok, type Problem, type Result } from '../base/errors.ts';
import type { EntryCodec } from '../core/codec/entry-codec.ts';
import type { RestoredState } from '../core/events.ts';
import type { Entry, NodeId, WindowFrame } from '../core/messages.ts';

/**
 * A write that fails rejects with a StoreFailure: QUILT_STORE_FULL, _READONLY, _CORRUPT or _FAILED. Reads from an
 * intact database do not fail.
 */
export interface Store {
  /** Writes this node's entries and resolves after fsync, so that a crash cannot undo an entry that was already published. */
  appendOwn(entries: readonly Entry[]): Promise<void>;
  /** Writes other nodes' entries without fsync. Anti-entropy repairs any that a crash loses. */
  appendReplicated(entries: readonly Entry[]): Promise<void>;
  /** Idempotent by (node, number). Synced. */
  putWindows(node: NodeId, windows: readonly WindowFrame[]): Promise<void>;
  /** Returns the stored windows with numbers in [from, to], in order. */
  windows(node: NodeId, from: number, to: number): Promise<WindowFrame[]>;
  /** Loads the persisted state when node `self` restarts. Skips entries that fail to decode or verify, because peers have copies. */
  restore(self: NodeId): Promise<RestoredState>;
  close(): Promise<void>;
}

export class StoreFailure extends Error {
  override readonly name = 'StoreFailure';
  readonly problem: Problem;
  constructor(problem: Problem) {
    super(`${problem.code}: ${problem.message}`);
    this.problem = problem;
  }
}

export interface StoreInit {
  readonly folder: string;
  readonly codec: EntryCodec;
  /** Verifies the signature of an entry that was read back. Disks and unsynced writes can corrupt data. */
  readonly verifyEntry: (entry: Entry) => boolean;
}

type Database = Level<string, Uint8Array>;
type Operation = { type: 'put'; key: string; value: Uint8Array };

/** Opens or creates the database. Problems: QUILT_STORE_LOCKED, and any problem of a write. */
export async function openStore(init: StoreInit): Promise<Result<Store>> {
  const { folder } = init;
  const database: Database = new Level<string, Uint8Array>(join(folder, 'level'), {
    keyEncoding: 'utf8',
    valueEncoding: 'view',
    // The log is read once at startup and windows soon after they are written, so the default 8 MiB would only waste
    // memory.
    cacheSize: 512 * 1024,
    writeBufferSize: 1024 * 1024,
    // Each full write buffer becomes a table file, which stays mapped with its index in memory. By default, a long run
    // would collect 990 of them. This is LevelDB's minimum: 64 tables and 10 other files.
    maxOpenFiles: 74,
  });
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    await database.open();
    // LevelDB sometimes opens a full or read-only folder without error. The first write detects this.
    await database.put('opened', new Uint8Array(0), { sync: true });
    return ok(assemble(database, init));
  } catch (error) {
    await database.close().catch(() => {});
    return fail(storeProblem(error, folder));
  }
}

function assemble(database: Database, { folder, codec, verifyEntry }: StoreInit): Store {
  const write = async (operations: Operation[], sync: boolean): Promise<void> => {
    if (operations.length === 0) return;
    try {
      await database.batch(operations, { sync });
    } catch (error) {
      throw new StoreFailure(storeProblem(error, folder));
    }
  };
  const entryPuts = (entries: readonly Entry[]): Operation[] =>
    entries.map((entry) => ({ type: 'put', key: keyPrefixOf('e', entry.author) + padNumber(entry.seq), value: codec.encode(entry) }));

  return {
    appendOwn: (entries) => write(entryPuts(entries), true),
    appendReplicated: (entries) => write(entryPuts(entries), false),
    putWindows: (node, windows) =>
      write(
        windows.map(({ number, payload }) => ({ type: 'put', key: keyPrefixOf('w', node) + padNumber(number), value: payload })),
        true,
      ),
    async windows(node, from, to) {
      const prefix = keyPrefixOf('w', node);
      const windows: WindowFrame[] = [];
      for await (const [key, payload] of database.iterator({ gte: prefix + padNumber(from), lte: prefix + padNumber(to) })) {
        windows.push({ number: Number(key.slice(prefix.length)), payload: toUint8Array(payload) });
      }
      return windows;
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
    close: () => database.close(),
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
