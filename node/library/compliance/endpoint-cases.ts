// The compliance suite for endpoint types, built in or not. The target is a misbehaving server: nothing that it does may
// cause an exception or a leak.

import assert from 'node:assert/strict';
import type { EndpointType } from '../../api/endpoint.ts';
import type { ComplianceCase } from './case.ts';
import { type EndpointHarness, openEndpointHarness, type RunningEndpoint } from './endpoint-harness.ts';
import { type MisbehavingServer, SERVER_MODES, type ServerMode } from './misbehaving-server.ts';
import { countOpenHandles, eventually, noMoreHandlesThan, settled, sleep } from './waits.ts';

export interface EndpointSubject {
  readonly type: EndpointType<unknown>;
  readonly startServer: () => Promise<MisbehavingServer>;
  /** `port` is the server's, on 127.0.0.1. A case in which no timeout may expire passes a long `timeout`. */
  readonly behavior: (port: number, timeout?: string) => object;
  /** A metric that must be recorded against a healthy target. */
  readonly expectedMetric: string;
  /** The modes of the server that the type cannot tell from a healthy target. */
  readonly unnoticedModes?: readonly ServerMode[];
  /** Set if the type sends only datagrams, so a missing server looks like silence instead of a refused connection. */
  readonly isDatagram?: boolean;
  /** Targets in addition to the server's port. */
  readonly targets?: readonly string[];
  readonly scenarioFolder?: string;
  /** A longer grace period, for a type whose program must finish starting before it can leave. */
  readonly graceMs?: number;
  /** A longer time to reach the target, for a type that starts large programs. */
  readonly joinMs?: number;
}

export interface Fixture {
  readonly subject: EndpointSubject;
  readonly server: MisbehavingServer;
  /** Prepares the type. By default, the server is its only allowed target. */
  readonly start: (targets?: readonly string[]) => Promise<EndpointHarness>;
}

const GRACE_MS = 1000;
/** A busy machine may notice the end of a grace period slightly late. */
const SLACK_MS = 700;
/** The timeouts and the grace period against a healthy target, which a busy machine must not exceed. */
const HEALTHY_LIMIT_MS = 5000;

export function stop(running: RunningEndpoint, reason: Parameters<RunningEndpoint['abort']>[0]): Promise<number | null> {
  running.abort(reason);
  return settled(running.ended, 'run()');
}

const startThree = (harness: EndpointHarness, graceMs = GRACE_MS): RunningEndpoint[] =>
  Array.from({ length: 3 }, () => harness.run(graceMs));
const stateOf = ({ recorded, joined, failures, broken }: EndpointHarness): string =>
  JSON.stringify({ recorded: [...recorded.keys()], joined: joined(), failures: failures.slice(0, 3), generatorErrors: broken.slice(0, 3) });

async function describesItself({ subject: { type, behavior }, server: { port } }: Fixture): Promise<void> {
  const options = type.options.parse(behavior(port));
  assert.ok(!type.options.safeParse({ ...behavior(port), quiltUnknownKey: 1 }).success, 'an unknown key must be an error');
  assert.ok(!type.options.safeParse({}).success, 'a behavior without a target must be an error');
  assert.ok(type.targets(options).join(' ').includes(`127.0.0.1:${port}`), 'targets() must return the address of the behavior');
  assert.ok(type.costMillicores(options) > 0, 'costMillicores() must be positive');
  assert.ok(type.summary.length > 10, 'the summary must describe the type');
  for (const metric of type.metrics) assert.ok(metric.help.length > 5, `${metric.name} needs a help text`);
}

async function worksWhenHealthy({ subject: { type, expectedMetric, joinMs }, start }: Fixture): Promise<void> {
  const harness = await start();
  const running = startThree(harness, HEALTHY_LIMIT_MS);
  await eventually(
    () => harness.recorded.has(expectedMetric) && harness.joined() === 3,
    () => `3 endpoints must join and record ${expectedMetric}: ${stateOf(harness)}`,
    joinMs,
  );
  await Promise.all(running.map((each) => stop(each, 'leave')));
  assert.deepEqual([...harness.violations, ...harness.broken, ...harness.failures], []);
  if (type.clientFaults?.includes('cut')) assert.ok(running[0]?.canBeCut, 'the type lists cut, so its endpoints need cut()');
}

