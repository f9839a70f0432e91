// Tests how a mesh listens, ranks its addresses, dials a peer that has several, and limits dial-back requests.

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import type { Connection } from '@libp2p/interface';
import { streamPair } from '@libp2p/utils';
import { multiaddr } from '@multiformats/multiaddr';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { AddressRace } from '../../../node/adapters/mesh/address-race.ts';
import { dialProblem, parseAddresses } from '../../../node/adapters/mesh/dial.ts';
import { requestDialBack, serveDialBacks } from '../../../node/adapters/mesh/dial-back.ts';
import { rankAddresses } from '../../../node/adapters/mesh/interfaces.ts';
import { DEFAULT_MESH_LIMITS } from '../../../node/adapters/mesh/limits.ts';
import { listenEverywhere } from '../../../node/adapters/mesh/listen.ts';
import { newCounters } from '../../../node/adapters/mesh/types.ts';
import { warnOfLoopbackTicket } from '../../../node/app/options/listen-option.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { startMesh, stopMesh, text } from '../../support/swarm/mesh-helpers.ts';
import { until } from '../../support/until.ts';

/** Longer than the test's own timeout, so that a test fails if it waits for a dial to end. */
const ENDLESS = { dialMsMax: 3_600_000 };

describe('a dial', () => {
  it('does not hold up messages once the peer has connected inbound, and does not call a slow peer unreachable', async () => {
    const silentServer = createServer((socket) => onTestFinished(() => void socket.destroy())).listen(0, '127.0.0.1');
    onTestFinished(() => void silentServer.close());
    const [a, b] = await Promise.all([startMesh({ limits: ENDLESS }), startMesh(), once(silentServer, 'listening')]);
    a.mesh.learn(b.mesh.self, [`/ip4/127.0.0.1/tcp/${(silentServer.address() as AddressInfo).port}`]);
    const sent = a.mesh.send(b.mesh.self, text('early'));
    await once(silentServer, 'connection');
    await b.mesh.dial(a.mesh.self, a.mesh.addresses());
    expect(await sent).toBe(true);
    expect(a.unreachable).toEqual([]);
  });

  it('goes only to TCP addresses, and never to a local socket', async () => {
    const { self } = (await startMesh()).mesh;
    const tcp = ['/ip4/127.0.0.1/tcp/1', '/ip6/::1/tcp/1', '/dns4/localhost/tcp/1', `/ip4/127.0.0.1/tcp/1/p2p/${self}/p2p-circuit`];
    const others = ['/unix/%2Ftmp%2Fx.sock', `/unix/%2Ftmp%2Fx.sock/p2p/${self}/p2p-circuit`];
    expect(parseAddresses(self, [...others, ...tcp]).map(String)).toEqual(tcp.map((address) => `${address}/p2p/${self}`));
  });

  it('reports a peer that refuses connections as unreachable', async () => {
    const [a, b] = await Promise.all([startMesh(), startMesh()]);
    const addresses = b.mesh.addresses();
    await stopMesh(b);
    await a.mesh.dial(b.mesh.self, addresses);
    expect(a.unreachable).toEqual([b.mesh.self]);
  });

  it('overlaps connection attempts, but runs one handshake at a time', async () => {
    const accepted = Promise.withResolvers<void>();
    const firstHandshake = Promise.withResolvers<void>();
    const attempts: string[] = [];
    const handshakes: string[] = [];
    const race = new AddressRace({
      staggerMs: 1,
      attemptMsMax: ENDLESS.dialMsMax,
      onFailure: () => {},
      async connect(address, _signal, onAccepted) {
        attempts.push(address);
        await (address === 'dropped' ? new Promise(() => {}) : accepted.promise);
        await onAccepted();
        if (handshakes.push(address) === 1) await firstHandshake.promise;
      },
    });
    race.add(['dropped', 'other node']);
    race.add(['dropped', 'right']);
    await expect.poll(() => attempts).toEqual(['dropped', 'other node', 'right']);
    accepted.resolve();
    await until('a handshake has begun', () => handshakes.length > 0);
    expect(handshakes).toEqual(['other node']);
    firstHandshake.reject(new Error('unexpected peer'));
    await expect.poll(() => handshakes).toEqual(['other node', 'right']);
  });

  it('is explained by the best address with a route, and names the others', () => {
    const failures = [
      { address: '/ip6/2001:db8::1/tcp/4001', error: new Error('ENETUNREACH'), wasAccepted: false },
      { address: '/ip4/192.0.2.1/tcp/4001', error: new Error('ECONNREFUSED'), wasAccepted: false },
      { address: '/ip4/172.17.0.1/tcp/4001', error: new Error('UnexpectedPeer'), wasAccepted: true },
    ];
    const addresses = failures.map(({ address }) => address);
    expect(dialProblem(addresses, failures).message).toBe(
      'nothing is listening at that address (192.0.2.1:4001; also tried [2001:db8::1]:4001, 172.17.0.1:4001)',
    );
    expect(dialProblem(addresses.slice(0, 1), failures).message).toBe('this machine has no route to that address ([2001:db8::1]:4001)');
  });
});

