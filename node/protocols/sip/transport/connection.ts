// One TCP or TLS connection as a SIP path (RFC 3261, 18). It frames messages by Content-Length, responds to
// keep-alives, and limits the send queue. It ends once, with a reason, and its pool notifies its users.

import type { Socket } from 'node:net';
import type { Trace } from '../../../base/trace/trace.ts';
import { createSipFramer, type SipFramer } from '../codec/framing.ts';
import type { SipMessage, SipParseFailure } from '../codec/message.ts';
import { bracketed } from '../codec/text.ts';
import { type SipPath, type SipPort, transportLabel } from '../path.ts';
import { traceSipMessage, traceSipText } from '../trace.ts';
import type { SipCountKind, SipTransportName } from '../types.ts';

const PING = '\r\n\r\n';
const PONG = '\r\n';

export interface SipConnectionInit {
  readonly socket: Socket;
  readonly transport: SipTransportName;
  readonly remote: { readonly host: string; readonly port: number };
  readonly port: SipPort;
  readonly nowMs: () => number;
  readonly messageBytes: number;
  readonly queueBytes: number;
  readonly trace?: Trace | undefined;
  readonly count: (kind: SipCountKind, count: number) => void;
  readonly onMessage: (message: SipMessage, connection: SipConnection) => void;
  readonly onMalformed: (failure: SipParseFailure, connection: SipConnection) => void;
  /** `detail` is null if the peer closed the connection normally. */
  readonly onEnd: (connection: SipConnection, detail: string | null) => void;
}

export class SipConnection implements SipPath {
  readonly transport: SipTransportName;
  readonly isReliable = true;
  readonly via: string;
  readonly remote: { readonly host: string; readonly port: number };
  readonly port: SipPort;
  local: SipPath['local'];
  isOpen = true;
  isEstablished = false;
  /** Time of the last traffic in either direction. */
  activeAtMs: number;
  /** When the current incomplete message started, or null. */
  partialSinceMs: number | null = null;
  readonly #init: SipConnectionInit;
  readonly #framer: SipFramer;
  #messageCount = 0;

  constructor(init: SipConnectionInit) {
    const { socket, transport, port, nowMs } = init;
    this.#init = init;
    this.transport = transport;
    this.remote = init.remote;
    this.port = port;
    this.via = `SIP/2.0/${transportLabel[transport]} ${bracketed(port.local.host)}:${port.local.port}`;
    this.activeAtMs = nowMs();
    this.#framer = createSipFramer({
      bytesMax: init.messageBytes,
      onMessage: (message) => {
        this.#messageCount++;
        if (init.trace !== undefined) traceSipMessage(init.trace, message, this);
        init.onMessage(message, this);
      },
      onFailure: (failure, isFatal) => this.#onFailure(failure, isFatal),
      onPing: () => {
        init.count('keep-alive', 1);
        this.send(PONG);
      },
    });
    socket.setNoDelay(true);
    socket.once('connect', () => {
      this.local = { host: socket.localAddress ?? port.local.host, port: socket.localPort ?? 0 };
    });
    socket.on('data', (bytes: Buffer) => this.#receive(bytes));
    socket.once('end', () => this.end(null));
    socket.once('close', () => this.end(null));
    socket.once('error', (error: NodeJS.ErrnoException) => this.end(error.code ?? error.message));
  }

  #receive(bytes: Buffer): void {
    if (!this.isOpen) return;
    const nowMs = this.#init.nowMs();
    this.activeAtMs = nowMs;
    const previousCount = this.#messageCount;
    this.#framer.push(bytes);
    if (this.#framer.pendingBytes() === 0) this.partialSinceMs = null;
    // The timeout restarts with each new message, because on a busy connection every chunk may end mid-message.
    else if (this.#messageCount > previousCount || this.partialSinceMs === null) this.partialSinceMs = nowMs;
  }

  #onFailure(failure: SipParseFailure, isFatal: boolean): void {
    this.#init.trace?.({ kind: 'state', protocol: 'sip', text: `received a malformed message (${failure.kind}): ${failure.detail}` });
    this.#init.onMalformed(failure, this);
    if (!isFatal) return;
    if (failure.kind === 'too-large') this.#init.count('oversized', 1);
    // Lets the error response be sent first.
    this.#init.socket.end();
    this.end('malformed');
  }

  send(message: string | Uint8Array): boolean {
    const { socket, queueBytes, count, nowMs, trace } = this.#init;
    if (!this.isOpen || socket.destroyed) return false;
    if (socket.writableLength + message.length > queueBytes) {
      count('connection-stuck', 1);
      this.end('stuck');
      return false;
    }
    if (trace !== undefined) traceSipText(trace, 'sent', message, this);
    socket.write(message);
    this.activeAtMs = nowMs();
    return true;
  }

  ping(): void {
    this.send(PING);
  }

  end(detail: string | null): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    const { socket, onEnd } = this.#init;
    // Errors on an abandoned socket are irrelevant, but would crash the process without a listener.
    socket.on('error', () => {});
    if (detail === 'malformed') socket.destroySoon();
    else socket.destroy();
    onEnd(this, detail);
  }
}
