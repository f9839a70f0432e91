// Transport interfaces of the SIP stack. A port is a local address with its UDP socket and connections. A path is a
// port plus a remote address: a datagram destination or a connection. Transactions know the transport only through
// their path.

import type { Trace } from '../../base/trace/trace.ts';
import type { WriteTime } from '../media/udp/udp.ts';
import type { SipMessage, SipParseFailure } from './codec/message.ts';
import type { SipTransportName } from './types.ts';

export interface SipPath {
  readonly transport: SipTransportName | 'ws' | 'wss';
  readonly isReliable: boolean;
  /** The start of the Via header, such as 'SIP/2.0/UDP 10.0.0.1:5060'. */
  readonly via: string;
  readonly remote: { readonly host: string; readonly port: number };
  /** The address of a connection's own socket, once it is known. */
  readonly local?: SipPath['remote'] | undefined;
  readonly port: SipPort;
  /** False for a broken connection. Request a new path from the port. */
  readonly isOpen: boolean;
  /** Returns false if the message cannot be sent (too large for a datagram, or the connection is closed). */
  readonly send: (message: string | Uint8Array) => boolean;
  /** Describes the message that `send` has just taken. Without a result, the message counts as written at once. */
  readonly writeTime?: () => WriteTime | undefined;
}

export interface SipPort {
  /** The address used in Via and Contact. */
  readonly local: { readonly host: string; readonly port: number };
  /** Present on a WebSocket, which carries every request, whatever its next hop is (RFC 7118, appendix B). */
  readonly flow?: SipPath & { readonly instanceId: string };
  /** `host` must be an IP literal. */
  readonly pathTo: (transport: SipTransportName, host: string, port: number) => SipPath;
  readonly connectionCount: () => number;
  /** Drops the port's connections. The next message opens a new one. */
  readonly cut: () => void;
  readonly close: () => Promise<void>;
}

export interface SipPortEvents {
  readonly trace?: Trace | undefined;
  /** The message body is valid only during the callback. Unless `isExact` is set, the message may have arrived before `atMs`. */
  readonly onMessage: (message: SipMessage, path: SipPath, atMs: number, isExact: boolean) => void;
  readonly onMalformed: (failure: SipParseFailure, path: SipPath) => void;
  /** `id` is the transaction ID in hexadecimal. */
  readonly onStunResponse?: (id: string, atMs: number, isExact: boolean) => void;
  /** A connection could not be opened, or broke. */
  readonly onLost: (path: SipPath, detail: string) => void;
}
