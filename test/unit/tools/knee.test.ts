// Checks the rule by which the benchmark knee scores the summary of a ramp.

import { expect, it } from 'vitest';
import { mistakesOf, RAMPS } from '../../../tools/bench/results/knee/ramps.ts';
import type { Finding, Knee, ScoredSummary } from '../../../tools/bench/shared/scored-runs.ts';

const KNOWN_LOAD = 20;

const finding = (kind: string, ...resources: string[]): Finding => ({ kind, text: '', requests: [], hosts: [], resources });
const summary = (load: number, unit: Knee['unit'], ...findings: Finding[]): ScoredSummary => ({
  ramps: [{ outcome: 'knee', load, unit }],
  findings,
});
const fullPool = finding('knee', 'pool_busy');

it.each<[string, ScoredSummary, string[]]>([
  ['pool', summary(17, 'users', fullPool), []],
  ['pool', summary(23, 'users', finding('saturation', 'host_cpu'), fullPool), []],
  ['pool', summary(16, 'users', fullPool), ['the knee is at 16 users']],
  ['pool', summary(24, 'users', fullPool), ['the knee is at 24 users']],
  ['pool', summary(20, 'arrivals', fullPool), ['the knee is at 20 arrivals']],
  ['pool', summary(20, 'users', finding('knee', 'host_cpu')), ['no resource matches /pool_/']],
  ['pool', summary(20, 'users', finding('saturation', 'pool_busy')), ['no finding states the knee']],
  ['pool', { findings: [fullPool] }, ['there is no knee']],
  ['lock', summary(20, 'arrivals', finding('knee')), []],
  ['healthy-mix', {}, []],
  ['healthy-mix', { findings: [fullPool] }, ['a healthy run has a finding']],
  ['healthy-mix', summary(20, 'users'), ['a healthy run has a knee']],
])('scores the summary of %s (%#)', (name, scored, mistakes) => {
  expect(mistakesOf(scored, RAMPS[name]!.limit, KNOWN_LOAD)).toEqual(mistakes);
});
