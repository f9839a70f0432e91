// A program that runs on a host of the test network. It echoes on the ports given as arguments, and probes the network
// on request of its parent process.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer, isIPv6 } from 'node:net';

const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const socketFor = (address: string) => createSocket(isIPv6(address) ? 'udp6' : 'udp4');
const arrivals: { sentMs: number; atMs: number }[] = [];

const actions = {
  /** Returns 'open', 'silent', or the error code. */
  reach(protocol: 'tcp' | 'udp', address: string, port: number, timeoutMs: number): Promise<string> {
    const { promise, resolve } = Promise.withResolvers<string>();
    const onError = (error: NodeJS.ErrnoException | null) => error && resolve(String(error.code));
    setTimeout(resolve, timeoutMs, 'silent');
    if (protocol === 'tcp') {
      const socket = connect(port, address, () => resolve('open')).on('error', onError);
      return promise.finally(() => socket.destroy());
    }
    const socket = socketFor(address).on('error', onError);
    socket.on('message', () => resolve('open')).connect(port, address, () => socket.send('?', onError));
    return promise.finally(() => socket.close());
  },
  /** Sends timestamped datagrams of 1,000 bytes. */
  async send(address: string, port: number, count: number, gapMs: number): Promise<void> {
    const socket = socketFor(address);
    const bytes = Buffer.alloc(1000);
    for (let index = 0; index < count; index++) {
      bytes.writeDoubleBE(nowMs());
      await new Promise((resolve) => socket.send(bytes, port, address, resolve));
      if (gapMs > 0) await sleep(gapMs);
    }
    socket.close();
  },
  /** Returns the timestamped datagrams received since the last call. */
  arrivals: async () => arrivals.splice(0),
};
export type AgentActions = typeof actions;

for (const port of process.argv.slice(2).map(Number)) {
  await once(createServer((socket) => socket.on('error', () => {}).resume()).listen(port), 'listening');
  const socket = createSocket('udp6').on('message', (bytes, from) => {
    if (bytes.length === 1) socket.send(bytes, from.port, from.address, () => {});
    else arrivals.push({ sentMs: bytes.readDoubleBE(), atMs: nowMs() });
  });
  await once(socket.bind(port), 'listening');
}
process.on('message', async ([action, ...args]: [keyof AgentActions, ...unknown[]]) => {
  process.send?.([await Reflect.apply(actions[action], null, args)]);
});
process.on('disconnect', () => process.kill(process.pid));
process.send?.([]);
