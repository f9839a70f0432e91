// One WebSocket as a participant holds it: opened or refused with a cause, text out, bytes in, closed once. There are two:
// on the `ws` package (ws-connection.ts), which can everything, and a thin one (thin-connection.ts) for those who mostly
// listen. Which one a group gets is decided once, in connect.ts; what comes of a target is the same with both, and the
// words for it are here.

import type { IncomingHttpHeaders } from 'node:http';
import type { Clock } from '../base/clock.ts';
import type { ErrorFields } from '../base/error-fields.ts';
import { networkCause, networkDetail, networkFields } from '../base/network-cause.ts';
import type { Trace } from '../base/trace.ts';
import type { CookieFields } from '../http/cookies.ts';
import { bodySuffix, EXCERPT_SOURCE_BYTES, secretsSent } from '../http/excerpt.ts';
import type { Link } from '../http/link.ts';
import { retryAfterMs } from '../http/retry-after.ts';
import { withLogin } from '../http/url.ts';
import type { ConnectionOptions } from './options.ts';

/** What all connections of a group have in common. */
export interface ConnectionGroup {
  readonly options: Pick<ConnectionOptions, 'connectTimeout' | 'messageBytesMax' | 'compression'>;
  readonly link: Link;
  readonly subprotocols: readonly string[];
  readonly clock: Clock;
  readonly trace?: Trace | undefined;
}

export interface ConnectionInit {
  /** ws:// or wss://, admitted by the caller. */
  readonly url: string;
  /** Of the upgrade: names and values alternately, as in an HttpRequest. */
  readonly headers: readonly string[];
}

/**
 * Hears from the connection: onOpen and then, once, onClosed; or onRefused alone. Nothing while it is being made, and
 * nothing after destroy(). `atMs`: when it came to this machine, in the clock's time.
 */
export interface ConnectionListener {
  readonly onOpen: (atMs: number, answer: CookieFields) => void;
  readonly onRefused: (refusal: Refusal) => void;
  /** `data` is valid during the call only. */
  readonly onMessage: (data: Buffer, atMs: number) => void;
  readonly onPong: (data: Buffer, atMs: number) => void;
  readonly onClosed: (closed: Closed) => void;
}

export interface Refusal {
  readonly side: 'target' | 'generator';
  readonly cause: string;
  readonly example: string;
  readonly fields?: ErrorFields;
  /** How long the target asks to wait before another attempt; 0 when it does not. */
  readonly retryAfterMs?: number;
  /** The HTTP response, if the target rejected the upgrade. */
  readonly response?: RefusedHandshake;
}

export interface Closed {
  readonly code: number;
  readonly example: string;
  readonly fields?: ErrorFields;
  /** The generator gave up, and the target did nothing wrong. */
  readonly isOutOfRoom?: true;
}

export interface Connection {
  readonly pending: Pending;
  readonly isConnecting: boolean;
  readonly isOpen: boolean;
  /** Sent, and not taken by the network yet. */
  readonly bufferedBytes: number;
  /** Text, or bytes as a binary message. */
  readonly send: (data: string | Buffer) => void;
  readonly ping: (data: Buffer) => void;
  /** Politely; `onClosed` tells when the other side has agreed. */
  readonly close: (code: number) => void;
  readonly destroy: () => void;
}

/** Begins to connect. Throws for what is no WebSocket URL and for headers that cannot be sent. */
export type Connect = (init: ConnectionInit, listener: ConnectionListener) => Connection;

/** The part of the handshake that is not complete yet. */
export interface Pending {
  readonly stage: 'connect' | 'upgrade';
  readonly address: string;
}

export const pendingAt = (address: string, isConnected: boolean): Pending => ({ stage: isConnected ? 'upgrade' : 'connect', address });

export const pendingText = ({ stage, address }: Pending): string =>
  `at ${address}: no ${stage === 'upgrade' ? 'response to the handshake' : 'connection'}`;

export const lateRefusal = (pending: Pending, connectTimeout: number): Refusal => ({
  side: 'target',
  cause: 'connect-timeout',
  example: `${pendingText(pending)} within ${connectTimeout} ms`,
  fields: pending,
});

export const networkRefusal = (error: Error, pending: Pending): Refusal => ({
  ...networkCause(error),
  example: `at ${pending.address}: ${networkDetail(error, pending.address)}`,
  fields: { ...pending, ...networkFields(error) },
});

/** How long the body of a refused handshake is awaited when it did not arrive with the headers. */
export const REFUSAL_BODY_MS_MAX = 500;

export interface RefusedHandshake {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The part of the body that has arrived. */
  readonly body: Uint8Array;
}

export function statusRefusal(init: ConnectionInit, address: string, { status, headers, body }: RefusedHandshake): Refusal {
  const secrets = (): string[] =>
    secretsSent({ path: init.url, headers: withLogin(init.headers, init.url.replace(/^ws/i, 'http')) ?? [], body: undefined });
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

export const CLOSED_EARLY: Refusal = { side: 'target', cause: 'reset', example: 'closed during the handshake' };

/** `why`: what the target or the system said. */
export function closedByTarget(host: string, code: number, why: string): Closed {
  const what = code === 1006 ? 'connection lost without a close frame' : `closed by the target with code ${code}`;
  return { code, example: `at ${host}: ${what}${why === '' ? '' : ` (${why})`}`, fields: { address: host } };
}

export const tooLarge = (messageBytesMax: number): Closed => ({
  code: 1009,
  example: `closed by the endpoint: a message was larger than messageBytesMax (${messageBytesMax}); raise it if such messages are expected`,
});

export const brokenProtocol = (host: string, code: number, what: string): Closed => ({
  code,
  example: `at ${host}: closed by the endpoint: protocol error (${what})`,
  fields: { address: host },
});
