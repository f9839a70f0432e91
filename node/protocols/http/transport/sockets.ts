// The connections of a group's HTTP clients, with their connect times and byte counts. The counts include headers, but not TLS.

import type { UserNetwork } from '../../../api/endpoint.ts';
import type { Clock } from '../../../base/clock.ts';
import { addressText } from '../../../base/host-port.ts';
import { networkError } from '../../../base/network-cause.ts';
import { TargetTimeout } from '../../../base/target-timeout.ts';
import type { Recorder } from '../../../stats/stats-types.ts';
import { dial } from '../../tcp/dial.ts';
import type { DialObserver, TlsResumption } from '../../tcp/dial-init.ts';
import type { ByteStream, StreamData, StreamListener } from '../../tcp/stream.ts';
import type { RequestTiming } from '../request-timing.ts';
import { addressOf, ConnectionRoute, lookupWaitMs, pendingLookupError } from './connection-route.ts';
import type { ConnectionSettings } from './connection-settings.ts';
import { IdleTimeouts } from './idle-timeouts.ts';
import { type ReadThrottle, THROTTLED_READ_BYTES } from './read-throttle.ts';

/** The metric series of connections. */
export interface SocketMetrics {
  readonly bytesSent: ReturnType<Recorder['counter']>;
  readonly bytesReceived: ReturnType<Recorder['counter']>;
  readonly connecting: ReturnType<Recorder['trend']>;
  readonly queued?: ReturnType<Recorder['counter']>;
  readonly resent: ReturnType<Recorder['counter']>;
}

export interface HttpSocketsInit {
  readonly metrics: SocketMetrics | null;
  readonly clock: Clock;
  readonly connectTimeoutMs: number;
  readonly link: ConnectionSettings;
}

/** What the connections of a group share. */
export class HttpSockets {
  readonly init: HttpSocketsInit;
  readonly idleTimeouts = new IdleTimeouts();
  /** Since the last `countBytes`. Recording them periodically is cheaper than recording each request. */
  sentBytes = 0;
  receivedBytes = 0;

  constructor(init: HttpSocketsInit) {
    this.init = init;
  }

  /** Counts a request that was retried because its connection had already been closed. */
  countResent(): void {
    this.init.metrics?.resent.add(1);
  }

  /** Counts a request that has to wait, because its pool has no free connection. */
  countQueued(): void {
    this.init.metrics?.queued?.add(1);
  }

  countBytes(): void {
    if (this.sentBytes === 0 && this.receivedBytes === 0) return;
    this.init.metrics?.bytesSent.add(this.sentBytes);
    this.init.metrics?.bytesReceived.add(this.receivedBytes);
    this.sentBytes = 0;
    this.receivedBytes = 0;
  }
}

/** The way of one user, or of a shared pool, to one origin. */
export interface HttpPath {
  readonly origin: string;
  readonly sockets: HttpSockets;
  /** The group's settings, or those with the user's own certificate. */
  readonly link: ConnectionSettings;
  readonly user?: UserNetwork | undefined;
  /** Set for the pool of one server of a name. */
  readonly server?: string | undefined;
  readonly throttle: ReadThrottle | null;
  /** If false, each request uses a new connection. */
  readonly keepAlive: boolean;
}

/** Plain HTTP/1.1 is forwarded by a plain proxy. Everything else goes through a tunnel. */
export const isForwarded = ({ link: { proxy, http2 }, origin }: HttpPath): boolean =>
  proxy !== null && proxy.tls === undefined && origin.startsWith('http:') && http2 !== 'prior-knowledge';

export class HttpSocket implements StreamListener, DialObserver {
  readonly stream: ByteStream;
  readonly route: ConnectionRoute;
  readonly resumption: TlsResumption;
  /** The HTTP/2 client replaces it after ALPN. */
  owner: StreamListener;
  /** The time that the connection took, with the generator's work but without its name lookup. */
  connectMs = 0;
  readonly #path: HttpPath;
  readonly #startedMs: number;
  #timeout: TargetTimeout | undefined;

