// TLS with node:tls, for when the fast path is unavailable. As on the fast path, a server without RFC 5746 is accepted, but
// cannot renegotiate. node:tls reveals such a server only by refusing it, so the first connection to it is made twice.

import { isIP } from 'node:net';
import { connect, type EphemeralKeyInfo, type TLSSocket } from 'node:tls';
import type { PortableContext } from '../tls/secure-context.ts';
import type { DialInit, TlsHandshake, TlsInit } from './dial-init.ts';
import { NodeStream } from './node-stream.ts';
import { Layer, type SocketAddress, type StreamListener, type StreamOpener } from './stream.ts';
import { StreamDuplex } from './stream-duplex.ts';

/** Bounds the table, because servers can name further hosts and ports. */
const LEGACY_SERVERS_MAX = 4_096;

/** The hosts and ports that have answered without RFC 5746. */
const legacyServers = new Set<string>();

function handshakeOf(socket: TLSSocket): TlsHandshake {
  const version = socket.getProtocol() ?? '';
  const { type, name = '', size } = socket.getEphemeralKeyInfo() as Partial<EphemeralKeyInfo>;
  return {
    version,
    cipher: socket.getCipher().name,
    // Node gives only the size of a finite field group.
    keyExchange: type === 'DH' && version === 'TLSv1.3' ? `ffdhe${size}` : name,
    alpn: socket.alpnProtocol || '',
    isResumed: socket.isSessionReused(),
    isFallback: true,
  };
}

export class NodeTlsLayer extends Layer {
  readonly #server: string;
  #below: StreamDuplex;
  /** Null once the server is accepted or known to be a legacy one. */
  #reconnect: (() => StreamDuplex) | null;

  constructor(open: StreamOpener, init: DialInit, tls: TlsInit, context: PortableContext, listener: StreamListener) {
    super(listener);
    this.#server = `${init.host} ${init.port}`;
    this.#reconnect = () => {
      const below = new StreamDuplex(open);
      below.on('error', (error) => this.isDestroyed || this.inner !== null || below !== this.#below || this.onEnd(error));
      return below.once('connect', () => this.#startHandshake(init, tls, context));
    };
    this.#below = this.#reconnect();
  }

  override get local(): SocketAddress | undefined {
    return this.#below.stream.local;
  }

  override destroy(): void {
    super.destroy();
    this.#below.destroy();
  }

  #startHandshake({ host, clock, observer, readBytesMax }: DialInit, tls: TlsInit, context: PortableContext): void {
    const { settings, protocols, resumption } = tls;
    const isLegacyServer = legacyServers.has(this.#server);
    if (isLegacyServer) this.#reconnect = null;
    observer?.onTlsStart?.();
    // node:tls is faster on one of Node's sockets, but then ignores the size of a read.
    const nodeSocket = readBytesMax === undefined ? this.#below.stream.nodeSocket : undefined;
    const secureContext = context(isLegacyServer);
    const startMs = clock.nowMs();
    const socket = connect({
      socket: nodeSocket ?? this.#below,
      host,
      servername: settings.serverName ?? (isIP(host) === 0 ? host : ''),
      secureContext,
      rejectUnauthorized: settings.isVerified,
      ALPNProtocols: [...protocols],
      session: resumption?.session,
    });
    if (resumption !== undefined) socket.on('session', (session) => Object.assign(resumption, { session }));
    this.inner = new NodeStream(socket, clock, this);
    const { timing } = this.inner;
    timing.waitedMs = this.#below.stream.timing.waitedMs;
    timing.writtenMs = startMs;
    socket.once('secureConnect', () => {
      timing.noteArrival(clock.nowMs(), false);
      const handshake = handshakeOf(socket);
      this.#reconnect = null;
      settings.onHandshake?.(handshake);
      this.open(handshake.alpn);
    });
  }

  /** node:tls reports a close during the handshake as an error, which follows the end. */
  override onEnd(error: NodeJS.ErrnoException | null): void {
    if (error?.code === 'ERR_SSL_UNSAFE_LEGACY_RENEGOTIATION_DISABLED' && this.#reconnect !== null) {
      if (legacyServers.size >= LEGACY_SERVERS_MAX) legacyServers.clear();
      legacyServers.add(this.#server);
      this.inner?.destroy();
      this.inner = null;
      this.#below.destroy();
      this.#below = this.#reconnect();
    } else if (error !== null || this.isConnected) this.listener.onEnd(error);
  }
}
