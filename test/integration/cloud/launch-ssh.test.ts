// Tests a launch across two providers: existing hosts through a real sshd, and local mock instances. They must form one
// swarm, produce one verdict, and leave nothing on the hosts. A host must also trust what the launching machine trusts.

import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startInstanceScript, terminateInstancesScript } from '../../../bootstrap/clouds/ssh/host-scripts.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { issueCertificate, selfSigned } from '../../../tools/self-signed.ts';
import { HOSTS, type SshHarness, sshd, startSshHarness } from '../../support/clouds/sshd.ts';
import { thinRuntimeEnvironment } from '../../support/clouds/thin-runtime.ts';
import { needsCapability } from '../../support/prerequisites.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { builtProgram } from '../../support/shared-build.ts';

const entry = await builtProgram();

/** Returns a command prefix under which `file` replaces the system's store. */
const withSystemStore = (file: string): string[] => [
  ...['unshare', '--mount', '--map-root-user', 'sh', '-c'],
  ...['mount --bind "$0" /etc/ssl/certs/ca-certificates.crt && exec "$@"', file],
];
const ownStore = needsCapability(
  () => (spawnSync('env', [...withSystemStore('/dev/null'), 'true']).status === 0 ? '' : "needs a mount namespace and Debian's store"),
  'unshare',
);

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

  function writeHosts(count: number) {
    const hosts = HOSTS.slice(0, count).map((host) => ({
      host,
      user: userInfo().username,
      port: harness.port,
      cores: 1,
      folder: join(folder, host),
    }));
    writeFileSync(join(folder, 'hosts.yaml'), JSON.stringify({ lab: hosts }));
    return hosts;
  }

  async function launch(args: readonly string[], variables: Record<string, string> = {}, prefix: readonly string[] = []) {
    const env = {
      ...process.env,
      ...variables,
      QUILT_SSH_HOSTS: join(folder, 'hosts.yaml'),
      QUILT_SSH_CONFIG: harness.configWith('config'),
      QUILT_LOCAL_MACHINES: join(folder, 'machines'),
    };
    const command = [...prefix, process.execPath, entry, 'launch', ...args, '--mesh-port', String(await freePort()), '--json'];
    const child = spawn('env', command, { cwd: folder, env });
    let stdout = '';
    let stderr = '';
    child.stdout.on('data', (bytes) => (stdout += bytes));
    child.stderr.on('data', (bytes) => (stderr += bytes));
    const code = await new Promise((done) => child.once('close', done));
    return { code, stdout, stderr };
  }

  it('forms one swarm across both providers', async () => {
    const hosts = writeHosts(2);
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
    const { code, stdout, stderr } = await launch(
      ['both.yaml', '--on', 'ssh:lab:c1=2', '--on', 'local:here:c1=1'],
      thinRuntimeEnvironment(),
    );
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

  it("refuses a host with a colleague's run before anything starts", async () => {
    const [{ host, port, folder: hostFolder }] = writeHosts(1) as [ReturnType<typeof writeHosts>[number]];
    const busy = { name: `${host}:${port}`, folder: hostFolder };
    const tags = { runId: 'theirs', orderId: 'ssh-0', expiresWallMs: 1_900_000_000_000, machineType: 'host', operator: 'ana@desk' };
    spawnSync('sh', { input: startInstanceScript(busy, tags, '#!/bin/sh\nsleep 60\n', 60) });
    onTestFinished(() => void spawnSync('sh', { input: terminateInstancesScript(busy, 'theirs', ['theirs.ssh-0']) }));
    const group = {
      type: 'http',
      load: { endpoints: 1, shape: [{ step: 1, for: '1s' }] },
      behavior: { requests: [{ url: 'http://127.0.0.1/' }] },
    };
    writeFileSync(join(folder, 'busy.yaml'), JSON.stringify({ name: 'busy', groups: { group } }));
    const { code, stderr } = await launch(['busy.yaml', '--on', 'ssh:lab:c1=1']);
    expect(stderr).toContain(`${busy.name} is busy with run theirs of ana@desk, which ends by 2030-03-17 17:46:40 UTC`);
    expect(stderr).not.toMatch(/launching|zones|reap/);
    expect(code).toBe(113);
  });

  it.skipIf(ownStore.isMissing)(ownStore.title("a host trusts the launcher's certificate authorities, and no others"), async () => {
    // This host receives the real runtime.
    writeHosts(1);
    const served = new Set<string>();
    const groups: Record<string, object> = {};
    for (const source of ['system', 'file', 'extra', 'unknown']) {
      const issuer = selfSigned(`${source}.test`);
      writeFileSync(join(folder, `${source}.pem`), issuer.cert);
      const server = createSecureServer(issueCertificate(['127.0.0.1'], { issuer }), (_request, response) => {
        served.add(source);
        response.end('hello');
      });
      await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
      onTestFinished(() => void server.close());
      const requests = [{ name: source, url: `https://127.0.0.1:${(server.address() as AddressInfo).port}/` }];
      groups[source] = { type: 'http', load: { endpoints: 1, shape: [{ step: 1, for: '3s' }] }, behavior: { think: '1s', requests } };
    }
    writeFileSync(join(folder, 'cas.yaml'), JSON.stringify({ name: 'cas', groups }));
    const variables = { SSL_CERT_FILE: join(folder, 'file.pem'), NODE_EXTRA_CA_CERTS: join(folder, 'extra.pem') };
    const { stdout, stderr } = await launch(['cas.yaml', '--on', 'ssh:lab:c1=1'], variables, withSystemStore(join(folder, 'system.pem')));
    expect([...served].sort(), stderr).toEqual(['extra', 'file', 'system']);
    const { errors } = JSON.parse(stdout) as Summary;
    expect(errors.causes.map(({ group, cause }) => `${group} ${cause}`)).toEqual(['unknown unable-to-verify-leaf-signature']);
  });
});
