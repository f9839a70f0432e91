// Tests the capacity search against a simulated queue, the Universal Scalability Law fit against points that it
// generated, and the text of both reports.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../../../../node/base/rng.ts';
import { visitMetrics } from '../../../../../node/endpoints/webrtc/metrics.ts';
import { callMetrics } from '../../../../../node/protocols/calls/metrics.ts';
import {
  advanceCpuProfiling,
  type CpuProfilingPorts,
  startCpuProfiling,
} from '../../../../../node/results/explain/capacity/cpu-profiling.ts';
import { streamSamplesOf } from '../../../../../node/results/explain/capacity/delivery.ts';
import { generatorCores, searchResultsOf, sizingExitOf } from '../../../../../node/results/explain/capacity/results.ts';
import { advanceSearch, createSearchState } from '../../../../../node/results/explain/capacity/search.ts';
import { evaluateInterval } from '../../../../../node/results/explain/capacity/seconds.ts';
import { formatEvaluatedThreshold } from '../../../../../node/results/explain/capacity/trial.ts';
import type { CpuSplit, EvaluatedThreshold, SearchPorts, Sizing, SwarmSecond } from '../../../../../node/results/explain/capacity/types.ts';
import { fitUsl } from '../../../../../node/results/explain/capacity/usl.ts';
import { sizePage } from '../../../../../node/results/present/html/size-page.ts';
import { formatSizing } from '../../../../../node/results/present/view/capacity.ts';
import { sum } from '../../../../../node/stats/numbers.ts';
import { makeWindow } from '../../../../support/results/windows.ts';

type SecondOverride = (load: number, atS: number) => Partial<SwarmSecond>;

type Evaluator = (seconds: readonly SwarmSecond[]) => EvaluatedThreshold;

const byLatency: Evaluator = (seconds) => {
  const samples = seconds.flatMap(({ latencyMs }) => latencyMs ?? []);
  const observed = samples.length === 0 ? null : Math.max(...samples);
  const state = observed === null ? 'no-samples' : observed < 200 ? 'pass' : 'fail';
  return { selector: 'wait', expression: 'max<200', unit: 'ms', observed, limit: 200, state, abortOnFail: false };
};

const byFailures: Evaluator = (seconds) => {
  const samples = sum(seconds.map(({ started }) => started));
  const observed = samples === 0 ? null : sum(seconds.map(({ failed }) => failed)) / samples;
  const state = observed === null ? 'no-samples' : observed < 0.01 ? 'pass' : 'fail';
  return { selector: 'failed', expression: 'rate<1%', unit: 'percent', observed, limit: 0.01, state, abortOnFail: false, samples };
};

/** Simulates callers that dial once and stay. The bridge rejects callers beyond its port count or, if `crashes` is set, drops all calls. */
function bridge(ports: number, crashes: boolean): SecondOverride {
  let [planned, active] = [0, 0];
  return (load) => {
    const started = Math.max(0, load - planned);
    const attempting = Math.min(load, active + started);
    planned = load;
    active = crashes && attempting > ports ? 0 : Math.min(ports, attempting);
    return { started, active, failed: attempting - active, absent: load - active, throughputPerS: 0, latencyMs: started > 0 ? 20 : null };
  };
}

/** Runs a search against an unbounded queue whose latency must stay below 200 ms. */
function runSearch(capacity: number, override: SecondOverride = () => ({}), need?: number, evaluator = byLatency, holdS = 10): Sizing {
  const search = createSearchState({ from: 50, upTo: 1000, isWhole: true, precision: 0.05, holdS, patienceS: 60 }, { beginS: 0, fullS: 1 });
  const rng = createRng(capacity);
  const seconds: SwarmSecond[] = [];
  const ports: SearchPorts = {
    setLoad: () => ({ beginS: seconds.length, fullS: seconds.length + 1 }),
    evaluate: (fromS, untilS) => [evaluator(seconds.slice(fromS, untilS))],
  };
  let backlog = 0;
  while (search.ending === null) {
    const { load } = search.trial;
    const throughputPerS = Math.min(capacity, backlog + load);
    backlog += load - throughputPerS;
    const latencyMs = 20 + 10 * rng.float() + (1000 * backlog) / capacity;
    const second = {
      throughputPerS,
      latencyMs,
      active: load,
      started: 0,
      failed: 0,
      absent: 0,
      cpuCores: 0.05 + load / 1000,
      tainted: [],
      ...override(load, seconds.length),
    };
    advanceSearch(search, seconds.push(second) - 1, second, ports);
  }
  const { steps, ending } = search;
  return {
    sizingVersion: 1,
    scenario: '<b>',
    unit: 'endpoints',
    upTo: 1000,
    ending,
    steps,
    ...searchResultsOf(steps, need),
    generator: null,
    notes: [],
  };
}

