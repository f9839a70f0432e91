// Tests which arrivals are attributed to a planned node loss.

import { expect, it } from 'vitest';
import { makePlan } from '../../../../node/plan/plan.ts';
import { loadEndpointTypes } from '../../../../node/runtime/registry/endpoint-registry.ts';
import { sessionsLostOnPurpose } from '../../../../node/runtime/statistics/lost-load.ts';
import { parseScenario } from '../../../../node/scenario/parse.ts';

const text = `name: arrivals
targets: { api: 'http://127.0.0.1:1' }
shards: { endpoints: 10 }
groups:
  visitors:
    type: http
    load: { rate: 20, shape: [{ step: 100%, for: 30s }] }
    stay: 2s
    behavior: { baseUrl: '\${targets.api}', think: 1s, requests: [{ url: / }] }
`;

it('counts the arrivals of the lost node from two seconds before the fault until the node was declared down', async () => {
  const parsed = parseScenario(text, 'arrivals.yaml', { endpointTypes: [...(await loadEndpointTypes()).values()] });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const scenario = parsed.value;
  const plan = makePlan(scenario);
  const countFor = (lostShards: number): number => {
    const claims = new Map(plan.shards.map(({ id }, index) => [`${id}.1`, new Set([index < lostShards ? 'lost' : 'other'])]));
    const losses = [{ node: 'lost', fromMs: 10_000, toMs: 16_990 }];
    return sessionsLostOnPurpose({ scenario, plan, scales: [], claims, losses }, scenario.groups[0]!);
  };
  expect(countFor(plan.shards.length)).toBe(9 * 20);
  expect(countFor(1)).toBeCloseTo((9 * 20) / plan.shards.length, -0.5);
  expect(countFor(0)).toBe(0);
});
