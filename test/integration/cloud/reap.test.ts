// Tests the `reap` command after a launcher was killed in another folder, with the mock EC2 and the local cloud. Tagged
// resources are found without a record, an unexpired run is kept unless `--all` is given, only a scanned region is
// reported as empty, and `--watch` exits with 0 on Ctrl-C.

import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { CloudLaunchRequest } from '../../../bootstrap/cloud.ts';
import { cloudType } from '../../../bootstrap/clouds/local/index.ts';
import { createLaunchJournal } from '../../../bootstrap/launch-journal.ts';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { KEY_ID } from '../../support/clouds/ec2.ts';
import { type Ec2Harness, hasAwsSdk, LAB_REGION, LAB_TYPE, openEc2Harness } from '../../support/clouds/ec2-harness.ts';
import { BUILD_MS_MAX, builtProgram } from '../../support/shared-build.ts';
import { until } from '../../support/until.ts';

const TIMEOUT_MS = 60_000;
const never = new AbortController().signal;
const launchRequest = (runId: string, expiresWallMs: number): CloudLaunchRequest => ({
  runId,
  orderId: 'o-0',
  expiresWallMs,
  region: LAB_REGION,
  zones: [],
  machineTypes: [LAB_TYPE],
  count: 2,
  image: null,
  userData: '#cloud-config\n',
  markets: ['on-demand'],
  address: 'reserved',
  meshPort: 4001,
  wallMsMax: 600_000,
});

let entry: string;
let folder: string;
let environment: Record<string, string>;
let started: ChildProcess[];
beforeEach(async () => {
  entry = await builtProgram();
  folder = mkdtempSync(join(tmpdir(), 'quilt-reap-'));
  started = [];
  environment = { XDG_STATE_HOME: join(folder, 'state'), QUILT_LOCAL_MACHINES: join(folder, 'machines') };
}, BUILD_MS_MAX);
afterEach(() => {
  for (const child of started) child.kill('SIGKILL');
  rmSync(folder, { recursive: true, force: true });
});

function start(...args: string[]) {
  const env = { ...process.env, ...environment };
  const child = spawn(process.execPath, [entry, 'reap', ...args], { cwd: folder, env, stdio: ['ignore', 'pipe', 'pipe'] });
  started.push(child);
  let output = '';
  const collect = (bytes: Buffer): void => {
    output += bytes;
  };
  child.stdout.on('data', collect);
  child.stderr.on('data', collect);
  const ended = new Promise<{ code: number | null; output: string }>((done) => child.on('close', (code) => done({ code, output })));
  return { child, ended, output: () => output };
}

it('reports where it found no records, and that it scanned no provider', async () => {
  expect(await start().ended).toEqual({
    code: 0,
    output: `no launches are recorded in ${folder}/state/quilt-swarm/launches or ${folder}/.quilt/launches; use --on CLOUD:REGION to scan a provider\n`,
  });
});

it("does not treat an account as empty if it is not the launch's account", async () => {
  const journal = createLaunchJournal(join(folder, '.quilt', 'launches'));
  const record = { runId: 'r1', expiresWallMs: 1, places: [{ cloud: 'aws', region: LAB_REGION }], account: { AWS_PROFILE: 'load' } };
  journal.write(record);
  environment.AWS_PROFILE = 'other';
  const { code, output } = await start().ended;
  expect([code, output]).toEqual([
    1,
    expect.stringContaining('launched with AWS_PROFILE=load, but the current setting is AWS_PROFILE=other'),
  ]);
  expect(journal.read().records).toEqual([record]);
});

const title = hasAwsSdk ? 'at EC2' : 'at EC2: SKIPPED, nothing tested: @aws-sdk/client-ec2 is not installed';
describe.skipIf(!hasAwsSdk)(title, { timeout: TIMEOUT_MS }, () => {
  let harness: Ec2Harness;
  let ticker: NodeJS.Timeout;
  beforeEach(async () => {
    harness = await openEc2Harness('small');
    harness.fake.dateBy(wallNowMs);
    environment = { ...environment, AWS_ENDPOINT_URL_EC2: harness.fake.url, AWS_ACCESS_KEY_ID: KEY_ID, AWS_SECRET_ACCESS_KEY: 'made-up' };
    await harness.cloud.launch(launchRequest('rold', 1), never);
    await harness.cloud.launch(launchRequest('rnew', 4e12), never);
    // Advances the mock's time, because instances take time to terminate.
    ticker = setInterval(() => harness.fake.advance(5_000), 50);
  });
  afterEach(async () => {
    clearInterval(ticker);
    await harness.close();
  });

  it('lists all tagged resources, terminates the expired ones, and the rest with --all', async () => {
    const on = ['--on', `aws:${LAB_REGION}`];
    const first = await start(...on).ended;
    expect(first).toMatchObject({ code: 0, output: expect.stringContaining(`run rold: nothing is left in aws ${LAB_REGION}`) });
    expect(first.output).toContain(`run rnew has 2 machines, 2 addresses, 1 group in aws ${LAB_REGION}, until 2096-10-02`);
    expect(first.output).toContain(`(reap rnew --on aws:${LAB_REGION} terminates it now)`);
    expect([await harness.count(), (await harness.leftovers()).length]).toEqual([2, 5]);
    expect(await start(...on, '--all').ended).toMatchObject({ code: 0, output: expect.stringContaining('run rnew: nothing is left') });
    expect(await harness.leftovers()).toEqual([]);
    expect(await start(...on).ended).toEqual({
      code: 0,
      output: `scanned aws ${LAB_REGION}: no resources are tagged by quilt-swarm\n`,
    });
  });

  it('does not report an empty region when the provider rejected the request', async () => {
    environment.AWS_ACCESS_KEY_ID = 'unknown';
    const { code, output } = await start('--on', `aws:${LAB_REGION}`).ended;
    expect([code, output]).toEqual([1, expect.stringContaining('aws DescribeInstances')]);
    expect(output).not.toMatch(/nothing|no resources|no launches/);
  });
});

it('watches until Ctrl-C, and terminates expired runs', { timeout: TIMEOUT_MS }, async () => {
  const local = await cloudType.create({
    environment: (name) => environment[name],
    wallNowMs: () => 0,
    sleep: (ms) => new Promise((wake) => setTimeout(wake, ms)),
    random: () => 0.5,
  });
  if (!local.ok) throw new Error(JSON.stringify(local.problems));
  const localSettings = { region: 'eu', machineTypes: ['c1'], address: 'ephemeral', userData: '#!/bin/sh\nsleep 100\n' } as const;
  await local.value.launch({ ...launchRequest('rold', 1), ...localSettings }, never);
  const { instances } = await local.value.launch({ ...launchRequest('rnew', 4e12), ...localSettings }, never);
  const watching = start('--watch', '--every', '1s', '--on', 'local:eu', '--json');
  await until('the old run has ended', async () => watching.output().includes('"event":"ended","run":"rold"'), TIMEOUT_MS);
  watching.child.kill('SIGINT');
  const { code, output } = await watching.ended;
  expect(code, output).toBe(0);
  const events = output
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as { event: string; run?: string });
  expect(events.filter(({ event }) => event === 'ended').map(({ run }) => run)).toEqual(['rold']);
  const { terminated } = await local.value.terminate(
    { region: 'eu', runId: 'rnew' },
    instances.map(({ id }) => id),
  );
  expect(terminated).toHaveLength(2);
  const listed = await local.value.list({ region: 'eu', runId: 'rold' });
  expect(listed.ok && listed.value.map(({ state }) => state)).toEqual(['gone', 'gone']);
});
