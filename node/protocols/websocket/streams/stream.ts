// The byte stream interface of the lightweight WebSocket client and of WebRTC over TCP, which keeps no buffer for an
// idle connection. It has two implementations: direct system calls (stream-linux.ts), and Node's sockets with one
// shared buffer (stream-node.ts). stream-tls.ts adds TLS to the first.

import type { ConnectionSettings } from '../../http/transport/connection-settings.ts';

export interface ByteStreamInit {
  readonly host: string;
  readonly port: number;
  /** TLS settings, or null for plain TCP. */
  readonly link: ConnectionSettings | null;
  /** Sent as soon as the connection is established. */
  readonly first: Buffer;
  /** The protocols that a TLS handshake offers. The default is HTTP/1.1. */
  readonly alpn?: readonly string[];
  /** Uses other source addresses only when the default one has no free port, because a firewall may admit only that one. */
  readonly keepsDefaultSource?: boolean;
}

/** No callback is called synchronously from open(), or after destroy(). */
export interface ByteStreamListener {
  /** While true, the stream is read without the pauses of a batched loop. It can only turn false, and only in `onBytes`. */
  readonly isUrgent?: boolean;
  /** `bytes` is valid only during the call. `atMs` is the best available estimate of their arrival time. */
  readonly onBytes: (bytes: Buffer, atMs: number) => void;
  /** Called once, as the last callback. The error is null if the peer closed the connection. */
  readonly onEnd: (error: (Error & { code?: string }) | null) => void;
}

export interface ByteStream {
  readonly isConnected: boolean;
  /** The address that accepted, or the only one that was tried. It is known at least for a host name, and also after the end. */
  readonly server?: string | undefined;
  /** IP:PORT of this side, once it is connected and also after the end. */
  readonly local?: string | undefined;
  /** Bytes written that the network has not accepted yet. */
  readonly bufferedBytes: number;
  readonly write: (bytes: Buffer) => void;
  /** Half-closes the stream, so that the peer can close it. */
  readonly finish: () => void;
  readonly destroy: () => void;
}

export interface ByteStreamFactory {
  readonly open: (init: ByteStreamInit, listener: ByteStreamListener) => ByteStream;
}
