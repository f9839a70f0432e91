// The compliance suite for endpoint types. endpoint.test.ts runs it for each type in the registry, and authors of
// external types can call it too. The target is a misbehaving server: nothing that it does may cause an exception or a
// leak.

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { EndpointType } from '../../node/api/endpoint.ts';
import { needs } from '../support/prerequisites.ts';
import { createEndpointHarness, type EndpointHarness } from './endpoint-harness.ts';
import type { EndpointSample } from './endpoint-samples.ts';
import { type MisbehavingServer, SERVER_MODES, startMisbehavingServer } from './misbehaving-server.ts';

const GRACE_MS = 1000;
/** A busy machine may notice the end of a grace period slightly late. An endpoint that ignores it runs into the test's timeout. */
const SLACK_MS = 700;
const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

const resources = (kind: RegExp): number => process.getActiveResourcesInfo().filter((name) => kind.test(name)).length;

export function endpointCompliance(type: EndpointType<unknown>, sample: EndpointSample): void {
  const need = needs(...(sample.needs ?? []));
  describe.skipIf(need.isMissing)(need.title(`endpoint type ${type.type}`), () => {
    let server: MisbehavingServer;
    let harness: EndpointHarness;
    const optionsOf = (port = server.port): unknown => type.options.parse(sample.behavior(port));
    const start = async (targets = [`127.0.0.1:${server.port}`], port?: number): Promise<EndpointHarness> => {
      harness = await createEndpointHarness(type, optionsOf(port), [...targets, ...(sample.targets ?? [])]);
      return harness;
    };

    beforeEach(async () => {
      server = await startMisbehavingServer();
    });
    afterEach(async () => {
      await harness?.close();
      await server.close();
    });

    it('describes itself: strict options, targets, a cost, documented metrics', () => {
      const behavior = sample.behavior(server.port);
      expect(type.options.safeParse({ ...behavior, quiltUnknownKey: 1 }).success).toBe(false);
      expect(type.options.safeParse({}).success).toBe(false);
      expect(type.targets(optionsOf()).join(' ')).toContain(`127.0.0.1:${server.port}`);
      expect(type.costMillicores(optionsOf())).toBeGreaterThan(0);
      expect(type.summary.length).toBeGreaterThan(10);
      for (const metric of type.metrics) expect(metric.help.length, metric.name).toBeGreaterThan(5);
    });

    it('works against a healthy target, and records only declared metrics', async () => {
      await start();
      const running = Array.from({ length: 3 }, () => harness.run(GRACE_MS));
      await expect
        .poll(() => harness.recorded.has(sample.expectedMetric) && harness.joined() === 3, { timeout: 10_000, interval: 20 })
        .toBe(true);
      for (const each of running) each.abort('leave');
      await Promise.all(running.map(({ ended }) => ended));
      expect(harness.violations).toEqual([]);
      expect(harness.broken).toEqual([]);
      expect(harness.failures).toEqual([]);
    });

    it('sends nothing to a target that is not listed', async () => {
      const outcome = await createEndpointHarness(type, optionsOf(), ['127.0.0.1:1']).then(
        async (created) => {
          harness = created;
          const running = created.run(GRACE_MS);
          await sleep(200);
          running.abort('now');
          await running.ended;
          return created.broken.join();
        },
        (error: Error) => error.message,
      );
      expect(outcome).toMatch(/not among the run's targets|target-refused/);
      expect(server.accepted()).toBe(0);
    });

    it.each(SERVER_MODES.flatMap((mode) => (['leave', 'drain', 'now'] as const).map((reason) => [mode, reason] as const)))(
      'with a target that is %s, leaves in time on a request to %s at any stage',
      async (mode, reason) => {
        server.mode = mode;
        await start();
        const shutdownTimes = [0, 15, 60, 250].map(async (afterMs) => {
          const running = harness.run(GRACE_MS);
          await sleep(afterMs);
          running.abort(reason);
          return running.ended;
        });
        const limitMs = (reason === 'now' ? 100 : GRACE_MS) + SLACK_MS;
        for (const elapsedMs of await Promise.all(shutdownTimes)) expect(elapsedMs ?? 0).toBeLessThan(limitMs);
        expect(harness.broken).toEqual([]);
        expect(harness.violations).toEqual([]);
      },
    );

    it.each(['resetting', 'garbage', 'half'] as const)('attributes the errors of a target that is %s to the target', async (mode) => {
      server.mode = mode;
      // A plain echo client may mistake garbage for its echo.
      const isTextBlind = sample.isConnectOnly || (type.type === 'exec' && mode !== 'resetting');
      await start();
      const running = harness.run(GRACE_MS);
      if (!isTextBlind) await expect.poll(() => harness.failures.length, { timeout: 10_000, interval: 20 }).toBeGreaterThan(0);
      running.abort('leave');
      await running.ended;
      expect(harness.broken).toEqual([]);
    });

    it('attributes a missing server to the target', async () => {
      const { port } = server;
      await server.close();
      await start([`127.0.0.1:${port}`], port);
      const running = harness.run(GRACE_MS);
      await expect
        .poll(() => harness.failures.join(), { timeout: 10_000, interval: 20 })
        .toMatch(sample.isDatagram ? /^media-silent/ : /^connect-refused/);
      running.abort('leave');
      await running.ended;
      expect(harness.broken).toEqual([]);
      server = await startMisbehavingServer();
    });

    it('leaks no connection or process when closed while running', async () => {
      const openHandles = () => resources(/TCPSocketWrap|UDPWrap|TLSWrap|ProcessWrap/);
      const before = openHandles();
      await start();
      const running = Array.from({ length: 3 }, () => harness.run(GRACE_MS));
      const arrived = () => (sample.isDatagram ? server.accepted() : server.open());
      await expect.poll(arrived, { timeout: 10_000, interval: 10 }).toBeGreaterThan(0);
      for (const each of running) each.abort('now');
      await Promise.all(running.map(({ ended }) => ended));
      await harness.close();
      await expect.poll(() => server.open(), { timeout: 5000, interval: 10 }).toBe(0);
      await expect.poll(openHandles, { timeout: 5000, interval: 10 }).toBeLessThanOrEqual(before);
    });
  });
}
