// The interface of one WebSocket connection, and the error messages that its implementations share: the lightweight client
// (thin-connection.ts), and one on the `ws` package for compression (ws-connection.ts). Both report the same errors for the
// same target behavior.

import type { IncomingHttpHeaders } from 'node:http';
import type { UserNetwork } from '../../api/endpoint.ts';
import type { ImpairedLink } from '../../api/impaired-link.ts';
import type { Clock } from '../../base/clock.ts';
import type { ErrorFields } from '../../base/error-fields.ts';
import { networkCause, networkDetail, networkFields } from '../../base/network-cause.ts';
import type { Trace } from '../../base/trace/trace.ts';
import type { AttemptLabel } from '../../stats/attempt-rows.ts';
import { UNANSWERED } from '../../stats/metrics/builtin-metrics.ts';
import type { CookieFields, CookieJar } from '../http/cookies.ts';
import { bodySuffix, EXCERPT_SOURCE_BYTES, secretsSent } from '../http/excerpt.ts';
import type { HttpExchange } from '../http/exchange.ts';
import { retryAfterMs } from '../http/retry-after.ts';
import { lookupWaitMs, pendingLookupError } from '../http/transport/connection-route.ts';
import type { ConnectionSettings } from '../http/transport/connection-settings.ts';
import type { SplitUrl } from '../http/types.ts';
import { splitUrl, withUrlCredentials } from '../http/url.ts';
import type { WebSocketConnectionOptions } from './options.ts';
import type { ArrivalTiming, LatencySample, Stopwatch } from './stopwatch.ts';
import type { TransportName, TransportProtocol } from './transports/selection.ts';

/** Settings shared by all connections of a group. */
export interface WebSocketConnectionGroup {
  readonly options: Pick<
    WebSocketConnectionOptions,
    'connectTimeout' | 'messageBytesMax' | 'compression' | 'transportTimeout' | 'heartbeatTimeout'
  >;
  readonly link: ConnectionSettings;
  readonly subprotocols: readonly string[];
  readonly clock: Clock;
  readonly trace?: Trace | undefined;
}

/** Learns what happens below the messages of a connection. */
export interface ConnectionObserver {
  onHandshake(init: WebSocketConnectionInit, connection: WebSocketConnection, atMs: number): void;
  onRejected(response: RejectedHandshake, atMs: number): void;
  onUpgraded(init: WebSocketConnectionInit, headers: IncomingHttpHeaders): void;
  /** A request of an HTTP transport has failed. */
  onRequestFailed(exchange: HttpExchange): void;
  /** The client has given up such a request. */
  onRequestCanceled(exchange: HttpExchange): void;
  onSessionId(sessionId: string): void;
}

export interface WebSocketConnectionInit {
  /** A URL that the caller has checked against the target allowlist. */
  readonly url: string;
  /** Headers of the upgrade request, as alternating names and values. */
  readonly headers: readonly string[];
  /** The value of that header, which the connector sets if the scenario has `traceContext`. */
  readonly traceparent?: string;
  /** Replaces the group's settings, for a user with its own certificate. */
  readonly link?: ConnectionSettings;
  readonly network?: UserNetwork | undefined;
  readonly history?: ConnectionObserver | undefined;
  /** Its cookies are added to the headers. */
  readonly cookies?: CookieJar | null;
  /** For a protocol with several transports: those that this user tries. */
  readonly transports?: readonly TransportName[] | undefined;
}

/** Cookies are scoped by host, not by scheme, so those of http://host are sent to ws://host. */
export const cookieUrlOf = (url: string): SplitUrl => splitUrl(url.replace(/^ws/i, 'http')) ?? { origin: url, path: '/' };

export interface SetupTiming extends ArrivalTiming {
  /** The part of the setup that was spent on name lookups and in the generator. */
  readonly delayMs: number;
}

/**
 * Receives the events of a connection: either onOpen and later one onClosed, or only onRefused. No event is delivered
 * synchronously during construction, or after destroy(). `atMs` is the clock time at which the data reached this
 * machine.
 */
