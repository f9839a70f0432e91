// Tests the one connection to each SSH host against a real sshd, through a relay that can stall, drop and count connections.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, type TestContext } from 'vitest';
import { callHost } from '../../../bootstrap/clouds/ssh/host-call.ts';
import { connectionTo, type HostConnection } from '../../../bootstrap/clouds/ssh/host-connection.ts';
import { downloadFiles } from '../../../bootstrap/clouds/ssh/host-download.ts';
import { toSshError } from '../../../bootstrap/clouds/ssh/host-errors.ts';
import type { Host } from '../../../bootstrap/clouds/ssh/inventory.ts';
import { monotonicNowMs, wallNowMs } from '../../../node/adapters/clock.ts';
import { createRuntimeClock } from '../../../node/runtime/runtime-clock.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { HOSTS, type SshHarness, sshd, startSshHarness } from '../../support/clouds/sshd.ts';
import { until } from '../../support/until.ts';

const HELLO = { lines: ['hello'], error: null };
const hostAt = (port: number, name = 'lab'): Host => ({ name, host: '127.0.0.1', user: null, port, cores: null, labels: {}, folder: '' });
const connectTo = (host: Host, configPath: string) =>
  connectionTo(host, { configPath, clock: createRuntimeClock(monotonicNowMs, wallNowMs) });
const greet = (connection: HostConnection) => callHost(connection, 'echo "quilt: hello"');

let harness: SshHarness;

function configWith(...lines: string[]): string {
  const path = harness.configWith(`config-${crypto.randomUUID()}`);
  writeFileSync(path, [`HostKeyAlias [${HOSTS[0]}]:${harness.port}`, ...lines, ''].join('\n'), { flag: 'a' });
  return path;
}

/** Connections that arrive while `isOffline` is set wait until `resume`. */
async function openRelay({ onTestFinished }: TestContext, dropCount = 0) {
  const links: { client: Socket; upstream: Socket }[] = [];
  const state = { isOffline: false, dropped: 0 };
  const server = createServer({ noDelay: true }, (client) => {
    client.on('error', () => {});
    if (state.dropped < dropCount) {
      state.dropped += 1;
      client.destroy();
      return;
    }
    const upstream = connect({ port: harness.port, host: HOSTS[0], noDelay: true }).on('error', () => {});
    links.push({ client, upstream });
    if (!state.isOffline) client.pipe(upstream).pipe(client);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    for (const { client, upstream } of links) for (const each of [client, upstream]) each.destroy();
  });
  const stall = (): void => {
    for (const { client, upstream } of links) for (const each of [client, upstream]) each.unpipe();
  };
  return { links, state, stall, connection: connectTo(hostAt((server.address() as AddressInfo).port), configWith()) };
}

