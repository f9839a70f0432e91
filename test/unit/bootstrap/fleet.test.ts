// Tests a fleet of instances from several providers. Nothing is launched until all requests are valid and journaled, a
// fleet that is too small is rolled back, and a launcher that dies at any call leaves a record from which everything
// can be terminated.

import { describe, expect, it } from 'vitest';
import type { CloudLaunchRequest } from '../../../bootstrap/cloud.ts';
import { launchFleet } from '../../../bootstrap/fleet.ts';
import type { FleetComponents, FleetPart, FleetRecord } from '../../../bootstrap/fleet-record.ts';
import {
  awaitSelfTermination,
  LIST_DELAY_MS_MAX,
  LOGIN_MS_MAX,
  TEARDOWN_MS_MAX,
  terminateFleet,
} from '../../../bootstrap/fleet-teardown.ts';
import { parseLaunchRequest, parseLaunchRequests } from '../../../bootstrap/launch-request.ts';
import { CallKiller, Killed, type MemoryCloud, type MemoryCloudInit, memoryCloud } from '../../support/clouds/memory.ts';

const launchRequest = (orderId: string, count: number): CloudLaunchRequest => ({
  runId: 'r1',
  orderId,
  expiresWallMs: 1_000_000,
  region: 'here',
  zones: [],
  machineTypes: ['small'],
  count,
  image: null,
  userData: '',
  markets: ['on-demand'],
  address: 'ephemeral',
  meshPort: 4001,
  wallMsMax: 60_000,
});
const parts: readonly FleetPart[] = [
  { cloud: 'one', request: launchRequest('one-0', 3) },
  { cloud: 'two', request: launchRequest('two-0', 2) },
];
const neverAborted = new AbortController().signal;

interface FleetHarness extends FleetComponents {
  readonly printed: string[];
  readonly one: MemoryCloud;
  readonly two: MemoryCloud;
  readonly records: Map<string, FleetRecord>;
}

function createHarness(init: Partial<MemoryCloudInit> = {}, second: Partial<MemoryCloudInit> = init): FleetHarness {
  const one = memoryCloud({ capacity: 100, ...init });
  const two = memoryCloud({ capacity: 100, ...second });
  const records = new Map<string, FleetRecord>();
  const journal = {
    write: (record: FleetRecord) => void records.set(record.runId, record),
    remove: (runId: string) => void records.delete(runId),
  };
  const clouds = new Map([
    ['one', one],
    ['two', two],
  ]);
  let nowMs = 0;
  const printed: string[] = [];
  const sleep = async (ms: number): Promise<void> => {
    nowMs += ms;
  };
  return {
    one,
    two,
    records,
    clouds,
    journal,
    sleep,
    wallNowMs: () => nowMs,
    printed,
    onProgress: (sentence) => void printed.push(sentence),
  };
}

