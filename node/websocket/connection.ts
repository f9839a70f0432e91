// One WebSocket as a participant holds it: opened or refused with a cause, text out, bytes in, closed once. There are two:
// on the `ws` package (ws-connection.ts), which can everything, and a thin one (thin-connection.ts) for those who mostly
// listen. Which one a group gets is decided once, in connect.ts; what comes of a target is the same with both, and the
// words for it are here.

import type { Clock } from '../base/clock.ts';
import type { CookieFields } from '../http/cookies.ts';
import type { Link } from '../http/link.ts';
import type { ConnectionOptions } from './options.ts';

/** What all connections of a group have in common. */
export interface ConnectionGroup {
  readonly options: Pick<ConnectionOptions, 'connectTimeout' | 'messageBytesMax' | 'compression'>;
  readonly link: Link;
  readonly subprotocols: readonly string[];
  readonly clock: Clock;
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
  /** How long the target asks to wait before another attempt; 0 when it does not. */
  readonly retryAfterMs?: number;
}

export interface Closed {
  readonly code: number;
  readonly example: string;
  /** The generator gave up, and the target did nothing wrong. */
  readonly isOutOfRoom?: true;
}

export interface Connection {
  /** Where, and what has not come yet of what opens it. */
  readonly missing: string;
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

export const missingAt = (host: string, isConnected: boolean): string =>
  `at ${host}: no ${isConnected ? 'answer to the upgrade' : 'connection'}`;

export const lateRefusal = (missing: string, connectTimeout: number): Refusal => ({
  side: 'target',
  cause: 'connect-timeout',
  example: `${missing} within ${connectTimeout} ms`,
});

export const statusRefusal = (status: number | undefined, waitMs: number): Refusal => ({
  side: 'target',
  cause: `status-${status}`,
  example: `the upgrade was answered with ${status}`,
  retryAfterMs: waitMs,
});

export const CLOSED_EARLY: Refusal = { side: 'target', cause: 'reset', example: 'closed during the handshake' };

/** `why`: what the target or the system said. */
export function closedByTarget(host: string, code: number, why: string): Closed {
  const what = code === 1006 ? 'lost without a goodbye' : `closed by the target with ${code}`;
  return { code, example: `at ${host}: ${what}${why === '' ? '' : ` (${why})`}` };
}

export const tooLarge = (messageBytesMax: number): Closed => ({
  code: 1009,
  example: `we closed: a message was larger than messageBytesMax (${messageBytesMax}); raise it if that is ordinary`,
});

export const brokenProtocol = (host: string, code: number, what: string): Closed => ({
  code,
  example: `at ${host}: we closed: the target broke the protocol (${what})`,
});
