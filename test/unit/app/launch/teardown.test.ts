// Tests how the launcher waits for its instances to terminate: they shut down automatically unless the user forces a
// stop, an unresponsive provider does not delay the others, and a user who stops waiting is told what may remain.

import { expect, it, vi } from 'vitest';
import type { Cloud } from '../../../../bootstrap/cloud.ts';
import type { Fleet, PendingLaunch } from '../../../../bootstrap/fleet.ts';
import type { FleetComponents, FleetRecord } from '../../../../bootstrap/fleet-record.ts';
import {
  createLaunchTeardown,
  exitAfterTeardown,
  type LaunchTeardown,
  terminateAndRethrow,
  unconfirmedTeardown,
} from '../../../../node/app/launch/teardown.ts';
import { wait } from '../../../../node/runtime/runtime-clock.ts';
import { createManualRuntimeClock, type ManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';
import { type MemoryCloud, memoryCloud } from '../../../support/clouds/memory.ts';

const record: FleetRecord = {
  runId: 'r1',
  expiresWallMs: 1,
  places: ['one', 'two'].map((cloud) => ({ cloud, region: 'here' })),
  launched: { wallMs: 1, machines: [] },
};

interface Fixture {
  readonly clock: ManualRuntimeClock;
  readonly one: MemoryCloud;
  readonly machines: LaunchTeardown;
  /** The result of the teardown, once it has finished. */
  readonly printed: string[];
  end(): void;
}

async function setUp({ isTwoSilent = false } = {}): Promise<Fixture> {
  const clock = createManualRuntimeClock();
  const one = memoryCloud({ capacity: 9 });
  const request = { runId: 'r1', orderId: 'o', region: 'here', count: 2, machineTypes: ['t'] } as unknown as Parameters<Cloud['launch']>[0];
  await one.launch(request, new AbortController().signal);
  const silent: Cloud = { ...memoryCloud({ capacity: 9 }), list: () => new Promise(() => {}) };
  const clouds = new Map<string, Cloud>([
    ['one', one],
    ['two', isTwoSilent ? silent : memoryCloud({ capacity: 9 })],
  ]);
  const journal = { write() {}, remove() {} };
  const fleet: FleetComponents = { clouds, journal, sleep: (ms) => wait(clock, ms), wallNowMs: () => clock.nowMs() };
  const teardown = createLaunchTeardown(fleet, record);
  const printed: string[] = [];
  const end = (): void => void teardown.end(true).then((problems) => printed.push(problems.map(({ code }) => code).join() || 'all gone'));
  return { clock, one, machines: teardown, printed, end };
}

it('waits for instances to shut down, and terminates them immediately on a forced stop', async () => {
  const { clock, one, machines: teardown, printed, end } = await setUp();
  end();
  await clock.advance(20_000);
  expect(one.machines.size).toBe(2);
  teardown.terminateNow();
  await clock.advance(0);
  expect(one.machines.size).toBe(0);
  await clock.advance(10_000);
  expect(printed).toEqual(['all gone']);
});

it('can start terminating before the run has ended, because a canceled job has only seconds', async () => {
  const { clock, one, machines: teardown, printed, end } = await setUp();
  teardown.terminateNow();
  await clock.advance(0);
  expect(one.machines.size).toBe(0);
  end();
  await clock.advance(10_000);
  expect(printed).toEqual(['all gone']);
});

it('terminates the instances of one provider while another is unresponsive, and can be abandoned', async () => {
  const { clock, one, machines: teardown, printed, end } = await setUp({ isTwoSilent: true });
  end();
  await clock.advance(30_000);
  expect([one.machines.size, printed]).toEqual([0, []]);
  await clock.advance(3_600_000);
  expect(printed).toEqual([]);
  teardown.giveUp();
  await clock.advance(0);
  expect(printed).toEqual(['QUILT_FLEET_LEFT']);
});

it('sends the termination requests before it is abandoned', async () => {
  const { clock, machines: teardown, printed, end } = await setUp({ isTwoSilent: true });
  teardown.terminateNow();
  teardown.giveUp();
  end();
  await clock.advance(4_000);
  expect(printed).toEqual([]);
  await clock.advance(1_000);
  expect(printed).toEqual(['QUILT_FLEET_LEFT']);
});

it('turns a pass into a failure if instances may remain, and keeps any other failure', () => {
  const problems = unconfirmedTeardown(record);
  expect([exitAfterTeardown('pass', []), exitAfterTeardown('pass', problems), exitAfterTeardown('thresholdFailed', problems)]).toEqual([
    'pass',
    'teardownFailed',
    'thresholdFailed',
  ]);
});

/** Returns a teardown at one provider whose lists are empty, and a spy on its termination requests. */
function spiedTeardown(open?: PendingLaunch) {
  const clock = createManualRuntimeClock();
  const terminate = vi.fn<Cloud['terminate']>(async () => ({ terminated: [], errors: [] }));
  const clouds = new Map([['one', { ...memoryCloud({ capacity: 0 }), terminate }]]);
  const fleet: FleetComponents = { clouds, journal: { write() {}, remove() {} }, sleep: (ms) => wait(clock, ms), wallNowMs: () => 0 };
  return { clock, terminate, teardown: createLaunchTeardown(fleet, { ...record, places: record.places.slice(0, 1) }, open) };
}

it.each([
  [true, ['late']],
  [false, []],
])('cancels a pending launch, and waits 15 s for its instances (it responds: %s)', async (responds, ids) => {
  const [completion, cancel] = [Promise.withResolvers<Fleet>(), vi.fn()];
  const { clock, terminate, teardown } = spiedTeardown({ completed: completion.promise, cancel });
  teardown.terminateNow();
  teardown.terminateNow();
  await clock.advance(14_999);
  expect([cancel.mock.calls.length, terminate.mock.calls.length]).toEqual([1, 0]);
  const place = { cloud: 'one', region: 'here' };
  const launched = { wallMs: 0, machines: [{ ...place, id: 'late' }] };
  if (responds) completion.resolve({ record: { ...record, places: [place], launched }, instances: [], errors: [] });
  await clock.advance(1);
  expect(terminate.mock.calls.map(([, terminated]) => terminated)).toEqual([ids]);
});

it('reports what may remain if a provider throws', async () => {
  const { terminate, teardown } = spiedTeardown();
  terminate.mockRejectedValue(new Error('bug'));
  expect(await teardown.end(false)).toMatchObject([{ code: 'QUILT_FLEET_LEFT' }, { code: 'QUILT_CLOUD_BROKE' }]);
});

it('terminates the instances at once after an unexpected error, and rethrows it', async () => {
  const { clock, one, machines: teardown } = await setUp();
  const outcome = terminateAndRethrow(teardown)('bug').catch((error) => error);
  await clock.advance(0);
  expect(one.machines.size).toBe(0);
  await clock.advance(10_000);
  expect(await outcome).toBe('bug');
});