describe('a fleet', () => {
  it('is launched on all providers and journaled', async () => {
    const { one, two, records, ...components } = createHarness();
    const launched = await launchFleet(components, parts, 5, neverAborted);
    expect(launched).toMatchObject({ ok: true, value: { errors: [] } });
    expect([one.machines.size, two.machines.size]).toEqual([3, 2]);
    expect(records.get('r1')?.places).toEqual([
      { cloud: 'one', region: 'here' },
      { cloud: 'two', region: 'here' },
    ]);
  });

  it('launches nothing if one part is invalid', async () => {
    const { one, two, records, ...components } = createHarness({}, { invalid: true });
    const launched = await launchFleet(components, parts, 5, neverAborted);
    expect(launched).toMatchObject({ ok: false, problems: [{ code: 'QUILT_CLOUD_REGION' }] });
    expect([one.machines.size, two.machines.size, records.size]).toEqual([0, 0, 0]);
  });

  it('rejects a run ID that already has instances', async () => {
    const { one, two: _two, records: _records, ...components } = createHarness();
    await launchFleet(components, parts, 5, neverAborted);
    const second = await launchFleet(components, parts, 5, neverAborted);
    expect(second).toMatchObject({ ok: false, problems: [{ code: 'QUILT_RUN_LAUNCHED' }, { code: 'QUILT_RUN_LAUNCHED' }] });
    expect(one.machines.size).toBe(3);
  });

  it('is rolled back if it is too small, including instances that are listed late', async () => {
    const { one, two, records, ...components } = createHarness({ listingDelay: 2 }, { capacity: 1, listingDelay: 2 });
    const launched = await launchFleet(components, parts, 5, neverAborted);
    expect(launched).toMatchObject({ ok: false, problems: [{ code: 'QUILT_LAUNCH_SHORT' }, { code: 'QUILT_CLOUD_CAPACITY' }] });
    expect([one.machines.size, two.machines.size, records.size]).toEqual([0, 0, 0]);
  });

  it('continues with fewer instances if allowed, and reports why', async () => {
    const { two, ...components } = createHarness({}, { capacity: 1 });
    const launched = await launchFleet(components, parts, 4, neverAborted);
    expect(launched).toMatchObject({ ok: true, value: { errors: [{ cause: 'capacity' }] } });
    expect(two.machines.size).toBe(1);
  });

  it('is launched in two stages with one record, which lists no instances during the second stage', async () => {
    const { one, two, records, ...components } = createHarness();
    await launchFleet(components, parts.slice(0, 1), 3, neverAborted);
    const earlier = records.get('r1') as FleetRecord;
    const writtenRecords: FleetRecord[] = [];
    const journal = { ...components.journal, write: (record: FleetRecord) => void writtenRecords.push(record) };
    const second = [{ cloud: 'one', request: launchRequest('one-1', 1) }, ...parts.slice(1)];
    expect(await launchFleet({ ...components, journal }, second, 3, neverAborted, { earlier })).toMatchObject({ ok: true });
    expect(writtenRecords.map(({ places, launched }) => [places.length, launched?.machines.length])).toEqual([
      [2, undefined],
      [2, 6],
    ]);
    expect(await terminateFleet(components, writtenRecords[0] as FleetRecord)).toEqual([]);
    expect([one.machines.size, two.machines.size]).toEqual([0, 0]);
  });

  it.each([
    ['is invalid', { invalid: true }, {}, 'no such region'],
    ['is too small', { capacity: 0 }, {}, 'got 0 instances but needs 1'],
    ['cannot generate the load', {}, { unsuitableReason: () => 'they do not suffice' }, 'got 2 instances but they do not suffice'],
  ])('also terminates the first stage if the second %s', async (_name, init, options, expectedText) => {
    const { one, two, records, ...components } = createHarness({}, init);
    await launchFleet(components, parts.slice(0, 1), 3, neverAborted);
    const launched = await launchFleet(components, parts.slice(1), 1, neverAborted, { ...options, earlier: records.get('r1') });
    expect(launched.ok || launched.problems[0]?.message).toContain(expectedText);
    expect([one.machines.size, two.machines.size, records.size]).toEqual([0, 0, 0]);
  });

  it('is recorded as unclear if a provider throws, and is then rolled back', async () => {
    const { one, two, records, ...components } = createHarness({ listingDelay: 12 });
    const launch = (request: CloudLaunchRequest) => one.launch(request, neverAborted).then(() => Promise.reject(new Error('bug')));
    await launchFleet({ ...components, clouds: new Map([...components.clouds, ['one', { ...one, launch }]]) }, parts, 5, neverAborted);
    expect([one.machines.size, two.machines.size, records.size]).toEqual([0, 0, 0]);
  });

  it.each<[string, Partial<MemoryCloud>, AbortSignal]>([
    ['is interrupted', {}, AbortSignal.abort()],
    ['throws', { validate: () => Promise.reject(new Error('bug')) }, neverAborted],
    ['finds a wrong clock', { clockAheadMs: () => 3_600_000 }, neverAborted],
  ])('terminates the first stage if the validation of the second %s', async (_name, overrides, signal) => {
    const { one, two, records, ...components } = createHarness();
    await launchFleet(components, parts.slice(0, 1), 3, neverAborted);
    Object.assign(two, overrides);
    await Promise.allSettled([launchFleet(components, parts.slice(1), 1, signal, { earlier: records.get('r1') })]);
    expect([one.machines.size, two.machines.size, records.size]).toEqual([0, 0, 0]);
  });

  it('is rolled back after an interruption even if it is large enough', async () => {
    const { one, two, records, ...components } = createHarness();
    const interruption = new AbortController();
    const { launch } = two;
    two.launch = (request, signal) => launch(request, signal).finally(() => interruption.abort());
    await launchFleet(components, parts, 1, interruption.signal);
    expect([one.machines.size, two.machines.size, records.size]).toEqual([0, 0, 0]);
  });

  it('is not launched if its run ID cannot be checked', async () => {
    const { one, two, ...components } = createHarness();
    two.list = async () => ({ ok: false, problems: [{ code: 'QUILT_CLOUD_DOWN', message: 'no answer' }] });
    expect([(await launchFleet(components, parts, 5, neverAborted)).ok, one.machines.size]).toEqual([false, 0]);
  });

  it.each([
    [3, 1, 2],
    [1, 2, 3],
  ])('expires with the last of its stages and parts: %i, %i and %i', async (earlierMs, ...partsMs) => {
    const { records, ...components } = createHarness();
    const expiring = parts.map((part, index) => ({ ...part, request: { ...part.request, expiresWallMs: partsMs[index]! } }));
    await launchFleet(components, expiring, 5, neverAborted, { earlier: { runId: 'r1', expiresWallMs: earlierMs, places: [] } });
    expect(records.get('r1')?.expiresWallMs).toBe(3);
  });

  it('is not launched if the journal cannot be written', async () => {
    const { one, two, records: _records, ...components } = createHarness();
    const journal = {
      write: () => {
        throw new Error('disk full');
      },
      remove: () => {},
    };
    await expect(launchFleet({ ...components, journal }, parts, 5, neverAborted)).rejects.toThrow('disk full');
    expect([one.machines.size, two.machines.size]).toEqual([0, 0]);
  });

  it('waits for instances to terminate themselves, and reports if they do not', async () => {
    const { one, two, records, ...components } = createHarness();
    await launchFleet(components, parts, 5, neverAborted);
    const record = records.get('r1') as FleetRecord;
    expect(await awaitSelfTermination(components, record, 3)).toBe(false);
    let polls = 0;
    const sleep = async (): Promise<void> => {
      polls += 1;
      one.machines.clear();
      if (polls === 2) two.machines.clear();
    };
    expect(await awaitSelfTermination({ ...components, sleep }, record, 9)).toBe(true);
    expect(polls).toBe(2);
  });

  it('is terminated by the launched IDs even if listing lags by more than three polls', async () => {
    const { one, two, records, ...components } = createHarness({ listingDelay: 9 }, { capacity: 1, listingDelay: 9 });
    expect(await launchFleet(components, parts, 5, neverAborted)).toMatchObject({
      ok: false,
      problems: [{ code: 'QUILT_LAUNCH_SHORT' }, {}],
    });
    expect([one.machines.size, two.machines.size, records.size]).toEqual([0, 0, 0]);
  });

  it('is polled for the maximum listing delay if the launch response was lost', async () => {
    const { one, two, records, ...components } = createHarness({ listingDelay: 12 });
    const responseLost = {
      ...one,
      launch: async (launchRequest: CloudLaunchRequest) => {
        await one.launch(launchRequest, neverAborted);
        return { instances: [], errors: [{ code: 'QUILT_CLOUD_GONE' as const, message: 'no answer', cause: 'unreachable' as const }] };
      },
    };
    const launched = await launchFleet(
      { ...components, clouds: new Map([...components.clouds, ['one', responseLost]]) },
      parts,
      5,
      neverAborted,
    );
    expect(launched).toMatchObject({ ok: false });
    expect([one.machines.size, two.machines.size, records.size]).toEqual([0, 0, 0]);
    expect(components.wallNowMs()).toBeGreaterThanOrEqual(LIST_DELAY_MS_MAX);
    expect(components.printed.join('\n')).toMatch(/^one here: still terminating run r1: .* for \d more minutes$/m);
  });

  it.each([
    ['credentials', 30_000, 0],
    ['vendor', TEARDOWN_MS_MAX + 10_000, 15],
  ] as const)('that cannot be terminated (cause %s) is abandoned in time, with progress messages', async (cause, msMax, messagesMin) => {
    const { one, records, ...components } = createHarness();
    await launchFleet(components, parts, 5, neverAborted);
    const stuck: MemoryCloud = {
      ...one,
      async terminate(_filter, _ids, untilWallMs = Number.POSITIVE_INFINITY) {
        // Simulates a provider whose instances take an hour to terminate.
        if (cause === 'vendor') await components.sleep(Math.min(3_600_000, untilWallMs - components.wallNowMs()));
        return { terminated: [], errors: [{ code: 'QUILT_CLOUD_STUCK', message: 'it stays', cause }] };
      },
    };
    const leftovers = await terminateFleet(
      { ...components, clouds: new Map([...components.clouds, ['one', stuck]]) },
      records.get('r1') as FleetRecord,
    );
    expect(leftovers.map(({ code }) => code)).toEqual(['QUILT_FLEET_LEFT', 'QUILT_CLOUD_STUCK']);
    expect(records.has('r1')).toBe(true);
    expect(components.wallNowMs()).toBeLessThanOrEqual(msMax);
    expect(components.printed.length).toBeGreaterThanOrEqual(messagesMin);
  });

  it.each([
    [LOGIN_MS_MAX - 5_000, []],
    [LOGIN_MS_MAX + 60_000, ['QUILT_FLEET_LEFT', 'QUILT_CLOUD_LOGIN']],
  ])('waits a limited time for a login that is renewed after %i ms', async (renewedMs, codes) => {
    const { one, records, ...components } = createHarness();
    await launchFleet(components, parts.slice(0, 1), 3, neverAborted);
    const problems = [{ code: 'QUILT_CLOUD_LOGIN', message: 'expired', cause: 'credentials' }] as const;
    const list: MemoryCloud['list'] = async (filter) => (components.wallNowMs() < renewedMs ? { ok: false, problems } : one.list(filter));
    const clouds = new Map([['one', { ...one, list }]]);
    const leftovers = await terminateFleet({ ...components, clouds, awaitsLogin: true }, records.get('r1') as FleetRecord);
    expect(leftovers.map(({ code }) => code)).toEqual(codes);
    expect(components.printed.filter((line) => line.includes('log in again'))).toHaveLength(1);
  });

  it('is recorded with its accounts and instances', async () => {
    const { records, ...components } = createHarness({ account: '111' }, {});
    await launchFleet(components, parts, 5, neverAborted);
    expect(records.get('r1')).toMatchObject({
      places: [
        { cloud: 'one', region: 'here', account: '111' },
        { cloud: 'two', region: 'here' },
      ],
      launched: { machines: expect.arrayContaining([{ cloud: 'two', region: 'here', id: 'two-0-1' }]) },
    });
  });

  it('keeps its record while a provider does not respond', async () => {
    const { one, records, ...components } = createHarness();
    await launchFleet(components, parts, 5, neverAborted);
    const unresponsive: MemoryCloud = {
      ...one,
      list: async () => ({ ok: false, problems: [{ code: 'QUILT_CLOUD_DOWN', message: 'no answer' }] }),
    };
    const clouds = new Map([...components.clouds, ['one', unresponsive]]);
    const leftovers = await terminateFleet({ ...components, clouds }, records.get('r1') as FleetRecord);
    expect(leftovers.map(({ code }) => code)).toEqual(['QUILT_FLEET_LEFT', 'QUILT_CLOUD_DOWN']);
    expect(records.has('r1')).toBe(true);
  });
});

