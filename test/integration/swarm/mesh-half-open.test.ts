// Tests that half-open connections are closed so that both ends redial. A proxy that discards all traffic simulates a
// partition, in which writes keep succeeding for minutes.

import { randomBytes } from 'node:crypto';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { multiaddr } from '@multiformats/multiaddr';
import { afterEach, describe, expect, it } from 'vitest';
import { createHost } from '../../../node/adapters/mesh/host.ts';
import { DEFAULT_MESH_LIMITS } from '../../../node/adapters/mesh/limits.ts';
import { tcpPartsOf } from '../../../node/base/multiaddr.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { fromText, SWARM_ID, SWARM_KEY, startMesh, text } from '../../support/swarm/mesh-helpers.ts';
import { until } from '../../support/until.ts';

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  await Promise.all(cleanups.splice(0).map((cleanup) => cleanup()));
});

/** Forwards bytes to 127.0.0.1:port unless frozen. The sockets stay open in either case. */
async function startProxy(firstPort: number) {
  let port = firstPort;
  let frozen = false;
  const dead = new Set<Socket>();
  const sockets = new Set<Socket>();
  const forward = (from: Socket, to: Socket): void => {
    sockets.add(from);
    from.on('error', () => {}).on('data', (chunk) => !frozen && !dead.has(from) && to.write(chunk));
  };
  const server: Server = createServer((downstream) => {
    const upstream = connect(port, '127.0.0.1');
    forward(downstream, upstream);
    forward(upstream, downstream);
  });
  const ownPort = await freePort();
  await new Promise<void>((resolve) => server.listen(ownPort, '127.0.0.1', resolve));
  cleanups.push(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return {
    port: ownPort,
    freeze: (value: boolean) => (frozen = value),
    redirect: (newPort: number) => (port = newPort),
    /** Blocks new connections until `restore`. Existing connections never recover. */
    cut(): void {
      for (const socket of sockets) dead.add(socket);
      server.close();
    },
    accepted: () => sockets.size,
    restore: () => server.listen(ownPort, '127.0.0.1'),
  };
}

describe('a connection', () => {
  it('is closed at both ends when it goes silent, and works after a redial', async () => {
    const limits = { sweepMs: 50, silenceMsMax: 600 };
    const [a, b] = await Promise.all([startMesh({ limits }), startMesh({ limits })]);
    const [, , , , port] = (b.mesh.addresses()[0] ?? '').split('/');
    const proxy = await startProxy(Number(port));
    a.mesh.learn(b.mesh.self, [`/ip4/127.0.0.1/tcp/${proxy.port}`]);
    expect(await a.mesh.send(b.mesh.self, text('before'))).toBe(true);
    await until('gossip flows', async () => {
      await Promise.all([a.mesh.publish('heartbeats', text('heartbeat')), b.mesh.publish('heartbeats', text('heartbeat'))]);
      return a.gossip.length > 0 && b.gossip.length > 0;
    });

    proxy.freeze(true);
    await until('both ends closed the connection', async () => {
      // Sending alone does not keep the connection alive.
      if (a.downs.length === 0) void a.mesh.send(b.mesh.self, text('into the void'));
      return a.downs.length > 0 && b.downs.length > 0;
    });
    expect(a.mesh.counters().cutSilent).toBeGreaterThan(0);
    expect(b.mesh.counters().cutSilent).toBeGreaterThan(0);

    proxy.freeze(false);
    await until('messages flow again', async () => {
      await a.mesh.send(b.mesh.self, text('after'));
      return b.messages.some((message) => new TextDecoder().decode(message.bytes) === 'after');
    });
  });

  async function startBehindProxy() {
    const limits = { responseMsMax: 200 };
    const seed = await startMesh({ limits, relay: true });
    const proxy = await startProxy(Number(seed.mesh.addresses()[0]?.split('/')[4]));
    const seeds = [`/ip4/127.0.0.1/tcp/${proxy.port}/p2p/${seed.mesh.self}`];
    const node = await startMesh({ limits, listen: [], relayed: true, seeds });
    await until('it announces a relay', () => node.mesh.addresses().length > 0);
    const send = (message: string) => node.mesh.send(seed.mesh.self, text(message));
    await send('before');
    await until('the stream is open', () => seed.messages.length === 1);
    return { seed, node, proxy, send };
  }

  it('is replaced after an outage, including its messages, gossip and relaying', async () => {
    const { seed, node, proxy, send } = await startBehindProxy();
    proxy.cut();
    await until('it redials repeatedly', () => {
      void send('lost');
      return node.mesh.counters().redials > 1;
    });
    void send('held back');
    proxy.restore();
    await until('the held message arrives', () => seed.messages.some(({ bytes }) => fromText(bytes) === 'held back'));
    await until('both directions carry messages and gossip', async () => {
      void seed.mesh.send(node.mesh.self, text('answer'));
      await Promise.all([seed, node].map(({ mesh }) => mesh.publish('entries', text('news'))));
      return node.messages.length > 0 && node.gossip.length > 0 && seed.gossip.length > 0;
    });
    expect([seed.downs, node.downs, seed.mesh.counters().connections]).toEqual([[], [], 1]);
    const other = await startMesh();
    await until('it can be reached through the relay', async () => {
      const address = `${seed.mesh.addresses()[0]}/p2p-circuit`;
      return (await other.mesh.dial(node.mesh.self, [address])).ok;
    });
  });

  /** The node knows the seed only at the proxy, whose end stands for an address that the seed has lost. */
  async function startAndLoseAddress() {
    const limits = { responseMsMax: 200 };
    const [seed, node] = await Promise.all([startMesh({ limits }), startMesh({ limits })]);
    const proxy = await startProxy(Number(seed.mesh.addresses()[0]?.split('/')[4]));
    node.mesh.learn(seed.mesh.self, [`/ip4/127.0.0.1/tcp/${proxy.port}`]);
    await node.mesh.send(seed.mesh.self, text('before'));
    await until('the stream is open', () => seed.messages.length === 1);
    proxy.cut();
    return { seed, node };
  }

  it.each([
    ['its first address', []],
    ['a later address', ['/ip4/127.0.0.1/tcp/1']],
  ])('is replaced by the side that accepted it, if the peer listens at %s', async (_, deadAddresses) => {
    const { seed, node } = await startAndLoseAddress();
    seed.mesh.learn(node.mesh.self, [...deadAddresses, ...node.mesh.addresses()]);
    await until('a message arrives', () => {
      void seed.mesh.send(node.mesh.self, text('after'));
      return node.messages.length > 0;
    });
    expect([seed.downs, node.downs, node.mesh.counters().redials]).toEqual([[], [], 0]);
  });

  it('is redialed by the side that accepted it, if the address of the peer cannot be probed', async () => {
    const { seed, node } = await startAndLoseAddress();
    seed.mesh.learn(node.mesh.self, ['/ip6zone/lo/ip6/::1/tcp/1']);
    await until('it redials', () => {
      void seed.mesh.send(node.mesh.self, text('lost'));
      return seed.mesh.counters().redials > 0;
    });
    expect(seed.downs).toEqual([]);
  });

  it('is replaced at an address that the peer has announced since', async () => {
    const { seed, node } = await startAndLoseAddress();
    await until('it redials the old address', () => {
      void node.mesh.send(seed.mesh.self, text('lost'));
      return node.mesh.counters().redials > 0;
    });
    node.mesh.learn(seed.mesh.self, seed.mesh.addresses());
    void node.mesh.send(seed.mesh.self, text('held back'));
    await until('the held message arrives', () => seed.messages.some(({ bytes }) => fromText(bytes) === 'held back'));
    expect([seed.downs, node.downs]).toEqual([[], []]);
  });

  it('is replaced at an announced address whose first handshake failed', async () => {
    const [{ seed, node }, stranger] = await Promise.all([startAndLoseAddress(), startMesh()]);
    const proxy = await startProxy(tcpPartsOf(stranger.mesh.addresses()[0]!).port);
    node.mesh.learn(seed.mesh.self, [`/ip4/127.0.0.1/tcp/${proxy.port}`]);
    await until('it dials the announced address', () => {
      void node.mesh.send(seed.mesh.self, text('lost'));
      return proxy.accepted() > 0;
    });
    proxy.redirect(tcpPartsOf(seed.mesh.addresses()[0]!).port);
    void node.mesh.send(seed.mesh.self, text('held back'));
    await until('the held message arrives', () => seed.messages.some(({ bytes }) => fromText(bytes) === 'held back'));
    expect([seed.downs, node.downs]).toEqual([[], []]);
  });

  it('is not redialed when the peer is paused but reachable', async () => {
    const { seed, node, proxy, send } = await startBehindProxy();
    proxy.freeze(true);
    const connections = proxy.accepted();
    await until('the path has been probed', () => {
      void send('waiting');
      return proxy.accepted() > connections;
    });
    await new Promise((resolve) => setTimeout(resolve, 500));
    expect([node.mesh.counters().redials, seed.mesh.counters().replaced]).toEqual([0, 0]);
  });

  it('stays open while idle', async () => {
    const limits = { sweepMs: 20, silenceMsMax: 300 };
    const [a, b] = await Promise.all([startMesh({ limits }), startMesh({ limits })]);
    await a.mesh.dial(b.mesh.self, b.mesh.addresses());
    const wireBytes = (): number => a.mesh.counters().wireInBytes;
    const settled = wireBytes();
    // Wait for several keep-alives, which spans several silence timeouts.
    await until('keep-alives have passed', () => wireBytes() > settled + 2000);
    expect([a.downs, b.downs]).toEqual([[], []]);
  });

  it('is closed when it loses its gossip stream', async () => {
    const target = await startMesh({ limits: { sweepMs: 20, silenceMsMax: 200 } });
    const init = {
      privateKey: randomBytes(32),
      swarmKey: SWARM_KEY,
      swarmId: SWARM_ID,
      listen: [],
      seeds: [],
      handlers: undefined as never,
    };
    const host = await createHost(init, DEFAULT_MESH_LIMITS, [], {});
    await host.start();
    cleanups.push(() => host.stop());
    await host.dial(target.mesh.addresses().map((address) => multiaddr(address)));
    await until('gossip flows', () => host.services.gossip.getPeers().length === 1);
    await (host.services.gossip as unknown as { stop: () => Promise<void> }).stop();
    await until('it is closed', () => target.mesh.counters().cutGossipless > 0);
    expect(target.mesh.counters().cutSilent).toBe(0);
  });
});
