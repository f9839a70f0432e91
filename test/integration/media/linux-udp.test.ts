// Tests the Linux network's trains and failures by observing and rejecting its system calls.

import { describe, expect, it, onTestFinished } from 'vitest';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { setGsoEnabled } from '../../../node/protocols/media/udp/gso.ts';
import { LinuxNetwork } from '../../../node/protocols/media/udp/linux.ts';
import { type LinuxCalls, linuxCalls } from '../../../node/protocols/native/linux-calls.ts';
import { needFor } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';

/** `errors` fail the first calls of sendmmsg. */
async function setUp(...errors: string[]) {
  const calls = linuxCalls() as LinuxCalls;
  const messageCounts: number[] = [];
  const sendmmsg: LinuxCalls['sendmmsg'] = (fd, messages, count, flags) => {
    messageCounts.push(count);
    return errors.length > 0 ? -1 : calls.sendmmsg(fd, messages, count, flags);
  };
  const network = new LinuxNetwork({ ...calls, sendmmsg, errnoName: () => errors.shift() ?? calls.errnoName() }, monotonicNowMs);
  onTestFinished(() => network.close());
  const received: number[] = [];
  const unsent: number[] = [];
  network.setSink({ packet: (_tag, offset) => received.push(network.received[offset + 11] as number), unsent: (tag) => unsent.push(tag) });
  const socket = await network.openPackets({ host: '127.0.0.1', port: 0, tag: 0, usesGso: true });
  const store = network.storePayloads([new Uint8Array(160), new Uint8Array(1_400)]);
  /** Sends one packet for each stream, alternately stored and copied, and returns the streams. */
  const send = (count: number, payload = 0): number[] => {
    const streams = Array.from({ length: count }, (_, stream) => stream);
    for (const stream of streams) {
      if (stream % 2 === 0) socket.push(0, 0, 0, stream, store, payload, socket.local.index, stream);
      else socket.send(new Uint8Array(payload === 0 ? 172 : 1_412).fill(stream), socket.local, stream);
    }
    network.runPass();
    return streams;
  };
  return { network, messageCounts, received, unsent, send, socket, store };
}

const systemCalls = needFor(linuxCalls() === null ? 'needs Linux and the addon of koffi' : '');
describe.skipIf(systemCalls.isMissing)(systemCalls.title('Linux UDP network'), () => {
  it('times a write at its flush, and reports the packets that a pass leaves unread', async () => {
    const { network } = await setUp();
    const reports: (number | null)[] = [];
    const stalls = {
      totalMs: () => 0,
      unreadSinceMs: () => 7,
      setUnread: (_reader: object, sinceMs: number | null) => void reports.push(sinceMs),
    };
    const sockets = Array.from({ length: 300 }, () => network.open({ host: '127.0.0.1', port: 0, stalls, onPacket() {} }));
    for (const socket of sockets) socket.send('ping', socket.local);
    const write = sockets.at(-1)?.writeTime?.();
    const queuedMs = monotonicNowMs();
    network.runPass();
    network.runPass();
    expect(write?.atMs).toBeGreaterThanOrEqual(queuedMs);
    expect(reports).toEqual([7, null]);
  });

  it.each([
    { streams: 15, payload: 0, messages: 15 },
    { streams: 64, payload: 0, messages: 1 },
    { streams: 65, payload: 0, messages: 2 },
    { streams: 47, payload: 1, messages: 2 },
  ])('sends $streams packets of payload $payload in $messages messages', async ({ streams, payload, messages }) => {
    const { messageCounts, received, send } = await setUp();
    const sent = send(streams, payload);
    await until('all have arrived', () => received.length === streams);
    expect({ messageCounts, received }).toEqual({ messageCounts: [messages], received: sent });
  });

  it('sends single packets on an open socket once the offload is disabled', async () => {
    const { messageCounts, send } = await setUp();
    onTestFinished(() => setGsoEnabled(true));
    send(20);
    setGsoEnabled(false);
    send(20);
    expect(messageCounts).toEqual([1, 20]);
  });

  it('sends single packets once a route has rejected a train', async () => {
    const { messageCounts, received, unsent, send } = await setUp('EIO');
    const sent = [...send(20), ...send(20)];
    await until('all have arrived', () => received.length === sent.length);
    expect({ received, unsent, last: messageCounts.at(-1) }).toEqual({ received: sent, unsent: [], last: 20 });
  });

  it('keeps using trains after a destination has rejected single packets too', async () => {
    const { messageCounts, unsent, send } = await setUp(...new Array<string>(21).fill('EINVAL'));
    const rejected = send(20);
    send(20);
    expect({ unsent, last: messageCounts.at(-1) }).toEqual({ unsent: rejected, last: 1 });
  });

  it.each([
    { streams: 1, packets: 20, messages: 20 },
    { streams: 2, packets: 10, messages: 10 },
    { streams: 70, packets: 3, messages: 6 },
  ])('gives each of $streams streams that catch up one packet per train, in order', async ({ streams, packets, messages }) => {
    const { network, messageCounts, received, socket, store } = await setUp();
    const sent = Array.from({ length: streams * packets }, (_, id) => id);
    const streamOf = (id: number): number => Math.floor(id / packets);
    for (const id of sent) socket.push(0, 0, 0, id, store, 0, socket.local.index, streamOf(id));
    network.runPass();
    await until('all have arrived', () => received.length === sent.length);
    expect(messageCounts).toEqual([messages]);
    expect(received.toSorted((one, other) => streamOf(one) - streamOf(other))).toEqual(sent);
  });

  it('reports each packet of a train that does not fit in the send buffer', async () => {
    const { network, unsent, send } = await setUp('ENOBUFS');
    const sent = send(70);
    expect(unsent).toEqual(sent);
    expect(network.counters()).toMatchObject({ packetsSent: 0, sendFailures: new Map([['ENOBUFS', 70]]) });
  });

  it('reports an exception of a timed pass as uncaught', async () => {
    const { network } = await setUp();
    const error = new Error('the task failed');
    const uncaught = new Promise((resolve) => process.setUncaughtExceptionCaptureCallback(resolve));
    onTestFinished(() => process.setUncaughtExceptionCaptureCallback(null));
    let passes = 0;
    network.addTask((nowMs) => {
      if (++passes === 2) throw error;
      return passes === 1 ? nowMs + 1 : Number.POSITIVE_INFINITY;
    });
    expect(await uncaught).toBe(error);
  });
});
