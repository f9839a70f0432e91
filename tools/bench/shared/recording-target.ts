// The built-in target with a recorder that logs each request's time, endpoint (header x-endpoint) and connection. It is
// independent of the swarm, so it shows what really happened. Times are from the machine's monotonic clock, which the
// nodes also use (adapters/clock.ts).

import type { Socket } from 'node:net';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { systemClock } from '../../../node/target/clock.ts';
import { DEFAULT_OPTIONS } from '../../../node/target/options.ts';
import { TargetService } from '../../../node/target/service.ts';
import { buildHttp } from '../../../node/target/target.ts';

export interface Arrival {
  /** Slot of the endpoint within its group. */
  readonly endpoint: number;
  readonly atMs: number;
  readonly connection: number;
}

export interface RecordingTarget {
  readonly url: string;
  readonly arrivals: readonly Arrival[];
  clear(): void;
  stop(): Promise<void>;
}

export async function startRecordingTarget(): Promise<RecordingTarget> {
  const http = buildHttp(new TargetService(DEFAULT_OPTIONS, systemClock));
  const arrivals: Arrival[] = [];
  const connections = new WeakMap<Socket, number>();
  let connectionCount = 0;
  // Node's own event fires before Fastify does any work, so it gives the earliest timestamp.
  http.server.on('request', (request) => {
    const atMs = monotonicNowMs();
    const connection = connections.get(request.socket) ?? connectionCount++;
    connections.set(request.socket, connection);
    const endpoint = request.headers['x-endpoint'];
    if (endpoint !== undefined) arrivals.push({ endpoint: Number(endpoint), atMs, connection });
  });
  const url = await http.listen({ host: '127.0.0.1', port: 0 });
  return {
    url,
    arrivals,
    clear: () => {
      arrivals.length = 0;
    },
    async stop() {
      http.server.closeAllConnections();
      await http.close();
    },
  };
}
