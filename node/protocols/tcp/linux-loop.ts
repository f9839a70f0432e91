// The epoll loop of the Linux back end. Node enters JavaScript once for each read, whereas here one entry serves all sockets
// that are ready. A worker has one instance for each pace, because sockets can only be left waiting if they share no
// epoll instance with urgent ones.

import type { TimerEntry } from '../../base/clock.ts';
import { Epoll } from '../native/epoll.ts';
import { createKernelTimestamps, type KernelTimestamps } from '../native/kernel-timestamps.ts';
import type { LinuxCalls, PollHandle } from '../native/linux-calls.ts';
import { EPOLL_CTL_ADD, EPOLL_CTL_DEL, EPOLL_CTL_MOD } from '../native/linux-layout.ts';
import type { TcpInit } from './dial-init.ts';

/**
 * `eager`: every ready socket is read at once. A number: the loop yields to timers, and sleeps for that many milliseconds
 * between polls while data is arriving.
 */
export type Pace = 'eager' | number;

export interface PolledSocket {
  /** Returns true if it has left bytes unread. The event may be that of an earlier socket with the same descriptor. */
  onReady(events: number): boolean;
}

/** As many as libuv handles in one call, so that reading keeps up with the timers that send. */
const EAGER_EVENTS_MAX = 1024;
/** These are handled without yielding. One that completes a TLS handshake takes half a millisecond. */
const YIELDING_EVENTS_MAX = 64;
const YIELDING_TURN_MS_MAX = 5;

export class LinuxLoop {
  readonly clock: TcpInit['clock'];
  readonly timestamps: KernelTimestamps;
  readonly isEager: boolean;
  readonly sleepMs: number;
  /** The time of the latest poll. */
  polledMs = Number.NaN;
  readonly #calls: LinuxCalls;
  readonly #epoll: Epoll;
  /** Indexed by file descriptor. */
  readonly #sockets: (PolledSocket | undefined)[] = [];
  #socketCount = 0;
  #handle: PollHandle | null = null;
  #sleepTimer: TimerEntry | null = null;
  /** Set when a turn left events or bytes unread. Sleeping then would apply backpressure to the target and count as its latency. */
  #hasMore = false;
  /** While more sockets are ready than a turn serves: when the current round through them began, and how many it has served. */
  #round: { readonly startMs: number; servedCount: number } | null = null;

  constructor(calls: LinuxCalls, clock: TcpInit['clock'], pace: Pace) {
    this.clock = clock;
    this.isEager = pace === 'eager';
    this.timestamps = createKernelTimestamps(calls, clock.nowMs);
    this.#calls = calls;
    this.sleepMs = pace === 'eager' ? 0 : pace;
    this.#epoll = new Epoll(calls, pace === 'eager' ? EAGER_EVENTS_MAX : YIELDING_EVENTS_MAX);
  }

  /** Returns the name of the call that failed, or null. Without events, the socket leaves the loop, which would keep reporting its errors. */
  watch(fd: number, socket: PolledSocket, events: number): string | null {
    const isKnown = this.#sockets[fd] !== undefined;
    if (events === 0 && !isKnown) return null;
    const failedCall = this.#epoll.control(events === 0 ? EPOLL_CTL_DEL : isKnown ? EPOLL_CTL_MOD : EPOLL_CTL_ADD, fd, events);
    if (events === 0) this.forget(fd);
    if (events === 0 || isKnown || failedCall !== null) return failedCall;
    this.#sockets[fd] = socket;
    this.#socketCount++;
    this.#handle ??= this.#calls.poll(this.#epoll.fd, this.#runTurn);
    return null;
  }

  /** Call this for a descriptor that is being closed, which removes it from the epoll instance. */
  forget(fd: number): void {
    if (this.#sockets[fd] === undefined) return;
    this.#sockets[fd] = undefined;
    if (--this.#socketCount > 0) return;
    // For HTTP without keep-alive, the next connection often follows at once, and would have to set up the loop again.
    if (this.isEager) setImmediate(() => this.#closeIfEmpty());
    else this.#closeIfEmpty();
  }

  /** An active handle would keep the process from exiting. */
  #closeIfEmpty(): void {
    if (this.#socketCount > 0) return;
    this.#handle?.close();
    this.#handle = null;
    this.#epoll.close();
    if (this.#sleepTimer !== null) this.clock.cancel(this.#sleepTimer);
    this.#sleepTimer = null;
    this.#setUnread(null);
  }

  readonly #runTurn = (): void => {
    if (this.isEager) return void this.#poll();
    const wasSleeping = this.#sleepTimer !== null;
    const untilMs = this.clock.nowMs() + YIELDING_TURN_MS_MAX;
    this.#sleepTimer = null;
    this.#hasMore = false;
    let ready = this.#poll();
    const wasIdle = ready === 0;
    while (ready === YIELDING_EVENTS_MAX && this.clock.nowMs() < untilMs) ready = this.#poll();
    if (this.#handle === null) return;
    if (this.sleepMs === 0 || wasIdle || this.#hasMore || ready === YIELDING_EVENTS_MAX)
      return wasSleeping ? this.#handle.start() : undefined;
    this.#handle.stop();
    this.#setUnread(this.polledMs);
    this.#sleepTimer = this.clock.at(this.clock.nowMs() + this.sleepMs, this.#runTurn);
  };

  /** Handles the ready sockets and returns their number. */
  #poll(): number {
    const epoll = this.#epoll;
    this.polledMs = this.timestamps.begin();
    const ready = epoll.findReady();
    for (let index = 0; index < ready; index++) if (this.#sockets[epoll.idAt(index)]?.onReady(epoll.eventsAt(index))) this.#hasMore = true;
    const isFull = ready === (this.isEager ? EAGER_EVENTS_MAX : YIELDING_EVENTS_MAX) && this.#socketCount > 0;
    if (isFull) this.#continueRound(ready);
    else if (this.#round !== null) this.#setUnread(null);
    return ready;
  }

  /** epoll serves ready sockets in turn, so after as many events as there are sockets, each has been read. */
  #continueRound(servedCount: number): void {
    const round = this.#round;
    if (round === null) return this.#setUnread(this.clock.stalls?.unreadSinceMs(this.polledMs) ?? null);
    round.servedCount += servedCount;
    if (round.servedCount >= this.#socketCount) this.#setUnread(round.startMs);
  }

  #setUnread(sinceMs: number | null): void {
    this.#round = sinceMs === null ? null : { startMs: this.polledMs, servedCount: 0 };
    this.clock.stalls?.setUnread(this, sinceMs);
  }
}

/** Keyed by the worker's clock, because tests run several workers in one process. */
const loopsByClock = new WeakMap<TcpInit['clock'], Map<Pace, LinuxLoop>>();

export function loopFor(calls: LinuxCalls, clock: TcpInit['clock'], pace: Pace): LinuxLoop {
  const loops = loopsByClock.get(clock) ?? new Map<Pace, LinuxLoop>();
  const loop = loops.get(pace) ?? new LinuxLoop(calls, clock, pace);
  loopsByClock.set(clock, loops.set(pace, loop));
  return loop;
}
