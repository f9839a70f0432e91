// Tries the addresses of one peer in a staggered race, as in Happy Eyeballs (RFC 8305, section 5). libp2p's dial queue
// tries them one after another, so each address that a firewall drops would cost a whole timeout. Only the connection
// attempts overlap. Handshakes take turns, because they are expensive and the first one usually succeeds.

import { sleep } from './connections.ts';
import type { DialFailure } from './dial.ts';

export interface AddressRaceInit {
  /** Connects, awaits `onAccepted`, and then runs the handshake. Rejects if a step fails or `signal` aborts. */
  readonly connect: (address: string, signal: AbortSignal, onAccepted: () => Promise<void>) => Promise<unknown>;
  /** The head start of each attempt over the next one. */
  readonly staggerMs: number;
  /** The time limit of one attempt. Half of it is allowed for connecting. */
  readonly attemptMsMax: number;
  /** Called after each failed attempt. */
  readonly onFailure: () => void;
}

/** A handshake loses its turn after this share of its time limit, because the listener may not be a node of this swarm. */
const TURN_SHARE = 0.25;

export class AddressRace {
  readonly failures: DialFailure[] = [];
  readonly #init: AddressRaceInit;
  readonly #known = new Set<string>();
  readonly #queue: string[] = [];
  /** The attempts whose handshake has not begun. */
  readonly #cancelable = new Set<AbortController>();
  readonly #accepted = new Set<string>();
  #turn: Promise<unknown> = Promise.resolve();
  #isStarting = false;

  constructor(init: AddressRaceInit) {
    this.#init = init;
  }

  /** Whether an attempt that has not failed was accepted, so that only its handshake remains. */
  get isAccepted(): boolean {
    return this.#accepted.size > 0;
  }

  /** The failures, including the handshakes that have not ended yet. */
  get outcomes(): DialFailure[] {
    return [...this.failures, ...[...this.#accepted].map((address) => ({ address, error: 'timeout', wasAccepted: true }))];
  }

  get hasFailed(): boolean {
    return this.failures.length === this.#known.size;
  }

  /** Ignores addresses that the race has already seen. */
  add(addresses: readonly string[]): void {
    for (const address of addresses) {
      if (!this.#known.has(address)) this.#queue.push(address);
      this.#known.add(address);
    }
    if (!this.#isStarting) void this.#startAttempts();
  }

  /** Running handshakes continue. If two peers dial each other and both aborted theirs, no connection might remain. */
  cancel(): void {
    this.#queue.length = 0;
    for (const attempt of this.#cancelable) attempt.abort();
  }

  async #startAttempts(): Promise<void> {
    this.#isStarting = true;
    for (let address = this.#queue.shift(); address !== undefined; address = this.#queue.shift()) {
      await Promise.race([this.#attempt(address), sleep(this.#init.staggerMs)]);
      await this.#turn;
    }
    this.#isStarting = false;
  }

  async #attempt(address: string): Promise<void> {
    const { connect, attemptMsMax, onFailure } = this.#init;
    const attempt = new AbortController();
    const ended = Promise.withResolvers<void>();
    let wasAccepted = false;
    const connectTimer = setTimeout(setImmediate, attemptMsMax / 2, () => wasAccepted || attempt.abort()).unref();
    const attemptTimer = setTimeout(() => attempt.abort(), attemptMsMax).unref();
    const onAccepted = async (): Promise<void> => {
      wasAccepted = true;
      this.#accepted.add(address);
      const previousTurn = this.#turn;
      this.#turn = previousTurn.then(() => Promise.race([ended.promise, sleep(attemptMsMax * TURN_SHARE)]));
      await previousTurn;
      this.#cancelable.delete(attempt);
    };
    this.#cancelable.add(attempt);
    try {
      await connect(address, attempt.signal, onAccepted);
    } catch (error) {
      this.#accepted.delete(address);
      this.failures.push({ address, error, wasAccepted });
      onFailure();
    } finally {
      clearTimeout(connectTimer);
      clearTimeout(attemptTimer);
      this.#cancelable.delete(attempt);
      ended.resolve();
    }
  }
}
