// The H.323 side of the misbehaving server in its well-behaved mode: our own stack, on a connection that the server has
// accepted. It answers the call immediately, and requests media on the port where the server echoes datagrams.

import type { Socket } from 'node:net';
import { monotonicNowMs, wallNowMs } from '../../node/adapters/clock.ts';
import { createRng } from '../../node/base/rng.ts';
import type { Tcp, TcpStream } from '../../node/protocols/h323/types.ts';
import type { UdpNetwork } from '../../node/protocols/media/udp/udp.ts';
import { createTimers } from '../../node/runtime/worker/timers.ts';

const host = '127.0.0.1';

/** Detects TPKT version 3. */
export const isH323 = (first: Buffer): boolean => first[0] === 3 && first[1] === 0;

export async function answerH323(socket: Socket, first: Buffer, port: number, videoPort?: number): Promise<void> {
  socket.pause().unshift(first);
  const { createH323Stack } = await import('../../node/protocols/h323/stack.ts');
  let accept: Parameters<Tcp['listen']>[1] | undefined;
  const tcp: Tcp = {
    connect() {
      throw new Error('H.245 is tunnelled');
    },
    async listen(_port, onPipe) {
      accept = onPipe;
      return { port, close: () => {} };
    },
  };
  // Only a gatekeeper would need the UDP network.
  const network = {} as UdpNetwork;
  const clock = createTimers({ nowMs: monotonicNowMs, onFired: () => {}, onError: () => socket.destroy() });
  const stack = createH323Stack({
    clock,
    wallMs: wallNowMs,
    random: createRng(port).float,
    network,
    tcp,
    host,
    product: 'nasty',
    onCount: () => {},
  });
  const audio = { codecs: ['PCMU'], bitsPerSecond: 64_000, rtp: { host, port }, rtcp: { host, port } };
  const videoAddress = { host, port: videoPort ?? 0 };
  const video = videoPort === undefined ? null : { codecs: ['H264'], bitsPerSecond: 150_000, rtp: videoAddress, rtcp: videoAddress };
  await stack.createTerminal({
    role: 'mcu',
    aliases: [],
    displayName: 'nasty',
    procedures: { isFastConnect: true, isTunnelling: true, isEarlyH245: false },
    onCall(call) {
      call.listen(() => {});
      call.accept({ audio, video, content: null, hasTelephoneEvents: false });
      call.answer();
    },
  });
  const close = () => stack.close().then(() => clock.close());
  if (socket.destroyed) return close();
  const pipe: TcpStream = {
    local: { host, port },
    bufferedBytes: 0,
    write: (bytes) => void socket.write(bytes),
    destroy: () => void socket.destroy(),
  };
  const reader = accept?.(pipe, { host, port: socket.remotePort ?? 0 });
  socket.on('close', close);
  socket.on('data', (bytes: Buffer) => reader?.onBytes(bytes, clock.nowMs())).resume();
}
