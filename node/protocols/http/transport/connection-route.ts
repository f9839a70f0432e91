// Describes one connection from its first attempt on, for the diagnosis of failures and for examples. It does not refer
// to its socket, because the history of a session outlives the connection.

import type { Socket } from 'node:net';
import { uriHost } from '../../../base/host-port.ts';
import type { SessionAddress } from '../../../base/trace/session-history.ts';
import type { AttemptLabel, AttemptRoute } from '../../../stats/attempt-rows.ts';
import type { DialObserver } from '../../dns/connect-by-name.ts';
import { localAddressOf } from '../../tcp/socket-address.ts';
import type { ConnectionSettings } from './connection-settings.ts';

const ADDRESS_ORIGIN = /\/\/(\[|[\d.]+(:|$))/;
const NO_LABELS: readonly AttemptLabel[] = [];

export class ConnectionRoute implements AttemptRoute, DialObserver {
  labels = NO_LABELS;
  /** IP:PORT of this side. */
  local: string | undefined;
  tlsStartMs: number | undefined;
  /** Null if there is no choice of servers, as with an IP address or behind a proxy. */
  readonly #scope: string | null;

  constructor(origin: string, { proxy }: ConnectionSettings) {
    this.#scope = proxy !== null || ADDRESS_ORIGIN.test(origin) ? null : origin;
  }

  onServer(address: string | undefined): void {
    if (this.#scope !== null)
      this.labels = address === undefined ? NO_LABELS : [{ dimension: 'server', value: address, scope: this.#scope }];
  }

  onTlsStart(socket: Socket, atMs: number): void {
    this.tlsStartMs = atMs;
    this.local = localAddressOf(socket);
  }

  /** Reading an address costs a system call, so a plain connection for a single request goes without its local one. */
  onConnected(socket: Socket, isPersistent: boolean): void {
    if (this.#scope !== null && this.labels.length === 0) this.onServer(socket.remoteAddress);
    if (isPersistent) this.local ??= localAddressOf(socket);
  }
}

/** `server` is the address that the host of the HTTP or WebSocket URL led to. */
export function sessionAddressOf(url: string, server: AttemptLabel | undefined, local?: string): SessionAddress {
  const { protocol, hostname, port } = new URL(url);
  const transport = protocol.slice(0, -1);
  const host = server === undefined ? hostname : uriHost(server.value);
  const defaultPort = transport === 'https' || transport === 'wss' ? 443 : 80;
  return { role: 'request', transport, ...(local && { local }), remote: `${host}:${port || defaultPort}` };
}
