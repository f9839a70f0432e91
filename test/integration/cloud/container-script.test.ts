// Runs the boot script of a pod with only the programs of the default image, which has neither curl nor wget.

import { execFile, execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { containerScript } from '../../../bootstrap/cloud-init.ts';
import { needs } from '../../support/prerequisites.ts';

const python = needs('python3');

it.skipIf(python.isMissing)(python.title('downloads with python3, logs, and exits as the node does'), async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-container-script-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const name of ['bin', 'runtime']) mkdirSync(join(folder, name));
  for (const name of ['python3', 'mkdir', 'rm', 'wc', 'sleep']) {
    const path = execFileSync('/bin/sh', ['-c', `command -v ${name}`]);
    symlinkSync(path.toString().trim(), join(folder, 'bin', name));
  }
  writeFileSync(join(folder, 'runtime', 'node'), '#!/bin/sh\nread -r ticket <ticket; echo "$2 $ticket"; exit 7\n', { mode: 0o700 });
  const bundle = execFileSync('tar', ['-cz', 'runtime'], { cwd: folder });
  const server = createServer((_request, response) => response.end(bundle));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const script = containerScript({
    ticket: 'the-ticket',
    bundleUrls: [`http://127.0.0.1:${(server.address() as AddressInfo).port}/bundle`],
    bundleSha256: createHash('sha256').update(bundle).digest('hex'),
    killAfterS: 60,
    labels: {},
    joinFlags: [],
    folder: 'machine',
  });
  const result = await new Promise((resolve) =>
    execFile('/bin/sh', ['-c', script], { cwd: folder, env: { PATH: join(folder, 'bin') } }, (error, out) => resolve([error?.code, out])),
  );
  expect(result).toEqual([7, 'bundle downloaded and verified\njoining\njoin the-ticket\n']);
});
