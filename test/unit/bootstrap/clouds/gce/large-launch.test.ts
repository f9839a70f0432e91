// Large launches on GCE in virtual time: rate quotas that refill once a minute, polls that fail, and allocation quotas that
// are checked before anything is created.

import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Cloud, CloudLaunchRequest } from '../../../../../bootstrap/cloud.ts';
import { type FakeGoogle, startFakeGoogle } from '../../../../support/clouds/gce.ts';
import { filter, gceLaunchRequest, neverAborted, openGce, region } from '../../../../support/clouds/gce-harness.ts';

let google: FakeGoogle;
const callsOf = (name: string): number => google.calls.filter((call) => call === name).length;

beforeEach(async () => {
  google = await startFakeGoogle();
});
afterEach(async () => {
  vi.unstubAllGlobals();
  await google.close();
  expect(google.violations).toEqual([]);
});

/** Opens the provider without sockets, on a clock that jumps to the next timer whenever all work is waiting. */
async function openInVirtualTime(): Promise<{ cloud: Cloud; run<T>(work: Promise<T>): Promise<T> }> {
  const { project } = google;
  let sleepers: { atMs: number; wake: () => void }[] = [];
  const sleep = (ms: number) => new Promise<void>((wake) => sleepers.push({ atMs: project.nowMs + ms, wake }));
  const cloud = await openGce({ ...google, components: { ...google.components, sleep } });
  // The first call fetches the token over a socket.
  await cloud.list(filter);
  vi.stubGlobal('fetch', google.fetchApi);
  return {
    cloud,
    async run(work) {
      let isDone = false;
      const done = work.finally(() => {
        isDone = true;
      });
      while (!isDone) {
        await new Promise((resume) => setImmediate(resume));
        if (sleepers.length === 0) continue;
        project.advance(Math.min(...sleepers.map(({ atMs }) => atMs)) - project.nowMs);
        for (const { atMs, wake } of sleepers) if (atMs <= project.nowMs) wake();
        sleepers = sleepers.filter(({ atMs }) => atMs > project.nowMs);
      }
      return done;
    },
  };
}

describe('700 instances', () => {
  it.each([
    { callsPerMinute: 1500, operationS: 45, secondOfMinute: 5 },
    { callsPerMinute: 300, operationS: 20, secondOfMinute: 30 },
  ])('are created and deleted with $callsPerMinute calls a minute and operations of $operationS s', async (row) => {
    const { project } = google;
    Object.assign(project, { callsPerMinute: row.callsPerMinute, operationMs: row.operationS * 1000, pageRows: 500 });
    project.quotas.CPUS = 1400;
    project.advance(row.secondOfMinute * 1000);
    const { cloud, run } = await openInVirtualTime();
    const { instances, errors } = await run(cloud.launch(gceLaunchRequest({ count: 700, wallMsMax: 3_600_000 }), neverAborted));
    expect(errors).toEqual([]);
    expect(instances.filter(({ state }) => state === 'running')).toHaveLength(700);
    expect(project.machines.size).toBe(700);
    const ended = await run(cloud.terminate(filter, [...project.machines.keys()]));
    expect([ended.errors, ended.terminated.length, project.machines.size]).toEqual([[], 700, 0]);
    expect(callsOf('ZoneOperations.Get') + callsOf('Instances.Get') + callsOf('Instances.AggregatedList')).toBeLessThan(200);
  });
});

describe('a poll that fails', () => {
  /** Fails `count` calls, starting when all three instances have been requested. */
  async function launchWithOutage(count: number, status: number, reason: string) {
    let isDue = true;
    const sleep: FakeGoogle['components']['sleep'] = (ms, signal) => {
      if (isDue && google.project.machines.size === 3) {
        isDue = false;
        google.failNext(count, status, reason);
      }
      return google.components.sleep(ms, signal);
    };
    const cloud = await openGce({ ...google, components: { ...google.components, sleep } });
    return cloud.launch(gceLaunchRequest({ wallMsMax: 3_600_000 }), neverAborted);
  }

  it.each([
    [403, 'rateLimitExceeded'],
    [503, 'backendError'],
  ])('with %i %s is retried until the instances are running', async (status, reason) => {
    const running = { state: 'running' };
    expect(await launchWithOutage(20, status, reason)).toMatchObject({ instances: [running, running, running], errors: [] });
  });

  it('permanently still returns the instances, so that they can join and be deleted', async () => {
    const { instances, errors } = await launchWithOutage(1000, 503, 'backendError');
    expect(instances.map(({ id }) => id).sort()).toEqual([...google.project.machines.keys()].sort());
    expect([instances.length, errors]).toEqual([3, []]);
  });
});

