// Tracks the sockets of a group's HTTP clients, and records their connect times and byte counts. Bytes are taken from
// the sockets' own counters, so they include headers. Collecting them periodically is cheaper than counting per
// request.

import type { Socket } from 'node:net';
import type { Clock } from '../../../base/clock.ts';
import type { Recorder } from '../../../stats/stats-types.ts';
import { type Resolver, resolverOf } from '../../dns/resolver.ts';
import { type SocketPoller, socketPoller } from '../../tcp/direct-socket.ts';
import { nativeContextOf } from '../../tls/native-context.ts';
import type { ConnectionSettings } from './connection-settings.ts';
import { type DialCallback, type DialInit, dial, lookupWaitMs } from './dial.ts';
import { IdleTimeouts } from './idle-timeouts.ts';

export interface HttpSockets {
  readonly link: ConnectionSettings;
  readonly resolver: Resolver;
  /** Null where direct system calls are unavailable. */
  readonly poller: SocketPoller | null;
  /** Opens a connection. Plain HTTP/1.1 connections use a cheaper path in the HTTP/1.1 client instead. */
  readonly dial: (
    target: Pick<DialInit, 'origin' | 'protocols' | 'session' | 'reader' | 'tcpLink' | 'route'>,
    callback: DialCallback,
    userLink?: ConnectionSettings,
  ) => void;
  /** Starts tracking a connection that was opened elsewhere, and records its connect time. */
  readonly adopt: (socket: Socket, connectMs: number, counters?: ByteCounters) => void;
  /** Counts a request that was retried because its connection had already been closed. */
  readonly countResent: () => void;
  /** Counts a request that has to wait, because its pool has no free connection. */
  readonly countQueued: () => void;
  /** Counts bytes that were read without the socket's own counter. */
  readonly countReceived: (bytes: number) => void;
  readonly idleTimeouts: IdleTimeouts;
  /** Records the bytes transferred on all sockets since the last call. */
  readonly countBytes: () => void;
  readonly destroyAll: () => void;
}

/** The metric series of connections. */
export interface SocketMetrics {
  readonly bytesSent: ReturnType<Recorder['counter']>;
  readonly bytesReceived: ReturnType<Recorder['counter']>;
  readonly connecting: ReturnType<Recorder['trend']>;
  readonly queued?: ReturnType<Recorder['counter']>;
  readonly resent: ReturnType<Recorder['counter']>;
}

export interface HttpSocketsInit {
  readonly metrics: SocketMetrics | null;
  readonly clock: Clock;
  readonly connectTimeoutMs: number;
  readonly link: ConnectionSettings;
}

type ByteCounters = Pick<Socket, 'bytesRead' | 'bytesWritten'>;

interface TrackedSocket {
  readonly socket: Socket;
  readonly counters: ByteCounters;
  sent: number;
  received: number;
}

export function createHttpSockets({ metrics, clock, connectTimeoutMs: timeoutMs, link }: HttpSocketsInit): HttpSockets {
  const openSockets = new Set<TrackedSocket>();
  const resolver = resolverOf(clock);
  // Otherwise, the first connection would wait for this.
  nativeContextOf(link.secureContext);

  const count = (tracked: TrackedSocket): void => {
    const { bytesWritten, bytesRead } = tracked.counters;
    metrics?.bytesSent.add(bytesWritten - tracked.sent);
    metrics?.bytesReceived.add(bytesRead - tracked.received);
    tracked.sent = bytesWritten;
    tracked.received = bytesRead;
  };
  const adopt = (socket: Socket, connectMs: number, counters: ByteCounters = socket): void => {
    metrics?.connecting.record(connectMs);
    const tracked = { socket, counters, sent: 0, received: 0 };
    openSockets.add(tracked);
    socket.on('close', () => {
      count(tracked);
      openSockets.delete(tracked);
    });
  };
  return {
    link,
    resolver,
    poller: socketPoller(),
    adopt,
    countResent: () => metrics?.resent.add(1),
    countQueued: () => metrics?.queued?.add(1),
    countReceived: (bytes) => metrics?.bytesReceived.add(bytes),
    idleTimeouts: new IdleTimeouts(),
    dial({ origin, protocols, session, reader, tcpLink, route }, callback, userLink = link) {
      const startedMs = clock.nowMs();
      dial({ link: userLink, resolver, timeoutMs, origin, protocols, session, reader, tcpLink, route }, (error, socket) => {
        if (socket !== null) adopt(socket, clock.nowMs() - startedMs - lookupWaitMs({ link, resolver }, origin, startedMs));
        callback(error, socket);
      });
    },
    countBytes() {
      for (const tracked of openSockets) count(tracked);
    },
    destroyAll() {
      for (const { socket } of openSockets) socket.destroy();
    },
  };
}
