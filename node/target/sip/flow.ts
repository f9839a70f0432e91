// A flow to a SIP peer, over which messages arrive and are sent. A TCP or WebSocket flow is a connection and can close;
// a UDP flow is only an address. listener.ts opens and closes flows.

export interface BridgeFlow {
  readonly transport: 'UDP' | 'TCP' | 'WS';
  /** The peer's address. */
  readonly host: string;
  readonly port: number;
  /** The local address for Via and Contact. */
  readonly localHost: string;
  readonly localPort: number;
  /** Copies the bytes if it must retain them. A closed connection drops them. */
  send(bytes: Uint8Array): void;
}

export interface BridgeFlows {
  /** Returns the UDP flow to an IP literal, or null if `host` is not one. */
  udpTo(host: string, port: number): BridgeFlow | null;
}
