// Tests thresholds that select nodes by region or provider.

import { describe, expect, it } from 'vitest';
import { evaluateThresholds } from '../../../../node/results/judge/threshold-eval.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { labelSelectors } from '../../../../node/results/measure/locations.ts';
import { makeWindow } from '../../../support/results/windows.ts';
import { parsed, problemLines } from '../../../support/scenarios.ts';

const scenario = (thresholds: string, extraYaml = ''): string => `name: regions
targets: { api: 'http://127.0.0.1:8080' }
groups:
  viewers: { type: http, load: { endpoints: 3, shape: [{ step: 100%, for: 5s }] }, behavior: { url: '\${targets.api}/x' } }
thresholds: { ${thresholds} }
${extraYaml}`;

const metrics = [
  { name: 'http_req_duration', kind: 'trend', unit: 'ms', help: '' },
  { name: 'http_reqs', kind: 'counter', unit: 'count', help: '' },
] as const;
const NODES = {
  a: { labels: { vendor: 'aws', region: 'us' }, ms: 10, claim: '0.1' },
  b: { labels: { vendor: 'aws', region: 'eu' }, ms: 20, claim: '1.1' },
  c: { labels: { vendor: 'gce', region: 'eu' }, ms: 500, claim: '2.1' },
  loser: { labels: { vendor: 'aws', region: 'us' }, ms: 9000, claim: 'lost' },
};

function evaluate(selector: string, expression: string) {
  const { thresholds } = parsed(scenario(`'${selector}': '${expression}'`));
  const selectors = labelSelectors(thresholds, [{ type: 'http', metrics }]);
  const labelsOf = (node: string) => NODES[node as keyof typeof NODES].labels;
  const locationRules = { labelsOf, isKept: () => false, selectors: () => selectors };
  const aggregate = createAggregate({ isWinner: (claimId) => claimId !== 'lost', places: locationRules });
  for (const [node, { ms, claim }] of Object.entries(NODES))
    addWindowToAggregate(aggregate, node, makeWindow({ number: 1, durations: { viewers: [ms] }, load: [{ active: 1, claims: [claim] }] }));
  return evaluateThresholds(aggregate, thresholds, { elapsedMs: 1000, metrics })[0];
}

describe('a threshold on node labels', () => {
  it.each([
    ['http_req_duration{region:us}', 'max<100', 'pass', 10],
    ['http_req_duration{region:eu}', 'max<100', 'fail', 500],
    ['http_req_duration{region:eu,vendor:aws,group:viewers}', 'max<100', 'pass', 20],
    ['http_req_duration{region:eu,name:other}', 'max<100', 'no-samples', null],
    ['http_reqs{region:eu}', 'count==0', 'pass', 0],
  ])('%s %s is %s', (selector, expression, state, observed) => {
    expect(evaluate(selector, expression)).toMatchObject({ state, observed });
  });

  it('does not pass when no node has the label', () => {
    expect(evaluate('http_reqs{region:ue}', 'count==0')).toMatchObject({ state: 'no-samples', why: 'no node with these labels had load' });
  });

  it("gives precedence to a group's tag of the same name", () => {
    const [threshold] = parsed(scenario("'http_req_duration{region:eu}': max<1", 'tags: { region: eu }')).thresholds;
    expect([threshold?.tags, threshold?.nodeLabels]).toEqual([{ region: 'eu' }, undefined]);
  });

  it('is rejected for a metric that is not aggregated by label', () => {
    expect(problemLines(scenario("'ep_failed{region:eu}': count<1"))).toEqual([expect.stringContaining('ep_failed has no tag region')]);
  });
});
