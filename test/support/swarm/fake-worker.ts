// A worker host on fake timers, with one endpoint type defined by the test. Time advances only when the test advances
// it, so session start and stop times can be compared exactly. Call it with vi.useFakeTimers() active.

import { vi } from 'vitest';
import { z } from 'zod';
import type { EndpointContext, EndpointFactory, EndpointType, GroupContext } from '../../../node/api/endpoint.ts';
import { makePlan } from '../../../node/plan/plan.ts';
import type { Shard } from '../../../node/plan/plan-types.ts';
import { endpointTypesOf } from '../../../node/runtime/registry/endpoint-registry.ts';
import { WorkerHost } from '../../../node/runtime/worker/host.ts';
import type { FromWorker, ToWorker } from '../../../node/runtime/worker/protocol.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';

export interface RecordedSession {
  readonly endpointIndex: number;
  readonly sessionIndex: number;
  readonly startedMs: number;
  readonly dueMs: number;
  stoppedMs: number | null;
  reason: string | null;
  readonly values: Readonly<Record<string, string>>;
}

/** The behavior of the test endpoint. By default it joins immediately and leaves as soon as it is aborted. */
export type EndpointBehavior = (context: EndpointContext, session: RecordedSession) => Promise<void>;

export const leaveOnAbort: EndpointBehavior = (context) => {
  context.joined();
  return new Promise((resolve) => context.signal.addEventListener('abort', () => resolve()));
};

export interface FakeWorker {
  readonly sent: FromWorker[];
  readonly sessions: RecordedSession[];
  readonly shards: readonly Shard[];
  readonly send: (message: ToWorker) => void;
  /** Loads a shard with T0 at the start of the test. */
  readonly load: (shard: Shard, options?: { fromMs?: number; restartRatePerS?: number }) => void;
  readonly nowMs: () => number;
  /** Advances time, and runs timers and promises. */
  readonly advance: (ms: number) => Promise<void>;
  readonly activeCount: () => number;
  readonly of: <T extends FromWorker['type']>(type: T) => Extract<FromWorker, { type: T }>[];
}

const fakeNowMs = (): number => Number(vi.getMockedSystemTime());

export async function startFakeWorker(
  scenario: object,
  behave: EndpointBehavior = leaveOnAbort,
  hooksOf?: (group: GroupContext<unknown>) => Pick<EndpointFactory, 'setup' | 'teardown'>,
): Promise<FakeWorker> {
  const sent: FromWorker[] = [];
  const sessions: RecordedSession[] = [];
  const startedAtMs = fakeNowMs();
  const nowMs = (): number => fakeNowMs() - startedAtMs + 1000;
  const type: EndpointType<unknown> = {
    type: 'fake',
    summary: 'for tests',
    options: z.unknown(),
    targets: () => [],
    metrics: [],
    costMillicores: () => 1,
    hasSetupOrTeardown: () => hooksOf !== undefined,
    async prepare(group) {
      const create = (context: EndpointContext) => ({
        async run() {
          const { endpointIndex, sessionIndex, dueMs, values } = context;
          const session: RecordedSession = {
            endpointIndex,
            sessionIndex: sessionIndex,
            startedMs: nowMs(),
            dueMs,
            stoppedMs: null,
            reason: null,
            values,
          };
          sessions.push(session);
          context.signal.addEventListener('abort', () => {
            session.reason = context.signal.reason;
          });
          await behave(context, session);
          session.stoppedMs = nowMs();
        },
      });
      return { create, ...hooksOf?.(group), close: async () => {} };
    },
  };
  const registry = endpointTypesOf([{ file: 'fake.ts', module: { endpointType: type } }]);
  const text = JSON.stringify(scenario);
  const parsed = parseScenario(text, 'fake.yaml', { endpointTypes: [type] });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems, null, 1));
  const host = new WorkerHost({
    nowMs,
    wallNowMs: nowMs,
    send: (message) => void sent.push(message),
    loadTypes: async () => registry,
    onExit: () => {},
  });
  const t0Ms = nowMs();
  host.handle({
    type: 'setup',
    scenarioText: text,
    scenarioFile: 'fake.yaml',
    scenarioFolder: '.',
    variables: {},
    targets: [],
    workFolder: '.',
    workerIndex: 0,
  });
  await vi.advanceTimersByTimeAsync(0);
  // A worker that records audio first loads its decoders.
  while (sent.length === 0) await vi.advanceTimersByTimeAsync(0);
  if (sent[0]?.type !== 'ready') throw new Error(JSON.stringify(sent));
  return {
    sent,
    sessions,
    shards: makePlan(parsed.value).shards,
    send: (message) => host.handle(message),
    load: (shard, { fromMs = 0, restartRatePerS = 1000 } = {}) =>
      host.handle({ type: 'load', id: `${shard.id}.1`, shard, t0Ms: t0Ms - fromMs, fromMs, restartRatePerS, scales: [] }),
    nowMs,
    advance: async (ms) => void (await vi.advanceTimersByTimeAsync(ms)),
    activeCount: () => sessions.filter(({ stoppedMs }) => stoppedMs === null).length,
    of: (type) => sent.filter((message) => message.type === type) as never,
  };
}
