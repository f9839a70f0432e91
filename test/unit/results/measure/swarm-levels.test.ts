// Tests what a summary shows of a swarm-wide gauge, and windows that overlap or stall.

import { expect, it } from 'vitest';
import { evaluateThresholds } from '../../../../node/results/judge/threshold-eval.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { selectMetric } from '../../../../node/results/measure/aggregate-query.ts';
import type { MetricDeclaration } from '../../../../node/stats/stats-types.ts';
import { thresholdOf } from '../../../support/results/scripted-run.ts';
import { makeWindow } from '../../../support/results/windows.ts';

const OWN_GAUGE: MetricDeclaration = { name: 'rooms_open', kind: 'gauge', unit: 'count', help: '' };
const SWARM_GAUGE: MetricDeclaration = { ...OWN_GAUGE, isSwarmWide: true };

type Reading = readonly [node: string, startS: number, level: number, durationS?: number];

function aggregateOf(readings: readonly Reading[], declared = SWARM_GAUGE) {
  const aggregate = createAggregate({ isWinner: () => true, metrics: () => [declared] });
  for (const [index, [node, startS, gauge, durationS = 1]] of readings.entries())
    addWindowToAggregate(aggregate, node, makeWindow({ number: index + 1, startMs: 1000 * startS, durationMs: 1000 * durationS, gauge }));
  return aggregate;
}

const steady = (node: string, fromS: number, seconds: number, level = 4): Reading[] =>
  Array.from({ length: seconds }, (_, index) => [node, fromS + index, level]);
const TWO_NODES = [...steady('a', 0.2, 10), ...steady('b', 0.7, 10)];

it.each<[string, Reading[], number[]]>([
  ['two nodes', TWO_NODES, [8, 8]],
  ['windows that are still arriving', [...steady('a', 0.2, 10), ...steady('b', 0.7, 7)], [8, 8]],
  ['overlapping windows', [...TWO_NODES, ['a', 5.1, 4]], [8, 8]],
  ['a node that is lost', [...steady('a', 0, 20), ...steady('b', 0, 5)], [4, 8]],
  ['load that moves away from a stalled node', [['a', 0, 4, 20], ...steady('b', 15, 5)], [4, 4]],
  ['a long time at zero', [...steady('a', 0, 2), ...steady('a', 2, 600, 0), ...steady('a', 602, 2)], [0, 4]],
])('finds the extremes with %s', (_, readings, [min, max]) => {
  expect(selectMetric(aggregateOf(readings), 'rooms_open', {})).toMatchObject({ min, max });
});

it('leaves other gauges as they are', () => {
  expect(selectMetric(aggregateOf(TWO_NODES, OWN_GAUGE), 'rooms_open', {})).toEqual({ kind: 'gauge', value: 8, min: 4, max: 4 });
});

it.each([
  ['max>=8', 'pass', 8],
  ['max>=9', 'fail', 8],
  ['max<=4', 'fail', 8],
  ['max<=8', 'pass', 8],
  ['min>=8', 'pass', 8],
  ['value<=4', 'fail', 8],
])('evaluates %s with four on each of two nodes', (expression, ...expected) => {
  const context = { elapsedMs: 10_000, metrics: [SWARM_GAUGE] };
  const [result] = evaluateThresholds(aggregateOf(TWO_NODES), [thresholdOf(`rooms_open: ${expression}`)], context);
  expect([result?.state, result?.observed]).toEqual(expected);
});
