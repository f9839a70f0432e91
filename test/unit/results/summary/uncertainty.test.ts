// A missed threshold taints a run if the recorded uncertainty of its latencies can explain the miss, and fails it otherwise.

import { describe, expect, it } from 'vitest';
import { httpMetrics } from '../../../../node/protocols/http/metrics.ts';
import { abortingThreshold, evaluateThresholds } from '../../../../node/results/judge/threshold-eval.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { labelSelectors } from '../../../../node/results/measure/locations.ts';
import { junitText } from '../../../../node/results/present/outputs/junit.ts';
import { nodeSection } from '../../../../node/results/present/view/nodes.ts';
import { thresholdTable } from '../../../../node/results/present/view/run.ts';
import { METRIC } from '../../../../node/stats/metrics/builtin-metrics.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import type { Tags } from '../../../../node/stats/stats-types.ts';
import type { Threshold } from '../../../../node/stats/threshold-syntax.ts';
import { cases, fc } from '../../../support/fast-check.ts';
import { recordRequests, scriptedRun, thresholdOf } from '../../../support/results/scripted-run.ts';
import { plainLines, storyText } from '../../../support/results/story-text.ts';
import { makeWindow } from '../../../support/results/windows.ts';

type Sample = readonly [latencyMs: number, uncertaintyMs: number, tags?: Tags];

/** Each sample has its own second, and its own node with the label `index`. */
function stateOf(threshold: Threshold, samples: readonly Sample[], warmUpMs?: number): string {
  const aggregate = createAggregate({
    isWinner: () => true,
    warmUpEndMs: () => warmUpMs ?? null,
    places: { labelsOf: (node) => ({ index: node }), isKept: () => false, selectors: () => labelSelectors([threshold], []) },
  });
  for (const [index, [latencyMs, uncertaintyMs, tags]] of samples.entries()) {
    const statistics = createStatistics();
    const recorder = statistics.tagged({ group: 'viewers', name: 'page', ...tags });
    recorder.trend(threshold.metric).record(latencyMs);
    if (uncertaintyMs > 0) recorder.trend(METRIC.latencyUncertainty).record(uncertaintyMs);
    const window = makeWindow({ number: 1, startMs: index * 1000, load: [{ active: 1 }] });
    addWindowToAggregate(aggregate, String(index), { ...window, ...statistics.snapshot() });
  }
  const [result] = evaluateThresholds(aggregate, [threshold], { elapsedMs: 60_000, metrics: httpMetrics, warmUpMs });
  return result!.isUncertain ? 'uncertain' : result!.state;
}

const onLatency = (expression: string): Threshold => thresholdOf(`http_req_duration: ${expression}`);
const SLOW: Sample = [150, 0];
const STALLED: Sample = [90, 85];

describe('a missed threshold', () => {
  const times = fc.array(fc.tuple(fc.integer({ min: 1, max: 200 }), fc.nat(150)), { minLength: 1, maxLength: 4 });
  const statistics = fc.constantFrom('avg', 'min', 'med', 'p(75)', 'max');
  const permutations = (values: readonly number[]): number[][] =>
    values.length === 0 ? [[]] : values.flatMap((value, at) => permutations(values.toSpliced(at, 1)).map((rest) => [value, ...rest]));

  it('fails exactly if no assignment of the uncertainties to the samples meets it', async () => {
    const property = fc.property(times, statistics, (samples, statistic) => {
      const threshold = onLatency(`${statistic}<60.12`);
      const states = permutations(samples.map(([, uncertaintyMs]) => uncertaintyMs)).map((subtracted) => {
        const corrected = samples.map(([latencyMs], at): Sample => [Math.max(0, latencyMs - subtracted[at]!), 0]);
        return stateOf(threshold, corrected);
      });
      expect(stateOf(threshold, samples) === 'fail').toBe(!states.includes('pass'));
    });
    await fc.assert(property, cases(150, 82));
  });

  it.each<[Tags, string]>([
    [{}, 'uncertain'],
    [{ name: 'download' }, 'fail'],
    [{ group: 'others' }, 'fail'],
  ])('with the uncertainty of %j is %s', (tags, state) => {
    expect(stateOf(onLatency('max<100'), [SLOW, [90, 85, tags]])).toBe(state);
  });

  it('is not explained by the warm-up', () => {
    expect(stateOf(onLatency('max<100'), [STALLED, SLOW], 1000)).toBe('fail');
    expect(stateOf(onLatency('max<100'), [SLOW, [150, 85]], 1000)).toBe('uncertain');
  });

  it('is explained only by the nodes that it selects', () => {
    const threshold = { ...onLatency('max<100'), nodeLabels: { index: '1' } };
    expect(stateOf(threshold, [STALLED, SLOW])).toBe('fail');
    expect(stateOf(threshold, [SLOW, [150, 85]])).toBe('uncertain');
  });

  it.each(['http_req_duration: min>100', 'http_req_duration: count<1', 'own_time: max<50', 'ep_generator_delay: max<50'])(
    '%s is never uncertain',
    (line) => expect(stateOf(thresholdOf(line), [STALLED])).toBe('fail'),
  );
});

