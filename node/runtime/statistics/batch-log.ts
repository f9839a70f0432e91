// A replica's batch log: one append-only file of records, each with a length, a CRC-32 and an encoded batch. Opening
// the log replays it and truncates it at the first damaged record, such as the torn tail after a crash. Other replicas
// and the nodes' spools supply the truncated data again.

import { closeSync, constants, existsSync, fdatasync, fstatSync, fsyncSync, ftruncateSync, openSync, readSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { crc32 } from 'node:zlib';
import { assert } from '../../base/assert.ts';
import { decodeBatch, encodeBatch } from '../../core/codec/delivery-codec.ts';
import type { NodeWindow } from '../../core/delivery/merge-windows.ts';
import type { BatchOrigin, WindowBatch } from '../../core/delivery/messages.ts';

const HEADER_BYTES = 8;
/** Larger than any batch. Prevents allocating for a corrupt length. */
const RECORD_BYTES_MAX = 8 * 1024 * 1024;

const syncData = promisify(fdatasync);

function readAt(fd: number, position: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafeSlow(length);
  return bytes.subarray(0, readSync(fd, bytes, 0, length, position));
}

/** Returns null at the end of the file or at a damaged record. */
function readRecord(fd: number, position: number): Uint8Array | null {
  const header = readAt(fd, position, HEADER_BYTES);
  if (header.length < HEADER_BYTES || header.readUInt32BE(0) > RECORD_BYTES_MAX) return null;
  const body = readAt(fd, position + HEADER_BYTES, header.readUInt32BE(0));
  const isIntact = body.length === header.readUInt32BE(0) && crc32(body) === header.readUInt32BE(4);
  return isIntact ? new Uint8Array(body.buffer, body.byteOffset, body.length) : null;
}

function recordOf(batch: WindowBatch): Uint8Array {
  const body = encodeBatch(batch);
  const record = Buffer.allocUnsafe(HEADER_BYTES + body.byteLength);
  record.writeUInt32BE(body.byteLength, 0);
  record.writeUInt32BE(crc32(body), 4);
  record.set(body, HEADER_BYTES);
  return record;
}

/** Yields the windows in a log that were not merged. */
export function* readRawWindows(path: string): Generator<NodeWindow> {
  if (!existsSync(path)) return;
  const fd = openSync(path, 'r');
  try {
    let position = 0;
    for (let body = readRecord(fd, 0); body !== null; body = readRecord(fd, position)) {
      position += HEADER_BYTES + body.byteLength;
      for (const group of decodeBatch(body)?.groups ?? []) if (group.length === 1) yield* group;
    }
  } finally {
    closeSync(fd);
  }
}

/** Opens or creates the log and passes its batches to `replay` in the order of the file. Throws on an I/O error. */
export function openBatchLog(path: string, replay: (batch: WindowBatch) => void) {
  const fd = openSync(path, constants.O_RDWR | constants.O_CREAT, 0o600);
  /** By origin, the position of each batch. */
  const positions = new Map<BatchOrigin, number[]>();
  let sizeBytes = 0;
  let isFolderSynced = false;

  const indexBatch = ({ origin }: WindowBatch, recordBytes: number): void => {
    const originPositions = positions.getOrInsert(origin, []);
    originPositions.push(sizeBytes);
    sizeBytes += recordBytes;
  };

  for (let body = readRecord(fd, 0); body !== null; body = readRecord(fd, sizeBytes)) {
    const batch = decodeBatch(body);
    if (batch === null || batch.seq !== (positions.get(batch.origin)?.length ?? 0) + 1) break;
    indexBatch(batch, HEADER_BYTES + body.byteLength);
    replay(batch);
  }
  if (fstatSync(fd).size > 0) {
    ftruncateSync(fd, sizeBytes);
    // A killed process may have left unsynced records, which this process is about to acknowledge.
    fsyncSync(fd);
  }

  const syncFolder = (): void => {
    const folder = openSync(dirname(path), 'r');
    fsyncSync(folder);
    closeSync(folder);
    isFolderSynced = true;
  };

  return {
    /** Resolves when the batches are on disk, after one sync. Only one append may be in progress. */
    async append(batches: readonly WindowBatch[]): Promise<void> {
      for (const batch of batches) {
        const record = recordOf(batch);
        for (let at = 0; at < record.byteLength;) at += writeSync(fd, record, at, record.byteLength - at, sizeBytes + at);
        indexBatch(batch, record.byteLength);
      }
      if (!isFolderSynced) syncFolder();
      await syncData(fd);
    },
    /** Returns the encoded batches `first` to `last` of `origin`, which must be in the log. */
    read(origin: BatchOrigin, first: number, last: number): Uint8Array[] {
      const batchPositions = positions.get(origin)?.slice(first - 1, last) ?? [];
      assert(batchPositions.length === last - first + 1, `batches ${first} to ${last} of ${origin} are not in the log`);
      return batchPositions.map((position) => {
        const body = readRecord(fd, position);
        if (body === null) throw new Error(`${path} is damaged at byte ${position}`);
        return body;
      });
    },
    close: (): void => closeSync(fd),
  };
}

export type BatchLog = ReturnType<typeof openBatchLog>;
