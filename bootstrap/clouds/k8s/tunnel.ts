// Makes a port of a pod reachable from outside its cluster, as `kubectl port-forward` does: each connection to a loopback
// port becomes a stream through the API server.

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import type { Tunnel } from '../../cloud.ts';
import type { NamespaceApi } from './api.ts';

/** The listener lasts as long as the process, and does not keep it alive. */
export async function openTunnel({ client, namespace }: NamespaceApi, pod: string, port: number): Promise<Tunnel> {
  let lastError: string | null = null;
  const server = createServer({ noDelay: true }, async (socket) => {
    socket.on('error', () => socket.destroy());
    const forwarded = await client.portForward(namespace, pod, port);
    lastError = forwarded.ok ? null : forwarded.status.message;
    if (!forwarded.ok) return void socket.destroy();
    const stream = forwarded.value;
    const onError = (error: Error): void => {
      lastError = error.message;
      socket.destroySoon();
    };
    if (stream.errored !== null) return onError(stream.errored);
    if (socket.destroyed) return void stream.destroy();
    stream.on('error', onError).on('end', () => socket.destroySoon());
    socket.on('close', () => stream.destroy());
    socket.pipe(stream).pipe(socket);
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return { port: (server.address() as AddressInfo).port, lastError: () => lastError };
}
