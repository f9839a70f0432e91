// The seed's copy of one scout's logs. It appends the batches of each response to the files of the run folder, with the
// scenario's secrets masked, which the scout does not know.

import { appendFile, mkdir, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import type { ServerLogSummary } from '../../results/schemas/summary-types.ts';
import { stampOf } from '../../results/storage/logs/log-format.ts';
import {
  BATCH_BYTES_MAX,
  type LogBatch,
  type LogRequest,
  type LogResponse,
  type LogStatus,
} from '../../results/storage/logs/log-messages.ts';
import { formatBytes, formatCount } from '../../stats/units.ts';
import { DATA_SECRETS_MAX, type LogRedactor } from './log-redactor.ts';

/** Logs leave this much of the disk to the run's own files, without which it would fail. */
const FREE_BYTES_MIN = 500e6;
/** Twice what a scout's file can release. A scout that restarts may have another file. */
const LOGS_MAX = 64;
const UNMASKED = `only the first ${formatCount(DATA_SECRETS_MAX)} secrets of the data files are masked in it`;

export interface ScoutLogCopyInit {
  /** The folder of all server logs. */
  readonly folder: string;
  /** The name of the scout's subfolder. */
  readonly host: string;
  readonly redactor: Pick<LogRedactor, 'redactLines' | 'hasUnknownSecrets'>;
  /** Yields to the event loop. */
  readonly turn: () => Promise<void>;
  readonly toUnixMs: (swarmMs: number) => number;
}

interface CopiedLog {
  scoutProblems: readonly string[];
  /** What earlier processes of the scout reported, and what went wrong here. */
  readonly lastingProblems: Set<string>;
  lastUnixMs: number;
  isAbandoned: boolean;
}

export class ScoutLogCopy {
  readonly #init: ScoutLogCopyInit;
  readonly #logs = new Map<string, CopiedLog>();
  #session = 0;
  #receivedCount = 0;

  constructor(init: ScoutLogCopyInit) {
    this.#init = init;
  }

  hasLogs(): boolean {
    return this.#logs.size > 0;
  }

  nextRequest(isLast: boolean): LogRequest {
    return { session: this.#session, receivedCount: this.#receivedCount, isLast };
  }

  /** Never rejects. */
  async store({ session, firstIndex, batches, logs }: LogResponse): Promise<void> {
    if (session !== this.#session) this.addProblem('its scout restarted, so the lines from that time are missing');
    for (const status of logs) this.#update(status, session !== this.#session);
    [this.#session, this.#receivedCount] = [session, firstIndex + batches.length];
    for (const [name, ofLog] of Map.groupBy(batches, (batch) => batch.log)) {
      const log = this.#logs.get(name);
      if (log === undefined || log.isAbandoned) continue;
      await this.#append(name, log, ofLog).catch((error: Error) => {
        log.isAbandoned = true;
        log.lastingProblems.add(`its later lines could not be stored: ${error.message}`);
      });
    }
  }

  #update({ name, problems }: LogStatus, isNewSession: boolean): void {
    const log = this.#logs.get(name) ?? { scoutProblems: [], lastingProblems: new Set<string>(), lastUnixMs: 0, isAbandoned: false };
    if (this.#logs.size < LOGS_MAX) this.#logs.set(name, log);
    const [earlierProblem] = log.scoutProblems;
    if (isNewSession && earlierProblem !== undefined && log.lastingProblems.size < LOGS_MAX) log.lastingProblems.add(earlierProblem);
    log.scoutProblems = problems;
  }

  async #append(name: string, log: CopiedLog, batches: readonly LogBatch[]): Promise<void> {
    const { folder, host, redactor, turn, toUnixMs } = this.#init;
    await mkdir(join(folder, host), { recursive: true, mode: 0o700 });
    const { bavail, bsize } = await statfs(folder);
    if (bavail * bsize < FREE_BYTES_MIN) throw new Error(`the disk of the run folder has less than ${formatBytes(FREE_BYTES_MIN)} free`);
    let text = '';
    for (const { atSwarmMs, data } of batches) {
      await turn();
      const lines = redactor.redactLines(zstdDecompressSync(data, { maxOutputLength: BATCH_BYTES_MAX }).toString().split('\n'));
      // Readers rely on the order of the times, and the estimate of a scout's clock can move back.
      log.lastUnixMs = Math.max(log.lastUnixMs, toUnixMs(atSwarmMs));
      const stamp = stampOf(log.lastUnixMs);
      text += lines.map((line) => `${stamp} ${line}\n`).join('');
    }
    if (redactor.hasUnknownSecrets()) log.lastingProblems.add(UNMASKED);
    await appendFile(join(folder, host, `${name}.log`), text, { mode: 0o600 });
  }

  /** Records a problem of all logs that are known so far. */
  addProblem(problem: string): void {
    for (const log of this.#logs.values()) log.lastingProblems.add(problem);
  }

  statuses(): Omit<ServerLogSummary, 'bytes'>[] {
    const { host } = this.#init;
    return [...this.#logs].map(([log, each]) => ({ host, log, problems: [...new Set([...each.scoutProblems, ...each.lastingProblems])] }));
  }

  summaries(): Promise<ServerLogSummary[]> {
    const { folder, host } = this.#init;
    const sizeOf = async (log: string): Promise<number> => (await stat(join(folder, host, `${log}.log`)).catch(() => null))?.size ?? 0;
    return Promise.all(this.statuses().map(async (status) => ({ ...status, bytes: await sizeOf(status.log) })));
  }
}
