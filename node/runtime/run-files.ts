// The coordinator's side of transferring the report to witnesses, whose machines outlast the run. Witnesses request the
// files of the run folder in compressed parts (fetch-report.ts), and the coordinator stays up while any is still
// requesting.

import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { constants, zstdCompress, zstdDecompress } from 'node:zlib';
import { parseJson } from '../base/json-path.ts';
import type { NodeId } from '../core/messages.ts';
import type { RuntimeClock } from './dependencies.ts';
import { RUN_FILES } from './run-folder.ts';
import { wait } from './runtime-clock.ts';

const { facts, servedAnalysis, timeline, heat, windows, checkpoint, examples } = RUN_FILES;
const SERVED_FILES: ReadonlySet<unknown> = new Set([facts, servedAnalysis, timeline, heat, windows, checkpoint, examples]);

/** Before compression. A compressed part then usually fits the first flow-control window of a stream. */
export const PART_BYTES = 512 * 1024;
const SIZE_BYTES = 8;
/** The report's JSON files must arrive over the worst link, while the binary files are large and optional. */
const COMPRESSION_LEVEL = { json: 12, binary: 1 } as const;

export interface RunFileRequest {
  readonly file: string;
  readonly offset: number;
}

export interface FilePart {
  readonly bytes: Uint8Array;
  /** Size of the whole file, or 0 if it does not exist. */
  readonly sizeBytes: number;
}

/** Returns null unless the text is a valid request for a file that is served. */
export function parseFileRequest(text: string): RunFileRequest | null {
  const request = parseJson(text) as RunFileRequest | null | undefined;
  return request && SERVED_FILES.has(request.file) && Number.isSafeInteger(request.offset) && request.offset >= 0 ? request : null;
}

async function readPart(path: string, offset: number): Promise<FilePart> {
  await using file = await open(path, 'r').catch(() => null);
  if (file === null) return { bytes: new Uint8Array(), sizeBytes: 0 };
  const { size } = await file.stat();
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(PART_BYTES), 0, PART_BYTES, offset);
  return { bytes: buffer.subarray(0, bytesRead), sizeBytes: size };
}

/** Encodes the file's size, followed by the zstd-compressed part. Reading and compression do not block the event loop. */
export async function encodeFilePart(folder: string, { file, offset }: RunFileRequest): Promise<Uint8Array> {
  const { bytes, sizeBytes } = await readPart(join(folder, file), offset);
  const header = Buffer.alloc(SIZE_BYTES);
  header.writeDoubleBE(sizeBytes);
  const params = { [constants.ZSTD_c_compressionLevel]: file.endsWith('.bin') ? COMPRESSION_LEVEL.binary : COMPRESSION_LEVEL.json };
  // Without the size, zstd allocates 40 MB of tables for each part at the higher level, even for an empty one.
  return Buffer.concat([header, await promisify(zstdCompress)(bytes, { params, pledgedSrcSize: bytes.length })]);
}

/** Returns null if the bytes are not a valid part. */
export async function decodeFilePart(encoded: Uint8Array): Promise<FilePart | null> {
  try {
    const sizeBytes = new DataView(encoded.buffer, encoded.byteOffset, encoded.length).getFloat64(0);
    const bytes = await promisify(zstdDecompress)(encoded.subarray(SIZE_BYTES), { maxOutputLength: PART_BYTES });
    return Number.isSafeInteger(sizeBytes) && sizeBytes >= 0 ? { bytes, sizeBytes } : null;
  } catch {
    return null;
  }
}

/** Maximum time between two requests of a witness. On a bad link, the responses to its last requests take this long. */
const SILENCE_MS_MAX = 20_000;
/** A witness whose connection broke may dial again. */
const RECONNECT_MS = 2000;
const POLL_MS = 100;
/** Limited because an instance that is no longer needed still costs money. */
export const SERVE_REPORT_MS_MAX = 60_000;

const FOLLOWERS_MAX = 8;

/** Decides how long a node stays up for those that fetch its report: witnesses, voters, and commands that follow the run. */
export class ReportServer {
  readonly #clock: RuntimeClock;
  readonly #requestedMs = new Map<NodeId, number>();
  #followers: readonly NodeId[] = [];

  constructor(clock: RuntimeClock) {
    this.#clock = clock;
  }

  /** Registers a command that waits for the report. Beyond the limit, the one that has been silent for the longest is dropped. */
  addFollower(peer: NodeId): void {
    const followers = [peer, ...this.#followers.filter((each) => each !== peer)];
    for (const dropped of followers.splice(FOLLOWERS_MAX)) this.#requestedMs.delete(dropped);
    this.#followers = followers;
  }

  followers(): readonly NodeId[] {
    return this.#followers;
  }

  recordRequest(witness: NodeId): void {
    this.#requestedMs.set(witness, this.#clock.nowMs());
  }

  /** Waits for the first request of a witness that may be disconnected. */
  async waitForRequest(witness: NodeId, waitMs: number, isCancelled: () => boolean): Promise<void> {
    const clock = this.#clock;
    const untilMs = clock.nowMs() + waitMs;
    while (clock.nowMs() < untilMs && !this.#requestedMs.has(witness) && !isCancelled()) await wait(clock, POLL_MS);
  }

  /** Waits until no witness is still fetching. A witness that has all files exits, which closes its connection. */
  async waitUntilIdle(witnesses: readonly NodeId[], peers: () => readonly NodeId[]): Promise<void> {
    const clock = this.#clock;
    const beganMs = clock.nowMs();
    const mayRequest = (witness: NodeId): boolean => {
      const requestedMs = this.#requestedMs.get(witness);
      if (peers().includes(witness)) return clock.nowMs() < (requestedMs ?? beganMs) + SILENCE_MS_MAX;
      return requestedMs !== undefined && clock.nowMs() < requestedMs + RECONNECT_MS;
    };
    while (clock.nowMs() < beganMs + SERVE_REPORT_MS_MAX && witnesses.some(mayRequest)) await wait(clock, POLL_MS);
  }
}