/** Returns a function that tells whether a request arrives through the new forward. */
async function openForward({ onTestFinished }: TestContext, connection: HostConnection, user = 'run'): Promise<() => Promise<boolean>> {
  const server = createHttpServer((_request, response) => response.setHeader('connection', 'close').end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const hostPort = await freePort();
  onTestFinished(() => {
    void connection.closeForwards(() => true);
    server.close();
  });
  expect(await connection.openForwards(user, [{ hostPort, launcherPort: (server.address() as AddressInfo).port }])).toBeNull();
  return () =>
    fetch(`http://127.0.0.1:${hostPort}/`, { signal: AbortSignal.timeout(500) }).then(
      ({ ok }) => ok,
      () => false,
    );
}

function commandLinesWith(text: string): string[] {
  return readdirSync('/proc').flatMap((pid) => {
    try {
      const line = readFileSync(`/proc/${pid}/cmdline`, 'utf8');
      return line.includes(text) ? [line] : [];
    } catch {
      return [];
    }
  });
}

it('blames the jump host for its own failure', () => {
  const denied = 'nobody@bastion: Permission denied (publickey).\r\n';
  const closed = 'kex_exchange_identification: Connection closed by remote host\r\nConnection closed by UNKNOWN port 65535\r\n';
  expect(toSshError(hostAt(22), 255, denied + closed).message).toContain('at its jump host: nobody@bastion');
  expect(toSshError(hostAt(22), 255, denied).message).not.toContain('jump host');
});

it('does not take a signal for a timeout', () => {
  expect(toSshError(hostAt(22), 'SIGINT', '').message).toBe('lab: ssh was ended by SIGINT');
});

describe.skipIf(sshd.isMissing)(sshd.title('the connection to an SSH host'), { timeout: 60_000 }, () => {
  beforeAll(async () => {
    harness = await startSshHarness(['MaxStartups 10:30:100', 'MaxSessions 1']);
  }, 30_000);
  afterAll(() => harness.close());

  it('logs in once for each host, at a pace that the default MaxStartups accepts', async () => {
    const logBefore = harness.log();
    const config = configWith();
    const hosts = Array.from({ length: 20 }, (_, index) => hostAt(harness.port, `lab${index}`));
    const results = await Promise.all([...hosts, ...hosts].map((host) => greet(connectTo({ ...host }, config))));
    expect(results).toEqual(Array(40).fill(HELLO));
    const log = harness.log().slice(logBefore.length);
    expect(log.match(/Accepted publickey/g)).toHaveLength(20);
    expect(log).not.toContain('MaxStartups');
  });

  it('carries scripts, failures, forwards and downloads in one session', async (context) => {
    const { connection, links } = await openRelay(context);
    const isForwarded = await openForward(context, connection);
    const failed = await callHost(connection, `echo "quilt: it's"; cat; echo broken >&2; exit 7`);
    expect(failed).toMatchObject({ lines: ["it's"], error: { message: 'lab: the script exited with code 7: broken' } });
    const folder = mkdtempSync(join(harness.folder, 'download-'));
    expect(await downloadFiles(connection, 'echo "quilt: file 3000000 zeros"; head -c 3000000 /dev/zero', folder)).toMatchObject({
      ok: true,
    });
    expect(readFileSync(join(folder, 'zeros')).equals(Buffer.alloc(3_000_000))).toBe(true);
    expect(await downloadFiles(connection, 'exit 74', folder)).toMatchObject({
      problems: [{ message: expect.stringContaining('code 74') }],
    });
    expect([await isForwarded(), links.length]).toEqual([true, 1]);
  });

  it("ignores the user's RemoteCommand, and names a setting that leaves no shell", async () => {
    const greetWith = (line: string) => greet(connectTo(hostAt(harness.port), configWith(line)));
    expect(await greetWith('RemoteCommand tmux attach')).toEqual(HELLO);
    expect((await greetWith('StdinNull yes')).error?.hint).toContain('StdinNull');
    // nologin prints its message on standard output, and exits with 1.
    expect(toSshError(hostAt(22), 1, '').hint).toContain('check its login shell');
  });

  it('logs in again after a drop before authentication', async (context) => {
    const { connection, state } = await openRelay(context, 2);
    expect([await greet(connection), state.dropped]).toEqual([HELLO, 2]);
  });

  it("leaves the user's own control socket and forwards alone", async (context) => {
    const ownSocket = join(harness.folder, 'own');
    const ownPort = await freePort();
    const config = configWith(
      'ControlMaster auto',
      `ControlPath ${ownSocket}`,
      'ControlPersist 60',
      `RemoteForward ${ownPort} 127.0.0.1:1`,
    );
    const isForwarded = await openForward(context, connectTo(hostAt(harness.port), config));
    expect([await isForwarded(), existsSync(ownSocket)]).toEqual([true, false]);
    await expect(once(connect(ownPort, '127.0.0.1'), 'connect')).rejects.toThrow('ECONNREFUSED');
  });

  it('replaces a session that falls silent, with its forwards and the script that was waiting', async (context) => {
    const { connection, links, stall } = await openRelay(context);
    const isForwarded = await openForward(context, connection);
    stall();
    const greeting = greet(connection);
    // ssh's own keep-alive would take 20 s.
    await until('the forward is open again', isForwarded, 5_000);
    expect([await greeting, links.length]).toEqual([HELLO, 2]);
  });

  it('keeps a session that responds again before a new login does', async (context) => {
    const { connection, links, state, stall } = await openRelay(context);
    const isForwarded = await openForward(context, connection);
    state.isOffline = true;
    stall();
    await until('a second login has begun', () => links.length === 2);
    links[0]!.client.pipe(links[0]!.upstream).pipe(links[0]!.client);
    await once(links[1]!.client.resume(), 'close');
    expect([await greet(connection), await isForwarded()]).toEqual([HELLO, true]);
  });

  it('keeps a session whose uplink is congested, until a teardown needs it', async (context) => {
    const { connection, links } = await openRelay(context);
    const isForwarded = await openForward(context, connection);
    await connection.abortTransfers();
    expect(await isForwarded()).toBe(true);
    const { client, upstream } = links[0]!;
    client.unpipe();
    const greeting = greet(connection);
    for (let heartbeats = 0; heartbeats < 4; heartbeats++) await once(upstream, 'data');
    expect(links).toHaveLength(1);
    await connection.abortTransfers();
    expect([await greeting, links.length]).toEqual([HELLO, 2]);
  });

  it.each(['exit', 'SIGINT', 'SIGKILL'])('leaves no process and no file after %s, even with a long TMPDIR', async (end) => {
    const config = configWith();
    const longFolder = join(harness.folder, end.padEnd(100, 'x'));
    mkdirSync(longFolder);
    const script = `import { connectionTo } from '${new URL('../../../bootstrap/clouds/ssh/host-connection.ts', import.meta.url)}';
      import { createRuntimeClock } from '${new URL('../../../node/runtime/runtime-clock.ts', import.meta.url)}';
      const init = { configPath: process.env.CONFIG, clock: createRuntimeClock(Date.now, Date.now) };
      const connection = connectionTo(${JSON.stringify(hostAt(harness.port))}, init);
      process.once('SIGINT', async () => console.log(await connection.run(':', (output) => Array.fromAsync(output))));
      process.stdin.on('end', () => process.exit()).resume();
      console.log(await connection.openForwards('run', [{ hostPort: 0, launcherPort: 1 }]));`;
    const env = { ...process.env, CONFIG: config, TMPDIR: longFolder, NO_COLOR: '1' };
    const child = spawn(process.execPath, ['--input-type=module', '-e', script], { env, detached: true });
    onTestFinished(() => void child.kill('SIGKILL'));
    const nextLine = async (): Promise<string> => String((await once(child.stdout, 'data'))[0]).trim();
    expect(await nextLine()).toBe('null');
    const [commandLine = ''] = commandLinesWith(config);
    const socketFolder = dirname(/\0-S\0([^\0]+)/.exec(commandLine)?.[1] ?? '');
    expect(readdirSync(socketFolder)).toContain('1');
    if (end !== 'exit') process.kill(-child.pid!, end);
    if (end === 'SIGINT') expect([await nextLine(), commandLinesWith(config)]).toEqual(['null', [commandLine]]);
    child.stdin.end();
    await until('nothing is left', () => !existsSync(socketFolder) && commandLinesWith(socketFolder).length === 0);
    expect(readdirSync(longFolder)).toEqual([]);
  });
});
