// A comparison gives each value one verdict, prints the interval that decided it, and is short when nothing changed.

import { describe, expect, it } from 'vitest';
import { evaluateRuns, readRegressionLimits } from '../../../../../node/app/history/gate.ts';
import type { GateFlags } from '../../../../../node/app/history/gate-flags.ts';
import type { ComparedRun } from '../../../../../node/results/judge/compare/runs.ts';
import { comparePage } from '../../../../../node/results/present/html/compare-page.ts';
import { markdownComparison } from '../../../../../node/results/present/outputs/markdown.ts';
import { renderComparison, renderVerdicts } from '../../../../../node/results/present/terminal/comparison.ts';
import { type SyntheticRunInit, syntheticRun } from '../../../../../tools/bench/results/regression-power/synthetic-run.ts';

const FORMAT = { color: false, columns: 80 };
const runOf = (seed: number, init: Partial<SyntheticRunInit> = {}) => syntheticRun({ seed, seconds: 20, ratePerS: 39, ...init });
const squeezed = (lines: readonly string[]): string[] => lines.map((line) => line.trim().replace(/ +/g, ' '));

async function compare(first: ComparedRun, second: ComparedRun, flags: GateFlags, columns = 80) {
  const limits = readRegressionLimits(flags);
  const evaluated = limits.ok ? await evaluateRuns(first, [second], limits.value) : limits;
  if (!evaluated.ok) throw new Error(evaluated.problems[0]?.message);
  const run = evaluated.value[0]!;
  const linesIn = (mode: 'compact' | 'full') =>
    squeezed(renderComparison(first.summary, run.summary, { ...FORMAT, columns }, run.budget, run.comparison, mode));
  return { ...run, compact: linesIn('compact'), full: linesIn('full') };
}

const base = runOf(1);

it('lists a value whose budget failed nowhere else, although the generator could explain its difference', async () => {
  const earlier = runOf(1, { latenessMs: 5 });
  const slower = runOf(1, { latenessMs: 200, slowerAt: () => 1.6 });
  const run = await compare(earlier, slower, { maxWorse: 0.1 });
  const { budget, comparison } = run;
  expect(budget!.results.find(({ what }) => what === 'buy p(95)')?.state).toBe('fail');
  expect(comparison.differences.find(({ key }) => key === 'http:buy p95')?.verdict).toBe('cannot tell');
  const texts = [
    run.compact.join('\n'),
    run.full.join('\n'),
    renderVerdicts('main', comparison, budget, FORMAT).join('\n'),
    markdownComparison({ ...run, first: earlier.summary, second: slower.summary }),
    [...comparePage(earlier, [run]).matchAll(/<table.*?<\/table>/gs)].join('\n'),
  ];
  expect(texts.map((text) => text.match(/buy p\(?95\)?/g))).toEqual(texts.map(() => ['buy p(95)']));
});

it('folds the values of the page that show no difference or repeat a latency', async () => {
  const page = comparePage(base, [await compare(base, runOf(2, { slowerAt: () => 3 }), {})]);
  const openTables = [...page.replace(/<details.*?<\/details>/gs, '').matchAll(/<table.*?<\/table>/gs)].join('\n');
  expect(openTables).toContain('buy p95');
  expect(page).toMatch(/<details.*http_req_duration p95/s);
  expect(openTables).not.toMatch(/http_req_duration|buy failed/);
});

it('shows on the page that a run fails by its budget, although it passed by itself', async () => {
  const run = await compare(base, runOf(2, { slowerAt: () => 3 }), { maxWorse: 0.1 });
  const [head, , second] = /<table.*?<\/table>/s.exec(comparePage(base, [run]))![0].split('</tr>');
  expect(second?.match(/\b(pass|fail)(?=<)/g)).toEqual(['fail', 'pass']);
  expect(head).toMatch(/final verdict.*verdict without the gate/s);
});

it.each([
  ['windows', (run: ComparedRun) => run],
  ['counts', (run: ComparedRun) => ({ ...run, profile: null })],
])('decides every budget by the interval that it reports, from %s', async (_, prepare) => {
  const budget = ['http_req_duration: avg<+10ms', 'http_req_duration{name:buy}: p(50)>-10%', 'http_req_failed: rate<+1%'];
  const states = new Set<string>();
  for (const [seed, factor] of [0.7, 0.9, 1, 1.05, 1.1, 1.15, 1.2, 1.3, 2].entries()) {
    const run = await compare(prepare(base), prepare(runOf(seed + 2, { slowerAt: () => factor })), { maxWorse: 0.1, budget });
    for (const { first, second, limit, state, undecided, decidingInterval, budget: text } of run.budget!.results) {
      if (decidingInterval === undefined) {
        expect([second, state]).toEqual([0, 'pass']);
        continue;
      }
      const endsBeyond = Object.values(decidingInterval).filter((change) => (first! + change - limit!) * (text.includes('<') ? 1 : -1) > 0);
      const shown = undecided === undefined ? state : 'undecided';
      expect(shown).toBe(['pass', 'undecided', 'fail'][endsBeyond.length]);
      states.add(shown);
    }
  }
  expect(states).toEqual(new Set(['pass', 'undecided', 'fail']));
});

describe('the compact form', () => {
  it('fits an unchanged build on a screen of 80 by 24, and counts what it hides', async () => {
    const { compact, full } = await compare(base, runOf(2), { maxWorse: 0.05 });
    expect(compact.length).toBeLessThan(24);
    expect(compact).toMatchInlineSnapshot(`
      [
        "",
        "INCONCLUSIVE list p(95) (+6.7 %) is undecided; these runs cannot… exit 0",
        "• list p(95): the smallest change that these runs could have shown to exceed",
        "the budget is +31 %; runs of about 35 min should decide it",
        "• to decide every budget, run both tests for about 2 h",
        "budget second change interval limit",
        "~ list p(95) <+5% 103 ms +6.7 % 78.2 to 118 ms 101 ms",
        "~ buy failed <+5% 0.14 % +0.14 points 0 to 0.78 % 0.10 %",
        "~ list p(50) <+5% 59.5 ms +1.1 % 46.5 to 67.7 ms 61.7 ms",
        "~ list failed <+5% 0.28 % 0 to 1.00 % 0.38 %",
        "~ buy p(50) <+5% 176 ms -0.7 % 149 to 192 ms 186 ms",
        "… 1 more budget: 1 met",
        "",
        "first PASS exit 0 shop run 1",
        "second PASS exit 0 shop run 2",
        "",
        "OTHER VALUES 7 cannot tell",
        "… 7 values hidden; --summary-mode full shows everything",
        "",
        "INCONCLUSIVE list p(95) (+6.7 %) is undecided; these runs cannot… exit 0",
      ]
    `);
    expect(full.filter((line) => /^[~✓] /.test(line))).toHaveLength(6);
    expect(full.filter((line) => /^\S+ (p\d+|per s|rate) .*(cannot tell|same)$/.test(line))).toHaveLength(7);
    expect(full).toContain('REQUESTS first → second');
  });

  it('names the request that became slower, but not the metric that repeats it', async () => {
    const { compact, full } = await compare(base, runOf(2, { slowerAt: () => 3 }), {}, 120);
    const worseIn = (lines: readonly string[]) => lines.flatMap((line) => /^(\S+ p\d+) .*% worse$/.exec(line)?.[1] ?? []).sort();
    expect(worseIn(compact)).toEqual(['buy p50', 'buy p95', 'buy p99']);
    expect(worseIn(full)).toEqual(['buy p50', 'buy p95', 'buy p99', 'http_req_duration p95']);
  });
});
