// Tests Catapult's launch API on the local cloud: cost and problems, a launch from start to end, a failed launch,
// repeated runs, and read-only links.

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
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
import { long, needs } from '../../support/prerequisites.ts';
import { expectPassed, summaryIn } from '../../support/results/verdicts.ts';
import { createSwarmHarness, PATIENCE_MS, type StartedCommand, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const curl = needs('curl');
let kit: SwarmHarness;
let console_: StartedCommand;
let origin: string;
let operator: string;
const messages: LiveMessage[] = [];
let socket: WebSocket;

async function request(path: string, body?: unknown, cookie = operator): Promise<{ status: number; value: unknown }> {
  const headers = { origin, cookie, ...(body === undefined ? {} : { 'content-type': 'application/json' }) };
  const content = body === undefined ? {} : { body: JSON.stringify(body) };
  const answer = await fetch(`${origin}/api/v1/${path}`, { method: body === undefined ? 'GET' : 'POST', headers, ...content });
  return { status: answer.status, value: await answer.json() };
}
const json = async <T>(path: string, body?: unknown): Promise<T> => (await request(path, body)).value as T;

async function login(code: string): Promise<string> {
  const answer = await fetch(`${origin}/api/v1/login`, {
    method: 'POST',
    headers: { origin, 'content-type': 'application/json' },
    body: JSON.stringify({ code }),
  });
  return (answer.headers.get('set-cookie') ?? '').split(';')[0] ?? '';
}

const started = (): StartedProcessView | undefined => messages.findLast((message) => message.type === 'started')?.started;
const state = (): LiveState | undefined => messages.findLast((message) => message.type === 'state')?.state;
const machines = (on: readonly string[], more: object = {}) => ({
  on,
  mix: [],
  spotSharePercent: 0,
  host: null,
  maxCostUsd: null,
  ...more,
});

async function plan(instances: object): Promise<Extract<PlanView, { ok: true }>> {
  const text = readFileSync(join(kit.folder, 'mine.yaml'), 'utf8');
  const view = await json<PlanView>('plan', { path: 'mine.yaml', text, variables: {}, nodes: 1, machines: instances });
  if (!view.ok) throw new Error('the scenario is invalid');
  return view;
}

beforeAll(async () => {
  kit = await createSwarmHarness();
  Object.assign(kit.environment, {
    QUILT_LOCAL_MACHINES: join(kit.folder, 'machines'),
    QUILT_SSH_HOSTS: join(kit.folder, 'no-hosts.yaml'),
    // Fake credentials and an unreachable endpoint, so that no request can reach AWS.
    AWS_ACCESS_KEY_ID: 'nobody',
    AWS_SECRET_ACCESS_KEY: 'nothing',
    AWS_ENDPOINT_URL: 'http://127.0.0.1:9',
  });
  kit.scenario('mine', { holdS: 3 });
  console_ = kit.start('console', '--listen', '0');
  await until('the link is printed', () => console_.out().includes('\n'), PATIENCE_MS);
  const [link = ''] = console_.out().split('\n');
  origin = new URL(link).origin;
  operator = await login(new URL(link).hash.slice(1));
  socket = new WebSocket(`${origin.replace('http', 'ws')}/api/v1/live`, { headers: { cookie: operator, origin } });
  socket.on('message', (bytes) => messages.push(JSON.parse(bytes.toString()) as LiveMessage));
}, PATIENCE_MS);
afterAll(async () => {
  socket?.close();
  await kit.close();
});

describe('before a launch', () => {
  it('lists the registered providers with their problems', async () => {
    const rows = await json<CloudRow[]>('clouds');
    expect(rows.map(({ name }) => name)).toEqual(['local', 'aws', 'gce', 'openstack', 'rackspace', 'ssh']);
    expect(rows[0]).toMatchObject({ problem: null, hasSpot: false, regions: [] });
    expect(rows.find(({ name }) => name === 'aws')?.regions).toContainEqual(expect.objectContaining({ region: 'us-east-1' }));
    expect(rows.find(({ name }) => name === 'ssh')?.problem).toMatchObject({ code: 'QUILT_SSH_HOSTS', hint: expect.any(String) });
  });

  it('plans like the command: load by instance and cost by provider', async () => {
    const on = ['aws:us-east-1:c7i.large=2', 'gce:us-central1:e2-standard-2=1', 'local:eu:c1=1'];
    const view = await plan(machines(on));
    const args = on.flatMap((word) => ['--on', word]);
    expect(view.command).toBe(`quilt-swarm plan mine.yaml ${args.join(' ')}`);
    expect(view.start).toBe(`quilt-swarm launch mine.yaml ${args.join(' ')}`);
    const printedPlan = JSON.parse((await kit.run('plan', 'mine.yaml', ...args, '--json')).out());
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

  it('selects the same cheapest mix as the command', async () => {
    const locations = ['aws:us-east-1', 'gce:us-central1'];
    const view = await plan(machines([], { mix: locations }));
    const printedPlan = (await kit.run('plan', 'mine.yaml', ...locations.flatMap((place) => ['--mix', place]))).out();
    expect(view.machines?.on.length).toBeGreaterThan(0);
    expect(printedPlan).toContain(`instances   ${view.machines?.on.map((word) => `--on ${word}`).join(' ')}\n`);
    expect(view.start).toBe('quilt-swarm launch mine.yaml --mix aws:us-east-1 --mix gce:us-central1');
  });

  it.each([
    [machines([]), 'QUILT_LAUNCH_REQUEST'],
    [machines(['nowhere']), 'QUILT_LAUNCH_REQUEST'],
    [machines(['loca:eu:c1=1']), 'QUILT_CLOUD_UNKNOWN'],
    [machines(['ssh:rack:any=1']), 'QUILT_LAUNCH_HOST'],
    [machines(['aws:us-east-1:c7i.large=100'], { maxCostUsd: 0.01 }), 'QUILT_COST_OVER'],
    [machines(['aws:us-east-1:no-such.type=1'], { maxCostUsd: 1 }), 'QUILT_PRICE_MISSING'],
    [machines([], { mix: ['aws:atlantis'] }), 'QUILT_MIX_NONE'],
  ])('reports the problem of a launch and does not start it: %j', async (instances, code) => {
    expect((await plan(instances)).machines?.problems).toContainEqual(expect.objectContaining({ code }));
    const answer = await request('runs', { path: 'mine.yaml', variables: {}, nodes: 1, machines: instances, agreedUsd: 1e6 });
    expect(answer).toMatchObject({ status: 409 });
  });

  it.each([
    'aws',
    { on: 'aws:us-east-1:c7i.large=1', mix: [] },
    machines(['--yes']),
    machines(Array(40).fill('local:eu:c1=1')),
    machines([], { host: '-x' }),
    machines([], { maxCostUsd: -1 }),
    machines([], { spotSharePercent: 101 }),
  ])('rejects a malformed instance specification: %j', async (instances) => {
    const body = { path: 'mine.yaml', variables: {}, nodes: 1, machines: instances };
    expect(await request('runs', body)).toMatchObject({ status: 400 });
    expect(await request('plan', { ...body, text: 'x' })).toMatchObject({ status: 400 });
  });
});

describe.skipIf(curl.isMissing)(curl.title('a launch'), () => {
  const instances = machines(['local:eu:c1=1', 'local:us:c1=1']);

  it('reports its output, is watched, is scaled by group, and ends', { timeout: PATIENCE_MS * 2 }, async () => {
    kit.scenario('mine', { holdS: 25 });
    const begun = await request('runs', { path: 'mine.yaml', variables: {}, nodes: 1, machines: instances, agreedUsd: 0 });
    const command = 'quilt-swarm launch mine.yaml --on local:eu:c1=1 --on local:us:c1=1 --yes';
    expect(begun).toEqual({ status: 200, value: { command } });
    expect(await request('runs', { path: 'mine.yaml', variables: {}, nodes: 1 })).toMatchObject({
      status: 409,
      value: { code: 'QUILT_CONSOLE_BUSY' },
    });
    await until(
      'the launch reports progress',
      () => started()?.said.some((line) => line.startsWith('launching 2 instances')) === true,
      PATIENCE_MS,
    );
    expect(started()).toMatchObject({ verb: 'launch', command, isRunning: true, exitCode: null, hasFailed: false });
    await until('the full load is running', () => state()?.board.endpointsActive === 12, PATIENCE_MS);
    expect(
      state()
        ?.nodes.map(({ labels }) => labels.region)
        .filter(Boolean)
        .sort(),
    ).toEqual(['eu', 'us']);

    const scaled = await request('orders', { order: 'scale', group: 'callers', factor: 0.5 });
    expect(scaled.value).toEqual({ command: expect.stringMatching(/^quilt-swarm scale callers 0\.5 runs\//) });
    await until('the load is halved', () => state()?.board.endpointsActive === 6, PATIENCE_MS);
    await json('orders', { order: 'scale', group: 'callers', factor: 0 });
    await until('it is paused', () => state()?.factors[0]?.factor === 0, PATIENCE_MS);
    expect(state()?.factors).toEqual([{ group: 'callers', factor: 0, resumeFactor: 0.5 }]);
    expect(await request('orders', { order: 'scale', group: 'nobody', factor: 1 })).toMatchObject({
      status: 409,
      value: { code: 'QUILT_NO_GROUP' },
    });

    await json('orders', { order: 'stop', mode: 'drain' });
    await until('the launch has ended', () => started()?.isRunning === false, PATIENCE_MS);
    expect(started()).toMatchObject({ hasFailed: false, exitCode: 105, said: expect.arrayContaining(['all 2 instances have terminated']) });
    expect(messages.some((message) => message.type === 'report')).toBe(true);
  });

  it('is repeated with the current scenario, and stopped before it has a run', { timeout: PATIENCE_MS }, async () => {
    const [row] = await json<RunRow[]>('runs');
    const command = 'quilt-swarm launch mine.yaml --on local:eu:c1=1 --on local:us:c1=1';
    expect(row?.isKept).toBe(true);
    kit.scenario('mine', { holdS: 26 });
    const view = await json<RerunView>(`runs/${row?.id}/again`);
    expect(view).toMatchObject({ command, isChanged: true, more: [], problems: [], cost: { totalUsd: 0 } });
    expect(view.request).toEqual({ path: 'mine.yaml', variables: {}, nodes: 2, machines: instances });
    expect(await request(`runs/${row?.id}/again`, {})).toEqual({ status: 200, value: { command: `${command} --yes` } });
    await until('the launch is running', () => started()?.isRunning === true, PATIENCE_MS);
    const stopped = await json<{ command: string }>('orders', { order: 'stop', mode: 'drain' });
    expect(stopped.command).toMatch(/^(kill -INT \d+|quilt-swarm stop runs\/.*)$/);
    await until('the launch has ended', () => started()?.isRunning === false, PATIENCE_MS);
  });

  it('reports the reason when it fails', { timeout: PATIENCE_MS }, async () => {
    // Only the provider can validate its instance types.
    const answer = await request('runs', { path: 'mine.yaml', variables: {}, nodes: 1, machines: machines(['local:eu:m5.large=1']) });
    expect(answer.status).toBe(200);
    await until('it failed', () => started()?.hasFailed === true && started()?.command.includes('m5.large') === true, PATIENCE_MS);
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
  ])('is rejected if it costs more than was accepted: %s', async (_what, share) => {
    const expensive = machines(['aws:us-east-1:c7i.large=10'], { host: '203.0.113.7' });
    const { cost, problems } = (await plan(expensive)).machines ?? {};
    expect(problems).toEqual([]);
    const agreed = Number.isNaN(share) ? {} : { agreedUsd: (cost?.totalUsd ?? 0) * share };
    const answer = await request('runs', { path: 'mine.yaml', variables: {}, nodes: 1, machines: expensive, ...agreed });
    expect(answer).toMatchObject({ status: 409, value: { code: 'QUILT_COST_AGREE' } });
  });
});

describe('a run started from a terminal', () => {
  it('is repeated with all its arguments', { timeout: PATIENCE_MS * 2 }, async () => {
    const text = readFileSync(kit.scenario('small', { holdS: 1 }), 'utf8');
    const scenario = text.replace('endpoints: 12', 'endpoints: ${vars.callers}').replace('groups:', 'variables: { callers: 12 }\ngroups:');
    writeFileSync(join(kit.folder, 'small.yaml'), scenario);
    const ran = await kit.run('run', './small.yaml', '-n', '1', '-e', 'callers=4', '--tag', 'team=blue', '--quiet');
    expectPassed(ran.code, summaryIn(kit.runFolder()), ran.err());
    const [row] = await json<RunRow[]>('runs');
    const command = 'quilt-swarm run ./small.yaml -n 1 -e callers=4 --tag team=blue';
    expect(row).toMatchObject({ scenario: 'small', isKept: true });
    expect(await json<RerunView>(`runs/${row?.id}/again`)).toEqual({
      command,
      isChanged: false,
      more: ['--tag', 'team=blue'],
      cost: null,
      problems: [],
      request: { path: 'small.yaml', variables: { callers: '4' }, nodes: 1 },
    });
    writeFileSync(join(kit.folder, 'small.yaml'), 'name: small\n');
    expect(await json<RerunView>(`runs/${row?.id}/again`)).toMatchObject({
      isChanged: true,
      problems: expect.arrayContaining([expect.objectContaining({ key: 'groups' })]),
    });
    expect(await request(`runs/${row?.id}/again`, {})).toMatchObject({ status: 409 });
    writeFileSync(join(kit.folder, 'small.yaml'), scenario);
    expect(await json(`runs/${row?.id}/again`, {})).toEqual({ command });
    const newest = async (): Promise<RunRow | undefined> => (await json<RunRow[]>('runs'))[0];
    await until('the new run has passed', async () => (await newest())?.id !== row?.id && (await newest())?.exitCode === 0, PATIENCE_MS);
    const [again] = await json<RunRow[]>('runs');
    expect(again).toMatchObject({ exitCode: 0, isKept: true });
    expect(await json(`runs/${again?.id}/summary`)).toMatchObject({
      run: { tags: { team: 'blue' } },
      load: { total: { activePeakPlanned: 4 } },
    });
    writeFileSync(join(kit.folder, 'runs', again?.id ?? '', 'started.json'), '{"startedVersion":1,"verb":"rm"}');
    expect(await request(`runs/${again?.id}/again`, {})).toMatchObject({ status: 409, value: { code: 'QUILT_NOT_KEPT' } });
    expect(await request('runs/..%2f..%2fetc/again', {})).toMatchObject({ status: 409 });
  });
});

it('creates read-only links', async () => {
  const { link, command } = await json<ShareView>('share', {});
  expect([command, new URL(link).origin]).toEqual(['quilt-swarm console --share', origin]);
  const reader = await login(new URL(link).hash.slice(1));
  expect((await request('session', undefined, reader)).value).toMatchObject({
    canSteer: false,
    canStart: false,
    canShare: false,
  } satisfies Partial<SessionView>);
  expect(await request('share', {}, reader)).toMatchObject({ status: 403 });
});

it.skipIf(long.isMissing || curl.isMissing)(
  long.title(curl.title('a launch continues when its console is killed')),
  { timeout: PATIENCE_MS },
  async () => {
    kit.scenario('mine', { holdS: 1 });
    await until('no process is running', () => started()?.isRunning !== true, PATIENCE_MS);
    const before = existsSync(join(kit.folder, 'runs')) ? kit.runFolder() : '';
    const body = { path: 'mine.yaml', variables: {}, nodes: 1, machines: machines(['local:eu:c1=1']) };
    expect(await request('runs', body)).toMatchObject({ status: 200 });
    await until(
      'instances are launching',
      () => started()?.isRunning === true && started()?.said.some((line) => line.startsWith('launching')) === true,
      PATIENCE_MS,
    );
    console_.child.kill('SIGKILL');
    await console_.ended;
    // The launch must survive although no process reads its output.
    await until('the run has ended', () => kit.runFolder() !== before && existsSync(join(kit.runFolder(), 'summary.json')), PATIENCE_MS);
    const summary = summaryIn(kit.runFolder());
    expectPassed(JSON.parse(summary).verdict.exitCode, summary);
    await until('no launch remains', () => readdirSync(join(kit.folder, '.quilt', 'launches')).length === 0, PATIENCE_MS);
  },
);
