// The compliance suite for cloud providers (bootstrap/cloud.ts), which each provider's test runs with its own harness.
// Launching and terminating are idempotent, only instances with the run's tags are listed and terminated, an abort
// leaves nothing unlisted, and an invalid request is rejected before anything is created. The harness handles waiting
// for the provider's state changes.

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Cloud, CloudLaunchRequest, CloudType, Instance } from '../../bootstrap/cloud.ts';

export interface CloudHarness {
  readonly cloud: Cloud;
  readonly region: string;
  readonly machineType: string;
  /** User data for an instance that runs until it is terminated. */
  readonly userData: string;
  /** Counts the live instances according to the provider, independently of the code under test. */
  count(): Promise<number>;
  /** Waits until `predicate` holds, and rejects on timeout. */
  until(predicate: () => Promise<boolean>): Promise<void>;
  close(): Promise<void>;
}

const never = new AbortController().signal;

export function cloudCompliance(type: CloudType, openLab: () => Promise<CloudHarness>): void {
  let lab: CloudHarness;
  const launchRequest = (changes: Partial<CloudLaunchRequest> = {}): CloudLaunchRequest => ({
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
    address: 'ephemeral',
    meshPort: 4001,
    wallMsMax: 600_000,
    ...changes,
  });
  const listed = async (runId: string | null = 'run1'): Promise<readonly Instance[]> => {
    const result = await lab.cloud.list({ region: lab.region, runId });
    if (!result.ok) throw new Error(JSON.stringify(result.problems));
    return result.value.filter(({ state }) => state === 'pending' || state === 'running');
  };
  const idsOf = (instances: readonly Instance[]): string[] => instances.map(({ id }) => id).sort();
  const launch = async (changes?: Partial<CloudLaunchRequest>): Promise<readonly Instance[]> => {
    const { instances, errors } = await lab.cloud.launch(launchRequest(changes), never);
    expect(errors).toEqual([]);
    return instances;
  };

  describe(`the cloud ${type.name}`, { timeout: 120_000 }, () => {
    beforeEach(async () => {
      lab = await openLab();
    });
    afterEach(() => lab.close());

    it('describes itself', () => {
      expect(type.name).toMatch(/^[a-z][a-z0-9-]*$/);
      expect(type.summary.length).toBeGreaterThan(10);
      expect(type.userDataBytesMax).toBeGreaterThanOrEqual(16_384);
      expect(type.markets).toContain('on-demand');
      expect(type.joinFlags(lab.machineType).every((word) => typeof word === 'string')).toBe(true);
    });

    it('accepts a valid request and plans all of it', async () => {
      expect(await lab.cloud.validate(launchRequest())).toEqual([]);
      expect(lab.cloud.plan(launchRequest()).batches.reduce((sum, size) => sum + size, 0)).toBe(3);
      expect(await lab.count()).toBe(0);
    });

    it.each([
      ['an unknown instance type', { machineTypes: ['no-such-type'] }],
      ['user data over the limit', { userData: `#!/bin/sh\n${'#'.repeat(type.userDataBytesMax)}` }],
      ['zero instances', { count: 0 }],
    ])('rejects %s with a hint, and creates nothing', async (_title, changes) => {
      const rejections = await lab.cloud.validate(launchRequest(changes));
      expect(rejections.length).toBeGreaterThan(0);
      for (const { code, message, hint } of rejections) {
        expect(code).toMatch(/^QUILT_/);
        expect(message).not.toBe('');
        expect(hint ?? '').not.toBe('');
      }
      expect(await lab.count()).toBe(0);
    });

    it('launches the requested instances, tags them with the run, and lists them', async () => {
      const instances = await launch();
      expect(idsOf(await listed())).toEqual(idsOf(instances));
      expect(new Set(idsOf(instances)).size).toBe(3);
      for (const instance of await listed())
        expect(instance).toMatchObject({
          runId: 'run1',
          orderId: 'order-0',
          region: lab.region,
          machineType: lab.machineType,
          market: 'on-demand',
        });
      expect(await lab.count()).toBe(3);
    });

    it('tags every resource with the run and its expiry', async () => {
      await launch({ count: 1 });
      await launch({ count: 1, runId: 'run2', expiresWallMs: 1_900_000_000_001 });
      const resources = (await lab.cloud.listNetworkResources?.(lab.region)) ?? { ok: true, value: [] };
      if (!resources.ok) throw new Error(JSON.stringify(resources.problems));
      const ends = [...(await listed(null)), ...resources.value].map(({ runId, expiresWallMs }) => `${runId} ${expiresWallMs}`);
      expect([...new Set(ends)].sort()).toEqual(['run1 1900000000000', 'run2 1900000000001']);
    });

    it('launches a repeated request only once', async () => {
      const first = await launch();
      expect(idsOf(await launch())).toEqual(idsOf(first));
      expect(await lab.count()).toBe(3);
    });

    it('distinguishes requests and runs', async () => {
      await launch({ count: 1 });
      await launch({ count: 1, orderId: 'order-1' });
      await launch({ count: 1, runId: 'run2' });
      expect((await listed()).length).toBe(2);
      expect((await listed('run2')).length).toBe(1);
      expect((await listed(null)).length).toBe(3);
    });

    it('terminates only the given instances, idempotently', async () => {
      const [first, second] = idsOf(await launch({ count: 2 })) as [string, string];
      const other = await launch({ count: 1, runId: 'run2' });
      const filter = { region: lab.region, runId: 'run1' };
      expect((await lab.cloud.terminate(filter, [first, ...idsOf(other)])).errors).toEqual([]);
      await lab.until(async () => (await lab.count()) === 2);
      expect(idsOf(await listed())).toEqual([second]);
      expect(idsOf(await listed('run2'))).toEqual(idsOf(other));
      expect((await lab.cloud.terminate(filter, [first, second])).errors).toEqual([]);
      expect((await lab.cloud.terminate(filter, [first, second])).errors).toEqual([]);
      await lab.until(async () => (await lab.count()) === 1);
    });

    it('launches nothing if the signal is already aborted', async () => {
      const { instances } = await lab.cloud.launch(launchRequest(), AbortSignal.abort());
      expect(instances).toEqual([]);
      expect(await lab.count()).toBe(0);
    });

    it('lists every instance that an abort in mid-launch left', async () => {
      const controller = new AbortController();
      const launching = lab.cloud.launch(launchRequest(), controller.signal);
      queueMicrotask(() => controller.abort());
      await launching;
      await lab.until(async () => (await listed()).length === (await lab.count()));
      await lab.cloud.terminate({ region: lab.region, runId: 'run1' }, idsOf(await listed()));
      await lab.until(async () => (await lab.count()) === 0);
    });

    it('passes its self-check', async () => {
      const findings = await lab.cloud.check(lab.region);
      expect(findings.length).toBeGreaterThan(0);
      for (const { name, isOk, remedy } of findings) expect({ name, isOk, remedy }).toMatchObject({ isOk: true });
    });
  });
}
