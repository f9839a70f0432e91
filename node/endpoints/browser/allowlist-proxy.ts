// A SOCKS5 proxy (RFC 1928) on loopback that enforces the target allowlist (P7) for a browser. All of the browser's TCP
// traffic passes through it, so redirects, WebSockets and service workers can reach only the targets of the run. It
// relays bytes without inspecting them, so TLS and HTTP/2 are end to end. Its only client is Chromium, which sends each
// SOCKS message in one piece and every host as a domain name.

import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import type { UserNetwork } from '../../api/endpoint.ts';
import { addressText } from '../../base/host-port.ts';
import type { Resolver } from '../../protocols/dns/resolver.ts';
import { dial } from '../../protocols/tcp/dial.ts';
import { StreamDuplex } from '../../protocols/tcp/stream-duplex.ts';

const NO_AUTHENTICATION = Buffer.of(5, 0);
const CONNECT_BY_NAME = Buffer.of(5, 1, 0, 3);
const CONNECTED = Buffer.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0);
/** Above Chromium's own limits of 32 connections per proxy and 255 WebSockets. */
const CONNECTIONS_MAX = 512;

export interface AllowlistProxyInit {
  readonly isAllowed: (hostPort: string) => boolean;
  /** Called when a connection attempt fails. The browser sees the failure but not its cause. */
  readonly onFailed?: (hostPort: string, error: Error) => void;
}

export interface AllowlistProxy {
  readonly url: string;
  readonly close: () => void;
}

function relay(
  browser: Socket,
  request: Buffer,
  { isAllowed, onFailed }: AllowlistProxyInit,
  resolver: Resolver | null,
  user: UserNetwork,
): void {
  const portOffset = 5 + (request[4] ?? 0);
  if (request.length !== portOffset + 2 || !CONNECT_BY_NAME.equals(request.subarray(0, 4))) return void browser.destroy();
  const host = request.toString('latin1', 5, portOffset);
  const port = request.readUInt16BE(portOffset);
  const hostPort = addressText({ host, port });
  if (resolver === null || !/^[\w.:-]+$/.test(host) || !isAllowed(hostPort)) return void browser.destroy();
  const target = new StreamDuplex((listener) => dial({ host, port, clock: resolver.clock, user }, listener));
  let isConnected = false;
  target.once('connect', () => {
    isConnected = true;
    browser.write(CONNECTED);
    browser.pipe(target).pipe(browser);
  });
  target.on('error', (error) => {
    if (!isConnected) onFailed?.(hostPort, error);
    browser.destroy();
  });
  browser.once('close', () => target.destroy());
}

/** A proxy that allows nothing needs no resolver. */
export async function startAllowlistProxy(init: AllowlistProxyInit, resolver: Resolver | null): Promise<AllowlistProxy> {
  const sockets = new Set<Socket>();
  const user = { serverAddresses: {} };
  const server = createServer({ noDelay: true }, (browser) => {
    sockets.add(browser);
    browser.once('close', () => sockets.delete(browser));
    browser.on('error', () => browser.destroy());
    browser.once('data', () => {
      browser.write(NO_AUTHENTICATION);
      browser.once('data', (request: Buffer) => relay(browser, request, init, resolver, user));
    });
  });
  server.maxConnections = CONNECTIONS_MAX;
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `socks5://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
