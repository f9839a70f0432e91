// Tests how many of eight possible workers a local run starts with.

import { expect, it } from 'vitest';
import { readScenario } from '../../../../node/app/plan/read-scenario.ts';
import { localWorkersFor } from '../../../../node/app/run/local-workers.ts';
import { makePlan } from '../../../../node/plan/plan.ts';

const STEP = '{ step: 100%, for: 10s }';
const RAMP = '{ ramp: 100%, over: 5s }, { hold: 10s }';

it.each([
  ['50 users who think', 'https', 50, STEP, 'think: 1s,', [1, 7]],
  ['the same without TLS', 'http', 50, STEP, 'think: 1s,', [1, 7]],
  ['5,000 users who think', 'https', 5000, STEP, 'think: 1s,', [8, 0]],
  ['1,000 users who ramp up', 'https', 1000, RAMP, 'think: 1s,', [2, 6]],
  ['the same in ten seconds', 'https', 1000, '{ ramp: 100%, over: 10s }, { hold: 10s }', 'think: 1s,', [1, 7]],
  ['the same in one second', 'https', 1000, '{ ramp: 100%, over: 1s }, { hold: 10s }', 'think: 1s,', [6, 2]],
  ['the same with a later step', 'https', 1000, `{ ramp: 10%, over: 1m }, ${STEP}`, 'think: 1s,', [8, 0]],
  ['5,000 users who ramp up slowly', 'https', 5000, '{ ramp: 100%, over: 10m }', 'think: 1s,', [5, 3]],
  ['8 users in a tight loop', 'http', 8, STEP, '', [8, 0]],
  ['the same with a ramp', 'http', 8, RAMP, '', [8, 0]],
  ['2 users in a tight loop', 'http', 2, STEP, '', [2, 0]],
])('%s', async (_, scheme, endpoints, shape, think, expected) => {
  const load = `{ endpoints: ${endpoints}, shape: [${shape}] }`;
  const behavior = `{ ${think} requests: [{ url: '${scheme}://127.0.0.1:1/' }] }`;
  const text = `{ name: test, groups: { users: { type: http, load: ${load}, behavior: ${behavior} } } }`;
  const parsed = await readScenario({ text, file: 'test.yaml', folder: null, variables: {} });
  if (!parsed.ok) throw new Error(parsed.problems[0]?.message);
  const { scenario } = parsed.value;
  const { workers, spareWorkers } = localWorkersFor({ scenario, plan: makePlan(scenario) }, { nodes: 1, coresPerNode: 8 });
  expect([workers, spareWorkers]).toEqual(expected);
});
