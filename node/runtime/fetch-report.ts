// Downloads the report files from the coordinator to a witness (see run-files.ts). The files that a complete report
// needs come first, and their size does not grow with the swarm. The windows follow only if they can arrive in time;
// otherwise the coordinator's analysis is kept instead.

import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import type { RuntimeMesh } from '../core/ports.ts';
import type { FactsJson } from '../results/measure/facts-json.ts';
import type { Analysis } from '../results/schemas/analysis-types.ts';
import type { FileSummary } from '../results/schemas/summary-types.ts';
import type { RuntimeClock } from './dependencies.ts';
import { decodeFilePart, type FilePart, PART_BYTES, type RunFileRequest, SERVE_REPORT_MS_MAX } from './run-files.ts';
import { RUN_FILES, replaceFile } from './run-folder.ts';
import { wait } from './runtime-clock.ts';

export interface FetchInit {
  readonly folder: string;
  readonly clock: Pick<RuntimeClock, 'nowMs' | 'after'>;
  /** Resolves to null if the request failed. */
  readonly request: (request: RunFileRequest) => Promise<Uint8Array | null>;
  /** True for a voter that has already counted every window of the report. */
  readonly hasWindows: boolean;
  readonly hasArtifactStore: boolean;
}

export const fileRequester =
  (mesh: Pick<RuntimeMesh, 'request'>, peer: string): FetchInit['request'] =>
  async (request) => {
    const part = await mesh.request(peer, 'control', new TextEncoder().encode(JSON.stringify(request)));
    return part.ok ? part.value : null;
  };

/** Concurrent requests. The mesh serves 16 per peer. The limit starts low, so that a slow link is not flooded. */
const IN_FLIGHT = { first: 4, max: 14 } as const;
const ATTEMPTS_MAX = 3;
/** Ends before the coordinator exits. */
const FETCH_MS_MAX = SERVE_REPORT_MS_MAX - 5000;
/** The operator waits for the summary meanwhile, so windows that are safe in an artifact store get less time. */
const STORED_WINDOWS_MS_MAX = 20_000;
/** The windows wait for the examples, which are usually less than 1 MB when compressed. */
const EXAMPLES_MS_MAX = 10_000;
/** An optional file is abandoned if it would not arrive in time even at this multiple of the rate so far. */
const RATE_TOLERANCE_FACTOR = 3;
const RATE_SAMPLE_MS_MIN = 3000;
const POLL_MS = 500;

interface TransferLimit {
  readonly untilMs: number;
  readonly isOptional: boolean;
}

/** The transfer of one file, with several parts in flight. */
class Transfer {
  readonly #init: FetchInit;
  readonly #file: string;
  readonly #ended = Promise.withResolvers<boolean>();
  readonly #beganMs: number;
  #isEnded = false;
  #sizeBytes = Number.POSITIVE_INFINITY;
  #requestedBytes = 0;
  #doneBytes = 0;
  #inFlight = 0;
  #inFlightMax: number = IN_FLIGHT.first;
  #cancelTimer: () => void = () => {};

  constructor(init: FetchInit, file: string) {
    this.#init = init;
    this.#file = file;
    this.#beganMs = init.clock.nowMs();
  }

  /** Resolves to whether the whole file has arrived. */
  downloadTo(tempFile: FileHandle, limit: TransferLimit): Promise<boolean> {
    this.#watch(limit);
    this.#requestMore(tempFile);
    return this.#ended.promise;
  }

