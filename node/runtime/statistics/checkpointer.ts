// Writes checkpoints on the coordinator, so that `report` does not have to aggregate every window again. For a run that
// is planned to be large, it collects the remaining state that a report needs (results/explain/analysis/run-aggregation.ts), and writes it
// periodically, in case the coordinator fails, and at the end. A failure here loses only the checkpoint, never the run.

import { statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeId } from '../../core/messages.ts';
import type { RuntimeLog } from '../../core/ports.ts';
import {
  ANY_TIME,
  collectWindowData,
  createRunAggregation,
  type OnWindow,
  type RunAggregation,
  startWatchers,
  toStoredAggregation,
} from '../../results/explain/analysis/run-aggregation.ts';
import type { Aggregate } from '../../results/measure/aggregate.ts';
import type { Window } from '../../stats/stats-types.ts';
import type { RuntimeClock } from '../dependencies.ts';
import { loadWindowSources } from '../registry/metric-registry.ts';
import { RUN_FILES, type RunFolder } from '../run-folder.ts';
import { CHECKPOINT_WINDOWS_MIN, fileFingerprintOf, writeCheckpoint } from './checkpoint-file.ts';

export interface CheckpointerInit {
  readonly clock: Pick<RuntimeClock, 'nowMs'>;
  readonly log: Pick<RuntimeLog, 'info' | 'warn'>;
  readonly runFolder: Pick<RunFolder, 'path' | 'flush'>;
  readonly version: string;
  /** Must still be empty. */
  readonly aggregate: Aggregate;
  /** Returns null while the plan is unknown. */
  readonly windowsPlanned: () => number | null;
  readonly windowsMin?: number;
}

/** Windows between two checkpoints, as a multiple of the minimum: five minutes of 700 nodes. A report may have to aggregate this many. */
const CHECKPOINT_INTERVAL_FACTOR = 10;
/**
 * Capturing the state blocks the statistics host, for longer as the run grows. Longer stalls would delay
 * acknowledgments and thresholds.
 */
const STALL_MS_MAX = 750;

export class Checkpointer {
  readonly #init: CheckpointerInit;
  readonly #windowsMin: number;
  readonly #windowsPath: string;
  /** Null if there will be no checkpoint. */
  #aggregation: RunAggregation | null;
  #loading: Promise<void> | null = null;
  #notifyWatchers: OnWindow | null = null;
  /** Windows buffered until the watchers are loaded. */
  #bufferedWindows: [NodeId, Window][] = [];
  #writing: Promise<void> | null = null;
  #dueAtWindows: number;

  constructor(init: CheckpointerInit) {
    this.#init = init;
    this.#windowsMin = init.windowsMin ?? CHECKPOINT_WINDOWS_MIN;
    this.#dueAtWindows = CHECKPOINT_INTERVAL_FACTOR * this.#windowsMin;
    this.#windowsPath = join(init.runFolder.path, RUN_FILES.windows);
    // Windows that an earlier process left in the file are missing from the aggregate.
    this.#aggregation = this.#fileBytes() === 0 ? createRunAggregation(init.aggregate) : null;
  }

  /** Returns whether a burst of windows can be added. */
  isReady(): boolean {
    void this.prepare();
    return this.#aggregation === null || this.#notifyWatchers !== null;
  }

  /** Decides whether to keep a checkpoint, once the plan is known. Await it before adding a burst of windows. */
  prepare(): Promise<void> | null {
    const aggregation = this.#aggregation;
    if (aggregation === null || this.#loading !== null) return this.#loading;
    const planned = this.#init.windowsPlanned();
    if (planned === null) return null;
    if (planned < this.#windowsMin) this.abandon();
    else
      this.#loading = this.#loadWatchers(aggregation).catch((error) => {
        this.abandon();
        this.#warn(error);
      });
    return this.#loading;
  }

  /** Call immediately after the aggregate has absorbed the window. */
  add(node: NodeId, window: Window): void {
    void this.prepare();
    if (this.#aggregation === null) return;
    const counted = collectWindowData(this.#aggregation, node, window, ANY_TIME);
    if (this.#notifyWatchers !== null) this.#notifyWatchers(node, counted);
    else if (this.#bufferedWindows.push([node, counted]) > this.#windowsMin) this.abandon();
  }

  /** Returns null if checkpointing was abandoned. */
  async aggregation(): Promise<RunAggregation | null> {
    await this.#loading;
    return this.#notifyWatchers === null ? null : this.#aggregation;
  }

  addUnreadable(): void {
    if (this.#aggregation !== null) this.#aggregation.flaws.unreadable += 1;
  }

  /** Abandons checkpointing. Also used when the aggregate no longer corresponds to windows.bin. */
  abandon(): void {
    this.#aggregation = null;
    this.#bufferedWindows = [];
  }

  /** Every added window must already be appended to the run folder. Never rejects. */
  async writeIfDue(): Promise<void> {
    if (this.#aggregation === null || this.#writing !== null || this.#aggregation.windows < this.#dueAtWindows) return;
    const { clock, log } = this.#init;
    const { windows } = this.#aggregation;
    const beganMs = clock.nowMs();
    this.#writing = this.#write(RUN_FILES.localCheckpoint);
    const stallMs = Math.round(clock.nowMs() - beganMs);
    const isTooSlow = stallMs > STALL_MS_MAX;
    this.#dueAtWindows = isTooSlow ? Number.POSITIVE_INFINITY : windows + CHECKPOINT_INTERVAL_FACTOR * this.#windowsMin;
    log.info({ windows, stallMs }, isTooSlow ? 'checkpoint; no more until the end' : 'checkpoint');
    await this.#writing;
    this.#writing = null;
  }

  /** Writes the final checkpoint. No windows may be added meanwhile. Never rejects. */
  async finish(): Promise<void> {
    await this.#loading;
    await this.#writing;
    await this.#write(RUN_FILES.checkpoint);
  }

  async #loadWatchers(aggregation: RunAggregation): Promise<void> {
    const notifyWatchers = startWatchers(aggregation, await loadWindowSources());
    for (const [node, window] of this.#bufferedWindows.splice(0)) notifyWatchers(node, window);
    this.#notifyWatchers = notifyWatchers;
  }

  async #write(name: string): Promise<void> {
    if (this.#aggregation === null || this.#notifyWatchers === null || this.#aggregation.windows < this.#windowsMin) return;
    const { runFolder, version } = this.#init;
    try {
      runFolder.flush();
      const coveredBytes = this.#fileBytes();
      const fingerprint = fileFingerprintOf(this.#windowsPath, coveredBytes);
      const isGoingOn = name === RUN_FILES.localCheckpoint;
      await writeCheckpoint(
        join(runFolder.path, name),
        version,
        { fold: toStoredAggregation(this.#aggregation), coveredBytes, fingerprint },
        { isGoingOn },
      );
      if (!isGoingOn) await rm(join(runFolder.path, RUN_FILES.localCheckpoint), { force: true });
    } catch (error) {
      this.#warn(error);
    }
  }

  #fileBytes(): number {
    return statSync(this.#windowsPath, { throwIfNoEntry: false })?.size ?? 0;
  }

  #warn(error: unknown): void {
    this.#init.log.warn({ error: String(error) }, 'checkpoint not written');
  }
}
