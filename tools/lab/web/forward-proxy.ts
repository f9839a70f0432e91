// The web lab's forward proxy. It tunnels CONNECT requests, and relays requests in absolute form unchanged, which nginx
// accepts. It never responds in the server's place, so the access log still shows the outcome of every request.

import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { PORTS, PROXY_ADDRESS } from './layout.ts';

function relay(client: Socket, firstBytes: Buffer): void {
  const [method, target = ''] = firstBytes.toString('latin1').split(' ');
  const isTunnel = method === 'CONNECT';
  const { hostname, port } = new URL(isTunnel ? `http://${target}` : target);
  const server = connect({ host: hostname, port: Number(port), localAddress: PROXY_ADDRESS, noDelay: true });
  if (isTunnel) server.once('connect', () => client.write('HTTP/1.1 200 Connection established\r\n\r\n'));
  else server.write(firstBytes);
  server.on('error', () => client.destroy());
  client.on('close', () => server.destroySoon());
  client.pipe(server).pipe(client);
}

export async function startForwardProxy(): Promise<void> {
  const proxy = createServer({ noDelay: true }, (client) => {
    // 'close' follows an error, and ends the other half.
    client.on('error', () => {});
    client.once('data', (firstBytes: Buffer) => relay(client, firstBytes));
  });
  await once(proxy.listen(PORTS.proxy, '127.0.0.1'), 'listening');
}