export interface WebSocketListener {
  readonly onOpen: (atMs: number, response: CookieFields, setup: SetupTiming) => void;
  readonly onRefused: (failure: ConnectFailure) => void;
  /** `data` is valid only during the call. */
  readonly onMessage: (data: Buffer, atMs: number) => void;
  /** The connection responds to the ping by itself. */
  readonly onPing?: (atMs: number) => void;
  readonly onPong: (data: Buffer, atMs: number) => void;
  readonly onClosed: (closed: WebSocketClose) => void;
}

export interface ConnectFailure {
  readonly side: 'target' | 'generator';
  readonly cause: string;
  readonly example: string;
  readonly fields?: ErrorFields;
  /** The wait that the target requested with Retry-After, or 0. */
  readonly retryAfterMs?: number;
  /** The HTTP response, if the target rejected the upgrade. */
  readonly response?: RejectedHandshake;
  /** Set if the target rejected the endpoint without an HTTP status. */
  readonly isRejection?: true;
}

export interface WebSocketClose {
  readonly code: number;
  readonly example: string;
  readonly fields?: ErrorFields;
  /** The default is `closed-CODE`. */
  readonly cause?: string;
  /** The side at fault. The default is the target. */
  readonly side?: ConnectFailure['side'];
  /** Set if the protocol on top of the connection uses this code for a normal close. */
  readonly isNormal?: boolean;
}

export const isNormalClose = ({ code, isNormal = false }: WebSocketClose): boolean => isNormal || code === 1000 || code === 1001;

/** Send buffer limit. Queuing more for a target that does not read would only use up the generator's memory. */
export const BUFFERED_BYTES_MAX = 1024 * 1024;

export interface WebSocketConnection {
  readonly protocol?: TransportProtocol;
  /** The transport that is in use or being tried, if the protocol has several. */
  readonly transport?: TransportName | undefined;
  /** The server that accepted the TCP connection, or the only one that was tried. */
  readonly server?: AttemptLabel | undefined;
  /** IP:PORT of this side, once it is connected and also after the end. */
  readonly local?: string | undefined;
  readonly pending: PendingHandshake;
  readonly isConnecting: boolean;
  readonly isOpen: boolean;
  /** Over HTTP: the failure to count if the endpoint stops now, because the server has not accepted its messages. */
  readonly overdueSend?: ConnectFailure | undefined;
  /** Bytes queued for sending that the network has not accepted yet. */
  readonly bufferedBytes: number;
  readonly timing: ArrivalTiming;
  /** Sends a string as a text message, or a buffer as a binary message. */
  readonly send: (data: string | Buffer) => void;
  readonly ping: (data: Buffer) => void;
  /** Starts the closing handshake. `onClosed` is called when the peer has responded. */
  readonly close: (code: number) => void;
  readonly destroy: () => void;
}

/** Starts connecting. Throws for an invalid WebSocket URL or invalid headers. */
export type WebSocketConnector = (init: WebSocketConnectionInit, listener: WebSocketListener) => WebSocketConnection;

/** The stage of the handshake that is in progress. */
export interface PendingHandshake {
  readonly stage: 'connect' | 'upgrade';
  readonly address: string;
  /** Absent until the request has been sent. */
  readonly traceparent?: string;
}

export const pendingAt = (address: string, isConnected: boolean, traceparent?: string): PendingHandshake => ({
  stage: isConnected ? 'upgrade' : 'connect',
  address,
  ...(isConnected && traceparent && { traceparent }),
});

/** Adds the trace of a handshake to its failure. */
export const withTraceOf = ({ traceparent }: PendingHandshake, failure: ConnectFailure): ConnectFailure =>
  traceparent === undefined ? failure : { ...failure, fields: { ...failure.fields, traceparent } };

const pendingText = ({ stage, address }: PendingHandshake): string =>
  `at ${address}: no ${stage === 'upgrade' ? 'response to the handshake' : 'connection'}`;

type Route = Pick<WebSocketConnectionGroup, 'link' | 'clock'>;

