// Tests the mirror of a committee instance, as the boot script starts it, against the paths that the launcher gives to the
// load instances. They start as soon as the committee has joined, so the mirror must listen by then.

import { spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { bundlePaths } from '../../../bootstrap/bundle/server.ts';
import { COMMITTEE_FILES, mirrorSteps } from '../../../bootstrap/committee-boot.ts';
import { sealStart } from '../../../bootstrap/committee-upload.ts';
import { freeLoopbackPorts } from '../../../node/app/launch/ports.ts';
import { rootPath } from '../../../tools/lab/swarm-harness.ts';

const HOST = '127.0.0.1';
const TIMEOUT_MS = 60_000;
const START = { ticket: 'quilt2-secret', nodeSeed: '01'.repeat(32), announce: '/ip4/127.0.0.1/tcp/1', token: 'token', machines: 1 };
const PROGRAM = randomBytes(1000);

const sha256Of = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');

/** Runs the steps between the uploads and `join`, and returns the launcher's own copy of the bundle. */
async function bootUntilJoin(port: number) {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-mirror-'));
  const uploadKey = randomBytes(32).toString('hex');
  const bundle = { path: join(folder, 'program.tar.gz'), sizeBytes: PROGRAM.length, sha256: sha256Of(PROGRAM) };
  writeFileSync(bundle.path, PROGRAM);
  writeFileSync(join(folder, COMMITTEE_FILES.program), PROGRAM);
  writeFileSync(join(folder, COMMITTEE_FILES.key), uploadKey);
  writeFileSync(join(folder, COMMITTEE_FILES.start), sealStart(uploadKey, START));
  for (const name of ['runtime', 'dist']) mkdirSync(join(folder, name));
  symlinkSync(process.execPath, join(folder, 'runtime', 'node'));
  symlinkSync(join(rootPath, 'node/app/launch/mirror-main.ts'), join(folder, 'dist', 'mirror.mjs'));
  // The shell kills its own process group, with the mirror, when its standard input closes.
  const steps = mirrorSteps({ host: HOST, port, uploadKey, waitS: 1 });
  const script = `trap 'kill -9 "-$$"' EXIT\nwanted=${bundle.sha256}\n${steps}echo joining\nread -r end`;
  const shell = spawn('sh', ['-c', script], { cwd: folder, stdio: ['pipe', 'pipe', 'ignore'], detached: true });
  const exited = once(shell, 'exit');
  onTestFinished(async () => {
    shell.stdin.destroy();
    await exited;
    rmSync(folder, { recursive: true });
  });
  const [output] = await Promise.race([once(shell.stdout, 'data'), exited]);
  expect(String(output)).toBe('joining\n');
  return bundle;
}

it('serves every path of the launcher before the node joins', { timeout: TIMEOUT_MS }, async () => {
  const [port = 0] = await freeLoopbackPorts(1);
  const bundle = await bootUntilJoin(port);
  const { path, spread } = await bundlePaths(bundle, START.token);
  const download = async (urlPath: string): Promise<string> => {
    const response = await fetch(`http://${HOST}:${port}${urlPath}`);
    expect(response.status, urlPath).toBe(200);
    return sha256Of(new Uint8Array(await response.arrayBuffer()));
  };
  expect(await download(`${spread.path}/spread.py`)).toBe(spread.scriptSha256);
  expect(await download(`${spread.path}/blocks`)).toBe(spread.blocksSha256);
  expect(await download(path)).toBe(bundle.sha256);
});

it('lets the node join if the mirror cannot listen', { timeout: TIMEOUT_MS }, async () => {
  const [port = 0] = await freeLoopbackPorts(1);
  const occupant = createServer().listen(port, HOST);
  onTestFinished(() => void occupant.close());
  await once(occupant, 'listening');
  await expect(bootUntilJoin(port)).resolves.toBeDefined();
});
