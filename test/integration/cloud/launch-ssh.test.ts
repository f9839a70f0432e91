// Tests a launch across two providers: existing hosts through a real sshd, and local mock instances. They must form one
// swarm, produce one verdict, and leave nothing on the hosts.

import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { HOSTS, type SshHarness, sshd, startSshHarness } from '../../support/clouds/sshd.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { builtProgram } from '../../support/shared-build.ts';

const entry = await builtProgram();

describe.skipIf(sshd.isMissing)(sshd.title('launch over ssh and local'), { timeout: 180_000 }, () => {
  let harness: SshHarness;
  let folder: string;
  let target: Server;
  beforeAll(async () => {
    harness = await startSshHarness();
    folder = mkdtempSync(join(tmpdir(), 'quilt-launch-ssh-'));
    target = createServer((_request, response) => response.end('hello'));
    await new Promise<void>((done) => target.listen(0, '127.0.0.1', done));
  }, 60_000);
  afterAll(async () => {
    target.closeAllConnections();
    target.close();
    await harness.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('forms one swarm across both providers', async () => {
    const hosts = HOSTS.slice(0, 2).map((host) => ({
      host,
      user: userInfo().username,
      port: harness.port,
      cores: 1,
      folder: join(folder, host),
    }));
    writeFileSync(join(folder, 'hosts.yaml'), JSON.stringify({ lab: hosts }));
    const url = `http://127.0.0.1:${(target.address() as AddressInfo).port}`;
    writeFileSync(
      join(folder, 'both.yaml'),
      `name: both
targets: { api: ${url} }
groups:
  visitors:
    type: http
    load: { endpoints: 6, shape: [{ ramp: 100%, over: 1s }, { hold: 4s }] }
    behavior: { baseUrl: '\${targets.api}', think: 1s, requests: [{ name: front, url: / }] }
shards: { endpoints: 1 }
`,
    );
    const placementArgs = ['--on', 'ssh:lab:c1=2', '--on', 'local:here:c1=1', '--mesh-port', String(await freePort())];
    const env = {
      QUILT_SSH_HOSTS: join(folder, 'hosts.yaml'),
      QUILT_SSH_CONFIG: harness.configWith('config'),
      QUILT_LOCAL_MACHINES: join(folder, 'machines'),
    };
    const child = spawn(process.execPath, [entry, 'launch', 'both.yaml', ...placementArgs, '--json'], {
      cwd: folder,
      env: { ...process.env, ...env },
    });
    let stdout = '';
    let stderr = '';
    child.stdout.on('data', (bytes) => (stdout += bytes));
    child.stderr.on('data', (bytes) => (stderr += bytes));
    const code = await new Promise((done) => child.once('close', done));
    expectPassed(code, stdout, stderr);
    expect(stderr).toContain(`the target ${new URL(url).host} is a loopback address`);
    expect(stderr).toContain('all 3 instances have terminated');
    const summary = JSON.parse(stdout) as Summary;
    const load = summary.nodes.filter(({ role }) => role === 'load');
    expect(load.map(({ labels }) => `${labels.vendor} ${labels.region}`).sort()).toEqual(['local here', 'ssh lab', 'ssh lab']);
    expect(load.every(({ started }) => (started ?? 0) > 0)).toBe(true);
    expect(load.map(({ name }) => name)).toEqual(expect.arrayContaining(hosts.map(({ host, port }) => `${host}:${port}`)));
    const providers = summary.places.filter(({ label }) => label === 'vendor');
    expect(providers.map(({ value, nodes }) => `${value} ${nodes}`)).toEqual(['local 1', 'ssh 2']);
    expect(providers.reduce((sum, { started }) => sum + started, 0)).toBe(summary.load.total.started);
    for (const { folder: hostFolder } of hosts) if (existsSync(hostFolder)) expect(readdirSync(hostFolder)).toEqual(['lock']);
  });
});
