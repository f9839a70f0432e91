// Tests the results and thresholds of the stages of a load shape, from the scenario's text to the summary.

import { expect, it } from 'vitest';
import { stagesOfGroups } from '../../../../node/plan/named-stages.ts';
import { httpMetrics } from '../../../../node/protocols/http/metrics.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { labelSelectors } from '../../../../node/results/measure/locations.ts';
import { rowsOf } from '../../../../node/results/present/outputs/rows.ts';
import { distinctStages, stageTable } from '../../../../node/results/present/view/stages.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { writeConstantLoadScenario } from '../../../../node/scenario/constant-load.ts';
import type { ValidationContext } from '../../../../node/scenario/validate/schema.ts';
import { checkThresholds } from '../../../../node/scenario/validate/thresholds.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { sampleFacts } from '../../../support/results/sample-run.ts';
import { makeWindow } from '../../../support/results/windows.ts';
import { parsed, problemLines } from '../../../support/scenarios.ts';

const T0_MS = 100_300;
const SPIKE = '{ ramp: 30, over: 2s }, { hold: 8s }, { spike: 180, over: 1s, for: 8s }, { hold: 10s }';

const scenarioText = (thresholds: string, shape = SPIKE, extra = ''): string => `name: stages
${extra}
groups:
  viewers: { type: http, load: { endpoints: 30, shape: [${shape}] }, behavior: { url: 'http://127.0.0.1/' } }
thresholds: { ${thresholds} }
`;

/** Each second has 10 requests of 100 ms. From second 10 to 19, it has 50 of 400 ms, and 5 of them fail. */
function summaryOf(text: string, seconds = 30) {
  const { groups, thresholds, warmUpMs } = parsed(text);
  const types = [{ type: 'http', metrics: httpMetrics }];
  const stages = stagesOfGroups(groups);
  const aggregate = createAggregate({
    isWinner: () => true,
    types: () => types,
    stages: () => ({ t0SwarmMs: T0_MS, groups: stages }),
    places: { labelsOf: () => ({}), isKept: () => false, selectors: () => labelSelectors(thresholds, types) },
  });
  for (let second = seconds - 1; second >= 0; second--) {
    const isSpike = second >= 10 && second < 20;
    const statistics = createStatistics();
    const group = statistics.tagged({ group: 'viewers', name: 'list' });
    for (let index = 0; index < (isSpike ? 50 : 10); index++) {
      group.trend('http_req_duration').record(isSpike ? 400 : 100);
      group.rate('http_req_failed').add(index >= 45);
    }
    const window = makeWindow({ number: second + 1, startMs: T0_MS + second * 1000 - 200, load: [{ active: isSpike ? 180 : 30 }] });
    addWindowToAggregate(aggregate, 'a', { ...window, ...statistics.snapshot() });
  }
  const times = { t0SwarmMs: T0_MS, endSwarmMs: T0_MS + seconds * 1000, ...(warmUpMs !== undefined && { warmUpMs }) };
  return summarize(aggregate, sampleFacts({ ...times, types, thresholds, stages }));
}

it('gives a spike the figures of before, during and after', () => {
  const summary = summaryOf(scenarioText(''));
  expect(summary.stages?.rows).toMatchObject([
    { name: 'ramp', count: 20 },
    { name: 'before-spike', activeMean: 30, ratePerS: 10, failed: 0, p95: 100 },
    { name: 'spike', fromMs: 10_000, toMs: 20_000, activeMean: 180, ratePerS: 50, failed: 50, p50: 400 },
    { name: 'after-spike', activeMean: 30, ratePerS: 10, failed: 0, p95: 100 },
  ]);
  expect(stageTable(summary).rows[2]!.map(({ text }) => text)).toContain('30 → 180 → 30');
});

it('evaluates the threshold of a stage on its own samples, even during the warm-up', () => {
  const thresholds = `'http_req_duration{stage:sale,name:list}': p(95)<200, 'http_req_duration{stage:before-sale}': max<200, 'http_req_failed{stage:sale}': rate<20%`;
  const summary = summaryOf(scenarioText(thresholds, SPIKE.replace('for: 8s', 'for: 8s, name: sale'), 'warmUp: 15s'));
  expect(summary.thresholds).toMatchObject([
    { state: 'fail', observed: 400 },
    { state: 'pass', observed: 100 },
    { state: 'pass', observed: 0.1 },
  ]);
});

