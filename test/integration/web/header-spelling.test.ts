// Every client sends a header name as the user spelled it, because some servers accept only the usual spelling.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';
import { runInProcess } from '../../support/run-command.ts';

it.each(['http://HOST/', 'ws://HOST/', 'http://HOST/live.m3u8', 'whep://HOST/live'])('keeps the spelling for %s', async (url) => {
  const names: string[] = [];
  const server = createServer(({ rawHeaders }, response) => {
    names.push(...rawHeaders);
    response.writeHead(403).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const address = url.replace('HOST', `127.0.0.1:${(server.address() as AddressInfo).port}`);
  await runInProcess(['run', address, '-H', 'X-TenantID: 7', '--once', '--for', '100ms'], { cwd: tmpdir() });
  expect(names.filter((name) => /^x-tenantid$/i.test(name))).toContain('X-TenantID');
  expect(names).not.toContain('x-tenantid');
});
