// Runs the boot script with sh in a temporary folder, with mocks for the commands that would shut down the machine.
// Verifies that the kill timer is set first, that the program starts only if its hash matches, that every path ends in
// a power-off, and that hostile values are not interpreted.

import { type SpawnSyncReturns, spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { type BundleServer, serveBundle } from '../../../bootstrap/bundle/server.ts';
import { bootScript, type DownloadBoot, type PeerDownloadConfig, renderUserData, shellQuote } from '../../../bootstrap/cloud-init.ts';
import { BOOT_FOLDER } from '../../../bootstrap/kill-timer.ts';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { type LabServedProgram, labLaunchRequests } from '../../../tools/lab/boot/launch-requests.ts';
import { cases, fc } from '../../support/fast-check.ts';
import { needs } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';
import { unwrap } from '../../support/unwrap.ts';

let folder: string;
const pathTo = (...names: string[]): string => join(folder, ...names);

/** Creates a mock command that logs its name and arguments, one call per line, and then runs `body`. */
function mockCommand(name: string, body = ''): void {
  writeFileSync(pathTo('bin', name), `#!/bin/sh\necho "${name} $*" >>"${pathTo('calls')}"\n${body}\n`, { mode: 0o755 });
}

/** Creates the bundle that the instance downloads. Its runtime logs its arguments and exits with `exit`. */
function makeBundle(exit: number): string {
  mkdirSync(pathTo('made', 'runtime'), { recursive: true });
  mkdirSync(pathTo('made', 'dist'), { recursive: true });
  const runtime = `#!/bin/sh\n[ "$1" != --version ] || exec cat "${pathTo('version')}" >&2\nfor word in "$@"; do printf '<%s>' "$word" >>"${pathTo('started')}"; done\ncat ticket >>"${pathTo('started')}"\nprintf %s "$PROTOCOL" >"${pathTo('protocol')}"\nexit ${exit}\n`;
  writeFileSync(pathTo('made', 'runtime', 'node'), runtime, { mode: 0o755 });
  writeFileSync(pathTo('made', 'dist', 'quilt-swarm.mjs'), '');
  expect(spawnSync('tar', ['-czf', pathTo('bundle'), '-C', pathTo('made'), '.']).status).toBe(0);
  return createHash('sha256')
    .update(readFileSync(pathTo('bundle')))
    .digest('hex');
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'quilt-boot-'));
  mkdirSync(pathTo('bin'));
  for (const name of ['systemd-run', 'poweroff', 'shutdown', 'systemctl', 'sleep', 'sync', 'sysctl']) mockCommand(name);
  // Serves the file named by the last URL segment, and fails if it does not exist.
  mockCommand('curl', `for url in "$@"; do :; done; from="${folder}/\${url##*/}"; [ -f "$from" ] && cp "$from" bundle.tar.gz`);
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const bootConfig = (changes: Partial<DownloadBoot>): DownloadBoot => ({
  ticket: 'quilt2-TICKET',
  bundleUrls: ['http://seed/bundle'],
  bundleSha256: '0'.repeat(64),
  killAfterS: 3_600,
  labels: { region: 'eu' },
  joinFlags: [],
  folder: pathTo('machine'),
  ...changes,
});
const boot = (changes: Partial<DownloadBoot>, variables: Record<string, string> = {}): SpawnSyncReturns<string> =>
  spawnSync('sh', ['-c', bootScript(bootConfig(changes))], {
    encoding: 'utf8',
    env: { PATH: `${pathTo('bin')}:${process.env.PATH}`, ...variables },
  });
const calls = (): string[] => readFileSync(pathTo('calls'), 'utf8').trim().split('\n');

