// Tests how the generator of the reference renders schemas, text and stored benchmark results.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { durationSchema, percentageSchema, statusesSchema, thinkSchema } from '../../../node/plan/option-schemas.ts';
import { findBenchmarks, readResult, saveResult } from '../../../tools/bench/stored-results.ts';
import { chartOf } from '../../../tools/bench/swarm/peers/chart.ts';
import { mergeRows, resultRowOf } from '../../../tools/bench/swarm/peers/table.ts';
import { resultRows } from '../../../tools/bench-helpers.ts';
import { benchmarksText } from '../../../tools/docs/benchmarks.ts';
import { KeyTables } from '../../../tools/docs/key-tables.ts';
import { escapeText, table } from '../../../tools/docs/markdown.ts';

const render = (shape: z.ZodRawShape, tables = new KeyTables(), page = 'a.md'): string =>
  tables.render(z.object(shape), { page, heading: 'Keys' }).join('\n');

describe('a table of keys', () => {
  it.each([
    ['duration | `1m30s`', durationSchema.refine((ms) => ms > 0).default(90_000)],
    ['duration | `5s`', durationSchema.prefault('5s')],
    ['percentage | `25%`', percentageSchema.default(0.25)],
    ['statuses | `[ 200-299 ]`', statusesSchema.default([[200, 299]])],
    ['duration or distribution | `1s`', thinkSchema.default({ distribution: 'fixed', ms: 1000 })],
    ['integer from 1 to 1,000 or `all` | required', z.union([z.int().min(1).max(1000), z.literal('all')])],
    ['list of strings (up to 3) | required', z.array(z.string()).max(3)],
  ])('shows a type and default as %s', (cells, schema) => {
    expect(render({ key: schema.describe('Text.') })).toContain(`| \`key\` | ${cells} | Text. |`);
  });

  it('refuses a default that a user could not write', () => {
    expect(() => render({ key: z.int().min(5).default(1) })).toThrow('the default of key');
  });

  it('reports a nested key that has only the description of its value type', () => {
    const tables = new KeyTables();
    render({ steps: z.array(z.object({ wait: durationSchema.optional() })).describe('Steps.') }, tables);
    expect(tables.undescribedKeys()).toEqual(['a.md: steps.wait']);
  });

  it('links to a shared or recursive object instead of repeating it', () => {
    const step: z.ZodType = z.object({ next: z.lazy(() => step).optional() });
    const tables = new KeyTables();
    expect(render({ step }, tables)).toContain('[`next`](#step)');
    expect(render({ other: step }, tables, 'folder/b.md')).toContain('[`other`](../a.md#step)');
  });
});

it('descriptions stay text in a Markdown table', () => {
  expect(table(['A'], [[escapeText('<b> [x] `a<b` ${vars.x} udp|tcp')]])).toBe('| A |\n|---|\n| \\<b> \\[x] `a<b` `${vars.x}` udp\\|tcp |');
});

it('a saved benchmark result replaces the previous one and its notes, and keeps the method', () => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-bench-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'web'));
  writeFileSync(join(folder, 'web/rate.ts'), '// Benchmark `rate`: counts\n// requests.\n\nexport {};\n');
  const benchmark = findBenchmarks(folder)[0]!;
  expect(benchmarksText([benchmark])).toContain('## Without a stored result\n\n`rate`.');

  const rows = resultRows('request rate', { figure: 12_345.6, unit: 'rps', baseline: 1000, reach: 777, better: 'higher' });
  const latest = { flags: '--quick', machine: '2 cores', commit: 'abcd1234', rows };
  saveResult(benchmark, latest);
  expect(benchmarksText([benchmark])).toContain(
    '| Request rate | 12,300 rps | 1,000 rps |\n\nCounts requests.\n\n*Machine 1, commit abcd1234, with `--quick`.*\n',
  );

  writeFileSync(benchmark.resultPath, JSON.stringify({ method: ['A method.'], latest: { ...latest, notes: ['A note.'] } }));
  saveResult(benchmark, latest);
  expect(readResult(benchmark)).toEqual({ method: ['A method.'], latest });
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
