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

/** Transfers one file, with several parts in flight. Resolves to whether the whole file has arrived. */
function download({ clock, request }: FetchInit, file: string, tempFile: FileHandle, limit: TransferLimit): Promise<boolean> {
  const ended = Promise.withResolvers<boolean>();
  const beganMs = clock.nowMs();
  let isEnded = false;
  let sizeBytes = Number.POSITIVE_INFINITY;
  let requestedBytes = 0;
  let doneBytes = 0;
  let inFlight = 0;
  let inFlightMax: number = IN_FLIGHT.first;
  let cancelTimer: () => void = () => {};

  function end(isComplete: boolean): void {
    isEnded = true;
    cancelTimer();
    ended.resolve(isComplete);
  }

  function watch(): void {
    const [elapsedMs, remainingMs] = [clock.nowMs() - beganMs, limit.untilMs - clock.nowMs()];
    const isTooSlow = (RATE_TOLERANCE_FACTOR * doneBytes * remainingMs) / elapsedMs < sizeBytes - doneBytes;
    if (remainingMs <= 0 || (limit.isOptional && elapsedMs >= RATE_SAMPLE_MS_MIN && isTooSlow)) end(false);
    else cancelTimer = clock.after(POLL_MS, watch);
  }

  function requestMore(): void {
    while (!isEnded && inFlight < inFlightMax && requestedBytes < sizeBytes) {
      inFlight += 1;
      fetchPart(requestedBytes).catch(() => end(false));
      requestedBytes += PART_BYTES;
    }
  }

  async function requestPart(offset: number): Promise<FilePart | null> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX && !isEnded; attempt++) {
      const encoded = await request({ file, offset });
      if (encoded !== null) return decodeFilePart(encoded);
      await wait(clock, POLL_MS);
    }
    return null;
  }

  async function fetchPart(offset: number): Promise<void> {
    const part = await requestPart(offset);
    if (isEnded) return;
    if (part === null || part.sizeBytes === 0) return end(false);
    // Late windows may still extend the file. The first reported size applies.
    if (sizeBytes === Number.POSITIVE_INFINITY) sizeBytes = part.sizeBytes;
    const length = Math.max(0, Math.min(PART_BYTES, sizeBytes - offset));
    if (part.bytes.length < length || (await tempFile.write(part.bytes, 0, length, offset)).bytesWritten < length) return end(false);
    doneBytes += length;
    if (doneBytes === sizeBytes) return end(true);
    inFlight -= 1;
    inFlightMax = Math.min(IN_FLIGHT.max, inFlightMax + 1);
    requestMore();
  }

  watch();
  requestMore();
  return ended.promise;
}

/** Replaces the local file atomically, so the local copy stays unless the download completes. */
async function fetchFile(init: FetchInit, file: string, limit: TransferLimit, localName = file): Promise<boolean> {
  const tempPath = join(init.folder, `.${localName}.part`);
  const tempFile = await open(tempPath, 'w', 0o600);
  const isComplete = await download(init, file, tempFile, limit);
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
