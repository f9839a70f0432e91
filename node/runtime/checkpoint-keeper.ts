// The coordinator has folded every window once, and `report` should not have to do it again. So for a run that is planned
// large, this gathers the rest of what a report needs (report/run-fold.ts) and writes it all as a checkpoint: now and
// then, for the case that the coordinator dies, and at the end. Whatever goes wrong here costs the checkpoint, never the run.

import { statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeId } from '../core/messages.ts';
import type { Aggregate } from '../report/aggregate.ts';
import { ANY_TIME, createRunFold, gather, keptOf, type OnWindow, type RunFold, startWatchers } from '../report/run-fold.ts';
import type { Window } from '../report/stats-types.ts';
import { CHECKPOINT_WINDOWS_MIN, fingerprintOf, writeCheckpoint } from './checkpoint-file.ts';
import type { RuntimeClock, RuntimeLog } from './components.ts';
import { loadWindowSources } from './metric-registry.ts';
import { RUN_FILES, type RunFolder } from './run-folder.ts';

export interface CheckpointKeeperInit {
  readonly clock: Pick<RuntimeClock, 'nowMs'>;
  readonly log: Pick<RuntimeLog, 'info' | 'warn'>;
  readonly runFolder: Pick<RunFolder, 'path' | 'flush'>;
  readonly version: string;
  /** Empty as yet. */
  readonly aggregate: Aggregate;
  /** Null while the plan is not known. */
  readonly windowsPlanned: () => number | null;
  readonly windowsMin?: number;
}

/** Between two checkpoints, in multiples of the least: five minutes of 700 nodes. A report may have to fold so many. */
const SPACING = 10;
/** Taking the state stops the statistics host, and it grows. Longer stalls would delay acknowledgements and thresholds. */
const STALL_MS_MAX = 750;
/** A timeline of more takes about that long. It may have five times as many before the first checkpoint is due. */
const CELLS_MAX = 300_000;

export class CheckpointKeeper {
  readonly #init: CheckpointKeeperInit;
  readonly #windowsMin: number;
  readonly #windowsPath: string;
  /** Null = there will be no checkpoint. */
  #fold: RunFold | null;
  #loading: Promise<void> | null = null;
  #tell: OnWindow | null = null;
  /** For the watchers, until these are loaded. */
  #waiting: [NodeId, Window][] = [];
  #writing: Promise<void> | null = null;
  #dueAtWindows: number;

  constructor(init: CheckpointKeeperInit) {
    this.#init = init;
    this.#windowsMin = init.windowsMin ?? CHECKPOINT_WINDOWS_MIN;
    this.#dueAtWindows = SPACING * this.#windowsMin;
    this.#windowsPath = join(init.runFolder.path, RUN_FILES.windows);
    // Windows that an earlier process left in the file are not in the aggregate.
    this.#fold = this.#fileBytes() === 0 ? createRunFold(init.aggregate) : null;
  }

  /** Whether many windows may come at once. */
  isReady(): boolean {
    void this.prepare();
    return this.#fold === null || this.#tell !== null;
  }

  /** Decides, if the plan is known. To be waited for before many windows come at once. */
  prepare(): Promise<void> | null {
    const fold = this.#fold;
    if (fold === null || this.#loading !== null) return this.#loading;
    const planned = this.#init.windowsPlanned();
    if (planned === null) return null;
    if (planned < this.#windowsMin) this.giveUp();
    else
      this.#loading = this.#watch(fold).catch((error) => {
        this.giveUp();
        this.#warn(error);
      });
    return this.#loading;
  }

  /** Right after the aggregate has absorbed it. */
  add(node: NodeId, window: Window): void {
    void this.prepare();
    if (this.#fold === null) return;
    const counted = gather(this.#fold, node, window, ANY_TIME);
    if (this.#tell !== null) this.#tell(node, counted);
    else if (this.#waiting.push([node, counted]) > this.#windowsMin) this.giveUp();
  }

  /** Null when it was given up. */
  async fold(): Promise<RunFold | null> {
    await this.#loading;
    return this.#tell === null ? null : this.#fold;
  }

  addUnreadable(): void {
    if (this.#fold !== null) this.#fold.flaws.unreadable += 1;
  }

  /** Also for when the aggregate no longer is the fold of windows.bin. */
  giveUp(): void {
    this.#fold = null;
    this.#waiting = [];
  }

  /** Everything added must have been appended to the run folder. Never rejects. */
  async writeIfDue(): Promise<void> {
    if (this.#fold === null || this.#writing !== null || this.#fold.windows < this.#dueAtWindows) return;
    const { clock, log } = this.#init;
    const { windows, aggregate } = this.#fold;
    if (aggregate.timeline.points.values().reduce((sum, { cells }) => sum + cells.size, 0) > CELLS_MAX) return;
    const beganMs = clock.nowMs();
    this.#writing = this.#write(RUN_FILES.localCheckpoint);
    const stallMs = Math.round(clock.nowMs() - beganMs);
    const isTooDear = stallMs > STALL_MS_MAX;
    this.#dueAtWindows = isTooDear ? Number.POSITIVE_INFINITY : windows + SPACING * this.#windowsMin;
    log.info({ windows, stallMs }, isTooDear ? 'checkpoint; no more until the end' : 'checkpoint');
    await this.#writing;
    this.#writing = null;
  }

  /** Nothing may be added meanwhile. Never rejects. */
  async finish(): Promise<void> {
    await this.#loading;
    await this.#writing;
    await this.#write(RUN_FILES.checkpoint);
  }

  async #watch(fold: RunFold): Promise<void> {
    const tell = startWatchers(fold, await loadWindowSources());
    for (const [node, window] of this.#waiting.splice(0)) tell(node, window);
    this.#tell = tell;
  }

  async #write(name: string): Promise<void> {
    if (this.#fold === null || this.#tell === null || this.#fold.windows < this.#windowsMin) return;
    const { runFolder, version } = this.#init;
    try {
      runFolder.flush();
      const coveredBytes = this.#fileBytes();
      const fingerprint = fingerprintOf(this.#windowsPath, coveredBytes);
      const isGoingOn = name === RUN_FILES.localCheckpoint;
      await writeCheckpoint(join(runFolder.path, name), version, { fold: keptOf(this.#fold), coveredBytes, fingerprint }, { isGoingOn });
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
