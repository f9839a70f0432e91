// Holds the new lines of a host's released logs until the seed has fetched them (results/storage/logs/log-messages.ts). They are
// kept compressed in memory, so that nothing is written to the host's disk. The logs are read one after another, so that a
// disk that hangs occupies only one thread of the pool, which faults need too.

import { zstdCompressSync } from 'node:zlib';
import { type ArtifactClock, abortableDelay } from '../../../results/storage/artifacts/store.ts';
import {
  BATCH_BYTES_MAX,
  BATCHES_PER_RESPONSE_MAX,
  type LogBatch,
  type LogRequest,
  type LogResponse,
  PROBLEM_LENGTH_MAX,
} from '../../../results/storage/logs/log-messages.ts';
import { plural } from '../../../stats/units.ts';
import type { NamedLog } from '../scout-file.ts';
import { ReleasedLog } from './released-log.ts';

/** The precision of a line's time, and the period that a truncation can lose. */
const READ_MS = 200;
/** After a read, the scout rests for this multiple of its duration, which limits it to a quarter of a core during a flood. */
const REST_FACTOR = 3;
const LAST_READ_MS_MAX = 3000;
/** It holds about 100 MB of typical text. */
export const OUTBOX_BYTES_MAX = 16 * 1024 * 1024;
const BATCH_OVERHEAD_BYTES = 300;
/** The text in a response, before compression. A heartbeat on the same connection may have to wait for it. */
const RESPONSE_TEXT_BYTES = 512 * 1024;

export interface OutboxStart {
  readonly clock: ArtifactClock;
  /** Identifies this process of the scout. */
  readonly session: number;
  readonly swarmNowMs: () => number;
}

interface Source {
  readonly name: string;
  readonly log: ReleasedLog;
  /** The lines that are not in a batch yet. */
  lines: string[];
  lineBytes: number;
  droppedLines: number;
}

export class LogOutbox {
  readonly #sources: Source[] = [];
  readonly #report: (message: string) => void;
  readonly #stop = new AbortController();
  #start: OutboxStart | null = null;
  #reading: Promise<void> = Promise.resolve();
  #finishing: Promise<void> | null = null;
  #isFinished = false;
  #hasHung = false;
  readonly #batches: (LogBatch & { readonly textBytes: number })[] = [];
  #firstIndex = 0;
  #heldBytes = 0;

  /** `report` shows the first problem of each log to the host's owner. */
  constructor(logs: Readonly<Record<string, NamedLog>>, report: (message: string) => void) {
    this.#report = report;
    for (const [name, settings] of Object.entries(logs).filter(([, { upload }]) => upload)) {
      const log = new ReleasedLog(settings, (line) => this.#add(source, line));
      const source: Source = { name, log, lines: [], lineBytes: 0, droppedLines: 0 };
      this.#sources.push(source);
    }
  }

  hasLogs(): boolean {
    return this.#sources.length > 0;
  }

  /** Begins at the current end of each log. Idempotent. */
  start(start: OutboxStart): void {
    if (this.#start !== null) return;
    this.#start = start;
    if (this.hasLogs()) this.#reading = this.#readUntilStopped(start.clock);
  }

  async #readUntilStopped(clock: ArtifactClock): Promise<void> {
    const reported = new Set<Source>();
    for (;;) {
      const isLast = this.#stop.signal.aborted;
      const beganMs = clock.nowMs();
      for (const source of this.#sources) {
        await source.log.read();
        if (isLast) await source.log.close();
        this.#seal(source);
        const [problem] = reported.has(source) ? [] : source.log.problems();
        if (problem === undefined) continue;
        reported.add(source);
        this.#report(`upload of log ${source.name}: ${problem}`);
      }
      if (isLast) return;
      await abortableDelay(clock, Math.max(READ_MS, REST_FACTOR * (clock.nowMs() - beganMs)), this.#stop.signal);
    }
  }

  /** Reads the logs for the last time, and does not wait long for a disk that hangs. Idempotent. */
  finish(): Promise<void> {
    const finish = async (): Promise<void> => {
      this.#stop.abort();
      const done = new AbortController();
      void this.#reading.then(() => done.abort());
      if (this.#start !== null) await abortableDelay(this.#start.clock, LAST_READ_MS_MAX, done.signal);
      this.#hasHung = this.#start !== null && !done.signal.aborted;
      this.#isFinished = true;
    };
    this.#finishing ??= finish();
    return this.#finishing;
  }

  #add(source: Source, line: string): void {
    const bytes = Buffer.byteLength(line) + 1;
    if (source.lineBytes + bytes > BATCH_BYTES_MAX) this.#seal(source);
    source.lines.push(line);
    source.lineBytes += bytes;
  }

  #seal(source: Source): void {
    const { lines } = source;
    if (lines.length === 0 || this.#start === null) return;
    [source.lines, source.lineBytes] = [[], 0];
    if (this.#heldBytes >= OUTBOX_BYTES_MAX) {
      source.droppedLines += lines.length;
      return;
    }
    const text = Buffer.from(lines.join('\n'));
    // The copy releases the compressor's buffer, which is much larger than a typical batch.
    const data = new Uint8Array(zstdCompressSync(text, { pledgedSrcSize: text.length }));
    this.#batches.push({ log: source.name, atSwarmMs: Math.round(this.#start.swarmNowMs()), data, textBytes: text.length });
    this.#heldBytes += data.length + BATCH_OVERHEAD_BYTES;
  }

  /** Rejects until the scout has started, unless it has no logs. */
  async respond({ session, receivedCount, isLast }: LogRequest): Promise<LogResponse> {
    if (this.#start === null && this.hasLogs()) throw new Error('the run has not begun on this host');
    if (isLast) await this.finish();
    const ownSession = this.#start?.session ?? 0;
    const acknowledged = this.#batches.splice(0, session === ownSession ? receivedCount - this.#firstIndex : 0);
    for (const { data } of acknowledged) this.#heldBytes -= data.length + BATCH_OVERHEAD_BYTES;
    this.#firstIndex += acknowledged.length;
    const batches: LogBatch[] = [];
    let responseBytes = 0;
    for (const { textBytes, ...batch } of this.#batches) {
      if (responseBytes >= RESPONSE_TEXT_BYTES || batches.length === BATCHES_PER_RESPONSE_MAX) break;
      batches.push(batch);
      responseBytes += textBytes;
    }
    return {
      session: ownSession,
      firstIndex: this.#firstIndex,
      batches,
      logs: this.#sources.map((source) => ({ name: source.name, problems: this.#problemsOf(source) })),
      hasMore: batches.length < this.#batches.length,
      isComplete: !this.hasLogs() || (this.#isFinished && batches.length === 0),
    };
  }

  #problemsOf({ log, droppedLines }: Source): string[] {
    return [
      ...log.problems(),
      ...(droppedLines > 0 ? [`the seed did not fetch it in time: ${plural(droppedLines, 'line')} left out`] : []),
      ...(this.#hasHung ? ["the host's disk did not respond, so the last lines may be missing"] : []),
    ].map((problem) => problem.slice(0, PROBLEM_LENGTH_MAX));
  }
}
