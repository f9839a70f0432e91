// A node's figures on their way out while the run lasts: its own windows become cumulative families that are pushed
// every few seconds and can be scraped. Nothing here waits for a receiver but the end, and that for OUTPUTS_MS_MAX.
// outputs/output.ts says what an output is, and output-files.ts writes the ones that are files.

import type { NodeConfig } from '../core/config.ts';
import { firstManifest, type NodeState } from '../core/state.ts';
import type { NodeOutput, OpenNodeOutput, RunOutputTypes } from '../outputs/output.ts';
import type { RowFile } from '../outputs/row-file.ts';
import type { Scrape } from '../outputs/scrape.ts';
import { absorbHostWindow, HOST_DECLARATIONS } from '../report/host-families.ts';
import { absorbWindow, createFamilies, type Family } from '../report/metric-families.ts';
import type { MetricSnapshot } from '../report/metric-snapshot.ts';
import type { MetricDeclaration, Window } from '../report/stats-types.ts';
import type { RuntimeClock, RuntimeLog } from './components.ts';
import type { LoadedRun } from './load-run.ts';
import type { EventNote } from './node-names.ts';
import type { StatusView } from './node-status.ts';
import { declarationsOf, sourceOf } from './output-labels.ts';
import { statusFamilies } from './status-families.ts';

/** What a node was told by flags. */
export interface OutputsChoice {
  readonly node: readonly OpenNodeOutput[];
  readonly run: readonly RowFile[];
  readonly runTypes: RunOutputTypes;
  readonly scrape: Scrape | null;
}

export interface NodeOutputsInit {
  readonly outputs?: OutputsChoice | undefined;
  readonly clock: RuntimeClock;
  readonly config: NodeConfig;
  readonly log: RuntimeLog;
}

/** Of the running node. */
export interface NodeOutputsComponents {
  readonly state: NodeState;
  readonly run: () => LoadedRun | null;
  readonly status: () => StatusView;
  readonly note: (level: EventNote['level'], text: string) => void;
}

export interface NodeOutputs {
  /** The run is known. Idempotent. */
  begin(): void;
  /** One that this node closed. */
  own(window: Window): void;
  finish(): Promise<void>;
}

/** Prometheus' own batch deadline. Bounds what a killed node takes with it. */
const PUSH_MS = 5_000;
/** How much longer a node stays for a receiver that does not answer: it is paid for meanwhile. */
export const OUTPUTS_MS_MAX = 4_000;

/** Null when nothing is to go out. */
export function createNodeOutputs(init: NodeOutputsInit, components: NodeOutputsComponents): NodeOutputs | null {
  const { outputs, clock, config, log } = init;
  if (outputs === undefined) return null;
  // Also into this node's log: only the notes of the node that writes the summary are in it.
  const note: NodeOutputsComponents['note'] = (level, text) => {
    log[level === 'info' ? 'info' : 'warn']({ part: 'outputs' }, text);
    components.note(level, text);
  };
  return new Running(outputs, clock, config, { ...components, note });
}

/** A class for its lifecycle: idle, pushing, finished. */
class Running implements NodeOutputs {
  readonly #clock: RuntimeClock;
  readonly #config: NodeConfig;
  readonly #components: NodeOutputsComponents;
  readonly #scrape: Scrape | null;
  readonly #node: readonly NodeOutput[];
  readonly #families = createFamilies({ declarations: () => this.#declared() });
  readonly #startWallMs: number;
  #declarations: ReadonlyMap<string, MetricDeclaration> | null = null;
  #isBegun = false;
  #isFinished = false;
  #cancelTimer: () => void = () => {};

  constructor(choice: OutputsChoice, clock: RuntimeClock, config: NodeConfig, components: NodeOutputsComponents) {
    this.#clock = clock;
    this.#config = config;
    this.#components = components;
    this.#startWallMs = clock.wallMs();
    this.#scrape = choice.scrape;
    this.#node = choice.node.map((open) => open({ clock, note: components.note }));
    this.#scrape?.serve(() => this.#snapshot());
  }

  begin(): void {
    if (this.#isBegun) return;
    this.#isBegun = true;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#node.length === 0) return;
    this.#cancelTimer = this.#clock.after(PUSH_MS, () => {
      this.#schedule();
      const snapshot = this.#snapshot();
      for (const output of this.#node) output.push(snapshot);
    });
  }

  #snapshot(): MetricSnapshot {
    const { self, version, capabilities } = this.#config;
    return {
      families: this.#allFamilies(),
      source: sourceOf(this.#components.state, self, capabilities.labels),
      run: (this.#isScout() ? firstManifest(this.#components.state) : this.#components.run())?.manifest.runId ?? '',
      version,
      startWallMs: this.#startWallMs,
      wallMs: this.#clock.wallMs(),
    };
  }

  /** A metric of the run that is called like one of the status goes first: no name may come twice. */
  #allFamilies(): Family[] {
    const { families } = this.#families;
    return [...families.values(), ...statusFamilies(this.#components.status()).filter(({ name }) => !families.has(name))];
  }

  /** It knows the manifest, and never the scenario. */
  #isScout(): boolean {
    return this.#config.role === 'scout';
  }

  #declared(): ReadonlyMap<string, MetricDeclaration> {
    if (this.#isScout()) return HOST_DECLARATIONS;
    const run = this.#components.run();
    if (run === null) return new Map();
    this.#declarations ??= declarationsOf(run);
    return this.#declarations;
  }

  own(window: Window): void {
    if (this.#isFinished) return;
    if (this.#isScout()) absorbHostWindow(this.#families, window);
    else absorbWindow(this.#families, window);
  }

  async finish(): Promise<void> {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.#cancelTimer();
    const snapshot = this.#snapshot();
    // A node that never knew its run has nothing to say.
    const sending = this.#isBegun ? this.#node.map((output) => output.finish(snapshot, OUTPUTS_MS_MAX)) : [];
    await Promise.all([...sending, this.#scrape?.close()]);
  }
}
