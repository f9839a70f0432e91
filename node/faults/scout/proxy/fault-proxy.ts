// A TCP proxy that applies faults to the connections through it. It accepts the connections, chooses those that each
// fault affects, and counts the traffic for the host's metrics.

import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { addressText } from '../../../base/host-port.ts';
import { createRng, type Rng } from '../../../base/rng.ts';
import type { HostClock } from '../host-runtime.ts';
import { ProxyConnection } from './connection.ts';
import type { ProxyDefinition } from './definition.ts';
import type { ProxyFault } from './effects.ts';

/** Each connection has two read buffers of 64 KiB, of which only the used part takes up memory. */
const CONNECTIONS_MAX = 10_000;
const BACKLOG = 4096;
/** The same problem is reported again after this time, because a proxy can outlive many runs. */
const REPORT_INTERVAL_MS = 60_000;

export class FaultProxy {
  readonly name: string;
  readonly definition: ProxyDefinition;
  /** Since the proxy started. `upstream` and `downstream` are the bytes that were read in that direction. */
  readonly totals = { accepted: 0, unreachable: 0, dropped: 0, upstream: 0, downstream: 0 };
  readonly #clock: Pick<HostClock, 'nowMs' | 'at'>;
  readonly #report: (message: string) => void;
  readonly #server = createServer({ pauseOnConnect: true, allowHalfOpen: true }, (socket) => this.#accept(socket));
  readonly #connections = new Set<ProxyConnection>();
  /** `seen` is the number of connections that the fault has considered. */
  readonly #faults = new Map<ProxyFault, { readonly rng: Rng; seen: number }>();
  readonly #reportedAtMs = new Map<string, number>();
  readonly #budget = { queuedBytes: 0 };
  readonly #jitterRng = createRng(0);
  #hasReachedUpstream = false;

  constructor(name: string, definition: ProxyDefinition, clock: Pick<HostClock, 'nowMs' | 'at'>, report: (message: string) => void) {
    this.name = name;
    this.definition = definition;
    this.#clock = clock;
    this.#report = report;
  }

  get openConnections(): number {
    return this.#connections.size;
  }

  /** Rejects if the address is in use or not local. */
  async listen(): Promise<void> {
    await once(this.#server.listen({ ...this.definition.listen, backlog: BACKLOG }), 'listening');
    this.#server.on('error', (error) => this.#drop(error.message));
  }

  /** Applies the fault to open and new connections. Returns a function that removes it. */
  add(requested: ProxyFault): () => void {
    // If the upstream has failed every attempt, the clients have no dependency to lose, and the fault proves nothing.
    const onHit = (): void => {
      if (this.#hasReachedUpstream || this.totals.unreachable === 0) requested.onHit();
    };
    const fault = { ...requested, onHit };
    this.#faults.set(fault, { rng: createRng(fault.seed), seen: 0 });
    for (const connection of this.#connections) if (this.#selects(fault)) connection.add(fault);
    return () => {
      this.#faults.delete(fault);
      for (const connection of this.#connections) connection.remove(fault);
    };
  }

  close(): void {
    this.#server.close();
    for (const connection of this.#connections) connection.cut('reset');
  }

  /** Selects evenly instead of at random, so that a percentage also holds for a small pool. It rounds up. */
  #selects(fault: ProxyFault): boolean {
    const { share, status } = fault.effects;
    const state = this.#faults.get(fault);
    if (state === undefined || status !== undefined) return false;
    const selectedOf = (count: number): number => Math.ceil(count * share - 1e-9);
    return selectedOf(state.seen) < selectedOf(++state.seen);
  }

  /** Selects at random, because a fixed pattern could always meet the same step of a client's sequence. */
  #pickStatus(): number | null {
    for (const [{ effects, onHit }, { rng }] of this.#faults) {
      if (effects.status === undefined || rng.float() >= effects.share) continue;
      onHit();
      return effects.status;
    }
    return null;
  }

  #accept(socket: Socket): void {
    this.totals.accepted++;
    const faults = [...this.#faults.keys()].filter((fault) => this.#selects(fault));
    const refusing = faults.filter(({ effects }) => effects.refuse);
    if (refusing.length > 0 || this.#connections.size >= CONNECTIONS_MAX) {
      socket.on('error', () => undefined).resetAndDestroy();
      for (const { onHit } of refusing) onHit();
      if (refusing.length === 0) this.#drop(`it has reached its limit of ${CONNECTIONS_MAX}`);
      return;
    }
    const { upstream } = this.definition;
    const connection = new ProxyConnection(socket, {
      upstream,
      clock: this.#clock,
      random: this.#jitterRng.float,
      budget: this.#budget,
      pickStatus: () => this.#pickStatus(),
      onRead: (direction, bytes, otherProtocol) => {
        this.totals[direction] += bytes;
        if (otherProtocol !== null && this.#faults.size > 0) this.#checkStatusFaults(otherProtocol);
      },
      onConnect: () => {
        this.#hasReachedUpstream = true;
      },
      onUnreachable: (error) => {
        this.totals.unreachable++;
        // The error for a name with several addresses has a code but no message.
        this.#reportRarely('unreachable', `cannot reach ${addressText(upstream)}: ${error.message || Reflect.get(error, 'code')}`);
      },
      onClose: (closed) => this.#connections.delete(closed),
    });
    this.#connections.add(connection);
    for (const fault of faults) connection.add(fault);
  }

  #checkStatusFaults(protocol: string): void {
    if ([...this.#faults.keys()].every(({ effects }) => effects.status === undefined)) return;
    this.#reportRarely(protocol, `cannot return a status on a connection that carries ${protocol}: it needs HTTP/1.1 without TLS`);
  }

  #drop(reason: string): void {
    this.totals.dropped++;
    this.#reportRarely('dropped', `is dropping new connections: ${reason}`);
  }

  #reportRarely(kind: string, message: string): void {
    const nowMs = this.#clock.nowMs();
    if (nowMs < (this.#reportedAtMs.get(kind) ?? -Infinity) + REPORT_INTERVAL_MS) return;
    this.#reportedAtMs.set(kind, nowMs);
    this.#report(`the proxy ${this.name} ${message}`);
  }
}
