// Checks the rule by which the benchmark planted-causes scores the findings of a run.

import { expect, it } from 'vitest';
import { DEFECTS, mistakesOf } from '../../../tools/bench/results/planted-causes/defects.ts';
import type { Finding } from '../../../tools/bench/shared/scored-runs.ts';

const finding = (names: Partial<Finding>): Finding => ({ text: '', requests: [], hosts: [], resources: [], ...names });
const fullPool = finding({ requests: ['list'], hosts: ['app2'], resources: ['pool_waiting'] });

it.each<[string, Finding[], string[]]>([
  ['full-pool', [fullPool], []],
  ['full-pool', [], ['there is no finding']],
  ['full-pool', [finding({ hosts: ['app2'] }), fullPool], ['no resource matches /pool_/']],
  ['full-pool', [{ ...fullPool, hosts: ['app1', 'app2'] }], ['app1 is wrongly named']],
  ['slow-query', [finding({ requests: ['list'], hosts: ['data'] })], ['search is not named', 'list is wrongly named']],
  ['pool-in-ramp', [{ ...fullPool, text: 'Above about 50 users, the pool was full.' }], []],
  ['pool-in-ramp', [{ ...fullPool, text: 'From 00:32, the pool was full.' }], ['the text does not match /\\d users/']],
  ['healthy-1', [], []],
  ['healthy-1', [fullPool], ['a healthy run has a finding']],
])('scores the findings of %s (%#)', (name, findings, mistakes) => {
  expect(mistakesOf(findings, DEFECTS[name])).toEqual(mistakes);
});