describe('a dial-back', () => {
  function startObserver(remoteAddress: string, overrides: Partial<Connection> = {}) {
    const send = vi.fn();
    const serve = serveDialBacks({ ...DEFAULT_MESH_LIMITS, sweepMs: ENDLESS.dialMsMax }, newCounters(), send);
    const connection = { direct: true, direction: 'inbound', remoteAddr: multiaddr(remoteAddress), ...overrides } as Connection;
    const request = async (port: number) => {
      const [outbound, inbound] = await streamPair();
      const [observation] = await Promise.all([requestDialBack(outbound, port, ENDLESS.dialMsMax), serve(inbound, connection)]);
      return observation;
    };
    return { send, request };
  }

  it('goes to the source address of the request, and is not repeated at once', async () => {
    const { send, request } = startObserver('/ip4/192.0.2.7/tcp/50000');
    const observation = await request(4001);
    expect(observation?.address).toBe('/ip4/192.0.2.7/tcp/4001');
    expect(await request(4002)).toBeNull();
    expect(send.mock.calls).toEqual([['192.0.2.7', 4001, Buffer.from(observation?.token ?? '', 'hex'), expect.any(Number)]]);
  });

  it.each([
    ['a tunnel', '/ip4/127.0.0.1/tcp/50000', {}],
    ['an IPv6 tunnel', '/ip6/::1/tcp/50000', {}],
    ['a relay', '/ip4/192.0.2.7/tcp/4001/p2p-circuit', { direct: false }],
    ['a connection to a name that the requester chose', '/dns4/host.example/tcp/4001', { direction: 'outbound' }],
  ] as const)('is refused through %s', async (_name, address, overrides) => {
    const { send, request } = startObserver(address, overrides);
    expect(await request(4001)).toBeNull();
    expect(send).not.toHaveBeenCalled();
  });
});

describe('the default listeners', () => {
  it.each([
    ['both families', /^$/, ['/ip4/0.0.0.0/tcp/4001', '/ip6/::/tcp/4001']],
    ['no IPv6', /ip6/, ['/ip4/0.0.0.0/tcp/4001']],
    ['no IPv4', /ip4/, ['/ip6/::/tcp/4001']],
    ['the port in use', /4001/, ['/ip4/0.0.0.0/tcp/50000', '/ip6/::/tcp/50000']],
  ])('open on a host with %s', async (_name, unavailable, expected) => {
    const listening: string[] = [];
    const listen = async (address: string): Promise<void> => {
      if (unavailable.test(address)) throw new Error('cannot listen');
      listening.push(address.replace(/\/0$/, `/${50_000 + listening.length}`));
    };
    await listenEverywhere({ listen, listenAddresses: () => listening }, { preferredPort: 4001 });
    expect(listening).toEqual(expected);
  });

  it('fail if a required port is in use, and take it if it is free', async () => {
    const listen = { preferredPort: await freePort(), isRequired: true };
    const { mesh } = await startMesh({ listen });
    expect(new Set(mesh.listenAddresses().map((address) => Number(address.split('/')[4])))).toEqual(new Set([listen.preferredPort]));
    await expect(startMesh({ listen })).rejects.toThrow('QUILT_PORT_IN_USE');
  });

  it('fall back to a free port, and reject an invalid one', async () => {
    const first = await startMesh();
    const preferredPort = Number(first.mesh.addresses()[0]?.split('/')[4]);
    const second = await startMesh({ listen: { preferredPort } });
    expect((await first.mesh.dial(second.mesh.self, second.mesh.listenAddresses().slice(0, 1))).ok).toBe(true);
    await expect(startMesh({ listen: { preferredPort: Number.NaN } })).rejects.toThrow('QUILT_ADDRESS');
  });
});

it('ranks the uplink first, then other interfaces, further addresses and container networks', () => {
  const assigned = (...hosts: string[]) => hosts.map((address) => ({ address, family: address.includes(':') ? 'IPv6' : 'IPv4' }));
  const byName = {
    lo: assigned('127.0.0.1'),
    docker0: assigned('172.17.0.1'),
    'br-1': assigned('172.17.0.1'),
    wg0: assigned('10.8.0.2'),
    'br-lan': assigned('192.0.2.5', '2001:db8::1', '2001:db8::2'),
  };
  const addresses = Object.values(byName).flatMap((list) => list.map(({ address, family }) => `/ip${family.at(-1)}/${address}/tcp/1`));
  const hosts = rankAddresses(addresses, { byName, uplinks: ['br-lan'] }).map((address) => address.split('/')[2]);
  expect(hosts).toEqual(['192.0.2.5', '2001:db8::1', '10.8.0.2', '2001:db8::2', '172.17.0.1']);
});

it('warns of a ticket with only loopback addresses, unless the operator chose them', () => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const loopback = '/ip4/127.0.0.1/tcp/4001';
  warnOfLoopbackTicket([loopback], { listen: loopback });
  warnOfLoopbackTicket(['/ip6/2001:db8::1/tcp/4001'], {});
  warnOfLoopbackTicket([loopback, '/ip6/::1/tcp/4001'], {});
  expect(write.mock.calls.map(([line]) => line)).toEqual([expect.stringContaining('holds only 127.0.0.1:4001 and [::1]:4001')]);
});
