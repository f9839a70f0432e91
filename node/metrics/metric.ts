// The contract of a metric source: something that knows what machines did while a run lasted. A file of this folder
// exports one as `metricSource`, named as the file is. A source only translates. Deadlines, repeats, bounds, clocks and
// hiding secrets are done for all in kit/, and whatever a source throws becomes a named gap of the report.

import type { MetricUnit, Tags, Window } from '../report/stats-types.ts';
import type { Summary } from '../report/summary-types.ts';

/** One line of a chart. Lines of one name share the chart. `percent` is a share from 0 to 1, as everywhere. */
export interface Line {
  readonly name: string;
  readonly tags: Tags;
  readonly unit: MetricUnit;
}

/** Takes what a source found, in any order. Times are the source's own; what lies outside the run is dropped. */
export interface Findings {
  line(line: Line): (atMs: number, value: number) => void;
  mark(atMs: number, kind: string, text: string): void;
  /** Names a gap. */
  lack(text: string, span?: Span): void;
}

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Query {
  readonly name: string;
  readonly query: string;
  readonly unit: MetricUnit;
}

/** What the user said of one source. */
export interface SourceSettings {
  /** What follows `NAME=`. */
  readonly from: string;
  readonly queries: readonly Query[];
  /** Whether the source's own queries are asked too. */
  readonly defaults: boolean;
  /** Narrows those, in the source's language. */
  readonly where?: string | undefined;
}

export interface Question {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  /** Makes it a POST. */
  readonly body?: string | URLSearchParams;
}

export interface Answer {
  readonly json: unknown;
  readonly headers: Headers;
}

export interface SourceContext {
  readonly settings: SourceSettings;
  readonly variable: (name: string) => string | undefined;
  /** Rejects with a sentence for people. */
  readonly ask: (question: Question) => Promise<Answer>;
  /** Fires when the source's time is up. */
  readonly signal: AbortSignal;
}

export interface PullContext extends SourceContext {
  /** The run, in Unix time by the source's clock. */
  readonly span: Span;
  readonly findings: Findings;
  /** Work whose failure is a gap of this name, after which the rest goes on. */
  readonly part: (name: string, work: () => Promise<void>) => Promise<void>;
}

/** Is asked after the run, when the user names it. */
export interface PulledSource {
  readonly kind: 'pulled';
  readonly name: string;
  /** Of `from`. */
  readonly example: string;
  /** Stands in for a `from` that is left out. */
  readonly fromVariable?: string;
  /** Variables whose values must show nowhere. */
  readonly secrets: readonly string[];
  readonly takes: readonly ('queries' | 'where')[];
  /** What is wrong with the settings, without asking anybody and without repeating them. */
  complaints(context: Pick<SourceContext, 'settings' | 'variable'>): string[];
  /** One cheap question that proves address and credentials. Gives the source's time of day, or NaN. */
  check(context: SourceContext): Promise<number>;
  pull(context: PullContext): Promise<void>;
}

/** Reads the run's own windows, unasked. Its times are swarm time. */
export interface WindowSource<State = unknown> {
  readonly kind: 'windows';
  readonly name: string;
  /** Goes on from the `state` of an earlier watch, which a checkpoint has kept. */
  watch(state?: State): {
    /** All that `onWindow` has gathered, as plain data (report/run-fold.ts). */
    readonly state: State;
    onWindow(node: string, window: Window): void;
    tell(findings: Findings, summary: Pick<Summary, 'nodes'>): void;
  };
}

export type MetricSource = PulledSource | WindowSource;

/** The user's come first, in case time runs out, and take the place of defaults with their names. */
export const queriesOf = ({ queries, defaults }: SourceSettings, usual: readonly Query[]): Query[] => [
  ...queries,
  ...usual.filter(({ name }) => defaults && !queries.some((query) => query.name === name)),
];
