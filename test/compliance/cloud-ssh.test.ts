import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import type { Cloud, CloudLaunchRequest, Instance } from '../../bootstrap/cloud.ts';
import { cloudType } from '../../bootstrap/clouds/ssh/index.ts';
import { freePort } from '../../tools/lab/ports.ts';
import { HOSTS, type SshHarness, sshd, startSshHarness } from '../support/clouds/sshd.ts';
import { lowerTestPriority } from '../support/test-priority.ts';
import { until } from '../support/until.ts';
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
      const isTimer = readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('timer.sh');
      if (home.startsWith(`${machines}/`) && !isTimer && !isSleepOfTimer(pid)) homes.push(home);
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
        const listed = await cloud.list({ region: 'lab', runId: null });
        await terminateAll(cloud, listed.ok ? listed.value : []);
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
      const listed = await cloud.list({ region: 'lab', runId: null });
      await terminateAll(cloud, listed.ok ? listed.value : []);
    }
  };

  it('terminates an instance at its kill timer, even if its script ignores signals and its leader was killed', () =>
    withCloud(async (cloud, machines) => {
      const userData = `#!/bin/sh\ntrap '' TERM HUP INT\nwhile :; do sleep 1; done\n`;
      await cloud.launch(launchRequest({ userData, wallMsMax: 2_500 }), neverAborted);
      const [leader = ''] = readFileSync(join(machines, 'host 0', 'run1.order-0', 'process'), 'utf8').split(' ');
      process.kill(Number(leader), 'SIGKILL');
      const listed = await cloud.list({ region: 'lab', runId: 'run1' });
      expect(listed.ok && listed.value.map(({ state }) => state)).toEqual(['running']);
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
