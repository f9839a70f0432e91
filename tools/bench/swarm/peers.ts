// Benchmark `peers`: the density of quilt-swarm against the best known program for each kind of work, in one table.
// Each comparison alternates its programs for five rounds, and reports medians and ranges. `--rows NAME,NAME` selects
// comparisons, `--rounds N` sets the rounds, `--install` installs missing peers, and `--chart FILE` writes an SVG chart.
// `--before DIST` compares HTTP with an earlier build. The result is the number of rows that reach their goal.

import { writeFileSync } from 'node:fs';
import { out } from '../../../node/adapters/terminal.ts';
import { findExecutable } from '../../../node/app/doctor/checks.ts';
import { installPackages } from '../../../node/app/doctor/install.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { describeCores } from '../media/harness/harness.ts';
import { chartOf } from './peers/chart.ts';
import { COMPARISONS, PACKAGES } from './peers/comparisons.ts';
import { isMissed, publishRow, type Row, tableOf } from './peers/table.ts';

export const about = 'density against SIPp, C, node-datachannel, undici, k6 and wrk, in one table';
export const minutesMax = 60;

export async function bench(options: BenchOptions): Promise<BenchResult> {
  const { quick, rounds = quick ? 1 : 5, rows: selection, install, chart, before, save } = options;
  if (save && (quick || (selection ?? before) !== undefined))
    throw new Error('--save replaces the whole table, so leave out --quick, --rows and --before');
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
  const failures: string[] = [];
  for (const { name, measure } of selected) {
    out(name);
    // One failure must not discard the other rows.
    rows.push(
      ...(await measure(rounds, before).catch((error: Error) => {
        failures.push(`${name}: ${error.message}`);
        return [];
      })),
    );
  }
  out(`\n${tableOf(rows)}\n`);
  if (failures.length > 0) throw new Error(failures.join('\n'));
  if (chart !== undefined) writeFileSync(chart, chartOf(rows));
  if (save) writeFileSync(new URL('../../../docs/peers.svg', import.meta.url), chartOf(rows));
  if (save) for (const row of rows) publishRow(row);
  const goals = rows.filter(({ goal }) => goal !== null).length;
  return { figure: goals - rows.filter(isMissed).length, unit: 'goals reached', baseline: null, reach: goals, better: 'higher' };
}