/** Returns the sample of `ws_connecting`, and leaves the generator's part of the setup out of the stopwatch's later samples. */
export function connectSample(
  route: Route,
  { address }: PendingHandshake,
  stopwatch: Stopwatch,
  atMs: number,
  setup: SetupTiming,
): LatencySample {
  // The name may have been looked up for a transport that then failed.
  const lookupMs = lookupWaitMs(route, `ws://${address}`, stopwatch.startMs);
  stopwatch.exclude(Math.max(setup.delayMs, lookupMs));
  return stopwatch.sample(atMs, setup);
}

function pendingFailure(route: Route, pending: PendingHandshake, cause: string, waited: string): ConnectFailure {
  const lookupError = pendingLookupError(route, `ws://${pending.address}`);
  if (lookupError !== null) return networkFailure(lookupError, pending);
  return { side: 'target', cause, example: `${pendingText(pending)} ${waited}`, fields: pending };
}

export const timeoutFailure = (group: WebSocketConnectionGroup, pending: PendingHandshake): ConnectFailure =>
  pendingFailure(group, pending, 'connect-timeout', `within ${group.options.connectTimeout} ms`);

/** A shorter wait is not an error, because the endpoint may have only just started. */
const HANDSHAKE_OVERDUE_MS = 2_000;

/** Judges a handshake whose endpoint has to stop before the timeout. Returns null if it is only interrupted. */
export function unansweredFailure(route: Route, pending: PendingHandshake, stopwatch: Stopwatch): ConnectFailure | null {
  const waitedMs = stopwatch.waitedMs(route.clock.nowMs());
  if (waitedMs < HANDSHAKE_OVERDUE_MS) return null;
  return pendingFailure(route, pending, UNANSWERED, `in ${Math.round(waitedMs)} ms, then the endpoint stopped`);
}

export const networkFailure = (error: Error, pending: PendingHandshake): ConnectFailure => ({
  ...networkCause(error),
  example: `at ${pending.address}: ${networkDetail(error, pending.address)}`,
  fields: { ...pending, ...networkFields(error) },
});

/** How long the body of a refused handshake is awaited when it did not arrive with the headers. */
export const REJECTION_BODY_MS_MAX = 500;

export interface RejectedHandshake {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The part of the body that has arrived. */
  readonly body: Uint8Array;
}

export function statusFailure(
  init: WebSocketConnectionInit,
  address: string,
  { status, headers, body }: RejectedHandshake,
): ConnectFailure {
  const secrets = (): string[] =>
    secretsSent({ path: init.url, headers: withUrlCredentials(init.headers, init.url.replace(/^ws/i, 'http')) ?? [], body: undefined });
  return {
    side: 'target',
    cause: `status-${status}`,
    example: `the WebSocket handshake returned ${status}${bodySuffix(body, headers, secrets)}`,
    fields: { stage: 'upgrade', address },
    retryAfterMs: retryAfterMs(headers),
    // The body is copied because its buffer belongs to the connection.
    response: { status, headers, body: Buffer.from(body.subarray(0, EXCERPT_SOURCE_BYTES)) },
  };
}

export const CLOSED_EARLY: ConnectFailure = { side: 'target', cause: 'reset', example: 'closed during the handshake' };

/** `reason` is given by the target or the operating system. */
export function closedByTarget(host: string, code: number, reason: string): WebSocketClose {
  const description = code === 1006 ? 'connection lost without a close frame' : `closed by the target with code ${code}`;
  return { code, example: `at ${host}: ${description}${reason === '' ? '' : ` (${reason})`}`, fields: { address: host } };
}

export const messageTooLarge = (messageBytesMax: number): WebSocketClose => ({
  code: 1009,
  side: 'generator',
  example: `closed by the endpoint: a message was larger than messageBytesMax (${messageBytesMax}); raise it if such messages are expected`,
});

export const protocolErrorClose = (host: string, code: number, description: string): WebSocketClose => ({
  code,
  example: `at ${host}: closed by the endpoint: protocol error (${description})`,
  fields: { address: host },
});

export const sendBlockedText = (tcpLink: ImpairedLink | undefined): string =>
  tcpLink?.up ? 'the impaired link or the target is not taking the sent data' : 'the target is not reading the sent data';
