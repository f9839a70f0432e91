// Sends malformed input to each mesh protocol, both from an outsider over raw TCP and from an insider with the swarm
// key. The input must be rejected and counted, must never reach a handler, and must not affect well-behaved peers.

import { randomBytes } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { multiaddr } from '@multiformats/multiaddr';
import { afterEach, describe, expect, it } from 'vitest';
import { createHost, type Libp2pHost } from '../../../node/adapters/mesh/host.ts';
import { DEFAULT_MESH_LIMITS } from '../../../node/adapters/mesh/limits.ts';
import { WIRE_VERSION } from '../../../node/core/messages.ts';
import { fromText, type RecordingMesh, SWARM_ID, SWARM_KEY, startMesh, text } from '../../support/swarm/mesh-helpers.ts';
import { until } from '../../support/until.ts';

const GARBAGE = randomBytes(10 * 1024 * 1024);
const DIRECT = `/quilt/${WIRE_VERSION}/${SWARM_ID}/direct`;
const CONTROL = `/quilt/${WIRE_VERSION}/${SWARM_ID}/control`;
const ENTRIES = `quilt/${WIRE_VERSION}/${SWARM_ID}/entries`;

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  await Promise.all(cleanups.splice(0).map((cleanup) => cleanup()));
});

/** Opens a raw TCP connection to the mesh port and ignores resets. */
async function connectRaw(target: RecordingMesh): Promise<Socket> {
  const [, , , , port] = (target.mesh.addresses()[0] ?? '').split('/');
  const socket = connect(Number(port), '127.0.0.1');
  socket.on('error', () => {});
  cleanups.push(() => socket.destroy());
  await new Promise((resolve) => socket.once('connect', resolve));
  return socket;
}

/** Starts a bare libp2p node with valid keys and connects it to the mesh. */
async function startInsider(target: RecordingMesh): Promise<Libp2pHost> {
  const init = { privateKey: randomBytes(32), swarmKey: SWARM_KEY, swarmId: SWARM_ID, listen: [], seeds: [], handlers: undefined as never };
  const host = await createHost(init, { ...DEFAULT_MESH_LIMITS, gossipBytesMax: 64 * 1024 * 1024 }, [ENTRIES], {});
  await host.start();
  cleanups.push(() => host.stop());
  await host.dial(target.mesh.addresses().map((address) => multiaddr(address)));
  return host;
}

/** Opens a stream for the protocol and sends the chunks. The peer may reset the stream at any point. */
async function sendBytes(
  host: Libp2pHost,
  target: RecordingMesh,
  protocol: string,
  chunks: readonly Uint8Array[],
): Promise<{ isOpen: () => boolean; abort: () => void }> {
  const connection = host.getConnections()[0];
  if (connection === undefined) throw new Error('not connected');
  const stream = await connection.newStream(protocol);
  try {
    for (const chunk of chunks) if (!stream.send(chunk)) await stream.onDrain({ signal: AbortSignal.timeout(5000) });
  } catch {
    // The reset is expected.
  }
  return { isOpen: () => stream.status === 'open', abort: () => stream.abort(new Error('aborted mid-frame')) };
}

async function expectHonestService(target: RecordingMesh): Promise<void> {
  const honest = await startMesh();
  honest.mesh.learn(target.mesh.self, target.mesh.addresses());
  expect(await honest.mesh.send(target.mesh.self, text('honest'))).toBe(true);
  await until('the honest message arrived', () => target.messages.some((message) => fromText(message.bytes) === 'honest'));
  expect(target.messages).toHaveLength(1);
  const response = await honest.mesh.request(target.mesh.self, 'control', text('status'));
  expect(response.ok && fromText(response.value)).toBe('status');
}

