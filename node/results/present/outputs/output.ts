// The interface of an output, which exports the metrics of a run. A node output runs on every node and sends that
// node's own metrics, so no single node is a bottleneck; a run output writes the windows that the coordinator merged; a
// summary output writes the final result. An output never blocks the load: it returns immediately, limits its buffers,
// reports problems through `note`, and never throws. To add one, create a file in this folder and add it to the table
// of outputs, or of run outputs.

import type { Result } from '../../../base/errors.ts';
import type { MetricOrigin, MetricSnapshot } from '../../../stats/metrics/metric-snapshot.ts';
import type { MetricDeclaration, Window } from '../../../stats/stats-types.ts';
import type { Summary } from '../../schemas/summary-types.ts';

export interface OutputClock {
  readonly nowMs: () => number;
  readonly wallMs: () => number;
  readonly after: (ms: number, callback: () => void) => () => void;
}

export interface OutputComponents {
  readonly clock: OutputClock;
  /** Adds a message to the events of the run. Use it sparingly, and never include secrets. */
  readonly note: (level: 'info' | 'warning', text: string) => void;
  /** Reports that the destination finally lacks data. The summary shows the text, so it must not include secrets either. */
  readonly onFailure?: ((text: string) => void) | undefined;
}

export interface NodeOutput {
  /** Called every few seconds. Snapshots are cumulative, so losing one only reduces the resolution. */
  push(snapshot: MetricSnapshot): void;
  /** Sends the last snapshot. Resolves when it has been sent, or after `msMax`. */
  finish(snapshot: MetricSnapshot, msMax: number): Promise<void>;
}

/** One window of one node, as it was merged. Each is delivered once. */
export interface MergedWindow {
  readonly source: MetricOrigin;
  readonly run: string;
  readonly window: Window;
  /** Wall-clock time at the start of the window, in milliseconds. */
  readonly startWallMs: number;
  readonly declarations: ReadonlyMap<string, MetricDeclaration>;
}

/** Called for each window, in the statistics thread. */
export type RunOutput = (merged: MergedWindow) => void;

/** Opens a validated node output. Called when the node starts, because only then can notes be reported. */
export type OpenNodeOutput = (components: OutputComponents) => NodeOutput;

export interface OutputEnvironment {
  readonly environment: (name: string) => string | undefined;
  /** Returns a number in [0, 1), for backoff jitter. */
  readonly random: () => number;
}

/** Writes the result once. The caller reports write errors such as a full disk. */
export type SummaryOutput = (summary: Summary) => void;

/** The argument of a run output is the file to which `write` appends. */
export interface RunOutputType {
  readonly scope: 'run';
  readonly about: string;
  start(write: (text: string) => void): RunOutput;
}

/** Keyed by the name used in `--out`. */
export type RunOutputTypes = Readonly<Record<string, RunOutputType>>;

/** `argument` is the text after the `=`. `check` reports user errors before the run starts. */
export type OutputType =
  | { readonly scope: 'node'; readonly about: string; check(argument: string, environment: OutputEnvironment): Result<OpenNodeOutput> }
  | RunOutputType
  | { readonly scope: 'summary'; readonly about: string; check(argument: string): Result<SummaryOutput> };
