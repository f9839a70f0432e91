// The public types of the HTTP client: requests and responses as data. The client never throws or rejects because of
// the target. Timings are reported as clock times, so that each endpoint type can apply its own definition of latency.

import type { IncomingHttpHeaders } from 'node:http';
import type { StatusRange } from '../../plan/option-schemas.ts';
import type { AttemptResponse, AttemptRoute } from '../../stats/attempt-rows.ts';
import type { HeaderSpellings } from './header-spellings.ts';
import type { RequestTiming } from './request-timing.ts';

/** A URL split into the origin, by which connections are pooled, and the request target. Created by url.ts. */
export interface SplitUrl {
  /** scheme://host[:port] */
  readonly origin: string;
  /** Path and query, percent-encoded. */
  readonly path: string;
}

/** A list of buffers is sent in order without copying, so that all endpoints can share a file. */
export type RequestBody = string | Buffer | readonly Buffer[];

export interface HttpRequest extends SplitUrl {
  readonly method: string;
  /** Alternating lowercase names and values. `host` and `content-length` are added automatically. */
  readonly headers: readonly string[];
  readonly spellings?: HeaderSpellings | undefined;
  readonly body: RequestBody | undefined;
  /** Sent in place of a body whose charset is not UTF-8. Examples show the text, in which they can find the secrets. */
  readonly encodedBody?: Buffer | undefined;
  /**
   * As in browsers, the request is sent again, whatever its method, if a reused connection is reset at once. This is for
   * requests whose failure would end a session that a real user keeps.
   */
  readonly isResentAfterReset?: boolean;
}

export interface HttpSendOptions {
  /** Timeout for each request, up to the end of its response. As for its latency, only waiting for the target counts. */
  readonly timeoutMs: number;
  /** Timeout up to the first byte of the response. */
  readonly firstByteMsMax?: number | undefined;
  /** Maximum redirects to follow. With 0, a redirect is returned like any other response. */
  readonly redirectsMax: number;
  /** How much of the response body is kept: all of it for text(), enough for an error example or to tell its format, or nothing. */
  readonly body: 'text' | 'beginning' | 'signature' | 'count';
  /** Keeps the body out of examples. */
  readonly isBodySecret?: boolean;
  /** The request only reads, and no later one uses its response. */
  readonly isIndependent?: boolean;
  /** Expected statuses. For any other status, the beginning of the body is kept even with `count`. Default: all below 400. */
  readonly expect?: readonly StatusRange[];
  /** A memory budget for the bodies of many endpoints. Omit it if the bodies are small or few. */
  readonly memory?: BodyMemoryBudget;
}

export interface BodyMemoryBudget {
  bytes: number;
  /** Limit for all bodies together. */
  readonly bytesMax: number;
  /** Limit for one body. A longer body is an error of the target. */
  readonly bodyBytesMax: number;
}

/** `refused`: not sent, because the host is not a target of the run. `interrupted`: canceled because the endpoint left. */
export type RequestEnd = 'answered' | 'failed' | 'timeout' | 'interrupted' | 'refused';

type ResponseTimes = Readonly<Omit<RequestTiming, 'waitingSinceMs' | 'endWait' | 'written' | 'lateReadMs'>>;

/** The result of a request, whether or not a response arrived. Valid until the same client's next request. */
export interface HttpResponse extends AttemptResponse, ResponseTimes {
  readonly ended: RequestEnd;
  /** The request, without the cookies from the jar. After redirects, the last request. */
  readonly request: HttpRequest;
  /** Number of redirects that led to this request. */
  readonly redirects: number;
  /** The request's `traceparent` header, which contains its trace ID. Undefined without `traceContext`. */
  readonly traceparent?: string | undefined;
  /** Identifies the connection that the request was sent on, or that it waited for. */
  readonly route?: (AttemptRoute & { readonly local?: string | undefined }) | undefined;
  /** Its number in the history of its session. */
  readonly requestNumber?: number;
  /** 0 if no response has arrived. */
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** Known without parsing the headers. */
  readonly setsCookie: boolean;
  /** Returns the values of the latest cookies that its session received. */
  readonly receivedSecrets: () => string[];
  /** Parses the headers on first use. Unlike the rest, it stays valid after the next request. */
  readonly lazyHeaders: () => IncomingHttpHeaders;
  /** Returns the kept part of the body, decompressed and decoded: its first 16 MiB, or the beginning for an error example. */
  readonly text: () => string;
  /** Returns the kept part of the body as received. */
  readonly content: () => Uint8Array;
  /** Why the text is not the whole body, or null if it is. */
  readonly bodyProblem: string | null;
  readonly bodyBytes: number;
  /** The error, if the request failed. */
  readonly error: Error | null;
  /** Whether body bytes were still coming in at `nowMs`. A pause of `pauseMs`, or of twice the longest earlier one, is tolerated. */
  readonly isArriving: (nowMs: number, pauseMs: number) => boolean;
}

/**
 * Whether a response is a redirect that is followed. `too-many`: it is a redirect, but the limit has been reached, so
 * the request fails. `refused`: it leads to a host that is not a target of the run.
 */
export type Redirection = 'none' | 'followed' | 'too-many' | 'refused';

/** Notified of every request, including each redirect. */
export interface RequestObserver {
  /** Not called for a request that the target allowlist refused. */
  onRequestEnd(response: HttpResponse, redirection: Redirection): void;
  /** Whether the pending response is a stream without an end of its own that is still sending. */
  isStreaming?(nowMs: number): boolean;
}
