// The compliance suite for cloud providers (bootstrap/cloud.ts), which each provider's test runs with its own harness.
// Launching and terminating are idempotent, only instances with the run's tags are listed and terminated, an abort
// leaves nothing unlisted, and an invalid request is rejected before anything is created. A teardown collects results
// before it deletes them (P6). The harness handles waiting for the provider's state changes.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { Cloud, CloudLaunchRequest, CloudType, Instance } from '../../bootstrap/cloud.ts';
import { REPORT_PATH } from '../../bootstrap/cloud-init.ts';
import type { ReportCollector } from '../../bootstrap/fleet-record.ts';
import { SWARM_COLLECTION_MS_MAX } from '../../bootstrap/fleet-reports.ts';
import { terminateFleet } from '../../bootstrap/fleet-teardown.ts';
import type { Problem } from '../../node/base/errors.ts';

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

const neverAborted = new AbortController().signal;

/** Like a node, this instance writes its report only as it leaves. */
const REPORTING_SCRIPT = `#!/bin/sh
mkdir -p ${REPORT_PATH}/logs
trap 'echo {} >${REPORT_PATH}/summary.json; exit 0' TERM
printf 'one\\0two\\nquilt: three' >${REPORT_PATH}/logs/windows.bin
sleep 100 &
wait
`;

