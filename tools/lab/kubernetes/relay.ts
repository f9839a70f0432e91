// Carries TCP connections between this process's network namespace and those of the pods, which have no route to it.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Server } from 'node:net';
import { pipeline } from 'node:stream';
import type { WebSocket } from 'ws';
import { createWebSocketStream } from 'ws';
import type { LabHost } from '../network.ts';
import { kill } from '../swarm-harness.ts';

const LISTEN = `const [, address, port] = process.argv;
const server = require('node:net').createServer().listen(Number(port), address, () => process.send('', server, () => process.exit()));`;
const CONNECT = 'exec 3<>"/dev/tcp/127.0.0.1/$0" || exit; cat <&3 2>/dev/null & exec cat >&3 2>/dev/null';
const [DATA_CHANNEL, ERROR_CHANNEL] = [0, 1];

/** Listens on `address` of the host, and forwards each connection to the same port on this machine's loopback. */
export async function relayFrom(host: LabHost, address: string, port: number): Promise<Server> {
  const [program, ...args] = host.inside;
  // A socket stays in the namespace where it was created, whichever process holds it.
  const child = spawn(program, [...args, process.execPath, '-e', LISTEN, address, String(port)], { stdio: ['ignore', 2, 2, 'ipc'] });
  const [, server] = (await once(child, 'message')) as [string, Server];
  return server.on('connection', (socket) => {
    pipeline(socket.setNoDelay(), connect({ port, host: '127.0.0.1', noDelay: true }), socket, () => {});
  });
}

/** Serves the kubelet's protocol v4.channel.k8s.io for one port. As with containerd, it connects to the pod's loopback. */
export function forwardPort(socket: WebSocket, host: LabHost, port: number): void {
  const [program, ...args] = host.inside;
  const child = spawn(program, [...args, 'bash', '-c', CONNECT, String(port)], { detached: true });
  const stream = createWebSocketStream(socket, { readableObjectMode: true });
  const send = (channel: number, data: Buffer): boolean => stream.write(Buffer.concat([Buffer.of(channel), data]));
  for (const channel of [DATA_CHANNEL, ERROR_CHANNEL]) send(channel, Buffer.of(port & 0xff, port >> 8));
  stream.on('data', (message: Buffer) => child.stdin.write(message.subarray(1)) || stream.pause());
  child.stdin.on('drain', () => stream.resume()).on('error', () => stream.resume());
  child.stdout.on('data', (data: Buffer) => send(DATA_CHANNEL, data) || child.stdout.pause());
  stream.on('drain', () => child.stdout.resume()).on('error', () => {});
  const refusal = `error forwarding port ${port} to pod: dial tcp4 127.0.0.1:${port}: connect: connection refused`;
  child.stderr.once('data', () => send(ERROR_CHANNEL, Buffer.from(refusal)));
  void Promise.all([once(child.stdout, 'close'), once(child.stderr, 'close')]).then(() => stream.end());
  socket.on('close', () => {
    if (child.exitCode === null && child.pid !== undefined) kill(-child.pid);
  });
}