describe('instance boot', () => {
  it('stays on if the provider deletes only running instances, and sets its kill timer after the provider deadline', () => {
    const { status } = boot({ bundleSha256: makeBundle(0), isDeletedByProvider: true });
    expect(status).toBe(0);
    expect(calls()[0]).toContain(' --on-active=4500 ');
    expect(calls().filter((call) => /^(poweroff|shutdown|systemctl)/.test(call))).toEqual([]);
  });

  it('starts the node with the given environment', () => {
    boot({ bundleSha256: makeBundle(0), environment: { PROTOCOL: "it's $HOME" } });
    expect(readFileSync(pathTo('protocol'), 'utf8')).toBe("it's $HOME");
  });

  it('sets the kill timer first, joins with the ticket from a private file, and powers off when the node exits', () => {
    const { status } = boot({ bundleSha256: makeBundle(0) });
    expect(status).toBe(0);
    expect(calls()[0]).toMatch(/^systemd-run .*--on-active=3600 .* && systemctl poweroff --force$/);
    // With default dependencies, a timer or service waits for the boot, which waits for this command.
    expect(calls()[0]).toContain(' --timer-property=DefaultDependencies=no --property=DefaultDependencies=no ');
    expect(calls().at(-1)).toMatch(/^poweroff/);
    expect(readFileSync(pathTo('started'), 'utf8')).toBe(
      `<dist/quilt-swarm.mjs><join><@ticket><--data><${pathTo('machine', 'data')}><--label><region=eu>quilt2-TICKET\n`,
    );
    expect(statSync(pathTo('machine', 'ticket')).mode & 0o077).toBe(0);
  });

  it('listens on the mesh port but announces no address, because the instance may share that of a NAT gateway', async () => {
    const hash = 'a'.repeat(64);
    const server = { port: 4002, path: '/bundle', spread: { path: '/spread', scriptSha256: hash, blocksSha256: hash } };
    const served = { bundle: { sha256: hash }, server } as LabServedProgram;
    const launch = { on: ['openstack:one:small=1'], ticket: 'quilt2-TICKET', host: 'seed', lifeMs: 60_000 };
    const [part] = await labLaunchRequests({ ...served, ...launch });
    expect(part?.request.userData).toContain('/ip4/0.0.0.0/tcp/4001');
    expect(part?.request.userData).not.toContain('--announce');
  });

  it('keeps the last two bundles on request, and uses one only if it is intact', () => {
    const bundleSha256 = makeBundle(0);
    mkdirSync(pathTo('cache'));
    for (const [age, name] of ['old', 'older'].entries()) {
      writeFileSync(pathTo('cache', name), '');
      utimesSync(pathTo('cache', name), 0, 1000 - age);
    }
    const downloadsAfterBoot = (): number => {
      expect(boot({ bundleSha256, keepsProgram: true }, { QUILT_PROGRAM_CACHE: pathTo('cache') }).status).toBe(0);
      return calls().filter((call) => call.startsWith('curl')).length;
    };
    expect([downloadsAfterBoot(), downloadsAfterBoot()]).toEqual([1, 1]);
    expect(readdirSync(pathTo('cache')).sort()).toEqual([bundleSha256, 'old']);
    writeFileSync(pathTo('cache', bundleSha256), 'damaged');
    expect([downloadsAfterBoot(), downloadsAfterBoot()]).toEqual([2, 2]);
  });

  it('downloads with the local Node if there is neither curl nor wget, and otherwise says so at once', async () => {
    const sha256 = makeBundle(0);
    rmSync(pathTo('bin', 'curl'));
    for (const name of 'sh mkdir date wc rm tar gzip cat tail'.split(' ')) symlinkSync(findExecutable(name) as string, pathTo('bin', name));
    const bundle = { path: pathTo('bundle'), sha256, sizeBytes: statSync(pathTo('bundle')).size };
    const server = unwrap(await serveBundle({ bundle, host: '127.0.0.1', port: 0, token: 'token', machines: 1 }));
    const config = bootConfig({ bundleSha256: sha256, bundleUrls: [`http://127.0.0.1:${server.port}${server.path}`] });
    const env = { PATH: pathTo('bin'), QUILT_LOCAL_NODE: process.execPath };
    const [status] = await once(spawn('sh', ['-c', bootScript(config)], { env }), 'exit');
    await server.close();
    expect(status).toBe(0);
    expect(boot(config, { PATH: env.PATH }).status).toBe(1);
    expect(readFileSync(pathTo('machine', 'boot.log'), 'utf8')).toContain('install curl or wget');
    expect(calls().filter((call) => call.startsWith('sleep'))).toEqual([]);
  });

  it('powers off at SIGTERM without waiting for the download', async () => {
    mockCommand('curl', 'echo >downloading; read -r line <../never');
    spawnSync('mkfifo', [pathTo('never')]);
    const script = spawn('sh', ['-c', bootScript(bootConfig({}))], {
      env: { PATH: `${pathTo('bin')}:${process.env.PATH}` },
      detached: true,
    });
    onTestFinished(() => void process.kill(-script.pid!, 'SIGKILL'));
    await until('the download has begun', () => existsSync(pathTo('machine', 'downloading')));
    script.kill('SIGTERM');
    expect(await once(script, 'exit')).toEqual([143, null]);
    expect(calls().at(-1)).toMatch(/^poweroff/);
  });

  it('powers off when the node fails, and keeps its exit code', () => {
    expect(boot({ bundleSha256: makeBundle(112) }).status).toBe(112);
    expect(calls().at(-1)).toMatch(/^poweroff/);
  });

  it('never starts a bundle with the wrong hash, retries all sources, and powers off', () => {
    makeBundle(0);
    expect(boot({ bundleUrls: ['http://seed/bundle', 'http://store/none'] }).status).toBe(1);
    expect(existsSync(pathTo('started'))).toBe(false);
    expect(calls().filter((call) => call.startsWith('curl'))).toHaveLength(20);
    expect(calls().filter((call) => call.startsWith('sleep'))).toHaveLength(10);
    expect(calls().at(-1)).toMatch(/^poweroff/);
  });

  it('falls back to the next source when the first fails', () => {
    expect(boot({ bundleSha256: makeBundle(0), bundleUrls: ['http://store/none?secret=1', 'http://seed/bundle'] }).status).toBe(0);
    expect(readFileSync(pathTo('machine', 'boot.log'), 'utf8')).toContain('no bundle from http://store/none (code');
    expect(readFileSync(pathTo('machine', 'boot.log'), 'utf8')).not.toContain('secret');
  });

  it('falls back to shutdown without systemd, and powers off if it cannot create its folder', () => {
    mockCommand('systemd-run', 'exit 1');
    writeFileSync(pathTo('file'), '');
    expect(boot({ folder: pathTo('file', 'below'), killAfterS: 61 }).status).toBe(1);
    expect(calls().slice(0, 2)).toEqual([expect.stringMatching(/^systemd-run/), 'shutdown -P +2 quilt-swarm: the run is over']);
    expect(calls().at(-1)).toMatch(/^poweroff/);
  });

  it('fails on a bundle that is not an archive', () => {
    writeFileSync(pathTo('bundle'), 'no archive');
    const bundleSha256 = createHash('sha256').update('no archive').digest('hex');
    expect(boot({ bundleSha256 }).status).toBe(1);
    expect(calls().at(-1)).toMatch(/^poweroff/);
  });
});

