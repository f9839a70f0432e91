// Tests that faults follow the primary of a real Redis pair, whose servers swap roles during the run.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { stringify } from 'yaml';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { needs } from '../../support/prerequisites.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';

const redis = needs('redis-server', 'redis-cli');

it.skipIf(redis.isMissing)(
  redis.title('hits the new primary after a failover, and fails if no host matches'),
  { timeout: 2 * SWARM_TIMEOUT_MS },
  async () => {
    const harness = await createSwarmHarness();
    onTestFinished(() => harness.close());
    harness.environment.QUILT_JOURNAL = join(harness.folder, 'journal');
    const ports = { a: await freePort(), b: await freePort() };
    for (const [host, port] of Object.entries(ports)) {
      const pidFile = join(harness.folder, `${host}.pid`);
      const options = `--bind 127.0.0.1 --port ${port} --dbfilename ${host}.rdb --repl-diskless-sync-delay 0`.split(' ');
      const replicaOf = host === 'b' ? ['--replicaof', '127.0.0.1', `${ports.a}`] : [];
      const server = startDaemon('redis-server', [...options, '--pidfile', pidFile, ...replicaOf], harness.folder);
      onTestFinished(server.stop);
      await whenReady(server, () => server.output().includes(host === 'a' ? 'Ready to accept' : 'Finished with success'));
      const role = `redis-cli -p ${port} role | head -n 1`;
      const failover = {
        run: ['sh', '-c', `redis-cli -p ${port} failover; until [ "$(${role})" = slave ]; do sleep 0.1; done`],
        undo: ['true'],
      };
      const file = {
        labels: { host, role: { command: ['sh', '-c', role] } },
        processes: { store: { pidFile } },
        allow: { faults: ['command', 'pause'], processes: ['store'], commands: { failover } },
      };
      writeFileSync(join(harness.folder, `${host}.yaml`), stringify(file));
    }
    const scenario = harness.scenario('failover', { holdS: 20 });
    const faults = {
      swap: { at: '1s', for: '1s', where: { role: 'master' }, command: 'failover' },
      stall: { after: 'swap', for: '1s', where: { role: 'master' }, pause: 'store' },
      lost: { at: '2s', for: '1s', where: { role: 'arbiter' }, pause: 'store' },
    };
    writeFileSync(scenario, stringify({ faults }), { flag: 'a' });

    const { code, out, err } = await harness.run('run', scenario, '--nodes', '1', '--scout', 'a.yaml', '--scout', 'b.yaml', '--json');
    expect(code, err()).toBe(99);
    const summary = JSON.parse(out()) as Summary;
    const hits = summary.faults?.plays.map(({ name, hosts, skipped }) => [
      name,
      skipped?.why ?? hosts.map((host) => `${host.name} ${host.state}`).join(),
    ]);
    expect(Object.fromEntries(hits ?? [])).toEqual({ swap: 'a healed', stall: 'b healed', lost: 'there is no scout with role=arbiter' });
    expect(readFileSync(join(harness.runFolder(), 'timeline.json'), 'utf8')).not.toContain('slave');
  },
);
