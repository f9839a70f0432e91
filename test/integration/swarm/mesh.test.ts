// Tests pairs of mesh nodes over real sockets: message ordering, requests, rejections, relays and error codes.

import { randomBytes } from 'node:crypto';
import { RELAY_V2_HOP_CODEC } from '@libp2p/circuit-relay-v2';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createHost } from '../../../node/adapters/mesh/host.ts';
import { DEFAULT_MESH_LIMITS } from '../../../node/adapters/mesh/limits.ts';
import { createMesh } from '../../../node/adapters/mesh.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { fromText, SWARM_ID, SWARM_KEY, startMesh, stopMesh, text } from '../../support/swarm/mesh-helpers.ts';
import { until } from '../../support/until.ts';

const codeOf = (result: { ok: boolean; problems?: readonly { code: string }[] }): string =>
  result.ok ? 'ok' : (result.problems?.[0]?.code ?? '');

describe('direct messages', () => {
  it('arrive in order, dialing on demand from the address book', async () => {
    const [a, b] = await Promise.all([startMesh(), startMesh()]);
    a.mesh.learn(b.mesh.self, b.mesh.addresses());
    const sent = await Promise.all(Array.from({ length: 300 }, (_, index) => a.mesh.send(b.mesh.self, text(`message ${index}`))));
    expect(sent.every((isSent) => isSent)).toBe(true);
    await until('all arrived', () => b.messages.length === 300);
    expect(b.messages.map((message) => fromText(message.bytes))).toEqual(Array.from({ length: 300 }, (_, index) => `message ${index}`));
    expect(b.messages.every((message) => message.from === a.mesh.self)).toBe(true);
  });

  it('flow in both directions concurrently, small and large', async () => {
    const [a, b] = await Promise.all([startMesh(), startMesh()]);
    await a.mesh.dial(b.mesh.self, b.mesh.addresses());
    await until('both are connected', () => b.ups.length === 1);
    const large = new Uint8Array(3 * 1024 * 1024).fill(7);
    await Promise.all([a.mesh.send(b.mesh.self, large), b.mesh.send(a.mesh.self, text('hello')), a.mesh.send(b.mesh.self, text('after'))]);
    await until('all arrived', () => b.messages.length === 2 && a.messages.length === 1);
    expect(Buffer.compare(b.messages[0]?.bytes ?? text(''), large)).toBe(0);
    expect(fromText(b.messages[1]?.bytes ?? new Uint8Array())).toBe('after');
  });

  it('are dropped and counted while the peer is down, and delivered once it is back', async () => {
    const a = await startMesh();
    const key = new Uint8Array(32).fill(3);
    const b = await startMesh({ privateKey: key, listen: [`/ip4/127.0.0.1/tcp/${await freePort()}`] });
    const address = b.mesh.addresses()[0] ?? '';
    a.mesh.learn(b.mesh.self, [address]);
    expect(await a.mesh.send(b.mesh.self, text('one'))).toBe(true);
    await stopMesh(b);
    await until('a noticed', () => a.downs.includes(b.mesh.self));
    expect(await a.mesh.send(b.mesh.self, text('lost'))).toBe(false);
    expect(a.mesh.counters().dropped).toBe(1);
    const restarted = await startMesh({ privateKey: key, listen: [address.replace(/\/p2p\/.*/, '')] });
    expect(restarted.mesh.self).toBe(b.mesh.self);
    expect(await a.mesh.send(b.mesh.self, text('two'))).toBe(true);
    await until('it arrived', () => restarted.messages.length === 1);
  });

  it('are dropped and counted when the queue is full', async () => {
    const a = await startMesh({ limits: { queueMessagesMax: 10, dialMsMax: 500 } });
    const silent = 'QmYyQSo1c1Ym7orWxLYvCrM2EmxFTANf8wXmmE7DWjhx5N';
    a.mesh.learn(silent, ['/ip4/127.0.0.1/tcp/9']);
    const sent = await Promise.all(Array.from({ length: 50 }, () => a.mesh.send(silent, text('x'))));
    expect(sent.every((isSent) => !isSent)).toBe(true);
    expect(a.mesh.counters().dropped).toBe(50);
  });

  it('are rejected by the sender when they exceed the size limit', async () => {
    const [a, b] = await Promise.all([startMesh({ limits: { messageBytesMax: 1000, gossipBytesMax: 1000 } }), startMesh()]);
    a.mesh.learn(b.mesh.self, b.mesh.addresses());
    expect(await a.mesh.send(b.mesh.self, new Uint8Array(1001))).toBe(false);
    expect(await a.mesh.publish('entries', new Uint8Array(1001))).toBe(false);
    expect(a.mesh.counters().refusedOwn).toBe(2);
  });
});

