// Tests Catapult's launch API on the local cloud: cost and problems, a launch from start to end, a failed launch,
// repeated runs, and read-only links.

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import WebSocket from 'ws';
import type {
  CloudRow,
  LiveMessage,
  LiveState,
  PlanView,
  RerunView,
  RunRow,
  SessionView,
  ShareView,
  StartedProcessView,
} from '../../../node/console/protocol.ts';
import { thinRuntimeEnvironment } from '../../support/clouds/thin-runtime.ts';
import { expectPassed, readSummaryText } from '../../support/results/verdicts.ts';
import { createSwarmHarness, type StartedCommand, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';
import { usePrograms } from '../../support/use-programs.ts';

let harness: SwarmHarness;
let consoleProcess: StartedCommand;
let origin: string;
let operatorCookie: string;
const messages: LiveMessage[] = [];
let socket: WebSocket;

async function request(path: string, body?: unknown, cookie = operatorCookie): Promise<{ status: number; value: unknown }> {
  const headers = { origin, cookie, ...(body === undefined ? {} : { 'content-type': 'application/json' }) };
  const content = body === undefined ? {} : { body: JSON.stringify(body) };
  const response = await fetch(`${origin}/api/v1/${path}`, { method: body === undefined ? 'GET' : 'POST', headers, ...content });
  return { status: response.status, value: await response.json() };
}
const json = async <T>(path: string, body?: unknown): Promise<T> => (await request(path, body)).value as T;

async function login(code: string): Promise<string> {
  const response = await fetch(`${origin}/api/v1/login`, {
    method: 'POST',
    headers: { origin, 'content-type': 'application/json' },
    body: JSON.stringify({ code }),
  });
  return (response.headers.get('set-cookie') ?? '').split(';')[0] ?? '';
}

const started = (): StartedProcessView | undefined => messages.findLast((message) => message.type === 'started')?.started;
const state = (): LiveState | undefined => messages.findLast((message) => message.type === 'state')?.state;
const instanceSpec = (on: readonly string[], overrides: object = {}) => ({
  on,
  mix: [],
  spotSharePercent: 0,
  host: null,
  maxCostUsd: null,
  ...overrides,
});

async function plan(instances: object): Promise<Extract<PlanView, { ok: true }>> {
  const text = readFileSync(join(harness.folder, 'mine.yaml'), 'utf8');
  const view = await json<PlanView>('plan', { path: 'mine.yaml', text, variables: {}, nodes: 1, machines: instances });
  if (!view.ok) throw new Error('the scenario is invalid');
  return view;
}

beforeAll(async () => {
  harness = await createSwarmHarness();
  Object.assign(harness.environment, thinRuntimeEnvironment(), {
    QUILT_LOCAL_MACHINES: join(harness.folder, 'machines'),
    QUILT_SSH_HOSTS: join(harness.folder, 'no-hosts.yaml'),
    // Fake credentials and an unreachable endpoint, so that no request can reach AWS.
    AWS_ACCESS_KEY_ID: 'nobody',
    AWS_SECRET_ACCESS_KEY: 'nothing',
    AWS_ENDPOINT_URL: 'http://127.0.0.1:9',
  });
  harness.scenario('mine', { holdS: 3 });
  consoleProcess = harness.start('console', '--listen', '0');
  await until('the link is printed', () => consoleProcess.out().includes('\n'), SWARM_TIMEOUT_MS);
  const [link = ''] = consoleProcess.out().split('\n');
  origin = new URL(link).origin;
  operatorCookie = await login(new URL(link).hash.slice(1));
  socket = new WebSocket(`${origin.replace('http', 'ws')}/api/v1/live`, { headers: { cookie: operatorCookie, origin } });
  socket.on('message', (bytes) => messages.push(JSON.parse(bytes.toString()) as LiveMessage));
}, SWARM_TIMEOUT_MS);
afterAll(async () => {
  socket?.close();
  await harness.close();
});

describe('before a launch', () => {
  it('lists the registered providers with their problems', async () => {
    const rows = await json<CloudRow[]>('clouds');
    expect(rows.map(({ name }) => name)).toEqual(['local', 'aws', 'gce', 'k8s', 'openstack', 'rackspace', 'ssh']);
    expect(rows[0]).toMatchObject({ problem: null, hasSpot: false, regions: [] });
    expect(rows.find(({ name }) => name === 'aws')?.regions).toContainEqual(expect.objectContaining({ region: 'us-east-1' }));
    expect(rows.find(({ name }) => name === 'ssh')?.problem).toMatchObject({ code: 'QUILT_SSH_HOSTS', hint: expect.any(String) });
  });

  it('plans like the command: load by instance and cost by provider', async () => {
    const on = ['aws:us-east-1:c7i.large=2', 'gce:us-central1:e2-standard-2=1', 'local:eu:c1=1'];
    const view = await plan(instanceSpec(on));
    const args = on.flatMap((spec) => ['--on', spec]);
    expect(view.command).toBe(`quilt-swarm plan mine.yaml ${args.join(' ')}`);
    expect(view.start).toBe(`quilt-swarm launch mine.yaml ${args.join(' ')}`);
    const printedPlan = JSON.parse((await harness.run('plan', 'mine.yaml', ...args, '--json')).out());
    const cost = view.machines?.cost;
    expect(cost).toMatchObject({ totalUsd: printedPlan.cost.totalUsd, missing: printedPlan.cost.missing });
    expect(cost?.totalUsd).toBeGreaterThan(0);
    expect(cost?.vendors.map(({ cloud, machines: count }) => [cloud, count])).toEqual([
      ...[
        ['aws', 2],
        ['gce', 1],
        ['local', 1],
      ],
    ]);
    expect(cost?.vendors.reduce((sum, { totalUsd }) => sum + totalUsd, 0)).toBeCloseTo(printedPlan.cost.totalUsd, 5);
    expect(view.nodes.map(({ name, shards }) => [name, shards])).toEqual(
      printedPlan.nodes.map(({ node, shards }: { node: string; shards: number }) => [node, shards]),
    );
  });

  it('accepts listed ssh hosts without an inventory or an address', async () => {
    const on = ['ssh:lab1,load@lab2:2222'];
    expect((await plan(instanceSpec(on))).machines).toMatchObject({ on, problems: [] });
  });

  it('selects the same cheapest mix as the command', async () => {
    const locations = ['aws:us-east-1', 'gce:us-central1'];
    const view = await plan(instanceSpec([], { mix: locations }));
    const printedPlan = (await harness.run('plan', 'mine.yaml', ...locations.flatMap((location) => ['--mix', location]))).out();
    expect(view.machines?.on.length).toBeGreaterThan(0);
    expect(printedPlan).toContain(`instances   ${view.machines?.on.map((spec) => `--on ${spec}`).join(' ')}\n`);
    expect(view.start).toBe('quilt-swarm launch mine.yaml --mix aws:us-east-1 --mix gce:us-central1');
  });

  it.each([
    [instanceSpec([]), 'QUILT_LAUNCH_REQUEST'],
    [instanceSpec(['nowhere']), 'QUILT_LAUNCH_REQUEST'],
    [instanceSpec(['loca:eu:c1=1']), 'QUILT_CLOUD_UNKNOWN'],
    [instanceSpec(['ssh:rack:any=1']), 'QUILT_SSH_HOSTS'],
    [instanceSpec(['ssh:lab1', 'openstack:one:small=1']), 'QUILT_LAUNCH_HOST'],
    [instanceSpec(['aws:us-east-1:c7i.large=100'], { maxCostUsd: 0.01 }), 'QUILT_COST_OVER'],
    [instanceSpec(['aws:us-east-1:no-such.type=1'], { maxCostUsd: 1 }), 'QUILT_PRICE_MISSING'],
    [instanceSpec([], { mix: ['aws:atlantis'] }), 'QUILT_MIX_NONE'],
  ])('reports the problem of a launch and does not start it: %j', async (instances, code) => {
    expect((await plan(instances)).machines?.problems).toContainEqual(expect.objectContaining({ code }));
    const response = await request('runs', { path: 'mine.yaml', variables: {}, nodes: 1, machines: instances, agreedUsd: 1e6 });
    expect(response).toMatchObject({ status: 409 });
  });

  it.each([
    'aws',
    { on: 'aws:us-east-1:c7i.large=1', mix: [] },
    instanceSpec(['--yes']),
    instanceSpec(Array(40).fill('local:eu:c1=1')),
    instanceSpec([], { host: '-x' }),
    instanceSpec([], { maxCostUsd: -1 }),
    instanceSpec([], { spotSharePercent: 101 }),
  ])('rejects a malformed instance specification: %j', async (instances) => {
    const body = { path: 'mine.yaml', variables: {}, nodes: 1, machines: instances };
    expect(await request('runs', body)).toMatchObject({ status: 400 });
    expect(await request('plan', { ...body, text: 'x' })).toMatchObject({ status: 400 });
  });
});

describe('a launch', () => {
  beforeEach((context) => usePrograms(context, 'curl'));
  const instances = instanceSpec(['local:eu:c1=1', 'local:us:c1=1']);

  it('reports its output, is watched, is scaled by group, and ends', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    // The launch must last until it is stopped.
    harness.scenario('mine', { holdS: 240 });
    const startResponse = await request('runs', { path: 'mine.yaml', variables: {}, nodes: 1, machines: instances, agreedUsd: 0 });
    const command = 'quilt-swarm launch mine.yaml --on local:eu:c1=1 --on local:us:c1=1 --yes';
    expect(startResponse).toEqual({ status: 200, value: { command } });
    expect(await request('runs', { path: 'mine.yaml', variables: {}, nodes: 1 })).toMatchObject({
      status: 409,
      value: { code: 'QUILT_CONSOLE_BUSY' },
    });
    await until(
      'the launch reports progress',
      () => started()?.said.some((line) => line.startsWith('launching 2 instances')) === true,
      SWARM_TIMEOUT_MS,
    );
    expect(started()).toMatchObject({ verb: 'launch', command, isRunning: true, exitCode: null, hasFailed: false });
    await until('the full load is running', () => state()?.board.endpointsActive === 12, SWARM_TIMEOUT_MS);
    expect(
      state()
        ?.nodes.map(({ labels }) => labels.region)
        .filter(Boolean)
        .sort(),
    ).toEqual(['eu', 'us']);

    const scaled = await request('orders', { order: 'scale', group: 'callers', factor: 0.5 });
    expect(scaled.value).toEqual({ command: expect.stringMatching(/^quilt-swarm scale callers 0\.5 runs\//) });
    await until('the load is halved', () => state()?.board.endpointsActive === 6, SWARM_TIMEOUT_MS);
    await json('orders', { order: 'scale', group: 'callers', factor: 0 });
    await until('it is paused', () => state()?.factors[0]?.factor === 0, SWARM_TIMEOUT_MS);
    expect(state()?.factors).toEqual([{ group: 'callers', factor: 0, resumeFactor: 0.5 }]);
    expect(await request('orders', { order: 'scale', group: 'nobody', factor: 1 })).toMatchObject({
      status: 409,
      value: { code: 'QUILT_NO_GROUP' },
    });

    await json('orders', { order: 'stop', mode: 'drain' });
    await until('the launch has ended', () => started()?.isRunning === false, SWARM_TIMEOUT_MS);
    expect(started()).toMatchObject({ hasFailed: false, exitCode: 105, said: expect.arrayContaining(['all 2 instances have terminated']) });
    await expect.poll(() => messages.some((message) => message.type === 'report')).toBe(true);
  });

  it('is repeated with the current scenario, and stopped before it has a run', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const [row] = await json<RunRow[]>('runs');
    const command = 'quilt-swarm launch mine.yaml --on local:eu:c1=1 --on local:us:c1=1';
    expect(row?.isKept).toBe(true);
    harness.scenario('mine', { holdS: 241 });
    const view = await json<RerunView>(`runs/${row?.id}/again`);
    expect(view).toMatchObject({ command, isChanged: true, more: [], problems: [], cost: { totalUsd: 0 } });
    expect(view.request).toEqual({ path: 'mine.yaml', variables: {}, nodes: 2, machines: instances });
    expect(await request(`runs/${row?.id}/again`, {})).toEqual({ status: 200, value: { command: `${command} --yes` } });
    await until('the launch is running', () => started()?.isRunning === true, SWARM_TIMEOUT_MS);
    const stopped = await json<{ command: string }>('orders', { order: 'stop', mode: 'drain' });
    expect(stopped.command).toMatch(/^(kill -INT \d+|quilt-swarm stop runs\/.*)$/);
    await until('the launch has ended', () => started()?.isRunning === false, SWARM_TIMEOUT_MS);
  });

  it('reports the reason when it fails', { timeout: SWARM_TIMEOUT_MS }, async () => {
    // Only the provider can validate its instance types.
    const response = await request('runs', { path: 'mine.yaml', variables: {}, nodes: 1, machines: instanceSpec(['local:eu:m5.large=1']) });
    expect(response.status).toBe(200);
    await until('it failed', () => started()?.hasFailed === true && started()?.command.includes('m5.large') === true, SWARM_TIMEOUT_MS);
    expect(started()).toMatchObject({
      exitCode: 104,
      run: null,
      said: expect.arrayContaining([expect.stringContaining("no instance type 'm5.large'")]),
    });
    await until('the page is notified', () => messages.at(-1)?.type === 'away');
  });

  it.each([
    ['half of the cost', 0.5],
    ['nothing', Number.NaN],
  ])('is rejected if it costs more than was accepted: %s', async (_title, fraction) => {
    const expensive = instanceSpec(['aws:us-east-1:c7i.large=10'], { host: '203.0.113.7' });
    const { cost, problems } = (await plan(expensive)).machines ?? {};
    expect(problems).toEqual([]);
    const agreed = Number.isNaN(fraction) ? {} : { agreedUsd: (cost?.totalUsd ?? 0) * fraction };
    const response = await request('runs', { path: 'mine.yaml', variables: {}, nodes: 1, machines: expensive, ...agreed });
    expect(response).toMatchObject({ status: 409, value: { code: 'QUILT_COST_AGREE' } });
  });
});

describe('a run started from a terminal', () => {
  it('is repeated with all its arguments', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    const text = readFileSync(harness.scenario('small', { holdS: 1 }), 'utf8');
    const scenario = text.replace('endpoints: 12', 'endpoints: ${vars.callers}').replace('groups:', 'variables: { callers: 12 }\ngroups:');
    writeFileSync(join(harness.folder, 'small.yaml'), scenario);
    const result = await harness.run('run', './small.yaml', '-n', '1', '-e', 'callers=4', '--tag', 'team=blue', '--quiet');
    expectPassed(result.code, readSummaryText(harness.runFolder()), result.err());
    const [row] = await json<RunRow[]>('runs');
    const command = 'quilt-swarm run ./small.yaml -n 1 -e callers=4 --tag team=blue';
    expect(row).toMatchObject({ scenario: 'small', isKept: true, tags: { team: 'blue' }, p95Ms: expect.any(Number) });
    expect(await json<RerunView>(`runs/${row?.id}/again`)).toEqual({
      command,
      isChanged: false,
      more: [],
      cost: null,
      problems: [],
      request: { path: 'small.yaml', variables: { callers: '4' }, nodes: 1, tags: { team: 'blue' } },
    });
    writeFileSync(join(harness.folder, 'small.yaml'), 'name: small\n');
    expect(await json<RerunView>(`runs/${row?.id}/again`)).toMatchObject({
      isChanged: true,
      problems: expect.arrayContaining([expect.objectContaining({ key: 'groups' })]),
    });
    expect(await request(`runs/${row?.id}/again`, {})).toMatchObject({ status: 409 });
    writeFileSync(join(harness.folder, 'small.yaml'), scenario);
    expect(await json(`runs/${row?.id}/again`, {})).toEqual({ command });
    const newest = async (): Promise<RunRow | undefined> => (await json<RunRow[]>('runs'))[0];
    await until(
      'the new run has ended',
      async () => (await newest())?.id !== row?.id && typeof (await newest())?.exitCode === 'number',
      SWARM_TIMEOUT_MS,
    );
    const [rerun] = await json<RunRow[]>('runs');
    expect(rerun).toMatchObject({ exitCode: 0, isKept: true });
    expect(await json(`runs/${rerun?.id}/summary`)).toMatchObject({
      run: { tags: { team: 'blue' } },
      load: { total: { activePeakPlanned: 4 } },
    });
    writeFileSync(join(harness.folder, 'runs', rerun?.id ?? '', 'started.json'), '{"startedVersion":1,"verb":"rm"}');
    expect(await request(`runs/${rerun?.id}/again`, {})).toMatchObject({ status: 409, value: { code: 'QUILT_NOT_KEPT' } });
    expect(await request('runs/..%2f..%2fetc/again', {})).toMatchObject({ status: 409 });
  });
});

it('creates read-only links', async () => {
  const { link, command } = await json<ShareView>('share', {});
  expect([command, new URL(link).origin]).toEqual(['quilt-swarm console --share', origin]);
  const readerCookie = await login(new URL(link).hash.slice(1));
  expect((await request('session', undefined, readerCookie)).value).toMatchObject({
    canSteer: false,
    canStart: false,
    canShare: false,
  } satisfies Partial<SessionView>);
  expect(await request('share', {}, readerCookie)).toMatchObject({ status: 403 });
});

it('a launch continues when its console is killed', { timeout: SWARM_TIMEOUT_MS }, async (context) => {
  usePrograms(context, 'curl');
  harness.scenario('mine', { holdS: 1 });
  await until('no process is running', () => started()?.isRunning !== true, SWARM_TIMEOUT_MS);
  const previousFolder = existsSync(join(harness.folder, 'runs')) ? harness.runFolder() : '';
  const body = { path: 'mine.yaml', variables: {}, nodes: 1, machines: instanceSpec(['local:eu:c1=1']) };
  expect(await request('runs', body)).toMatchObject({ status: 200 });
  await until(
    'instances are launching',
    () => started()?.isRunning === true && started()?.said.some((line) => line.startsWith('launching')) === true,
    SWARM_TIMEOUT_MS,
  );
  consoleProcess.child.kill('SIGKILL');
  await consoleProcess.ended;
  // The launch must survive although no process reads its output.
  await until(
    'the run has ended',
    () => harness.runFolder() !== previousFolder && existsSync(join(harness.runFolder(), 'summary.json')),
    SWARM_TIMEOUT_MS,
  );
  const summary = readSummaryText(harness.runFolder());
  expectPassed(JSON.parse(summary).verdict.exitCode, summary);
  await until('no launch remains', () => readdirSync(join(harness.folder, '.quilt', 'launches')).length === 0, SWARM_TIMEOUT_MS);
});
