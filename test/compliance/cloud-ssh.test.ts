import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, connect, createServer as createTcpServer, type Socket } from 'node:net';
import { hostname, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import type { Cloud, CloudLaunchRequest, Instance } from '../../bootstrap/cloud.ts';
import { cloudType } from '../../bootstrap/clouds/ssh/index.ts';
import { launchFleet } from '../../bootstrap/fleet.ts';
import { terminateFleet } from '../../bootstrap/fleet-teardown.ts';
import { freePort } from '../../tools/lab/ports.ts';
import { HOSTS, type SshHarness, sshd, startSshHarness } from '../support/clouds/sshd.ts';
import { lowerTestPriority } from '../support/test-priority.ts';
import { until } from '../support/until.ts';
import { unwrap } from '../support/unwrap.ts';
import { cloudCompliance } from './cloud.ts';

const neverAborted = new AbortController().signal;

let harness: SshHarness;
let folder = '';
let port = 0;
const configWith = (name: string, key?: string, knownHosts?: string): string => harness.configWith(name, key, knownHosts);

/** `machines` is the base folder on the hosts, with one subfolder per host. */
async function openCloud(machines: string, config = configWith('config'), hosts = HOSTS, hostPort = port): Promise<Cloud> {
  const inventory = join(machines, 'hosts.yaml');
  const entries = hosts.map((host, index) => ({
    host,
    user: userInfo().username,
    port: hostPort,
    cores: index + 1,
    folder: join(machines, `host ${index}`),
    labels: { rack: `r${index % 2}` },
  }));
  return openInventory(inventory, entries, config);
}

async function openInventory(inventory: string, entries: readonly object[], config = configWith('config')): Promise<Cloud> {
  writeFileSync(inventory, JSON.stringify({ lab: entries }));
  const opened = await cloudType.create({
    environment: (name) => ({ QUILT_SSH_HOSTS: inventory, QUILT_SSH_CONFIG: config })[name],
    wallNowMs: () => 0,
    sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
    random: () => 0.5,
  });
  if (!opened.ok) throw new Error(JSON.stringify(opened.problems));
  return opened.value;
}

/** Returns the HOME folders below `machines` of live processes. Every process of an instance has one. */
function homesBelow(machines: string): string[] {
  const homes: string[] = [];
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
    try {
      const home = /(?:^|\0)HOME=([^\0]*)/.exec(readFileSync(`/proc/${pid}/environ`, 'utf8'))?.[1] ?? '';
      if (!home.startsWith(`${machines}/`)) continue;
      const isTimer = readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('timer.sh');
      if (!isTimer && !isSleepOfTimer(pid)) homes.push(home);
    } catch {
      // The process exited while it was being inspected.
    }
  }
  return homes;
}

function isSleepOfTimer(pid: string): boolean {
  const parent = /^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? '0';
  return parent !== '0' && readFileSync(`/proc/${parent}/cmdline`, 'utf8').includes('timer.sh');
}

const launchRequest = (overrides: Partial<CloudLaunchRequest> = {}): CloudLaunchRequest => ({
  runId: 'run1',
  orderId: 'order-0',
  expiresWallMs: 1_900_000_000_000,
  region: 'lab',
  zones: [],
  machineTypes: ['host'],
  count: 1,
  image: null,
  userData: '#!/bin/sh\nsleep 100\n',
  markets: ['on-demand'],
  address: 'ephemeral',
  meshPort: 4001,
  wallMsMax: 600_000,
  ...overrides,
});

async function terminateAll(cloud: Cloud, instances: readonly Instance[]): Promise<void> {
  for (const [runId, each] of Map.groupBy(instances, (instance) => instance.runId))
    await cloud.terminate(
      { region: 'lab', runId },
      each.map(({ id }) => id),
    );
}

/** Cleans up after a test. It saves the logins to every host if no instance has a process. */
async function terminateRemaining(cloud: Cloud, machines: string): Promise<void> {
  if (homesBelow(machines).length === 0) return;
  const listed = await cloud.list({ region: 'lab', runId: null });
  await terminateAll(cloud, listed.ok ? listed.value : []);
}

const causesOf = async (cloud: Cloud): Promise<string[]> =>
  (await cloud.launch(launchRequest(), neverAborted)).errors.map(({ code, cause }) => `${code} ${cause}`);

