// The main thread's connection to the statistics host, for messages and request/response calls. If the host's thread
// dies, the node is notified and every call fails, so nothing waits forever.

import { Worker } from 'node:worker_threads';
import { isLargeSwarm } from '../../core/config.ts';
import { StatisticsHost, type StatisticsHostInit } from './statistics-host.ts';
import { createPoster, type FromHost, type HostCalls, listenTo, type ToHost } from './statistics-messages.ts';

type CallResult = Extract<FromHost, { type: 'returned' | 'threw' }>;
export type HostEvent = Exclude<FromHost, CallResult>;

export interface StatisticsLinkInit extends Required<Omit<StatisticsHostInit, 'post' | 'analyze'>> {
  /** Entry point of the thread. If undefined, the host runs on the main thread. */
  readonly threadPath: string | undefined;
  readonly onEvent: (event: HostEvent) => void;
  readonly onInternalError: (error: Error) => void;
}

/** V8 would let the young generation grow to 192 MB over minutes, which does not make aggregation faster. */
const RESOURCE_LIMITS = { maxYoungGenerationSizeMb: 48 };

/** How long windows are batched on their way to the thread. In a large swarm they wait a second there anyway. */
const BATCH_DELAY_MS = 25;

export class StatisticsLink {
  /** Null when the host runs in a thread. */
  readonly localHost: StatisticsHost | null = null;
  readonly #worker: Worker | null = null;
  readonly #post: (message: ToHost) => void;
  readonly #init: StatisticsLinkInit;
  readonly #pending = new Map<number, Pick<PromiseWithResolvers<unknown>, 'resolve' | 'reject'>>();
  #lastCallId = 0;
  /** Why the host no longer responds. */
  #endError: Error | null = null;

  constructor(init: StatisticsLinkInit) {
    this.#init = init;
    const receive = (message: FromHost): void => this.#receive(message);
    if (init.threadPath === undefined) {
      this.localHost = new StatisticsHost({ ...init, post: receive });
      this.#post = (message) => this.localHost?.handle(message);
      return;
    }
    this.#worker = new Worker(init.threadPath, { name: 'statistics', workerData: init.setup, resourceLimits: RESOURCE_LIMITS });
    this.#post = createPoster(this.#worker, (flush) => init.clock.after(isLargeSwarm(init.setup.config) ? BATCH_DELAY_MS : 0, flush));
    listenTo(this.#worker, receive);
    this.#worker.on('error', (cause: Error) => this.#fail(`the statistics thread failed: ${cause.message}`, cause));
    this.#worker.on('exit', (code) => this.#fail(`the statistics thread ended with code ${code}`));
  }

  isAlive(): boolean {
    return this.#endError === null;
  }

  send(message: ToHost): void {
    if (this.#endError === null) this.#post(message);
  }

  /** Rejects with the host's exception, or if the host has ended. */
  call<Name extends keyof HostCalls>(
    name: Name,
    ...[argument]: Parameters<HostCalls[Name]>
  ): Promise<Awaited<ReturnType<HostCalls[Name]>>> {
    if (this.#endError !== null) return Promise.reject(this.#endError);
    const result = Promise.withResolvers<unknown>();
    this.#lastCallId += 1;
    this.#pending.set(this.#lastCallId, result);
    this.send({ type: 'call', id: this.#lastCallId, name, argument });
    return result.promise as Promise<Awaited<ReturnType<HostCalls[Name]>>>;
  }

  async close(): Promise<void> {
    if (this.#endError !== null) return;
    try {
      await this.call('close');
    } finally {
      this.#end(new Error('the statistics host is closed'));
      await this.#worker?.terminate();
    }
  }

  #receive(message: FromHost): void {
    if (message.type !== 'returned' && message.type !== 'threw') return this.#init.onEvent(message);
    const pending = this.#pending.get(message.id);
    this.#pending.delete(message.id);
    if (message.type === 'returned') pending?.resolve(message.value);
    else pending?.reject(message.error);
  }

  #fail(message: string, cause?: Error): void {
    if (this.#endError !== null) return;
    const error = new Error(message);
    if (cause !== undefined) error.stack = `${message}\n${cause.stack}`;
    this.#end(error);
    this.#init.onInternalError(error);
  }

  #end(error: Error): void {
    this.#endError ??= error;
    for (const { reject } of this.#pending.values()) reject(error);
    this.#pending.clear();
  }
}
