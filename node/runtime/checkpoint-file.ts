// A fold (report/run-fold.ts) as a file beside windows.bin, with the bytes of it that it stands for. It is a cache for the
// very program that wrote it, so its form promises nothing: a line that names form and program, the length of the state,
// the state as V8 serializes it, its byte arrays, and a CRC-32 of all. The byte arrays, encoded histograms, are most of
// it. They are never changed, so they can be written while the fold goes on, and are not copied when they are read.

import { createHash } from 'node:crypto';
import { closeSync, openSync, readFileSync, readSync } from 'node:fs';
import { rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { DefaultDeserializer, DefaultSerializer } from 'node:v8';
import { crc32 } from 'node:zlib';
import { fail, ok, type Result } from '../base/errors.ts';
import type { KeptFold } from '../report/run-fold.ts';

// Documented by Node, and missing from its types.
declare module 'v8' {
  interface DefaultSerializer {
    _writeHostObject(view: ArrayBufferView): void;
  }
  interface DefaultDeserializer {
    _readHostObject(): ArrayBufferView;
  }
}

/** Raise it when a fold changes its shape: a program that runs from its sources has no hash that would tell. */
const CHECKPOINT_VERSION = 1;
/** Fewer are folded in a few seconds, and get no checkpoint. */
export const CHECKPOINT_WINDOWS_MIN = 20_000;

const WORD_BYTES = 4;
/** Summed and written in one turn of the event loop. */
const PIECE_BYTES = 4 * 1024 * 1024;
const SAMPLES = 64;
const SAMPLE_BYTES = 4096;

export interface Checkpoint {
  readonly fold: KeptFold;
  /** From the start of windows.bin. */
  readonly coveredBytes: number;
  readonly fingerprint: string;
}

/** Of samples spread over the first `bytes`, both ends among them: it tells another file, not every changed byte. */
export function fingerprintOf(path: string, bytes: number): string {
  const hash = createHash('sha256');
  const sample = Buffer.alloc(Math.min(bytes, SAMPLE_BYTES));
  const fd = openSync(path, 'r');
  try {
    for (let index = 0; index < SAMPLES; index++) {
      const at = Math.floor(((bytes - sample.length) * index) / (SAMPLES - 1));
      hash.update(sample.subarray(0, readSync(fd, sample, 0, sample.length, at)));
    }
  } finally {
    closeSync(fd);
  }
  return hash.digest('hex');
}

class StateWriter extends DefaultSerializer {
  readonly arrays: Uint8Array[] = [];

  override _writeHostObject(view: ArrayBufferView): void {
    const isApart = view instanceof Uint8Array && view.length > 0;
    this.writeUint32(isApart ? view.length : 0);
    if (isApart) this.arrays.push(view);
    else super._writeHostObject(view);
  }
}

class StateReader extends DefaultDeserializer {
  #arrays: Uint8Array;

  constructor(state: Buffer, arrays: Buffer) {
    super(state);
    this.#arrays = new Uint8Array(arrays.buffer, arrays.byteOffset, arrays.length);
  }

  override _readHostObject(): ArrayBufferView {
    const length = this.readUint32();
    if (length === 0) return super._readHostObject();
    const array = this.#arrays.subarray(0, length);
    this.#arrays = this.#arrays.subarray(length);
    return array;
  }
}

const firstLine = (program: string): Buffer => Buffer.from(`quilt-swarm checkpoint ${CHECKPOINT_VERSION} ${program}\n`);

function word(value: number): Buffer {
  const bytes = Buffer.alloc(WORD_BYTES);
  bytes.writeUInt32BE(value);
  return bytes;
}

function* withChecksum(parts: readonly Uint8Array[]): Generator<Uint8Array> {
  let sum = 0;
  for (let next = 0; next < parts.length; ) {
    const first = next;
    for (let bytes = 0; next < parts.length && bytes < PIECE_BYTES; next++) bytes += parts[next]!.length;
    const piece = Buffer.concat(parts.slice(first, next));
    sum = crc32(piece, sum);
    yield piece;
  }
  yield word(sum);
}

/** The state is taken before the call returns. The file is replaced whole or not at all. */
export async function writeCheckpoint(path: string, program: string, checkpoint: Checkpoint): Promise<void> {
  const writer = new StateWriter();
  writer.writeHeader();
  writer.writeValue(checkpoint);
  const state = writer.releaseBuffer();
  const draft = join(dirname(path), `.${basename(path)}.part`);
  try {
    await writeFile(draft, withChecksum([firstLine(program), word(state.length), state, ...writer.arrays]), { mode: 0o600 });
    await rename(draft, path);
  } finally {
    await rm(draft, { force: true });
  }
}

export const unusable = (message: string): Result<never> => fail({ code: 'QUILT_BAD_CHECKPOINT', message });

export function readCheckpoint(path: string, program: string): Result<Checkpoint> {
  try {
    const file = readFileSync(path);
    const body = file.subarray(0, -WORD_BYTES);
    if (!word(crc32(body)).equals(file.subarray(body.length))) return unusable('it is damaged');
    const line = firstLine(program);
    if (!line.equals(body.subarray(0, line.length))) return unusable('another version of the program wrote it');
    const stateAt = line.length + WORD_BYTES;
    const arraysAt = stateAt + body.readUInt32BE(line.length);
    const reader = new StateReader(body.subarray(stateAt, arraysAt), body.subarray(arraysAt));
    reader.readHeader();
    return ok(reader.readValue() as Checkpoint);
  } catch (error) {
    return unusable(`it cannot be read: ${(error as Error).message}`);
  }
}
