// State that the HTTP clients of a group share in one worker: the sockets and their metrics, the connections, the
// deadline sweeper, and a cache of target allowlist decisions.

import type { Clock } from '../../../base/clock.ts';
import { succeeds } from '../../../base/results.ts';
import type { Trace } from '../../../base/trace/trace.ts';
import { pendingLookupError } from './connection-route.ts';
import type { ConnectionSettings } from './connection-settings.ts';
import { createHttpConnections, type HttpConnectionsOptions } from './connections.ts';
import { createDeadlineSweeper } from './deadline-sweeper.ts';
import { HttpSockets, type SocketMetrics } from './sockets.ts';

export interface HttpTransportInit extends HttpConnectionsOptions {
  readonly clock: Clock;
  /** Throws if the manifest does not list the URL's host. */
  readonly admitTarget: (url: string) => void;
  /** The longest request timeout, which also limits a connection attempt. */
  readonly timeoutMs: number;
  readonly link: ConnectionSettings;
  /** Null if connection metrics are not recorded. */
  readonly metrics: SocketMetrics | null;
  readonly trace?: Trace | undefined;
}

export type HttpTransport = Readonly<ReturnType<typeof createHttpTransport>>;

/** Upper limit for a connection attempt, even with a longer request timeout. */
const CONNECT_TIMEOUT_MS_MAX = 60_000;
/** Limits the cache if a target keeps redirecting to new hosts. */
const ORIGINS_MAX = 1000;

export function createHttpTransport(init: HttpTransportInit) {
  const { clock, admitTarget, timeoutMs, metrics } = init;
  // The next connection of a shared pool may serve another user.
  const link = init.connections === 'shared' ? { ...init.link, resumesSessions: false } : init.link;
  const connectTimeoutMs = Math.min(CONNECT_TIMEOUT_MS_MAX, timeoutMs);
  const sockets = new HttpSockets({ metrics, clock, connectTimeoutMs, link });
  const connections = createHttpConnections(init, sockets);
  const sweeper = createDeadlineSweeper(clock);
  const admitted = new Map<string, boolean>();
  const isListed = (origin: string): boolean => succeeds(() => admitTarget(origin));
  return {
    clock,
    connections,
    sweeper,
    link,
    /** Returns an error if connections to the origin are still waiting for a name lookup. */
    pendingLookupError: (origin: string) => pendingLookupError(sockets.init, origin),
    trace: init.trace,
    isAdmitted(origin: string): boolean {
      let isAllowed = admitted.get(origin);
      if (isAllowed === undefined) {
        isAllowed = isListed(origin);
        if (admitted.size < ORIGINS_MAX) admitted.set(origin, isAllowed);
      }
      return isAllowed;
    },
    countBytes: () => sockets.countBytes(),
    async close() {
      sweeper.close();
      connections.close();
      sockets.countBytes();
    },
  };
}
