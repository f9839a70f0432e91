// Tests a provider whose certificate is signed by a private CA. The error says what to set, the login then works, and
// an instance can delete itself, even if the identity service fails briefly.

import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import type { CloudComponents } from '../../../../../bootstrap/cloud.ts';
import { cloudTypes } from '../../../../../bootstrap/clouds/openstack/index.ts';
import { openstackSettings } from '../../../../../bootstrap/clouds/openstack/profiles.ts';
import { selfDeleteScript } from '../../../../../bootstrap/clouds/openstack/self-delete.ts';
import { selfSigned } from '../../../../../tools/self-signed.ts';
import { needs } from '../../../../support/prerequisites.ts';

const python = needs('python3');
it.skipIf(python.isMissing)(python.title("a provider's private CA is trusted when OS_CACERT specifies it"), async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-authority-'));
  const originalCertificates = getCACertificates('default');
  const [key, ca] = [join(folder, 'key.pem'), join(folder, 'ca.pem')];
  const pair = selfSigned();
  writeFileSync(key, pair.key);
  writeFileSync(ca, pair.cert);
  const requested: string[] = [];
  const server = createServer({ key: readFileSync(key), cert: readFileSync(ca) }, ({ method, url, headers }, response) => {
    requested.push(`${method} ${url}`);
    if (url === '/openstack/latest/meta_data.json') return void response.end('{"uuid":"m1","meta":{"quilt-end":"id secret"}}');
    const isFirst = requested.filter((call) => call.endsWith('/end/auth/tokens')).length === 1;
    if (url === '/end/auth/tokens' && isFirst) return void response.writeHead(502).end('<html>');
    if (url === '/end/auth/tokens') return void response.setHeader('x-subject-token', 'one').end('{}');
    if (headers['x-auth-token'] === 'one') return void response.end();
    response.statusCode = 401;
    response.end('{"error":{"code":401,"message":"as ordered","title":"Unauthorized"}}');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const values: Record<string, string> = {
    OS_AUTH_URL: `${url}/v3`,
    OS_USERNAME: 'load',
    OS_PASSWORD: 'secret',
    OS_PROJECT_NAME: 'tests',
  };
  const components: CloudComponents = { environment: (name) => values[name], wallNowMs: () => 0, sleep: async () => {}, random: () => 0.5 };
  const listed = async () => {
    const opened = await cloudTypes[0]?.create(components);
    return opened?.ok === true ? opened.value.list({ region: 'RegionOne', runId: null }) : opened;
  };
  try {
    expect(await listed()).toMatchObject({ problems: [{ code: 'QUILT_OS_UNREACHABLE', hint: expect.stringContaining('OS_CACERT') }] });
    values.OS_CACERT = key;
    expect(await listed()).toMatchObject({
      problems: [{ code: 'QUILT_OS_CREDENTIALS', message: expect.stringContaining('no certificate') }],
    });
    values.OS_CACERT = join(folder, 'bundle.pem');
    writeFileSync(values.OS_CACERT, `# authorities\n${readFileSync(ca, 'utf8')}`);
    expect(await listed()).toMatchObject({ problems: [{ message: expect.stringContaining('as ordered') }] });
    const settings = openstackSettings((name) => values[name]);
    const region = settings.ok ? settings.value('RegionOne') : settings;
    const program = selfDeleteScript(`${url}/end`, `${url}/compute`, region.ok ? region.value.caCertificates : '');
    await promisify(execFile)('python3', ['-c', program.replace('in 2, 4', 'in 0.01, 4'), url]);
    const login = ['GET /openstack/latest/meta_data.json', 'POST /end/auth/tokens'];
    expect(requested.slice(-5)).toEqual([...login, ...login, 'DELETE /compute/servers/m1']);
  } finally {
    setDefaultCACertificates([...originalCertificates]);
    server.close();
    server.closeAllConnections();
    rmSync(folder, { recursive: true });
  }
});
