// Tests the streams on direct system calls when the kernel has no descriptor left for their epoll instance.

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { monotonicNowMs } from '../../../../node/adapters/clock.ts';
import { type LinuxCalls, linuxCalls } from '../../../../node/protocols/media/udp/linux-calls.ts';
import { LinuxStreams } from '../../../../node/protocols/websocket/streams/stream-linux.ts';
import { createTimers } from '../../../../node/runtime/worker/timers.ts';
import { needFor } from '../../../support/prerequisites.ts';

const systemCalls = needFor(linuxCalls() === null ? 'needs Linux and the addon of koffi' : '');
it.skipIf(systemCalls.isMissing).each(['batched', 'prompt'] as const)(
  systemCalls.title('a %s stream ends with an error, and the next one works'),
  async (pace) => {
    const server = createServer((socket) => socket.on('error', () => {}).end('hello')).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const timers = createTimers({ nowMs: monotonicNowMs, onFired() {}, onError: (error) => expect.fail(String(error)) });
    onTestFinished(() => {
      timers.close();
      server.close();
    });
    const real = linuxCalls() as LinuxCalls;
    let isExhausted = true;
    const calls: LinuxCalls = {
      ...real,
      epollCreate: (flags) => (isExhausted ? -1 : real.epollCreate(flags)),
    };
    const streams = new LinuxStreams(calls, timers, pace);
    const connect = () =>
      new Promise((resolve) => {
        let text = '';
        streams.open(
          { host: '127.0.0.1', port: (server.address() as AddressInfo).port, link: null, first: Buffer.alloc(0) },
          { onBytes: (bytes) => (text += bytes), onEnd: (error) => resolve(error ?? text) },
        );
      });
    expect(await connect()).toMatchObject({ syscall: 'epoll_create1' });
    isExhausted = false;
    expect(await connect()).toBe('hello');
  },
);
