// A file whose space is allocated in advance, so that it still takes writes when the disk is full. The store writes its
// last records here, and moves them to the database when it is opened again. Each record is a length, a CRC-32, and the
// key and value pairs of one write. A copy-on-write file system needs new space even for this, and the write then fails.

import { closeSync, existsSync, fdatasyncSync, openSync, readFileSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { decodeCbor, encodeCbor } from '../../base/binary/fast-cbor.ts';

export type StoredPair = readonly [key: string, value: Uint8Array];

/** Holds the checkpoints and windows of a handover. A window usually takes a few kilobytes. */
const RESERVE_BYTES = 2 * 1024 * 1024;
const HEADER_BYTES = 8;

/** Returns what an earlier process wrote, up to the first damaged record. */
export function readReserve(path: string): StoredPair[] {
  if (!existsSync(path)) return [];
  const file = readFileSync(path);
  const pairs: StoredPair[] = [];
  for (let at = 0; at + HEADER_BYTES <= file.length;) {
    const body = file.subarray(at + HEADER_BYTES, at + HEADER_BYTES + file.readUInt32BE(at));
    if (body.length === 0 || crc32(body) !== file.readUInt32BE(at + 4)) break;
    pairs.push(...(decodeCbor(body) as StoredPair[]));
    at += HEADER_BYTES + body.length;
  }
  return pairs;
}

export class Reserve {
  /** Everything that `append` has stored. */
  readonly values = new Map<string, Uint8Array>();
  readonly #path: string;
  readonly #fd: number;
  #usedBytes = 0;
  #hasFailed = false;

  /** Replaces the file with an empty reserve. Returns null if the disk has no room for one. */
  static create(path: string): Reserve | null {
    try {
      writeFileSync(path, new Uint8Array(RESERVE_BYTES), { mode: 0o600, flush: true });
      return new Reserve(path);
    } catch {
      rmSync(path, { force: true });
      return null;
    }
  }

  private constructor(path: string) {
    this.#path = path;
    this.#fd = openSync(path, 'r+');
  }

  /** Returns whether the pairs are on disk. Nothing follows a write that failed, because the log and the spool must have no gaps. */
  append(pairs: readonly StoredPair[]): boolean {
    this.#hasFailed ||= !this.#write(pairs);
    return !this.#hasFailed;
  }

  #write(pairs: readonly StoredPair[]): boolean {
    const body = encodeCbor(pairs);
    const record = Buffer.concat([Buffer.alloc(HEADER_BYTES), body]);
    record.writeUInt32BE(body.byteLength, 0);
    record.writeUInt32BE(crc32(body), 4);
    if (this.#usedBytes + record.length > RESERVE_BYTES) return false;
    try {
      if (writeSync(this.#fd, record, 0, record.length, this.#usedBytes) < record.length) return false;
      fdatasyncSync(this.#fd);
    } catch {
      return false;
    }
    this.#usedBytes += record.length;
    for (const [key, value] of pairs) this.values.set(key, value);
    return true;
  }

  /** Deletes the file unless it holds records. */
  close(): void {
    closeSync(this.#fd);
    if (this.#usedBytes === 0) rmSync(this.#path, { force: true });
  }
}
