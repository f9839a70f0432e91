// Tests what later commands do when a seed on the same machine has the default mesh port. They run in a network namespace.

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openNetwork } from '../../../tools/lab/network.ts';
import { needsNetworkHarness } from '../../support/faults/network-harness.ts';
import { builtProgram } from '../../support/shared-build.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const lab = needsNetworkHarness();

/** Starts commands in a network namespace, where the real default port is free. */
async function openHost() {
  const [network, harness, program] = await Promise.all([openNetwork(), createSwarmHarness(), builtProgram()]);
  onTestFinished(() => harness.close().finally(network.close));
  const env = { ...process.env, ...harness.environment, QUILT_DEFAULT_PORT: '' };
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
  it('lets a join take a free port, and refuses a node that needs port 4001', async () => {
    const { harness, start, startSeed } = await openHost();
    const ticket = (await startSeed('--data', join(harness.folder, 'first'))).out.trim();
    for (const flags of [
      ['--listen', '/ip4/0.0.0.0/tcp/4001'],
      ['--announce', '/ip4/127.0.0.1/tcp/4001'],
    ]) {
      const refused = start('seed', ...flags);
      await until('the seed has started or failed', () => /waiting for|QUILT_DEFAULT_PORT=0/.test(refused.err), SWARM_TIMEOUT_MS);
      expect(refused.err).toContain('4001: the port is in use');
    }
    start('join', ticket, '--data', join(harness.folder, 'load'));
    await harness.untilStatus(join(harness.folder, 'first'), 'the node has joined the first seed', ({ nodes }) => nodes.length === 2);
  });

  it('gives a launch the next pair of ports', async () => {
    const { harness, start, startSeed } = await openHost();
    await startSeed('--data', join(harness.folder, 'first'));
    const launch = start('launch', harness.scenario('ports', { holdS: 1 }), '--on', 'local:eu:c1=1', '--host', '127.0.0.1', '--yes');
    await until('the launch has chosen its ports or failed', () => /join at|problem|error/.test(launch.err), SWARM_TIMEOUT_MS);
    expect(launch.err).toContain('from 127.0.0.1:4004 and join at 127.0.0.1:4003:');
  });
});
