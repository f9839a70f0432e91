// Tests the mechanisms that keep the mesh efficient with many peers or a flooding peer: low per-message overhead,
// per-peer limits, distribution of joiners across seeds, and wire version checks.

import { randomBytes } from 'node:crypto';
import { connect, Server, Socket } from 'node:net';
import { multiaddr } from '@multiformats/multiaddr';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { SMALL_SWARM_CONNECTIONS } from '../../../node/adapters/mesh/accept.ts';
import { HANDSHAKES_MAX, limitHandshakes } from '../../../node/adapters/mesh/handshakes.ts';
import { createHost } from '../../../node/adapters/mesh/host.ts';
import { DEFAULT_MESH_LIMITS } from '../../../node/adapters/mesh/limits.ts';
import { createSeedConnector } from '../../../node/adapters/mesh/seeds.ts';
import { fail, ok } from '../../../node/base/errors.ts';
import { linux } from '../../support/prerequisites.ts';
import { type RecordingMesh, SWARM_ID, SWARM_KEY, startMesh, text } from '../../support/swarm/mesh-helpers.ts';
import { until } from '../../support/until.ts';

async function createBareHost() {
  const init = { privateKey: randomBytes(32), swarmKey: SWARM_KEY, swarmId: SWARM_ID, listen: ['/ip4/127.0.0.1/tcp/0'], seeds: [] };
  const host = await createHost({ ...init, handlers: undefined as never }, DEFAULT_MESH_LIMITS, [], {});
  onTestFinished(() => host.stop());
  return host;
}

