// Sends SIGKILL to each kind of process: an ordinary node, a worker, the coordinator under `reelect`, and `run` itself.
// Also stops a seed with SIGTERM and SIGINT. The tests check the survivors' logs, the verdict and the process table.
// test/integration/results/artifacts-run.test.ts covers `terminate`.

import { cpSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { examplesOf } from '../../../node/app/report/stored-run.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import type { StatusView } from '../../../node/runtime/control-handler.ts';
import { LOAD_LINE } from '../../support/progress.ts';
import { expectLoadMissing, expectPassed, readSummaryText } from '../../support/results/verdicts.ts';
import {
  createSwarmHarness,
  nodeFolder,
  type StartedCommand,
  SWARM_TIMEOUT_MS,
  type SwarmHarness,
  seedFolder,
} from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

/** The hold of a run that its test stops, and that must not end earlier. */
const UNTIL_STOPPED_S = 110;
/** These tests count endpoints, so more requests would only cost CPU time. */
const THINK_MS = 2000;

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
}, SWARM_TIMEOUT_MS);
afterEach(() => harness.killAll());
afterAll(() => harness.close());

/** Starts `run`, waits until the load is running, and returns the run folder. */
async function startRunningSwarm(ran: () => StartedCommand): Promise<{ ran: StartedCommand; folder: string }> {
  const started = ran();
  await until('the run folder exists', () => LOAD_LINE.test(started.err()), SWARM_TIMEOUT_MS);
  const folder = harness.runFolder();
  // Use the coordinator's view, so that a node's measurements have arrived before it is killed.
  await harness.untilStatus(seedFolder(folder), 'the load is running', ({ board }) => board.endpointsActive === 12, true);
  return { ran: started, folder };
}

/** Returns the folder of a load node that is not the coordinator. */
async function ordinaryNode(folder: string): Promise<string> {
  const status = await harness.status(seedFolder(folder));
  const found = status?.nodes.find(({ load, node, state }) => load && state === 'live' && node !== status.coordinator);
  return join(folder, 'nodes', found?.name ?? '');
}

/** Starts a seed and two nodes as separate processes and waits for load. Returns the processes and the nodes' folders. */
async function startSeparateProcesses(
  policy: 'terminate' | 'reelect',
  name = policy as string,
  holdS = 25,
): Promise<{ seed: StartedCommand; joined: StartedCommand[]; folders: string[]; startSeed: (...extraFlags: string[]) => StartedCommand }> {
  const scenario = harness.scenario(`coordinator-${policy}`, { holdS, thinkMs: THINK_MS });
  const flags = ['--listen', '/ip4/127.0.0.1/tcp/0', '--scenario', scenario, '--on-coordinator-loss', policy];
  const data = join(harness.folder, `${name}-seed`);
  const startSeed = (...extraFlags: string[]): StartedCommand =>
    harness.start('seed', '--expect-nodes', '2', '--data', data, '--out', `junit=${data}.xml`, ...flags, ...extraFlags);
  const seed = startSeed();
  await until('the ticket is printed', () => seed.out().includes('\n'), SWARM_TIMEOUT_MS);
  const folders = [1, 2].map((index) => join(harness.folder, `${name}-${index}`));
  const joined = folders.map((folder, index) =>
    harness.start(
      'join',
      seed.out().trim(),
      '--data',
      folder,
      '--cores',
      '0.5',
      '--listen',
      '/ip4/127.0.0.1/tcp/0',
      '--label',
      `name=n${index}`,
    ),
  );
  await harness.untilStatus(folders[0]!, 'the load is running', ({ phase, sinceT0Ms }) => phase === 'running' && (sinceT0Ms ?? 0) > 1500);
  return { seed, joined, folders, startSeed };
}