  #end(isComplete: boolean): void {
    this.#isEnded = true;
    this.#cancelTimer();
    this.#ended.resolve(isComplete);
  }

  #watch(limit: TransferLimit): void {
    const { clock } = this.#init;
    const [elapsedMs, remainingMs] = [clock.nowMs() - this.#beganMs, limit.untilMs - clock.nowMs()];
    const isTooSlow = (RATE_TOLERANCE_FACTOR * this.#doneBytes * remainingMs) / elapsedMs < this.#sizeBytes - this.#doneBytes;
    if (remainingMs <= 0 || (limit.isOptional && elapsedMs >= RATE_SAMPLE_MS_MIN && isTooSlow)) this.#end(false);
    else this.#cancelTimer = clock.after(POLL_MS, () => this.#watch(limit));
  }

  #requestMore(tempFile: FileHandle): void {
    while (!this.#isEnded && this.#inFlight < this.#inFlightMax && this.#requestedBytes < this.#sizeBytes) {
      this.#inFlight += 1;
      this.#fetchPart(tempFile, this.#requestedBytes).catch(() => this.#end(false));
      this.#requestedBytes += PART_BYTES;
    }
  }

  async #requestPart(offset: number): Promise<FilePart | null> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX && !this.#isEnded; attempt++) {
      const encoded = await this.#init.request({ file: this.#file, offset });
      if (encoded !== null) return decodeFilePart(encoded);
      await wait(this.#init.clock, POLL_MS);
    }
    return null;
  }

  async #fetchPart(tempFile: FileHandle, offset: number): Promise<void> {
    const part = await this.#requestPart(offset);
    if (this.#isEnded) return;
    if (part === null || part.sizeBytes === 0) return this.#end(false);
    // Late windows may still extend the file. The first reported size applies.
    if (this.#sizeBytes === Number.POSITIVE_INFINITY) this.#sizeBytes = part.sizeBytes;
    const length = Math.max(0, Math.min(PART_BYTES, this.#sizeBytes - offset));
    if (part.bytes.length < length || (await tempFile.write(part.bytes, 0, length, offset)).bytesWritten < length) return this.#end(false);
    this.#doneBytes += length;
    if (this.#doneBytes === this.#sizeBytes) return this.#end(true);
    this.#inFlight -= 1;
    this.#inFlightMax = Math.min(IN_FLIGHT.max, this.#inFlightMax + 1);
    this.#requestMore(tempFile);
  }
}

/** Replaces the local file atomically, so the local copy stays unless the download completes. */
async function fetchFile(init: FetchInit, file: string, limit: TransferLimit, localName = file): Promise<boolean> {
  const tempPath = join(init.folder, `.${localName}.part`);
  const tempFile = await open(tempPath, 'w', 0o600);
  const isComplete = await new Transfer(init, file).downloadTo(tempFile, limit);
  await tempFile.close();
  if (isComplete) renameSync(tempPath, join(init.folder, localName));
  else rmSync(tempPath);
  return isComplete;
}

/** The analysis holds the timeline and the heat maps from the start to the end of the load. */
function takeChartsFromAnalysis(folder: string): void {
  const { timeline, heat } = JSON.parse(readFileSync(join(folder, RUN_FILES.fetchedAnalysis), 'utf8')) as Analysis;
  writeFileSync(join(folder, RUN_FILES.timeline), JSON.stringify(timeline));
  writeFileSync(join(folder, RUN_FILES.heat), JSON.stringify(heat));
}

/** Makes the fetched metadata name the files on this machine, instead of those on the machine that wrote it. */
export function relocateFacts(folder: string, files: readonly FileSummary[]): void {
  const path = join(folder, RUN_FILES.facts);
  if (!existsSync(path)) return;
  const saved = JSON.parse(readFileSync(path, 'utf8')) as FactsJson;
  replaceFile(path, `${JSON.stringify({ ...saved, facts: { ...saved.facts, files } }, null, 2)}\n`);
}

/** Returns whether the run folder holds all windows afterward. */
export async function fetchReportFiles(init: FetchInit): Promise<boolean> {
  const { folder, clock, hasWindows, hasArtifactStore } = init;
  const beganMs = clock.nowMs();
  const requiredLimit = { untilMs: beganMs + FETCH_MS_MAX, isOptional: false };
  const optionalLimit = { untilMs: beganMs + (hasArtifactStore ? STORED_WINDOWS_MS_MAX : FETCH_MS_MAX), isOptional: true };
  const [, hasAnalysis] = await Promise.all([
    fetchFile(init, RUN_FILES.facts, requiredLimit),
    !hasWindows && fetchFile(init, RUN_FILES.servedAnalysis, requiredLimit, RUN_FILES.fetchedAnalysis),
  ]);
  if (hasAnalysis) takeChartsFromAnalysis(folder);
  else await Promise.all([RUN_FILES.timeline, RUN_FILES.heat].map((file) => fetchFile(init, file, requiredLimit)));
  await fetchFile(init, RUN_FILES.examples, {
    ...requiredLimit,
    untilMs: Math.min(requiredLimit.untilMs, clock.nowMs() + EXAMPLES_MS_MAX),
  });
  if (hasWindows) return true;
  if (!(await fetchFile(init, RUN_FILES.windows, optionalLimit))) return false;
  rmSync(join(folder, RUN_FILES.fetchedAnalysis), { force: true });
  // The local checkpoint refers to the file that was just replaced.
  rmSync(join(folder, RUN_FILES.localCheckpoint), { force: true });
  await fetchFile(init, RUN_FILES.checkpoint, optionalLimit);
  return true;
}
