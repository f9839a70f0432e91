// Runs swarms that mix x64 and emulated arm64 machines, with and without public addresses, in simulated provider networks. They
// need QEMU, a download of Node for arm64 and minutes of CPU time, so only tools/lab/mixed-launch.sh runs them.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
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
import { needFor, needs, needsAll } from '../../support/prerequisites.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const need =
  process.env.QUILT_TEST_ARM64 === undefined
    ? needFor('tools/lab/mixed-launch.sh runs it')
    : needsAll(needsProviderNetworks(), needs('unshare'));
const START_TIMEOUT_MS = 300_000;

const runsArm64 = (machine: Namespace): boolean => machine.commandLines().some((line) => /qemu-aarch64.*quilt-swarm\.mjs/.test(line));

function expectLoadFrom(nodeCount: number, json: string): void {
  const { nodes } = JSON.parse(json) as Summary;
  expect(nodes.filter(({ state, started }) => state === 'finished' && (started ?? 0) > 0)).toHaveLength(nodeCount);
}

describe.skipIf(need.isMissing)(need.title('x64 and arm64'), { timeout: 2 * START_TIMEOUT_MS }, () => {
  let harness: SwarmHarness;
  let networks: ProviderNetworks;
  let file: string;
  beforeEach(async () => {
    harness = await createSwarmHarness();
    onTestFinished(() => harness.close());
    networks = openProviderNetworks();
    onTestFinished(() => networks.close());
    start(networks.internet, [process.execPath, '-e', `http.createServer((_, answer) => answer.end('x')).listen(8080)`]);
    file = harness.scenario('mixed', { endpoints: 8, holdS: 30, url: `http://${INTERNET_ADDRESS}:8080` });
    writeFileSync(file, readFileSync(file, 'utf8').replace(/^deadline.*/m, ''));
  });

  const program = (...args: string[]): string[] => [process.execPath, join(harness.dist, 'quilt-swarm.mjs'), ...args];

  function start(machine: Namespace, command: readonly string[], variables = {}) {
    // No namespace reaches a registry, so the lab has filled this cache.
    const env = { PATH: process.env.PATH, HOME: harness.folder, XDG_CACHE_HOME: process.env.QUILT_TEST_ARM64, ...variables };
    return startInNamespace(machine, command, { cwd: harness.folder, env });
  }

  it.each([
    {
      title: 'a public x64 committee',
      isInside: false,
      on: ['aws:us-east-1:c7i.large=1', 'aws:us-east-1:c7g.large=1,address=none'],
      publicCount: 2,
      armCount: 1,
    },
    {
      title: 'a private arm64 committee',
      isInside: true,
      on: ['aws:us-east-1:c7g.large=1,address=none', 'aws:us-east-1:c7i.large=1,address=none'],
      publicCount: 0,
      armCount: 2,
    },
  ])('one launch mixes them under $title', async ({ isInside, on, publicCount, armCount }) => {
    const clouds = await startNetworkedClouds(networks, harness.folder, isInside ? 'aws' : 'office');
    clouds.aws.subnets.set('subnet-0000000a', { vpc: 'vpc-2', zone: 'us-east-1a' });
    clouds.aws.subnets.set('subnet-0000000b', { vpc: 'vpc-2', zone: 'us-east-1b' });
    clouds.aws.routeTables.set('subnet-0000000a', [{ destinationCidrBlock: '0.0.0.0/0', natGatewayId: 'nat-1' }]);
    const command = program('launch', file, ...on.flatMap((each) => ['--on', each]), '--committee', '1', '--yes', '--json');
    const launch = start(clouds.laptop, command, { ...clouds.environment, QUILT_AWS_SUBNET: 'subnet-0000000a,subnet-0000000b' });
    const hasStartedOrEnded = (): boolean => launch.err().includes('this machine may sleep') || launch.child.exitCode !== null;
    await until('the committee has taken over', hasStartedOrEnded, START_TIMEOUT_MS).catch(() => expect.fail(launch.err()));
    expect(clouds.instances().filter(runsArm64), launch.err()).toHaveLength(armCount);
    expect(clouds.instances().filter(({ publicAddress }) => publicAddress !== undefined)).toHaveLength(publicCount);
    expectPassed(await launch.ended, launch.out(), launch.err());
    expectLoadFrom(2, launch.out());
    expect(launch.err()).toContain('all 3 instances have terminated');
    expect(clouds.leftovers()).toEqual([]);
  });
});
