// Tests the progress that a run prints without a terminal.

import { expect, it } from 'vitest';
import { dashboardView } from '../../../../../../node/results/present/live/dashboard-view.ts';
import { createScoreboard } from '../../../../../../node/results/present/terminal/live/live.ts';
import type { DashboardView } from '../../../../../../node/results/schemas/summary-types.ts';
import { sampleAggregate, sampleDashboardFacts } from '../../../../../support/results/sample-run.ts';

const viewAt = (second: number): DashboardView =>
  dashboardView(sampleAggregate(second), sampleDashboardFacts({ elapsedMs: second * 1000 }));
const { total: _total, ...SAMPLE } = viewAt(12);
const GROUP = { ...SAMPLE.groups[0]!, type: 'http', active: 16 };
const VIEW: DashboardView = { ...SAMPLE, scenario: 'shop', groups: [GROUP], nodesLive: 1, nodesExpected: 1, troubles: [] };
const total = { ratePerS: 98, failedPerS: 0, p95Ms: 160 };

function printed(views: readonly Partial<DashboardView>[]): string[] {
  const written: string[] = [];
  const board = createScoreboard({
    mode: 'plain',
    color: false,
    write: (text) => written.push(text),
    size: () => ({ columns: 80, rows: 24 }),
  });
  for (const view of views) board.show({ ...VIEW, ...view });
  return written.map((line) => /^(.*)\n$/.exec(line)![1]!);
}

it('states the load, and then has a row for the first results and for every ten seconds', () => {
  const load = 'shop: 16 users for 30 s';
  const running = Array.from({ length: 30 }, (_, second) => ({ load, elapsedMs: second * 1000, ...(second >= 3 && { total }) }));
  const drained = { load, total, phase: 'draining', elapsedMs: 30_000, endpointsActive: 0 } as const;
  expect(printed([{ phase: 'forming', elapsedMs: 0 }, { load, phase: 'claiming', elapsedMs: 1000 }, ...running, drained])).toEqual([
    'shop: 16 users for 30 s',
    ' time  users  req/s  failed      p95',
    '00:03     16     98     0 %   160 ms',
    '00:10     16     98     0 %   160 ms',
    '00:20     16     98     0 %   160 ms',
  ]);
});

it('warns once for each cause, although the counts change', () => {
  const views = Array.from({ length: 20 }, (_, index) => viewAt(index + 10));
  const errorTexts = views.flatMap(({ troubles }) => troubles.filter(({ side }) => side).map(({ text }) => text));
  expect(new Set(errorTexts).size).toBeGreaterThan(2);
  const text = printed(views).join('\n');
  for (const cause of ['status-503', 'timeout', 'overloaded']) expect(text.split(cause), text).toHaveLength(2);
});

it('warns of a new cause at once', () => {
  const failing = (...causes: string[]) => ({ total, troubles: [{ level: 'error', text: '', side: 'target', causes } as const] });
  expect(printed([failing('status-401'), { ...failing('status-401', 'timeout'), elapsedMs: 14_000 }]).slice(1)).toEqual([
    '00:12     16     98     0 %   160 ms  ! errors: status-401',
    '00:14     16     98     0 %   160 ms  ! errors: timeout',
  ]);
});

it('says that it waits for nodes, and shows the cost before and during the load', () => {
  const spending = { usd: 2, usdPerHour: 3, limitUsd: 9 } as NonNullable<DashboardView['spending']>;
  const cloud = { spending, nodesExpected: 3 };
  const later = { ...cloud, spending: { ...spending, usd: 2.5 }, elapsedMs: 20_000 };
  expect(printed([{ ...cloud, phase: 'forming' }, { ...cloud, phase: 'forming' }, cloud, later])).toEqual([
    'spent 2.00 USD of 9.00 USD, 3.00 USD per hour',
    'waiting for the nodes to join (1 of 3 have joined)',
    'spent 2.00 USD of 9.00 USD, 3.00 USD per hour',
    ' time  users  req/s  failed      p95 nodes    USD',
    '00:12     16      -       -        -   1/3   2.00',
    '00:20     16      -       -        -   1/3   2.50',
  ]);
});

it('fits all columns into 80', () => {
  const spending = { usd: 123, usdPerHour: 3, limitUsd: null } as NonNullable<DashboardView['spending']>;
  const lines = printed([{ total, sent: total, received: total, spending, nodesExpected: 3, groups: [GROUP, { ...GROUP, type: 'sip' }] }]);
  expect(lines.slice(1).map(({ length }) => length)).toEqual([80, 80]);
});
