// The search for capacity against a queue that is arithmetic, the law against points that were made by it, and what is
// said of both.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../node/base/rng.ts';
import { sizePage } from '../../node/report/page/size-page.ts';
import { answersOf, exitOf, generatorCores } from '../../node/report/size/answers.ts';
import { advance, createSearch, type SearchPorts } from '../../node/report/size/search.ts';
import type { Second, Sizing, Split } from '../../node/report/size/types.ts';
import { fitUsl } from '../../node/report/size/usl.ts';
import { beginWeighing, type WeighingPorts, weigh } from '../../node/report/size/weighing.ts';
import { sizingText } from '../../node/report/size/words.ts';

type Twist = (load: number, atS: number) => Partial<Second>;

/** A queue without a bound, whose latency must stay under 200 ms. */
function searched(capacity: number, twist: Twist = () => ({}), need?: number): Sizing {
  const search = createSearch({ from: 50, upTo: 1000, isWhole: true, precision: 0.05, holdS: 10, patienceS: 60 }, { beginS: 0, fullS: 0 });
  const rng = createRng(capacity);
  const seconds: Second[] = [];
  const ports: SearchPorts = {
    order: () => ({ beginS: seconds.length, fullS: seconds.length }),
    judge(fromS, untilS) {
      const samples = seconds.slice(fromS, untilS).flatMap(({ latencyMs }) => latencyMs ?? []);
      const observed = samples.length === 0 ? null : Math.max(...samples);
      const state = observed === null ? 'no-samples' : observed < 200 ? 'pass' : 'fail';
      return [{ selector: 'wait', expression: 'max<200', unit: 'ms', observed, limit: 200, state, abortOnFail: false }];
    },
  };
  let backlog = 0;
  while (search.ending === null) {
    const { load } = search;
    const throughputPerS = Math.min(capacity, backlog + load);
    backlog += load - throughputPerS;
    const latencyMs = 20 + 10 * rng.float() + (1000 * backlog) / capacity;
    const second = {
      throughputPerS,
      latencyMs,
      active: load,
      started: 0,
      absent: 0,
      cpuCores: 0.05 + load / 1000,
      tainted: [],
      ...twist(load, seconds.length),
    };
    advance(search, seconds.push(second) - 1, second, ports);
  }
  const { steps, ending } = search;
  return {
    sizingVersion: 1,
    scenario: '<b>',
    unit: 'endpoints',
    upTo: 1000,
    ending,
    steps,
    ...answersOf(steps, need),
    generator: null,
    notes: [],
  };
}