async function respectsAllowlist({ server, start }: Fixture): Promise<void> {
  const outcome = await start(['127.0.0.1:1']).then(
    async (harness) => {
      const running = harness.run(GRACE_MS);
      await sleep(200);
      await stop(running, 'now');
      return harness.broken.join();
    },
    (error: Error) => error.message,
  );
  assert.match(outcome, /not among the run's targets|target-refused/, 'the type must call admitTarget before it connects');
  assert.equal(server.accepted(), 0);
}

async function leavesInTime({ subject, server, start }: Fixture, mode: ServerMode, reason: 'leave' | 'drain' | 'now'): Promise<void> {
  const { graceMs = GRACE_MS } = subject;
  server.mode = mode;
  const harness = await start();
  const shutdownTimes = [0, 15, 60, 250].map(async (afterMs) => {
    const running = harness.run(graceMs);
    await sleep(afterMs);
    return stop(running, reason);
  });
  const limitMs = (reason === 'now' ? 100 : graceMs) + SLACK_MS;
  for (const elapsedMs of await Promise.all(shutdownTimes)) assert.ok((elapsedMs ?? 0) < limitMs, `an endpoint left after ${elapsedMs} ms`);
  assert.deepEqual([...harness.broken, ...harness.violations], []);
}

/** `expected` matches the failures, or is null if there need not be any. */
async function blamesTarget({ subject, start }: Fixture, expected: RegExp | null): Promise<void> {
  const harness = await start();
  const running = harness.run(subject.graceMs ?? GRACE_MS);
  await eventually(
    () => expected?.test(harness.failures.join()) ?? true,
    () => `the endpoint must call fail() with a cause that matches ${expected}: ${stateOf(harness)}`,
    subject.joinMs,
  );
  await stop(running, 'leave');
  assert.deepEqual(harness.broken, []);
}

async function leaksNothing({ subject, server, start }: Fixture): Promise<void> {
  const before = countOpenHandles();
  const harness = await start();
  const running = startThree(harness);
  await eventually(
    () => (subject.isDatagram ? server.accepted() : server.open()) > 0,
    () => 'no endpoint has connected',
    subject.joinMs,
  );
  await Promise.all(running.map((each) => stop(each, 'now')));
  await harness.close();
  await eventually(
    () => server.open() === 0,
    () => `${server.open()} connections are still open`,
  );
  await noMoreHandlesThan(before);
}

export async function withFixture(subject: EndpointSubject, check: (fixture: Fixture) => Promise<void>): Promise<void> {
  const { type, behavior, scenarioFolder, targets: otherTargets = [] } = subject;
  const server = await subject.startServer();
  let harness: EndpointHarness | undefined;
  const start: Fixture['start'] = async (targets = [`127.0.0.1:${server.port}`, ...otherTargets]) =>
    (harness = await openEndpointHarness(type, type.options.parse(behavior(server.port)), targets, { scenarioFolder }));
  try {
    await check({ subject, server, start });
  } finally {
    await Promise.resolve(harness?.close()).finally(server.close);
  }
}

export function endpointCases(subject: EndpointSubject): ComplianceCase[] {
  const caseOf = (name: string, check: (fixture: Fixture) => Promise<void>) => ({ name, run: () => withFixture(subject, check) });
  const withLongTimeouts: EndpointSubject = { ...subject, behavior: (port) => subject.behavior(port, `${HEALTHY_LIMIT_MS}ms`) };
  return [
    caseOf('describes itself: strict options, targets, a cost, documented metrics', describesItself),
    {
      name: 'works against a healthy target, and records only declared metrics',
      run: () => withFixture(withLongTimeouts, worksWhenHealthy),
    },
    caseOf('sends nothing to a target that is not listed', respectsAllowlist),
    ...SERVER_MODES.flatMap((mode) =>
      (['leave', 'drain', 'now'] as const).map((reason) =>
        caseOf(`with a target that is ${mode}, leaves in time on a request to ${reason} at any stage`, (fixture) =>
          leavesInTime(fixture, mode, reason),
        ),
      ),
    ),
    ...(['resetting', 'garbage', 'half'] as const).map((mode) =>
      caseOf(`attributes the errors of a target that is ${mode} to the target`, (fixture) => {
        fixture.server.mode = mode;
        return blamesTarget(fixture, subject.unnoticedModes?.includes(mode) ? null : /./);
      }),
    ),
    caseOf('attributes a missing server to the target', async (fixture) => {
      await fixture.server.close();
      await blamesTarget(fixture, subject.isDatagram ? /^media-silent/ : /^connect-refused/);
    }),
    caseOf('leaks no connection or process when closed while running', leaksNothing),
  ];
}
