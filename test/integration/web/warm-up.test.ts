// Tests which loads get a warm-up, and that it leaves no trace at the target or in the results.

import { expect, it, onTestFinished } from 'vitest';
import { readScenario } from '../../../node/app/plan/read-scenario.ts';
import { needsWarmUp } from '../../../node/runtime/worker-setup.ts';
import { counterOf, startWorkerHarness } from '../../support/swarm/worker-harness.ts';
import { startRecordingServer } from '../../support/web/script-harness.ts';

const scenarioOf = (load: object, url: string) =>
  JSON.stringify({ name: 'lab', groups: { users: { type: 'http', load, behavior: { repeat: 1, requests: [{ url }] } } } });
const STEP = { step: '100%', for: '50s' };

it.each([
  ['a large step', { endpoints: 2500, shape: [STEP] }, 2, true],
  ['the same step on many workers', { endpoints: 2500, shape: [STEP] }, 8, false],
  ['a large step after a pause', { endpoints: 2500, shape: [{ step: 0, for: '5s' }, STEP] }, 2, true],
  ['a steep ramp', { endpoints: 2500, shape: [{ ramp: '100%', over: '1s' }, { hold: '5s' }] }, 2, true],
  ['a steep ramp that ends the load', { endpoints: 2500, shape: [{ ramp: '100%', over: '1s' }] }, 2, true],
  ['a large step after a small one', { endpoints: 2500, shape: [{ step: 10, for: '5s' }, STEP] }, 2, false],
  ['a gentle ramp', { endpoints: 2500, shape: [{ ramp: '100%', over: '10s' }] }, 2, false],
  ['a small step', { endpoints: 50, shape: [STEP] }, 1, false],
])('decides for %s', async (_, load, workers, expected) => {
  const parsed = await readScenario({ text: scenarioOf(load, 'http://127.0.0.1:1/'), file: 'lab.yaml', folder: null, variables: {} });
  expect(parsed.ok && needsWarmUp(parsed.value.scenario, workers)).toBe(expected);
  expect(parsed.ok).toBe(true);
});

it('sends nothing to the target, and records nothing', async () => {
  let received = 0;
  const server = await startRecordingServer((_request, response) => response.end(String(++received)));
  const scenario = scenarioOf({ endpoints: 3, shape: [STEP] }, server.url);
  const worker = await startWorkerHarness({ scenario, targets: [server.address], needsWarmUp: true });
  onTestFinished(() => worker.close());
  expect(received).toBe(0);
  await worker.runAll();
  expect([received, counterOf(worker.metric('http_reqs'))]).toEqual([3, 3]);
  expect(worker.counts()).toEqual({ started: 3, finished: 3, failed: 0 });
  expect(worker.errors()).toEqual([]);
});