describe('kill -9', () => {
  it('of an ordinary node moves its shards, and the run passes', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    // A third of the load is missing for about four seconds, which must stay below a tenth of the planned load.
    const scenario = harness.scenario('moves', { holdS: 30, thinkMs: THINK_MS });
    const { ran, folder } = await startRunningSwarm(() => harness.start('run', scenario, '--nodes', '3', '--json'));
    const killedNode = await ordinaryNode(folder);
    process.kill(harness.pidOf(killedNode), 'SIGKILL');
    const after = await harness.untilStatus(seedFolder(folder), 'the node is declared lost', ({ nodes }) =>
      nodes.some(({ state }) => state === 'lost'),
    );
    expect(after.nodes.filter(({ state }) => state === 'lost')).toHaveLength(1);
    await harness.untilStatus(seedFolder(folder), 'all shards have an owner', ({ shards, shardsOwned }) => shardsOwned === shards);
    await harness.untilStatus(seedFolder(folder), 'all endpoints are back', ({ board }) => board.endpointsActive === 12, true);
    expectPassed(await ran.ended, ran.out(), ran.err());
    const summary = JSON.parse(ran.out()) as Summary;
    expect(summary.nodes.filter(({ state }) => state === 'lost')).toHaveLength(1);
    // The gap ends when the node was declared lost (in swarm time, not local time), not at the end of the run.
    expect(summary.integrity.gaps).toHaveLength(1);
    expect(summary.integrity.gaps[0]?.seconds ?? 99).toBeLessThan(10);
    expect(summary.load.total.started).toBeGreaterThan(summary.load.total.livesDue);
    expect(harness.processes()).toEqual([]);
  });

  it('of a worker starts a replacement, and counts its endpoints as generator errors', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    const scenario = harness.scenario('worker', { holdS: UNTIL_STOPPED_S, thinkMs: THINK_MS });
    const { ran, folder } = await startRunningSwarm(() => harness.start('run', scenario, '--workers', '1', '--json'));
    const node = await harness.untilStatus(nodeFolder(folder, 1), 'a worker is running', ({ workerPids }) => workerPids.length > 0);
    const worker = node.workerPids[0]!;
    process.kill(worker, 'SIGKILL');
    await harness.untilStatus(
      nodeFolder(folder, 1),
      'a replacement worker is running',
      ({ workerPids }) => workerPids.length === 1 && workerPids[0] !== worker,
    );
    await harness.untilStatus(
      seedFolder(folder),
      'the replacement has started all endpoints',
      // The number of active endpoints could still be the dead worker's.
      ({ nodes }) => nodes.some(({ health }) => (health?.started ?? 0) >= 24),
      true,
    );
    ran.child.kill('SIGINT');
    await ran.ended;
    const summary = JSON.parse(ran.out()) as Summary;
    const deaths = summary.errors.causes.filter(({ cause }) => cause === 'worker-died');
    expect(deaths).toMatchObject([{ side: 'generator', group: 'callers', count: 12 }]);
    expect(summary.load.total.started).toBe(24);
    expect(harness.processes()).toEqual([]);
  });

  it('of `run` itself terminates every node and worker', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const { ran } = await startRunningSwarm(() =>
      harness.start('run', harness.scenario('orphans', { holdS: 60, thinkMs: THINK_MS }), '--nodes', '2'),
    );
    expect(harness.processes().length).toBeGreaterThan(4);
    process.kill(ran.pid, 'SIGKILL');
    await until('all processes are gone', () => harness.processes().length === 0, 30_000);
  });

  /** Kills the coordinator that the status names, and returns the survivors. */
  function killCoordinator(
    { seed, joined, folders }: Awaited<ReturnType<typeof startSeparateProcesses>>,
    status: StatusView,
  ): { ran: StartedCommand; folder: string }[] {
    const coordinator = status.nodes.find(({ node }) => node === status.coordinator)?.name;
    const index = coordinator === 'seed' ? -1 : Number(coordinator?.slice(1));
    process.kill(index < 0 ? seed.pid : joined[index]!.pid, 'SIGKILL');
    return joined.map((ran, at) => ({ ran, folder: folders[at]! })).filter((_, at) => at !== index);
  }

  it('the run and its report survive a seed that stalls until another node is elected', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    const { seed, joined, folders } = await startSeparateProcesses('terminate', 'stood-still');
    const first = folders[0] as string;
    const isLoadNodeCoordinator = ({ coordinator, nodes }: StatusView): boolean =>
      nodes.some(({ node, load }) => node === coordinator && load);
    const status = await harness.status(first);
    if (status !== null && !isLoadNodeCoordinator(status)) {
      process.kill(seed.pid, 'SIGSTOP');
      await harness.untilStatus(first, 'a load node coordinates', isLoadNodeCoordinator);
      process.kill(seed.pid, 'SIGCONT');
    }
    const folder = join(harness.folder, 'stood-still-seed', 'report');
    await seed.ended;
    for (const ran of [seed, ...joined]) expectPassed(await ran.ended, readSummaryText(folder), ran.err());
    const summary = JSON.parse(readFileSync(join(folder, 'summary.json'), 'utf8')) as Summary;
    const reportCommand = harness.start('report', folder, '--json');
    await reportCommand.ended;
    const rebuilt = JSON.parse(reportCommand.out()) as Summary;
    expect(rebuilt.verdict).toEqual(summary.verdict);
    expect(rebuilt.load).toEqual(summary.load);
    expect(existsSync(join(folder, 'timeline.json'))).toBe(true);
    const { examples } = JSON.parse(readFileSync(join(folder, 'examples.json'), 'utf8'));
    expect(examples).toContainEqual(expect.objectContaining({ reason: { kind: 'healthy' } }));
    for (const voterFolder of folders) expect(examplesOf(voterFolder)).toEqual({ examples, flaw: null });
  });

  it('of the coordinator is survived under `reelect`', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    const swarm = await startSeparateProcesses('reelect');
    const before = await harness.untilStatus(swarm.folders[0]!, 'there is a coordinator', ({ coordinator }) => coordinator !== null);
    const survivors = killCoordinator(swarm, before);
    const survivorFolder = survivors[0]!.folder;
    const after = await harness.untilStatus(
      survivorFolder,
      'a new coordinator is elected',
      ({ coordinator }) => coordinator !== null && coordinator !== before.coordinator,
    );
    expect(after.term).toBeGreaterThan(before.term);
    await Promise.all(survivors.map(({ ran }) => ran.ended));
    // Only the seed or the last coordinator has the report.
    const summary =
      [join(harness.folder, 'reelect-seed'), ...swarm.folders].map((folder) => readSummaryText(join(folder, 'report'))).find(Boolean) ?? '';
    const expectEnd = survivors.length === swarm.joined.length ? expectPassed : expectLoadMissing;
    for (const { ran } of survivors) expectEnd(await ran.ended, summary, ran.err());
  });

  it('of a majority of the voters leaves the delivered windows in the report of the last voter', {
    timeout: SWARM_TIMEOUT_MS * 2,
  }, async () => {
    const { seed, joined, folders } = await startSeparateProcesses('terminate', 'majority', UNTIL_STOPPED_S);
    const [survivor, killedNode] = joined as [StartedCommand, StartedCommand];
    // The survivor's own view, built from the coordinator's batches.
    await harness.untilStatus(folders[0]!, 'the survivor has the windows of both nodes', ({ board }) => board.endpointsActive === 12);
    for (const { pid } of [seed, killedNode]) process.kill(pid, 'SIGKILL');
    expect(await survivor.ended).toBe(112);
    const summary = JSON.parse(readFileSync(join(folders[0]!, 'report', 'summary.json'), 'utf8')) as Summary;
    expect(summary.load.total.started).toBe(12);
    expect(summary.integrity.gaps).toMatchObject([{ name: 'n1', to: null }]);
  });
});