describe('requests', () => {
  it('get responses on both protocols, including a large response', async () => {
    const blob = new Uint8Array(5 * 1024 * 1024).fill(9);
    const b = await startMesh({
      request: (from, protocol, bytes) => Promise.resolve(protocol === 'blob' ? blob : text(`${from} ${fromText(bytes)}`)),
    });
    const a = await startMesh();
    a.mesh.learn(b.mesh.self, b.mesh.addresses());
    const [control, large] = await Promise.all([
      a.mesh.request(b.mesh.self, 'control', text('status')),
      a.mesh.request(b.mesh.self, 'blob', text('hash')),
    ]);
    expect(control.ok && fromText(control.value)).toBe(`${a.mesh.self} status`);
    expect(large.ok && Buffer.compare(large.value, blob)).toBe(0);
  });

  it('fail with an error code when rejected, timed out, too large or unroutable', async () => {
    const b = await startMesh({
      request: (_from, protocol, bytes) => {
        if (protocol === 'control') return Promise.reject(new Error('no'));
        return fromText(bytes) === 'late' ? new Promise(() => {}) : Promise.resolve(new Uint8Array(2000));
      },
    });
    const a = await startMesh({ limits: { requestMsMax: 400, responseBytesMax: 1000, requestBytesMax: 100 } });
    a.mesh.learn(b.mesh.self, b.mesh.addresses());
    expect(codeOf(await a.mesh.request(b.mesh.self, 'control', text('x')))).toBe('QUILT_REQUEST_REFUSED');
    expect(codeOf(await a.mesh.request(b.mesh.self, 'blob', text('late')))).toBe('QUILT_REQUEST_TIMEOUT');
    expect(codeOf(await a.mesh.request(b.mesh.self, 'blob', text('big')))).toBe('QUILT_RESPONSE_TOO_LARGE');
    expect(codeOf(await a.mesh.request(b.mesh.self, 'blob', new Uint8Array(101)))).toBe('QUILT_REQUEST_TOO_LARGE');
    expect(codeOf(await a.mesh.request('not a peer', 'blob', text('x')))).toBe('QUILT_DIAL_NO_ADDRESS');
    expect(b.mesh.counters().refusedRequests).toBe(1);
  });

  it('are limited per peer', async () => {
    const b = await startMesh({ limits: { requestsPerPeerMax: 2 }, request: () => new Promise(() => {}) });
    const a = await startMesh({ limits: { requestMsMax: 500 } });
    a.mesh.learn(b.mesh.self, b.mesh.addresses());
    const responses = await Promise.all([1, 2, 3, 4].map(() => a.mesh.request(b.mesh.self, 'control', text('x'))));
    expect(responses.map(codeOf).sort()).toEqual(
      ['QUILT_REQUEST_REFUSED', 'QUILT_REQUEST_REFUSED', 'QUILT_REQUEST_TIMEOUT', 'QUILT_REQUEST_TIMEOUT'].sort(),
    );
  });
});

