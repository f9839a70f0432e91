// The fault compliance suite for cloud providers whose test harness can inject failures (cloud.ts is the general
// suite). It covers insufficient capacity, unrelated instances in the account, and a launcher that is aborted or dies
// at any call. A launcher's death is a cut connection with the last response lost; a new launcher then lists and
// terminates as the fleet does, and no instance, security group or address may remain.

import { describe, expect, it } from 'vitest';
import type { Cloud, CloudLaunchRequest, CloudType } from '../../bootstrap/cloud.ts';
import type { CloudHarness } from './cloud.ts';

export interface FaultyCloudHarness extends CloudHarness {
  /** Opens a new launcher on the same account. */
  reopen(): Promise<Cloud>;
  /** After this many more calls, no response is delivered, including that of the last call. `restore` ends this. */
  cutAfter(calls: number): void;
  restore(): void;
  /** Returns the number of calls so far, including those that were cut off. */
  calls(): number;
  /** Runs `action` before the provider responds to a call. 1 is the next call. */
  atCall(call: number, action: () => void): void;
  /** Returns the billable resources that remain, according to the provider. */
  leftovers(): Promise<readonly string[]>;
  /** Limits the provider's capacity to this many more instances. */
  allow(machines: number): void;
  /** Adds an unrelated instance in the same account and region, and returns its ID. */
  addUnrelatedInstance(): Promise<string>;
}

/** Upper bound on the calls of a launch. More would only make the suite slow. */
const CALLS_MAX = 80;
const EMPTY_LISTINGS = 3;
const LISTINGS_MAX = 60;
const neverAborted = new AbortController().signal;

