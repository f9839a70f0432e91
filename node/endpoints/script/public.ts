// The module `quilt-swarm/script`: the types of the user object that a script receives, and the classes with which it
// declares metrics. Everything here is a promise to users. The module imports nothing at run time, so that a script can
// be loaded wherever the package is installed.

import type { ClientOptions, ClientParams, PhoneCall, Player, SipCall, WebrtcCall } from './sessions/types.ts';
import type { Socket, SocketOptions } from './sockets/types.ts';

export type * from './sessions/types.ts';
export type * from './sockets/types.ts';

/** Milliseconds, or a number with its unit such as `'500ms'` or `'1m30s'`. */
export type Duration = number | string;
export type Tags = Readonly<Record<string, string>>;
/** Statuses such as `404`, `'2xx'` or `[200, '300-399']`. */
export type Statuses = number | string | readonly (number | string)[];
type Scalar = string | number | boolean;

export interface RequestOptions {
  /** Default: GET, or POST if there is a body. */
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string | undefined>>;
  /** Appended to the URL. */
  readonly query?: Readonly<Record<string, Scalar | undefined>>;
  /** `URLSearchParams` is sent as a URL-encoded form, and `FormData` as a multipart form. */
  readonly body?: string | Uint8Array | ArrayBuffer | URLSearchParams | FormData | Blob | undefined;
  /** Sent as application/json. */
  readonly json?: unknown;
  /** The row in the table of requests. Default: the method and the path, with identifiers replaced by `:id`. */
  readonly name?: string;
  /** Added to the request's metrics. Declare their names in the option `requestTags`. */
  readonly tags?: Tags;
  readonly timeout?: Duration;
  /** The statuses that are not failures. Default: 200 to 399. */
  readonly expect?: Statuses;
  /** The maximum number of redirects to follow. */
  readonly redirects?: number;
  /** A wait up to this long is normal for this request, as for a long poll. */
  readonly overdueAfter?: Duration;
}

export interface ResponseHeaders {
  /** Returns null if the header is absent. Repeated headers are joined with commas. */
  get(name: string): string | null;
  getSetCookie(): string[];
}

export interface ResponseHead {
  readonly status: number;
  /** Whether the status is an expected one. Otherwise, the request has already been counted as failed. */
  readonly ok: boolean;
  /** The URL after any redirects. */
  readonly url: string;
  readonly headers: ResponseHeaders;
}

/** A complete response. Its body can be read any number of times. */
export interface Response extends ResponseHead {
  /** Milliseconds that the request waited for the target, as in `http_req_duration`. Generator delay is not included. */
  readonly duration: number;
  text(): string;
  /**
   * Throws a `TargetError` if the body is not JSON. With a path such as `$.items[0].id`, it returns only that value, or
   * undefined, which takes less CPU time for a large body.
   */
  // biome-ignore lint/suspicious/noExplicitAny: as in fetch, so that a script need not declare the shape of every response
  json<Value = any>(path?: string): Value;
  bytes(): Uint8Array;
}

export interface StreamOptions extends RequestOptions {
  /** How the body is divided: into server-sent events (the default), lines, or chunks as they arrive. */
  readonly format?: 'sse' | 'lines' | 'chunks';
  /** Set it for a stream without an end of its own, which may be quiet: keep-alive comments then count as signs of life. */
  readonly feed?: boolean;
}

export interface StreamEvent {
  /** The type of a server-sent event. */
  readonly type: string;
  readonly id: string;
  readonly data: string;
  /** The content of a chunk. */
  readonly bytes?: Uint8Array | undefined;
  /** Milliseconds that the request had waited for the target when this event arrived. */
  readonly elapsed: number;
}

/** A response whose body is still arriving. Read it with `for await`; leaving the loop closes it. */
export interface StreamedResponse extends ResponseHead, AsyncIterable<StreamEvent> {
  close(): void;
}

export interface MeasureOptions {
  /** The address that the client sends to, as a URL or host:port. It must be among the targets of the run. */
  readonly target: string;
  readonly tags?: Tags;
  readonly timeout?: Duration;
}

/** Random values that depend only on the scenario's seed and on the number of the iteration. */
export interface Random {
  /** At least 0 and less than 1. */
  float(): number;
  /** An integer from `min` to `max`, including both. */
  int(min: number, max: number): number;
  pick<Item>(items: readonly Item[]): Item;
}

/** One virtual user. The same object is passed to every iteration of its session. */
// biome-ignore lint/suspicious/noExplicitAny: an untyped script keeps whatever it likes
export interface User<State extends object = Record<string, any>> {
  /** The number of this user in its group, from 0, unique in the swarm. */
  readonly index: number;
  /** The number of this iteration in its group, unique in the swarm. */
  readonly iteration: number;
  /** Empty at first, and kept until the user leaves. */
  readonly state: Partial<State>;
  /** The scenario's variables. */
  readonly vars: Readonly<Record<string, string>>;
  /** The scenario's targets, by name. */
  readonly targets: Readonly<Record<string, string>>;
  /** The current row of the group's data table. */
  readonly data: Readonly<Record<string, string>>;
  /** The values of the user's meeting. */
  readonly meeting: Readonly<Record<string, string>>;
  readonly random: Random;
  /** Aborts when the user leaves. */
  readonly signal: AbortSignal;

