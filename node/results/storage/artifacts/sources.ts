// Tracks the followed files by inode, starting from the state in the ledger. A rotated file (`x.log` to `x.log.1`)
// continues under its original name. A file that is truncated, or replaced by a new file with the same name, starts a
// new generation, so that no two byte ranges have the same key.

import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Ledger, SourcePosition } from './ledger.ts';

export interface FollowedFile extends SourcePosition {
  readonly inode: string;
  /** Current path, or null if this process has not seen the file yet. */
  path: string | null;
  sizeBytes: number;
  takenBytes: number;
  confirmedBytes: number;
  waitingSinceMs: number;
}

export function createFollowedFiles(folder: string, previousLedger: Ledger) {
  const sources = new Map<string, FollowedFile>();
  const generations = new Map<string, number>();
  const confirmedBytesByFile = new Map<string, number>();
  for (const { key, source, generation, fromByte, toByte } of previousLedger.segments.values()) {
    const file = `${source}#${generation}`;
    if (previousLedger.confirmed.has(key)) confirmedBytesByFile.set(file, (confirmedBytesByFile.get(file) ?? 0) + toByte - fromByte);
  }
  for (const [inode, position] of previousLedger.sources) {
    const confirmedBytes = confirmedBytesByFile.get(`${position.source}#${position.generation}`) ?? 0;
    sources.set(inode, { ...position, inode, path: null, sizeBytes: 0, confirmedBytes, waitingSinceMs: 0 });
    generations.set(position.source, Math.max(generations.get(position.source) ?? 0, position.generation));
  }

  const startGeneration = (inode: string, path: string, nowMs: number): FollowedFile => {
    const last = generations.get(path);
    const generation = last === undefined ? 0 : last + 1;
    generations.set(path, generation);
    const source = { inode, source: path, generation, path, sizeBytes: 0, takenBytes: 0, confirmedBytes: 0, waitingSinceMs: nowMs };
    sources.set(inode, source);
    return source;
  };

  /** Updates and returns the state of the file, or null if the file no longer exists. */
  const refresh = async (path: string, nowMs: number): Promise<FollowedFile | null> => {
    const found = await stat(join(folder, path), { bigint: true }).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return null;
      throw error;
    });
    if (found === null) return null;
    // File systems reuse inode numbers, so the birth time is part of the identity.
    const inode = `${found.ino}-${found.birthtimeMs}`;
    const sizeBytes = Number(found.size);
    let source = sources.get(inode) ?? startGeneration(inode, path, nowMs);
    if (sizeBytes < source.takenBytes) source = startGeneration(inode, source.source, nowMs);
    if (source.sizeBytes <= source.takenBytes) source.waitingSinceMs = nowMs;
    source.sizeBytes = sizeBytes;
    source.path = path;
    return source;
  };

  return {
    refresh,
    find: (name: string, generation: number) =>
      [...sources.values()].find((followed) => followed.source === name && followed.generation === generation),
    /** Removes a source whose file was deleted. */
    forget: (source: FollowedFile) => void sources.delete(source.inode),
  };
}
