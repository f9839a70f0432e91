// Tests the `dependency` presets against the real services and their own clients, all on their default ports.

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { faultType as dependency } from '../../../node/faults/types/dependency.ts';
import { startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import { hasZooKeeper, rabbitMqServer, ZOOKEEPER_CLIENT, zooKeeperServer } from '../../../tools/lab/dependencies.ts';
import { type Agent, type NetworkHarness, needsNetworkHarness, openNetworkHarness } from '../../support/faults/network-harness.ts';
import { needs, needsAll, needsInstalled } from '../../support/prerequisites.ts';

const need = needsAll(
  needsNetworkHarness(),
  needs('rabbitmq-server', 'erl', 'amqp-publish', 'java'),
  needsInstalled('ZooKeeper', hasZooKeeper()),
);

const SERVICES = [
  { name: 'rabbitmq', server: rabbitMqServer, client: (host: string) => ['amqp-publish', '-s', host, '-r', 'calls', '-b', 'hello'] },
  { name: 'zookeeper', server: zooKeeperServer, client: (host: string) => [...ZOOKEEPER_CLIENT, '-server', host, 'ls', '/'] },
];

const outcomeOf = (host: Agent, command: string[], timeout = 60_000): Promise<string> =>
  new Promise((resolve) => {
    execFile('env', [...host.inside, ...command], { timeout, killSignal: 'SIGKILL' }, (error) => {
      if (error === null) resolve('served');
      else resolve(error.killed ? 'timed out' : 'failed');
    });
  });

describe.skipIf(need.isMissing)(need.title('the dependency preset'), { timeout: 240_000 }, () => {
  let harness: NetworkHarness;
  beforeAll(async () => {
    harness = await openNetworkHarness();
  });
  afterAll(() => harness.close());

  it.each(SERVICES)('$name cuts one client off from the real service, until it is healed', async ({ name, server, client }) => {
    const { here, there, swarm } = harness;
    const folder = mkdtempSync(join(tmpdir(), `quilt-${name}-`));
    // The PID namespace also ends the daemons that the service starts, such as Erlang's port mapper.
    const daemon = startDaemon('env', [...there.inside, 'unshare', '--pid', '--kill-child', '--mount-proc', ...server(folder)], folder);
    onTestFinished(async () => {
      await daemon.stop();
      rmSync(folder, { recursive: true, maxRetries: 5 });
    });
    const request = client(there.address);
    await whenReady(daemon, async () => (await outcomeOf(here, request)) === 'served', 180_000);
    await harness.during(dependency, name, async () => {
      expect(await Promise.all([outcomeOf(here, request, 3000), outcomeOf(swarm, request)])).toEqual(['timed out', 'served']);
    });
    await harness.during(dependency, { name, mode: 'refusing' }, async () => {
      expect(await outcomeOf(here, request)).toBe('failed');
    });
    expect(await outcomeOf(here, request)).toBe('served');
  });
});
