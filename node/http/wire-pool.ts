// A pool of HTTP/1.1 connections to one origin, shared by all endpoints of a group. A request takes a free connection,
// opens a new one if the pool is below its limit, or waits in a queue.

import type { Socket } from 'node:net';
import type { Exchange, Wire } from './exchange.ts';
import type { Reading } from './reading.ts';
import type { HttpRequest } from './types.ts';
import { WireClient, type WireInit } from './wire.ts';

interface Waiting {
  readonly request: HttpRequest;
  readonly exchange: Exchange;
}

export class WirePool implements Wire {
  readonly #init: Omit<WireInit, 'onFree'>;
  readonly #connectionsMax: number;
  readonly #all: WireClient[] = [];
  readonly #free: WireClient[] = [];
  /** FIFO queue. The entries before `#first` have been served. */
  #waiting: Waiting[] = [];
  #first = 0;

  constructor(init: Omit<WireInit, 'onFree'>, connectionsMax: number) {
    this.#init = init;
    this.#connectionsMax = connectionsMax;
  }

  dispatch(request: HttpRequest, exchange: Exchange): void {
    const client = this.#free.pop() ?? this.#another();
    if (client === undefined) this.#waiting.push({ request, exchange });
    else client.dispatch(request, exchange);
  }

  /** Adopts an established connection that has not been used yet. */
  take(socket: Socket, reading: Reading): void {
    const client = this.#another();
    if (client === undefined) return void socket.destroy();
    client.take(socket, reading);
    this.#free.push(client);
  }

  destroy(): void {
    this.#waiting = [];
    this.#first = 0;
    for (const client of this.#all) client.destroy();
  }

  #another(): WireClient | undefined {
    if (this.#all.length >= this.#connectionsMax) return undefined;
    const client = new WireClient({ ...this.#init, onFree: (free) => this.#next(free) });
    this.#all.push(client);
    return client;
  }

  #next(client: WireClient): void {
    while (this.#first < this.#waiting.length) {
      const { request, exchange } = this.#waiting[this.#first++] as Waiting;
      if (this.#first * 2 > this.#waiting.length) {
        this.#waiting = this.#waiting.slice(this.#first);
        this.#first = 0;
      }
      // Skip requests that timed out or were interrupted while queued.
      if (!exchange.isSpent) return client.dispatch(request, exchange);
    }
    this.#free.push(client);
  }
}
