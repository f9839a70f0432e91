// The interface of a metric source, which provides metrics of the machines during a run. Each source is a file in this
// folder that exports `metricSource` with the same name as the file. A source only converts data. Timeouts, retries,
// limits, clock offsets and secret masking are handled centrally, and any error that a source throws becomes a named
// gap in the report.

import type { MetricUnit, Tags, Window } from '../../../stats/stats-types.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import type { TimeSpan } from '../signals/deviations.ts';

/** One series of a chart. Series with the same name share a chart. As everywhere, `percent` is a fraction from 0 to 1. */
export interface SourceSeriesId {
  readonly name: string;
  readonly tags: Tags;
  readonly unit: MetricUnit;
}

/** Receives the data of a source, in any order. Times are on the source's clock, and anything outside the run is dropped. */
export interface ReadingSink {
  addSeries(series: SourceSeriesId): (atMs: number, value: number) => void;
  annotate(atMs: number, kind: string, text: string): void;
  /** Reports a gap in the data. */
  reportGap(text: string, span?: TimeSpan): void;
}

export interface SourceQuery {
  readonly name: string;
  readonly query: string;
  readonly unit: MetricUnit;
}

/** The user's configuration of one source. */
export interface SourceSettings {
  /** The text after `NAME=`. */
  readonly from: string;
  readonly queries: readonly SourceQuery[];
  /** Whether the source's default queries also run. */
  readonly defaults: boolean;
  /** A filter for the default queries, in the source's query language. */
  readonly where?: string | undefined;
}

export interface SourceRequest {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  /** If set, the request is a POST. */
  readonly body?: string | URLSearchParams;
}

export interface SourceResponse {
  readonly json: unknown;
  readonly headers: Headers;
}

export interface SourceContext {
  readonly settings: SourceSettings;
  readonly env: (name: string) => string | undefined;
  /** Sends a request to the source's API. Rejects with a user-facing message. */
  readonly request: (request: SourceRequest) => Promise<SourceResponse>;
  /** Aborts when the source's timeout expires. */
  readonly signal: AbortSignal;
}

export interface PullContext extends SourceContext {
  /** The time range of the run, in Unix time on the source's clock. */
  readonly span: TimeSpan;
  readonly findings: ReadingSink;
  /** Runs one part of the pull. If it fails, a gap with this name is reported and the pull continues. */
  readonly runStep: (name: string, work: () => Promise<void>) => Promise<void>;
}

/** A source that is queried after the run, if the user specifies it. */
export interface PulledSource {
  readonly kind: 'pulled';
  readonly name: string;
  /** The default metrics, environment variables and limits in full sentences, for the reference. */
  readonly details?: string;
  /** An example value of `from`. */
  readonly example: string;
  /** Environment variable that provides the default for `from`. */
  readonly fromVariable?: string;
  /** Environment variables whose values must never be shown. */
  readonly secrets: readonly string[];
  readonly supportedKeys: readonly ('queries' | 'where')[];
  /** Returns the errors in the settings, without contacting the source or quoting the settings. */
  validate(context: Pick<SourceContext, 'settings' | 'env'>): string[];
  /** Sends one cheap request to verify the address and credentials. Returns the source's wall-clock time, or NaN. */
  check(context: SourceContext): Promise<number>;
  pull(context: PullContext): Promise<void>;
}

/** A source that reads the run's own windows and is always enabled. Its times are swarm time. */
export interface WindowSource<State = unknown> {
  readonly kind: 'windows';
  readonly name: string;
  /** Starts collecting, or resumes from a `state` that was saved in a checkpoint. */
  watch(state?: State): {
    /** Everything that `onWindow` has collected, as plain data for checkpoints. */
    readonly state: State;
    onWindow(node: string, window: Window): void;
    emit(sink: ReadingSink, summary: Pick<Summary, 'nodes'>): void;
  };
}

export type MetricSource = PulledSource | WindowSource;

/** Returns the queries to run. The user's queries come first, in case the timeout expires, and replace defaults with the same name. */
export const queriesOf = ({ queries, defaults }: SourceSettings, defaultQueries: readonly SourceQuery[]): SourceQuery[] => [
  ...queries,
  ...defaultQueries.filter(({ name }) => defaults && !queries.some((query) => query.name === name)),
];