describe('a peer', () => {
  it('does not send a window update for every small message', async () => {
    const [a, b] = await Promise.all([startMesh(), startMesh()]);
    await a.mesh.dial(b.mesh.self, b.mesh.addresses());
    await Promise.all(Array.from({ length: 500 }, () => a.mesh.send(b.mesh.self, text('small'))));
    await until('all arrived', () => b.messages.length === 500);
    // One update per message would add 15 kB.
    expect(b.mesh.counters().wireOutBytes).toBeLessThan(10_000);
  });

  it('receives a small message ahead of previously queued bulk data', async () => {
    const b = await startMesh({ message: () => arrivedAtBytes.push(b.mesh.counters().wireInBytes) });
    const a = await startMesh();
    const arrivedAtBytes: number[] = [];
    a.mesh.learn(b.mesh.self, b.mesh.addresses());
    await a.mesh.sendDelivery(b.mesh.self, text('opens the older stream'));
    await a.mesh.send(b.mesh.self, text('opens the younger stream'));
    await until('both streams are open', () => arrivedAtBytes.length === 1);
    // A corked socket simulates a saturated link.
    const cork = vi.spyOn(Socket.prototype, 'write').mockImplementationOnce(function (this: Socket, chunk) {
      this.cork();
      return this.write(chunk);
    });
    await a.mesh.sendDelivery(b.mesh.self, new Uint8Array(1_000_000));
    void a.mesh.send(b.mesh.self, text('heartbeat'));
    await new Promise(setImmediate);
    (cork.mock.contexts[0] as Socket).uncork();
    cork.mockRestore();
    await until('it arrived', () => arrivedAtBytes.length === 2);
    expect(arrivedAtBytes[1]).toBeLessThan(150_000);
  });

  it('gets backpressure when it floods a full queue, and is read again afterward', async () => {
    const arrivals: string[] = [];
    const b = await startMesh({ message: () => arrivals.push('message') > 1 });
    const a = await startMesh();
    a.mesh.learn(b.mesh.self, b.mesh.addresses());
    vi.useFakeTimers({ toFake: ['setTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    for (let count = 0; count < 100; count++) void a.mesh.send(b.mesh.self, new Uint8Array(100_000));
    while (arrivals.length === 0) await new Promise(setImmediate);
    for (let count = 0; count < 20; count++) await a.mesh.request(b.mesh.self, 'control', text('round trip'));
    expect(b.mesh.counters().wireInBytes).toBeLessThan(1_500_000);
    vi.advanceTimersByTime(1000);
    vi.useRealTimers();
    await until('the rest arrived', () => arrivals.length === 100);
  });

  it('has excess gossip dropped at the first hop', async () => {
    const limits = { sweepMs: 600_000 };
    const [a, b] = await Promise.all([startMesh({ limits }), startMesh({ limits })]);
    await a.mesh.dial(b.mesh.self, b.mesh.addresses());
    await until('gossip flows', async () => (await a.mesh.publish('entries', text('first'))) && b.gossip.length > 0);
    for (let count = 0; count < 30; count++) await a.mesh.publish('entries', new Uint8Array(100_000));
    await until('the excess was rejected', () => b.mesh.counters().refusedGossip >= 9);
    expect(b.mesh.counters().gossipInBytes).toBeLessThan(2_200_000);
  });

  it('does not block other peers when it is slow to open its gossip stream', async () => {
    const a = await startMesh({ limits: { dialMsMax: 600_000 } });
    const slow = await createBareHost();
    await slow.start();
    slow.addEventListener('peer:identify', ({ detail }) => {
      const { muxer } = detail.connection as unknown as { muxer: { onRemoteStream: () => void } };
      muxer.onRemoteStream = () => {};
    });
    await slow.dial(multiaddr(a.mesh.addresses()[0]));
    await until('it is identified', () => a.mesh.seedState().connected);
    const b = await startMesh({ seeds: a.mesh.addresses() });
    await until('gossip reaches the next peer', async () => (await a.mesh.publish('entries', text('news'))) && b.gossip.length > 0);
    expect(a.mesh.peers()).toHaveLength(2);
  });

  it('with another wire version is rejected with a message that names both versions', async () => {
    const old = await createBareHost();
    await old.handle(`/quilt/1/${SWARM_ID}/direct`, () => {});
    await old.start();
    const { mesh } = await startMesh({ seeds: old.getMultiaddrs().map(String) });
    await until('it is rejected', () => mesh.counters().refusedVersion > 0 && mesh.peers().length === 0);
    const message = 'the swarm uses wire version 1, but this program uses version 6';
    expect(mesh.seedState()).toMatchObject({ connected: false, problem: { code: 'QUILT_WIRE_VERSION', message } });
  });
});

it('limits concurrent inbound handshakes and eventually completes all of them', async () => {
  let [running, runningMax] = [0, 0];
  const secureInbound = async (): Promise<void> => {
    runningMax = Math.max(runningMax, ++running);
    await new Promise(setImmediate);
    running -= 1;
  };
  const encrypter = limitHandshakes({
    secureOutbound: async () => {},
    secureInbound,
  } as unknown as Parameters<typeof limitHandshakes>[0]);
  await Promise.all(Array.from({ length: 1000 }, () => encrypter.secureInbound({ status: 'open' } as never)));
  expect([running, runningMax]).toEqual([0, HANDSHAKES_MAX]);
});

it('distributes joiners across the reachable seeds, three seeds per joiner', async () => {
  const seeds = [...'abcdefgh'].map((seed) => `/dns/${seed}/tcp/1/p2p/${seed}`);
  const joiners = new Map<string, number>();
  for (let index = 0; index < 700; index++) {
    const connected = new Set<string>();
    const dial = async (peer: string) => {
      if (peer === 'a') return fail({ code: 'QUILT_DIAL_REFUSED', message: '' });
      connected.add(peer);
      joiners.set(peer, (joiners.get(peer) ?? 0) + 1);
      return ok(null);
    };
    await createSeedConnector({ self: `node-${index}`, seeds, isConnected: (peer) => connected.has(peer), dial }).ensureConnected();
    expect(connected.size).toBe(3);
  }
  expect(Math.max(...joiners.values())).toBeLessThan(360);
});

it.skipIf(linux.isMissing)(linux.title('accepts many pending connections per event loop iteration, and serves them'), async () => {
  const seed = await startMesh();
  const emit = vi.spyOn(Server.prototype, 'emit');
  onTestFinished(() => emit.mockRestore());
  const accepted = (): number => emit.mock.calls.filter(([event]) => String(event) === 'connection').length;
  const port = Number(seed.mesh.addresses()[0]?.split('/')[4]);
  const joiners = await Promise.all([startMesh(), startMesh()]);
  const sockets = Array.from({ length: SMALL_SWARM_CONNECTIONS + 60 }, () => connect(port, '127.0.0.1').on('error', () => {}));
  const dials = joiners.map(({ mesh }) => mesh.dial(seed.mesh.self, seed.mesh.addresses()));
  let turns = 0;
  for (; accepted() < sockets.length; turns++) await new Promise(setImmediate);
  expect(turns).toBeLessThan(SMALL_SWARM_CONNECTIONS + 20);
  expect((await Promise.all(dials)).map(({ ok }) => ok)).toEqual([true, true]);
  for (const socket of sockets) socket.destroy();
});

describe('a connection between members', () => {
  async function startMembers() {
    const [a, b] = await Promise.all([startMesh(), startMesh()]);
    a.mesh.learn(b.mesh.self, b.mesh.addresses());
    b.mesh.learn(a.mesh.self, a.mesh.addresses());
    return [a, b] as const;
  }

  async function untilGossipArrives(from: RecordingMesh, to: RecordingMesh, content: string): Promise<void> {
    await until(`${content} arrived`, () => {
      void from.mesh.publish('entries', text(content));
      return to.gossip.some((message) => message.text === content);
    });
  }

  it('opens with few packets and without identify', async () => {
    const [a, b] = await startMembers();
    const write = vi.spyOn(Socket.prototype, 'write');
    onTestFinished(() => write.mockRestore());
    await a.mesh.send(b.mesh.self, text('question'));
    await b.mesh.send(a.mesh.self, text('answer'));
    await until('both arrived', () => a.messages.length + b.messages.length === 2);
    // One packet per frame would total 40, and identify would add 1 kB in each direction.
    expect(write.mock.calls.length).toBeLessThan(28);
    expect(b.mesh.counters().wireOutBytes).toBeLessThan(1500);
  });

  it('carries gossip, including after a reconnect', async () => {
    const [a, b] = await startMembers();
    for (const [downs, content] of ['first', 'second'].entries()) {
      await a.mesh.dial(b.mesh.self, []);
      await untilGossipArrives(a, b, content);
      await untilGossipArrives(b, a, content);
      await a.mesh.disconnect(b.mesh.self);
      await until('both saw it close', () => a.downs.length > downs && b.downs.length > downs);
    }
  });
});

describe('a peer behind a tunnel', () => {
  it('is dialed there, whatever address it announces', async () => {
    const pod = await startMesh();
    const launcher = await startMesh({ tunnels: pod.mesh.addresses() });
    expect(await launcher.mesh.dial(pod.mesh.self, ['/ip4/127.0.0.1/tcp/1'])).toEqual({ ok: true, value: null });
  });
});

it.each([
  ['until a seed that starts late is connected', 3, 3],
  ['for a limited time', Number.POSITIVE_INFINITY, 13],
])('repeats the first dial without waiting for a sweep, %s', async (_, succeedsAt, expected) => {
  let dials = 0;
  const dial = async () => (++dials >= succeedsAt ? ok(null) : fail({ code: 'QUILT_DIAL_REFUSED', message: '' }));
  const connector = createSeedConnector({ self: 'node', seeds: ['/dns/a/tcp/1/p2p/a'], isConnected: () => dials >= succeedsAt, dial });
  await connector.connectFirst(async () => true);
  expect(dials).toBe(expected);
});