describe('the quotas of a region', () => {
  const messagesOf = async (changes: Partial<CloudLaunchRequest>, earlier: readonly CloudLaunchRequest[] = []): Promise<string[]> => {
    const errors = await (await openGce(google)).validate(gceLaunchRequest(changes), earlier);
    expect(google.project.operations.size).toBe(0);
    return errors.map(({ message }) => message);
  };

  it('include SSD_TOTAL_GB for the boot disks, which doctor shows', async () => {
    google.project.quotas.SSD_TOTAL_GB = 250;
    expect(await messagesOf({ count: 12 })).toEqual([]);
    expect(await messagesOf({ count: 13 })).toEqual([
      'gce: 13 instances need 260 of the quota SSD_TOTAL_GB (250 available) in us-central1; there is room for 12',
    ]);
    expect(await messagesOf({ count: 3, dataGB: 96 })).toEqual([expect.stringContaining('need 300 of the quota SSD_TOTAL_GB')]);
    expect(await (await openGce(google)).check(region)).toContainEqual({
      name: 'quota SSD_TOTAL_GB',
      isOk: true,
      detail: '0 of 250 are in use',
    });
  });

  it('are shared by all requests of one launch in that region', async () => {
    google.project.quotas.SSD_TOTAL_GB = 250;
    const committee = gceLaunchRequest({ orderId: 'gce-1', count: 2, dataGB: 96 });
    expect(await messagesOf({ count: 3 }, [committee])).toEqual([expect.stringContaining('room for 2 in addition to the other instances')]);
    expect(await messagesOf({ count: 3 }, [{ ...committee, region: 'europe-west1' }])).toEqual([]);
  });

  it.each<[string, Record<string, number>, Partial<CloudLaunchRequest>, string | null]>([
    ['vCPUs', { CPUS: 5 }, {}, 'CPUS'],
    ['vCPUs of a family', { N2_CPUS: 4 }, { machineTypes: ['n2-standard-2'] }, 'N2_CPUS'],
    ['vCPUs that two families provide together', { CPUS: 2, N2_CPUS: 4 }, { machineTypes: ['e2-standard-2', 'n2-standard-2'] }, null],
    ['vCPUs of the smaller of two types', { CPUS: 6 }, { machineTypes: ['e2-standard-4', 'e2-standard-2'] }, null],
    ['spot vCPUs with their own quota', { CPUS: 0, PREEMPTIBLE_CPUS: 6 }, { markets: ['spot'] }, null],
    ['spot vCPUs without their own quota', { CPUS: 5 }, { markets: ['spot'] }, 'CPUS'],
    ['instances', { INSTANCES: 2 }, {}, 'INSTANCES'],
    ['instances without a limit', { INSTANCES: -1 }, {}, null],
    ['external addresses', { IN_USE_ADDRESSES: 2 }, {}, 'IN_USE_ADDRESSES'],
    ['no external addresses', { IN_USE_ADDRESSES: 0 }, { address: 'none' }, null],
    ['static addresses', { STATIC_ADDRESSES: 2 }, { address: 'reserved' }, 'STATIC_ADDRESSES'],
  ])('are checked for %s', async (_title, quotas, changes, exceeded) => {
    Object.assign(google.project.quotas, quotas);
    expect(await messagesOf(changes)).toEqual(exceeded === null ? [] : [expect.stringContaining(`quota ${exceeded} (`)]);
  });
});
