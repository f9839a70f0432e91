// The server side of a SockJS session (sockjs-protocol 0.3.3). A session outlives the requests that carry its frames, and
// keeps its messages while no request is waiting for them.

import type { TargetService } from '../service.ts';

/** The defaults of sockjs-node. */
const HEARTBEAT_MS = 25_000;
const DISCONNECT_DELAY_MS = 5000;

/** A WebSocket, or a response that waits for frames. */
export interface SockJsReceiver {
  /** Returns false if this was the last frame that the receiver takes. */
  write(frame: string): boolean;
  bufferedBytes(): number;
  end(): void;
}

export function endWithCloseFrame(receiver: SockJsReceiver, code: number, reason: string): void {
  receiver.write(`c${JSON.stringify([code, reason])}`);
  receiver.end();
}

export class SockJsSession {
  readonly channel: string;
  readonly #service: TargetService;
  readonly #onClose: () => void;
  #state: 'new' | 'open' | 'closed' = 'new';
  #receiver: SockJsReceiver | null = null;
  #queue: string[] = [];
  #queuedBytes = 0;
  /** Cancels the heartbeats while there is a receiver, and the expiry while there is none. */
  #cancelTimer: (() => void) | undefined;

  constructor(service: TargetService, channel: string, onClose: () => void) {
    this.channel = channel;
    this.#service = service;
    this.#onClose = onClose;
  }

  attach(receiver: SockJsReceiver): void {
    if (this.#receiver !== null) return endWithCloseFrame(receiver, 2010, 'Another connection still open');
    this.#receiver = receiver;
    this.#cancelTimer?.();
    this.#cancelTimer = this.#service.clock.every(HEARTBEAT_MS, () => this.#write('h'));
    if (this.#state === 'open') return this.#flush();
    this.#state = 'open';
    this.#write('o');
  }

  /** A client leaves by closing the connection on which it waits. */
  onDisconnect(receiver: SockJsReceiver): void {
    if (receiver === this.#receiver) this.close(1002, 'Connection interrupted');
  }

  /** A client that reads too slowly is dropped, as in a room. */
  send(message: string): void {
    if (this.#queuedBytes + (this.#receiver?.bufferedBytes() ?? 0) > this.#service.options.bufferedBytesMax) {
      this.#service.counters.sockets.slowDropped += 1;
      return this.close(1008, 'the client reads too slowly');
    }
    this.#queue.push(message);
    this.#queuedBytes += Buffer.byteLength(message);
    this.#flush();
  }

  close(code: number, reason: string): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#cancelTimer?.();
    if (this.#receiver !== null) endWithCloseFrame(this.#receiver, code, reason);
    this.#receiver = null;
    this.#onClose();
  }

  #flush(): void {
    if (this.#receiver === null || this.#queue.length === 0) return;
    const { messages } = this.#service.counters;
    messages.out += this.#queue.length;
    messages.bytesOut += this.#queuedBytes;
    this.#write(`a${JSON.stringify(this.#queue)}`);
    this.#queue = [];
    this.#queuedBytes = 0;
  }

  #write(frame: string): void {
    if (this.#receiver === null || this.#receiver.write(frame)) return;
    this.#receiver.end();
    this.#receiver = null;
    this.#cancelTimer?.();
    this.#cancelTimer = this.#service.clock.after(DISCONNECT_DELAY_MS, () => this.close(1002, 'Session expired'));
  }
}
