// The port of a stack that speaks TCP or TLS: a listener, where there can be one, and the pool of connections. An agent
// with a port of its own has its own connections and the stack's listener: what peers open goes there. TLS without a
// certificate cannot listen. Its connections leave from one port, which is told as ours: who wants to call looks for a
// connection from there (RFC 5923), and finds the one that we keep open.

import { createServer } from 'node:net';
import type { Path, Port } from './path.ts';
import type { StreamPool } from './stream-pool.ts';
import type { SipTransportName } from './types.ts';

/** A port that connections can leave from: free now, and not given to others for a while. */
function freePort(host: string): Promise<number> {
  return new Promise((resolve, reject) => {
    const server = createServer().once('error', reject);
    server.listen(0, host, () => {
      const address = server.address();
      server.close(() => resolve(typeof address === 'object' && address !== null ? address.port : 0));
    });
  });
}

export class StreamPort implements Port {
  readonly local: { readonly host: string; readonly port: number };
  readonly #streams: StreamPool;

  constructor(advertisedHost: string, port: number, streams: StreamPool) {
    this.local = { host: advertisedHost, port };
    this.#streams = streams;
  }

  /** `port` null: does not listen. Rejects with the socket's error. */
  static async open(advertisedHost: string, transport: 'tcp' | 'tls', port: number | null, streams: StreamPool): Promise<StreamPort> {
    let opened: StreamPort | null = null;
    const listening = port === null ? await freePort(streams.host) : await streams.listen(transport, port, () => opened as StreamPort);
    opened = new StreamPort(advertisedHost, listening, streams);
    return opened;
  }

  pathTo(transport: SipTransportName, host: string, port: number): Path {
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