describe('a run with an uncertain miss', () => {
  const runWith = (...others: string[]) =>
    scriptedRun(
      (recorder) => {
        recordRequests(recorder, 'page', 9, 0, 5);
        recordRequests(recorder, 'page', 1, 0, 150);
        recorder.trend(METRIC.latencyUncertainty).record(145);
        recorder.trend(METRIC.generatorDelay).record(12);
      },
      { thresholds: ['p(99)<25', ...others].map((expression) => ({ ...onLatency(expression), abortOnFail: true })) },
    );
  const { summary } = runWith();

  it('is tainted, and says why and what to do', () => {
    expect(summary.verdict).toMatchObject({ exitCode: 116, reasons: [{ code: 'latency-uncertain' }] });
    expect(storyText(summary).text).toMatch(/^inconclusive: http_req_duration p\(99\)<25, measured 150 ms; the generator was too busy/);
    expect(storyText(summary).hint).toContain('more nodes');
    expect(thresholdTable(summary.thresholds).rows[0]![0]).toMatchObject({ text: 'inconclusive' });
    expect(junitText(summary)).toMatch(/failures="1".*<failure message="tainted: .*<skipped message="inconclusive: /s);
  });

  it('is failed and aborted only by another, certain miss', () => {
    const { aggregate, facts, summary: failed } = runWith('med<4');
    expect(failed.verdict).toMatchObject({ exitCode: 99, reasons: [{ code: 'threshold-failed' }, { code: 'latency-uncertain' }] });
    expect(abortingThreshold(aggregate, facts.thresholds, { elapsedMs: 30_000, metrics: httpMetrics })?.expression).toBe('med<4');
  });

  it("shows the delay as the generator's, and not among the metrics of the target", () => {
    expect(plainLines(nodeSection(summary).blocks)[0]).toMatch(/^generator delay p99 12.*; 30 samples could not be timed exactly$/);
    expect(JSON.stringify(summary.categories)).not.toMatch(/ep_generator_delay|ep_latency_uncertainty/);
  });
});

it.each([
  ['http_req_waiting', 'phase', 'uncertain'],
  ['iteration_duration', 'sequence', 'uncertain'],
  ['http_req_duration', 'phase', 'fail'],
  ['http_req_duration', 'sequence', 'fail'],
  ['http_req_service', 'http_req_duration', 'uncertain'],
  ['http_stream_gap', 'http_stream_gap', 'uncertain'],
  ['http_stream_first_event', 'http_stream_gap', 'fail'],
  ['ws_delivery', 'ws_delivery', 'uncertain'],
  ['ws_connecting', 'ws_delivery', 'fail'],
  ['ep_join_duration', 'ws_delivery', 'fail'],
  ['ep_join_duration', 'ws_connecting', 'uncertain'],
  ['hls_req_duration', 'hls_first_frame', 'fail'],
  ['sip_call_setup', 'sip_register_duration', 'fail'],
  ['sip_call_setup', undefined, 'uncertain'],
])('a miss of %s with an uncertainty of the scope %s is: %s', (metric, scope, state) => {
  expect(stateOf(thresholdOf(`${metric}: max<25`), [[90, 85, scope === undefined ? {} : { scope }]])).toBe(state);
});
