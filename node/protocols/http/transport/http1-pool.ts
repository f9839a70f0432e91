// A pool of HTTP/1.1 connections to one origin, shared by all endpoints of a group. A request takes a free connection,
// opens a new one if the pool is below its limit, or waits in a queue.

import type { Socket } from 'node:net';
import type { HttpExchange, RequestDispatcher } from '../exchange.ts';
import type { SocketReader } from '../socket-reader.ts';
import type { HttpRequest } from '../types.ts';
import { Http1Client, type Http1ClientInit } from './http1-client.ts';

interface QueuedRequest {
  readonly request: HttpRequest;
  readonly exchange: HttpExchange;
}

export class Http1Pool implements RequestDispatcher {
  readonly #init: Omit<Http1ClientInit, 'onFree'>;
  readonly #connectionsMax: number;
  readonly #all: Http1Client[] = [];
  readonly #free: Http1Client[] = [];
  /** FIFO queue. The entries before `#queueHead` have been served. */
  #waiting: QueuedRequest[] = [];
  #first = 0;

  constructor(init: Omit<Http1ClientInit, 'onFree'>, connectionsMax: number) {
    this.#init = init;
    this.#connectionsMax = connectionsMax;
  }

  dispatch(request: HttpRequest, exchange: HttpExchange): void {
    const client = this.#free.pop() ?? this.#createClient();
    if (client === undefined) this.#waiting.push({ request, exchange });
    else client.dispatch(request, exchange);
  }

  /** Adopts an established connection that has not been used yet. */
  take(socket: Socket, reading: SocketReader): void {
    const client = this.#createClient();
    if (client === undefined) return void socket.destroy();
    client.take(socket, reading);
    this.#free.push(client);
  }

  destroy(): void {
    this.#waiting = [];
    this.#first = 0;
    for (const client of this.#all) client.destroy();
  }

  #createClient(): Http1Client | undefined {
    if (this.#all.length >= this.#connectionsMax) return undefined;
    const client = new Http1Client({ ...this.#init, onFree: (free) => this.#next(free) });
    this.#all.push(client);
    return client;
  }

  #next(client: Http1Client): void {
    while (this.#first < this.#waiting.length) {
      const { request, exchange } = this.#waiting[this.#first++] as QueuedRequest;
      if (this.#first * 2 > this.#waiting.length) {
        this.#waiting = this.#waiting.slice(this.#first);
        this.#first = 0;
      }
      // Skip requests that timed out or were interrupted while queued.
      if (!exchange.isAbandoned) return client.dispatch(request, exchange);
    }
    this.#free.push(client);
  }
}
