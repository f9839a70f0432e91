// The port of a TCP or TLS stack: a listener, if possible, and the connection pool. An agent with a dedicated port has
// separate connections but shares the stack's listener. TLS without a certificate cannot listen; its connections then
// originate from the advertised port if it is free, so that a caller reuses the open connection (RFC 3261, 18).

import { findFreePort } from '../../../base/programs/free-port.ts';
import type { SipPath, SipPort } from '../path.ts';
import type { SipTransportName } from '../types.ts';
import type { SipConnectionPool } from './connection-pool.ts';

export class StreamPort implements SipPort {
  readonly local: { readonly host: string; readonly port: number };
  readonly #streams: SipConnectionPool;

  constructor(advertisedHost: string, port: number, streams: SipConnectionPool) {
    this.local = { host: advertisedHost, port };
    this.#streams = streams;
  }

  /** Does not listen if `port` is null. Rejects with the socket error. */
  static async open(
    advertisedHost: string,
    transport: 'tcp' | 'tls',
    port: number | null,
    streams: SipConnectionPool,
  ): Promise<StreamPort> {
    let streamPort: StreamPort | null = null;
    const localPort =
      port === null ? await findFreePort('tcp', streams.host) : await streams.listen(transport, port, () => streamPort as StreamPort);
    streamPort = new StreamPort(advertisedHost, localPort, streams);
    return streamPort;
  }

  pathTo(transport: SipTransportName, host: string, port: number): SipPath {
    return this.#streams.pathTo(transport, host, port, this);
  }

  connectionCount(): number {
    return this.#streams.connectionCount();
  }

  cut(): void {
    this.#streams.cut();
  }

  close(): Promise<void> {
    return this.#streams.close();
  }
}