const python = needs('python3', 'curl');
const TOKEN = 'a1b2c3d4e5f6a7b8';
/** All programs that the boot script calls, to simulate a minimal instance. */
const PROGRAMS = ['sh', 'curl', 'sha256sum', 'tar', 'gzip', 'mkdir', 'cat', 'date', 'wc', 'rm', 'timeout'];

describe.skipIf(python.isMissing)(python.title('instance boot with peer-to-peer bundle distribution'), () => {
  let server: BundleServer;
  let bundleSha256: string;
  beforeEach(async () => {
    rmSync(pathTo('bin', 'curl'));
    bundleSha256 = makeBundle(0);
    const bundle = { path: pathTo('bundle'), sha256: bundleSha256, sizeBytes: statSync(pathTo('bundle')).size };
    const served = await serveBundle({ bundle, host: '127.0.0.1', port: 0, token: TOKEN, machines: 1 });
    if (!served.ok) throw new Error('not served');
    server = served.value;
  });
  afterEach(() => server.close());

  /** Avoids spawnSync, because the seed runs in this process. */
  async function bootWith(changes: Partial<PeerDownloadConfig>, path = `${pathTo('bin')}:${process.env.PATH}`): Promise<number | null> {
    const { port, spread } = server;
    const url = `http://127.0.0.1:${port}${spread.path}`;
    const { scriptSha256, blocksSha256 } = spread;
    const script = bootScript(
      bootConfig({
        bundleSha256,
        bundleUrls: [`http://127.0.0.1:${port}${server.path}`],
        spread: { url, scriptSha256, blocksSha256, listen: '127.0.0.1:0', ...changes },
      }),
    );
    const child = spawn('/bin/sh', ['-c', script], { env: { PATH: path }, stdio: 'ignore' });
    return new Promise((done) => child.on('close', done));
  }
  const log = (): string => readFileSync(pathTo('machine', 'boot.log'), 'utf8');

  it('downloads the bundle block by block, and joins', async () => {
    expect({ code: await bootWith({}), log: log() }).toMatchObject({ code: 0, log: expect.stringContaining('spread: all 1 blocks') });
    expect(server.counters()).toMatchObject({ served: 0, blocks: 1, refused: 0 });
    expect(readFileSync(pathTo('started'), 'utf8')).toContain('<join>');
    expect(existsSync(pathTo('machine', 'spread.py'))).toBe(false);
  });

  it('downloads the whole bundle if python3 is missing', async () => {
    mkdirSync(pathTo('programs'));
    for (const name of PROGRAMS) symlinkSync(findExecutable(name) as string, pathTo('programs', name));
    expect({ code: await bootWith({}, `${pathTo('bin')}:${pathTo('programs')}`), log: log() }).toMatchObject({ code: 0 });
    expect(server.counters()).toMatchObject({ served: 1, blocks: 0 });
    expect(log()).toContain('no bundle from other machines (code 1)');
  });

  it.each([
    ['a script with the wrong hash', { scriptSha256: '0'.repeat(64) }],
    ['a block list with the wrong hash', { blocksSha256: '0'.repeat(64) }],
    ['an unreachable seed', { url: 'http://127.0.0.1:9/token' }],
    ['shell metacharacters in a value', { listen: "'; touch hit; '" }],
  ])('downloads the whole bundle after %s', async (_what, changes) => {
    expect({ code: await bootWith(changes), log: log() }).toMatchObject({ code: 0 });
    expect(server.counters()).toMatchObject({ served: 1, blocks: 0 });
    expect(existsSync(pathTo('machine', 'hit'))).toBe(false);
    expect(readFileSync(pathTo('started'), 'utf8')).toContain('<join>');
  });
});

