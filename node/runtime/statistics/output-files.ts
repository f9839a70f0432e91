// Writes the windows that a node counts to the `--out` files. The statistics host does this as it aggregates them, and
// at the end adds those that only the coordinator had.

import { addNumber, createNumberSet, hasNumber, type NumberSet } from '../../base/number-set.ts';
import { MERGE_LIMITS, type NodeWindow } from '../../core/delivery/merge-windows.ts';
import { completeGroups } from '../../core/delivery/window-groups.ts';
import type { NodeId } from '../../core/messages.ts';
import type { NodeState } from '../../core/state.ts';
import type { OutputComponents, RunOutput, RunOutputTypes } from '../../results/present/outputs/output.ts';
import { createRowWriter, type RowFile, type RowWriter } from '../../results/present/outputs/row-file.ts';
import type { MetricDeclaration, Window } from '../../stats/stats-types.ts';
import type { RuntimeClock } from '../dependencies.ts';
import type { LoadedRun } from '../load-run.ts';
import { declarationsOf, sourceOf, withRunTags } from '../telemetry/output-labels.ts';
import { groupRemainder } from './group-remainder.ts';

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

const keyOf = (node: NodeId, number: number): string => `${node} ${number}`;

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
  readonly #files: readonly OpenOutput[];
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
    const seen = this.#seen.getOrInsertComputed(node, () => createNumberSet());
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
    for (const { output, writer, isFollowed } of this.#files) {
      output(outputWindow);
      if (isFollowed) writer.flush();
    }
  }

  /**
   * Adds the windows of the report that the files lack. `ownRaw` has the unmerged windows that this node received. Returns false
   * if the files remain incomplete, because a window is unreadable or COMPLETE_MS_MAX is too short.
   */
  async complete(readStored: () => Iterable<NodeWindow>, ownRaw: Iterable<NodeWindow> = []): Promise<boolean> {
    const { clock } = this.#init;
    const untilMs = clock.nowMs() + COMPLETE_MS_MAX;
    if (await this.#addMissing(readStored(), new Map(), untilMs)) return true;
    // The coordinator counted a merged group, of which the files already have some windows in their raw form.
    const written = new Map<string, NodeWindow>();
    const neighbors = this.#neighborsOfMissing(readStored(), untilMs);
    for (const each of ownRaw) {
      if (clock.nowMs() > untilMs) return false;
      const key = keyOf(each.node, each.frame.number);
      if (neighbors.has(key)) written.set(key, each);
    }
    return this.#addMissing(readStored(), written, untilMs);
  }

  #has(node: NodeId, number: number): boolean {
    return hasNumber(this.#seen.get(node) ?? createNumberSet(), number);
  }

  /** Returns the keys of the windows that are stored close enough to a missing one to be in its group. Decoding all would be slow. */
  #neighborsOfMissing(stored: Iterable<NodeWindow>, untilMs: number): Set<string> {
    const neighbors = new Set<string>();
    const recent: string[] = [];
    let distance = Number.POSITIVE_INFINITY;
    for (const { node, frame } of stored) {
      if (this.#init.clock.nowMs() > untilMs) break;
      distance = this.#has(node, frame.number) ? distance + 1 : 0;
      if (recent.push(keyOf(node, frame.number)) > MERGE_LIMITS.windowsMax) recent.shift();
      if (distance < MERGE_LIMITS.windowsMax) for (const key of recent.splice(0)) neighbors.add(key);
    }
    return neighbors;
  }

  /** A group of which the files have a part is added only if `written` has the raw windows of that part. */
  async #addMissing(stored: Iterable<NodeWindow>, written: ReadonlyMap<string, NodeWindow>, untilMs: number): Promise<boolean> {
    const { clock } = this.#init;
    const lacking = new Set<string>();
    const isWanted = (node: NodeId, number: number): boolean => {
      const isNew = !this.#has(node, number);
      if (isNew) lacking.add(keyOf(node, number));
      return isNew || written.has(keyOf(node, number));
    };
    for (const group of completeGroups(stored, { isWanted })) {
      if (clock.nowMs() > untilMs) return false;
      const { missing = [], present = [] } = Object.groupBy(group, ({ node, frame }) =>
        this.#has(node, frame.number) ? 'present' : 'missing',
      );
      const raw = present.flatMap(({ node, frame }) => written.get(keyOf(node, frame.number)) ?? []);
      const removed = [...completeGroups(raw)].flat().map(({ window }) => window);
      if (removed.length < present.length) continue;
      for (const { node, window } of present.length === 0 ? group : groupRemainder(group[0]!.window, missing, removed)) {
        this.add(node, window);
        lacking.delete(keyOf(node, window.number));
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
