// Tests that a launcher with a committee never mistakes its own disconnection for the end of the run, and that it
// starts the run with a majority of the committee.

import { cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Cloud, CloudLaunchRequest, Instance } from '../../../../bootstrap/cloud.ts';
import { identityFromSeed } from '../../../../node/adapters/identity.ts';
import { uploadToCommittee } from '../../../../node/app/launch/committee.ts';
import { isConfirmedForming, type ObserveInit, observeRun } from '../../../../node/app/launch/observer.ts';
import { fail, ok } from '../../../../node/base/errors.ts';
import type { NodeExit } from '../../../../node/runtime/node-contract.ts';
import { wait } from '../../../../node/runtime/runtime-clock.ts';
import { createManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';
import { memoryCloud } from '../../../support/clouds/memory.ts';

const HOUR_MS = 3_600_000;
const MEMBERS = ['c0', 'c1', 'c2'];
const SURVIVING_REPORT = { summary: { run: { madeAloneBy: 'c0' } } };
const TIMED_OUT: NodeExit = { exit: 'budgetReached', message: 'the time limit of the run was reached' };

function createObserver(overrides: Partial<ObserveInit> = {}) {
  const clock = createManualRuntimeClock();
  const world = { isOnline: true, state: 'running', phase: 'running', load: ['load'], members: MEMBERS, report: null as object | null };
  const list: Cloud['list'] = async () =>
    world.isOnline
      ? ok([...world.load, ...world.members].map((id) => ({ id, state: world.state }) as Instance))
      : fail({ code: 'QUILT_CLOUD_BROKE', message: 'no route' });
  const node = { status: () => ({ phase: world.phase, sinceT0Ms: 1 }), report: () => (world.phase === 'sealed' ? {} : world.report) };
  const observer = observeRun({
    seed: { node, seedState: () => ({ connected: false }) } as unknown as ObserveInit['seed'],
    fleet: {
      clouds: new Map([['aws', { ...memoryCloud({ capacity: 0 }), list }]]),
      sleep: (ms) => wait(clock, ms),
      wallNowMs: clock.wallMs,
    },
    record: { runId: 'r1', expiresWallMs: clock.wallMs() + 2 * HOUR_MS, places: [{ cloud: 'aws', region: 'us-east-1' }] },
    committee: MEMBERS.map((id) => ({ cloud: 'aws', region: 'us-east-1', id })),
    isOverdue: () => false,
    flags: {},
    runFolder: 'no-such-folder',
    ...overrides,
  });
  const givenUp: NodeExit[] = [];
  const warnings: string[] = [];
  const resolved: NodeExit[] = [];
  observer.watch(
    (text) => warnings.push(text),
    (exit) => givenUp.push(exit),
  );
  const leave = (exit: NodeExit): void => void observer.resolveEnd(exit).then((each) => resolved.push(each));
  return { clock, world, observer, givenUp, warnings, resolved, leave };
}

describe('a disconnected observer', () => {
  it('waits while the providers are unreachable, and gives up when all instances are gone', async () => {
    const { clock, world, givenUp } = createObserver();
    await clock.advance(10 * 60_000);
    Object.assign(world, { isOnline: false, state: 'gone' });
    await clock.advance(HOUR_MS);
    expect(givenUp).toEqual([]);
    world.isOnline = true;
    await clock.advance(15_000);
    expect(givenUp).toMatchObject([{ exit: 'quorumLost' }]);
  });

  it('warns once and lets the run continue while only the providers respond and the committee is up', async () => {
    const { clock, warnings, givenUp } = createObserver();
    await clock.advance(50 * 60_000);
    expect(warnings).toEqual([expect.stringContaining('the run may still be active')]);
    expect(givenUp).toEqual([]);
  });

  it('gives up after 2 minutes if a majority of the committee is gone while load instances keep running', async () => {
    const { clock, world, givenUp } = createObserver();
    world.members = ['c0', 'c1'];
    await clock.advance(60_000);
    world.members = ['c0'];
    await clock.advance(45_000);
    expect(givenUp).toEqual([]);
    await clock.advance(15_000);
    expect(givenUp).toEqual([{ exit: 'quorumLost', message: expect.stringContaining('2 of the 3 committee instances are gone') }]);
  });

  it("does not end the run when its own node leaves while offline, until the instances' timers have expired", async () => {
    const { clock, world, resolved, leave } = createObserver();
    world.isOnline = false;
    leave(TIMED_OUT);
    await clock.advance(HOUR_MS);
    expect(resolved).toEqual([]);
    await clock.advance(HOUR_MS + 15_000);
    expect(resolved).toEqual([{ exit: 'quorumLost', message: expect.stringContaining('--artifacts') }]);
  });

  it('reads the report from the artifact store when the instances are gone', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'quilt-observer-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, 'facts.json'), '{}');
    const store = fileURLToPath(new URL('../../../golden/released/2615698b/evidence', import.meta.url));
    cpSync(store, join(folder, 'store'), { recursive: true });
    const record = { runId: 'r4acdf59803e8', expiresWallMs: 0, places: [] };
    const { clock, observer } = createObserver({ record, runFolder: folder, flags: { artifacts: `dir:${join(folder, 'store')}` } });
    const resolving = observer.resolveEnd(TIMED_OUT);
    await clock.advance(15_000);
    const { exit, summary } = await resolving;
    expect(summary).toMatchObject({ verdict: { exit }, nodes: expect.arrayContaining([expect.objectContaining({ role: 'load' })]) });
    expect(readdirSync(folder).sort()).toEqual(['store', 'summary.json', 'summary.txt']);
  });

  it('lets the run continue if a voter that was cut off with it gives up while the majority is up', async () => {
    const { clock, world, givenUp } = createObserver();
    world.report = SURVIVING_REPORT;
    await clock.advance(30_000);
    world.members = ['c1', 'c2'];
    await clock.advance(HOUR_MS);
    expect(givenUp).toEqual([]);
  });

  it("ends with a surviving voter's report as soon as the providers confirm that the majority is gone", async () => {
    const { clock, world, givenUp } = createObserver();
    Object.assign(world, { report: SURVIVING_REPORT, members: ['c0'] });
    await clock.advance(15_000);
    expect(givenUp).toEqual([{ exit: 'quorumLost', message: 'a majority of the committee was lost' }]);
  });

  it('gives up on a majority that hangs, 2 minutes after the last load instance has terminated', async () => {
    const { clock, world, givenUp } = createObserver();
    Object.assign(world, { report: SURVIVING_REPORT, load: [] });
    await clock.advance(105_000);
    expect(givenUp).toEqual([]);
    await clock.advance(15_000);
    expect(givenUp).toEqual([{ exit: 'quorumLost', message: expect.stringContaining('all load instances have terminated') }]);
  });

  it('gives up on hung instances once the run is overdue', async () => {
    let isOverdue = false;
    const { clock, givenUp } = createObserver({ isOverdue: () => isOverdue });
    await clock.advance(10 * 60_000);
    expect(givenUp).toEqual([]);
    isOverdue = true;
    await clock.advance(15_000);
    expect(givenUp).toEqual([{ exit: 'quorumLost', message: expect.stringContaining('past its planned end') }]);
  });

  it('does not give up on an overdue run while this machine is offline', async () => {
    const { clock, world, givenUp } = createObserver({ isOverdue: () => true });
    world.isOnline = false;
    await clock.advance(10 * 60_000);
    expect(givenUp).toEqual([]);
  });

  it('stops waiting at Ctrl-C', async () => {
    const { clock, observer, resolved, leave } = createObserver();
    leave(TIMED_OUT);
    observer.cancel();
    await clock.advance(0);
    expect(resolved).toMatchObject([{ exit: 'stoppedByOperator' }]);
  });

  it('accepts the result of a run whose end it observed', async () => {
    const { clock, world, resolved, leave } = createObserver();
    world.phase = 'sealed';
    leave({ exit: 'pass', message: 'done' });
    await clock.advance(0);
    expect(resolved).toEqual([{ exit: 'pass', message: 'done' }]);
  });

  it('trusts only the coordinator to confirm that the swarm is still forming', async () => {
    const from = (isCoordinator: boolean, phase: string) =>
      isConfirmedForming({ control: async () => ({ ok: true, value: { isCoordinator, phase } }) });
    expect(await Promise.all([from(true, 'forming'), from(false, 'forming'), from(true, 'sealed')])).toEqual([true, false, false]);
  });
});

