// Defines the rows in which workers count attempts and failures by server, transport and meeting, so that the summary can
// say what failures have in common. They are session rows (session-rows.ts), so they are not metrics and use up no series.

import type { Series } from './stats-types.ts';

export const ATTEMPT_ROW = {
  /** A rate of failures, with the tags `group` and `unit`. It stays with its node when windows are merged. */
  all: 'session:attempts',
  /** A rate of failures that also has the tags `dimension`, `scope` and `value`. A row of meetings lists several, and applies to each. */
  by: 'session:attempts-by',
  /** A counter: the sum of the squared numbers of failures of each user or connection. */
  squares: 'session:attempts-squares',
  /** The same for each data row. */
  rowSquares: 'session:attempts-row-squares',
  /** A trend with the tags of `by`: the durations of the successful requests of one HTTP backend. */
  durations: 'session:attempts-durations',
  /**
   * A rate. A visit is a run of responses from one backend to the same request of one user. The rate is the fraction of
   * the visits that were moves from another backend.
   */
  visits: 'session:attempts-visits',
} as const;

/** A dimension with more values is given up entirely, so that the result does not depend on the order of the windows. */
export const RUN_VALUES_MAX = 10_000;
export const MEETING_SEPARATOR = ' ';
/** The values of the backend header that a worker tells apart in one group. */
export const BACKENDS_MAX = 100;
/** Stands for all further values. An empty header names no backend. */
export const OTHER_BACKENDS = '';

export const isAttemptRow = ({ metric }: Series): boolean => metric.startsWith(ATTEMPT_ROW.all);

export const ATTEMPT_UNITS = ['request', 'call', 'connection'] as const;
export type AttemptUnit = (typeof ATTEMPT_UNITS)[number];

/**
 * `server` is the address that the client sent to. `backend` and `backend-name` are what the responses of a server behind
 * a proxy say about it. For HTTP, that is a header, and its scope is the name of the request.
 * Of two equally good explanations, the earlier dimension is named.
 */
export const DIMENSIONS = ['server', 'backend', 'backend-name', 'transport', 'node', 'region', 'meeting'] as const;
export type Dimension = (typeof DIMENSIONS)[number];

/** One property of an attempt. */
export interface AttemptLabel {
  readonly dimension: Dimension;
  readonly value: string;
  /** Only values with the same scope are alternatives to each other, such as the addresses of one host name. */
  readonly scope?: string;
}

/** The way that an attempt took. Attempts that share a connection share this object, because they tend to fail together. */
export interface AttemptRoute {
  readonly labels: readonly AttemptLabel[];
}

type ResponseHeaders = Readonly<Record<string, string | string[] | undefined>>;

/** The part of an HTTP response that the results by backend and `run --once` need. */
export interface AttemptResponse {
  readonly request?: { readonly origin: string; readonly path: string };
  readonly status: number;
  /** The text of an HTTP/1 head, or a function that returns the headers. */
  readonly head: string | (() => ResponseHeaders);
  readonly headers: ResponseHeaders;
  /** Time from sending the request to the end of the response, or to the first byte of a stream. */
  readonly serviceMs: number;
}

export interface AttemptReporter {
  /** Counts a finished request, call or connection, unless the generator made it fail. The summary says what the failed ones have in common. */
  countAttempt?(unit: AttemptUnit, hasFailed: boolean, route?: AttemptRoute, response?: AttemptResponse, request?: string): void;
}

export interface AttemptTally {
  attempts: number;
  failures: number;
}

/** Tallies by scope and value. */
export type ScopedTallies = Map<string, Map<string, AttemptTally>>;

export function addToTallies(scopes: ScopedTallies, scope: string, value: string, { attempts, failures }: AttemptTally): void {
  const values = scopes.get(scope) ?? new Map<string, AttemptTally>();
  const tally = values.get(value) ?? { attempts: 0, failures: 0 };
  tally.attempts += attempts;
  tally.failures += failures;
  scopes.set(scope, values.set(value, tally));
}

/** Pass the transport that the scenario assigns. The one that an endpoint ends up with depends on whether it fails. */
export const transportLabels = (transport: string | undefined): AttemptLabel[] =>
  transport === undefined ? [] : [{ dimension: 'transport', value: transport }];

export const serverLabels = (address: string | undefined, scope = ''): AttemptLabel[] =>
  address === undefined ? [] : [{ dimension: 'server', value: address, scope }];
