// Tests caller-side faults from a node's fault executor to the endpoints of a worker, with manual clocks.

import { expect, it, onTestFinished, vi } from 'vitest';
import type { ImpairedLink } from '../../../../node/api/impaired-link.ts';
import type { FaultOutcome, FaultTask } from '../../../../node/core/fault-injection.ts';
import type { Fault } from '../../../../node/plan/fault-types.ts';
import { impairmentOf } from '../../../../node/plan/impairment.ts';
import { createClientFaultExecutor } from '../../../../node/runtime/faults/client-fault-executor.ts';
import { loadFaultTypes } from '../../../../node/runtime/registry/fault-registry.ts';
import { createManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';
import { scenarioOf } from '../../../support/scenarios.ts';
import { leaveOnAbort, startFakeWorker } from '../../../support/swarm/fake-worker.ts';

await loadFaultTypes();

function executeFault(type: string, options: unknown, workerHits = { endpoints: 7, isComplete: true }) {
  const clock = createManualRuntimeClock();
  const startMs = clock.nowMs();
  const calls: string[] = [];
  const executor = createClientFaultExecutor({
    clock,
    pool: () => ({
      injectFault: ({ groups }) => calls.push(`client-fault ${groups}`),
      healFault: () => calls.push('heal-fault'),
      faultHits: () => workerHits,
    }),
    scenario: () =>
      scenarioOf({
        name: 'streams',
        type: 'rtp',
        clientFaults: ['impairment'],
        load: { unit: 'endpoints', arrivals: 'even', segments: [] },
      }),
  });
  const task = { id: 'a', fault: { type, options, forMs: 5000 } as Fault, atMs: startMs + 2000, seed: 1 } as FaultTask;
  const outcomes: FaultOutcome[] = [];
  executor.apply(task, (outcome, atMs) => {
    outcomes.push(outcome);
    calls.push(outcome.is === 'refused' ? outcome.why : `${outcome.is} ${atMs - startMs}`);
  });
  return { clock, executor, printed: calls, outcomes };
}

it.each([
  [1000, ['heal-fault', 'by hand']],
  [3000, ['applied 2000', 'heal-fault', 'healed 3000']],
  [9000, ['applied 2000', 'healed 7000']],
])('reports each outcome once when healed after %i ms', async (afterMs, expected) => {
  const { clock, executor, printed: calls } = executeFault('impairment', 'bad-wifi');
  await clock.advance(afterMs);
  executor.heal('a', 'by hand');
  await clock.advance(10_000);
  expect(calls).toEqual(['client-fault streams', ...expected]);
});

it.each([
  [{ endpoints: 7, isComplete: true }, 7],
  [{ endpoints: 0, isComplete: true }, 0],
  [{ endpoints: 7, isComplete: false }, 7],
  [{ endpoints: 0, isComplete: false }, null],
])('reports the hits %j of its workers as %s', async (workerHits, count) => {
  const { clock, outcomes } = executeFault('impairment', 'bad-wifi', workerHits);
  await clock.advance(10_000);
  expect(outcomes.at(-1)).toEqual({ is: 'healed', hits: { unit: 'endpoints', count } });
});

it.each([
  ['cut', '10%', "no group supports a cut: the scenario's types are rtp"],
  ['cut', { groups: 'streams' }, "'streams' is of type rtp"],
  ['impairment', { groups: 'others', loss: '1%' }, "unknown group 'others'"],
])('rejects %s %j', async (type, options, message) => {
  const { clock, printed: calls } = executeFault(type, options);
  await clock.advance(10_000);
  expect(calls).toEqual([expect.stringContaining(message)]);
});

it('affects a fraction of the endpoints, including new ones, and expires without a message from the node', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const links: ImpairedLink[] = [];
  const load = { endpoints: 100, shape: [{ ramp: '100%', over: '4s' }, { hold: '1m' }] };
  const worker = await startFakeWorker({ name: 'mile', groups: { callers: { type: 'fake', load } } }, (context, session) => {
    links.push(context.impairedLink as ImpairedLink);
    return leaveOnAbort(context, session);
  });
  worker.send({ type: 'grant', untilMs: 60_000 });
  for (const shard of worker.shards) worker.load(shard);
  const atMs = worker.nowMs() + 2000;
  const impairment = impairmentOf({ loss: 0.5 });
  worker.send({
    type: 'client-fault',
    fault: { id: 'a', groups: ['callers'], share: 0.3, what: impairment, seed: 1, atMs, untilMs: atMs + 4000 },
  });
  const impairedAfter = (ms: number): Promise<number> => worker.advance(ms).then(() => links.filter(({ up }) => up !== null).length);
  expect(await impairedAfter(1900)).toBe(0);
  const impaired = await impairedAfter(4000);
  expect(Math.abs(impaired - 30)).toBeLessThanOrEqual(2);
  expect(await impairedAfter(200)).toBe(0);
  const cutAtMs = worker.nowMs() + 100;
  worker.send({
    type: 'client-fault',
    fault: { id: 'b', groups: ['callers'], share: 1, what: 'cut', seed: 1, atMs: cutAtMs, untilMs: cutAtMs },
  });
  await worker.advance(200);
  expect(worker.of('fault-ended')).toMatchObject([
    { id: 'a', endpoints: impaired },
    { id: 'b', endpoints: 100 },
  ]);
});
