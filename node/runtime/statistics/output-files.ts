// Writes the windows that a node counts to the `--out` files. The statistics host does this as it aggregates them, and
// at the end adds those that only the coordinator had.

import { addNumber, createNumberSet, hasNumber, type NumberSet } from '../../base/number-set.ts';
import type { NodeWindow } from '../../core/delivery/merge-windows.ts';
import { completeGroups } from '../../core/delivery/window-groups.ts';
import type { NodeId } from '../../core/messages.ts';
import type { NodeState } from '../../core/state.ts';
import type { OutputComponents, RunOutput, RunOutputTypes } from '../../results/outputs/output.ts';
import { createRowWriter, type RowFile, type RowWriter } from '../../results/outputs/row-file.ts';
import type { MetricDeclaration, Window } from '../../stats/stats-types.ts';
import type { RuntimeClock } from '../dependencies.ts';
import type { LoadedRun } from '../load-run.ts';
import { declarationsOf, sourceOf, withRunTags } from '../telemetry/output-labels.ts';

export interface OutputFilesInit {
  readonly files: readonly RowFile[];
  readonly types: RunOutputTypes;
  readonly clock: RuntimeClock;
  readonly state: NodeState;
  readonly run: () => LoadedRun | null;
  readonly note: OutputComponents['note'];
}

/** Limited because the operator is waiting for the summary. */
export const COMPLETE_MS_MAX = 60_000;

/** A rewrite must also read and decode the windows, so it is allowed this multiple of the time that their rows took. */
const REWRITE_TIME_FACTOR = 3;

interface OpenOutput {
  readonly writer: RowWriter;
  readonly output: RunOutput;
  readonly isFollowed?: boolean;
}

/** Empties the files and writes their headers. */
const startOutputs = ({ files, types, note }: OutputFilesInit): OpenOutput[] =>
  files.map((file) => {
    const writer = createRowWriter(file, note);
    return { writer, output: types[file.name]!.start(writer.add), isFollowed: file.isFollowed };
  });

export class OutputFiles {
  readonly #init: OutputFilesInit;
  #files: readonly OpenOutput[];
  #writingMs = 0;
  readonly #seen = new Map<NodeId, NumberSet>();
  #declarations: ReadonlyMap<string, MetricDeclaration> | null = null;
  /** Wall clock minus swarm time. Sampled once, so that a clock step does not change the spacing of rows. */
  #wallMinusSwarmMs: number | null = null;
  #isFinished = false;

  constructor(init: OutputFilesInit) {
    this.#init = init;
    this.#files = startOutputs(init);
  }

  /** Duplicate windows are ignored. */
  add(node: NodeId, window: Window): void {
    if (this.#files.length === 0 || this.#isFinished) return;
    const seen = this.#seen.get(node) ?? createNumberSet();
    this.#seen.set(node, seen);
    if (!addNumber(seen, window.number)) return;
    const { clock, state } = this.#init;
    const run = this.#init.run();
    if (run !== null) this.#declarations ??= declarationsOf(run);
    this.#wallMinusSwarmMs ??= clock.wallMs() - (clock.nowMs() + state.clock.offsetMs);
    const outputWindow = {
      source: sourceOf(state, node, state.facts.hellos.get(node)?.body.capabilities.labels ?? {}),
      run: run?.manifest.runId ?? '',
      window: withRunTags(window, run),
      startWallMs: window.startMs + this.#wallMinusSwarmMs,
      declarations: this.#declarations ?? new Map(),
    };
    const startMs = clock.nowMs();
    for (const { output, writer, isFollowed } of this.#files) {
      output(outputWindow);
      if (isFollowed) writer.flush();
    }
    this.#writingMs += clock.nowMs() - startMs;
  }

  /**
   * Adds the windows that the files lack. If one is merged with a window that they already have, the files are written
   * again. Returns false if they remain incomplete, because they cannot be replaced or COMPLETE_MS_MAX is too short.
   */
  async complete(readStored: () => Iterable<NodeWindow>): Promise<boolean> {
    const { clock } = this.#init;
    const untilMs = clock.nowMs() + COMPLETE_MS_MAX;
    if (await this.#addMissing(readStored(), untilMs)) return true;
    // A rewrite that is cut short would leave fewer rows than there are now.
    const hasTime = clock.nowMs() + REWRITE_TIME_FACTOR * this.#writingMs < untilMs;
    if (!hasTime || this.#isFinished || !this.#files.every(({ writer }) => writer.isReplaceable)) return false;
    this.#files = startOutputs(this.#init);
    this.#seen.clear();
    return this.#addMissing(readStored(), untilMs);
  }

  async #addMissing(stored: Iterable<NodeWindow>, untilMs: number): Promise<boolean> {
    const { clock } = this.#init;
    const lacking = new Set<string>();
    const isWanted = (node: NodeId, number: number): boolean => {
      const isNew = !hasNumber(this.#seen.get(node) ?? createNumberSet(), number);
      if (isNew) lacking.add(`${node} ${number}`);
      return isNew;
    };
    for (const group of completeGroups(stored, { isWanted })) {
      if (clock.nowMs() > untilMs) return false;
      for (const { node, window } of group) {
        this.add(node, window);
        lacking.delete(`${node} ${window.number}`);
      }
      await clock.turn();
    }
    return lacking.size === 0;
  }

  /** Flushes all rows. The files may then be closed. */
  finish(): void {
    this.#isFinished = true;
    for (const { writer } of this.#files) writer.flush();
  }
}
