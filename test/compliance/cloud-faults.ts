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
  atCall(call: number, act: () => void): void;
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
const never = new AbortController().signal;

export function cloudFaultCompliance(type: CloudType, openLab: () => Promise<FaultyCloudHarness>): void {
  const launchRequestFor = (lab: CloudHarness, changes: Partial<CloudLaunchRequest> = {}): CloudLaunchRequest => ({
    runId: 'run1',
    orderId: 'order-0',
    expiresWallMs: 1_900_000_000_000,
    region: lab.region,
    zones: [],
    image: null,
    machineTypes: [lab.machineType],
    count: 3,
    userData: lab.userData,
    markets: ['on-demand'],
    address: 'reserved',
    meshPort: 4001,
    wallMsMax: 600_000,
    ...changes,
  });

  /** Returns the runs that can be found by their tags alone, without any local record. */
  const taggedRuns = async (lab: CloudHarness, cloud: Cloud): Promise<readonly string[]> => {
    const machines = await cloud.list({ region: lab.region, runId: null });
    const resources = (await cloud.listNetworkResources?.(lab.region)) ?? { ok: true, value: [] };
    if (!machines.ok || !resources.ok) throw new Error(JSON.stringify([machines, resources]));
    return [...machines.value.filter(({ state }) => state !== 'gone'), ...resources.value].map(({ runId }) => runId);
  };

  /** Lists and terminates until several consecutive listings are empty, as the fleet does. */
  const endAll = async (lab: FaultyCloudHarness, cloud: Cloud): Promise<void> => {
    const filter = { region: lab.region, runId: 'run1' };
    let emptyLooks = 0;
    for (let look = 0; look < LISTINGS_MAX && emptyLooks < EMPTY_LISTINGS; look++) {
      const listed = await cloud.list(filter);
      if (!listed.ok) throw new Error(JSON.stringify(listed.problems));
      const alive = listed.value.filter(({ state }) => state === 'pending' || state === 'running').map(({ id }) => id);
      const { errors } = await cloud.terminate(filter, alive);
      emptyLooks = alive.length === 0 && errors.length === 0 ? emptyLooks + 1 : 0;
      let hasPaused = false;
      await lab.until(async () => {
        const before = hasPaused;
        hasPaused = true;
        return before;
      });
    }
  };

  /** Runs `work` in a fresh harness for k = 1, 2, ... until k exceeds the number of calls. Returns the last k. */
  const forEveryCall = async (work: (lab: FaultyCloudHarness, k: number) => Promise<{ callsMade: number }>): Promise<number> => {
    for (let k = 1; k <= CALLS_MAX; k++) {
      const lab = await openLab();
      try {
        const { callsMade } = await work(lab, k);
        if (callsMade < k) return k;
      } finally {
        await lab.close();
      }
    }
    throw new Error(`more than ${CALLS_MAX} calls`);
  };

  describe(`the cloud ${type.name} under faults`, { timeout: 120_000 }, () => {
    it('launches as many instances as possible and explains the shortfall', async () => {
      const lab = await openLab();
      lab.allow(2);
      const { instances, errors } = await lab.cloud.launch(launchRequestFor(lab), never);
      expect(instances.length).toBe(2);
      expect(await lab.count()).toBe(2);
      expect(errors.length).toBeGreaterThan(0);
      for (const { code, cause, hint } of errors) {
        expect(code).toMatch(/^QUILT_/);
        expect(['capacity', 'quota']).toContain(cause);
        expect(hint ?? '').not.toBe('');
      }
      await lab.close();
    });

    it('neither lists nor terminates instances without its tags', async () => {
      const lab = await openLab();
      const unrelated = await lab.addUnrelatedInstance();
      const { instances } = await lab.cloud.launch(launchRequestFor(lab), never);
      const all = await lab.cloud.list({ region: lab.region, runId: null });
      expect(all.ok && all.value.map(({ id }) => id).sort()).toEqual(instances.map(({ id }) => id).sort());
      await lab.cloud.terminate({ region: lab.region, runId: 'run1' }, [unrelated, ...instances.map(({ id }) => id)]);
      await endAll(lab, lab.cloud);
      expect(await lab.leftovers()).toEqual([unrelated]);
      await lab.close();
    });

    it('leaves nothing that list and terminate cannot find, whichever call the launcher dies at', async () => {
      const ks = await forEveryCall(async (lab, k) => {
        lab.cutAfter(k);
        await lab.cloud.launch(launchRequestFor(lab), never);
        const callsMade = lab.calls();
        lab.restore();
        const cloud = await lab.reopen();
        await lab.until(async () => (await lab.leftovers()).length === 0 || (await taggedRuns(lab, cloud)).includes('run1'));
        await endAll(lab, cloud);
        expect(await lab.leftovers(), `killed at call ${k}`).toEqual([]);
        expect(await taggedRuns(lab, cloud)).toEqual([]);
        return { callsMade };
      });
      expect(ks).toBeGreaterThan(3);
    });

    it('leaves nothing if the launcher dies at any call during termination', async () => {
      await forEveryCall(async (lab, k) => {
        const { instances } = await lab.cloud.launch(launchRequestFor(lab), never);
        const before = lab.calls();
        lab.cutAfter(k);
        await lab.cloud.terminate(
          { region: lab.region, runId: 'run1' },
          instances.map(({ id }) => id),
        );
        const callsMade = lab.calls() - before;
        lab.restore();
        await endAll(lab, await lab.reopen());
        expect(await lab.leftovers(), `killed at call ${k}`).toEqual([]);
        return { callsMade };
      });
    });

    it('ends up with the requested count when a launch is repeated after a death at any call', async () => {
      await forEveryCall(async (lab, k) => {
        lab.cutAfter(k);
        await lab.cloud.launch(launchRequestFor(lab), never);
        const callsMade = lab.calls();
        lab.restore();
        const { instances, errors } = await (await lab.reopen()).launch(launchRequestFor(lab), never);
        expect(errors, `killed at call ${k}`).toEqual([]);
        expect(new Set(instances.map(({ id }) => id)).size).toBe(3);
        expect(await lab.count(), `killed at call ${k}`).toBe(3);
        return { callsMade };
      });
    });

    it('lists all instances and leaves nothing after an abort at any call', async () => {
      await forEveryCall(async (lab, k) => {
        const controller = new AbortController();
        lab.atCall(k, () => controller.abort());
        const { instances } = await lab.cloud.launch(launchRequestFor(lab), controller.signal);
        const callsMade = lab.calls();
        await lab.until(async () => {
          const listed = await lab.cloud.list({ region: lab.region, runId: 'run1' });
          const ids = listed.ok ? listed.value.map(({ id }) => id) : [];
          return instances.every(({ id }) => ids.includes(id)) && ids.length === (await lab.count());
        });
        await endAll(lab, lab.cloud);
        expect(await lab.leftovers(), `aborted at call ${k}`).toEqual([]);
        return { callsMade };
      });
    });
  });
}