/** Each second, one request is due. Those of the spike, from second 10 to 19, time out after 8 s. */
function slowSpikeRun(shape: string) {
  const { groups, thresholds } = parsed(
    scenarioText(`'http_req_duration{stage:spike}': p(95)<800, 'http_req_failed{stage:spike}': rate<1%`, shape),
  );
  const types = [{ type: 'http', metrics: httpMetrics }];
  const stages = stagesOfGroups(groups);
  const endMs = stages[0]!.stages.at(-1)!.toMs;
  const aggregate = createAggregate({
    isWinner: () => true,
    types: () => types,
    stages: () => ({ t0SwarmMs: T0_MS, groups: stages }),
    places: { labelsOf: () => ({}), isKept: () => false, selectors: () => labelSelectors(thresholds, types) },
  });
  let nowMs = 0;
  const statistics = createStatistics();
  statistics.declare(httpMetrics);
  statistics.followStages('viewers', { stages: stages[0]!.stages, sinceT0Ms: () => nowMs });
  const group = statistics.tagged({ group: 'viewers', name: 'list' });
  const requests = Array.from({ length: endMs / 1000 }, (_, second) => ({
    dueMs: second * 1000,
    latencyMs: second >= 10 && second < 20 ? 8000 : 100,
  }));
  const windows = Array.from({ length: 30 }, (_, second) => {
    for (const { dueMs, latencyMs } of requests.filter((each) => Math.floor((each.dueMs + each.latencyMs) / 1000) === second)) {
      nowMs = dueMs + latencyMs;
      group.trend('http_req_duration').record(latencyMs);
      group.rate('http_req_failed').add(latencyMs === 8000, 1, latencyMs);
    }
    nowMs = (second + 1) * 1000;
    return { ...makeWindow({ number: second + 1, startMs: T0_MS + second * 1000, load: [{ active: 30 }] }), ...statistics.snapshot() };
  });
  for (const window of windows) addWindowToAggregate(aggregate, 'a', window);
  const summary = summarize(aggregate, sampleFacts({ t0SwarmMs: T0_MS, endSwarmMs: T0_MS + endMs, types, thresholds, stages }));
  return { summary, aggregate, windows };
}

it.each([
  ['in the next stage', SPIKE, [2, 8, 10, 10]],
  ['after the last stage', SPIKE.replace(', { hold: 10s }', ''), [2, 8, 10]],
])('counts a request that ends %s in the stage in which it was due', (_, shape, counts) => {
  const { summary } = slowSpikeRun(shape);
  expect(summary.stages?.rows.map(({ count }) => count)).toEqual(counts);
  expect(summary.stages?.rows.filter(({ failed }) => failed > 0)).toMatchObject([{ name: 'spike', failed: 10, p50: 8000 }]);
  expect(summary.thresholds).toMatchObject([
    { state: 'fail', observed: 8000 },
    { state: 'fail', observed: 1 },
  ]);
});

it('keeps the tag of a stage out of the series of the run and of the outputs', () => {
  const { aggregate, windows } = slowSpikeRun(SPIKE);
  expect([...aggregate.series.values()].map(({ tags }) => tags)).toEqual(Array(2).fill({ group: 'viewers', name: 'list' }));
  const source = { id: 'a', name: 'a', vendor: '', region: '' };
  const rows = rowsOf({ source, run: 'r1', window: windows[22]!, startWallMs: 0, declarations: new Map() });
  expect(rows.filter(({ metric }) => metric === 'http_req_failed')).toMatchObject([{ figures: { pass: 1, total: 2 } }]);
});

it('does not pass the threshold of a stage that the run never reached', () => {
  const { thresholds, stages } = summaryOf(scenarioText(`'http_req_duration{stage:spike}': count<5`), 6);
  expect(thresholds).toMatchObject([{ state: 'no-samples', why: 'the stage was not reached' }]);
  expect(stages?.rows.at(-1)).toMatchObject({ name: 'before-spike', toMs: 6000, ratePerS: 10 });
});

it.each([
  ['{ ramp: 30, over: 2s }, { hold: 26s }, { ramp: 0, over: 2s }', 0],
  ['{ step: 30, for: 30s }', 0],
  ['{ step: 30, for: 15s }, { step: 60, for: 15s }', 2],
  ['{ ramp: 30, over: 2s }, { hold: 28s, name: peak }', 2],
])('shows the stages of %s in %i rows', (shape, count) => {
  expect(distinctStages(summaryOf(scenarioText('', shape)))).toHaveLength(count);
});

it.each([
  ['http_req_duration{stage:spik}', /no load shape has a stage spik.*did you mean spike/s],
  ['errors{stage:spike}', /errors is not recorded by stage/],
])('refuses %s', (selector, message) => {
  expect(problemLines(scenarioText(`'${selector}': count<5`)).join('\n')).toMatch(message);
});

it('keeps the meaning of a tag named stage', () => {
  const [threshold] = parsed(scenarioText(`'http_req_duration{stage:prod}': max<5`, SPIKE, 'tags: { stage: prod }')).thresholds;
  expect([threshold?.tags, threshold?.stage]).toEqual([{ stage: 'prod' }, undefined]);
});

it.each(['stage', 'region', 'vendor'])('keeps the meaning of the tag %s that a group adds to a metric', (tag) => {
  const tagged = httpMetrics.map((metric) => ({ ...metric, tags: [...(metric.tags ?? []), tag] }));
  const groupMetrics = [{ group: 'users', type: 'script', metrics: [...httpMetrics, ...tagged], tags: {}, tagValues: {} }];
  const validation = { findings: [], warnings: [] } as unknown as ValidationContext;
  const scenario = { groups: ['users'], groupMetrics, stages: [], isIncomplete: false, faults: [] };
  const [threshold] = checkThresholds(validation, { [`http_req_duration{${tag}:own}`]: 'max<5' }, ['thresholds'], scenario);
  expect([validation.findings, threshold?.tags]).toEqual([[], { [tag]: 'own' }]);
});

it('drops the thresholds of stages from a capacity search, which replaces the shape', () => {
  const text = scenarioText(`'http_req_duration{stage:spike}': max<5, http_req_failed: rate<1%`);
  expect(parsed(writeConstantLoadScenario(text, parsed(text), { factor: 1, rampMs: 1000, holdMs: 1000 })).thresholds).toHaveLength(1);
});
