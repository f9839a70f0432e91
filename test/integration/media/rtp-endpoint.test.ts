// Tests the rtp endpoint type in a real worker host: streams to an independent echo server, shared and dedicated ports,
// and packet loss from the kernel, which the metrics must report accurately.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { afterEach, describe, expect, it } from 'vitest';
import { setGsoEnabled } from '../../../node/protocols/media/udp/gso.ts';
import { dropDatagrams } from '../../../tools/lab/nft-loss.ts';
import { needsRoot } from '../../support/prerequisites.ts';
import {
  counterOf,
  hasErrors,
  rateOf,
  startWorkerHarness,
  trendOf,
  type WorkerCondition,
  type WorkerHarness,
} from '../../support/swarm/worker-harness.ts';

const cleanups: (() => Promise<unknown> | unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

async function startEcho(): Promise<number> {
  const socket = createSocket({ type: 'udp4', recvBufferSize: 1 << 20 });
  socket.bind(0, '127.0.0.1');
  await once(socket, 'listening');
  socket.on('message', (bytes, from) => socket.send(bytes, from.port, from.address));
  cleanups.push(() => new Promise<void>((resolve) => socket.close(() => resolve())));
  return socket.address().port;
}

const hasSent =
  (packets: number): WorkerCondition =>
  ({ metric }) =>
    counterOf(metric('rtp_packets_sent')) >= packets;

async function prepare(port: number, behavior: object, count: number): Promise<WorkerHarness> {
  const load = { endpoints: count, shape: [{ step: count, for: '50s' }] };
  const fullBehavior = { streams: [{ to: `127.0.0.1:${port}`, audio: 'audio-80k' }], joinedWhen: 'media', ...behavior };
  const scenario = JSON.stringify({ name: 'streams', groups: { streams: { type: 'rtp', load, behavior: fullBehavior } } });
  const harness = await startWorkerHarness({ scenario, targets: [`127.0.0.1:${port}`] });
  cleanups.push(() => harness.close());
  return harness;
}

async function stream(port: number, behavior: object, count: number, isDone: WorkerCondition): Promise<WorkerHarness> {
  const harness = await prepare(port, behavior, count);
  await harness.runUntil(isDone);
  return harness;
}

describe('streams to an echo', () => {
  it.each(['shared', 'own'])('are distinguished on %s ports, without loss', async (ports) => {
    const harness = await stream(await startEcho(), { ports }, 10, hasSent(10 * 110));
    expect(harness.errors()).toEqual([]);
    expect(harness.counts()).toEqual({ started: 10, finished: 10, failed: 0 });
    expect(trendOf(harness.metric('rtp_first_packet')).count).toBe(10);
    expect(trendOf(harness.metric('rtp_mos')).count).toBe(10);
    expect(counterOf(harness.metric('rtp_packets_sent'))).toBeGreaterThan(10 * 100);
    expect(counterOf(harness.metric('rtp_duplicates'))).toBe(0);
  });

  it('that get no reply are reported as silent', async () => {
    const socket = createSocket('udp4');
    socket.bind(0, '127.0.0.1');
    await once(socket, 'listening');
    cleanups.push(() => socket.close());
    const harness = await stream(socket.address().port, { firstPacketTimeout: '300ms' }, 3, hasErrors(3));
    expect(harness.errors().map(({ side, cause, count }) => [side, cause, count])).toEqual([['target', 'media-silent', 3]]);
  });
});

const nft = needsRoot('nft');
describe.skipIf(nft.isMissing)(nft.title('packet loss from the kernel'), () => {
  it('is measured accurately', async () => {
    const port = await startEcho();
    const harness = await prepare(port, {}, 20);
    // With segmentation offload, the packets that are due together pass the filter as one, and it counts them as one.
    setGsoEnabled(false);
    cleanups.push(() => setGsoEnabled(true));
    const loss = dropDatagrams(port, 10);
    let dropped = 0;
    const stop = await harness.startUntil(hasSent(20 * 165)).finally(() => {
      dropped = loss.dropped();
      loss.stop();
    });
    // The echo can be behind, and a loss shows only when a later packet has returned.
    const sent = counterOf(harness.metric('rtp_packets_sent'));
    await harness.waitUntil(({ metric }) => counterOf(metric('rtp_packets_received')) >= sent - dropped);
    await stop();
    const { pass, total } = rateOf(harness.metric('rtp_lost'));
    expect(total).toBeGreaterThan(20 * 150);
    // Packets dropped before a stream's first received packet or after its last one leave no sequence gap.
    expect(Math.abs(pass - dropped)).toBeLessThanOrEqual(40);
    const mos = trendOf(harness.metric('rtp_mos'));
    expect(mos.sum / mos.count).toBeLessThan(3.8);
  });
});
