// Tests what the plan hash of a parsed scenario covers, and that it does not change unnoticed.

import { expect, it } from 'vitest';
import { renderProblems } from '../../../node/base/yaml/problems.ts';
import { makePlan } from '../../../node/plan/plan.ts';
import { loadEndpointTypes } from '../../../node/runtime/registry/endpoint-registry.ts';
import { loadFaultTypes } from '../../../node/runtime/registry/fault-registry.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';

const TEXT = `name: a
groups:
  web: { type: http, load: &load { endpoints: 900, shape: [{ step: 100%, for: 5m }] }, behavior: { requests: [{ url: 'http://a.test' }] } }
  chat: { type: websocket, load: *load, behavior: { url: 'ws://a.test' } }
  viewers: { type: hls, load: *load, behavior: { url: 'http://a.test/a.m3u8' } }
  phones: { type: sip, load: *load, behavior: { server: a.test, call: 'sip:b@a.test' } }
faults: { a: { at: 1m, cut: 30% } }
`;
const options = { endpointTypes: [...(await loadEndpointTypes()).values()], faultTypes: await loadFaultTypes() };

function parse(text: string) {
  const result = parseScenario(text, 'a.yaml', options);
  if (!result.ok) throw new Error(renderProblems(result.problems));
  return result.value;
}
const scenario = parse(TEXT);
const plan = makePlan(scenario);

// If this hash was released, increment PLAN_HASH_VERSION before you update it. Baselines would otherwise look like another scenario.
it('stays the same within its version', () => {
  expect(plan.hash).toBe('v3-67fe1d57f898a2e8e7822725328f09b9e972f07db7fb762c0d3851c6c797edda');
});

it("covers a fault's options, and not its description", () => {
  const faults = scenario.faultSchedule!.faults.map((fault) => ({ ...fault, text: 'reworded' }));
  expect(makePlan({ ...scenario, faultSchedule: { ...scenario.faultSchedule!, faults } }).hash).toBe(plan.hash);
  expect(makePlan(parse(TEXT.replace('30%', '40%'))).hash).not.toBe(plan.hash);
});

it('does not cover the costs, or the shards that follow from them', () => {
  const costly = makePlan({ ...scenario, groups: scenario.groups.map((group) => ({ ...group, costMillicores: 100 })) });
  expect(costly.shards.length).toBeGreaterThan(plan.shards.length);
  expect(costly.hash).toBe(plan.hash);
});
