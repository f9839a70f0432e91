// Runs one swarm of real processes across three providers, simulated with network namespaces. Two providers have a
// seed, and the third is behind a NAT that blocks inbound connections. The provider of the first seed and coordinator
// then fails completely. The other seed must take over, the load must be reassigned, and the nodes behind the NAT must
// stay in the swarm.

import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import {
  needsProviderNetworks,
  onRouter,
  openProviderNetworks,
  type ProviderNetworks,
  type TestProvider,
} from '../../support/clouds/provider-networks.ts';
import { expectPassed, readSummaryText } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const need = needsProviderNetworks();
const PORT = 4001;
const LOAD_NODES = 4;

interface Machine {
  readonly vendor: TestProvider;
  readonly child: ChildProcess;
  readonly folder: string;
  out(): string;
  readonly ended: Promise<number>;
}

describe.skipIf(need.isMissing)(need.title('three providers'), () => {
  let harness: SwarmHarness;
  let networks: ProviderNetworks;
  let machines: Machine[];
  let otherProcesses: ChildProcess[];
  beforeAll(async () => {
    harness = await createSwarmHarness();
    networks = openProviderNetworks();
    machines = [];
    otherProcesses = [];
  }, SWARM_TIMEOUT_MS);
  afterEach(() => {
    for (const child of [...otherProcesses, ...machines.map((machine) => machine.child)]) child.kill('SIGKILL');
  });
  afterAll(async () => {
    networks.close();
    await harness.close();
  });

  /** `ip netns exec` replaces itself with the program, so the child's PID is the program's. */
  function start(name: string, vendor: TestProvider, ...commandArgs: string[]): Machine {
    const folder = join(harness.folder, name);
    mkdirSync(folder, { recursive: true });
    const [program = '', ...prefixArgs] = networks.inside(vendor);
    const args = [...prefixArgs, process.execPath, join(harness.dist, 'quilt-swarm.mjs'), ...commandArgs, '--data', folder];
    const child = spawn(program, [...args, '--label', `vendor=${vendor}`, '--label', `name=${name}`], { cwd: harness.folder });
    let text = '';
    child.stdout.on('data', (bytes) => (text += bytes));
    child.stderr.resume();
    const ended = new Promise<number>((resolve) => child.once('close', (code) => resolve(code ?? -1)));
    const machine = { vendor, child, folder, out: () => text, ended };
    machines.push(machine);
    return machine;
  }

  const joinAt = (name: string, vendor: TestProvider, ticket: string, ...flags: string[]): Machine => {
    const address = networks.addressOf(vendor);
    const addressFlags = address === null ? ['--behind-nat'] : ['--listen', `/ip4/${address}/tcp/0`];
    return start(name, vendor, 'join', ticket, ...addressFlags, '--cores', '1', '--workers', '1', ...flags);
  };

  it('the run continues after losing one provider and its seed', { timeout: 180_000 + SWARM_TIMEOUT_MS * 2 }, async () => {
    const [program = '', ...prefixArgs] = onRouter();
    const target = ['-e', `require('node:http').createServer((_, answer) => answer.end('x')).listen(8080, '${networks.routerAddress}')`];
    otherProcesses.push(spawn(program, [...prefixArgs, process.execPath, ...target], { stdio: 'ignore' }));
    // A slow election lets the leases expire and stops all load for up to 15 s, which must stay below a tenth of the run.
    const file = harness.scenario('vendors', { endpoints: 24, holdS: 180, url: `http://${networks.routerAddress}:8080` });

    const listen = ['--listen', `/ip4/${networks.addressOf('alder')}/tcp/${PORT}`];
    const policies = ['--on-node-loss', 'reassign', '--on-coordinator-loss', 'reelect'];
    const counts = ['--expect-nodes', String(LOAD_NODES), '--seeds', '2'];
    const seed = start('seed', 'alder', 'seed', ...counts, ...listen, ...policies, '--scenario', file, '--quiet');
    await until('the ticket is printed', () => seed.out().includes('\n'), SWARM_TIMEOUT_MS);
    const ticket = seed.out().split('\n')[0] ?? '';
    const secondSeed = joinAt('second', 'birch', ticket, '--as-seed');
    joinAt('alder-1', 'alder', ticket);
    const birch = [joinAt('birch-1', 'birch', ticket)];
    const cedar = [joinAt('cedar-1', 'cedar', ticket), joinAt('cedar-2', 'cedar', ticket)];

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
});
