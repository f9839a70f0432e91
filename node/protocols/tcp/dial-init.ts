// What a client tells `dial` about a connection.

import type { UserNetwork } from '../../api/endpoint.ts';
import type { Clock } from '../../base/clock.ts';
import type { NegotiatedTls } from '../../stats/metrics/tls-metrics.ts';
import type { TlsContext } from '../tls/secure-context.ts';
import type { SocketAddress } from './stream.ts';

/** The names are OpenSSL's. `keyExchange` and `alpn` are empty if there was none. */
export interface TlsHandshake extends NegotiatedTls {
  readonly isResumed: boolean;
  /** Set if node:tls made the handshake. */
  readonly isFallback?: true;
}

export interface TlsSettings {
  readonly secureContext: TlsContext;
  readonly isVerified: boolean;
  /** Overrides the host for SNI and certificate verification. */
  readonly serverName?: string | undefined;
  /** Called once for each successful handshake. */
  readonly onHandshake?: ((handshake: TlsHandshake) => void) | undefined;
}

/** One user's latest TLS session with one server. A handshake offers it and replaces it. */
export interface TlsResumption {
  session?: Buffer;
}

export interface TlsInit {
  readonly settings: TlsSettings;
  /** ALPN protocols to offer, in order of preference. */
  readonly protocols: readonly string[];
  readonly resumption?: TlsResumption | undefined;
  /** Marks a connection that is held for a long time, whose memory matters in a large audience. */
  readonly isHeld?: boolean;
}

export interface ProxyInit extends SocketAddress {
  /** Value of the Proxy-Authorization header. */
  readonly authorization: string | undefined;
  /** For the connection to the proxy itself. */
  readonly tls: TlsSettings | undefined;
}

export interface DialObserver {
  /** Receives the address that a failure would now be due to. After a failover, there is none until one accepts, because all may be down. */
  onServer(address: string | undefined): void;
  onTlsStart?(): void;
}

export interface DialInit extends SocketAddress {
  readonly clock: Pick<Clock, 'nowMs' | 'at' | 'cancel' | 'stalls'>;
  readonly tls?: TlsInit | undefined;
  /** The connection goes through this proxy's CONNECT tunnel. */
  readonly proxy?: ProxyInit | undefined;
  readonly user?: UserNetwork | undefined;
  /** Behind a proxy, it learns no server. */
  readonly observer?: DialObserver | undefined;
  /** A fixed local address and a preferred port. The kernel chooses the port if that is 0, in use or in TIME_WAIT. */
  readonly from?: SocketAddress | undefined;
  /**
   * Uses further source addresses before the default one runs out of ports, which makes a large audience connect faster.
   * Other connections keep the default address while they can, because a firewall may admit only that one.
   */
  readonly spreadsEarly?: boolean;
  /** For a peer that sends without being asked: the stream is read in short turns, so that it cannot hold up the timers. */
  readonly yieldsToTimers?: boolean;
  readonly readBytesMax?: number | undefined;
}

/** One connection attempt of a back end. `host` is an IP literal. */
export type TcpInit = Pick<DialInit, 'host' | 'port' | 'clock' | 'from' | 'yieldsToTimers' | 'readBytesMax'>;
