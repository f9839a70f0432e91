import { expect, it } from 'vitest';
import { evaluateRuns } from '../../../../../node/app/history/gate.ts';
import { secretValuesOf } from '../../../../../node/base/secrets.ts';
import { parseBudget } from '../../../../../node/results/judge/compare/budget.ts';
import type { ComparedRun } from '../../../../../node/results/judge/compare/runs.ts';
import { budgetWithoutSecrets, runWithoutSecrets, spelledOutSecrets } from '../../../../../node/results/judge/compare/secrets.ts';
import { addWindowToAggregate, createAggregate } from '../../../../../node/results/measure/aggregate.ts';
import type { Summary } from '../../../../../node/results/schemas/summary-types.ts';
import { summarize } from '../../../../../node/results/summarize.ts';
import type { Series } from '../../../../../node/stats/stats-types.ts';
import { sampleFacts } from '../../../../support/results/sample-run.ts';
import { makeWindow } from '../../../../support/results/windows.ts';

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

function budgetsOf(selector: string) {
  const budget = parseBudget(`http_req_duration{${selector}}: p(95)<+10%`);
  return budget.ok ? [budget.value] : [];
}

it.each([
  ['a budget', 'GET /rooms/...', 'GET /rooms/MARKER-1'],
  ['an old baseline', 'GET /rooms/MARKER-1', 'GET /rooms/...'],
  ['both', 'GET /rooms/MARKER-1', 'GET /rooms/MARKER-2'],
])('matches and hides a secret that is spelled out by %s', async (_, baselineName, budgetName) => {
  const [baseline, run] = [runOf([baselineName, 'GET /rooms/list']), runOf(['GET /rooms/...', 'GET /rooms/list'], 150)];
  const budgets = budgetsOf(`name:${budgetName}`);
  const secrets = spelledOutSecrets([baseline, run], budgets);
  const limits = { budgets, worseMax: null, failsInconclusive: false };
  const evaluated = await evaluateRuns(runWithoutSecrets(baseline, secrets), [run], limits, secrets);
  expect(evaluated).toMatchObject({ value: [{ budget: { results: [{ state: 'fail', first: 100, second: 150 }] } }] });
  expect(JSON.stringify(evaluated)).not.toContain('MARKER');
});

it('does not take a request that has vanished for a secret', () => {
  const runs = [runOf(['GET /rooms/...', 'GET /rooms/list']), runOf(['GET /rooms/...'])];
  expect(spelledOutSecrets(runs, budgetsOf('name:GET /rooms/list'))).toEqual([]);
});

it('hides a secret in any tag of a budget', () => {
  expect(budgetsOf('tenant:MARKER-1').map((budget) => budgetWithoutSecrets(budget, ['MARKER-1']))).toEqual(budgetsOf('tenant:...'));
});

it.each(['k3y', 'T01/B02/k3y'])('finds the secret %s without the path that follows it', (secret) => {
  const runs = [secret, '...'].map((room) => runOf([`GET /rooms/${room}`, `GET /rooms/${room}/users`]));
  expect(spelledOutSecrets(runs)).toEqual([secret]);
});

function runWithTag(tag: string, value: string, pass: number): ComparedRun {
  const aggregate = createAggregate({ isWinner: () => true });
  const series = [value, 'public-1'].map(
    (each): Series => ({ metric: 'checks', tags: { [tag]: each }, data: { kind: 'rate', pass, total: 1000 } }),
  );
  addWindowToAggregate(aggregate, 'node', { ...makeWindow({ number: 0, startMs: 0 }), series });
  return { label: 'run', summary: summarize(aggregate, sampleFacts({})), aggregate, profile: null };
}

it.each([
  ['tenant', '...', 'MARKER-1'],
  ['tenant', 'MARKER-1', '...'],
  ['check', 'MARKER-1', 'MARKER-2'],
])('matches and hides a secret in the tag %s, which is %s in the first run and %s in the budget', async (tag, recorded, selected) => {
  const [first, second] = [runWithTag(tag, recorded, 1000), runWithTag(tag, '...', 500)];
  const budget = parseBudget(`checks{${tag}:${selected}}: rate>-10%`);
  const limits = { budgets: budget.ok ? [budget.value] : [], worseMax: null, failsInconclusive: false };
  const secrets = spelledOutSecrets([first, second], limits.budgets);
  const base = runWithoutSecrets(first, secrets);
  const evaluated = await evaluateRuns(base, [second], limits, secrets);
  expect(evaluated).toMatchObject({ value: [{ budget: { results: [{ state: 'fail', first: 1, second: 0.5 }] } }] });
  expect(JSON.stringify([base.summary, evaluated])).not.toContain('MARKER');
});

it.each(['tenant:public-1', 'tenant:acme', 'region:eu-west-1'])('does not take %s for the secret of a masked tenant', (selector) => {
  expect(spelledOutSecrets([runWithTag('tenant', '...', 1)], budgetsOf(selector))).toEqual([]);
});
