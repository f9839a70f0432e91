// Tests the credentials that the Kubernetes client takes from a kubeconfig.

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assert, expect, it, onTestFinished } from 'vitest';
import { openKubernetesClient } from '../../../node/adapters/kubernetes-client.ts';

it('sends the current content of a tokenFile beside the kubeconfig, and names a missing one', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-kubeconfig-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  await using api = createServer(({ headers }, response) => response.end(headers.authorization)).listen(0, '127.0.0.1');
  await once(api, 'listening');
  const server = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
  const kubeconfig = {
    clusters: [{ name: 'lab', cluster: { server, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'tester', user: { tokenFile: 'token' } }],
    contexts: [{ name: 'lab', context: { cluster: 'lab', user: 'tester' } }],
  };
  const path = join(folder, 'config');
  writeFileSync(path, JSON.stringify(kubeconfig));
  const client = openKubernetesClient({ context: 'lab', environment: (name) => (name === 'KUBECONFIG' ? path : undefined) });
  assert(client.ok);
  const missing = { reason: 'Unauthorized', message: expect.stringContaining(join(folder, 'token')) };
  expect(await client.value.request('GET', '/')).toMatchObject({ status: missing });
  for (const token of ['first', 'rotated']) {
    writeFileSync(join(folder, 'token'), `${token}\n`);
    expect(await client.value.request('GET', '/')).toEqual({ ok: true, value: `Bearer ${token}` });
  }
});

it('uses a new login after a rejection, unless the context now names another server', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-kubeconfig-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  await using api = createServer(({ headers }, response) =>
    response.writeHead(headers.authorization === 'Bearer renewed' ? 200 : 401).end(),
  );
  await once(api.listen(0, '127.0.0.1'), 'listening');
  const path = join(folder, 'config');
  const logIn = (token: string, serverPath = ''): void => {
    const cluster = { server: `http://127.0.0.1:${(api.address() as AddressInfo).port}${serverPath}`, 'insecure-skip-tls-verify': true };
    const contexts = [{ name: 'lab', context: { cluster: 'lab', user: 'tester' } }];
    writeFileSync(path, JSON.stringify({ clusters: [{ name: 'lab', cluster }], users: [{ name: 'tester', user: { token } }], contexts }));
  };
  logIn('old');
  const client = openKubernetesClient({ context: 'lab', environment: () => path });
  assert(client.ok);
  logIn('renewed', '/other');
  expect(await client.value.request('GET', '/')).toMatchObject({ status: { code: 401 } });
  logIn('renewed');
  expect(await client.value.request('GET', '/')).toMatchObject({ ok: true });
});
