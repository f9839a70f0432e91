// Runs swarms of real processes across three providers, simulated with network namespaces. Two providers map a public address 1:1
// to each machine, and the machines of the third share their router's address. The coordinator then fails. Another node must take
// over, the load must continue, and the nodes behind the router must stay in the swarm.

import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { startNetworkedClouds } from '../../support/clouds/networked-clouds.ts';
import {
  INTERNET_ADDRESS,
  type Namespace,
  needsProviderNetworks,
  openProviderNetworks,
  type ProviderNetworks,
  startInNamespace,
} from '../../support/clouds/provider-networks.ts';
import { thinRuntimeEnvironment } from '../../support/clouds/thin-runtime.ts';
import { expectPassed, readSummaryText } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness, seedFolder } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const need = needsProviderNetworks();
const LOAD_NODES = 4;
const TARGET_URL = `http://${INTERNET_ADDRESS}:8080`;

/** The machines of `cedar` have no public address. */
type TestProvider = 'alder' | 'birch' | 'cedar';

describe.skipIf(need.isMissing)(need.title('three providers'), () => {
  let harness: SwarmHarness;
  let networks: ProviderNetworks;
  const machines: { readonly vendor: TestProvider; readonly child: ChildProcess }[] = [];
  beforeEach(async () => {
    harness = await createSwarmHarness();
    onTestFinished(() => harness.close());
    networks = openProviderNetworks();
    onTestFinished(() => networks.close());
    const target = `http.createServer((_, answer) => answer.end('x')).listen(8080, '${INTERNET_ADDRESS}')`;
    spawn('ip', [...networks.internet.exec, process.execPath, '-e', target], { stdio: 'ignore' });
  }, SWARM_TIMEOUT_MS);

  function startCommand(machine: Namespace, args: readonly string[], variables = {}) {
    const env = { PATH: process.env.PATH, HOME: harness.folder, NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE, ...variables };
    return startInNamespace(machine, [process.execPath, join(harness.dist, 'quilt-swarm.mjs'), ...args], { cwd: harness.folder, env });
  }

  function start(name: string, vendor: TestProvider, ...args: string[]) {
    const folder = join(harness.folder, name);
    mkdirSync(folder, { recursive: true });
    const machine = networks.addMachine(vendor, `10.0.0.${machines.length + 1}`);
    if (vendor !== 'cedar') machine.attachPublicAddress(`198.51.100.${machines.length + 1}`);
    const command = startCommand(machine, [...args, '--data', folder, '--label', `vendor=${vendor}`, '--label', `name=${name}`]);
    machines.push({ vendor, child: command.child });
    return { ...command, folder };
  }

  const joinAt = (name: string, vendor: TestProvider, ticket: string, ...flags: string[]) =>
    start(name, vendor, 'join', ticket, '--cores', '1', ...flags);

  it('the run continues after losing one provider and its seed', { timeout: 180_000 + SWARM_TIMEOUT_MS * 2 }, async () => {
    // A slow election lets the leases expire and stops all load for up to 15 s, which must stay below a tenth of the run.
    const file = harness.scenario('vendors', { endpoints: 24, holdS: 180, thinkMs: 1000, url: TARGET_URL });

    const announce = ['--announce', '/ip4/198.51.100.1/tcp/4001'];
    const policies = ['--on-node-loss', 'reassign', '--on-coordinator-loss', 'reelect'];
    const counts = ['--expect-nodes', String(LOAD_NODES), '--seeds', '2'];
    const seed = start('seed', 'alder', 'seed', ...counts, ...announce, ...policies, '--scenario', file, '--quiet');
    await until('the ticket is printed', () => seed.out().includes('\n'), SWARM_TIMEOUT_MS);
    const ticket = seed.out().split('\n')[0] ?? '';
    const secondSeed = joinAt('second', 'birch', ticket, '--as-seed');
    joinAt('alder-1', 'alder', ticket);
    const birch = [joinAt('birch-1', 'birch', ticket)];
    const cedar = [joinAt('cedar-1', 'cedar', ticket), joinAt('cedar-2', 'cedar', ticket, '--behind-nat')];

    const full = await harness.untilStatus(
      secondSeed.folder,
      'the full load is running',
      ({ board }) => board.endpointsActive === 24,
      true,
    );
    expect(full.board).toMatchObject({ nodesLive: LOAD_NODES });
    expect(full.nodes.filter(({ labels }) => labels.vendor === 'cedar').every(({ shards }) => shards > 0)).toBe(true);

    for (const { vendor, child } of machines) if (vendor === 'alder') child.kill('SIGKILL');
    // The seed can be declared lost later than the load node, and `nodesLive` does not count it.
    await harness.untilStatus(
      secondSeed.folder,
      'the nodes of the failed provider are lost',
      ({ nodes }) => nodes.every(({ labels, state }) => labels.vendor !== 'alder' || state === 'lost'),
      true,
    );
    const after = await harness.untilStatus(
      secondSeed.folder,
      'the remaining nodes run the full load',
      ({ board }) => board.nodesLive === LOAD_NODES - 1 && board.endpointsActive === 24 && board.coordinator !== null,
      true,
    );
    const coordinator = after.nodes.find(({ node }) => node === after.coordinator);
    expect(coordinator?.labels.vendor).not.toBe('alder');
    for (const { labels, state } of after.nodes) expect(state).toBe(labels.vendor === 'alder' ? 'lost' : 'live');

    const codes = await Promise.all([secondSeed, ...birch, ...cedar].map(({ ended }) => ended));
    const report = readSummaryText(join(secondSeed.folder, 'report'));
    for (const code of codes) expectPassed(code, report);
    const summary = JSON.parse(report) as Summary;
    expect(summary).toMatchObject({ run: { end: 'completed' } });
    expect(summary.nodes.filter(({ state }) => state === 'lost').map(({ labels }) => labels.vendor)).toEqual(['alder', 'alder']);
  });

  it('a launch on AWS, GCE and Flex needs no network settings, and outlives its coordinator', {
    timeout: SWARM_TIMEOUT_MS * 4,
  }, async () => {
    const clouds = await startNetworkedClouds(networks, harness.folder);
    const file = harness.scenario('clouds', { endpoints: 6, holdS: 240, url: TARGET_URL });
    const on = ['aws:us-east-1:c7i.large=1', 'gce:us-central1:e2-standard-2=1', 'rackspace:sjc3:gp.0.2.4=1'].flatMap((each) => [
      '--on',
      each,
    ]);
    const args = ['launch', file, ...on, '--committee', '3', '--on-coordinator-loss', 'reelect', '--yes', '--json'];
    const launch = startCommand(clouds.laptop, args, { ...clouds.environment, ...thinRuntimeEnvironment() });
    const hasStartedOrEnded = (): boolean => launch.err().includes('this machine may sleep') || launch.child.exitCode !== null;
    await until('the committee has taken over', hasStartedOrEnded, SWARM_TIMEOUT_MS * 2).catch(() => expect.fail(launch.err()));
    expect(launch.child.exitCode, launch.err()).toBeNull();
    const behindRouter = clouds.instances().filter(({ publicAddress }) => publicAddress === undefined);
    expect(behindRouter).toMatchObject([{ provider: 'rackspace', isCommittee: false }]);

    const launcher = seedFolder(harness.runFolder());
    const before = await harness.untilStatus(launcher, 'the full load is running', ({ board }) => board.endpointsActive === 6, true);
    const vendor = before.nodes.find(({ node }) => node === before.coordinator)?.labels.vendor;
    for (const instance of clouds.instances()) if (instance.isCommittee && instance.provider === vendor) instance.kill();
    const after = await harness.untilStatus(
      launcher,
      'a new coordinator has declared the old one lost, and sees the full load',
      ({ isCoordinator, term, board, nodes }) =>
        isCoordinator &&
        term > before.term &&
        board.endpointsActive === 6 &&
        board.nodesLive === 3 &&
        nodes.some(({ state }) => state === 'lost'),
      true,
    );
    const loadVendors = after.nodes.filter(({ shards }) => shards > 0).map(({ labels }) => labels.vendor);
    expect(loadVendors.sort()).toEqual(['aws', 'gce', 'rackspace']);

    launch.child.kill('SIGINT');
    expect(await launch.ended, launch.err()).toBe(EXIT.stoppedByOperator);
    const { nodes } = JSON.parse(launch.out()) as Summary;
    expect(nodes.filter(({ state }) => state === 'lost').map(({ labels }) => labels.vendor)).toEqual([vendor]);
    expect(launch.err()).toContain('all 6 instances have terminated');
    expect(clouds.leftovers()).toEqual([]);
  });
});