describe('the search', () => {
  it.each([37, 101, 333, 399, 950])('finds a capacity of %d, whatever backlog its own steps leave', (capacity) => {
    const { carries, limit } = searched(capacity);
    expect(carries?.load).toBeGreaterThanOrEqual(capacity * 0.95);
    expect(carries?.load).toBeLessThanOrEqual(capacity);
    expect(limit?.load).toBeGreaterThan(capacity);
  });

  it('stays within its bound, and claims no more than that', () => {
    const sizing = searched(5000, undefined, 9000);
    expect(sizing.steps.map(({ load }) => load)).toEqual([50, 100, 200, 400, 800, 1000]);
    expect(sizingText(sizing)).toMatch(/at least 1,000 users.*was not measured/s);
    expect(sizing.need).toMatchObject({ times: { low: null, high: 9 }, throughputPerS: null, isExtrapolated: true });
    expect(exitOf(sizing)).toBe('thresholdFailed');
    expect(generatorCores(sizing.steps, 9000)).toBeCloseTo(9.05);
  });

  it.each<[string, Twist]>([
    ['a cold start', (_, atS) => (atS < 30 ? { latencyMs: 3000 - 95 * atS } : {})],
    ['a hiccup', (_, atS) => (atS === 19 ? { latencyMs: 900 } : {})],
  ])('waits out %s', (_, twist) => expect(searched(5000, twist).limit).toBeNull());

  it('does not blame the target for the generator', () => {
    const sizing = searched(5000, (load) => (load > 300 ? { latencyMs: 900, tainted: ['worker stalled'] } : {}));
    expect(sizingText(sizing)).toMatch(/at least 300 users.*the generator was the limit \(worker stalled\)/s);
    expect(exitOf(sizing)).toBe('generatorOverloaded');
  });

  it('does not count users who are gone as carried', () => {
    const sizing = searched(5000, (load) => ({ absent: load > 300 ? 100 : 0 }));
    expect(sizing).toMatchObject({ carries: { load: 300 }, limit: { why: '100 users had failed or were done' } });
  });

  it('does not draw the law on beyond a hard limit', () => {
    const { fit, need } = searched(390, undefined, 700);
    expect(fit?.misfit).toBeLessThan(0.05);
    expect(need?.throughputPerS).toBeNull();
    expect(searched(5000, undefined, 1500).need?.throughputPerS?.value).toBeCloseTo(1500);
  });

  it('ends when the target hangs for good', () => {
    const sizing = searched(5000, (_, atS) => (atS > 21 ? { latencyMs: null, throughputPerS: 0 } : {}));
    expect(sizing).toMatchObject({ ending: 'not-recovered', carries: { load: 100 }, limit: { why: 'no request succeeds' } });
  });

  it('gives up on what fails at any load', () => {
    const sizing = searched(5000, () => ({ latencyMs: 900 }));
    expect(sizing.steps.map(({ load }) => load)).toEqual([50, 25, 13, 7]);
    expect(exitOf(sizing)).toBe('thresholdFailed');
  });

  it('has a page with the plot, on which names stay text', () => {
    const page = sizePage(searched(333, undefined, 900));
    expect(page).toMatch(/Capacity of &(lt|#60);b.*That is 3 copies of what was tested.*<svg/s);
    expect(page).not.toContain('NaN');
  });
});

describe('weighing types', () => {
  /** Of a hundred users, a caller costs thirty times what a reader does. */
  function weighed(callers: number, noise: number, twist: Twist = () => ({})): Split {
    const rng = createRng(3);
    const loads = new Map<string, number>();
    let atS = 0;
    const order = (load: number, types = ['sip', 'http']) => {
      for (const type of types) loads.set(type, load);
      return { beginS: atS, fullS: atS + 1 };
    };
    const ports: WeighingPorts = { judge: () => [], order, raise: (type, load) => order(load, [type]) };
    const groups = [
      { type: 'sip', share: callers / 100, isWhole: true, cores: 0.03 },
      { type: 'http', share: 1 - callers / 100, isWhole: true, cores: 0.001 },
    ];
    const weighing = beginWeighing({ from: 10, upTo: 100, isWhole: true, precision: 0.05, holdS: 10, patienceS: 60 }, groups, 100, ports);
    for (; weighing.split === null; atS++) {
      const cpuCores = groups.reduce(
        (all, { type, share, cores }) => all + cores * Math.ceil(share * loads.get(type)!),
        0.2 + noise * rng.float(),
      );
      const second = { throughputPerS: 1, latencyMs: 1, active: 1, started: 0, absent: 0, cpuCores, tainted: [] };
      weigh(weighing, atS, { ...second, ...twist(loads.get('sip')!, atS) }, ports);
    }
    return weighing.split;
  }

  it('finds their shares, whatever idle nodes use and however users are rounded', () => {
    const [exact, noisy] = [weighed(5, 0), weighed(5, 0.02)].map((split) => ('shares' in split ? split.shares.get('sip') : undefined));
    expect(exact?.value).toBeCloseTo(150 / 245, 6);
    expect(noisy?.low).toBeLessThan(150 / 245);
    expect(noisy?.high).toBeGreaterThan(150 / 245);
  });

  it.each<[string, Parameters<typeof weighed>]>([
    ['too few users', [1, 0]],
    ['lost in the noise', [5, 1]],
    ['lost in the noise', [5, 0, (_, atS) => ({ cpuCores: 1 + atS / 100 })]],
    ['with sip raised, worker stalled', [5, 0, (load) => ({ tainted: load === 100 ? ['worker stalled'] : [] })]],
  ])('says when it cannot: %s', (why, given) => expect(weighed(...given)).toEqual({ why: expect.stringContaining(why) }));
});

describe('the law', () => {
  const truth = (load: number): number => (90 * load) / (1 + 0.03 * (load - 1) + 0.0001 * load * (load - 1));
  const points = (noise: () => number) =>
    [4, 8, 16, 32, 64, 96, 128].map((load) => ({ load, throughputPerS: truth(load) * (1 + noise()) }));

  it('is found again in its own points, if they are enough', () => {
    const { fit } = fitUsl(points(() => 0))!;
    expect(fit.lambda.value).toBeCloseTo(90);
    expect(fit.sigma.value).toBeCloseTo(0.03, 6);
    expect(fit.peakLoad?.value).toBeCloseTo(Math.sqrt(9700));
    expect(fitUsl(points(() => 0).slice(3))).toBeNull();
  });

  it('names no peak below a load of one', () => {
    expect(fitUsl([4, 8, 16, 32, 64].map((load) => ({ load, throughputPerS: 1000 / load })))?.fit.peakLoad).toBeNull();
  });

  it('predicts nothing of a target that stopped answering', () => {
    const rest = { outcome: 'held', why: '', fromS: 0, untilS: 1, latencyMs: 1, cpuCores: 1, thresholds: [] } as const;
    const held = points(() => 0).map((point) => ({ ...rest, ...point }));
    expect(answersOf(held, 200).need?.throughputPerS?.value).toBeCloseTo(truth(200));
    expect(answersOf([...held, { ...rest, outcome: 'broke', load: 200, throughputPerS: 0 }], 200).need?.throughputPerS).toBeNull();
  });

  it('has intervals that mostly hold the truth beyond the points', () => {
    const rng = createRng(7);
    const estimates = Array.from({ length: 10 }, () => fitUsl(points(() => 0.06 * (rng.float() - 0.5)))!.throughputAt(200));
    const good = estimates.filter(({ low, high }) => low < truth(200) && truth(200) < high && high < 1.5 * low);
    expect(good.length).toBeGreaterThanOrEqual(8);
  });
});
