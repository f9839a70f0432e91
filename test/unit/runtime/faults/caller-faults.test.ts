// Tests caller-side faults from a node's fault executor to the endpoints of a worker, with manual clocks.

import { expect, it, onTestFinished, vi } from 'vitest';
import type { ImpairedLink } from '../../../../node/api/impaired-link.ts';
import type { FaultTask } from '../../../../node/core/fault-injection.ts';
import type { Fault } from '../../../../node/plan/fault-types.ts';
import { impairmentOf } from '../../../../node/plan/impairment.ts';
import { createClientFaultExecutor } from '../../../../node/runtime/faults/client-fault-executor.ts';
import { loadFaultTypes } from '../../../../node/runtime/registry/fault-registry.ts';
import { createManualRuntimeClock } from '../../../support/manual-runtime-clock.ts';
import { scenarioOf } from '../../../support/scenarios.ts';
import { leaveOnAbort, startFakeWorker } from '../../../support/swarm/fake-worker.ts';

await loadFaultTypes();

function carryOut(type: string, options: unknown) {
  const clock = createManualRuntimeClock();
  const startMs = clock.nowMs();
  const printed: string[] = [];
  const executor = createClientFaultExecutor({
    clock,
    pool: () => ({ injectFault: ({ groups }) => printed.push(`trouble ${groups}`), healFault: () => printed.push('relieve') }),
    scenario: () => scenarioOf({ name: 'streams', type: 'rtp', load: { unit: 'endpoints', arrivals: 'even', segments: [] } }),
  });
  const task = { id: 'a', fault: { type, options, forMs: 5000 } as Fault, atMs: startMs + 2000, seed: 1 } as FaultTask;
  executor.apply(task, (outcome, atMs) => printed.push(outcome.is === 'refused' ? outcome.why : `${outcome.is} ${atMs - startMs}`));
  return { clock, executor, printed };
}

it.each([
  [1000, ['relieve', 'by hand']],
  [3000, ['applied 2000', 'relieve', 'healed 3000']],
  [9000, ['applied 2000', 'healed 7000']],
])('reports each outcome once when healed after %i ms', async (afterMs, expected) => {
  const { clock, executor, printed } = carryOut('impairment', 'bad-wifi');
  await clock.advance(afterMs);
  executor.heal('a', 'by hand');
  await clock.advance(10_000);
  expect(printed).toEqual(['trouble streams', ...expected]);
});

it.each([
  ['cut', '10%', 'the scenario has none'],
  ['cut', { groups: 'streams' }, "'streams' is of type rtp"],
  ['impairment', { groups: 'others', loss: '1%' }, "unknown group 'others'"],
])('rejects %s %j', async (type, options, words) => {
  const { clock, printed } = carryOut(type, options);
  await clock.advance(10_000);
  expect(printed).toEqual([expect.stringContaining(words)]);
});

it('affects a fraction of the endpoints, including new ones, and expires without a message from the node', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const miles: ImpairedLink[] = [];
  const load = { endpoints: 100, shape: [{ ramp: '100%', over: '4s' }, { hold: '1m' }] };
  const worker = await startFakeWorker({ name: 'mile', groups: { callers: { type: 'fake', load } } }, (context, lived) => {
    miles.push(context.impairedLink as ImpairedLink);
    return leaveOnAbort(context, lived);
  });
  worker.send({ type: 'grant', untilMs: 60_000 });
  for (const shard of worker.shards) worker.load(shard);
  const atMs = worker.nowMs() + 2000;
  const what = impairmentOf({ loss: 0.5 });
  worker.send({ type: 'client-fault', trouble: { id: 'a', groups: ['callers'], share: 0.3, what, seed: 1, atMs, untilMs: atMs + 4000 } });
  const impairedAfter = (ms: number): Promise<number> => worker.advance(ms).then(() => miles.filter(({ up }) => up !== null).length);
  expect(await impairedAfter(1900)).toBe(0);
  expect(Math.abs((await impairedAfter(4000)) - 30)).toBeLessThanOrEqual(2);
  expect(await impairedAfter(200)).toBe(0);
});