export function cloudFaultCompliance(type: CloudType, openHarness: () => Promise<FaultyCloudHarness>): void {
  const launchRequestFor = (harness: CloudHarness, overrides: Partial<CloudLaunchRequest> = {}): CloudLaunchRequest => ({
    runId: 'run1',
    orderId: 'order-0',
    expiresWallMs: 1_900_000_000_000,
    region: harness.region,
    zones: [],
    image: null,
    machineTypes: [harness.machineType],
    count: 3,
    userData: harness.userData,
    markets: ['on-demand'],
    address: 'reserved',
    meshPort: 4001,
    wallMsMax: 600_000,
    ...overrides,
  });

  /** Returns the runs that can be found by their tags alone, without any local record. */
  const taggedRuns = async (harness: CloudHarness, cloud: Cloud): Promise<readonly string[]> => {
    const machines = await cloud.list({ region: harness.region, runId: null });
    const resources = (await cloud.listNetworkResources?.(harness.region)) ?? { ok: true, value: [] };
    if (!machines.ok || !resources.ok) throw new Error(JSON.stringify([machines, resources]));
    return [...machines.value.filter(({ state }) => state !== 'gone'), ...resources.value].map(({ runId }) => runId);
  };

  /** Lists and terminates until several consecutive listings are empty, as the fleet does. */
  const terminateAll = async (harness: FaultyCloudHarness, cloud: Cloud): Promise<void> => {
    const filter = { region: harness.region, runId: 'run1' };
    let emptyListings = 0;
    for (let attempt = 0; attempt < LISTINGS_MAX && emptyListings < EMPTY_LISTINGS; attempt++) {
      const listed = await cloud.list(filter);
      if (!listed.ok) throw new Error(JSON.stringify(listed.problems));
      const alive = listed.value.filter(({ state }) => state === 'pending' || state === 'running').map(({ id }) => id);
      const { errors } = await cloud.terminate(filter, alive);
      emptyListings = alive.length === 0 && errors.length === 0 ? emptyListings + 1 : 0;
      let hasPaused = false;
      await harness.until(async () => {
        const before = hasPaused;
        hasPaused = true;
        return before;
      });
    }
  };

  /** Runs `work` in a fresh harness for k = 1, 2, ... until k exceeds the number of calls. Returns the last k. */
  const forEveryCall = async (work: (harness: FaultyCloudHarness, k: number) => Promise<{ callsMade: number }>): Promise<number> => {
    for (let k = 1; k <= CALLS_MAX; k++) {
      const harness = await openHarness();
      try {
        const { callsMade } = await work(harness, k);
        if (callsMade < k) return k;
      } finally {
        await harness.close();
      }
    }
    throw new Error(`more than ${CALLS_MAX} calls`);
  };

  describe(`the cloud ${type.name} under faults`, { timeout: 120_000 }, () => {
    it('launches as many instances as possible and explains the shortfall', async () => {
      const harness = await openHarness();
      harness.allow(2);
      const { instances, errors } = await harness.cloud.launch(launchRequestFor(harness), neverAborted);
      expect(instances.length).toBe(2);
      expect(await harness.count()).toBe(2);
      expect(errors.length).toBeGreaterThan(0);
      for (const { code, cause, hint } of errors) {
        expect(code).toMatch(/^QUILT_/);
        expect(['capacity', 'quota']).toContain(cause);
        expect(hint ?? '').not.toBe('');
      }
      await harness.close();
    });

    it('neither lists nor terminates instances without its tags', async () => {
      const harness = await openHarness();
      const unrelated = await harness.addUnrelatedInstance();
      const { instances } = await harness.cloud.launch(launchRequestFor(harness), neverAborted);
      const all = await harness.cloud.list({ region: harness.region, runId: null });
      expect(all.ok && all.value.map(({ id }) => id).sort()).toEqual(instances.map(({ id }) => id).sort());
      await harness.cloud.terminate({ region: harness.region, runId: 'run1' }, [unrelated, ...instances.map(({ id }) => id)]);
      await terminateAll(harness, harness.cloud);
      expect(await harness.leftovers()).toEqual([unrelated]);
      await harness.close();
    });

    it('leaves nothing that list and terminate cannot find, whichever call the launcher dies at', async () => {
      const lastCall = await forEveryCall(async (harness, k) => {
        harness.cutAfter(k);
        await harness.cloud.launch(launchRequestFor(harness), neverAborted);
        const callsMade = harness.calls();
        harness.restore();
        const cloud = await harness.reopen();
        await harness.until(async () => (await harness.leftovers()).length === 0 || (await taggedRuns(harness, cloud)).includes('run1'));
        await terminateAll(harness, cloud);
        expect(await harness.leftovers(), `killed at call ${k}`).toEqual([]);
        expect(await taggedRuns(harness, cloud)).toEqual([]);
        return { callsMade };
      });
      expect(lastCall).toBeGreaterThan(3);
    });

    it('leaves nothing if the launcher dies at any call during termination', async () => {
      await forEveryCall(async (harness, k) => {
        const { instances } = await harness.cloud.launch(launchRequestFor(harness), neverAborted);
        const before = harness.calls();
        harness.cutAfter(k);
        await harness.cloud.terminate(
          { region: harness.region, runId: 'run1' },
          instances.map(({ id }) => id),
        );
        const callsMade = harness.calls() - before;
        harness.restore();
        await terminateAll(harness, await harness.reopen());
        expect(await harness.leftovers(), `killed at call ${k}`).toEqual([]);
        return { callsMade };
      });
    });

    it('ends up with the requested count when a launch is repeated after a death at any call', async () => {
      await forEveryCall(async (harness, k) => {
        harness.cutAfter(k);
        await harness.cloud.launch(launchRequestFor(harness), neverAborted);
        const callsMade = harness.calls();
        harness.restore();
        const { instances, errors } = await (await harness.reopen()).launch(launchRequestFor(harness), neverAborted);
        expect(errors, `killed at call ${k}`).toEqual([]);
        expect(new Set(instances.map(({ id }) => id)).size).toBe(3);
        expect(await harness.count(), `killed at call ${k}`).toBe(3);
        return { callsMade };
      });
    });

    it('lists all instances and leaves nothing after an abort at any call', async () => {
      await forEveryCall(async (harness, k) => {
        const controller = new AbortController();
        harness.atCall(k, () => controller.abort());
        const { instances } = await harness.cloud.launch(launchRequestFor(harness), controller.signal);
        const callsMade = harness.calls();
        await harness.until(async () => {
          const listed = await harness.cloud.list({ region: harness.region, runId: 'run1' });
          const ids = listed.ok ? listed.value.map(({ id }) => id) : [];
          return instances.every(({ id }) => ids.includes(id)) && ids.length === (await harness.count());
        });
        await terminateAll(harness, harness.cloud);
        expect(await harness.leftovers(), `aborted at call ${k}`).toEqual([]);
        return { callsMade };
      });
    });
  });
}
