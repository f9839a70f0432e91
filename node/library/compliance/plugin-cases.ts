// The cases that only endpoint plug-ins get. They cover the mistakes with which a failing target would pass a run.
// Built-in types are tested for those with degraded targets of their own protocol.

import assert from 'node:assert/strict';
import type { EndpointContext, EndpointPlugin } from '../../api/plugin.ts';
import { endpointTypeOfPlugin } from '../../runtime/registry/plugin-host.ts';
import type { ComplianceCase } from './case.ts';
import { type EndpointSubject, type Fixture, stop, withFixture } from './endpoint-cases.ts';
import type { EndpointHarness, RunningEndpoint } from './endpoint-harness.ts';
import { eventually } from './waits.ts';

const GRACE_MS = 1000;
const LATE_MS = 2000;

/** Returns the plug-in with these members of each endpoint's context replaced. */
const withContext = (plugin: EndpointPlugin, changes: (context: EndpointContext) => Partial<EndpointContext>): EndpointPlugin => ({
  ...plugin,
  async prepare(group) {
    const factory = await plugin.prepare(group);
    return { create: (context) => factory.create(Object.assign(context, changes(context))), close: () => factory.close() };
  },
});

/** Runs one endpoint until `check` resolves. */
async function whileRunning({ start }: Fixture, check: (harness: EndpointHarness, running: RunningEndpoint) => Promise<void>) {
  const harness = await start();
  const running = harness.run(GRACE_MS);
  await check(harness, running).finally(() => stop(running, 'now'));
  assert.deepEqual(harness.broken, []);
}

function reportsDelivery(plugin: EndpointPlugin, subject: EndpointSubject, failure: 'silent' | 'missing'): Promise<void> {
  let isDelivered = false;
  const note = (state: boolean): void => {
    isDelivered = state;
  };
  const observed = withContext(plugin, ({ expect }) => ({
    expect(stream) {
      expect(stream);
      return { attempt: note, set: note, close() {} };
    },
  }));
  return withFixture({ ...subject, type: endpointTypeOfPlugin(observed) }, (fixture) =>
    whileRunning(fixture, async () => {
      await eventually(
        () => isDelivered,
        () => 'the endpoint must call context.expect(), and report the deliveries of a healthy target',
      );
      if (failure === 'silent') fixture.server.freeze();
      else await fixture.server.close();
      await eventually(
        () => !isDelivered,
        () => `the endpoint must report attempt(false) or set(false) when the target is ${failure}, if necessary after a timeout`,
      );
    }),
  );
}

function measuresFromSchedule(plugin: EndpointPlugin, subject: EndpointSubject, metric: string): Promise<void> {
  const late = withContext(plugin, ({ dueMs }) => ({ dueMs: dueMs - LATE_MS }));
  return withFixture({ ...subject, type: endpointTypeOfPlugin(late) }, (fixture) =>
    whileRunning(fixture, async ({ recorded }) => {
      await eventually(
        () => recorded.has(metric),
        () => `${metric} was not recorded`,
      );
      const [firstMs = 0] = recorded.get(metric) ?? [];
      assert.ok(firstMs >= LATE_MS, `the endpoint started ${LATE_MS} ms after context.dueMs, but its first ${metric} was ${firstMs} ms`);
    }),
  );
}

const dropsConnections = (fixture: Fixture): Promise<void> =>
  whileRunning(fixture, async ({ joined, broken }, running) => {
    await eventually(
      () => joined() > 0,
      () => 'the endpoint must call joined()',
    );
    const { open, accepted } = fixture.server;
    const acceptedBefore = accepted();
    running.cut();
    await eventually(
      () => broken.length > 0 || accepted() - open() >= acceptedBefore,
      () => 'cut() must drop the connections of the endpoint',
    );
  });

export function pluginCases(plugin: EndpointPlugin, subject: EndpointSubject, isConnectOnly: boolean): ComplianceCase[] {
  const latency = plugin.metrics.find(({ kind }) => kind === 'trend');
  const cases = (isConnectOnly ? (['missing'] as const) : (['missing', 'silent'] as const)).map((failure) => ({
    name: `reports deliveries, and their end when the target becomes ${failure}`,
    run: () => reportsDelivery(plugin, subject, failure),
  }));
  if (latency?.requests !== undefined)
    cases.push({ name: 'measures latency from the scheduled time', run: () => measuresFromSchedule(plugin, subject, latency.name) });
  if (plugin.clientFaults?.includes('cut'))
    cases.push({ name: 'drops its connections when it is cut', run: () => withFixture(subject, dropsConnections) });
  return cases;
}