/** Runs a launcher that is killed at call `at`, then reaps its fleet. Returns the number of calls made and what is left. */
async function launchAndReap(at: number, when: 'before' | 'after'): Promise<{ calls: number; left: number; isForgotten: boolean }> {
  const killer = new CallKiller(at, when);
  const { one, two, records, ...components } = createHarness({ killer, listingDelay: 5 });
  const launchAndTerminate = launchFleet(components, parts, 5, neverAborted).then((launched) =>
    launched.ok ? terminateFleet(components, launched.value.record) : [],
  );
  await launchAndTerminate.catch((error: unknown) => {
    if (!(error instanceof Killed)) throw error;
  });
  // A new process starts with only the journal.
  for (const cloud of [one, two]) cloud.revive();
  const record = records.get('r1');
  if (record !== undefined) await terminateFleet(components, record);
  return { calls: killer.calls, left: one.machines.size + two.machines.size, isForgotten: records.size === 0 };
}

describe('a launcher that dies', () => {
  it('at any call leaves nothing that cannot be found from its record', async () => {
    const { calls, left: leftovers } = await launchAndReap(Number.POSITIVE_INFINITY, 'before');
    expect(leftovers).toBe(0);
    expect(calls).toBeGreaterThan(12);
    for (let at = 1; at <= calls; at++) {
      for (const when of ['before', 'after'] as const) {
        expect({ at, when, ...(await launchAndReap(at, when)) }).toMatchObject({ left: 0, isForgotten: true });
      }
    }
  });

  it('from a signal during the launch terminates what it had launched', async () => {
    const { one, two, records, ...components } = createHarness();
    const controller = new AbortController();
    const write = components.journal.write;
    const journal = {
      ...components.journal,
      write: (record: FleetRecord) => {
        write(record);
        queueMicrotask(() => controller.abort());
      },
    };
    const launched = await launchFleet({ ...components, journal }, parts, 5, controller.signal);
    expect(launched).toMatchObject({ ok: false, problems: [{ code: 'QUILT_LAUNCH_INTERRUPTED' }] });
    expect([one.machines.size, two.machines.size, records.size]).toEqual([0, 0, 0]);
  });
});

