// The failures that the protocols with several transports have in common.

import { EXCERPT_SOURCE_BYTES, excerpt } from '../../http/excerpt.ts';
import { CLOSE } from '../codec/websocket.ts';
import type { ConnectFailure, WebSocketClose } from '../connection.ts';

/** Returns the beginning of an unexpected frame, for an error message. */
export const excerptOf = (data: Buffer): string => excerpt(data.toString('utf8', 0, EXCERPT_SOURCE_BYTES), []);

export const targetFailure = (cause: string, address: string, description: string): ConnectFailure => ({
  side: 'target',
  cause,
  example: `at ${address}: ${description}`,
  fields: { address },
});

export const sessionLost = (address: string, evidence: string): ConnectFailure =>
  targetFailure(
    'session-lost',
    address,
    `the server does not know the session (${evidence}); unless it has restarted, the load balancer needs sticky sessions`,
  );

export const heartbeatTimeout = (address: string, timeoutMs: number): ConnectFailure =>
  targetFailure('heartbeat-timeout', address, `no heartbeat or message for ${timeoutMs} ms`);

/** Describes the end of an open session. */
export const closeFor = (failure: ConnectFailure): WebSocketClose => ({ ...failure, code: CLOSE.abnormal });

/** Describes a close that came before the session was open. */
export const failureFor = ({ code, cause = `closed-${code}`, side = 'target', ...details }: WebSocketClose): ConnectFailure => ({
  side,
  cause,
  ...details,
});