describe('a committee of three', () => {
  /** Running instances accept the upload; the others have terminated. */
  async function upload(states: readonly Instance['state'][]) {
    const server = createServer((request, response) => request.resume().on('end', () => response.writeHead(204).end()));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void server.close());
    const { port: bundlePort } = server.address() as AddressInfo;
    const instances = states.map(
      (state, index) => ({ id: `i-${index}`, orderId: `c${index}`, state, publicAddress: '127.0.0.1' }) as Instance,
    );
    const identity = identityFromSeed(new Uint8Array(32));
    const members = instances.map(({ orderId }) => ({
      cloud: 'local',
      request: { orderId, region: 'eu', bundlePort } as CloudLaunchRequest,
      uploadPort: bundlePort,
      uploadKey: '00',
      identity,
    }));
    const printed: string[] = [];
    const fleet = {
      clouds: new Map([['local', { ...memoryCloud({ capacity: 0 }), list: async () => ok(instances) }]]),
      sleep: () => new Promise<void>((resolve) => setImmediate(resolve)),
      wallNowMs: () => 0,
      onProgress: (line: string) => void printed.push(line),
    };
    const bundle = { path: '/dev/null', sizeBytes: 0, sha256: '' };
    const ready = await uploadToCommittee({ fleet, size: 3, signal: new AbortController().signal }, members, {
      instances,
      bundle,
      waitMs: 1,
    });
    return { ready, printed };
  }

  it('starts without a member that fails to boot', async () => {
    const { ready, printed } = await upload(['running', 'gone', 'running']);
    expect(ready).toMatchObject({ ok: true, value: [{ instance: { id: 'i-0' } }, { instance: { id: 'i-2' } }] });
    expect(printed).toEqual([expect.stringContaining('i-1 terminated while booting')]);
  });

  it('fails the launch without a majority', async () => {
    const { ready } = await upload(['gone', 'gone', 'running']);
    expect(ready).toMatchObject({
      ok: false,
      problems: [{ code: 'QUILT_LAUNCH_SHORT', message: expect.stringContaining('the run needs 2') }],
    });
  });
});
