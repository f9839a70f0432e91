// Tests `doctor --cloud` through the CLI: a reachable provider, missing credentials, an unknown provider, and the
// permissions that a launch needs.

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, request as requestTo } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type FakeEc2, KEY_ID, startFakeEc2 } from '../../support/clouds/ec2.ts';
import { hasAwsSdk } from '../../support/clouds/ec2-harness.ts';
import { builtProgram } from '../../support/shared-build.ts';

const entry = await builtProgram();
let folder: string;
let ec2: FakeEc2;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'quilt-doctor-clouds-'));
  ec2 = await startFakeEc2();
});
afterAll(async () => {
  await ec2.close();
  rmSync(folder, { recursive: true });
});

interface CommandResult {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

function doctor(flags: readonly string[], environment: Readonly<Record<string, string>> = {}): Promise<CommandResult> {
  // Hides the credentials of the user who runs the tests.
  const env = { PATH: process.env.PATH, HOME: folder, AWS_EC2_METADATA_DISABLED: 'true', GCE_METADATA_HOST: '127.0.0.1:1', ...environment };
  return new Promise((done) => {
    const child = execFile(process.execPath, [entry, 'doctor', ...flags], { cwd: folder, env }, (_error, out, err) =>
      done({ code: child.exitCode, out, err }),
    );
  });
}

describe('doctor --cloud', () => {
  it('checks the local machine', async () => {
    const result = await doctor(['--cloud', 'local']);
    expect(result).toMatchObject({ code: 0, out: expect.stringContaining('ready to launch') });
  });

  it.skipIf(!hasAwsSdk)('queries the provider and reports its findings for the region', async () => {
    const credentials = { AWS_ENDPOINT_URL_EC2: ec2.url, AWS_ACCESS_KEY_ID: KEY_ID, AWS_SECRET_ACCESS_KEY: 'x' };
    const result = await doctor(['--cloud', 'aws:eu-central-1', '--json'], credentials);
    const [report] = JSON.parse(result.out) as [{ cloud: string; region: string; findings: { name: string; isOk: boolean }[] }];
    expect(report).toMatchObject({ cloud: 'aws', region: 'eu-central-1' });
    expect(report.findings.find(({ name }) => name === 'reachability')).toMatchObject({ isOk: true });
    expect(result.code).toBe(report.findings.every(({ isOk }) => isOk) ? 0 : 1);
  });

  it.skipIf(!hasAwsSdk)('uses the configured region and proxy', async () => {
    const proxiedHosts: string[] = [];
    // The endpoint URL is reachable only through this proxy.
    const proxy = createServer((request, response) => {
      proxiedHosts.push(new URL(request.url ?? '').host);
      const upstream = requestTo(ec2.url, { method: 'POST', headers: request.headers }, (upstreamResponse) => {
        response.writeHead(upstreamResponse.statusCode ?? 500, upstreamResponse.headers);
        upstreamResponse.pipe(response);
      });
      request.pipe(upstream).on('error', () => response.destroy());
    });
    await new Promise<void>((done) => proxy.listen(0, '127.0.0.1', done));
    const { port } = proxy.address() as AddressInfo;
    const credentials = { AWS_ENDPOINT_URL_EC2: 'http://127.0.0.2:9', AWS_ACCESS_KEY_ID: `${KEY_ID}\n`, AWS_SECRET_ACCESS_KEY: 'x\n' };
    const proxyEnvironment = { HTTP_PROXY: `http://127.0.0.1:${port}`, AWS_REGION: 'eu-central-1' };
    const result = await doctor(['--cloud', 'aws'], { ...credentials, ...proxyEnvironment });
    expect(result.out).toMatch(/^aws in eu-central-1\nok +reachability/);
    expect(new Set(proxiedHosts)).toEqual(new Set(['127.0.0.2:9']));
    await new Promise((done) => proxy.close(done));
  });

  it.each(['aws', 'gce'])('reports missing credentials for %s', async (name) => {
    const result = await doctor(['--cloud', name]);
    expect(result.code).toBe(1);
    expect(result.out).toMatch(/BROKEN {2}credentials/);
    expect(result.out).toContain('fix: ');
    expect(result.err).toContain(`would fail at: ${name}`);
  });

  it('prints the permissions that a launch needs, without credentials', async () => {
    const { Version, Statement } = JSON.parse((await doctor(['--cloud', 'aws', '--permissions'])).out);
    expect(Version).toBe('2012-10-17');
    expect(Statement.length).toBeGreaterThan(3);
    expect((await doctor(['--cloud', 'gce', '--permissions'])).out).toContain('- compute.instances.create');
  });

  it.each([
    ['awz', "'awz' is not a known cloud provider"],
    ['--', 'invalid --cloud'],
  ])('rejects %s', async (name, message) => {
    const result = await doctor([`--cloud=${name}`]);
    expect(result).toMatchObject({ code: 104, err: expect.stringContaining(message) });
  });
});