describe('connecting', () => {
  it('with a different swarm key is rejected and counted', async () => {
    const inside = await startMesh({ limits: { dialMsMax: 1500 } });
    const outside = await startMesh({ swarmKey: new Uint8Array(32).fill(1), limits: { dialMsMax: 1500 } });
    expect(codeOf(await outside.mesh.dial(inside.mesh.self, inside.mesh.addresses()))).toBe('QUILT_DIAL_HANDSHAKE');
    await until('it is counted', () => inside.mesh.counters().refusedConnections === 1);
    expect(inside.ups).toEqual([]);
    expect(outside.mesh.counters().dialsFailed).toBe(1);
  });

  it('distinguishes connection refused, wrong peer and no usable address', async () => {
    const [a, b, c] = await Promise.all([startMesh(), startMesh({ listen: [`/ip4/127.0.0.1/tcp/${await freePort()}`] }), startMesh()]);
    const addressOfB = (b.mesh.addresses()[0] ?? '').replace(/\/p2p\/.*/, '');
    expect(codeOf(await a.mesh.dial(c.mesh.self, [addressOfB]))).toBe('QUILT_DIAL_WRONG_PEER');
    await stopMesh(b);
    expect(codeOf(await a.mesh.dial(b.mesh.self, [addressOfB]))).toBe('QUILT_DIAL_REFUSED');
    expect(codeOf(await a.mesh.dial(b.mesh.self, [addressOfB, 'nonsense', '/ip4/1.2.3.4']))).toBe('QUILT_DIAL_REFUSED');
    const outsider = await startMesh();
    expect(codeOf(await a.mesh.dial(outsider.mesh.self, ['nonsense']))).toBe('QUILT_DIAL_NO_ADDRESS');
    expect(codeOf(await a.mesh.dial(a.mesh.self, a.mesh.addresses()))).toBe('QUILT_DIAL_NO_ADDRESS');
  });

  it('to a different swarm with the same key opens no streams', async () => {
    const [a, b] = await Promise.all([startMesh(), startMesh({ swarmId: 'other' })]);
    a.mesh.learn(b.mesh.self, b.mesh.addresses());
    expect(await a.mesh.send(b.mesh.self, text('x'))).toBe(false);
    expect(codeOf(await a.mesh.request(b.mesh.self, 'control', text('x')))).toBe('QUILT_NO_STREAM');
    expect(b.messages).toEqual([]);
  });

  it('reports peers going up and down', async () => {
    const [a, b] = await Promise.all([startMesh(), startMesh()]);
    expect(codeOf(await a.mesh.dial(b.mesh.self, b.mesh.addresses()))).toBe('ok');
    await until('both see the connection', () => a.ups.includes(b.mesh.self) && b.ups.includes(a.mesh.self));
    expect(a.mesh.peers()).toEqual([b.mesh.self]);
    await a.mesh.disconnect(b.mesh.self);
    await until('both see the disconnect', () => a.downs.includes(b.mesh.self) && b.downs.includes(a.mesh.self));
  });

  it('fails with an error code when the port is in use', async () => {
    const a = await startMesh();
    const handlers = {
      gossip: () => {},
      message: () => {},
      request: () => Promise.reject(new Error()),
      peerUp: () => {},
      peerDown: () => {},
    };
    const listen = [(a.mesh.addresses()[0] ?? '').replace(/\/p2p\/.*/, '')];
    const created = await createMesh({
      privateKey: new Uint8Array(32).fill(5),
      swarmKey: SWARM_KEY,
      swarmId: 'x',
      listen,
      seeds: [],
      handlers,
    });
    expect(codeOf(created)).toBe('QUILT_PORT_IN_USE');
  });

  it('counts bytes on the wire', async () => {
    const [a, b] = await Promise.all([startMesh(), startMesh()]);
    a.mesh.learn(b.mesh.self, b.mesh.addresses());
    await a.mesh.send(b.mesh.self, new Uint8Array(100_000));
    await until('it arrived', () => b.messages.length === 1);
    expect(a.mesh.counters().wireOutBytes).toBeGreaterThan(100_000);
    expect(b.mesh.counters().wireInBytes).toBeGreaterThan(100_000);
    expect(a.mesh.counters().connections).toBe(1);
  });
});

