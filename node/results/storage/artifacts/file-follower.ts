// Follows the growing files in a node's folder and splits them into segments. When a file has enough new data
// (rotation.ts), that range is compressed into the spool and recorded in the ledger. A rotated file is deleted once the
// store has all of it; other files are left to their writers. Symbolic links are not followed, and when the spool is
// full the data stays in the source files, so nothing is lost.

import { type FileHandle, open, readdir, rm } from 'node:fs/promises';
import { join, relative, sep } from 'node:path';
import { createGcTrigger } from '../../../base/gc-trigger.ts';
import type { Ledger, SealedSegment } from './ledger.ts';
import type { UploadPacer } from './pacer.ts';
import { bytesDue, isRotatedFile, type RotationRules, segmentKey } from './rotation.ts';
import { openSegment } from './segment-writer.ts';
import { createFollowedFiles, type FollowedFile } from './sources.ts';

export interface FileFollowerInit {
  readonly folder: string;
  readonly spool: string;
  readonly previousLedger: Ledger;
  readonly rules: RotationRules;
  /** Selects files by their slash-separated path relative to the folder. */
  readonly isWanted: (path: string) => boolean;
  /** Maximum number of files to follow. Additional files are only counted. */
  readonly filesMax: number;
  /** Returns the free space in the spool, in bytes. */
  readonly freeBytes: () => number;
  /** Limits the read rate, in uncompressed bits per second, and thus the CPU cost of compression. */
  readonly readPacer: UploadPacer;
  readonly onSealed: (segment: SealedSegment, inode: string, path: string) => Promise<void>;
  readonly onNote: (note: string) => void;
}

const MEBIBYTE = 1024 * 1024;
const READ_BYTES = 256 * 1024;

export function createFileFollower(init: FileFollowerInit) {
  const { rules } = init;
  const sources = createFollowedFiles(init.folder, init.previousLedger);
  /** Bytes left in their source files because the spool is full. */
  let heldBackBytes = 0;
  let filesLeftOut = 0;
  /** Files that could not be read or compressed. */
  let troubledFiles = 0;

  const spoolRange = async (source: FollowedFile, bytes: number, signal: AbortSignal): Promise<void> => {
    const fromByte = source.takenBytes;
    const key = segmentKey(source.source, source.generation, fromByte);
    const path = join(init.spool, key);
    const sourcePath = join(init.folder, source.path ?? source.source);
    const compressed = await compressRange(sourcePath, { fromByte, bytes, path }, init.readPacer, signal);
    const { source: name, generation } = source;
    const toByte = fromByte + bytes;
    source.takenBytes = toByte;
    await init.onSealed({ key, ...compressed, source: name, generation, fromByte, toByte }, source.inode, path);
  };

  const deleteIfUploaded = async (source: FollowedFile): Promise<void> => {
    const { path, sizeBytes, confirmedBytes } = source;
    if (path === null || sizeBytes === 0 || !isRotatedFile(path) || confirmedBytes < sizeBytes) return;
    await rm(join(init.folder, path), { force: true });
    sources.forget(source);
  };

  const spoolDue = async (path: string, nowMs: number, isFinal: boolean, signal: AbortSignal): Promise<void> => {
    const source = await sources.refresh(path, nowMs);
    if (source === null) return;
    const dueNow = (): number => bytesDue(rules, { ...source, isClosed: isFinal || isRotatedFile(path) }, nowMs);
    for (let due = dueNow(); due > 0 && !signal.aborted; due = dueNow()) {
      if (init.freeBytes() < due) {
        heldBackBytes += source.sizeBytes - source.takenBytes;
        break;
      }
      await spoolRange(source, due, signal);
    }
    await deleteIfUploaded(source);
  };

  return {
    /**
     * Compresses all data that is due. With `isFinal`, every file is treated as closed, so all data is due. An error in
     * one file is reported and does not block the others.
     */
    async scan(nowMs: number, isFinal: boolean, signal: AbortSignal): Promise<void> {
      const paths = (await listFilesRecursively(init.folder)).filter(init.isWanted);
      filesLeftOut = Math.max(0, paths.length - init.filesMax);
      heldBackBytes = 0;
      troubledFiles = 0;
      for (const path of paths.slice(0, init.filesMax)) {
        if (signal.aborted) return;
        try {
          await spoolDue(path, nowMs, isFinal, signal);
        } catch (error) {
          if (signal.aborted) return;
          troubledFiles += 1;
          init.onNote(`could not collect ${path}, will retry: ${(error as Error).message}`);
        }
      }
    },
    /** Records that the store has the segment. Deletes the source file if it was rotated and this was its last unconfirmed segment. */
    async confirmed({ source: name, generation, fromByte, toByte }: SealedSegment): Promise<void> {
      const source = sources.find(name, generation);
      if (source === undefined) return;
      source.confirmedBytes += toByte - fromByte;
      await deleteIfUploaded(source);
    },
    counters: () => ({ heldBackBytes, filesLeftOut, troubledFiles }),
  };
}

interface Range {
  readonly fromByte: number;
  readonly bytes: number;
  readonly path: string;
}

/** Throws if the source is shorter than the range or `signal` aborts. The partial segment is then deleted. */
async function compressRange(
  sourcePath: string,
  { fromByte, bytes, path }: Range,
  pacer: UploadPacer,
  signal: AbortSignal,
): Promise<{ sizeBytes: number; sha256: string }> {
  let file: FileHandle | null = null;
  const segment = await openSegment(path);
  const gcTrigger = createGcTrigger('minor', 8 * MEBIBYTE);
  try {
    file = await open(sourcePath);
    // One buffer serves the whole range, because the segment has consumed it by the time `write` resolves.
    const buffer = Buffer.allocUnsafeSlow(Math.min(READ_BYTES, bytes));
    for (let readBytes = 0; readBytes < bytes;) {
      signal.throwIfAborted();
      const { bytesRead } = await file.read(buffer, 0, Math.min(buffer.length, bytes - readBytes), fromByte + readBytes);
      if (bytesRead === 0) break;
      await pacer.take(bytesRead, signal);
      await segment.write(buffer.subarray(0, bytesRead));
      readBytes += bytesRead;
      gcTrigger.addGarbage(bytesRead);
    }
    if (segment.rawBytes() !== bytes) throw new Error(`${sourcePath} was truncated while it was being read`);
    return await segment.seal();
  } catch (error) {
    await segment.discard();
    throw error;
  } finally {
    await file?.close();
  }
}

/** Returns relative, slash-separated paths, sorted so that every scan uses the same order. */
export async function listFilesRecursively(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
  const files = entries.filter((entry) => entry.isFile());
  return files.map((entry) => relative(folder, join(entry.parentPath, entry.name)).split(sep).join('/')).sort();
}
