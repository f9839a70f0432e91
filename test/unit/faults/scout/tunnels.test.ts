// Tests the changes that `delay` plans on hosts with tunnels and stacked interfaces, which not every kernel can create.

import { expect, it } from 'vitest';
import type { HostCommand, HostFaultContext } from '../../../../node/faults/fault.ts';
import { MONITOR_ONLY } from '../../../../node/faults/scout/scout-file.ts';
import { faultType as delay } from '../../../../node/faults/types/delay.ts';

const linkOf = (ifname: string, kind?: string, data?: object, rest: object = {}): object => ({
  ifname,
  ...(kind && { linkinfo: { info_kind: kind, info_data: data } }),
  addr_info: 'master' in rest ? [] : [{ local: '192.0.2.1', scope: 'global' }],
  ...rest,
});
const eth0 = linkOf('eth0');
const OUTPUTS: Readonly<Record<string, string>> = {
  tc: '[]',
  bridge: 'aa:aa:aa:aa:aa:02 dst 192.0.2.2 self permanent\naa:aa:aa:aa:aa:03 dst 192.0.2.3 self permanent\n',
  wg: 'a2V5=\t192.0.2.2:51820\nb3RoZXI=\t[2001:db8::3]:51820\nbm9uZQ==\t(none)\n',
};

async function planOf(links: readonly object[], options: object = {}): Promise<{ queues: string[]; rules: string }> {
  const context: HostFaultContext = {
    runId: 'r1',
    seed: 1,
    file: MONITOR_ONLY,
    host: {
      query: async ({ run: [program = ''] }) => ({
        code: 0,
        out: program === 'ip' ? JSON.stringify(links) : (OUTPUTS[program] ?? ''),
        err: '',
      }),
    },
    tag: 'quilt_1',
    forMs: 1000,
    labels: {},
    peers: [{ labels: { zone: 'b' }, addresses: ['192.0.2.2', '10.0.0.2'] }],
    swarmListeners: [],
  };
  const changes = await delay.changes(delay.options.parse({ by: '100ms', ...options }), context);
  if (!changes.ok) throw new Error(changes.problems[0]?.message);
  const commands = changes.value.flatMap(({ make }) => make as HostCommand[]);
  return {
    queues: commands.flatMap(({ input = '' }) => /dev (\S+) parent \w+:1 netem/.exec(input)?.[1] ?? []),
    rules: commands.at(-1)?.run.join('') ?? '',
  };
}

it.each(['vxlan', 'geneve', 'gre', 'ipip', 'wireguard', 'tun'])('delays all traffic only below a tunnel of the kind %s', async (kind) => {
  const { queues, rules } = await planOf([eth0, linkOf('t0', kind)]);
  expect(queues).toEqual(['eth0']);
  expect(rules).toContain('oifname "t0" accept');
});

it.each([
  ['a bridge over a tunnel', [eth0, linkOf('br0', 'bridge'), linkOf('vx0', 'vxlan', {}, { master: 'br0' })], {}, ['eth0']],
  ['a bridge over a bond', [linkOf('br0', 'bridge'), linkOf('bond0', 'bond', {}, { master: 'br0' })], {}, ['br0']],
  ['a tunnel that is the only way out', [linkOf('wg0', 'wireguard')], {}, ['wg0']],
  ['a tunnel from another namespace', [eth0, linkOf('vx0', 'vxlan', {}, { link_netnsid: 0 })], {}, ['eth0', 'vx0']],
  ['a tunnel and one of two ways out', [eth0, linkOf('eth1'), linkOf('t0', 'tun')], { interfaces: ['eth1', 't0'] }, ['eth1', 't0']],
  ['an inner address', [eth0, linkOf('gre1', 'gre', { remote: '192.0.2.2' })], { peers: '10.0.0.2' }, ['eth0', 'gre1']],
  ['both addresses', [eth0, linkOf('gre1', 'gre', { remote: '192.0.2.2' })], { peers: { zone: 'b' } }, ['eth0']],
  ['every end of WireGuard', [eth0, linkOf('wg0', 'wireguard')], { peers: ['192.0.2.0/24', '2001:db8::/32'] }, ['eth0']],
  ['UDP inside GRE', [eth0, linkOf('gre1', 'gre')], { protocol: 'udp' }, ['eth0', 'gre1']],
])('chooses the interfaces for %s', async (_, links, options, expected) => {
  expect((await planOf(links, options)).queues).toEqual(expected);
});

it.each(['vxlan', 'wireguard'])('spares the inner address of the one selected end of %s', async (kind) => {
  const { rules } = await planOf([eth0, linkOf('t0', kind)], { peers: { zone: 'b' } });
  expect(rules).toContain('oifname "t0" ip daddr { 192.0.2.2, 10.0.0.2 } accept');
});

it('gives a VLAN a class that the interface below it does not have', async () => {
  const { rules } = await planOf([eth0, linkOf('eth0.7', 'vlan', {}, { link: 'eth0' })]);
  expect(rules.match(/oifname \S+ meta priority set \S+/g)).toEqual([
    'oifname "eth0" meta priority set 1001:1',
    'oifname "eth0.7" meta priority set 1002:1',
  ]);
});
