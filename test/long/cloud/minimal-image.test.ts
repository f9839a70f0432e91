// Runs the real bundle on a machine that lacks libatomic, as minimal cloud and container images do.

import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { needsCapability } from '../../support/prerequisites.ts';
import { BUILD_MS_MAX, builtProgram } from '../../support/shared-build.ts';

const UNSHARE_FLAGS = ['--mount'];
const probe = (): string => (spawnSync('unshare', [...UNSHARE_FLAGS, 'true']).status === 0 ? '' : 'needs a mount namespace');
const namespaces = needsCapability(probe, 'unshare');

it.skipIf(namespaces.isMissing)(namespaces.title('runs and packs itself without libatomic'), { timeout: BUILD_MS_MAX }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-minimal-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const options = { cwd: folder, encoding: 'utf8' } as const;
  execFileSync(process.execPath, [await builtProgram(), 'bundle', '--out', 'bundle.tar.gz'], options);
  execFileSync('tar', ['-xzf', 'bundle.tar.gz'], options);
  const library = /libatomic\S* => (\S+)/.exec(execFileSync('ldd', [process.execPath], options))![1]!;
  // In an overlay, this device marks a file as deleted.
  mkdirSync(join(folder, 'overlay'));
  execFileSync('mknod', ['overlay/libatomic.so.1', 'c', '0', '0'], options);
  const hide = 'mount -t overlay -o "lowerdir=overlay:$0" overlay "$0" && exec "$@"';
  const withoutLibrary = (...command: string[]) =>
    promisify(execFile)('unshare', [...UNSHARE_FLAGS, 'sh', '-c', hide, realpathSync(dirname(library)), ...command], options);

  await expect(withoutLibrary(process.execPath, '--version')).rejects.toMatchObject({ stderr: expect.stringContaining('libatomic.so.1:') });
  const server = createServer((_request, response) => response.end('ok')).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const { stdout } = await withoutLibrary('./quilt-swarm', url, '--users', '1', '--iterations', '3', '--json');
  expect(JSON.parse(stdout).requests.rows).toMatchObject([{ count: 3 }]);

  await withoutLibrary('./quilt-swarm', 'bundle', '--out', 'again.tar.gz');
  const runtimeFiles = (archive: string) => execFileSync('tar', ['-tzf', archive, './runtime'], options);
  expect(runtimeFiles('again.tar.gz')).toBe(runtimeFiles('bundle.tar.gz'));
});