describe('rendered user data', () => {
  it('quotes hostile values for the shell', async () => {
    const withoutNul = fc.string({ unit: 'binary', maxLength: 40 }).filter((text) => !text.includes('\0') && text.isWellFormed());
    await fc.assert(
      fc.property(fc.array(withoutNul, { minLength: 1, maxLength: 20 }), (values) => {
        const script = `for word in ${values.map(shellQuote).join(' ')}; do printf '%s\\0' "$word"; done`;
        expect(spawnSync('sh', ['-c', script], { encoding: 'utf8' }).stdout).toBe(values.map((value) => `${value}\0`).join(''));
      }),
      cases(50),
    );
  });

  it('passes hostile values unchanged through YAML and the shell', () => {
    const value = `$(touch ${pathTo('hit')}); "'\\ ‘x’ # : {`;
    const bundleSha256 = makeBundle(0);
    const rendered = renderUserData(bootConfig({ bundleSha256, labels: { note: value } }), 16_384);
    const config = parse(rendered.ok ? rendered.value : '');
    expect(Object.keys(config)).toEqual(['bootcmd', 'write_files', 'runcmd']);
    mkdirSync(pathTo('machine'));
    // Avoid writing to the console of the test machine.
    writeFileSync(pathTo('console'), '');
    writeFileSync(pathTo('machine', 'boot.sh'), config.write_files[0].content.replaceAll('/dev/console', pathTo('console')));
    chmodSync(pathTo('machine', 'boot.sh'), 0o700);
    spawnSync('sh', [pathTo('machine', 'boot.sh')], { env: { PATH: `${pathTo('bin')}:${process.env.PATH}` } });
    expect(readFileSync(pathTo('started'), 'utf8')).toContain(`<note=${value}>`);
    expect(existsSync(pathTo('hit'))).toBe(false);
    // The log goes to the console, which can be read without logging in.
    expect(readFileSync(pathTo('console'), 'utf8')).toMatch(/^(quilt-swarm: \S+Z .*\n)+$/);
    expect(readFileSync(pathTo('console'), 'utf8')).toContain('Z exit code 0: powering off\n');
  });

  it.each([
    { version: 'v26.0.0', installs: [] },
    { version: 'error while loading shared libraries: libatomic.so.1', installs: [expect.stringMatching(/ install .*libatomic/)] },
  ])('installs libatomic only if the runtime lacks it: $version', ({ version, installs }) => {
    writeFileSync(pathTo('version'), version);
    mockCommand('apt-get');
    mockCommand('dnf');
    const { write_files: files } = parse(unwrap(renderUserData(bootConfig({ bundleSha256: makeBundle(0) }), 16_384)));
    const script = files[0].content.replaceAll('/dev/console', '/dev/null');
    expect(spawnSync('sh', ['-c', script], { env: { PATH: `${pathTo('bin')}:${process.env.PATH}` } }).status).toBe(0);
    expect(calls().filter((call) => call.includes(' install '))).toEqual(installs);
    expect(readFileSync(pathTo('started'), 'utf8')).toContain('<join>');
  });

  /** Runs the command that cloud-init runs first on each boot. Returns the kill timer's delay in seconds. */
  function bootcmd(instance: string, changes: Partial<DownloadBoot> = {}): string | undefined {
    const rendered = renderUserData(bootConfig(changes), 16_384);
    const { bootcmd: commands } = parse(rendered.ok ? rendered.value : '') as { bootcmd: [string, string, string][] };
    expect(commands).toEqual([['sh', '-c', expect.any(String)]]);
    rmSync(pathTo('calls'), { force: true });
    const env = { PATH: `${pathTo('bin')}:${process.env.PATH}`, INSTANCE_ID: instance };
    const script = (commands[0]?.[2] ?? '').replaceAll('/run/', `${pathTo('run')}/`);
    expect(spawnSync('sh', ['-c', script], { env }).status).toBe(0);
    return / --on-active=(\d+) /.exec(calls()[0] ?? '')?.[1];
  }

  it('sets the kill timer in the first command, without a unit that blocks the boot', () => {
    expect(bootcmd('i-1')).toBe('3600');
    // sysinit.target waits for whatever this command starts; `npm run test:boot` shows this on a real system. The
    // command must not contain a semicolon either, because systemd-run escapes it in a way that changes its meaning for
    // the shell.
    const noDependencyFlags = '--timer-property=DefaultDependencies=no --property=DefaultDependencies=no';
    expect(calls()).toEqual([
      expect.stringMatching(new RegExp(`^systemd-run .*${noDependencyFlags} sh -c [^;]* && systemctl poweroff --force$`)),
      'sysctl -q kernel.panic=10',
      expect.stringMatching(/^sync/),
    ]);
  });

  it.each([
    ['half an hour later', -1_800, 1_800],
    ['after the deadline, with enough time for a clean shutdown', -7_200, 180],
    ['with a clock that went backward', 7_200, 3_600],
  ])('does not extend its lifetime by rebooting: %s', (_when, clockS, expectedS) => {
    mkdirSync(pathTo('run'));
    bootcmd('i-1');
    expect(existsSync(pathTo('run', 'quilt-first-boot'))).toBe(true);
    rmSync(pathTo('run'), { recursive: true });
    const [, deadlineS] = readFileSync(pathTo('machine', 'deadline'), 'utf8').split(' ');
    writeFileSync(pathTo('machine', 'deadline'), `i-1 ${Number(deadlineS) + clockS}\n`);
    const timerS = Number(bootcmd('i-1'));
    expect(timerS).toBeLessThanOrEqual(expectedS);
    expect(timerS).toBeGreaterThanOrEqual(Math.min(expectedS, 3_600) - 5);
    expect(existsSync(pathTo('run', 'quilt-first-boot'))).toBe(false);
  });

  it.each(['i-0 1700000000', 'i-1', 'i-1 17x', ''])('ignores a stored deadline that is invalid or from another instance: %j', (text) => {
    mkdirSync(pathTo('machine'));
    writeFileSync(pathTo('machine', 'deadline'), `${text}\n`);
    expect(bootcmd('i-1')).toBe('3600');
  });

  it('shuts down after a reboot if the provider does not delete it', () => {
    const parseUserData = (changes: Partial<DownloadBoot>) => {
      const rendered = renderUserData(bootConfig({ ...changes, folder: BOOT_FOLDER }), 16_384);
      return parse(rendered.ok ? rendered.value : '') as { write_files: Array<{ path: string; content: string }>; runcmd: string[][] };
    };
    const { write_files: files, runcmd } = parseUserData({});
    expect(files.map(({ path }) => path)).toEqual(['/opt/quilt-swarm/boot.sh', '/etc/systemd/system/quilt-again.service']);
    // The service must start only on the next boot. Otherwise the first boot would shut down too.
    expect(runcmd).toEqual([
      ['systemctl', '--quiet', 'enable', 'quilt-again.service'],
      ['sh', '/opt/quilt-swarm/boot.sh'],
    ]);
    expect(files[1]?.content).toContain('\nConditionPathExists=!/run/quilt-first-boot\n');
    expect(parseUserData({ isDeletedByProvider: true })).toMatchObject({ write_files: [{}], runcmd: [['sh', '/opt/quilt-swarm/boot.sh']] });
  });

  it('leaves half of the smallest user data limit for labels and URLs', () => {
    const rendered = renderUserData(bootConfig({ spread, ticket: 't'.repeat(600) }), 16_384);
    expect(rendered.ok && rendered.value.length).toBeLessThan(8_192);
  });

  const spread: PeerDownloadConfig = {
    url: `http://seed.example:4002/${'a'.repeat(32)}`,
    scriptSha256: '0'.repeat(64),
    blocksSha256: '0'.repeat(64),
    listen: '0.0.0.0:4001',
  };
  it.each([
    [{ labels: { note: 'x'.repeat(16_384) } }, 'QUILT_USER_DATA_SIZE', 'the provider allows at most 16384'],
    [{ killAfterS: 0 }, 'QUILT_BOOT', 'kill timer'],
    [{ killAfterS: 1.5 }, 'QUILT_BOOT', 'kill timer'],
    [{ bundleSha256: 'abc' }, 'QUILT_BOOT', 'SHA-256'],
    [{ bundleUrls: [] }, 'QUILT_BOOT', 'no bundle URL'],
    [{ bundleUrls: ['file:///etc/passwd'] }, 'QUILT_BOOT', 'not an http'],
    [{ folder: 'relative' }, 'QUILT_BOOT', 'absolute'],
    [{ spread: { ...spread, url: 'seed' } }, 'QUILT_BOOT', 'not an http'],
    [{ spread: { ...spread, scriptSha256: '$(id)' } }, 'QUILT_BOOT', 'SHA-256'],
    [{ spread: { ...spread, blocksSha256: 'abc' } }, 'QUILT_BOOT', 'SHA-256'],
  ] as const)('rejects invalid input with a message: %j', (changes, code, message) => {
    const rendered = renderUserData(bootConfig(changes), 16_384);
    expect(rendered).toMatchObject({ ok: false, problems: [{ code, message: expect.stringContaining(message) }] });
  });
});
