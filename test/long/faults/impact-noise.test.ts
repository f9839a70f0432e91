// Measures the false positive and false negative rates of fault impact detection over many seeded runs.

import { expect, it } from 'vitest';
import { injectionOf, summaryOf, type TrafficSecond, traffic, UNAFFECTED_PROFILES } from '../../support/faults/fault-run.ts';

const SEEDS = 200;
const impactsOf = (trafficAt: (second: number) => TrafficSecond) =>
  Array.from(
    { length: SEEDS },
    (_, seed) => summaryOf(traffic('east', seed, trafficAt), { injections: [injectionOf('f', 30, 45)] }).faults!.plays[0]!.impact!,
  );

it.each(Object.entries(UNAFFECTED_PROFILES))('reports an impact in at most 3%% of unaffected runs: %s', (_name, trafficAt) => {
  expect(impactsOf(trafficAt).filter(({ outcome }) => outcome !== 'unfelt').length).toBeLessThanOrEqual(SEEDS * 0.03);
});

it.each([{ latencyMs: 150 }, { errorRate: 0.3 }, { perS: 0 }])('detects the end of %o within 2 s in 95 of 100 runs', (effect) => {
  const impacts = impactsOf((second) => ({ errorRate: 0.01, ...(second >= 30 && second < 50 ? effect : {}) }));
  expect(impacts.filter(({ recoveryMs }) => Math.abs((recoveryMs ?? 0) - 5000) > 2000).length).toBeLessThanOrEqual(SEEDS * 0.05);
});
