// Tests the effect of network faults on real packets, in dedicated network namespaces. Rates and delays depend on
// timing, so they are tested in test/long.

import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { HostProbe } from '../../../node/faults/fault.ts';
import { KERNEL_GRACE_MS } from '../../../node/faults/scout/network/nft-table.ts';
import { faultType as bandwidth } from '../../../node/faults/types/bandwidth.ts';
import { faultType as blip } from '../../../node/faults/types/blip.ts';
import { faultType as dependency } from '../../../node/faults/types/dependency.ts';
import { faultType as dns } from '../../../node/faults/types/dns.ts';
import { faultType as flap } from '../../../node/faults/types/flap.ts';
import { faultType as loss } from '../../../node/faults/types/loss.ts';
import { faultType as partition } from '../../../node/faults/types/partition.ts';
import { faultType as port } from '../../../node/faults/types/port.ts';
import {
  type Agent,
  expectReachability,
  type NetworkHarness,
  needsNetworkHarness,
  openNetworkHarness,
  PORTS,
  PUBLISHED_PORT,
} from '../../support/faults/network-harness.ts';
import { until } from '../../support/until.ts';

const need = needsNetworkHarness();
const { sip, ssh, redis, lifeline } = PORTS;
const noop = async (): Promise<void> => {};

/** Counts arriving datagrams with the receiver's kernel counter for a closed port, so that no buffer can overflow. */
async function countArrivals(from: Agent, to: Agent, count: number, address = to.address): Promise<number> {
  const readCounter = (): number => Number(/^Udp: \d+ (\d+)/m.exec(readFileSync(`/proc/${to.pid}/net/snmp`, 'utf8'))?.[1]);
  const before = readCounter();
  await from.ask('send', address, 9, count, 0);
  return readCounter() - before;
}