lowerTestPriority();
describe.skipIf(sshd.isMissing)(sshd.title('over sshd'), { timeout: 60_000 }, () => {
  beforeAll(async () => {
    harness = await startSshHarness();
    ({ folder, port } = harness);
  }, 30_000);
  afterAll(() => harness.close());

  cloudCompliance(cloudType, async () => {
    const machines = mkdtempSync(join(folder, 'machines-'));
    const cloud = await openCloud(machines);
    const count = async (): Promise<number> => new Set(homesBelow(machines)).size;
    return {
      cloud,
      region: 'lab',
      machineType: 'host',
      count,
      // Deliberately leaves a process behind, because an instance must not outlive its script.
      userData: '#!/bin/sh\ntrap "exit 0" TERM\nsleep 100 &\nwait\n',
      until: (predicate) => until('the machines are as expected', predicate),
      async close() {
        await terminateRemaining(cloud, machines);
        await until('all machines are gone', async () => (await count()) === 0);
        rmSync(machines, { recursive: true, force: true });
      },
    };
  });

  const withCloud = async (run: (cloud: Cloud, machines: string) => Promise<void>): Promise<void> => {
    const machines = mkdtempSync(join(folder, 'story-'));
    const cloud = await openCloud(machines);
    try {
      await run(cloud, machines);
    } finally {
      await terminateRemaining(cloud, machines);
    }
  };

  /** Starts an instance whose script kills the leader of its group, and continues. */
  async function launchWithoutLeader(cloud: Cloud, machines: string, ignoredSignals: string, wallMsMax: number): Promise<void> {
    const userData = `#!/bin/sh\ntrap '' ${ignoredSignals}\nkill -9 "$QUILT_MACHINE" && : >orphaned\nwhile :; do sleep 1; done\n`;
    await cloud.launch(launchRequest({ userData, wallMsMax }), neverAborted);
    await until('its leader was killed', () => existsSync(join(machines, 'host 0', 'run1.order-0', 'orphaned')));
  }

  it('lists an instance whose leader was killed as running', () =>
    withCloud(async (cloud, machines) => {
      await launchWithoutLeader(cloud, machines, 'HUP', 600_000);
      expect(unwrap(await cloud.list({ region: 'lab', runId: 'run1' })).map(({ state }) => state)).toEqual(['running']);
    }));

  it('terminates an instance at its kill timer, even if its script ignores signals and its leader was killed', () =>
    withCloud(async (cloud, machines) => {
      await launchWithoutLeader(cloud, machines, 'TERM HUP INT', 2_500);
      await until('the timer has ended it', async () => homesBelow(machines).length === 0);
    }));

  it('cannot power off the host: poweroff and systemctl only end the instance', () =>
    withCloud(async (cloud, machines) => {
      const userData =
        '#!/bin/sh\nsystemd-run systemctl poweroff || shutdown -P now || echo neither\ntype poweroff\npoweroff\necho still here\n';
      await cloud.launch(launchRequest({ userData }), neverAborted);
      await until('it has ended', async () => homesBelow(machines).length === 0);
      const log = readFileSync(join(machines, 'host 0', 'run1.order-0', 'output.log'), 'utf8');
      expect(log).toContain('neither');
      expect(log).toMatch(/poweroff is .*run1\.order-0\/bin\/poweroff/);
      expect(log).not.toContain('still here');
    }));

  it('cleans up after an instance that exited, including its ticket', () =>
    withCloud(async (cloud, machines) => {
      await cloud.launch(launchRequest({ userData: '#!/bin/sh\necho secret >ticket\n' }), neverAborted);
      await until('it has ended', async () => homesBelow(machines).length === 0);
      expect((await cloud.terminate({ region: 'lab', runId: 'run1' }, [])).errors).toEqual([]);
      expect(readdirSync(join(machines, 'host 0'))).toEqual(['lock']);
    }));

  it('skips a busy host, and reports the shortfall when no hosts are left', () =>
    withCloud(async (cloud) => {
      await cloud.launch(launchRequest({ runId: 'other', count: 2 }), neverAborted);
      const { instances, errors } = await cloud.launch(launchRequest({ count: 3 }), neverAborted);
      expect(instances.map(({ id }) => id.split(':')[0])).toEqual([HOSTS[2], HOSTS[3]]);
      expect(errors.map(({ code, cause }) => `${code} ${cause}`)).toContain('QUILT_SSH_START capacity');
      expect(errors.at(-1)).toMatchObject({ code: 'QUILT_SSH_SHORT', cause: 'capacity' });
    }));

  it('says before the launch whose run occupies a host, and until when', () =>
    withCloud(async (cloud, machines) => {
      await cloud.launch(launchRequest({ runId: 'other', count: 2 }), neverAborted);
      // Earlier releases record no operator.
      rmSync(join(machines, 'host 1', 'other.order-0', 'operator'));
      const second = await openCloud(machines);
      const errors = await second.validate(launchRequest({ count: 3 }));
      const end = 'which ends by 2030-03-17 17:46:40 UTC at the latest';
      expect(errors.map(({ message }) => message)).toEqual([
        `${HOSTS[0]}:${port} is busy with run other of ${userInfo().username}@${hostname()}, ${end}`,
        `${HOSTS[1]}:${port} is busy with run other of an unknown operator, ${end}`,
      ]);
      expect(await second.validate(launchRequest({ count: 2 }))).toEqual([]);
      expect(await second.validate(launchRequest({ count: 2 }), [launchRequest()])).toEqual(expect.arrayContaining([...errors]));
      const fleet = { clouds: new Map([['ssh', second]]), journal: { write() {}, remove() {} }, sleep: async () => {}, wallNowMs: () => 0 };
      const partial = await launchFleet(
        fleet,
        [{ cloud: 'ssh', request: launchRequest({ count: 3, mayBePartial: true }) }],
        3,
        neverAborted,
      );
      expect(partial).toMatchObject({ problems: expect.arrayContaining([...errors]) });
      expect(JSON.stringify(partial)).not.toMatch(/zones|reap/);
    }));

  it('continues without a host that is down, and names it only if it is needed or has an instance', async () => {
    const machines = mkdtempSync(join(folder, 'down-'));
    const inventory = join(machines, 'hosts.yaml');
    const down = { host: HOSTS[0], port: await freePort() };
    const name = `${down.host}:${down.port}`;
    const cloud = await openInventory(inventory, [down, { host: HOSTS[1], port, folder: join(machines, 'up') }]);
    expect(await cloud.validate(launchRequest({ count: 2 }))).toMatchObject([{ code: 'QUILT_SSH_UNREACHABLE', host: name }]);
    expect(await cloud.validate(launchRequest())).toEqual([]);
    const { instances, errors } = await cloud.launch(launchRequest(), neverAborted);
    expect([instances.length, errors]).toEqual([1, []]);
    expect(await cloud.list({ region: 'lab', runId: 'run1' })).toMatchObject({ value: instances, unreachable: [{ host: name }] });
    const place = { cloud: 'ssh', region: 'lab' };
    const fleet = { clouds: new Map([['ssh', cloud]]), journal: { write() {}, remove() {} }, sleep: async () => {}, wallNowMs: () => 0 };
    const tearDown = (ids: readonly string[]) =>
      terminateFleet(fleet, {
        runId: 'run1',
        expiresWallMs: 1,
        places: [place],
        launched: { wallMs: 0, machines: ids.map((id) => ({ ...place, id })) },
      });
    const ids = instances.map(({ id }) => id);
    expect(await tearDown([...ids, `${name}/run1.order-0`])).toMatchObject([
      { code: 'QUILT_HOST_LEFT', message: expect.stringContaining(`remain on ${name}`) },
    ]);
    expect(readdirSync(join(machines, 'up'))).toEqual(['lock']);
    expect(await tearDown(ids)).toEqual([]);
  });

  it('separates hosts that share a folder', async () => {
    const machines = mkdtempSync(join(folder, 'shared-'));
    const entries = HOSTS.slice(0, 2).map((host) => ({ host, port, folder: join(machines, 'nfs') }));
    const cloud = await openInventory(join(machines, 'hosts.yaml'), entries);
    const { instances, errors } = await cloud.launch(launchRequest({ count: 2 }), neverAborted);
    await terminateAll(cloud, instances.slice(0, 1));
    const remaining = unwrap(await cloud.list({ region: 'lab', runId: null }));
    await terminateAll(cloud, remaining);
    expect([instances.length, errors]).toEqual([2, []]);
    expect(remaining).toEqual(instances.slice(1));
    expect(homesBelow(machines)).toEqual([]);
    expect(readdirSync(join(machines, 'nfs'))).toEqual(['lock']);
  });

  it.each([
    ['an earlier release started', (path: string) => rmSync(path)],
    ['was started under another name of its host', (path: string) => writeFileSync(path, `alias-${readFileSync(path, 'utf8')}`)],
  ])('respects and terminates an instance that %s', async (_title, changeOwner) => {
    const cloud = await openInventory(join(folder, 'default.yaml'), [{ host: HOSTS[0], port }]);
    const machines = join(folder, 'home', '.quilt', 'machines');
    await cloud.launch(launchRequest({ runId: 'former' }), neverAborted);
    changeOwner(join(machines, 'former.order-0', 'host'));
    const causes = await causesOf(cloud);
    await terminateAll(cloud, unwrap(await cloud.list({ region: 'lab', runId: null })));
    expect(causes).toContain('QUILT_SSH_START capacity');
    expect(homesBelow(machines)).toEqual([]);
    expect(readdirSync(machines)).toEqual(['lock']);
  });

  it('reopens a forward whose old session the host still holds, as after a change of address', async () => {
    const links: { client: Socket; upstream: Socket }[] = [];
    const router = createTcpServer((client) => {
      const upstream = connect(port, HOSTS[0]).on('error', () => {});
      client
        .on('error', () => {})
        .pipe(upstream)
        .pipe(client);
      links.push({ client, upstream });
    });
    const server = createServer((_request, response) => response.end());
    await Promise.all([router, server].map((each) => once(each.listen(0, '127.0.0.1'), 'listening')));
    const [routerPort, launcherPort = 0] = [router, server].map((each) => (each.address() as AddressInfo).port);
    const config = configWith('config-routed');
    writeFileSync(config, `HostKeyAlias [${HOSTS[0]}]:${port}\n`, { flag: 'a' });
    const cloud = await openCloud(mkdtempSync(join(folder, 'reopen-')), config, HOSTS.slice(0, 1), routerPort);
    const hostPort = await freePort();
    const request = launchRequest({ forwarding: { ports: [{ hostPort, launcherPort }], directHosts: [] } });
    const { instances, errors } = await cloud.launch(request, neverAborted);
    onTestFinished(async () => {
      await terminateAll(cloud, instances);
      for (const { upstream } of links) upstream.destroy();
      for (const each of [router, server]) each.close();
    });
    expect(errors).toEqual([]);
    for (const { client } of links) client.unpipe().destroy();
    const isForwarded = (): Promise<boolean> =>
      fetch(`http://127.0.0.1:${hostPort}/`).then(
        ({ ok }) => ok,
        () => false,
      );
    await until('the forward is open again', isForwarded, 50_000);
  });

  it('probes the way back to the launcher, and forwards ports for as long as the instance runs', async () => {
    const server = createServer((_request, response) => response.end('launcher'));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const { port: launcherPort } = server.address() as AddressInfo;
    const hostPort = await freePort();
    const cloud = await openCloud(mkdtempSync(join(folder, 'forward-')), configWith('config'), HOSTS.slice(0, 1));
    const reaches = async (each: number, body = 'launcher'): Promise<boolean | undefined> =>
      (await cloud.probeLauncher?.('lab', { urls: [`http://127.0.0.1:${each}/`], body }))?.get(`${HOSTS[0]}:${port}`);
    expect(await Promise.all([reaches(launcherPort), reaches(launcherPort, 'another'), reaches(hostPort)])).toEqual([true, false, false]);
    const request = launchRequest({ forwarding: { ports: [{ hostPort, launcherPort }], directHosts: [] } });
    expect(await cloud.validate(request)).toEqual([]);
    const { instances } = await cloud.launch(request, neverAborted);
    const isForwarded = await reaches(hostPort);
    await terminateAll(cloud, instances);
    expect(isForwarded).toBe(true);
    await until('the forward is closed', async () => (await reaches(hostPort)) === false);
    const taken = launchRequest({ forwarding: { ports: [{ hostPort: launcherPort, launcherPort }], directHosts: [] } });
    expect((await cloud.launch(taken, neverAborted)).errors[0]?.message).toContain(`refused to forward port ${launcherPort}`);
  });

  it('names a host that forbids the forwarding that it needs', async () => {
    const cloud = await openCloud(mkdtempSync(join(folder, 'forbids-')), configWith('config-5', 'restricted'), HOSTS.slice(0, 1));
    const name = `${HOSTS[0]}:${port}`;
    expect(await cloud.validate(launchRequest({ forwarding: { ports: [], directHosts: [] } }))).toMatchObject([
      { code: 'QUILT_SSH_FORWARDING', host: name, hint: expect.stringContaining('AllowTcpForwarding') },
    ]);
    expect(await cloud.validate(launchRequest({ forwarding: { ports: [], directHosts: [name] } }))).toEqual([]);
  });

  it('has the boot log of an instance', () =>
    withCloud(async (cloud) => {
      const userData = '#!/bin/sh\nmkdir machine; echo early; echo "the ticket expired" >machine/boot.log; sleep 100\n';
      const { instances } = await cloud.launch(launchRequest({ userData }), neverAborted);
      await until('the log is complete', async () => {
        const log = await cloud.bootLog?.(instances[0]!);
        return log?.ok === true && log.value === 'early\nthe ticket expired';
      });
    }));

  it('refuses hosts by whose clock the run has expired, unless the run may start without them', () =>
    withCloud(async (cloud) => {
      const [error] = await cloud.validate(launchRequest({ expiresWallMs: 1 }));
      expect(error).toMatchObject({ message: expect.stringContaining('the clock of'), hint: expect.stringContaining('NTP') });
      expect(await cloud.validate(launchRequest({ expiresWallMs: 1, mayBePartial: true }))).toEqual([]);
    }));

  it('tells which programs a node would find on each host', async () => {
    const cloud = await openCloud(mkdtempSync(join(folder, 'machines-')), configWith('config'), HOSTS.slice(0, 2));
    const found = await cloud.findCommands?.(launchRequest(), ['tar', '/bin/sh', "it's missing; echo tar", '/opt/missing']);
    expect([...(found?.values() ?? [])]).toEqual(Array(2).fill(['tar', '/bin/sh']));
  });

  it('chooses by cores and label', () =>
    withCloud(async (cloud) => {
      expect(await cloud.validate(launchRequest({ machineTypes: ['c3'], count: 3 }))).toMatchObject([{ code: 'QUILT_SSH_ORDER' }]);
      expect(await cloud.validate(launchRequest({ zones: ['r7'] }))).not.toEqual([]);
      const { instances } = await cloud.launch(launchRequest({ machineTypes: ['c3'], zones: ['r1'] }), neverAborted);
      expect(instances).toMatchObject([{ publicAddress: HOSTS[3], machineType: 'c3' }]);
    }));

  it('explains why a host cannot be used', async () => {
    const machines = mkdtempSync(join(folder, 'refused-'));
    writeFileSync(join(folder, 'nobody'), '');
    const other = readFileSync(join(folder, 'stranger.pub'), 'utf8').split(' ').slice(0, 2).join(' ');
    writeFileSync(join(folder, 'changed'), HOSTS.map((host) => `[${host}]:${port} ${other}\n`).join(''));
    const first = HOSTS.slice(0, 1);
    const open = (config: string, hostPort = port): Promise<Cloud> => openCloud(machines, config, first, hostPort);
    expect(await causesOf(await open(configWith('config-1', 'stranger')))).toContain('QUILT_SSH_AUTH credentials');
    expect(await causesOf(await open(configWith('config-2', 'user', 'nobody')))).toContain('QUILT_SSH_HOST_KEY credentials');
    const changed = await (await open(configWith('config-3', 'user', 'changed'))).list({ region: 'lab', runId: null });
    expect(changed).toMatchObject({ ok: false, problems: [{ message: expect.stringContaining('the host key has changed') }] });
    expect(await causesOf(await open(configWith('config-4'), await freePort()))).toContain('QUILT_SSH_UNREACHABLE unreachable');
    expect(await causesOf(await open(join(folder, 'no-config')))).toContain('QUILT_SSH_CONFIG invalid');
    expect((await (await open(configWith('config-1', 'stranger'))).check('lab'))[0]).toMatchObject({ isOk: false });
  });

  it.each([
    ['no file', undefined, /QUILT_SSH_HOSTS is not set/],
    ['a flag as host name', 'lab: [{ host: -oProxyCommand=x }]', /not a valid host name/],
    ['an unknown key', 'lab: [{ host: a, prot: 22 }]', /prot/],
    ['a duplicate host', 'lab: [{ host: a }, { host: a }]', /twice/],
    ['no list', 'lab: {}', /array/],
  ])('rejects an inventory with %s', async (_title, text, pattern) => {
    const path = join(folder, 'bad.yaml');
    if (text !== undefined) writeFileSync(path, text);
    const opened = await cloudType.create({
      environment: (name) => (name === 'QUILT_SSH_HOSTS' && text !== undefined ? path : undefined),
      wallNowMs: () => 0,
      sleep: async () => {},
      random: () => 0.5,
    });
    expect(opened).toMatchObject({ ok: false, problems: [{ code: 'QUILT_SSH_HOSTS', message: expect.stringMatching(pattern) }] });
  });
});
