// One TCP or TLS connection as a SIP path (RFC 3261, 18). It frames messages by Content-Length, responds to
// keep-alives, and limits the send queue. It ends once, with a reason, and its pool notifies its users.

import { type Clock, stalledMs } from '../../../base/clock.ts';
import { pendingWriteTime, type WriteTime } from '../../media/udp/udp.ts';
import type { ByteStream, StreamListener, StreamOpener } from '../../tcp/stream.ts';
import { createSipFramer, type SipFramer } from '../codec/framing.ts';
import type { SipParseFailure } from '../codec/message.ts';
import { bracketed } from '../codec/text.ts';
import type { SipPath, SipPort, SipPortEvents } from '../path.ts';
import { traceSipMessage, traceSipText } from '../trace.ts';
import type { SipCountKind, SipLimits, SipTransportName } from '../types.ts';

const PONG = '\r\n';

export interface SipConnectionInit extends Pick<SipPortEvents, 'trace' | 'onMessage' | 'onMalformed'> {
  readonly open: StreamOpener;
  readonly transport: SipTransportName;
  readonly remote: { readonly host: string; readonly port: number };
  readonly port: SipPort;
  readonly clock: Pick<Clock, 'nowMs' | 'stalls'>;
  readonly limits: SipLimits;
  readonly count: (kind: SipCountKind, count: number) => void;
  readonly onOpen: (connection: SipConnection) => void;
  /** `detail` is null if the peer closed the connection normally. */
  readonly onEnd: (connection: SipConnection, detail: string | null) => void;
}

export class SipConnection implements SipPath, StreamListener {
  readonly transport: SipTransportName;
  readonly isReliable = true;
  readonly via: string;
  readonly remote: { readonly host: string; readonly port: number };
  readonly port: SipPort;
  local: SipPath['local'];
  isOpen = true;
  /** When the current incomplete message started, or null. */
  partialSinceMs: number | null = null;
  readonly #init: SipConnectionInit;
  readonly #framer: SipFramer;
  readonly #stream: ByteStream;
  /** The messages that wait for the connection share this. */
  readonly #earlyWrite = pendingWriteTime();
  readonly #stalledBeforeMs: number;
  #arrivedMs = 0;
  #messageCount = 0;

  constructor(init: SipConnectionInit) {
    const { transport, port, clock } = init;
    this.#init = init;
    this.transport = transport;
    this.remote = init.remote;
    this.port = port;
    this.via = `SIP/2.0/${transport.toUpperCase()} ${bracketed(port.local.host)}:${port.local.port}`;
    this.#stalledBeforeMs = stalledMs(clock);
    this.#framer = createSipFramer({
      bytesMax: init.limits.messageBytes,
      onMessage: (message, endsChunk) => {
        this.#messageCount++;
        if (init.trace !== undefined) traceSipMessage(init.trace, message, this);
        // A read has only the timestamp of its last byte.
        init.onMessage(message, this, this.#arrivedMs, endsChunk && this.#stream.timing.isExact);
      },
      onFailure: (failure, isFatal) => this.#onFailure(failure, isFatal),
      onPing: () => {
        init.count('keep-alive', 1);
        this.send(PONG);
      },
    });
    this.#stream = init.open(this);
  }

  get isEstablished(): boolean {
    return this.#stream.isConnected;
  }

  onOpen(): void {
    const { writtenMs, waitedMs, isExact } = this.#stream.timing;
    // The round trips of the setup count as if they had followed the write.
    this.#earlyWrite.atMs = writtenMs - waitedMs;
    if (!isExact) this.#earlyWrite.uncertaintyMs = Math.min(waitedMs, stalledMs(this.#init.clock) - this.#stalledBeforeMs);
    this.local = this.#stream.local;
    this.#init.onOpen(this);
  }

  onEnd(error: NodeJS.ErrnoException | null): void {
    if (this.isOpen) this.end(error && (error.code ?? error.message));
    else this.#stream.destroy();
  }

  onBytes(bytes: Buffer, atMs: number): void {
    if (!this.isOpen) return;
    this.#arrivedMs = atMs;
    const previousCount = this.#messageCount;
    this.#framer.push(Buffer.from(bytes));
    if (this.#framer.pendingBytes() === 0) this.partialSinceMs = null;
    // The timeout restarts with each new message, because on a busy connection every chunk may end mid-message.
    else if (this.#messageCount > previousCount || this.partialSinceMs === null) this.partialSinceMs = atMs;
  }

  #onFailure(failure: SipParseFailure, isFatal: boolean): void {
    this.#init.trace?.({ kind: 'state', protocol: 'sip', text: `received a malformed message (${failure.kind}): ${failure.detail}` });
    this.#init.onMalformed(failure, this);
    if (!isFatal) return;
    if (failure.kind === 'too-large') this.#init.count('oversized', 1);
    this.end('malformed');
  }

  send(message: string | Uint8Array): boolean {
    const { limits, count, trace } = this.#init;
    if (!this.isOpen) return false;
    if (this.#stream.bufferedBytes + message.length > limits.connectionQueueBytes) {
      count('connection-stuck', 1);
      this.end('stuck');
      return false;
    }
    if (trace !== undefined) traceSipText(trace, 'sent', message, this);
    this.#stream.write(Buffer.from(message));
    return true;
  }

  writeTime(): WriteTime {
    return this.isEstablished ? { atMs: this.#stream.timing.writtenMs, uncertaintyMs: 0 } : this.#earlyWrite;
  }

  end(detail: string | null): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    // The error response to a malformed message is sent first.
    if (detail === 'malformed') this.#stream.whenDrained(() => this.#stream.destroy());
    else this.#stream.destroy();
    this.#init.onEnd(this, detail);
  }
}