describe.skipIf(need.isMissing)(need.title('network faults'), () => {
  let harness: NetworkHarness;
  let local: Agent;
  let remote: Agent;
  let swarm: Agent;
  let container: Agent;
  beforeAll(async () => {
    harness = await openNetworkHarness();
    ({ here: local, there: remote, swarm, container } = harness);
    for (const address of [remote.address, remote.address6, swarm.address]) await expectReachability('open', local, 'tcp', address, sip);
    await expectReachability('open', container, 'tcp', remote.address, sip);
    await expectReachability('open', remote, 'tcp', local.address, PUBLISHED_PORT);
  });
  afterAll(() => harness.close());

  it('a blip cuts only the other zone off, for both address families and for containers, without errors at the sender', () =>
    harness.during(blip, { between: ['b', 'a'] }, async () => {
      await expectReachability('silent', local, 'udp', remote.address, sip);
      await expectReachability('silent', local, 'udp', remote.address6, sip);
      await expectReachability('silent', remote, 'tcp', local.address6, sip);
      await expectReachability('silent', container, 'tcp', remote.address, sip);
      await expectReachability('open', container, 'tcp', local.address, sip);
      await expectReachability('open', local, 'udp', swarm.address, sip);
    }));

  it('a partition from all leaves lifelines, ssh, neighbor discovery and host-local traffic intact', () =>
    harness.during(partition, 'all', async () => {
      await expectReachability('silent', local, 'tcp', swarm.address, sip);
      await expectReachability('silent', local, 'tcp', remote.address, lifeline);
      await expectReachability('silent', remote, 'tcp', local.address, PUBLISHED_PORT);
      await expectReachability('open', local, 'tcp', swarm.address, lifeline);
      await expectReachability('open', local, 'tcp', swarm.address6, lifeline);
      await expectReachability('open', remote, 'tcp', local.address, ssh);
      await expectReachability('open', local, 'tcp', local.address, sip);
      await expectReachability('open', local, 'tcp', container.address, sip);
    }));

  it.each(['in', 'out'])('a partition can be one-way: %s', (direction) =>
    harness.during(partition, { from: ['10.77.0.9/24', remote.address], direction, ssh: 'cut' }, async () => {
      const [blocked, free] = direction === 'in' ? [remote, local] : [local, remote];
      expect(await countArrivals(blocked, free, 20)).toBe(0);
      await until('the other direction is open', async () => (await countArrivals(free, blocked, 20)) > 0);
      await expectReachability('silent', remote, 'tcp', local.address, ssh);
    }),
  );

  it('drops the requested fraction within 5 %, including forwarded packets', () =>
    harness.during(loss, '60%', async () => {
      // 5 % is six standard deviations.
      for (const [from, to] of [
        [local, remote],
        [remote, local],
        [container, remote],
      ] as const) {
        const lost = 1 - (await countArrivals(from, to, 10_000)) / 10_000;
        expect(Math.abs(lost / 0.6 - 1)).toBeLessThan(0.05);
      }
    }));

  it.each([
    ['silent', 'silent'],
    ['refusing', 'ECONNREFUSED'],
  ])('a dependency is %s wherever it runs', (mode, expected) =>
    harness.during(dependency, { name: 'redis', mode }, async () => {
      for (const address of [remote.address, remote.address6, '127.0.0.1', '::1'])
        await expectReachability(expected, local, 'tcp', address, redis);
      await expectReachability(expected, container, 'tcp', remote.address, redis);
      await expectReachability(expected, remote, 'tcp', local.address, redis);
      await expectReachability('open', local, 'tcp', remote.address, sip);
    }),
  );

  it('a name server given by host name stops responding', () =>
    harness.during(dns, { peers: 'localhost' }, async () => {
      await expectReachability('silent', local, 'udp', '127.0.0.1', PORTS.dns);
      await expectReachability('silent', local, 'tcp', '127.0.0.1', PORTS.dns);
      await expectReachability('open', local, 'udp', remote.address, PORTS.dns);
    }));

  it("closes the host's own ports, also a published one", () =>
    harness.during(port, ['5000-5100', PUBLISHED_PORT], async () => {
      await expectReachability('ECONNREFUSED', remote, 'tcp', local.address, sip);
      await expectReachability('ECONNREFUSED', remote, 'udp', local.address6, sip);
      await expectReachability('ECONNREFUSED', remote, 'tcp', local.address, PUBLISHED_PORT);
      await expectReachability('ECONNREFUSED', local, 'tcp', '127.0.0.1', sip);
      await expectReachability('open', local, 'tcp', remote.address, sip);
    }));

  it('a saturated bandwidth limit delays neither the lifeline nor other peers', () =>
    harness.during(bandwidth, { rate: '1kbit', peers: swarm.address }, async () => {
      expect(await countArrivals(local, swarm, 100)).toBeLessThan(20);
      await expectReachability('open', local, 'tcp', swarm.address, lifeline);
      await expectReachability('open', local, 'udp', remote.address, sip);
    }));

  it('accepts a hundred peers and lifelines, and a duration of a week', () => {
    const addresses = Array.from({ length: 100 }, (_, index) => `10.77.0.${index + 1}`);
    const swarmListeners = addresses.map((address, index) => ({ address, port: lifeline + index }));
    const large = { peers: [{ labels: { zone: 'b' }, addresses }], swarmListeners, forMs: 7 * 86_400_000 };
    return harness.during(partition, { from: { zone: 'b' } }, () => expectReachability('silent', local, 'tcp', remote.address, sip), large);
  });

  it('the kernel ends a fault that is never healed', () =>
    harness.during(partition, 'all', () => expectReachability('open', local, 'tcp', remote.address, sip), {
      forMs: 1000 - KERNEL_GRACE_MS,
    }));

  it('rejects a fault that would hit only the lifeline, no traffic at all, or a foreign qdisc', async () => {
    await expect(harness.during(partition, { from: swarm.address, ports: lifeline }, noop)).rejects.toThrow('own connection to the swarm');
    await expect(harness.during(dependency, { name: 'x', ports: lifeline }, noop)).rejects.toThrow('own connection to the swarm');
    await expect(harness.during(partition, { from: { zone: 'c' } }, noop)).rejects.toThrow('no other host has zone c');
    await expect(harness.during(partition, '127.0.0.1', noop)).rejects.toThrow('none of this traffic leaves');
    await expect(harness.during(loss, { percentage: '1%', interfaces: 'eth1' }, noop)).rejects.toThrow('no interface eth1');
    await expect(harness.during(bandwidth, { rate: '1Mbit', interfaces: 'docker0' }, noop)).rejects.toThrow('would be lost (pfifo 1:)');
  });

  it('reports what a host lacks', async () => {
    const options = port.options.parse(sip);
    const unprivileged: HostProbe = {
      ...harness.host,
      query: ({ run }) => harness.host.query({ run: ['setpriv', '--bounding-set=-net_admin', ...run] }),
    };
    expect(await port.missingPrerequisite?.(harness.host, options)).toBeNull();
    expect(await port.missingPrerequisite?.(unprivileged, options)).toContain('CAP_NET_ADMIN');
  });
});

