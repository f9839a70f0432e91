import { expect, it } from 'vitest';
import { evaluateRuns } from '../../../../node/app/history/gate.ts';
import { secretValuesOf } from '../../../../node/base/secrets.ts';
import { createAggregate } from '../../../../node/results/aggregate/aggregate.ts';
import { parseBudget } from '../../../../node/results/compare/budget.ts';
import type { ComparedRun } from '../../../../node/results/compare/runs.ts';
import { runWithoutSecrets } from '../../../../node/results/compare/secrets.ts';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import { summarize } from '../../../../node/results/summary/summary.ts';
import { sampleFacts } from '../../../support/results/sample-run.ts';

const empty = summarize(createAggregate({ isWinner: () => true }), sampleFacts({}));

function runOf(names: readonly string[], ms = 100): ComparedRun {
  const rows = names.map((name) => ({ name, type: 'http', group: null, count: 500, failed: 0, p50: ms, p95: ms, p99: ms, max: ms }));
  const statistic = { value: ms, below: 0, above: 0, pulls: [], curve: [] };
  const profile = Object.fromEntries(names.map((name) => [`http:${name} max`, statistic]));
  return { label: 'run', summary: { ...empty, requests: { rows } } as unknown as Summary, profile };
}

it.each([
  [['GET /cart?api_key=k9&page=2'], ['GET /cart?api_key=...&page=2']],
  [['GET /go?to=/cart?token=k9'], ['GET /go?to=/cart?token=...']],
  [['GET /hook/a+b/cdef?p=a%2Bb%2Fcdef'], ['GET /hook/...?p=...']],
  [['GET /europe?keyword=a&author=b&shipping=c'], ['GET /europe?keyword=a&author=b&shipping=c']],
  [
    ['GET /?key=ab', 'GET /?key=a'],
    ['GET /?key=... #2', 'GET /?key=... #1'],
  ],
])('redacts %j to %j, and is idempotent for a baseline', (names, shown) => {
  const once = runWithoutSecrets(runOf(names), secretValuesOf({ hookSecret: 'a+b/cdef', region: 'europe', pin: '2' }));
  expect(once).toEqual(runOf(shown));
  expect(runWithoutSecrets(once, [])).toEqual(once);
});

it('evaluates a request against its budgets after its secret has changed', async () => {
  const budget = parseBudget('http_req_duration{name:GET /cart/second}: p(95)<+10%');
  const limits = { budgets: budget.ok ? [budget.value] : [], worseMax: 0.1, failsInconclusive: false };
  const base = runWithoutSecrets(runOf(['GET /cart/former']), ['former']);
  const evaluated = await evaluateRuns(base, [runOf(['GET /cart/second'], 150)], limits, ['second']);
  const exceeded = evaluated.ok && evaluated.value[0]?.budget?.results.flatMap(({ state, what }) => (state === 'fail' ? what : []));
  expect(exceeded).toEqual(['GET /cart/... p(50)', 'GET /cart/... p(95)', 'http_req_duration{name:GET /cart/...}']);
});