describe('an outbound-only node', () => {
  it('is reachable through a relaying seed for messages, requests and gossip', async () => {
    const seed = await startMesh({ relay: true });
    const seeds = seed.mesh.addresses();
    const natted = await startMesh({ listen: [], relayed: true, seeds });
    await until('it announces a relay', () => natted.mesh.addresses().some((address) => address.includes('/p2p-circuit')));
    const other = await startMesh();
    other.mesh.learn(natted.mesh.self, natted.mesh.addresses());
    // This exceeds the default circuit relay limit of 128 KiB.
    expect(await other.mesh.send(natted.mesh.self, new Uint8Array(500_000))).toBe(true);
    await until('the message arrived', () => natted.messages.length === 1);
    const response = await other.mesh.request(natted.mesh.self, 'control', text('ping'));
    expect(response.ok && fromText(response.value)).toBe('ping');
    await until('gossip arrives', async () => {
      await other.mesh.publish('entries', text('through the relay'));
      return natted.gossip.some((item) => item.from === other.mesh.self);
    });
  });

  it('is not reachable through a chain of relays', async () => {
    // The outer relay announces no usable address, so its connection to the node stays relayed.
    const [inner, outer] = await Promise.all([startMesh({ relay: true }), startMesh({ relay: true, listen: [] })]);
    const [natted, other] = await Promise.all([startMesh({ listen: [], relayed: true, seeds: inner.mesh.addresses() }), startMesh()]);
    await until('it announces a relay', () => natted.mesh.addresses().length > 0);
    for (const { mesh } of [natted, other]) expect(codeOf(await outer.mesh.dial(mesh.self, mesh.addresses()))).toBe('ok');
    await until('the outer relay is connected', () => other.mesh.peers().includes(outer.mesh.self));
    const route = `${inner.mesh.addresses()[0]!.replace(inner.mesh.self, outer.mesh.self)}/p2p-circuit`;
    expect(codeOf(await other.mesh.dial(natted.mesh.self, [route]))).toBe('QUILT_DIAL_UNREACHABLE');
  });

  it('is reachable through another relay when its announced relay is down', async () => {
    const [first, second] = await Promise.all([startMesh({ relay: true }), startMesh({ relay: true })]);
    const natted = await startMesh({ listen: [], relayed: true, seeds: first.mesh.addresses() });
    await until('it announces a relay', () => natted.mesh.addresses().length > 0);
    const announced = natted.mesh.addresses();
    await natted.mesh.dial(second.mesh.self, second.mesh.addresses());
    await until('it announces a second relay', () => natted.mesh.addresses().some((address) => address.includes(second.mesh.self)));
    await stopMesh(first);
    const other = await startMesh({ listen: [], seeds: second.mesh.addresses() });
    other.mesh.learn(second.mesh.self, second.mesh.addresses(), true);
    await until('the other node is connected to its seed', () => other.mesh.seedState().connected);
    expect(codeOf(await other.mesh.dial(natted.mesh.self, announced))).toBe('ok');
  });

  it('is reachable through a second relay that first reached it through the failed one', async () => {
    const [first, second] = await Promise.all([startMesh({ relay: true }), startMesh({ relay: true })]);
    const natted = await startMesh({ listen: [], relayed: true, seeds: first.mesh.addresses() });
    await until('it announces a relay', () => natted.mesh.addresses().length > 0);
    const announced = natted.mesh.addresses();
    await second.mesh.dial(natted.mesh.self, announced);
    await until('it announces a second relay', () => natted.mesh.addresses().some((address) => address.includes(second.mesh.self)));
    await stopMesh(first);
    const other = await startMesh({ listen: [], seeds: second.mesh.addresses() });
    other.mesh.learn(second.mesh.self, second.mesh.addresses(), true);
    await until('the other node is connected to its seed', () => other.mesh.seedState().connected);
    expect(codeOf(await other.mesh.dial(natted.mesh.self, announced))).toBe('ok');
  });

  it('is reachable through a relay after a request to that relay failed', async () => {
    const init = { privateKey: randomBytes(32), swarmKey: SWARM_KEY, swarmId: SWARM_ID, listen: ['/ip4/127.0.0.1/tcp/0'], seeds: [] };
    const relay = await createHost({ ...init, relay: true, handlers: undefined as never }, DEFAULT_MESH_LIMITS, [], {});
    onTestFinished(() => relay.stop());
    await relay.start();
    let requests = 0;
    relay.use(RELAY_V2_HOP_CODEC, (stream, connection, next) => {
      requests += 1;
      relay.unuse(RELAY_V2_HOP_CODEC);
      stream.abort(new Error('the relay is busy'));
      next(stream, connection);
    });
    const natted = await startMesh({ listen: [], relayed: true });
    const addresses = relay.getMultiaddrs().map(String);
    await natted.mesh.dial(relay.peerId.toString(), addresses);
    natted.mesh.learn(relay.peerId.toString(), addresses, true);
    const other = await startMesh({ listen: [] });
    expect(codeOf(await other.mesh.dial(natted.mesh.self, natted.mesh.addresses()))).toBe('QUILT_DIAL_UNREACHABLE');
    expect(requests).toBe(1);
    expect(codeOf(await other.mesh.dial(natted.mesh.self, natted.mesh.addresses()))).toBe('ok');
    expect(natted.downs).toEqual([]);
  });

  it('dials back a relayed peer, and stays connected when the relay goes down', async () => {
    const seed = await startMesh({ relay: true });
    const natted = await startMesh({ listen: [], relayed: true, seeds: seed.mesh.addresses() });
    await until('it announces a relay', () => natted.mesh.addresses().length > 0);
    const other = await startMesh();
    await other.mesh.dial(natted.mesh.self, natted.mesh.addresses());
    await until('it is connected directly', () => other.directUps.includes(natted.mesh.self));
    expect(other.ups.filter((peer) => peer === natted.mesh.self)).toHaveLength(2);
    await until('the relayed connection is closed', () => other.mesh.counters().connections === 2);
    // Gossipsub opened its streams on the relayed connection.
    await until('gossip arrives', async () => (await other.mesh.publish('entries', text('early'))) && natted.gossip.length > 0);
    await stopMesh(seed);
    await until('only the direct connection is left', () => other.mesh.counters().connections === 1);
    await until('messages and gossip arrive in both directions', async () => {
      await other.mesh.send(natted.mesh.self, text('direct'));
      await Promise.all([other, natted].map(({ mesh }) => mesh.publish('entries', text('news'))));
      return natted.messages.length > 0 && [other, natted].every(({ gossip }) => gossip.some((each) => each.text === 'news'));
    });
    expect(natted.downs).toEqual([seed.mesh.self]);
  });
});
