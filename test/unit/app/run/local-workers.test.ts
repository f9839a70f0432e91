// Tests how many of eight possible workers a local run starts with.

import { expect, it } from 'vitest';
import { readScenario } from '../../../../node/app/plan/read-scenario.ts';
import { localWorkersFor } from '../../../../node/app/run/local-workers.ts';
import { makePlan } from '../../../../node/plan/plan.ts';

it.each([
  ['50 users who think', 'https', 50, 'think: 1s,', [1, 7]],
  ['the same without TLS', 'http', 50, 'think: 1s,', [1, 7]],
  ['5,000 users who think', 'https', 5000, 'think: 1s,', [8, 0]],
  ['8 users in a tight loop', 'http', 8, '', [8, 0]],
  ['2 users in a tight loop', 'http', 2, '', [2, 0]],
])('%s', async (_, scheme, endpoints, think, expected) => {
  const load = `{ endpoints: ${endpoints}, shape: [{ step: 100%, for: 10s }] }`;
  const behavior = `{ ${think} requests: [{ url: '${scheme}://127.0.0.1:1/' }] }`;
  const text = `{ name: test, groups: { users: { type: http, load: ${load}, behavior: ${behavior} } } }`;
  const parsed = await readScenario({ text, file: 'test.yaml', folder: null, variables: {} });
  if (!parsed.ok) throw new Error(parsed.problems[0]?.message);
  const { scenario } = parsed.value;
  const { workers, spareWorkers } = localWorkersFor({ scenario, plan: makePlan(scenario) }, { nodes: 1, coresPerNode: 8 });
  expect([workers, spareWorkers]).toEqual(expected);
});
