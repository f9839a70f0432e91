// Tests `warmUp`: its validation, and that thresholds and the summary leave out the start of the run.

import { serialize } from 'node:v8';
import { expect, it } from 'vitest';
import { makePlan } from '../../../../node/plan/plan.ts';
import { abortingThreshold, evaluateThresholds } from '../../../../node/results/judge/threshold-eval.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { loadEndpointTypes } from '../../../../node/runtime/registry/endpoint-registry.ts';
import { NO_FILES } from '../../../../node/scenario/endpoint-kind.ts';
import { parseScenario } from '../../../../node/scenario/parse.ts';
import { BUILTIN_METRICS } from '../../../../node/stats/metrics/builtin-metrics.ts';
import { syntheticRun } from '../../../../tools/bench/results/regression-power/synthetic-run.ts';
import { makeWindow } from '../../../support/results/windows.ts';

const types = await loadEndpointTypes();
const metrics = [...types.get('http')!.metrics, ...BUILTIN_METRICS];

function parse(extra: object) {
  const load = { endpoints: 1, shape: [{ step: 1, for: '20s' }] };
  const groups = { viewers: { type: 'http', load, behavior: { requests: [{ url: 'http://127.0.0.1:9/' }] } } };
  return parseScenario(JSON.stringify({ name: 'warm', groups, ...extra }), 'warm.yaml', {
    endpointTypes: [...types.values()],
    files: NO_FILES,
  });
}

function scenarioOf(extra: object) {
  const parsed = parse(extra);
  if (!parsed.ok) throw new Error(parsed.problems[0]?.message);
  return parsed.value;
}

const { thresholds } = scenarioOf({
  thresholds: { http_req_duration: { threshold: 'max<100', abortOnFail: true }, http_reqs: 'rate>9.9', errors: 'count==0' },
});

/** Evaluates a run whose windows start 300 ms after each second. Those that start within the warm-up of 5 s are slow and have errors. */
function runFor(seconds: number, slowSecond = -1) {
  const aggregate = createAggregate({ isWinner: () => true, warmUpEndMs: () => 5000 });
  for (let second = seconds - 1; second >= 0; second--) {
    const errors = second < 5 ? [{ side: 'target', group: 'viewers', cause: 'timeout', count: 1, example: '' } as const] : [];
    const durations = { viewers: [second < 5 || second === slowSecond ? 900 : 10] };
    const spec = {
      number: second + 1,
      startMs: second * 1000 + 300,
      durations,
      errors,
      counters: { http_reqs: 10 },
      load: [{ active: 1 }],
    };
    addWindowToAggregate(aggregate, 'node', makeWindow(spec));
  }
  const context = { elapsedMs: seconds * 1000 + 300, metrics, warmUpMs: 5000 };
  return {
    aggregate,
    results: evaluateThresholds(aggregate, thresholds, context),
    aborting: abortingThreshold(aggregate, thresholds, context),
  };
}

it('evaluates thresholds only after the warm-up, and rates over the time that was measured', () => {
  const { aggregate, results, aborting } = runFor(10);
  expect(results.map(({ observed }) => observed)).toEqual([10, 10, 0]);
  expect(aborting).toBeNull();
  expect(runFor(10, 5).aborting).toMatchObject({ observed: 900 });
  expect(() => serialize(aggregate.afterWarmUp), 'a checkpoint can store it').not.toThrow();
});

it('neither aborts nor meets a threshold during the warm-up', () => {
  const { results, aborting } = runFor(4);
  expect([aborting, ...results.map(({ state }) => state)]).toEqual([null, 'no-samples', 'no-samples', 'no-samples']);
});

it('keeps the whole run in the summary, and says what thresholds left out', () => {
  const { summary } = syntheticRun({ seed: 1, seconds: 10, warmUpMs: 4000, ratePerS: 10 });
  expect([summary.requests?.total?.count, summary.warmUp?.after?.requests?.total?.count]).toEqual([190, 120]);
  expect(summary.verdict.reasons.map(({ message }) => message).join()).toContain('leave out the warm-up, the first 4 s');
});

it.each(['19s', '20s', '1m'])('rejects a warm-up of %s in a run of 20 s', (warmUp) => {
  expect(parse({ warmUp })).toMatchObject({ problems: [{ code: 'QUILT_WARM_UP', message: expect.stringContaining('lasts only 20s') }] });
});

it('changes the plan hash only if there is a warm-up', () => {
  const [none, zero, some] = [{}, { warmUp: '0s' }, { warmUp: '5s' }].map((extra) => makePlan(scenarioOf(extra)).hash);
  expect([zero === none, some === none]).toEqual([true, false]);
});
