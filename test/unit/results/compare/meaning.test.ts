// A comparison across a change in a metric's meaning sets aside the affected values, and only those.

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { evaluateBudgets } from '../../../../node/results/compare/evaluate.ts';
import { compareRuns } from '../../../../node/results/compare/runs.ts';
import { requestPairs } from '../../../../node/results/render/view/run-pairs.ts';
import { revisionOf } from '../../../../node/results/schemas/revision.ts';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import { trendOf } from '../../../../node/results/trend/trend.ts';
import { recordRequests, scriptedRun } from '../../../support/results/scripted-run.ts';

let runCount = 0;
function run(
  revision: number,
  { loginMs = 50, homeMs = 50, isRedirected = false, failed = 0, interrupted = 0, hasLookups = false },
): Summary {
  const identity = { revision, runId: `r${++runCount}`, startedWallMs: runCount };
  return scriptedRun((recorder) => {
    recordRequests(recorder, 'login', 100, 0, loginMs);
    recordRequests(recorder, 'home', 100 - failed - interrupted, failed, homeMs);
    recorder.counter('http_req_interrupted', { name: 'home' }).add(interrupted);
    for (let index = 0; index < 5; index++) recorder.trend('http_req_connecting').record(1);
    if (hasLookups) recorder.trend('dns_lookup_duration').record(20);
    if (isRedirected) recorder.counter('http_reqs_redirected', { name: 'login', to: '/ok' }).add(100);
    if (isRedirected && revision > 1) recorder.counter('http_reqs', { name: 'login', redirect: 'followed' }).add(100);
  }, identity).summary;
}

const [byHop, byChain] = [{ isRedirected: true }, { isRedirected: true, loginMs: 100 }];
const LOGIN = ['login p(50)', 'login p(95)'];

it.each([
  ['redirects', run(1, byHop), run(3, byChain), 'pass', LOGIN],
  ['redirects and a regression elsewhere', run(1, byHop), run(3, { ...byChain, homeMs: 100 }), 'thresholdFailed', LOGIN],
  ['redirects that both releases measure alike', run(2, byHop), run(3, byChain), 'thresholdFailed', []],
  ['a redirect that the target added', run(1, {}), run(3, byChain), 'thresholdFailed', []],
  ['timer delays in a short latency', run(3, { loginMs: 2 }), run(4, { loginMs: 1 }), 'pass', LOGIN],
  ['a regression despite timer delays', run(3, { loginMs: 2 }), run(4, { loginMs: 10 }), 'thresholdFailed', []],
  ['lookups', run(2, {}), run(3, { hasLookups: true }), 'pass', ['home p(95)', 'login p(95)']],
  ['a regression despite lookups', run(2, {}), run(3, { hasLookups: true, homeMs: 100 }), 'thresholdFailed', ['login p(95)']],
  [
    'uncounted timeouts',
    run(2, { interrupted: 5 }),
    run(3, { failed: 5 }),
    'pass',
    ['home failed', 'home p(50)', 'home p(95)', 'response delivered'],
  ],
  ['more failures than were uncounted', run(2, { interrupted: 1 }), run(3, { failed: 9 }), 'thresholdFailed', []],
])('--max-worse with %s', (_, first, second, exit, incomparable) => {
  const gate = evaluateBudgets({ first, second, budgets: [], worseMax: 0.2, pairs: requestPairs(first, second), types: [] });
  if (!gate.ok) throw new Error(gate.problems[0]?.message);
  const setAside = gate.value.results.filter(({ undecided }) => undecided?.changedMeaning !== undefined);
  expect([gate.value.exit, setAside.map(({ what }) => what.replace(/.*response.*/, 'response delivered')).sort()]).toEqual([
    exit,
    incomparable,
  ]);
  expect(gate.value.isInconclusive).toBe(exit === 'pass');
});

it('reports no difference, and asks for a new baseline', () => {
  const compared = (summary: Summary) => ({ label: 'run', summary, profile: null });
  const { differences, notes } = compareRuns(compared(run(1, byHop)), compared(run(3, byChain)));
  expect(differences.filter(({ verdict }) => verdict === 'worse')).toEqual([]);
  expect(notes).toContainEqual(expect.stringMatching(/login.* not comparable.*redirects.*new baseline/));
});

it('finds only the real step in a trend', () => {
  const summaries = Array.from({ length: 10 }, (_, index) => (index < 6 ? run(1, byHop) : run(3, { ...byChain, homeMs: 80 })));
  const found = summaries.map((summary) => ({ where: summary.run.runId, summary }));
  const { steps, notes } = trendOf({ found, unreadable: [], isSamePlan: () => true, stepMin: 0.1, runsMax: 50, keepsTainted: false });
  expect(steps.flatMap(({ what, isWorse }) => (isWorse ? what : [])).sort()).toEqual(['home p50', 'home p95']);
  expect(notes).toEqual([expect.stringContaining('not comparable')]);
});

it.each([
  ['d10c96f', 1],
  ['2615698b', 1],
  ['e9befba5', 2],
])('a run of release %s has the revision %d', (release, revision) => {
  const stored = readFileSync(new URL(`../../../golden/released/${release}/run/summary.json`, import.meta.url), 'utf8');
  expect(revisionOf((JSON.parse(stored) as Summary).run)).toBe(revision);
});