describe('options of network faults', () => {
  it.each([
    { from: '10.0.0.1 }; flush ruleset' },
    { from: '10.0.0.1\n' },
    { from: '10.0.0.256' },
    { from: '10.0.0.0/33' },
    { from: 'fe80::1%eth0' },
    { from: '--help' },
    { from: {} },
    { from: [] },
    { ports: '80 accept' },
    { ports: '90-80' },
    { ports: 65_536 },
    { interfaces: 'eth0" drop' },
    { interfaces: 'eth*' },
  ])('%j is rejected', (overrides) => {
    expect(partition.options.safeParse({ from: 'all', ...overrides }).success).toBe(false);
  });

  it('have a description', () => {
    const flapping = flap.options.parse({ down: '2s', up: '3s', from: { zone: 'b' }, ports: [81, '5-80', 443] });
    expect(flap.describe(flapping)).toBe('alternately 2s down and 3s up, to and from zone b (ports 5-81, 443)');
    expect(dependency.describe(dependency.options.parse({ name: 'redis', ports: 7000 }))).toBe('redis (TCP 7000) does not respond');
    expect(() => dependency.options.parse('zookeper')).toThrow('did you mean zookeeper?');
  });
});

describe.skipIf(need.isMissing)(need.title('network faults on a host with a VXLAN tunnel'), () => {
  const [INNER_HERE, INNER_THERE] = ['10.99.0.1', '10.99.0.2'];
  const COUNT = 2000;
  let harness: NetworkHarness;
  beforeAll(async () => {
    harness = await openNetworkHarness();
    const { here, there } = harness;
    for (const [host, peer, inner] of [
      [here, there, INNER_HERE],
      [there, here, INNER_THERE],
    ] as const) {
      const commands = [`link add vx0 up type vxlan id 7 dstport 4789 remote ${peer.address}`, `address add ${inner}/24 dev vx0`];
      host.run(['ip', '-batch', '-'], `${commands.join('\n')}\n`);
    }
    here.run(['ip', '-batch', '-'], 'link add eth1 up type veth peer name eth1-peer\naddress add 10.98.0.1/24 dev eth1\n');
    await expectReachability('open', here, 'tcp', INNER_THERE, sip);
    // The tunnel carries ARP as UDP, so a loss would otherwise hold packets back until the next attempt.
    for (const [host, inner] of [
      [here, INNER_THERE],
      [there, INNER_HERE],
    ] as const)
      host.run(['ip', 'neighbor', 'change', inner, 'dev', 'vx0', 'nud', 'permanent']);
  });
  afterAll(() => harness.close());

  // Once leaves 1,000 packets with a standard deviation of 22, and twice leaves 500.
  it.each([
    {},
    { protocol: 'udp' },
    { ports: 9 },
    { ports: [9, '1024-4788', '4790-65535'] },
    { ports: [9, 4789] },
    { peers: INNER_THERE },
    { peers: { zone: 'b' } },
    { peers: '0.0.0.0/0' },
    { interfaces: 'vx0' },
    { interfaces: ['vx0', 'eth0'] },
    { interfaces: ['vx0', 'eth1'] },
  ])('a loss of %j applies once in each direction', (selection) =>
    harness.during(loss, { percentage: '50%', ...selection }, async () => {
      const { here, there } = harness;
      expect(Math.abs((await countArrivals(here, there, COUNT, INNER_THERE)) - COUNT / 2)).toBeLessThan(200);
      expect(Math.abs((await countArrivals(there, here, COUNT, INNER_HERE)) - COUNT / 2)).toBeLessThan(200);
    }),
  );

  it.each([
    [{}, ['eth0']],
    [{ peers: INNER_THERE }, ['vx0']],
    [{ ports: 9 }, ['vx0']],
  ])('a queue for %j holds each packet only on %j', (selection, expected) =>
    harness.during(bandwidth, { rate: '10Gbit', ...selection }, async () => {
      await harness.here.ask('send', INNER_THERE, 9, 100, 0);
      const qdiscs: { kind: string; dev: string; packets: number }[] = JSON.parse(harness.here.run(['tc', '-s', '-j', 'qdisc', 'show']));
      expect(qdiscs.filter(({ kind, packets }) => kind === 'bfifo' && packets > 0).map(({ dev }) => dev)).toEqual(expected);
    }),
  );

  it('a partition from an inner address, and a dependency behind the tunnel, still hit', async () => {
    const isCut = () => expectReachability('silent', harness.here, 'tcp', INNER_THERE, redis);
    await harness.during(partition, INNER_THERE, isCut);
    await harness.during(dependency, 'redis', isCut);
  });
});
