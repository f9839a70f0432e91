// Sends a request: resolves the path to the next hop, builds the text with a new branch, and starts the transaction.
// The owner is never called back synchronously. Requests over 1300 bytes use TCP if that is enabled (RFC 3261, 18.1.1).

import type { SipCore } from './core.ts';
import type { SipPath, SipPort } from './path.ts';
import { type RequestAddressing, requestText } from './request-text.ts';
import type { ClientTransactionOwner, SipOutgoingRequest } from './transaction/client-transactions.ts';
import { PathCache } from './transport/path-cache.ts';
import type { NoResponseCause } from './types.ts';

export interface SipHop extends RequestAddressing {
  /** URI of the next hop: a route, the proxy or the target. */
  readonly hopUri: string;
}

/** Larger requests risk fragmentation. The limit is the MTU minus 200 bytes, or 1300 if the MTU is unknown. */
const LARGE_BYTES = 1300;

/** Calls back with the path to a hop, synchronously if it is cached, or with an error. */
export function withPath(
  core: SipCore,
  port: SipPort,
  hopUri: string,
  done: (path: SipPath | null, detail: string, cause?: NoResponseCause) => void,
): void {
  const cached = cachedPath(core, port, hopUri);
  if (cached !== null) return done(cached, '');
  core.destinations.resolve(hopUri, (destination, detail) => {
    if (destination === null) return done(null, detail);
    let path: SipPath;
    let cause: NoResponseCause = 'not-admitted';
    try {
      core.admit(destination.host, destination.port);
      cause = 'transport';
      path = port.pathTo(destination.transport, destination.host, destination.port);
    } catch (error) {
      // The address is not an allowed target, the address table is full, or the family does not match the socket.
      return done(null, error instanceof Error ? error.message : String(error), cause);
    }
    cachePath(core, port, hopUri, path);
    done(path, '');
  });
}

function cachedPath(core: SipCore, port: SipPort, hopUri: string): SipPath | null {
  const path = core.paths.get(port)?.get(hopUri);
  return path?.isOpen ? path : null;
}

function cachePath(core: SipCore, port: SipPort, hopUri: string, path: SipPath): void {
  let paths = core.paths.get(port);
  if (paths === undefined) {
    paths = new PathCache();
    core.paths.set(port, paths);
  }
  paths.set(hopUri, path);
}

/** `credentials` has the Authorization lines for this attempt. `owner` receives the result. */
export function transmit(
  core: SipCore,
  port: SipPort,
  hop: SipHop,
  request: SipOutgoingRequest,
  credentials: string,
  owner: ClientTransactionOwner,
): void {
  const cached = cachedPath(core, port, hop.hopUri);
  if (cached !== null) return start(core, cached, hop, request, credentials, owner);
  withPath(core, port, hop.hopUri, (path, detail, cause = 'transport') => {
    if (core.isClosed || request.isDropped) return;
    if (path === null) failLater(core, request, cause, detail, owner);
    else start(core, path, hop, request, credentials, owner);
  });
}

function start(
  core: SipCore,
  path: SipPath,
  hop: SipHop,
  request: SipOutgoingRequest,
  credentials: string,
  owner: ClientTransactionOwner,
): void {
  const branch = core.ids.branch();
  const { method, cseq, contentType, body } = request;
  const lines = credentials === '' ? request.lines : credentials + request.lines;
  let sendPath = path;
  let text = requestText(method, hop, cseq, sendPath, branch, lines, contentType, body);
  if (text.length > LARGE_BYTES && path.transport === 'udp') {
    if (core.largeByTcp) {
      try {
        sendPath = path.port.pathTo('tcp', path.remote.host, path.remote.port);
      } catch (error) {
        return failLater(core, request, 'overload', error instanceof Error ? error.message : String(error), owner);
      }
      text = requestText(method, hop, cseq, sendPath, branch, lines, contentType, body);
    } else core.count('large-request', 1);
  }
  if (core.clients.start(branch, text, sendPath, owner, request) === null)
    failLater(core, request, 'overload', 'too many transactions', owner);
}

function failLater(
  core: SipCore,
  request: SipOutgoingRequest,
  cause: NoResponseCause,
  detail: string,
  owner: ClientTransactionOwner,
): void {
  const nowMs = core.clock.nowMs();
  core.clock.at(nowMs, () => {
    if (!core.isClosed && !request.isDropped) owner.onNoResponse(request, cause, detail, core.clock.nowMs());
  });
}

/** Sends a message outside any transaction: the ACK for a 2xx. A failure is only counted, because the 2xx will be retransmitted. */
export function transmitStatelessly(core: SipCore, port: SipPort, hop: SipHop, write: (path: SipPath) => string): void {
  withPath(core, port, hop.hopUri, (path) => {
    if (path === null || core.isClosed || !path.send(write(path))) core.count('send-failed', 1);
  });
}
