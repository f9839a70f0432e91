// Benchmark `peers`: the density of quilt-swarm against the best known program for each kind of work, in one table.
// Each comparison alternates its programs for five rounds, and reports medians and ranges. `--rows NAME,NAME` selects
// comparisons, `--rounds N` sets the rounds, `--install` installs missing peers, and `--chart FILE` writes an SVG chart.
// `--before DIST` compares HTTP with an earlier build. `--save` replaces only the selected rows.
// The result is the number of rows that reach their goal.

import { writeFileSync } from 'node:fs';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { findExecutable } from '../../../node/app/doctor/checks.ts';
import { installPackages } from '../../../node/app/doctor/install.ts';
import { plural } from '../../../node/stats/units.ts';
import { type BenchOptions, type BenchResult, describeHardware, type ResultRow } from '../../bench-helpers.ts';
import { describeCores } from '../media/harness/harness.ts';
import { currentCommit, findBenchmarks, readResult, saveResult } from '../stored-results.ts';
import { chartOf } from './peers/chart.ts';
import { COMPARISONS, PACKAGES } from './peers/comparisons.ts';
import { isMissed, mergeRows, type Row, resultRowOf, tableOf } from './peers/table.ts';

export const about = 'density against SIPp, C, node-datachannel, undici, k6, wrk and h2load, in one table';
export const minutesMax = 70;
export const savesItself = true;

/** Rows that join an older table say when and where they were measured. */
function saveRows(measured: readonly ResultRow[], { rows: selection, rounds }: BenchOptions & { rounds: number }, commit: string): void {
  const benchmark = findBenchmarks().find(({ name }) => name === 'peers')!;
  const stored = selection === undefined ? undefined : readResult(benchmark).latest;
  const machine = describeHardware();
  const date = new Date(wallNowMs()).toISOString().slice(0, 10);
  const origin = `${date}, ${plural(rounds, 'round')}, commit ${commit}`;
  const dated = measured.map((row) => ({ ...row, origin, machine }));
  const latest =
    stored === undefined
      ? { flags: `--rounds=${rounds}`, machine, commit, rows: measured }
      : { ...stored, rows: mergeRows(stored.rows, dated, Object.keys(COMPARISONS)) };
  saveResult(benchmark, latest);
  writeFileSync(new URL('../../../docs/peers.svg', import.meta.url), chartOf(latest.rows));
}

export async function bench(options: BenchOptions): Promise<BenchResult> {
  const { quick, rounds = quick ? 1 : 5, rows: selection, install, chart, before, save } = options;
  if (save && (quick || before !== undefined)) throw new Error('leave out --quick and --before with --save');
  const commit = save ? currentCommit() : null;
  const selected = (selection?.split(',') ?? (quick ? ['sip-calls'] : Object.keys(COMPARISONS))).map((name) => {
    const comparison = COMPARISONS[name];
    if (comparison === undefined) throw new Error(`no such row: ${name}; available: ${Object.keys(COMPARISONS).join(', ')}`);
    return { name, ...comparison };
  });
  const missing = () => [...new Set(selected.flatMap(({ needs }) => needs))].filter((program) => findExecutable(program) === undefined);
  if (install === true)
    installPackages(
      missing().map((program) => PACKAGES[program]),
      false,
    );
  if (missing().length > 0) throw new Error(`not found: ${missing().join(', ')}; --install gets them from Debian and conda-forge`);
  out(describeCores());
  const rows: Row[] = [];
  const results: ResultRow[] = [];
  const failures: string[] = [];
  for (const { name, measure } of selected) {
    out(name);
    // One failure must not discard the other rows.
    const measured = await measure(rounds, before).catch((error: Error) => {
      failures.push(`${name}: ${error.message}`);
      return [];
    });
    rows.push(...measured);
    results.push(...measured.map((row) => ({ part: name, ...resultRowOf(row) })));
  }
  out(`\n${tableOf(rows)}\n`);
  if (failures.length > 0) throw new Error(failures.join('\n'));
  if (chart !== undefined) writeFileSync(chart, chartOf(results));
  if (commit !== null) saveRows(results, { ...options, rounds }, commit);
  const goals = rows.filter(({ goal }) => goal !== null).length;
  return { figure: goals - rows.filter(isMissed).length, unit: 'goals reached', baseline: null, reach: goals, better: 'higher' };
}
