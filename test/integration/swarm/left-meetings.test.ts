// Tests that a run which breaks off tears down its meetings or lists them, and that a full disk has one exit code. The
// disk is a small tmpfs in a mount namespace of the run's own. The target fills it when a given request arrives.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { needsCapability } from '../../support/prerequisites.ts';
import { builtProgram } from '../../support/shared-build.ts';

const entry = await builtProgram();
const DISK_BYTES = 3 * 1024 * 1024;
const MOUNT = `mount -t tmpfs -o size=${DISK_BYTES} disk`;
const probe = (): string =>
  spawnSync('unshare', ['--mount', 'sh', '-c', `${MOUNT} ${tmpdir()}`]).status === 0 ? '' : 'mount namespaces cannot be created here';
const need = needsCapability(probe, 'unshare');

interface RunInit {
  readonly flags?: readonly string[];
  readonly count?: number;
  readonly captures?: string;
  readonly hasSetup?: boolean;
  /** Called for each request, before it is answered. */
  readonly onRequest?: (request: string, run: { readonly fillDisk: () => void; readonly child: ChildProcess }) => void;
}

async function runWithMeetings({ flags = [], count = 2, captures = 'id: $.id', hasSetup = false, onRequest }: RunInit) {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-left-'));
  const existing = new Set<string>();
  let created = 0;
  /** An open descriptor leads into the run's mount namespace, and keeps the disk after the run has ended. */
  let disk: number | undefined;
  const openDisk = (): string => {
    disk ??= openSync(`/proc/${child.pid}/root${folder}/disk`, 'r');
    return `/proc/self/fd/${disk}`;
  };
  const fillDisk = (): void => {
    expect(statfsSync(openDisk()).blocks * statfsSync(openDisk()).bsize).toBeLessThanOrEqual(DISK_BYTES);
    expect(() => writeFileSync(`${openDisk()}/filler`, Buffer.alloc(DISK_BYTES), { flag: 'a' })).toThrow('ENOSPC');
  };
  const target = createServer(({ method, url = '' }, response) => {
    const id = method === 'POST' ? `m-${created++}` : url.slice(1);
    if (method === 'POST') existing.add(id);
    if (method === 'DELETE') existing.delete(id);
    onRequest?.(`${method} ${id}`, { fillDisk, child });
    response.end(JSON.stringify({ id }));
  });
  await once(target.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(target.address() as AddressInfo).port}`;
  const scenario = `name: left
targets: { api: '${url}' }
meetings:
  count: ${count}
  provision: { url: '${url}/', captures: { ${captures} } }
  teardown: { url: '${url}/\${meeting.id}' }
groups:
  users:
    type: http
    load: { endpoints: 1, shape: [{ step: 100%, for: 1h }] }
    behavior: { think: 100ms, requests: [{ url: '${url}/load' }] }
`;
  const hooks = `setup: [{ method: POST, url: '${url}/', captures: { tenant: $.id } }]
teardown: [{ method: DELETE, url: '${url}/\${setup.tenant}' }]
`;
  writeFileSync(join(folder, 'left.yaml'), hasSetup ? scenario + hooks : scenario);
  mkdirSync(join(folder, 'disk'));
  const command = [process.execPath, entry, 'run', 'left.yaml', '--run-folder', 'disk', '--json', '--quiet', ...flags];
  const script = `${MOUNT} disk || exit; exec "$@"`;
  const child = spawn('unshare', ['--mount', 'sh', '-c', script, 'sh', ...command], {
    cwd: folder,
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => {
    child.kill('SIGKILL');
    target.close();
    if (disk !== undefined) closeSync(disk);
    rmSync(folder, { recursive: true, force: true });
  });
  const [stdout, [exitCode]] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  const { verdict, files } = JSON.parse(stdout) as Summary;
  expect(verdict.exitCode).toBe(exitCode);
  const note = verdict.reasons.find(({ code }) => code === 'meetings-left')?.message;
  const [, ...paths] = files.map(({ path }) => path);
  const isWritten = (path: string): boolean => existsSync(`${openDisk()}/latest/${path}`);
  return { exitCode, verdict, reason: verdict.reasons[0]?.message, note, left: [...existing], paths, isWritten };
}

describe.skipIf(need.isMissing)(need.title('a run with meetings'), { timeout: 120_000 }, () => {
  it('ends with 118 if the disk fills up under load, and tears them down', async () => {
    const run = await runWithMeetings({ hasSetup: true, onRequest: (request, { fillDisk }) => request === 'GET load' && fillDisk() });
    expect(run).toMatchObject({ exitCode: 118, reason: expect.stringContaining('is full'), note: undefined, left: [] });
    expect(run.paths).toContain('nodes');
    expect(run.paths.filter(run.isWritten)).toEqual(run.paths);
  });

  it.each([
    ['makes all load nodes leave at once', ['--nodes', '1']],
    ['reaches the process of both nodes', []],
  ])('runs the teardown although SIGTERM %s', async (_, flags) => {
    let loadRequests = 0;
    const onRequest: RunInit['onRequest'] = (request, { child }) => {
      if (request === 'GET load' && ++loadRequests === 1) process.kill(-(child.pid as number), 'SIGTERM');
    };
    const run = await runWithMeetings({ hasSetup: true, onRequest, flags });
    expect(run).toMatchObject({ exitCode: 105, note: undefined, left: [] });
    expect(JSON.stringify(run.verdict.reasons)).not.toContain('teardown');
  });

  it('lists a meeting whose ID could not be captured', async () => {
    const run = await runWithMeetings({ count: 1, captures: 'id: $.wrong' });
    expect(run).toMatchObject({ exitCode: 100, note: '1 meeting may be left on the target: #0', left: ['m-0'] });
  });

  it('tears down a meeting of which another value could not be captured', async () => {
    const run = await runWithMeetings({ count: 1, captures: 'room: $.wrong, id: $.id' });
    expect(run).toMatchObject({ exitCode: 100, note: undefined, left: [] });
  });

  it('tears down what was created if it is interrupted during provisioning', async () => {
    const run = await runWithMeetings({ count: 500, onRequest: (request, { child }) => request === 'POST m-3' && child.kill('SIGINT') });
    expect(run).toMatchObject({ exitCode: 105, note: undefined, left: [] });
  });
});

it.skipIf(need.isMissing)(
  need.title('a run leaves no folder if the disk fills up before it has a plan'),
  { timeout: 120_000 },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'quilt-full-'));
    const target = createServer((_, response) => response.end());
    await once(target.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(target.address() as AddressInfo).port}/`;
    // The start record and the keys fit, but the stores of the nodes do not.
    const script = 'mount -t tmpfs -o size=60k disk "$0" || exit; "$@" >/dev/null; echo $?; ls "$0"';
    const command = [process.execPath, entry, 'run', url, '--duration', '1s', '--run-folder', folder, '--quiet'];
    const child = spawn('unshare', ['--mount', 'sh', '-c', script, folder, ...command], { stdio: ['ignore', 'pipe', 'inherit'] });
    onTestFinished(() => {
      target.close();
      rmSync(folder, { recursive: true });
    });
    expect(await text(child.stdout)).toBe('118\n');
  },
);