describe('the search', () => {
  it.each([
    [0.5, 0, 'audio-in of phones was delivered for only 50.0 % of the expected time'],
    [0.97, 0.05, 'audio-in of phones was lost in'],
    [0.97, 0, 'wait max<200'],
  ])('stops where streams are delivered at %d and lost at %d per second: %s', (ratio, lossPerS, why) => {
    const tags = { group: 'phones', stream: 'audio-in' };
    const { carries, limit } = runSearch(800, (load) => {
      const [pass, sum] = load > 300 ? [load * 1000 * ratio, load * lossPerS] : [load * 1000, 0];
      const delivered = { metric: 'ep_delivered', tags, data: { kind: 'rate', pass, total: load * 1000 } } as const;
      const lost = { metric: 'ep_streams', tags: { ...tags, outcome: 'stopped' }, data: { kind: 'counter', sum } } as const;
      return { streams: streamSamplesOf({ series: [delivered, lost] }, 1) };
    });
    expect(limit).toMatchObject({ outcome: 'broke', why: expect.stringContaining(why) });
    expect(carries!.load > 300).toBe(why.startsWith('wait'));
  });

  it.each([37, 101, 333, 399, 950])('finds a capacity of %d despite the backlog that its own steps leave', (capacity) => {
    const { carries, limit } = runSearch(capacity);
    expect(carries?.load).toBeGreaterThanOrEqual(capacity * 0.95);
    expect(carries?.load).toBeLessThanOrEqual(capacity);
    expect(limit?.load).toBeGreaterThan(capacity);
  });

  it('blames the generator for a miss that the uncertainty of the latencies can explain', () => {
    const { limit } = runSearch(333, undefined, undefined, (seconds) => {
      const result = byLatency(seconds);
      return { ...result, isUncertain: result.state === 'fail' };
    });
    expect(limit).toMatchObject({ outcome: 'generator', why: expect.stringContaining('the generator was too busy') });
  });

  it('stays within its upper limit and claims no more than that', () => {
    const sizing = runSearch(5000, undefined, 9000);
    expect(sizing.steps.map(({ load }) => load)).toEqual([50, 100, 200, 400, 800, 1000, 1000]);
    expect(formatSizing(sizing)).toMatch(/at least 1,000 users.*was not measured/s);
    expect(sizing.need).toMatchObject({ times: { low: null, high: 9 }, throughputPerS: null, isExtrapolated: true });
    expect(sizingExitOf(sizing)).toBe('thresholdFailed');
    expect(generatorCores(sizing.steps, 9000)).toBeCloseTo(9.05);
  });

  it.each<[string, SecondOverride]>([
    ['a cold start', (_, atS) => (atS < 30 ? { latencyMs: 3000 - 95 * atS } : {})],
    ['a latency spike', (_, atS) => (atS === 19 ? { latencyMs: 900 } : {})],
  ])('waits out %s', (_, override) => expect(runSearch(5000, override).limit).toBeNull());

  it.each([15, 45])('is not misled by the quiet periods between failures every %d s', (everyS) => {
    const sizing = runSearch(5000, (load, atS) => ({ started: load, failed: atS % everyS >= everyS - 2 ? load : 0 }), 20, byFailures);
    expect(formatSizing(sizing)).toMatch(/did not hold at any tested load.*held for 10 s, but not when repeated/s);
    expect(sizingExitOf(sizing)).toBe('thresholdFailed');
  });

  it.each([
    [0.02, 'thresholdFailed'],
    [0.002, 'pass'],
  ])('distinguishes a random failure rate of %f from 0.01', (share, exit) => {
    const rng = createRng(1);
    const override: SecondOverride = () => ({ started: 10, failed: Number(rng.float() < 10 * share) });
    for (let round = 0; round < 2; round++) expect(sizingExitOf(runSearch(5000, override, undefined, byFailures))).toBe(exit);
  });

  it('does not confirm a rate from too few samples', () => {
    const sizing = runSearch(5000, () => ({ started: 1 }), 20, byFailures);
    expect(formatSizing(sizing)).toMatch(/may sustain 1,000 users.*0 % of 120: too few/s);
    expect(sizingExitOf(sizing)).toBe('thresholdFailed');
  });

  it.each([
    ['failures', false, byFailures, /sustains 11 users, but not 12/],
    // Without a threshold on failures, one failed user of 12 is within the limit of a run.
    ['setup time', false, byLatency, /sustains 12 users, but not 13.*held, but without 1 of the users/s],
    ['failures, when overload drops all calls', true, byFailures, /sustains 11 users, but not 12/],
  ])('sizes long-lived calls by %s', (_, crashes, evaluator, finding) => {
    const sizing = runSearch(5000, bridge(11, crashes), undefined, evaluator);
    expect(formatSizing(sizing)).toMatch(finding);
    expect(sizingExitOf(sizing)).toBe('pass');
  });

  it.each([
    ['call_failed', 'h323_call_failed', 'h323_calls', { kind: 'counter', sum: 200 }],
    ['webrtc_dropped', 'webrtc_dropped', 'webrtc_join_failed', { kind: 'rate', pass: 0, total: 200 }],
  ] as const)('counts calls that are still active as successful in %s', (metric, ended, begun, data) => {
    const series = [
      { metric: begun, tags: {}, data },
      { metric: ended, tags: {}, data: { kind: 'rate', pass: 1, total: 1 } },
    ] as const;
    const window = { ...makeWindow({ number: 1 }), startMs: 0, series };
    const thresholdText = { selectorText: metric, expressionText: 'rate<0.01', abortOnFail: false, delayAbortEvalMs: 0 };
    const thresholds = [{ ...thresholdText, metric, tags: {}, aggregation: { name: 'rate' }, operator: '<', limit: 0.01 }] as const;
    const metrics = [...callMetrics('h323', { answer: '', ringing: '', request: '' }), ...visitMetrics];
    expect(evaluateInterval([{ node: 'a', window }], { thresholds, metrics }, 0, 1000)).toMatchObject([{ observed: 0.005, state: 'pass' }]);
  });

  it('does not attribute a generator limit to the target', () => {
    const sizing = runSearch(5000, (load) => (load > 300 ? { latencyMs: 900, tainted: ['worker stalled'] } : {}));
    expect(formatSizing(sizing)).toMatch(/at least 300 users.*the generator was the limit \(worker stalled\)/s);
    expect(sizingExitOf(sizing)).toBe('generatorOverloaded');
  });

  it('repeats a step that a passing delay of the generator has tainted, if a higher load has broken the target', () => {
    let taintedSeconds = 0;
    const sizing = runSearch(333, (load) => (load === 300 && taintedSeconds++ < 20 ? { tainted: ['media sent late'] } : {}));
    expect(sizing.steps.filter(({ load }) => load === 300).map(({ outcome }) => outcome)).toEqual(['generator', 'held']);
    expect(sizing.limit?.outcome).toBe('broke');
  });

  it('does not count absent users as sustained', () => {
    const sizing = runSearch(5000, (load) => ({ absent: load > 300 ? 100 : 0 }));
    expect(sizing).toMatchObject({ carries: { load: 300 }, limit: { why: '100 users had failed or finished' } });
  });

  it('does not extrapolate the model beyond a hard limit', () => {
    const { fit, need } = runSearch(390, undefined, 700);
    expect(fit?.misfit).toBeLessThan(0.05);
    expect(need?.throughputPerS).toBeNull();
    expect(runSearch(5000, undefined, 1500).need?.throughputPerS?.value).toBeCloseTo(1500);
  });

  it('ends when the target hangs permanently', () => {
    const sizing = runSearch(5000, (_, atS) => (atS > 21 ? { latencyMs: null, throughputPerS: 0 } : {}));
    expect(sizing).toMatchObject({ ending: 'not-recovered', carries: { load: 100 }, limit: { why: 'no request succeeds' } });
  });

  it.each([4, 6])('does not take a pause between sparse calls for a hang, with a hold of %d s', (holdS) => {
    const sparseCalls: SecondOverride = (_, atS) => ({ throughputPerS: atS % 17 < 9 ? 1 : 0 });
    const { steps, carries } = runSearch(5000, sparseCalls, undefined, byLatency, holdS);
    expect(steps.map(({ why }) => why).join()).not.toContain('no request succeeds');
    expect(carries?.load).toBe(1000);
  });

  it('gives up on a target that fails at any load', () => {
    const sizing = runSearch(5000, () => ({ latencyMs: 900 }));
    expect(sizing.steps.map(({ load }) => load)).toEqual([50, 25, 13, 7]);
    expect(sizingExitOf(sizing)).toBe('thresholdFailed');
  });

  it('renders a page with the plot and escapes names', () => {
    const page = sizePage(runSearch(333, undefined, 900));
    expect(page).toMatch(/Capacity of &(lt|#60);b.*That is 3 copies of the tested system.*<svg/s);
    expect(page).not.toContain('NaN');
  });
});

describe('measuring the cost per endpoint type', () => {
  /** Simulates 100 users, where a SIP caller costs 30 times as much as an HTTP user. */
  function profileCpu(callers: number, noise: number, override: SecondOverride = () => ({})): CpuSplit {
    const rng = createRng(3);
    const loads = new Map<string, number>();
    let atS = 0;
    const setLoad = (load: number, types = ['sip', 'http']) => {
      for (const type of types) loads.set(type, load);
      return { beginS: atS, fullS: atS + 1 };
    };
    const ports: CpuProfilingPorts = { evaluate: () => [], setLoad, raise: (type, load) => setLoad(load, [type]) };
    const groups = [
      { type: 'sip', share: callers / 100, isWhole: true, cores: 0.03 },
      { type: 'http', share: 1 - callers / 100, isWhole: true, cores: 0.001 },
    ];
    const profiling = startCpuProfiling(
      { from: 10, upTo: 100, isWhole: true, precision: 0.05, holdS: 10, patienceS: 60 },
      groups,
      100,
      ports,
    );
    for (; profiling.split === null; atS++) {
      const cpuCores = groups.reduce(
        (all, { type, share, cores }) => all + cores * Math.ceil(share * loads.get(type)!),
        0.2 + noise * rng.float(),
      );
      const second = { throughputPerS: 1, latencyMs: 1, active: 1, started: 0, failed: 0, absent: 0, cpuCores, tainted: [] };
      advanceCpuProfiling(profiling, atS, { ...second, ...override(loads.get('sip')!, atS) }, ports);
    }
    return profiling.split;
  }

  it('finds the cost fractions regardless of idle CPU and rounding of user counts', () => {
    const [exact, noisy] = [profileCpu(5, 0), profileCpu(5, 0.02)].map((split) =>
      'shares' in split ? split.shares.get('sip') : undefined,
    );
    expect(exact?.value).toBeCloseTo(150 / 245, 6);
    expect(noisy?.low).toBeLessThan(150 / 245);
    expect(noisy?.high).toBeGreaterThan(150 / 245);
  });

  it.each<[string, Parameters<typeof profileCpu>]>([
    ['too few users', [1, 0]],
    ['within the measurement noise', [5, 1]],
    ['within the measurement noise', [5, 0, (_, atS) => ({ cpuCores: 1 + atS / 100 })]],
    ['with sip raised, worker stalled', [5, 0, (load) => ({ tainted: load === 100 ? ['worker stalled'] : [] })]],
  ])('explains why it cannot: %s', (why, args) => expect(profileCpu(...args)).toEqual({ why: expect.stringContaining(why) }));
});

describe('the USL fit', () => {
  const trueThroughput = (load: number): number => (90 * load) / (1 + 0.03 * (load - 1) + 0.0001 * load * (load - 1));
  const points = (noise: () => number) =>
    [4, 8, 16, 32, 64, 96, 128].map((load) => ({ load, throughputPerS: trueThroughput(load) * (1 + noise()) }));

  it('recovers the parameters from enough exact points', () => {
    const { fit } = fitUsl(points(() => 0))!;
    expect(fit.lambda.value).toBeCloseTo(90);
    expect(fit.sigma.value).toBeCloseTo(0.03, 6);
    expect(fit.peakLoad?.value).toBeCloseTo(Math.sqrt(9700));
    expect(fitUsl(points(() => 0).slice(3))).toBeNull();
  });

  it('reports no peak below a load of one', () => {
    expect(fitUsl([4, 8, 16, 32, 64].map((load) => ({ load, throughputPerS: 1000 / load })))?.fit.peakLoad).toBeNull();
  });

  it('makes no prediction for a target that stopped responding', () => {
    const rest = {
      outcome: 'held',
      why: '',
      isConfirmation: true,
      fromS: 0,
      untilS: 1,
      latencyMs: 1,
      cpuCores: 1,
      thresholds: [],
    } as const;
    const held = points(() => 0).map((point) => ({ ...rest, ...point }));
    expect(searchResultsOf(held, 200).need?.throughputPerS?.value).toBeCloseTo(trueThroughput(200));
    expect(searchResultsOf([...held, { ...rest, outcome: 'broke', load: 200, throughputPerS: 0 }], 200).need?.throughputPerS).toBeNull();
  });

  it('has confidence intervals that mostly contain the true extrapolated value', () => {
    const rng = createRng(7);
    const estimates = Array.from({ length: 10 }, () => fitUsl(points(() => 0.06 * (rng.float() - 0.5)))!.throughputAt(200));
    const covering = estimates.filter(({ low, high }) => low < trueThroughput(200) && trueThroughput(200) < high && high < 1.5 * low);
    expect(covering.length).toBeGreaterThanOrEqual(8);
  });
});

describe('the answer of a search by meetings', () => {
  const sizing: Sizing = { ...runSearch(300), unit: 'meetings', meetingSize: 10 };
  const answerOf = (changes: Partial<Sizing>): string => formatSizing({ ...sizing, ...changes }).split('\n')[0]!;
  const limit = { ...sizing.limit!, causes: ['reset', 'audio-choppy'] };
  const capacity = `The target sustains ${sizing.carries?.load} meetings of 10; above that,`;

  it('names the errors if no load held', () => {
    const text = formatSizing({ ...sizing, carries: null, fit: null, limit: { ...limit, causes: ['status-603'] } });
    expect(text).toMatch(/did not hold at any tested load\n.* Errors: status-603\./);
    expect(text).not.toContain('Scalability');
  });

  it('names the symptom and the exhausted resource', () => {
    const cpu = { resource: 'cpu', host: 'bridge-1', metric: 'host_cpu', tags: {}, unit: 'percent', value: 1, text: 'Full.' } as const;
    const bottleneck = { load: limit.load, isMeasured: true, resources: [cpu], leftOut: 0 };
    expect(answerOf({ limit, bottleneck })).toBe(`${capacity} audio became choppy, and the CPU of bridge-1 was full`);
  });

  it('names the status with which the target rejected users', () => {
    const rejected = { ...limit, thresholds: [], causes: ['status-503'] };
    expect(answerOf({ limit: rejected })).toBe(`${capacity} the target rejected users (status-503)`);
  });

  it('prefers the threshold that failed, and quotes one that it cannot describe', () => {
    const thresholds = limit.thresholds.map((each) => ({ ...each, selector: 'meeting_delay{group:phones}' }));
    expect(answerOf({ limit: { ...limit, thresholds } })).toBe(`${capacity} audio arrived late`);
    expect(answerOf({})).toContain('wait max<200');
  });

  it('names the symptom of the threshold that decided the step, when another one failed too', () => {
    const heard = { ...limit.thresholds[0]!, selector: 'meeting_heard' };
    const delay = { ...limit.thresholds[0]!, selector: 'meeting_delay' };
    const step = { ...limit, thresholds: [heard, delay], why: formatEvaluatedThreshold(delay) };
    expect(answerOf({ limit: step })).toBe(`${capacity} audio arrived late`);
  });
});

it('calls the target intermittent only if the target failed a repeated step', () => {
  const sizing = runSearch(300);
  const textAfter = (outcome: 'broke' | 'generator'): string =>
    formatSizing({ ...sizing, steps: [sizing.steps[0]!, { ...sizing.steps[0]!, outcome }] });
  expect(textAfter('broke')).toContain('the target fails intermittently');
  expect(textAfter('generator')).not.toContain('the target fails intermittently');
});
