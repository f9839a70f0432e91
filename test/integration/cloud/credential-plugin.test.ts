// Tests that the credential plugin of a kubeconfig can prompt on a real terminal.

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { needs } from '../../support/prerequisites.ts';
import { openTerminal } from '../../support/terminal.ts';
import { until } from '../../support/until.ts';

const python = needs('python3');
const PLUGIN = `echo "$KUBERNETES_EXEC_INFO password:" >&2; read -r typed; printf '{ "status": { "token": "%s" } }' "$typed"`;
const CLIENT = `const { openKubernetesClient } = await import(process.argv[1]);
await openKubernetesClient({ environment: (name) => ({ KUBECONFIG: 'config' })[name] }).value.request('GET', '/version');`;

it.skipIf(python.isMissing)(python.title('a credential plugin prompts in the terminal'), { timeout: 90_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-plugin-'));
  const api = createServer((_request, response) => response.end());
  await once(api.listen(0, '127.0.0.1'), 'listening');
  const cluster = { server: `http://127.0.0.1:${(api.address() as AddressInfo).port}`, 'insecure-skip-tls-verify': true };
  const config = {
    'current-context': 'lab',
    contexts: [{ name: 'lab', context: { cluster: 'lab', user: 'lab' } }],
    clusters: [{ name: 'lab', cluster }],
    users: [{ name: 'lab', user: { exec: { apiVersion: 'client.authentication.k8s.io/v1', command: 'sh', args: ['-c', PLUGIN] } } }],
  };
  writeFileSync(join(folder, 'config'), JSON.stringify(config));
  const clientUrl = new URL('../../../node/adapters/kubernetes-client.ts', import.meta.url).href;
  const terminal = openTerminal([process.execPath, '--input-type=module', '-e', CLIENT, clientUrl], { cwd: folder });
  onTestFinished(() => {
    terminal.close();
    api.close();
    rmSync(folder, { recursive: true });
  });
  await until('the plugin prompts', () => terminal.screen().includes('password:'), 60_000);
  expect(terminal.screen()).toContain('"interactive":true');
  terminal.type('sesame\n');
  const [request] = await once(api, 'request');
  expect(request.headers.authorization).toBe('Bearer sesame');
});
