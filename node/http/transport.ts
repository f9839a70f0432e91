// What the HTTP clients of a group share in one worker: sockets and their figures, connections, the sweep of deadlines,
// and the question whether the run's targets list an origin.

import type { Clock } from '../base/clock.ts';
import type { Trace } from '../base/trace.ts';
import { type Connections, type ConnectionsOptions, createConnections } from './connections.ts';
import type { Link } from './link.ts';
import { createSockets, type SocketFigures } from './sockets.ts';
import { createSweeper, type Sweeper } from './sweeper.ts';

export interface TransportInit extends ConnectionsOptions {
  readonly clock: Clock;
  /** Throws for what the manifest does not list. */
  readonly admitTarget: (url: string) => void;
  /** Longest that a request may take: a connection attempt need not wait longer. */
  readonly timeoutMs: number;
  readonly link: Link;
  /** Null: nobody asks for the figures of connections. */
  readonly figures: SocketFigures | null;
  readonly trace?: Trace | undefined;
}

export interface Transport {
  readonly clock: Clock;
  readonly connections: Connections;
  readonly sweeper: Sweeper;
  readonly trace?: Trace | undefined;
  readonly isAdmitted: (origin: string) => boolean;
  /** Brings the figures up to date. */
  readonly countBytes: () => void;
  readonly close: () => Promise<void>;
}

/** Longer request timeouts do not make a connection attempt worth waiting for. */
const CONNECT_TIMEOUT_MS_MAX = 60_000;
/** A target that redirects to ever new hosts must not grow the memory without end. */
const ORIGINS_MAX = 1000;

export function createTransport(init: TransportInit): Transport {
  const { clock, admitTarget, timeoutMs, link, figures } = init;
  const sockets = createSockets({
    figures,
    clock,
    connectTimeoutMs: Math.min(CONNECT_TIMEOUT_MS_MAX, timeoutMs),
    link,
  });
  const connections = createConnections(init, sockets, clock.nowMs);
  const sweeper = createSweeper(clock);
  const admitted = new Map<string, boolean>();
  const isListed = (origin: string): boolean => {
    try {
      admitTarget(origin);
      return true;
    } catch {
      return false;
    }
  };
  return {
    clock,
    connections,
    sweeper,
    trace: init.trace,
    isAdmitted(origin) {
      let known = admitted.get(origin);
      if (known === undefined) {
        known = isListed(origin);
        if (admitted.size < ORIGINS_MAX) admitted.set(origin, known);
      }
      return known;
    },
    countBytes: sockets.countBytes,
    async close() {
      sweeper.close();
      await connections.close();
      sockets.destroyAll();
    },
  };
}
