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
const nothing = async (): Promise<void> => {};

/** Counts arriving datagrams with the receiver's kernel counter for a closed port, so that no buffer can overflow. */
async function arriving(from: Agent, to: Agent, count: number): Promise<number> {
  const counted = (): number => Number(/^Udp: \d+ (\d+)/m.exec(readFileSync(`/proc/${to.pid}/net/snmp`, 'utf8'))?.[1]);
  const before = counted();
  await from.ask('send', to.address, 9, count, 0);
  return counted() - before;
}

describe.skipIf(need.isMissing)(need.title('network faults'), () => {
  let lab: NetworkHarness;
  let here: Agent;
  let there: Agent;
  let swarm: Agent;
  let container: Agent;
  beforeAll(async () => {
    lab = await openNetworkHarness();
    ({ here, there, swarm, container } = lab);
    for (const address of [there.address, there.address6, swarm.address]) await expectReachability('open', here, 'tcp', address, sip);
    await expectReachability('open', container, 'tcp', there.address, sip);
    await expectReachability('open', there, 'tcp', here.address, PUBLISHED_PORT);
  });
  afterAll(() => lab.close());

  it('a blip cuts only the other zone off, for both address families and for containers, without errors at the sender', () =>
    lab.during(blip, { between: ['b', 'a'] }, async () => {
      await expectReachability('silent', here, 'udp', there.address, sip);
      await expectReachability('silent', here, 'udp', there.address6, sip);
      await expectReachability('silent', there, 'tcp', here.address6, sip);
      await expectReachability('silent', container, 'tcp', there.address, sip);
      await expectReachability('open', container, 'tcp', here.address, sip);
      await expectReachability('open', here, 'udp', swarm.address, sip);
    }));

  it('a partition from all leaves lifelines, ssh, neighbor discovery and host-local traffic intact', () =>
    lab.during(partition, 'all', async () => {
      await expectReachability('silent', here, 'tcp', swarm.address, sip);
      await expectReachability('silent', here, 'tcp', there.address, lifeline);
      await expectReachability('silent', there, 'tcp', here.address, PUBLISHED_PORT);
      await expectReachability('open', here, 'tcp', swarm.address, lifeline);
      await expectReachability('open', here, 'tcp', swarm.address6, lifeline);
      await expectReachability('open', there, 'tcp', here.address, ssh);
      await expectReachability('open', here, 'tcp', here.address, sip);
      await expectReachability('open', here, 'tcp', container.address, sip);
    }));

  it.each(['in', 'out'])('a partition can be one-way: %s', (direction) =>
    lab.during(partition, { from: ['10.77.0.9/24', there.address], direction, ssh: 'cut' }, async () => {
      const [blocked, free] = direction === 'in' ? [there, here] : [here, there];
      expect(await arriving(blocked, free, 20)).toBe(0);
      await until('the other direction is open', async () => (await arriving(free, blocked, 20)) > 0);
      await expectReachability('silent', there, 'tcp', here.address, ssh);
    }),
  );

  it('drops the requested fraction within 5 %, including forwarded packets', () =>
    lab.during(loss, '60%', async () => {
      // 5 % is six standard deviations.
      for (const [from, to] of [
        [here, there],
        [there, here],
        [container, there],
      ] as const) {
        const lost = 1 - (await arriving(from, to, 10_000)) / 10_000;
        expect(Math.abs(lost / 0.6 - 1)).toBeLessThan(0.05);
      }
    }));

  it.each([
    ['silent', 'silent'],
    ['refusing', 'ECONNREFUSED'],
  ])('a dependency is %s wherever it runs', (mode, found) =>
    lab.during(dependency, { name: 'redis', mode }, async () => {
      for (const address of [there.address, there.address6, '127.0.0.1', '::1'])
        await expectReachability(found, here, 'tcp', address, redis);
      await expectReachability(found, container, 'tcp', there.address, redis);
      await expectReachability(found, there, 'tcp', here.address, redis);
      await expectReachability('open', here, 'tcp', there.address, sip);
    }),
  );

  it('a name server given by host name stops responding', () =>
    lab.during(dns, { peers: 'localhost' }, async () => {
      await expectReachability('silent', here, 'udp', '127.0.0.1', PORTS.dns);
      await expectReachability('silent', here, 'tcp', '127.0.0.1', PORTS.dns);
      await expectReachability('open', here, 'udp', there.address, PORTS.dns);
    }));

  it("closes the host's own ports, also a published one", () =>
    lab.during(port, ['5000-5100', PUBLISHED_PORT], async () => {
      await expectReachability('ECONNREFUSED', there, 'tcp', here.address, sip);
      await expectReachability('ECONNREFUSED', there, 'udp', here.address6, sip);
      await expectReachability('ECONNREFUSED', there, 'tcp', here.address, PUBLISHED_PORT);
      await expectReachability('ECONNREFUSED', here, 'tcp', '127.0.0.1', sip);
      await expectReachability('open', here, 'tcp', there.address, sip);
    }));

  it('a saturated bandwidth limit delays neither the lifeline nor other peers', () =>
    lab.during(bandwidth, { rate: '1kbit', peers: swarm.address }, async () => {
      expect(await arriving(here, swarm, 100)).toBeLessThan(20);
      await expectReachability('open', here, 'tcp', swarm.address, lifeline);
      await expectReachability('open', here, 'udp', there.address, sip);
    }));

  it('accepts a hundred peers and lifelines, and a duration of a week', () => {
    const addresses = Array.from({ length: 100 }, (_, index) => `10.77.0.${index + 1}`);
    const swarmListeners = addresses.map((address, index) => ({ address, port: lifeline + index }));
    const large = { peers: [{ labels: { zone: 'b' }, addresses }], swarmListeners, forMs: 7 * 86_400_000 };
    return lab.during(partition, { from: { zone: 'b' } }, () => expectReachability('silent', here, 'tcp', there.address, sip), large);
  });

  it('the kernel ends a fault that is never healed', () =>
    lab.during(partition, 'all', () => expectReachability('open', here, 'tcp', there.address, sip), { forMs: 1000 - KERNEL_GRACE_MS }));

  it('rejects a fault that would hit only the lifeline, no traffic at all, or a foreign qdisc', async () => {
    await expect(lab.during(partition, { from: swarm.address, ports: lifeline }, nothing)).rejects.toThrow('own connection to the swarm');
    await expect(lab.during(dependency, { name: 'x', ports: lifeline }, nothing)).rejects.toThrow('own connection to the swarm');
    await expect(lab.during(partition, { from: { zone: 'c' } }, nothing)).rejects.toThrow('no other host has zone c');
    await expect(lab.during(partition, '127.0.0.1', nothing)).rejects.toThrow('none of this traffic leaves');
    await expect(lab.during(loss, { share: '1%', interfaces: 'eth1' }, nothing)).rejects.toThrow('no interface eth1');
    await expect(lab.during(bandwidth, { rate: '1Mbit', interfaces: 'docker0' }, nothing)).rejects.toThrow('would be lost (pfifo 1:)');
  });

  it('reports what a host lacks', async () => {
    const options = port.options.parse(sip);
    const powerless: HostProbe = {
      ...lab.host,
      query: ({ run }) => lab.host.query({ run: ['setpriv', '--bounding-set=-net_admin', ...run] }),
    };
    expect(await port.missingPrerequisite(lab.host, options)).toBeNull();
    expect(await port.missingPrerequisite(powerless, options)).toContain('CAP_NET_ADMIN');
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
  ])('%j is rejected', (written) => {
    expect(partition.options.safeParse({ from: 'all', ...written }).success).toBe(false);
  });

  it('have a description', () => {
    const flapping = flap.options.parse({ down: '2s', up: '3s', from: { zone: 'b' }, ports: [81, '5-80', 443] });
    expect(flap.describe(flapping)).toBe('alternately 2s down and 3s up, to and from zone b (ports 5-81, 443)');
    expect(dependency.describe(dependency.options.parse({ name: 'redis', ports: 7000 }))).toBe('redis (TCP 7000) does not respond');
    expect(() => dependency.options.parse('zookeper')).toThrow('did you mean zookeeper?');
  });
});
