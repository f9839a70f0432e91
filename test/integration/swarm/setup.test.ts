// Runs scenarios with `setup:` and `teardown:` on a real swarm, against a target that records every request.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { requestText } from '../../support/request-body.ts';
import { builtProgram } from '../../support/shared-build.ts';

const entry = await builtProgram();
const TOKEN = 'k7Qx2mZp9Lw4Vt8R';
/** Makes the result nearly as large as allowed, so that it takes several log entries. */
const CATALOG = `${'x'.repeat(1_000_000)}end`;

const scenarioFor = (url: string): string => `name: rooms
targets: { api: '${url}' }
setup:
  - { method: POST, url: '${url}/login', captures: { grant: $.token } }
  - { url: '${url}/catalog', auth: { bearer: '\${captured.grant}' }, captures: { catalog: { text: true } } }
  - forEach: [a, b]
    requests: [{ method: POST, url: '${url}/users/\${item}', captures: { user: $.id } }]
    collect: { users: '\${captured.user}' }
  - { forEach: 0, url: '${url}/never', collect: { none: '\${item}' } }
  - { method: POST, url: '${url}/tenants', captures: { tenant: $.id } }
teardown:
  - { forEach: '\${setup.none}', url: '${url}/never' }
  - { forEach: '\${setup.users}', method: DELETE, url: '${url}/users/\${item}' }
  - { method: DELETE, url: '${url}/tenants/\${setup.tenant}' }
  - { method: POST, url: '${url}/logout', auth: { bearer: '\${setup.grant}' } }
meetings:
  count: 1
  provision:
    - { url: '${url}/\${setup.tenant}/rooms', captures: { id: $.id } }
    - { url: '${url}/rooms/\${captured.id}/open' }
  teardown:
    - { method: POST, url: '${url}/rooms/\${meeting.id}/close' }
    - { url: '${url}/\${setup.tenant}/rooms/\${meeting.id}' }
groups:
  users:
    type: http
    meetings: round-robin
    load: { endpoints: 2, shape: [{ step: 100%, for: 1h }] }
    behavior:
      think: 1h
      requests:
        - { method: POST, url: '${url}/load', text: '\${setup.catalog}', auth: { bearer: '\${setup.grant}' }, checks: [{ bodyContains: welcome }] }
`;

/** `statusOf` is called for each request, before it is answered. */
async function run(flags: string[], statusOf: (request: string, child: ChildProcess) => number = () => 200) {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-setup-'));
  const requests: string[] = [];
  const target = createServer(async (request, response) => {
    const { method, url = '', headers } = request;
    const isAuthorized = headers.authorization === `Bearer ${TOKEN}`;
    requests.push(`${method} ${url}${isAuthorized ? ' +token' : ''}${(await requestText(request)) === CATALOG ? ' +catalog' : ''}`);
    response.statusCode = statusOf(`${method} ${url}`, child);
    const bodies: Record<string, string> = { '/login': `{"token":"${TOKEN}"}`, '/catalog': CATALOG, '/load': `who is ${TOKEN}?` };
    response.end(bodies[url] ?? JSON.stringify({ id: url === '/tenants' ? 't1' : url.startsWith('/users/') ? `u-${url.at(-1)}` : 'r1' }));
  });
  await once(target.listen(0, '127.0.0.1'), 'listening');
  writeFileSync(join(folder, 'rooms.yaml'), scenarioFor(`http://127.0.0.1:${(target.address() as AddressInfo).port}`));
  const child = spawn(process.execPath, [entry, 'run', 'rooms.yaml', ...flags], { cwd: folder, stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => {
    child.kill('SIGKILL');
    target.close();
    rmSync(folder, { recursive: true, force: true });
  });
  const [stdout, [exitCode]] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((file) => file.isFile());
  const stored = files.map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'latin1')).join('');
  return { exitCode, stdout, requests, stored };
}

const SETUP = ['POST /login', 'GET /catalog +token', 'POST /users/a', 'POST /users/b', 'POST /tenants'];
const PROVISION = ['POST /t1/rooms', 'POST /rooms/r1/open'];
const LOAD = 'POST /load +token +catalog';
const REMOVE_USERS = ['DELETE /users/u-a', 'DELETE /users/u-b'];
const TEARDOWN = ['POST /rooms/r1/close', 'DELETE /t1/rooms/r1', ...REMOVE_USERS, 'DELETE /tenants/t1', 'POST /logout +token'];
const reasonsIn = (stdout: string): string[] => (JSON.parse(stdout) as Summary).verdict.reasons.map(({ message }) => message);

describe('setup and teardown', { timeout: 120_000 }, () => {
  it('run once around the load of two nodes, which get the result but store no secret of it', async () => {
    let loads = 0;
    const { exitCode, stdout, requests, stored } = await run(['--nodes', '2', '--json', '--quiet'], (request, child) => {
      if (request === 'POST /load' && ++loads === 2) child.kill('SIGINT');
      return 200;
    });
    expect(requests).toEqual([...SETUP, ...PROVISION, LOAD, LOAD, ...TEARDOWN]);
    expect(exitCode).toBe(105);
    expect(stdout).toContain('who is ...?');
    expect(stdout).not.toMatch(/\/login|\/logout/);
    expect(stored).not.toContain(TOKEN);
    expect(stored).not.toContain('x'.repeat(100));
  });

  it('undo only what a failed setup has done, and report both failures', async () => {
    const statuses: Record<string, number> = { 'POST /tenants': 409, 'POST /logout': 500 };
    const { exitCode, stdout, requests } = await run(['--json', '--quiet'], (request) => statuses[request] ?? 200);
    expect(requests).toEqual([...SETUP, ...REMOVE_USERS, 'POST /logout +token']);
    expect(exitCode).toBe(100);
    expect(reasonsIn(stdout).join('\n')).toMatch(
      /^the load did not start: the setup failed: POST \S*\/tenants .*409[\s\S]*the teardown failed: POST \S*\/logout .*500/,
    );
  });

  it('run with --once, where a failed teardown call does not stop the next', async () => {
    const { exitCode, stdout, requests } = await run(['--once'], (request) => (request === 'DELETE /tenants/t1' ? 500 : 200));
    expect(requests).toEqual([...SETUP, ...PROVISION, LOAD, ...TEARDOWN]);
    expect(exitCode).toBe(101);
    expect(stdout).toMatch(/\(setup\).*POST \S*\/login/);
    expect(stdout).not.toContain(TOKEN);
  });
});
