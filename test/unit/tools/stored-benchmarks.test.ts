// Tests which benchmarks have stored results, and how the benchmarks page and the README show them.

import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import { findBenchmarks, PUBLISHED, type StoredResults } from '../../../tools/bench/stored-results.ts';
import { chartOf } from '../../../tools/bench/swarm/peers/chart.ts';
import { mergeRows, resultRowOf } from '../../../tools/bench/swarm/peers/table.ts';
import type { ResultRow } from '../../../tools/bench-helpers.ts';
import { benchmarksText, readResults } from '../../../tools/docs/benchmarks.ts';
import { describeRatio, HEADLINES, rowOf as headlineRowOf, withHeadlines } from '../../../tools/docs/headlines.ts';
import { read, root } from '../../support/docs/pages.ts';

it('every benchmark is either published or listed as a guard', () => {
  const section = /^## Guards$[^#]*(?:#\S[^#]*)*/m.exec(read('docs/develop/benchmarking.md'))?.[0] ?? '';
  const guards = [...section.matchAll(/^\| `([\w-]+)` \|/gm)].map(([, name]) => name);
  expect([...PUBLISHED, ...guards].sort()).toEqual([...findBenchmarks().keys()]);
});

it('--save refuses a guard before it runs anything', () => {
  const { status, stdout, stderr } = spawnSync(process.execPath, ['tools/bench.ts', 'seeds', '--save'], { cwd: root, encoding: 'utf8' });
  expect({ status, stdout }).toEqual({ status: EXIT.badConfiguration, stdout: '' });
  expect(stderr).toContain('not for guards: seeds');
});

describe('the stored results', () => {
  const results = readResults();

  it('are those of the published benchmarks', () => {
    expect(readdirSync(join(root, 'tools/bench/latest')).sort()).toEqual(PUBLISHED.map((name) => `${name}.json`).sort());
  });

  it.each([...results])('of %s have a commit, a machine, flags and rows', (_, result) => {
    expect(result).toEqual({
      commit: expect.stringMatching(/^[0-9a-f]{8,}(-dirty)?$/),
      machine: expect.any(String),
      flags: expect.any(String),
      rows: expect.arrayContaining([expect.anything()]),
    });
  });

  it('have the rows that the README selects', () => {
    expect(HEADLINES.filter((headline) => headlineRowOf(headline, results)?.ratio === undefined)).toEqual([]);
  });
});

describe('the pages', () => {
  const resultsOf = (name: string, rows: ResultRow[], flags = ''): StoredResults =>
    new Map([[name, { flags, machine: '2 cores', commit: 'abcd1234', rows }]]);

  it('show a result with its origin and its method', () => {
    const text = benchmarksText(resultsOf('ws-hold', [{ measurement: 'viewers', result: '7' }], '--quick'));
    expect(text).toContain('| Viewers | 7 |\n\n*Machine 1, commit abcd1234, with `--quick`.*\n\nRuns a webcast');
    expect(text).toContain('### peers\n\n*No result is stored.*');
  });

  it('show only the stored rows in the README, as rounded ratios', () => {
    const peer = { name: 'SIPp', values: [1000, 1000, 1000] };
    const row = { part: 'sip-calls', ...resultRowOf({ work: 'Calls', ours: [2000, 3100, 4000], peer, goal: null }) };
    const readme = withHeadlines(read('README.md'), resultsOf('peers', [row]));
    expect(readme).toContain('---|\n| SIP calls without media per CPU-second | SIPp | about 3 to 4 times as many |\n\n');
    expect(withHeadlines(readme, new Map())).not.toContain('| Measurement |');
  });

  it.each([
    [0.72, 'about 0.7 times as many'],
    [0.91, 'about as many'],
    [1.03, 'about as many'],
    [1.2, 'about as many'],
    [1.33, 'about 1 to 1.5 times as many'],
    [1.6, 'about 1.5 times as many'],
    [1.87, 'about 2 times as many'],
    [2.24, 'about 2 to 3 times as many'],
    [2.55, 'about 2 to 3 times as many'],
    [6.4, 'about 5 to 15 times as many'],
    [12, 'about 5 to 15 times as many'],
    [18, 'about 20 times as many'],
  ])('describe the ratio %d as "%s"', (ratio, text) => expect(describeRatio(ratio, 'many')).toBe(text));
});

it('replaces only the measured rows of `peers`, and draws the stored ones too', () => {
  const rowOf = (part: string, ours: number, isLowerBetter = false) => ({
    part,
    ...resultRowOf({ work: part, ours: [ours], peer: { name: 'k6', values: [10] }, goal: null, isLowerBetter }),
  });
  const rows = mergeRows([rowOf('b', 10), rowOf('b', 20), rowOf('c', 5, true)], [rowOf('b', 30), rowOf('a', 40)], ['a', 'b', 'c']);
  expect(
    chartOf(rows)
      .match(/\w, against k6|\d\.\d\d×/g)
      ?.join(' '),
  ).toBe('a, against k6 4.00× b, against k6 3.00× c, against k6 2.00×');
});
