// Tests that a launcher that was away ends with the swarm's report or with one that is marked as partial, and that the
// reports on the instances' disks are saved (P6). A released run folder serves as the report of each node.

import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Cloud, Instance } from '../../../../bootstrap/cloud.ts';
import type { ReportSource } from '../../../../bootstrap/fleet-record.ts';
import { identityFromSeed } from '../../../../node/adapters/identity.ts';
import { type AbsenceInit, AbsenceWatch, createQuorumLossCheck } from '../../../../node/app/launch/absence.ts';
import {
  adoptSwarmReport,
  backUpSwarmReport,
  createDiskCollector,
  holdsSwarmReport,
} from '../../../../node/app/launch/report-collector.ts';
import { rebuildReport } from '../../../../node/app/report/rebuild-report.ts';
import { fail, ok } from '../../../../node/base/errors.ts';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import type { NodeExit } from '../../../../node/runtime/node-contract.ts';
import { wait } from '../../../../node/runtime/runtime-clock.ts';
import { createManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';
import { memoryCloud } from '../../../support/clouds/memory.ts';
import { rememberSwarm } from '../../../support/clouds/remembered-swarm.ts';
import { unwrap } from '../../../support/unwrap.ts';

const SEALED = fileURLToPath(new URL('../../../golden/released/e9befba5/run', import.meta.url));
const readJson = (folder: string, name: string) => JSON.parse(readFileSync(join(folder, name), 'utf8'));
const sealed = readJson(SEALED, 'summary.json') as Summary;
const { runId } = sealed.run;
const ISOLATED: NodeExit = { exit: 'quorumLost', message: 'no coordinator with a majority for 60 s' };

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-absence-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** Returns the folder of a node that evaluated the run alone. */
function loneReport(run: Partial<Summary['run']> = {}): string {
  const folder = temporaryFolder();
  cpSync(SEALED, folder, { recursive: true });
  const saved = readJson(folder, 'facts.json');
  writeFileSync(join(folder, 'facts.json'), JSON.stringify({ ...saved, facts: { ...saved.facts, soleReporter: 'seed' } }));
  writeFileSync(join(folder, 'summary.json'), JSON.stringify({ ...sealed, run: { ...sealed.run, madeAloneBy: 'seed', ...run } }));
  return folder;
}

const sourceOf = (name: string, from: string): ReportSource => ({
  name,
  async fetch(to, file = '') {
    if (existsSync(join(from, file))) cpSync(join(from, file), join(to, file), { recursive: true });
    return ok(null);
  },
  remove: async () => ok(null),
});

const BROKEN: ReportSource = { ...sourceOf('broken', ''), fetch: async () => fail({ code: 'QUILT_SSH_DOWNLOAD', message: 'reset' }) };

describe('the collector of reports', () => {
  it('saves one complete report of the swarm, and skips a voter that did not finish copying it', async () => {
    const [runFolder, unfinished] = [loneReport(), temporaryFolder()];
    cpSync(join(SEALED, 'summary.json'), join(unfinished, 'summary.json'));
    const sources = [BROKEN, sourceOf('alone', loneReport()), sourceOf('a', unfinished), sourceOf('b', SEALED), sourceOf('c', SEALED)];
    expect((await createDiskCollector({ runId, runFolder }).fromDisks(sources)).size).toBe(0);
    expect(readdirSync(join(runFolder, 'nodes'))).toEqual(['a', 'b']);
    expect(adoptSwarmReport(runFolder)?.verdict).toEqual(sealed.verdict);
    expect(holdsSwarmReport(runFolder)).toBe(true);
    expect(unwrap(await rebuildReport(runFolder)).summary.load).toMatchObject(sealed.load);
  });

  it('otherwise saves every report with measurements, and names those that it could not', async () => {
    const runFolder = join(temporaryFolder(), 'new');
    const createFolder = (): string => mkdirSync(runFolder, { recursive: true }) ?? runFolder;
    const collector = createDiskCollector({ runId, runFolder: null, createFolder });
    await collector.fromDisks([sourceOf('unstarted', loneReport({ startedWallMs: null }))]);
    expect(existsSync(runFolder)).toBe(false);
    const unsaved = await collector.fromDisks([sourceOf('ssh a/1', loneReport()), BROKEN, sourceOf('ssh b/1', loneReport())]);
    expect([...unsaved]).toMatchObject([[{ name: 'broken' }, [{ message: 'reset' }]]]);
    expect(readdirSync(join(runFolder, 'nodes'))).toEqual(['ssh-a-1', 'ssh-b-1']);
    expect(adoptSwarmReport(runFolder)).toBeNull();
  });

  it('keeps the files that it has saved if an interrupted cleanup has deleted some of them on the host', async () => {
    const [runFolder, onHost] = [temporaryFolder(), loneReport()];
    const collect = () => createDiskCollector({ runId, runFolder }).fromDisks([sourceOf('a', onHost)]);
    await collect();
    rmSync(join(onHost, 'windows.bin'));
    expect((await collect()).size).toBe(0);
    expect(readdirSync(join(runFolder, 'nodes', 'a', 'report'))).toEqual(readdirSync(SEALED));
  });

  it("restores the swarm's report after a suspended launcher has overwritten it", async () => {
    const runFolder = temporaryFolder();
    cpSync(SEALED, runFolder, { recursive: true });
    backUpSwarmReport(runFolder);
    cpSync(loneReport(), runFolder, { recursive: true });
    expect(holdsSwarmReport(runFolder)).toBe(false);
    expect(adoptSwarmReport(runFolder)?.verdict).toEqual(sealed.verdict);
    const { run, load } = unwrap(await rebuildReport(runFolder)).summary;
    expect([run.madeAloneBy, load]).toMatchObject([undefined, sealed.load]);
  });
});

describe('a run that needs two instances', () => {
  const [all, oneDead, twoSilent] = [
    { alive: 3, unreachable: 0 },
    { alive: 0, unreachable: 1 },
    { alive: 1, unreachable: 2 },
  ];

  it.each([
    { title: 'has ended on all hosts but a dead one', counts: [all, oneDead], endsAt: 1 },
    { title: 'continues if two hosts respond late', counts: [twoSilent, twoSilent, twoSilent, all, twoSilent], endsAt: -1 },
    { title: 'continues while this machine is offline', counts: [twoSilent, null, null, null, null, twoSilent], endsAt: -1 },
    { title: 'has ended if two hosts stay silent', counts: [twoSilent, twoSilent, twoSilent, twoSilent], endsAt: 3 },
  ])('$title', ({ counts, endsAt }) => {
    expect(counts.findIndex(createQuorumLossCheck(2))).toBe(endsAt);
  });
});

describe('a launcher without a coordinator', () => {
  function createLauncher(role: AbsenceInit['role'], hasDisks: boolean) {
    const clock = createManualRuntimeClock();
    const runFolder = loneReport();
    const world = { state: 'gone', connected: false, suspendedMs: 0, isOverdue: false, isOnline: true };
    const cloud: Cloud = {
      ...memoryCloud({ capacity: 0 }),
      list: async () =>
        world.isOnline ? ok([{ id: 'a', state: world.state } as Instance]) : fail({ code: 'QUILT_CLOUD_BROKE', message: 'no route' }),
      reports: hasDisks ? { fetch: (_instance, to, file) => sourceOf('a', SEALED).fetch(to, file) } : undefined,
    };
    const node = { status: () => ({ phase: 'running', silentMs: 5000 }), report: () => ({ summary: readJson(runFolder, 'summary.json') }) };
    const own = node.report();
    const absence = new AbsenceWatch({
      seed: { node: { ...node, report: () => own }, seedState: () => world } as unknown as AbsenceInit['seed'],
      fleet: {
        clouds: new Map([['x', cloud]]),
        sleep: (ms) => wait(clock, ms),
        wallNowMs: () => clock.wallMs() + world.suspendedMs,
        collector: createDiskCollector({ runId, runFolder }),
      },
      record: { runId, expiresWallMs: Number.POSITIVE_INFINITY, places: [{ cloud: 'x', region: 'y' }] },
      runFolder,
      isOverdue: () => world.isOverdue,
      role,
      hasSampleOutputs: true,
    });
    const givenUp: NodeExit[] = [];
    absence.watch((exit) => givenUp.push(exit));
    onTestFinished(() => absence.cancel());
    return { clock, world, runFolder, absence, givenUp };
  }

  it("ends with the swarm's report from a disk, and notes what its outputs lack", async () => {
    const { absence, runFolder } = createLauncher('voter', true);
    const { exit, summary } = await absence.resolveEnd(ISOLATED);
    expect([exit, summary?.load]).toEqual([sealed.verdict.exit, sealed.load]);
    expect(summary?.verdict.reasons.at(-1)?.code).toBe('output-failed');
    expect(holdsSwarmReport(runFolder)).toBe(true);
  });

  it('stops looking for one after a suspension once all instances are gone, and marks its own report as partial', async () => {
    const { clock, world, absence, runFolder, givenUp } = createLauncher('indispensable', false);
    Object.assign(world, { state: 'running', suspendedMs: 3_600_000 });
    await clock.advance(30_000);
    expect(givenUp).toEqual([]);
    world.state = 'gone';
    await clock.advance(15_000);
    expect(givenUp).toMatchObject([{ exit: 'quorumLost' }]);
    const partial = { isPartial: true, exit: 'quorumLost' };
    expect((await absence.resolveEnd(ISOLATED)).summary?.verdict).toMatchObject(partial);
    expect(unwrap(await rebuildReport(runFolder)).summary.verdict).toMatchObject(partial);
  });

  it('waits for hung instances only until the run is overdue, and marks its own report as partial', async () => {
    const { clock, world, absence, runFolder } = createLauncher('voter', false);
    // With this ticket, nothing is dialed.
    const seeds = [`/ip4/127.0.0.1/tcp/1/p2p/${identityFromSeed(new Uint8Array(32)).nodeId}`];
    rememberSwarm(runFolder, ['a'], { seeds, isLedBySeed: true });
    world.state = 'running';
    const resolving = absence.resolveEnd(ISOLATED);
    await clock.advance(600_000);
    expect(readJson(runFolder, 'facts.json').facts.isPartial).not.toBe(true);
    world.isOverdue = true;
    await clock.advance(30_000);
    expect((await resolving).summary?.verdict).toMatchObject({ isPartial: true, exit: 'quorumLost' });
  });

  it("gets the swarm's report after it was offline beyond the planned end", async () => {
    const { clock, world, absence, runFolder } = createLauncher('voter', true);
    const seeds = [`/ip4/127.0.0.1/tcp/1/p2p/${identityFromSeed(new Uint8Array(32)).nodeId}`];
    rememberSwarm(runFolder, ['a'], { seeds, isLedBySeed: true });
    Object.assign(world, { isOnline: false, isOverdue: true });
    const resolving = absence.resolveEnd(ISOLATED);
    await clock.advance(60_000);
    world.isOnline = true;
    await clock.advance(30_000);
    expect((await resolving).exit).toBe(sealed.verdict.exit);
    expect(holdsSwarmReport(runFolder)).toBe(true);
  });

  it('waits for the run that it handed over with a full disk, and ends with its report', async () => {
    const { clock, world, absence, runFolder } = createLauncher('indispensable', true);
    const seeds = [`/ip4/127.0.0.1/tcp/1/p2p/${identityFromSeed(new Uint8Array(32)).nodeId}`];
    rememberSwarm(runFolder, ['a'], { seeds, isLedBySeed: true });
    world.state = 'running';
    const resolving = absence.resolveEnd({ exit: 'storageFailed', message: 'the disk is full' });
    await clock.advance(60_000);
    expect(holdsSwarmReport(runFolder)).toBe(false);
    world.state = 'gone';
    await clock.advance(30_000);
    expect(await resolving).toMatchObject({ exit: sealed.verdict.exit, message: expect.stringContaining('disk was full') });
  });

  it('keeps the losses that the swarm declared in its partial report, and blames no node for its own absence', async () => {
    const { clock, absence, runFolder } = createLauncher('observer', false);
    const saved = readJson(runFolder, 'facts.json');
    const lost = { ...saved.facts.nodes[0], state: 'lost', windowLast: 0 };
    const nodes = [lost, { ...lost, node: 'silent', isPresumedLost: true }];
    writeFileSync(join(runFolder, 'facts.json'), JSON.stringify({ ...saved, facts: { ...saved.facts, nodes } }));
    await clock.advance(60_000);
    const { summary } = await absence.resolveEnd(ISOLATED);
    expect(summary?.nodes.map(({ state }) => state)).toEqual(['lost', 'running']);
  });

  it.each([
    ['observer', false, true],
    ['observer', true, undefined],
    ['indispensable', false, undefined],
  ] as const)('that is %s and has peers: %s, has a partial report: %s', async (role, connected, isPartial) => {
    const { clock, world, absence } = createLauncher(role, false);
    world.connected = connected;
    await clock.advance(60_000);
    expect((await absence.resolveEnd(ISOLATED)).summary?.verdict.isPartial).toBe(isPartial);
  });
});