  constructor(path: HttpPath, protocols: readonly string[], resumption: TlsResumption, owner: StreamListener) {
    const { origin, link, server, throttle } = path;
    const { clock, connectTimeoutMs } = path.sockets.init;
    const { host, port } = isForwarded(path) && link.proxy !== null ? link.proxy : addressOf(origin);
    const proxy = isForwarded(path) ? undefined : (link.proxy ?? undefined);
    const tls = origin.startsWith('https:')
      ? { settings: link, protocols, resumption: link.resumesSessions ? resumption : undefined }
      : undefined;
    const user = server === undefined ? path.user : { serverAddresses: { [host]: server } };
    this.route = new ConnectionRoute(origin, link);
    this.resumption = resumption;
    this.owner = owner;
    this.#path = path;
    this.#startedMs = clock.nowMs();
    const readBytesMax = throttle === null ? undefined : THROTTLED_READ_BYTES;
    this.stream = dial({ host, port, clock, tls, proxy, user, observer: this, readBytesMax }, this);
    // The kernel limits the time of a mere TCP handshake.
    if (tls || proxy || protocols.includes('h2'))
      this.#timeout = new TargetTimeout(clock, this.#startedMs + connectTimeoutMs, () => this.#onTimeout());
  }

  /** A pool keeps no connection that has failed over, so that it notices when its own server is back. */
  get isPersistent(): boolean {
    const { keepAlive, server } = this.#path;
    return keepAlive && (server === undefined || server === this.route.server);
  }

  write(data: StreamData): void {
    this.#path.sockets.sentBytes += data.length;
    this.stream.write(data);
  }

  destroy(): void {
    this.#timeout?.cancel();
    this.stream.destroy();
  }

  /** Call this in `onOpen` for each request that has waited for the connection. `isOwn`: it was opened for this request, at once. */
  endWaitOf(request: RequestTiming, isOwn = true): void {
    const { waitedMs, isExact } = this.stream.timing;
    const earlierMs = isOwn ? 0 : Math.max(0, this.#startedMs - request.waitingSinceMs);
    request.lookupMs = Math.max(request.lookupMs, this.#lookupWaitMs(request.dispatchedMs));
    request.endWait(earlierMs + waitedMs, isExact && isOwn);
  }

  /** Returns how much of the time since `sinceMs` the connection has waited for its name lookup. */
  #lookupWaitMs(sinceMs: number): number {
    return lookupWaitMs(this.#path.sockets.init, this.#path.origin, sinceMs);
  }

  onServer(address: string | undefined): void {
    this.route.onServer(address);
  }

  onTlsStart(): void {
    this.route.tlsStartMs = this.#path.sockets.init.clock.nowMs();
    this.#noteLocalAddress();
  }

  onOpen(protocol: string): void {
    const { clock, metrics } = this.#path.sockets.init;
    this.#timeout?.cancel();
    this.#timeout = undefined;
    this.connectMs = clock.nowMs() - this.#startedMs - this.#lookupWaitMs(this.#startedMs);
    metrics?.connecting.record(this.stream.timing.waitedMs);
    // Reading an address costs a system call, so a plain connection for a single request goes without its local one.
    if (this.#path.keepAlive && this.route.local === undefined) this.#noteLocalAddress();
    this.owner.onOpen?.(protocol);
  }

  onBytes(bytes: Buffer, atMs: number): void {
    const { sockets, throttle } = this.#path;
    sockets.receivedBytes += bytes.length;
    throttle?.consume(this.stream, bytes.length);
    this.owner.onBytes(bytes, atMs);
  }

  onEnd(error: Error | null): void {
    this.owner.onEnd(error);
  }

  discardableBytes(): number | undefined {
    return this.owner.discardableBytes?.();
  }

  #noteLocalAddress(): void {
    const { local } = this.stream;
    this.route.local = local && addressText(local);
  }

  #onTimeout(): void {
    const { sockets, origin } = this.#path;
    const timeoutError = networkError('ETIMEDOUT', `no connection within ${sockets.init.connectTimeoutMs} ms`);
    this.owner.onEnd(pendingLookupError(sockets.init, origin) ?? timeoutError);
  }
}
