// Tests that a node which took the mesh port by default hands it to a later node that names it, and that both swarms work
// afterward. Only the test in a network namespace uses the real default port.

import { spawn } from 'node:child_process';
import { existsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { handoverPathOf } from '../../../node/adapters/mesh/port-handover.ts';
import { listenOf } from '../../../node/app/options/listen-option.ts';
import { tcpPartsOf } from '../../../node/base/multiaddr.ts';
import { openNetwork } from '../../../tools/lab/network.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { needsNetworkHarness } from '../../support/faults/network-harness.ts';
import { builtProgram } from '../../support/shared-build.ts';
import { fromText, type RecordingMesh, startMesh, stopMesh, text } from '../../support/swarm/mesh-helpers.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const lab = needsNetworkHarness();
const portsOf = (addresses: readonly string[]): number[] => [...new Set(addresses.map((address) => tcpPartsOf(address).port))];
const onLoopback = (port: number): string[] => [`/ip4/127.0.0.1/tcp/${port}`];
const ipv4PortsOf = (addresses: readonly string[]): number[] => portsOf(addresses.filter((address) => address.startsWith('/ip4/')));

async function startHolder() {
  const port = await freePort();
  const onHandover = vi.fn();
  const holder = await startMesh({ listen: { preferredPort: port, onHandover } });
  const [standbyPort = 0] = portsOf(holder.mesh.listenAddresses());
  return { port, standbyPort, onHandover, holder };
}

async function expectEcho(from: RecordingMesh, to: RecordingMesh): Promise<void> {
  const response = await from.mesh.request(to.mesh.self, 'control', text('ping'));
  expect(response.ok && fromText(response.value)).toBe('ping');
}

describe('a node on the default port', () => {
  it('announces only that port, and adds its standby port to the ticket', async () => {
    const { port, standbyPort, holder } = await startHolder();
    expect(portsOf(holder.mesh.addresses())).toEqual([port]);
    expect(ipv4PortsOf(holder.mesh.ticketAddresses())).toEqual([port, standbyPort]);
    expect(statSync(handoverPathOf(port)).mode & 0o777).toBe(0o600);
    await stopMesh(holder);
    expect(existsSync(handoverPathOf(port))).toBe(false);
  });

  it('hands it to a node that names it, keeps its connections, and accepts new ones on the standby port', async () => {
    const { port, standbyPort, onHandover, holder } = await startHolder();
    const early = await startMesh();
    await early.mesh.dial(holder.mesh.self, onLoopback(port));
    const claimant = await startMesh({ listen: onLoopback(port) });
    expect(portsOf(claimant.mesh.addresses())).toEqual([port]);
    expect(onHandover.mock.calls).toEqual([[standbyPort]]);
    expect(ipv4PortsOf(holder.mesh.addresses())).toEqual([standbyPort]);
    await expectEcho(early, holder);
    expect(early.downs).toEqual([]);
    // The claimant finds itself at the first of these addresses.
    await claimant.mesh.dial(holder.mesh.self, [...onLoopback(port), ...onLoopback(standbyPort)]);
    await expectEcho(claimant, holder);
    await expect(startMesh({ listen: onLoopback(port) })).rejects.toThrow('QUILT_PORT_IN_USE');
  });

  it('keeps it from another default node, and from one whose address is wrong', async () => {
    const { port, onHandover, holder } = await startHolder();
    const second = await startMesh({ listen: { preferredPort: port, onHandover } });
    expect(portsOf(second.mesh.ticketAddresses())).not.toContain(port);
    await expect(startMesh({ listen: [`/ip4/203.0.113.9/tcp/${port}`] })).rejects.toThrow('QUILT_LISTEN_FAILED');
    expect([portsOf(holder.mesh.addresses()), onHandover.mock.calls]).toEqual([[port], []]);
  });

  it('keeps a port that the operator chose', async () => {
    const port = await freePort();
    const holder = await startMesh({ listen: { preferredPort: port } });
    await expect(startMesh({ listen: onLoopback(port) })).rejects.toThrow('QUILT_PORT_IN_USE');
    expect(portsOf(holder.mesh.ticketAddresses())).toEqual([port]);
  });

  it('replaces the offer of a node that was killed', async () => {
    const port = await freePort();
    writeFileSync(handoverPathOf(port), '');
    await startMesh({ listen: { preferredPort: port, onHandover: () => {} } });
    expect(portsOf((await startMesh({ listen: onLoopback(port) })).mesh.addresses())).toEqual([port]);
  });

  it('returns to its former standby port if it restarts while the default one is in use', async () => {
    const [preferredPort = 0] = portsOf((await startMesh({ listen: ['/ip4/0.0.0.0/tcp/0'] })).mesh.addresses());
    const fallbackPort = await freePort();
    expect(portsOf((await startMesh({ listen: { preferredPort, fallbackPort } })).mesh.addresses())).toEqual([fallbackPort]);
  });
});

it.each([
  ['', {}, { preferredPort: 4001, onHandover: expect.any(Function) }],
  ['', { announce: '/ip4/203.0.113.7/tcp/4001' }, { preferredPort: 4001 }],
  ['4001', {}, { preferredPort: 4001 }],
  ['0', {}, { preferredPort: 0 }],
  ['7000', { listen: '/ip6/::/tcp/4001' }, ['/ip6/::/tcp/4001']],
])('offers only a port that the operator did not choose: QUILT_DEFAULT_PORT=%s with %j', (port, flags, expected) => {
  vi.stubEnv('QUILT_DEFAULT_PORT', port);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(listenOf(flags)).toEqual(expected);
});

/** Starts commands in a network namespace, where the real default port is free. */
async function openHost() {
  const [network, harness, program] = await Promise.all([openNetwork(), createSwarmHarness(), builtProgram()]);
  onTestFinished(() => harness.close().finally(network.close));
  const env = { ...process.env, ...harness.environment, QUILT_DEFAULT_PORT: '', TMPDIR: harness.folder };
  const start = (...args: string[]) => {
    const child = spawn('env', [...network.hub.inside, process.execPath, program, ...args], { cwd: harness.folder, env });
    const printed = { out: '', err: '' };
    child.stdout.on('data', (chunk) => (printed.out += chunk));
    child.stderr.on('data', (chunk) => (printed.err += chunk));
    return printed;
  };
  const startSeed = async (...flags: string[]) => {
    const seed = start('seed', ...flags);
    await until('the seed has started or failed', () => /waiting for|problem/.test(seed.err), SWARM_TIMEOUT_MS);
    expect(seed.err).toContain('waiting for 1 node');
    return seed;
  };
  return { harness, start, startSeed };
}

describe.skipIf(lab.isMissing)(lab.title('after a seed that took port 4001'), { timeout: SWARM_TIMEOUT_MS * 2 }, () => {
  it('starts a seed with --listen on that port, and the first ticket still works', async () => {
    const { harness, start, startSeed } = await openHost();
    const first = await startSeed('--data', join(harness.folder, 'first'));
    await startSeed('--data', join(harness.folder, 'second'), '--listen', '/ip4/0.0.0.0/tcp/4001');
    await expect.poll(() => first.err).toMatch(/asked for port 4001, so this node now listens on port \d+/);
    start('join', first.out.trim(), '--data', join(harness.folder, 'load'));
    await harness.untilStatus(join(harness.folder, 'first'), 'the node has joined the first seed', ({ nodes }) => nodes.length === 2);
  });

  it.each([
    ['by default', [], 4001],
    ['because the operator named it', ['--listen', '/ip4/0.0.0.0/tcp/4001'], 4003],
  ])('%s, with the flags %j, a launch gets port %i', async (_name, flags, port) => {
    const { harness, start, startSeed } = await openHost();
    await startSeed('--data', join(harness.folder, 'first'), ...flags);
    const launch = start('launch', harness.scenario('ports', { holdS: 1 }), '--on', 'local:eu:c1=1', '--host', '127.0.0.1', '--yes');
    await until('the launch has chosen its ports or failed', () => /join at|problem|error/.test(launch.err), SWARM_TIMEOUT_MS);
    expect(launch.err).toContain(`from 127.0.0.1:${port + 1} and join at 127.0.0.1:${port}:`);
  });
});
