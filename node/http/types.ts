// The face of the HTTP client, for whoever plays a participant: requests and answers as data. Nothing here throws or
// rejects for what a target does. How long things took is told in clock time, so that each endpoint type can measure
// what it means by latency.

import type { IncomingHttpHeaders } from 'node:http';
import type { StatusRange } from '../plan/option-shapes.ts';

/** Where a request goes: what connections are kept by, and what stands in the request line. url.ts makes them. */
export interface Place {
  /** scheme://host[:port] */
  readonly origin: string;
  /** Path and query, percent-encoded. */
  readonly path: string;
}

/** Several pieces go out one after the other, without a copy: files are shared by all participants. */
export type RequestBody = string | Buffer | readonly Buffer[];

export interface HttpRequest extends Place {
  readonly method: string;
  /** Names in lower case, and values, alternately. `host` and `content-length` are added. */
  readonly headers: readonly string[];
  readonly body: RequestBody | undefined;
}

export interface HttpTerms {
  /** Of each request, from when it is due to the end of its answer. */
  readonly timeoutMs: number;
  /** The same, to the beginning of its answer. */
  readonly firstByteMsMax?: number | undefined;
  /** Redirects followed. With 0 a redirect is an answer like others. */
  readonly redirectsMax: number;
  /** What is kept of the response body: all of it for text(), enough for an error example, or nothing. */
  readonly body: 'text' | 'beginning' | 'count';
  /** Of a response with another status, the beginning is kept even with `count`. Default: all below 400. */
  readonly expect?: readonly StatusRange[];
  /** What the bodies of many participants may take. Undefined: they are short, or few. */
  readonly memory?: SharedMemory;
}

export interface SharedMemory {
  bytes: number;
  /** Of all together. */
  readonly bytesMax: number;
  /** A longer body is an error of the target. */
  readonly bodyBytesMax: number;
}

/**
 * `refused`: not sent, because the run's targets do not list where it was to go. `interrupted`: the participant's
 * leaving cut it.
 */
export type RequestEnd = 'answered' | 'failed' | 'timeout' | 'interrupted' | 'refused';

/** What became of a request. Valid until the same client's next one. */
export interface HttpAnswer {
  readonly ended: RequestEnd;
  /** The request that this answers, without the cookies of the jar: after redirects the last one. */
  readonly request: HttpRequest;
  /** How many redirects led to it. */
  readonly redirects: number;
  /** 0 before there was one. */
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The body when it was to be kept, unpacked and read by its charset: the first 16 MiB of it, or what is quoted. */
  readonly text: () => string;
  /** The same, as it came. */
  readonly content: () => Uint8Array;
  /** Why the text is not the whole body, for messages; null when it is. */
  readonly bodyProblem: string | null;
  readonly bodyBytes: number;
  /** The first byte of the body, also of one that is only counted. */
  readonly leadByte: number | undefined;
  /** Why it failed. */
  readonly error: Error | null;
  /** When it was due, was given to a connection, went out, its answer began, and it was over; NaN for what did not happen. */
  readonly dueMs: number;
  readonly dispatchedMs: number;
  readonly sentMs: number;
  readonly firstByteMs: number;
  readonly endMs: number;
}

/**
 * Whether an answer sends the client elsewhere. `too-many`: it does, and as many redirects as may be followed led to it,
 * so that it is no answer to anything.
 */
export type Redirection = 'none' | 'followed' | 'too-many';

/** Hears of every single request, those that redirects asked for included. */
export interface RequestObserver {
  /** Not called for what was refused. */
  requestOver(answer: HttpAnswer, redirection: Redirection): void;
}