describe('--on', () => {
  it('parses zones, types and markets in order of preference', () => {
    expect(parseLaunchRequest('aws:us-east-1/us-east-1a,us-east-1b:c7i.large,c6i.large=10@spot+')).toEqual({
      ok: true,
      value: {
        cloud: 'aws',
        region: 'us-east-1',
        zones: ['us-east-1a', 'us-east-1b'],
        machineTypes: ['c7i.large', 'c6i.large'],
        count: 10,
        markets: ['spot', 'on-demand'],
      },
    });
    expect(parseLaunchRequest('rackspace:ORD:general1-4=3')).toMatchObject({ ok: true, value: { zones: [], markets: ['on-demand'] } });
  });

  it.each([
    ['aws', 'NAME:REGION:TYPE=COUNT'],
    ['aws:us-east-1:c7i.large=0', '0 instances'],
    ['aws:us-east-1:c7i.large=5000', '5000 instances'],
    ['aws:us-east-1:c7i.large=ten', 'NAME:REGION:TYPE=COUNT'],
    ['aws:us-east-1:c7i.large=1@cheap', "'@cheap' is not a valid market"],
    ['aws:us east:c7i.large=1', "'us east' is not a valid region, zone or instance type"],
    ['aws:a/b/c:t=1', "'c' is not a valid region, zone or instance type"],
  ])('rejects %s', (text, reason) => {
    const parsed = parseLaunchRequest(text);
    expect(parsed.ok ? '' : parsed.problems[0]?.message).toContain(reason);
  });

  it('reports all errors together', () => {
    const parsed = parseLaunchRequests(['aws:e:t=4000', 'aws:e:t=4000', 'nothing', 'gce:e:t=4000']);
    expect(parsed.ok ? [] : parsed.problems.map(({ message }) => message)).toMatchObject([
      expect.stringContaining('twice'),
      expect.stringContaining('nothing'),
      expect.stringContaining('12000 instances'),
    ]);
    expect(parseLaunchRequests([])).toMatchObject({ ok: false, problems: [{ message: expect.stringContaining('--on') }] });
  });
});
