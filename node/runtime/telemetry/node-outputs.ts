// Exports a node's metrics during the run: its windows are accumulated into cumulative metric families, which are
// pushed every few seconds and can be scraped. Only shutdown waits for a receiver, for at most OUTPUTS_MS_MAX.
// results/present/outputs/output.ts defines outputs, and runtime/statistics/output-files.ts writes the file outputs.

import type { NodeConfig } from '../../core/config.ts';
import type { RuntimeLog } from '../../core/ports.ts';
import { firstManifest, type NodeState } from '../../core/state.ts';
import { nodeName } from '../../core/view.ts';
import type { NodeOutput, OpenNodeOutput, RunOutputTypes } from '../../results/present/outputs/output.ts';
import type { RowFile } from '../../results/present/outputs/row-file.ts';
import type { ScrapeServer } from '../../results/present/outputs/scrape.ts';
import { addHostWindow, HOST_DECLARATIONS } from '../../stats/metrics/host-families.ts';
import { addWindowToFamilies, createFamilies, type MetricFamily } from '../../stats/metrics/metric-families.ts';
import type { MetricSnapshot } from '../../stats/metrics/metric-snapshot.ts';
import type { MetricDeclaration, Window } from '../../stats/stats-types.ts';
import type { StatusView } from '../control-handler.ts';
import type { RuntimeClock } from '../dependencies.ts';
import type { EventNote } from '../event-notes.ts';
import type { LoadedRun } from '../load-run.ts';
import { declarationsOf, sourceOf, withRunTags } from './output-labels.ts';
import { statusFamilies } from './status-families.ts';

/** The outputs selected by command-line flags. */
export interface OutputsOptions {
  readonly node: readonly OpenNodeOutput[];
  readonly run: readonly RowFile[];
  readonly runTypes: RunOutputTypes;
  readonly scrape: ScrapeServer | null;
  /** Receives a message for each output of this node whose destination finally lacks data. */
  readonly onFailure?: (text: string) => void;
}

export interface NodeOutputsInit {
  readonly clock: RuntimeClock;
  readonly config: NodeConfig;
  readonly log: RuntimeLog;
  readonly state: NodeState;
  readonly run: () => LoadedRun | null;
  readonly status: () => StatusView;
  readonly note: (level: EventNote['level'], text: string) => void;
}

/** Matches the batch deadline of Prometheus, and limits the data lost if the node is killed. */
const PUSH_INTERVAL_MS = 5_000;
/** Maximum time that shutdown waits for an unresponsive receiver, while the instance is still billed. */
export const OUTPUTS_MS_MAX = 4_000;

/** Lifecycle: idle, pushing, finished. */
export class NodeOutputs {
  readonly #init: NodeOutputsInit;
  readonly #scrape: ScrapeServer | null;
  readonly #outputs: readonly NodeOutput[];
  readonly #families = createFamilies({ declarations: () => this.#metricDeclarations() });
  readonly #startWallMs: number;
  #declarations: ReadonlyMap<string, MetricDeclaration> | null = null;
  #isBegun = false;
  #isFinished = false;
  #cancelTimer: () => void = () => {};

  constructor(init: NodeOutputsInit, options: OutputsOptions) {
    const { clock, config, log, state } = init;
    this.#init = init;
    this.#startWallMs = clock.wallMs();
    this.#scrape = options.scrape;
    // Other nodes may reach a receiver that this one cannot.
    const onFailure = (text: string): void => options.onFailure?.(`${text} (on ${nodeName(state, config.self)})`);
    // Also write to this node's log, because the summary contains only the notes of the node that writes it.
    const note: NodeOutputsInit['note'] = (level, text) => {
      log[level === 'info' ? 'info' : 'warn']({ part: 'outputs' }, text);
      init.note(level, text);
    };
    this.#outputs = options.node.map((open) => open({ clock, note, onFailure }));
    this.#scrape?.serve(() => this.#snapshot());
  }

  /** Call once the run is known. Idempotent. */
  begin(): void {
    if (this.#isBegun) return;
    this.#isBegun = true;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#outputs.length === 0) return;
    this.#cancelTimer = this.#init.clock.after(PUSH_INTERVAL_MS, () => {
      this.#schedule();
      const snapshot = this.#snapshot();
      for (const output of this.#outputs) output.push(snapshot);
    });
  }

  #snapshot(): MetricSnapshot {
    const { self, version, capabilities } = this.#init.config;
    return {
      families: this.#allFamilies(),
      source: sourceOf(this.#init.state, self, capabilities.labels),
      run: (this.#isScout() ? firstManifest(this.#init.state) : this.#init.run())?.manifest.runId ?? '',
      version,
      startWallMs: this.#startWallMs,
      wallMs: this.#init.clock.wallMs(),
    };
  }

  /** Names must be unique, so a run metric takes precedence over a status metric of the same name. */
  #allFamilies(): MetricFamily[] {
    const { families } = this.#families;
    return [...families.values(), ...statusFamilies(this.#init.status()).filter(({ name }) => !families.has(name))];
  }

  /** A scout has the manifest but never the scenario. */
  #isScout(): boolean {
    return this.#init.config.role === 'scout';
  }

  #metricDeclarations(): ReadonlyMap<string, MetricDeclaration> {
    if (this.#isScout()) return HOST_DECLARATIONS;
    const run = this.#init.run();
    if (run === null) return new Map();
    this.#declarations ??= declarationsOf(run);
    return this.#declarations;
  }

  /** Adds a window that this node closed. */
  addWindow(window: Window): void {
    if (this.#isFinished) return;
    if (this.#isScout()) addHostWindow(this.#families, window);
    else addWindowToFamilies(this.#families, withRunTags(window, this.#init.run()));
  }

  async finish(): Promise<void> {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.#cancelTimer();
    const snapshot = this.#snapshot();
    // A node that never received its run has nothing to export.
    const finalPushes = this.#isBegun ? this.#outputs.map((output) => output.finish(snapshot, OUTPUTS_MS_MAX)) : [];
    await Promise.all([...finalPushes, this.#scrape?.close()]);
  }
}