const summaryIn = (data: string): Summary => JSON.parse(readFileSync(join(data, 'report', 'summary.json'), 'utf8')) as Summary;

describe('stopping a seed', () => {
  it('with SIGTERM hands the run over to the other nodes, even under `terminate`', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    const { seed, joined, folders } = await startSeparateProcesses('terminate', 'handed-over', UNTIL_STOPPED_S);
    const first = folders[0] as string;
    process.kill(seed.pid, 'SIGTERM');
    expect(await seed.ended).toBe(105);
    expect(seed.err()).toContain('the run continues without this node');
    await harness.untilStatus(
      first,
      'a load node coordinates the run',
      ({ phase, coordinator, nodes }) => phase === 'running' && nodes.some(({ node, load }) => node === coordinator && load),
    );
    const data = join(harness.folder, 'handed-over-seed');
    expect(seed.out()).toContain('PARTIAL');
    expect(summaryIn(data).verdict).toMatchObject({ isPartial: true, reasons: [{ code: 'partial-left' }] });
    for (const { role, state } of summaryIn(data).nodes) expect(state).toBe(role === 'load' ? 'running' : 'left');
    expect(readFileSync(`${data}.xml`, 'utf8')).toContain('this report is partial');
    expect((await harness.run('baseline', 'save', 'main', join(data, 'report'), '--force')).err()).toContain('is partial');

    const [copy, lateCopy] = [`${data}-copy`, `${data}-late`];
    for (const folder of [copy, lateCopy]) cpSync(data, folder, { recursive: true });
    const report = harness.start('report', data, '--json');
    await until('report follows the run', () => report.err().includes('waiting for its report'), SWARM_TIMEOUT_MS);
    const ticket = (await harness.run('status', data, '--ticket')).out().trim();
    expect((await harness.run('stop', data, '--key', join(first, 'node.key'))).err()).toMatch(/127\.0\.0\.1:\d+ refused the key/);
    expect(await harness.start('heal', '--run', ticket, '--key', join(data, 'operator.key')).ended).toBe(0);
    expect(await harness.start('stop', copy).ended).toBe(0);
    for (const ran of joined) expect(await ran.ended).toBe(105);
    expect(await report.ended).toBe(0);
    const { run, requests } = JSON.parse(report.out()) as Summary;
    expect(run.endMessage).toBe('stopped by the operator');
    for (const folder of folders) expect(seed.err()).toContain(join(folder, 'report'));
    for (const folder of [data, copy, ...folders]) expect(summaryIn(folder)).toMatchObject({ run, requests });
    expect((await harness.run('status', lateCopy)).err()).toMatch(/tried .*127\.0\.0\.1.*keeps its full report.*\n1 problem\n/s);
  });

  it('with SIGKILL lets the same command rejoin the run, but not repeat it', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    const { seed, joined, folders, startSeed } = await startSeparateProcesses('reelect', 'restarted', UNTIL_STOPPED_S);
    const data = join(harness.folder, 'restarted-seed');
    process.kill(seed.pid, 'SIGKILL');
    await seed.ended;
    // This port is in use, which must not keep the seed from its run.
    const restarted = startSeed('--bundle-port', new URL(harness.target.url).port);
    await harness.untilStatus(data, 'the seed has rejoined', ({ term, silentMs }) => term > 1 && silentMs === undefined);
    await harness.run('stop', folders[0]!, '--key', join(data, 'operator.key'));
    for (const ran of [restarted, ...joined]) expect(await ran.ended).toBe(105);
    const { run, requests } = summaryIn(folders[0]!);
    expect(summaryIn(data)).toMatchObject({ run, requests, load: { total: { started: 12 } } });
    expect(restarted.err()).toMatch(/rejoining swarm.*the join command is unavailable/s);
    const repeated = startSeed();
    expect([await repeated.ended, repeated.err()]).toEqual([104, expect.stringContaining('is over; for its report')]);
  });

  it('with Ctrl-C drains the run and prints its summary', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    const { seed, joined, folders } = await startSeparateProcesses('reelect', 'drained', UNTIL_STOPPED_S);
    await harness.untilStatus(folders[0]!, 'all endpoints have started', ({ board }) => board.endpointsActive === 12, true);
    process.kill(seed.pid, 'SIGINT');
    for (const ran of [seed, ...joined]) expect(await ran.ended).toBe(105);
    const summary = JSON.parse(readFileSync(join(harness.folder, 'drained-seed', 'report', 'summary.json'), 'utf8')) as Summary;
    expect(summary).toMatchObject({ run: { end: 'stopped' }, load: { total: { started: 12 } } });
    expect(seed.out()).toContain('stopped by the operator');
  });
});
