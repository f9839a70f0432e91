// Reads and writes a checkpoint: the aggregated state of a run (results/explain/analysis/run-aggregation.ts), stored next to windows.bin with
// the number of bytes that it covers. It is a cache for the exact program version that wrote it, so the format has no
// compatibility guarantee.
//
// The file has a header line with the format and program version, a sequence of sections, and a CRC-32. Each section is
// a length, a V8-serialized state, and that state's byte arrays. These encoded histograms make up most of the file;
// they are immutable, so they can be written while aggregation continues and read without copying. Each timeline point
// has its own section, because serializing all together would block for many seconds.

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { rename, rm, statfs, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { DefaultDeserializer, DefaultSerializer } from 'node:v8';
import { crc32 } from 'node:zlib';
import { fail, ok, type Result } from '../../base/errors.ts';
import type { StoredRunAggregation } from '../../results/explain/analysis/run-aggregation.ts';
import type { TimelinePoint } from '../../results/measure/timeline.ts';
import { batchesOf } from '../batches.ts';
import { readRange } from '../read-range.ts';

// Documented by Node.js, but missing from its type declarations.
declare module 'v8' {
  interface DefaultSerializer {
    _writeHostObject(view: ArrayBufferView): void;
  }
  interface DefaultDeserializer {
    _readHostObject(): ArrayBufferView;
  }
}

/** Increment this when the aggregated state changes shape. A program that runs from sources has no build hash to detect that. */
const CHECKPOINT_VERSION = 9;
/** Fewer windows are aggregated in a few seconds and need no checkpoint. */
export const CHECKPOINT_WINDOWS_MIN = 20_000;

const WORD_BYTES = 4;
/** Bytes checksummed and written per event loop iteration. */
const CHUNK_BYTES = 4 * 1024 * 1024;
const SAMPLES = 64;
const SAMPLE_BYTES = 4096;

export interface Checkpoint {
  readonly fold: StoredRunAggregation;
  /** Number of bytes covered, from the start of windows.bin. */
  readonly coveredBytes: number;
  readonly fingerprint: string;
}

/** Hashes samples spread over the first `bytes`, including both ends. Detects a different file, but not every changed byte. */
export function fileFingerprintOf(path: string, bytes: number): string {
  const hash = createHash('sha256');
  const sampleBytes = Math.min(bytes, SAMPLE_BYTES);
  for (let index = 0; index < SAMPLES; index++) {
    const at = Math.floor(((bytes - sampleBytes) * index) / (SAMPLES - 1));
    hash.update(readRange(path, at, sampleBytes));
  }
  return hash.digest('hex');
}

class StateWriter extends DefaultSerializer {
  readonly arrays: Uint8Array[] = [];

  override _writeHostObject(view: ArrayBufferView): void {
    const isOutOfBand = view instanceof Uint8Array && view.length > 0;
    this.writeUint32(isOutOfBand ? view.length : 0);
    if (isOutOfBand) this.arrays.push(view);
    else super._writeHostObject(view);
  }
}

class StateReader extends DefaultDeserializer {
  #arrays: Uint8Array;

  constructor(state: Buffer, arrays: Buffer) {
    super(state);
    this.#arrays = new Uint8Array(arrays.buffer, arrays.byteOffset, arrays.length);
  }

  get bytesLeft(): number {
    return this.#arrays.length;
  }

  override _readHostObject(): ArrayBufferView {
    const length = this.readUint32();
    if (length === 0) return super._readHostObject();
    const array = this.#arrays.subarray(0, length);
    this.#arrays = this.#arrays.subarray(length);
    return array;
  }
}

const headerLine = (program: string): Buffer => Buffer.from(`quilt-swarm checkpoint ${CHECKPOINT_VERSION} ${program}\n`);

function uint32Bytes(value: number): Buffer {
  const bytes = Buffer.alloc(WORD_BYTES);
  bytes.writeUInt32BE(value);
  return bytes;
}

function encodeSection(value: unknown): Uint8Array[] {
  const writer = new StateWriter();
  writer.writeHeader();
  writer.writeValue(value);
  const state = writer.releaseBuffer();
  return [uint32Bytes(state.length), state, ...writer.arrays];
}

function* serializeCheckpoint(program: string, checkpoint: Checkpoint): Generator<Uint8Array> {
  const { fold } = checkpoint;
  const timeline = { ...fold.aggregate.timeline, points: new Map(), unjoined: [] };
  yield headerLine(program);
  yield* encodeSection({ ...checkpoint, fold: { ...fold, aggregate: { ...fold.aggregate, timeline } } });
  for (const [key, { columns: _, ...point }] of fold.aggregate.timeline.points) yield* encodeSection([key, point]);
}

function* readSections(bytes: Buffer): Generator<unknown> {
  for (let at = 0; at < bytes.length;) {
    const arraysAt = at + WORD_BYTES + bytes.readUInt32BE(at);
    const reader = new StateReader(bytes.subarray(at + WORD_BYTES, arraysAt), bytes.subarray(arraysAt));
    reader.readHeader();
    yield reader.readValue();
    at = bytes.length - reader.bytesLeft;
  }
}

/** Throws before the disk fills up, because even a briefly full disk would end the run. */
async function* checksummedChunks(parts: Iterable<Uint8Array>, folder: string): AsyncGenerator<Uint8Array> {
  const { blocks, bavail, bsize } = await statfs(folder);
  let checksum = 0;
  let bytes = 0;
  for (const batch of batchesOf(parts, CHUNK_BYTES, ({ length }) => length)) {
    const chunk = Buffer.concat(batch);
    bytes += chunk.length;
    // Some file systems report no size.
    if (blocks > 0 && bytes > (bavail * bsize) / 2) throw new Error('it would use more than half of the free disk space');
    checksum = crc32(chunk, checksum);
    yield chunk;
  }
  yield uint32Bytes(checksum);
}

/**
 * Replaces the file atomically. If `isGoingOn`, the state is captured synchronously. Otherwise it is serialized
 * incrementally, and must not change until the write completes.
 */
export async function writeCheckpoint(path: string, program: string, checkpoint: Checkpoint, { isGoingOn = false } = {}): Promise<void> {
  const parts = serializeCheckpoint(program, checkpoint);
  const tempPath = join(dirname(path), `.${basename(path)}.part`);
  try {
    await writeFile(tempPath, checksummedChunks(isGoingOn ? [...parts] : parts, dirname(path)), { mode: 0o600 });
    await rename(tempPath, path);
  } finally {
    await rm(tempPath, { force: true });
  }
}

export const unusableCheckpoint = (message: string): Result<never> => fail({ code: 'QUILT_BAD_CHECKPOINT', message });

export function readCheckpoint(path: string, program: string): Result<Checkpoint> {
  try {
    const file = readFileSync(path);
    const body = file.subarray(0, -WORD_BYTES);
    if (!uint32Bytes(crc32(body)).equals(file.subarray(body.length))) return unusableCheckpoint('it is damaged');
    const line = headerLine(program);
    if (!line.equals(body.subarray(0, line.length))) return unusableCheckpoint('it was written by another version of the program');
    const [checkpoint, ...points] = [...readSections(body.subarray(line.length))] as [Checkpoint, ...[number, TimelinePoint][]];
    const { timeline } = checkpoint.fold.aggregate;
    timeline.points = new Map(points.map(([key, point]) => [key, { ...point, columns: timeline.columns }]));
    return ok(checkpoint);
  } catch (error) {
    return unusableCheckpoint(`it cannot be read: ${(error as Error).message}`);
  }
}
