// Tests which errors are attributed to a node, and that chance, placement and timing are not.

import { expect, it } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { withErrorTroubles } from '../../../../node/results/measure/node-errors.ts';
import { FailingRows } from '../../../../node/runtime/worker/failing-rows.ts';
import { concentratedKeys } from '../../../../node/stats/concentration.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { troubleSentences } from '../../../../node/stats/trouble-sentences.ts';

const health = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };

interface NodeRun {
  readonly group?: string;
  readonly owned?: number;
  readonly cause?: string;
  /** The number of endpoints that have the errors, if each keeps a data row. */
  readonly rows?: number;
  readonly fromS?: number;
  readonly toS?: number;
  readonly errorsAt?: (second: number) => number;
}

function sentencesOf(runs: readonly NodeRun[]): string[] {
  const aggregate = createAggregate({ isWinner: () => true });
  const nodes = runs.map(({ group = 'users', owned = 10, cause = 'refused', rows = 0, fromS = 0, toS = 20, errorsAt }, index) => {
    const node = `n${index}`;
    const statistics = createStatistics();
    const failingRows = new FailingRows(statistics.tagged({ group }));
    for (let second = fromS; second < toS; second++) {
      const count = errorsAt?.(second) ?? 0;
      const errors = count === 0 ? [] : [{ side: 'target' as const, group, cause, count, example: '' }];
      for (let endpointIndex = 0; endpointIndex < rows; endpointIndex++) failingRows.add(cause, endpointIndex);
      const load = [{ group, owned, active: owned, started: 0, finished: 0, failed: 0, claims: [] }];
      addWindowToAggregate(aggregate, node, {
        number: second + 1,
        startMs: second * 1000,
        durationMs: 1000,
        series: statistics.snapshot().series,
        errors,
        load,
        health,
      });
    }
    return { node, name: node };
  });
  return troubleSentences(withErrorTroubles(nodes, aggregate.nodeErrors));
}

const failing = { errorsAt: () => 20 };

it.each<[string, NodeRun[]]>([
  ['n1 had all', [{}, failing]],
  ['n1 had all', [{}, { ...failing, rows: 10 }]],
  ['n1 had all', [{ owned: 500 }, { ...failing, owned: 500, rows: 100 }]],
  ['n0, n2 had all', [failing, {}, failing, {}]],
  ['n0 had most', [failing, { errorsAt: (second) => second % 2 }, {}]],
])('reports that %s of the errors', (start, runs) => {
  expect(sentencesOf(runs)).toEqual([`${start} of the 'refused' errors of group users, which other nodes also ran`]);
});

it.each<[string, NodeRun[]]>([
  ['every node has them', [failing, failing, failing]],
  ['only one node runs the group', [failing, { group: 'others' }]],
  ['one node has nearly all endpoints', [{ ...failing, owned: 5000 }, { owned: 1 }]],
  ['a few data rows have them all', [{ ...failing, rows: 2 }, {}, {}]],
  ['its shards have run out of rows', [{ ...failing, cause: 'data-exhausted' }, {}, {}]],
  ['there are few', [{ errorsAt: (second) => (second === 5 ? 4 : 0) }, {}, {}]],
  ['the other node joined after them', [{ errorsAt: (second) => (second < 5 ? 100 : 0) }, { fromS: 6 }]],
  ['the windows of the other node are in transit', [{ errorsAt: (second) => (second === 19 ? 500 : 0) }, {}]],
])('names no node for errors if %s', (_, runs) => {
  expect(sentencesOf(runs)).toEqual([]);
});

it('finds no concentration in events that are spread at random', () => {
  const rng = createRng(1);
  for (let trial = 0; trial < 2000; trial++) {
    const counts = Array.from({ length: 2 + rng.below(50) }, () => ({ count: 0, exposure: 1 }));
    for (let left = rng.below(40); left > 0; left--) counts[rng.below(counts.length)]!.count += 1;
    expect(concentratedKeys(new Map(counts.entries()))).toEqual([]);
  }
});

it('describes the troubles of a large swarm in a few lines, without control characters', () => {
  const nodes = Array.from({ length: 1000 }, (_, index) => ({
    name: `n${index}`,
    troubles: ['lost \u001b[2J\nit', `had problem ${index}`],
  }));
  const sentences = troubleSentences(nodes);
  expect(sentences[0]).toBe('n0, n1, n10, n100 and 996 more nodes lost \ufffd[2J it');
  expect(sentences).toHaveLength(7);
});
