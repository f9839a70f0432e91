// The descriptors that wake the network loop on Linux: an epoll instance for each group of sockets, and a timerfd. Node's
// event loop watches them. A timerfd fires within microseconds of its time, whereas a Node timer rounds to milliseconds
// and costs more to start.

import type { LoopTimer, SocketGroup } from '../network-loop.ts';
import { type Arena, createArena } from './arena.ts';
import type { LinuxCalls, PollHandle } from './linux-calls.ts';
import {
  CLOCK_MONOTONIC,
  EPOLL_CLOEXEC,
  EPOLL_CTL_ADD,
  EPOLL_CTL_MOD,
  EPOLL_DATA_BYTE,
  EPOLL_EVENT_BYTES,
  EPOLLIN,
  TFD_CLOEXEC,
} from './linux-layout.ts';

/** Maximum number of sockets of a group that one pass reads. */
export const EVENTS_MAX = 256;
/** struct itimerspec: an interval, which stays zero, and the seconds and nanoseconds until the timer fires. */
const ITIMERSPEC_BYTES = 32;
const VALUE_SECONDS = 4;
const VALUE_NANOSECONDS = 6;

/**
 * It has descriptors only while it has sockets. Node watches its epoll instance through a second one, the gate, because
 * closing and opening the gate takes a third of the time of stopping and starting a watch.
 */
export class EpollGroup implements SocketGroup {
  delayMs = 1;
  passPackets = 0;
  readonly #calls: LinuxCalls;
  readonly #onReadable: () => void;
  readonly #events: Arena;
  readonly #event: Arena;
  #fd = -1;
  #gateFd = -1;
  #size = 0;
  #handle: PollHandle | null = null;
  #isWatching = false;

  constructor(calls: LinuxCalls, onReadable: () => void) {
    this.#calls = calls;
    this.#onReadable = onReadable;
    this.#events = createArena(calls, EVENTS_MAX * EPOLL_EVENT_BYTES);
    this.#event = createArena(calls, EPOLL_EVENT_BYTES);
  }

  /** Returns the name of the call that failed, or null. Call `remove` for the socket in both cases. */
  add(fd: number, id: number): string | null {
    this.#size += 1;
    const calls = this.#calls;
    if (this.#handle === null) {
      if (this.#fd < 0) this.#fd = calls.epollCreate(EPOLL_CLOEXEC);
      if (this.#gateFd < 0) this.#gateFd = calls.epollCreate(EPOLL_CLOEXEC);
      if (this.#fd < 0 || this.#gateFd < 0) return 'epoll_create1';
      if (!this.#control(this.#gateFd, EPOLL_CTL_ADD, this.#fd, 0, 0)) return 'epoll_ctl';
      this.#handle = calls.poll(this.#gateFd, this.#onReadable);
    }
    return this.#control(this.#fd, EPOLL_CTL_ADD, fd, EPOLLIN, id) ? null : 'epoll_ctl';
  }

  /** Accounts for a socket that was closed, which removed it from the epoll instance. */
  remove(): void {
    if (--this.#size > 0) return;
    this.#handle?.close();
    this.#handle = null;
    this.#isWatching = false;
    for (const fd of [this.#gateFd, this.#fd]) if (fd >= 0) this.#calls.close(fd);
    this.#gateFd = -1;
    this.#fd = -1;
  }

  watch(isWatching: boolean): void {
    if (isWatching === this.#isWatching || this.#handle === null) return;
    this.#isWatching = isWatching;
    this.#control(this.#gateFd, EPOLL_CTL_MOD, this.#fd, isWatching ? EPOLLIN : 0, 0);
  }

  #control(epollFd: number, operation: number, fd: number, events: number, id: number): boolean {
    const event = this.#event;
    event.view.setUint32(0, events, true);
    event.view.setInt32(EPOLL_DATA_BYTE, id, true);
    return this.#calls.epollCtl(epollFd, operation, fd, event.addressOf(0)) === 0;
  }

  /** Returns the number of readable sockets, whose IDs `idAt` then gives. */
  findReadable(): number {
    return this.#fd < 0 ? 0 : this.#calls.epollWait(this.#fd, this.#events.addressOf(0), EVENTS_MAX, 0);
  }

  idAt(event: number): number {
    return this.#events.view.getInt32(event * EPOLL_EVENT_BYTES + EPOLL_DATA_BYTE, true);
  }
}

export interface KernelTimer extends LoopTimer {
  close(): void;
}

/** Returns null if no descriptor is available. `onFired` repeats until the timer is started or stopped. */
export function openKernelTimer(calls: LinuxCalls, onFired: () => void): KernelTimer | null {
  const fd = calls.timerfdCreate(CLOCK_MONOTONIC, TFD_CLOEXEC);
  if (fd < 0) return null;
  const handle = calls.poll(fd, onFired);
  const { words, addressOf } = createArena(calls, ITIMERSPEC_BYTES);
  const set = (nanoseconds: number): void => {
    words[VALUE_SECONDS] = nanoseconds / 1e9;
    words[VALUE_NANOSECONDS] = nanoseconds % 1e9;
    calls.timerfdSettime(fd, 0, addressOf(0), 0);
  };
  return {
    start: (waitMs) => set(Math.max(1, Math.ceil(waitMs * 1e6))),
    stop: () => set(0),
    close() {
      handle.close();
      calls.close(fd);
    },
  };
}
