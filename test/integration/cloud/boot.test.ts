// Boots instances for real, with each provider's user data on Debian's systemd and cloud-init. The kill timer must be
// armed before the boot continues, the node must join and generate load, and the instance must power off when the run
// ends, its node crashes or the launcher dies. These tests need their own network, which `npm run test:boot` provides;
// `npm test` runs that script alongside the other tests.

import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { renderUserData } from '../../../bootstrap/cloud-init.ts';
import { withSelfDelete } from '../../../bootstrap/clouds/openstack/self-delete.ts';
import { BOOT_FOLDER } from '../../../bootstrap/kill-timer.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { labLaunchRequests, serveLabProgram } from '../../../tools/lab/boot/launch-requests.ts';
import { type BootLab, type LabMachine, openBootLab } from '../../../tools/lab/boot/machines.ts';
import { CLOUD_INIT_LAUNCHES, receivedUserData } from '../../support/clouds/boot-providers.ts';
import { BOOTED_REGION, BOOTED_TYPE, type BootedEc2, startBootedEc2 } from '../../support/clouds/ec2-booted.ts';
import { needsBootLab } from '../../support/faults/network-namespace.ts';
import { needFor } from '../../support/prerequisites.ts';
import { PROGRESS_ROW } from '../../support/progress.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { BUILD_MS_MAX, builtProgram } from '../../support/shared-build.ts';
import { until } from '../../support/until.ts';

const base = process.env.QUILT_BOOT_BASE ?? '';
const requirement = base === '' ? needFor('these run separately, in the step `boots`') : needsBootLab();
/** A boot takes ten seconds on an idle machine and minutes on a busy one. */
const TIMEOUT_MS = 300_000;
const SUMMARY = 'report/summary.json';
const BOOT_LOG = `${BOOT_FOLDER}/boot.log`;

const readIfExists = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');
const urlOf = (server: Server): string => {
  const { address, port } = server.address() as AddressInfo;
  return `http://${address}:${port}`;
};

