// P7 for a browser: a SOCKS5 proxy (RFC 1928) on loopback, through which all its TCP goes, so that redirects, WebSockets
// and service workers reach the run's targets only. It passes bytes and reads none: TLS and HTTP/2 stay the browser's. Its
// one client is Chromium, which sends each message whole and every host as a name.

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

const NO_LOGIN = Buffer.of(5, 0);
const CONNECT_BY_NAME = Buffer.of(5, 1, 0, 3);
const CONNECTED = Buffer.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0);
/** Chromium has fewer: 32 through a proxy, and 255 WebSockets. */
const CONNECTIONS_MAX = 512;

export interface GateInit {
  readonly admits: (hostPort: string) => boolean;
  /** No connection came about. The browser learns that, but not why. */
  readonly onFailed?: (hostPort: string, error: Error) => void;
}

export interface Gate {
  readonly url: string;
  readonly close: () => void;
}

function pass(browser: Socket, request: Buffer, { admits, onFailed }: GateInit): void {
  const portAt = 5 + (request[4] ?? 0);
  if (request.length !== portAt + 2 || !CONNECT_BY_NAME.equals(request.subarray(0, 4))) return void browser.destroy();
  const host = request.toString('latin1', 5, portAt);
  const port = request.readUInt16BE(portAt);
  const hostPort = host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
  if (!/^[\w.:-]+$/.test(host) || !admits(hostPort)) return void browser.destroy();
  const target = connect({ host, port, noDelay: true });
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

export async function openGate(init: GateInit): Promise<Gate> {
  const sockets = new Set<Socket>();
  const server = createServer({ noDelay: true }, (browser) => {
    sockets.add(browser);
    browser.once('close', () => sockets.delete(browser));
    browser.on('error', () => browser.destroy());
    browser.once('data', () => {
      browser.write(NO_LOGIN);
      browser.once('data', (request: Buffer) => pass(browser, request, init));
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
