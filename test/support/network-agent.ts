// A program on a host of the lab: it echoes on the ports that it is started with, and tries the network when its parent asks.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer, isIPv6 } from 'node:net';

const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const socketFor = (address: string) => createSocket(isIPv6(address) ? 'udp6' : 'udp4');
const arrivals: { sentMs: number; atMs: number }[] = [];

const deeds = {
  /** 'open', 'silent', or the code of the error. */
  reach(protocol: 'tcp' | 'udp', address: string, port: number, patienceMs: number): Promise<string> {
    const { promise, resolve } = Promise.withResolvers<string>();
    const onError = (error: NodeJS.ErrnoException | null) => error && resolve(String(error.code));
    setTimeout(resolve, patienceMs, 'silent');
    if (protocol === 'tcp') {
      const socket = connect(port, address, () => resolve('open')).on('error', onError);
      return promise.finally(() => socket.destroy());
    }
    const socket = socketFor(address).on('error', onError);
    socket.on('message', () => resolve('open')).connect(port, address, () => socket.send('?', onError));
    return promise.finally(() => socket.close());
  },
  /** Datagrams of 1,000 bytes, each with its time. */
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
  /** Of such datagrams, since the last question. */
  arrivals: async () => arrivals.splice(0),
};
export type Deeds = typeof deeds;

for (const port of process.argv.slice(2).map(Number)) {
  await once(createServer((socket) => socket.on('error', () => {}).resume()).listen(port), 'listening');
  const socket = createSocket('udp6').on('message', (bytes, from) => {
    if (bytes.length === 1) socket.send(bytes, from.port, from.address, () => {});
    else arrivals.push({ sentMs: bytes.readDoubleBE(), atMs: nowMs() });
  });
  await once(socket.bind(port), 'listening');
}
process.on('message', async ([deed, ...args]: [keyof Deeds, ...unknown[]]) => {
  process.send?.([await Reflect.apply(deeds[deed], null, args)]);
});
process.on('disconnect', () => process.kill(process.pid));
process.send?.([]);