describe.skipIf(requirement.isMissing)(requirement.title('a booted instance'), { timeout: TIMEOUT_MS * 2 }, () => {
  let program: string;
  let folder: string;
  let harness: BootLab;
  let ec2: BootedEc2;
  let target: Server;
  let launchers: ChildProcess[];
  beforeAll(async () => {
    program = await builtProgram();
  }, BUILD_MS_MAX);
  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'quilt-booted-'));
    harness = openBootLab(base);
    ec2 = await startBootedEc2(harness);
    launchers = [];
    target = createServer((_request, response) => response.end('hello'));
    await new Promise<void>((done) => target.listen(0, harness.address, done));
  });
  afterEach(async () => {
    for (const launcher of launchers) launcher.kill('SIGKILL');
    await ec2.close();
    await harness.close();
    target.closeAllConnections();
    target.close();
    rmSync(folder, { recursive: true, force: true });
  });
  afterAll(() => expect(harness?.machines.filter((machine) => machine.isOn()) ?? []).toEqual([]));

  const scenario = (holdS: number): string => {
    const path = join(folder, 'booted.yaml');
    const text = `name: booted
targets:
  api: ${urlOf(target)}
groups:
  visitors:
    type: http
    load: { endpoints: 6, shape: [{ ramp: 100%, over: 1s }, { hold: ${holdS}s }] }
    behavior:
      baseUrl: \${targets.api}
      think: 1s
      requests: [{ name: front, url: / }]
`;
    writeFileSync(path, text);
    return path;
  };

  function start(...args: string[]) {
    const child = spawn(process.execPath, [program, ...args], {
      cwd: folder,
      env: { ...process.env, ...ec2.environment },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    launchers.push(child);
    const text = { out: '', err: '' };
    child.stdout.on('data', (bytes) => (text.out += bytes));
    child.stderr.on('data', (bytes) => (text.err += bytes));
    return { child, text, ended: new Promise<number | null>((done) => child.once('close', done)) };
  }
  const launch = (file: string, machines: number): ReturnType<typeof start> =>
    start('launch', file, '--on', `aws:${BOOTED_REGION}:${BOOTED_TYPE}=${machines}`, '--host', harness.address, '--yes', '--json');
  const logs = (): string => harness.machines.map((machine) => machine.read(BOOT_LOG) || machine.read('../console')).join('\n');
  const isOff = (machine: LabMachine): boolean => !machine.isOn();

  /** Returns user data for an instance whose program download never completes. */
  function stalledUserData(killAfterS: number): string {
    const userData = renderUserData(
      {
        ticket: 't',
        bundleUrls: [`${urlOf(target)}/bundle-that-never-comes`],
        bundleSha256: '0'.repeat(64),
        killAfterS,
        labels: {},
        joinFlags: [],
        folder: BOOT_FOLDER,
      },
      16_384,
    );
    if (!userData.ok) throw new Error(JSON.stringify(userData.problems));
    return userData.value;
  }

  it('joins its launch, generates load and powers off when the run ends', async () => {
    const { text, ended } = launch(scenario(3), 2);
    const code = await ended;
    expectPassed(code, text.out, `${text.err}\n${logs()}`);
    expect(text.err).toContain('all 2 instances have terminated');
    for (const machine of harness.machines) expect(machine.read(BOOT_LOG)).toContain(`exit code ${code}: powering off`);
    expect(ec2.account.leftovers()).toEqual([]);
  });

  it('joins with the user data of each provider, including Ubuntu’s unit order and a minute without network', async () => {
    const data = join(folder, 'seed');
    const seedArgs = ['--scenario', scenario(3), '--expect-nodes', '3', '--listen', `/ip4/${harness.address}/tcp/4001`, '--data', data];
    const seed = start('seed', ...seedArgs, '--join-within', '10m', '--json');
    await until('the ticket is printed', () => seed.text.out.includes('\n'), TIMEOUT_MS);
    const ticket = seed.text.out.split('\n')[0] as string;
    const served = await serveLabProgram(dirname(program), folder, harness.address, CLOUD_INIT_LAUNCHES.length);
    const requests = await labLaunchRequests({ ...served, on: CLOUD_INIT_LAUNCHES, ticket, host: harness.address, lifeMs: 1_800_000 });
    const booted = new Map<string, LabMachine>();
    for (const request of requests)
      booted.set(
        request.cloud,
        harness.boot({
          userData: await receivedUserData(request),
          isUbuntu: request.cloud === 'gce',
          isUnplugged: request.cloud === 'aws',
        }),
      );
    const { aws, gce, openstack } = Object.fromEntries(booted) as Record<string, LabMachine>;
    setTimeout(() => aws?.setLink(true), 60_000);
    const code = await seed.ended;
    await served.server.close();
    // Only the coordinator has the report, and any node may have been the coordinator.
    const reports = [
      readIfExists(join(data, SUMMARY)),
      ...harness.machines.map((machine) => machine.read(`${BOOT_FOLDER}/data/${SUMMARY}`)),
    ];
    const report = reports.find((text) => text !== '') ?? '';
    expectPassed(code, report, `${seed.text.err}\n${logs()}`);
    const summary = JSON.parse(report) as Summary;
    expect(summary.nodes.flatMap(({ labels }) => labels.vendor ?? []).sort()).toEqual(['aws', 'gce', 'openstack']);
    for (const machine of [aws, openstack]) await until('the instance is off', () => machine !== undefined && isOff(machine), TIMEOUT_MS);
    // On GCE the instance stays on, because the provider does not delete stopped instances.
    await until(
      'the instance waits for the provider to delete it',
      () => gce?.read(BOOT_LOG).includes('the provider deletes this instance') === true,
      TIMEOUT_MS,
    );
    expect(gce?.isOn()).toBe(true);
  });

  it('powers off when its node crashes or its launcher dies', async () => {
    const { child, text } = launch(scenario(1800), 2);
    await until('the run starts', () => PROGRESS_ROW.test(text.err) || child.exitCode !== null, TIMEOUT_MS);
    expect({ code: child.exitCode, stderr: text.err, logs: logs() }).toMatchObject({ code: null });
    const [first, second] = harness.machines as [LabMachine, LabMachine];
    const pid = first.run('pgrep', '-o', '-f', 'quilt-swarm.mjs join').trim();
    first.run('kill', '-9', pid);
    await until('the instance without a node is off', () => isOff(first), TIMEOUT_MS);
    expect(first.read(BOOT_LOG)).toContain('exit code 137: powering off');
    expect(isOff(second)).toBe(false);
    child.kill('SIGKILL');
    await until('the instance without a launcher is off', () => isOff(second), TIMEOUT_MS);
    expect(second.read(BOOT_LOG)).toContain('exit code 112: powering off');
    expect(ec2.account.alive()).toEqual([]);
  });

  it('runs the provider’s self-termination script after a reboot', async () => {
    target.removeAllListeners('request');
    const userData = stalledUserData(1_800);
    const machine = harness.boot({ userData: withSelfDelete(userData, `#!/bin/sh\necho ended >>${BOOT_FOLDER}/ends\n`) });
    await until('the boot script runs', () => machine.has(BOOT_LOG), TIMEOUT_MS);
    machine.run('systemctl', 'reboot', '--force');
    await until('the instance is off', () => isOff(machine), TIMEOUT_MS);
    expect(machine.read(`${BOOT_FOLDER}/ends`)).toBe('ended\n');
  });

  it('arms the kill timer early in the boot, and powers off if the program never arrives', async () => {
    target.removeAllListeners('request');
    const machine = harness.boot({ userData: stalledUserData(90) });
    const waitUntilActiveUs = async (unit: string): Promise<number> => {
      let sinceUs = 0;
      const showCommand = ['systemctl', 'show', '--value', '--property=ActiveEnterTimestampMonotonic', unit];
      await until(
        `${unit} is active`,
        () => {
          sinceUs = Number(machine.run(...showCommand));
          return sinceUs > 0 || !machine.isOn();
        },
        TIMEOUT_MS,
      );
      return sinceUs;
    };
    const timerArmedUs = await waitUntilActiveUs('quilt-kill-timer.timer');
    expect(timerArmedUs).toBeGreaterThan(0);
    expect(await waitUntilActiveUs('sysinit.target')).toBeGreaterThan(timerArmedUs);
    await until('the kill timer fires', () => isOff(machine), TIMEOUT_MS);
    // Only the timer can have sent SIGTERM to the script.
    expect(machine.read(BOOT_LOG)).toContain('exit code 143: powering off');
  });
});
