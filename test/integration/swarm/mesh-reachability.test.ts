// Tests address discovery, dial-back and relays between network namespaces, with the kernel's NAT and firewall.

import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { hostPortOf, isRelayedAddress } from '../../../node/base/multiaddr.ts';
import { ip, type LabHost } from '../../../tools/lab/network.ts';
import { openLayout } from '../../../tools/lab/network-layouts.ts';
import { needsNetworkHarness } from '../../support/faults/network-harness.ts';
import type { MeshCommand, MeshState } from '../../support/swarm/mesh-process.ts';
import { until } from '../../support/until.ts';

const lab = needsNetworkHarness();
const SCRIPT = fileURLToPath(new URL('../../support/swarm/mesh-process.ts', import.meta.url));

interface LabNode extends MeshState {
  send(command: MeshCommand): void;
  kill(): void;
}

async function startNode(host: LabHost | undefined, seed?: LabNode): Promise<LabNode> {
  const [program, ...args] = host!.inside;
  const child = spawn(program, [...args, process.execPath, SCRIPT, ...(seed?.addresses ?? [])], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  const kill = (): void => void child.kill('SIGKILL');
  onTestFinished(kill);
  const node = { kill, send: (command: MeshCommand): void => void child.send(command) } as LabNode;
  child.on('message', (state) => Object.assign(node, state));
  await until('the node has an address', () => node.addresses?.length > 0, 60_000);
  return node;
}

const announcedBy = ({ addresses }: LabNode): string[] => addresses.map((each) => (isRelayedAddress(each) ? 'relay' : hostPortOf(each)));

const deliver = (from: LabNode, to: LabNode, text: string, isRelay = false): Promise<unknown> =>
  until(`"${text}" arrives`, () => {
    from.send({ peer: to.self, addresses: to.addresses, isRelay, text });
    return to.texts.includes(text);
  });

it.skipIf(lab.isMissing)(lab.title('connects nodes behind any NAT without settings, also after the seed is gone'), async () => {
  const network = await openLayout('mixed', 5);
  onTestFinished(network.close);
  const hosts = network.loadHosts;
  // The shared address leads to a node, but only the first host's dial-back may accept it.
  const forwardPort = 'add rule inet lab inbound ip daddr 198.51.100.3 dnat to 10.78.3.2';
  network.router.run(['nft', forwardPort]);
  const seed = await startNode(network.seed);
  const [forwarded, neighbor, stranger] = await Promise.all([
    startNode(hosts[0], seed),
    startNode(hosts[4], seed),
    startNode(hosts[2], seed),
  ]);
  await expect.poll(() => announcedBy(forwarded)).toEqual(['198.51.100.3:4001', '10.78.3.2:4001']);
  await expect.poll(() => announcedBy(neighbor)).toEqual(['10.78.3.3:4001', 'relay']);
  await expect.poll(() => announcedBy(stranger)).toEqual(['10.78.5.2:4001', 'relay']);
  expect(forwarded.refusedConnections).toBe(0);

  await deliver(stranger, neighbor, 'through the seed');
  expect(neighbor.links[stranger.self]).toBe('relayed');
  await expect.poll(() => stranger.unreachable).toContain(neighbor.self);

  network.seed.disconnect();
  await deliver(forwarded, neighbor, 'by private address');
  await deliver(stranger, forwarded, 'by public address', true);
  expect([neighbor.links[forwarded.self], forwarded.links[stranger.self]]).toEqual(['direct', 'direct']);
  await deliver(stranger, neighbor, 'through another relay');
});

it.skipIf(lab.isMissing)(lab.title('connects IPv6-only hosts with many container networks, and notices an opened port'), async () => {
  const network = await openLayout('ipv6-only', 0);
  onTestFinished(network.close);
  for (const host of [network.seed, network.laptop]) {
    ip(host, 'link add docker0 up type veth peer name veth0', 'link set veth0 up');
    ip(host, ...Array.from({ length: 9 }, (_, index) => `address add 172.${17 + index}.0.1/16 dev docker0`));
  }
  const seed = await startNode(network.seed);
  await expect.poll(() => announcedBy(seed)).toHaveLength(8);
  expect(announcedBy(seed)[0]).toBe('[fd78:1::2]:4001');
  // The node reaches itself at the seed's container addresses, which come first here.
  const node = await startNode(network.laptop, { ...seed, addresses: seed.addresses.toReversed() });
  await expect.poll(() => announcedBy(node)).toContain('relay');
  network.router.run(['nft', 'flush chain inet lab forward']);
  await expect.poll(() => announcedBy(node)).not.toContain('relay');
  expect(announcedBy(node)[0]).toBe('[fd78:2::2]:4001');
});

it.skipIf(lab.isMissing)(lab.title('notices a port that is opened behind NAT after the seed is gone'), async () => {
  const network = await openLayout('mixed', 5);
  onTestFinished(network.close);
  const hosts = network.loadHosts;
  const seed = await startNode(network.seed);
  const [node, neighbor, outsider] = await Promise.all([startNode(hosts[0], seed), startNode(hosts[4], seed), startNode(hosts[1], seed)]);
  await expect.poll(() => announcedBy(node)).toEqual(['10.78.3.2:4001', 'relay']);
  await expect.poll(() => announcedBy(outsider)).toContain('198.51.100.4:4001');
  // The neighbor is asked first, and its dial-back to the private address must not end the search.
  await deliver(node, neighbor, 'inside the NAT');
  await deliver(node, outsider, 'across the NAT', true);

  seed.kill();
  await until('the seed is gone', () => node.links[seed.self] === 'closed');
  network.router.run(['nft', 'add rule inet lab inbound ip daddr 198.51.100.3 dnat to 10.78.3.2']);
  await until('the node drops its relay', () => !announcedBy(node).includes('relay'), 40_000);
  expect(announcedBy(node)).toEqual(['198.51.100.3:4001', '10.78.3.2:4001']);
});
