// A pool of HTTP/1.1 connections to one origin, shared by all endpoints of a group or by the parallel requests of one.
// A request takes a free connection, opens a new one if the pool is below its limit, or waits in a queue.

import type { HttpExchange, RequestDispatcher } from '../exchange.ts';
import type { HttpRequest } from '../types.ts';
import { type Arrival, Http1Client } from './http1-client.ts';
import type { HttpPath, HttpSocket } from './sockets.ts';

interface QueuedRequest {
  readonly request: HttpRequest;
  readonly exchange: HttpExchange;
}

/** The periods in which one connection was free, but the generator had not yet given it a queued request. */
class Handovers {
  readonly #periods: { readonly fromMs: number; readonly toMs: number }[] = [];
  #totalMs = 0;

  add(fromMs: number, toMs: number): void {
    this.#periods.push({ fromMs, toMs });
    this.#totalMs += toMs - fromMs;
  }

  /** Returns their length from `sinceMs` on. It forgets the earlier ones, because requests leave the queue in order. */
  totalSince(sinceMs: number): number {
    for (let first = this.#periods[0]; first !== undefined; first = this.#periods[0]) {
      if (first.toMs > sinceMs) return this.#totalMs - Math.max(0, sinceMs - first.fromMs);
      this.#totalMs -= first.toMs - first.fromMs;
      this.#periods.shift();
    }
    return 0;
  }
}

export class Http1Pool implements RequestDispatcher {
  readonly #path: HttpPath;
  readonly #connectionsMax: number;
  readonly #clients: Http1Client[] = [];
  readonly #free: Http1Client[] = [];
  /** FIFO queue. The entries before `#queueHead` have been served. */
  #queue: QueuedRequest[] = [];
  #queueHead = 0;

  constructor(path: HttpPath, connectionsMax: number) {
    this.#path = path;
    this.#connectionsMax = connectionsMax;
  }

  dispatch(request: HttpRequest, exchange: HttpExchange): void {
    const client = this.#free.pop() ?? this.#createClient();
    if (client !== undefined) return client.dispatch(request, exchange);
    this.#path.sockets.countQueued();
    exchange.dequeuedMs = Number.POSITIVE_INFINITY;
    this.#queue.push({ request, exchange });
  }

  /** Adopts an established connection that has not been used yet. */
  adoptSocket(socket: HttpSocket): void {
    const client = this.#createClient();
    if (client === undefined) return socket.destroy();
    client.adoptSocket(socket);
    this.#free.push(client);
  }

  /** Gives up the connection attempts of abandoned requests, which could otherwise last for minutes. */
  discardAbandoned(): void {
    for (const client of this.#clients) if (client.isAbandoned) client.destroy();
  }

  destroy(): void {
    this.#queue = [];
    this.#queueHead = 0;
    for (const client of this.#clients) client.destroy();
  }

  #createClient(): Http1Client | undefined {
    if (this.#clients.length >= this.#connectionsMax) return undefined;
    const handovers = new Handovers();
    const client = new Http1Client(this.#path, (free, arrival) => this.#dispatchNext(free, handovers, arrival));
    this.#clients.push(client);
    return client;
  }

  #dispatchNext(client: Http1Client, handovers: Handovers, arrival: Arrival | undefined): void {
    while (this.#queueHead < this.#queue.length) {
      const { request, exchange } = this.#queue[this.#queueHead++] as QueuedRequest;
      if (this.#queueHead * 2 > this.#queue.length) {
        this.#queue = this.#queue.slice(this.#queueHead);
        this.#queueHead = 0;
      }
      // Skip requests that timed out or were interrupted while queued.
      if (exchange.isAbandoned) continue;
      const nowMs = this.#path.sockets.init.clock.nowMs();
      const { waitingSinceMs } = exchange;
      if (arrival !== undefined) handovers.add(arrival.atMs, nowMs);
      exchange.dequeuedMs = nowMs;
      exchange.endWait(nowMs - waitingSinceMs - handovers.totalSince(waitingSinceMs), arrival?.isExact === true);
      return client.dispatch(request, exchange);
    }
    this.#free.push(client);
  }
}