  /** Resolves with a response of any status. Rejects with a `TargetError` if there is none. */
  fetch(url: string | URL, options?: RequestOptions): Promise<Response>;
  /** Resolves when the headers have arrived. Rejects with a `TargetError` unless the status is an expected one. */
  stream(url: string | URL, options?: StreamOptions): Promise<StreamedResponse>;
  /** Resolves when the socket is open. Rejects with a `TargetError` if the target does not accept it. */
  websocket(url: string | URL, options?: SocketOptions): Promise<Socket>;
  /** Times an operation of any other client. A rejection or a timeout is a failure of the target, and becomes a `TargetError`. */
  measure<Result>(name: string, options: MeasureOptions, operation: (signal: AbortSignal) => Result | PromiseLike<Result>): Promise<Result>;
  /** Starts a call with one of the declared `clients`. `params` are the values of `${params.NAME}` in its options. */
  sip(client: string, params?: ClientParams): SipCall;
  h323(client: string, params?: ClientParams): PhoneCall;
  webrtc(client: string, params?: ClientParams): WebrtcCall;
  /** Starts a player with one of the declared `clients`. */
  hls(client: string, params?: ClientParams): Player;
  /** Throws unless the address is a target of the run, and returns it. Call it before another client connects. */
  admit(address: string): string;
  /** Counts each condition in the metric `checks`, as in k6. Returns whether all of them hold. Declare `tags` in `requestTags`. */
  check<Value>(
    value: Value,
    conditions: Readonly<Record<string, boolean | ((value: Value) => unknown)>>,
    tags?: RequestOptions['tags'],
  ): boolean;
  /** Waits for a duration, or for a random one between two. */
  sleep(duration: Duration, max?: Duration): Promise<void>;
  /** Runs a task beside the iterations, until it returns or the user leaves. */
  background(task: () => Promise<unknown>): void;
  /** Runs a function when the user leaves, for example to log out or to close a client. The last one added runs first. */
  onLeave(cleanup: () => unknown): void;
  /** Masks a value in logs, errors and reports while this user lasts. Returns the value. */
  secret(value: string): string;
}

/**
 * The `options` that a script exports, for a run without a scenario file. They are the keys of a scenario, of its only
 * group and of that group's `behavior`, side by side.
 */
export interface Options {
  readonly name?: string;
  readonly targets?: Readonly<Record<string, string>>;
  readonly load?: {
    readonly endpoints?: number;
    readonly rate?: number;
    readonly shape?: readonly Readonly<Record<string, string | number>>[];
    readonly [key: string]: unknown;
  };
  /** The calls and players that the script can start, by name. */
  readonly clients?: Readonly<Record<string, ClientOptions>>;
  readonly thresholds?: Readonly<Record<string, unknown>>;
  readonly [key: string]: unknown;
}

/** A failure of the target, which has already been counted. If the script does not catch it, the iteration ends. */
export class TargetError extends Error {
  override readonly name = 'TargetError';
  /** The cause in the table of errors, such as `timeout` or `status-503`. */
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

export interface MetricOptions {
  /** Default: `ms` for a trend, `percent` for a rate, and otherwise `count`. */
  readonly unit?: 'ms' | 'bytes' | 'count' | 'percent' | 'bps';
  readonly help?: string;
  /** The names of the tags that samples may have. */
  readonly tags?: readonly string[];
}

abstract class Metric<Value> {
  readonly name: string;
  readonly #declaration: MetricOptions & { name: string; kind: string; record?: (value: unknown, tags?: Tags) => void };

  protected constructor(kind: string, name: string, options: MetricOptions | undefined) {
    this.name = name;
    const unit = options?.unit ?? (kind === 'trend' ? 'ms' : kind === 'rate' ? 'percent' : 'count');
    this.#declaration = { name, kind, unit, help: options?.help ?? '', tags: options?.tags ?? [] };
    // The loader of a script provides this list while the top level runs, and then sets `record` in its entries.
    (globalThis as Record<symbol, unknown[] | undefined>)[Symbol.for('quilt-swarm.metrics')]?.push(this.#declaration);
  }

  add(value: Value, tags?: Tags): void {
    const { record } = this.#declaration;
    if (record === undefined) throw new Error(`create the metric ${this.name} at the top level of the script, and add to it in a function`);
    record(value, tags);
  }
}

/** A distribution of values, with percentiles. */
export class Trend extends Metric<number> {
  constructor(name: string, options?: MetricOptions) {
    super('trend', name, options);
  }
}

/** A sum. */
export class Counter extends Metric<number> {
  constructor(name: string, options?: MetricOptions) {
    super('counter', name, options);
  }
}

/** The fraction of samples that are true. */
export class Rate extends Metric<boolean> {
  constructor(name: string, options?: MetricOptions) {
    super('rate', name, options);
  }
}

/** A level. As in k6, `add` replaces the value. The values of all workers are summed. */
export class Gauge extends Metric<number> {
  constructor(name: string, options?: MetricOptions) {
    super('gauge', name, options);
  }
}