describe('an outsider', () => {
  it('is rejected when it sends 10 MB of garbage', async () => {
    const target = await startMesh({ limits: { dialMsMax: 1000 } });
    const socket = await connectRaw(target);
    socket.write(GARBAGE);
    await until('it is rejected', () => target.mesh.counters().refusedConnections === 1);
    await expectHonestService(target);
    expect(target.ups).toHaveLength(1);
  });

  it('is disconnected after a timeout when it sends nothing or half a handshake', async () => {
    const target = await startMesh({ limits: { dialMsMax: 1000 } });
    await connectRaw(target);
    const half = await connectRaw(target);
    half.write(randomBytes(24));
    await until('both are rejected', () => target.mesh.counters().refusedConnections === 2);
    await expectHonestService(target);
  });
});

describe('an insider', () => {
  it('has its direct stream reset when it sends 10 MB of garbage', async () => {
    const target = await startMesh();
    const host = await startInsider(target);
    const stream = await sendBytes(host, target, DIRECT, [new Uint8Array([0xff, 0xff, 0xff, 0xff]), GARBAGE]);
    await until('it is rejected', () => target.mesh.counters().malformed === 1 && !stream.isOpen());
    await expectHonestService(target);
  });

  it('has its stream reset when a request is garbage or too large', async () => {
    const target = await startMesh({ limits: { requestBytesMax: 1000 } });
    const host = await startInsider(target);
    await sendBytes(host, target, CONTROL, [new Uint8Array([0x7f, 0, 0, 0]), GARBAGE]);
    await sendBytes(host, target, CONTROL, [new Uint8Array([0, 0, 3, 233]), new Uint8Array(1001)]);
    await until('both are rejected', () => target.mesh.counters().malformed === 2);
    await expectHonestService(target);
  });

  it('has its stream reset by the sweep when it stalls mid-frame or sends nothing', async () => {
    const target = await startMesh({ limits: { sweepMs: 50 } });
    const host = await startInsider(target);
    const stalled = await sendBytes(host, target, DIRECT, [new Uint8Array([0, 0, 1, 0]), new Uint8Array(10)]);
    const stalledRequest = await sendBytes(host, target, CONTROL, [new Uint8Array([0, 0, 1, 0]), new Uint8Array(10)]);
    const silent = await sendBytes(host, target, CONTROL, []);
    await until('all are rejected', () => target.mesh.counters().malformed === 3);
    await until('all are reset', () => !stalled.isOpen() && !stalledRequest.isOpen() && !silent.isOpen());
    await expectHonestService(target);
  });

  it('is counted when it aborts mid-frame', async () => {
    const target = await startMesh();
    const host = await startInsider(target);
    const half = await sendBytes(host, target, DIRECT, [new Uint8Array([0, 0, 1, 0]), new Uint8Array(10)]);
    // The bytes arrive before the reset, because a connection preserves order.
    half.abort();
    await until('it is counted', () => target.mesh.counters().malformed === 1);
    await expectHonestService(target);
  });

  it('does no harm by sending 10 MB of garbage as gossip', async () => {
    const target = await startMesh();
    const host = await startInsider(target);
    await sendBytes(host, target, '/meshsub/1.2.0', [GARBAGE]);
    await sendBytes(host, target, '/meshsub/1.2.0', [new Uint8Array([5, 1, 2, 3, 4, 5]), GARBAGE.subarray(0, 1000)]);
    expect(target.gossip).toEqual([]);
    await expectHonestService(target);
  });

  it('has oversized gossip rejected while smaller messages still pass', async () => {
    const target = await startMesh({ limits: { gossipBytesMax: 1000 } });
    const host = await startInsider(target);
    const gossip = host.services.gossip;
    gossip.subscribe(ENTRIES);
    await until('they gossip with each other', () => gossip.getSubscribers(ENTRIES).length === 1);
    await gossip.publish(ENTRIES, new Uint8Array(1001));
    await until('it is rejected', () => target.mesh.counters().refusedGossip === 1);
    await gossip.publish(ENTRIES, text('small'));
    await until('the small one arrived', () => target.gossip.length === 1);
    expect(target.gossip[0]?.text).toBe('small');
  });
});