export function cloudCompliance(type: CloudType, openHarness: () => Promise<CloudHarness>): void {
  let harness: CloudHarness;
  const launchRequest = (overrides: Partial<CloudLaunchRequest> = {}): CloudLaunchRequest => ({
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
    address: 'ephemeral',
    meshPort: 4001,
    wallMsMax: 600_000,
    ...overrides,
  });
  const listed = async (runId: string | null = 'run1'): Promise<readonly Instance[]> => {
    const result = await harness.cloud.list({ region: harness.region, runId });
    if (!result.ok) throw new Error(JSON.stringify(result.problems));
    return result.value.filter(({ state }) => state === 'pending' || state === 'running');
  };
  const idsOf = (instances: readonly Instance[]): string[] => instances.map(({ id }) => id).sort();
  const launch = async (overrides?: Partial<CloudLaunchRequest>): Promise<readonly Instance[]> => {
    const { instances, errors } = await harness.cloud.launch(launchRequest(overrides), neverAborted);
    expect(errors).toEqual([]);
    return instances;
  };

  /** Tears down as `launch` and `reap` do. `limit` takes the place of the time limit for collecting from the swarm. */
  const tearDown = (instances: readonly Instance[], collector: ReportCollector, limit?: Promise<unknown>): Promise<readonly Problem[]> => {
    let nowMs = 1_890_000_000_000;
    const sleep = async (ms: number): Promise<void> => {
      let polls = 0;
      await (ms === SWARM_COLLECTION_MS_MAX ? limit : harness.until(async () => ++polls > 1));
      nowMs += ms;
    };
    const place = { cloud: type.name, region: harness.region };
    const launched = { wallMs: 0, machines: instances.map(({ id }) => ({ ...place, id })) };
    return terminateFleet(
      { clouds: new Map([[type.name, harness.cloud]]), journal: { write() {}, remove() {} }, sleep, wallNowMs: () => nowMs, collector },
      { runId: 'run1', expiresWallMs: launchRequest().expiresWallMs, places: [place], launched },
    );
  };

  describe(`the cloud ${type.name}`, { timeout: 120_000 }, () => {
    beforeEach(async () => {
      harness = await openHarness();
    });
    afterEach(() => harness.close());

    it('describes itself', () => {
      expect(type.name).toMatch(/^[a-z][a-z0-9-]*$/);
      expect(type.summary.length).toBeGreaterThan(10);
      expect(type.userDataBytesMax).toBeGreaterThanOrEqual(16_384);
      expect(type.markets).toContain('on-demand');
      expect(type.joinFlags(harness.machineType).every((word) => typeof word === 'string')).toBe(true);
    });

    it('accepts a valid request without launching anything', async () => {
      expect(await harness.cloud.validate(launchRequest())).toEqual([]);
      expect(await harness.count()).toBe(0);
    });

    it.each([
      ['an unknown instance type', { machineTypes: ['no-such-type'] }],
      ['user data over the limit', { userData: `#!/bin/sh\n${'#'.repeat(type.userDataBytesMax)}` }],
      ['zero instances', { count: 0 }],
    ])('rejects %s with a hint, and creates nothing', async (_title, overrides) => {
      const rejections = await harness.cloud.validate(launchRequest(overrides));
      expect(rejections.length).toBeGreaterThan(0);
      for (const { code, message, hint } of rejections) {
        expect(code).toMatch(/^QUILT_/);
        expect(message).not.toBe('');
        expect(hint ?? '').not.toBe('');
      }
      expect(await harness.count()).toBe(0);
    });

    it('launches the requested instances, tags them with the run, and lists them', async () => {
      const instances = await launch();
      expect(idsOf(await listed())).toEqual(idsOf(instances));
      expect(new Set(idsOf(instances)).size).toBe(3);
      for (const instance of await listed())
        expect(instance).toMatchObject({
          runId: 'run1',
          orderId: 'order-0',
          region: harness.region,
          machineType: harness.machineType,
          market: 'on-demand',
        });
      expect(await harness.count()).toBe(3);
    });

    it('tags every resource with the run and its expiry', async () => {
      await launch({ count: 1 });
      await launch({ count: 1, runId: 'run2', expiresWallMs: 1_900_000_000_001 });
      const resources = (await harness.cloud.listNetworkResources?.(harness.region)) ?? { ok: true, value: [] };
      if (!resources.ok) throw new Error(JSON.stringify(resources.problems));
      const expiries = [...(await listed(null)), ...resources.value].map(({ runId, expiresWallMs }) => `${runId} ${expiresWallMs}`);
      expect([...new Set(expiries)].sort()).toEqual(['run1 1900000000000', 'run2 1900000000001']);
    });

    it('launches a repeated request only once', async () => {
      const first = await launch();
      expect(idsOf(await launch())).toEqual(idsOf(first));
      expect(await harness.count()).toBe(3);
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
      const filter = { region: harness.region, runId: 'run1' };
      expect((await harness.cloud.terminate(filter, [first, ...idsOf(other)])).errors).toEqual([]);
      await harness.until(async () => (await harness.count()) === 2);
      expect(idsOf(await listed())).toEqual([second]);
      expect(idsOf(await listed('run2'))).toEqual(idsOf(other));
      expect((await harness.cloud.terminate(filter, [first, second])).errors).toEqual([]);
      expect((await harness.cloud.terminate(filter, [first, second])).errors).toEqual([]);
      await harness.until(async () => (await harness.count()) === 1);
    });

    it('keeps the instances while their report is fetched, and terminates them at the time limit if it never arrives', async () => {
      const instances = await launch({ count: 1 });
      const aliveWhileFetching = Promise.withResolvers<number>();
      const fromSwarm = (): Promise<void> => new Promise(() => void listed().then(({ length }) => aliveWhileFetching.resolve(length)));
      expect(await tearDown(instances, { fromSwarm, fromDisks: async () => new Map() }, aliveWhileFetching.promise)).toEqual([]);
      expect(await aliveWhileFetching.promise).toBe(1);
      await harness.until(async () => (await harness.count()) === 0);
    });

    it('offers its reports exactly if its disks outlast the instances', () => {
      expect(harness.cloud.reports !== undefined).toBe(type.keepsDisks === true);
    });

    if (type.keepsDisks === true)
      it('keeps the report of a terminated instance until it has been saved', async () => {
        const folder = mkdtempSync(join(tmpdir(), 'quilt-reports-'));
        onTestFinished(() => rmSync(folder, { recursive: true }));
        const instances = await launch({ count: 1, userData: REPORTING_SCRIPT });
        const fetch = async (file?: string): Promise<string> => {
          const to = mkdtempSync(join(folder, 'copy-'));
          expect(await harness.cloud.reports?.fetch(instances[0] as Instance, to, file)).toMatchObject({ ok: true });
          return to;
        };
        await harness.until(async () => readdirSync(await fetch(), { recursive: true }).length === 2);
        const diskFull = { code: 'QUILT_RUN_FOLDER', message: 'the disk is full' } as const;
        const failed = await tearDown(instances, { fromDisks: async (sources) => new Map(sources.map((each) => [each, [diskFull]])) });
        expect(failed).toMatchObject([{ code: 'QUILT_REPORT_LEFT', message: expect.stringContaining('the disk is full') }]);
        await harness.until(async () => (await harness.count()) === 0);
        expect(readdirSync(await fetch('summary.json'))).toEqual(['summary.json']);
        expect(readFileSync(join(await fetch(), 'logs', 'windows.bin'), 'utf8')).toBe('one\0two\nquilt: three');
        expect(await tearDown(instances, { fromDisks: async () => new Map() })).toEqual([]);
        expect(readdirSync(await fetch())).toHaveLength(harness.cloud.reports?.remove === undefined ? 2 : 0);
      });

    it('launches nothing if the signal is already aborted', async () => {
      const { instances } = await harness.cloud.launch(launchRequest(), AbortSignal.abort());
      expect(instances).toEqual([]);
      expect(await harness.count()).toBe(0);
    });

    it('lists every instance that an abort in mid-launch left', async () => {
      const controller = new AbortController();
      const launching = harness.cloud.launch(launchRequest(), controller.signal);
      queueMicrotask(() => controller.abort());
      await launching;
      await harness.until(async () => (await listed()).length === (await harness.count()));
      await harness.cloud.terminate({ region: harness.region, runId: 'run1' }, idsOf(await listed()));
      await harness.until(async () => (await harness.count()) === 0);
    });

    it('passes its self-check', async () => {
      const findings = await harness.cloud.check(harness.region);
      expect(findings.length).toBeGreaterThan(0);
      for (const { name, isOk, remedy } of findings) expect({ name, isOk, remedy }).toMatchObject({ isOk: true });
    });
  });
}
