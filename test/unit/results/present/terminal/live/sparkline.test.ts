// Tests the sparkline of the last minute: spikes are preserved, missing data is blank, and it fits its width.

import { describe, expect, it } from 'vitest';
import { renderDashboard } from '../../../../../../node/results/present/terminal/live/dashboard.ts';
import {
  extendHistory,
  NO_HISTORY,
  SPARK_COLUMNS,
  SPARK_S,
  sparkline,
} from '../../../../../../node/results/present/terminal/live/sparkline.ts';
import { createStyle } from '../../../../../../node/results/present/terminal/style.ts';
import { displayWidth } from '../../../../../../node/results/present/terminal/text.ts';
import type { DashboardView } from '../../../../../../node/results/schemas/summary-types.ts';

const view = (p95Ms: number | null): DashboardView => ({
  boardVersion: 1,
  scenario: 's',
  phase: 'running',
  elapsedMs: 1000,
  totalMs: 60_000,
  endpointsActive: 5,
  endpointsPlanned: 5,
  endpointsPeak: 5,
  nodesLive: 1,
  nodesExpected: 1,
  coordinator: 'seed',
  term: 1,
  troubles: [],
  note: null,
  spending: null,
  groups: [{ group: 'callers', type: 'http', active: 5, planned: 5, peak: 5, ratePerS: 3, p95Ms, errorsPerS: 0 }],
});

describe('a sparkline', () => {
  it('preserves a one-second spike and leaves missing data blank', () => {
    const values: (number | null)[] = Array.from({ length: SPARK_S }, (_, second) => (second === 33 ? 800 : second < 20 ? null : 100));
    const line = sparkline(values);
    expect(line.length).toBe(SPARK_COLUMNS);
    expect(line.startsWith('     ')).toBe(true);
    expect([...line].filter((cell) => cell === '█').length).toBe(1);
  });

  it('is empty without data', () => {
    expect(sparkline([])).toBe('');
    expect(sparkline([null, null])).toBe('');
  });

  it('appears on a live dashboard when there is room, and never overflows a line', () => {
    let history = extendHistory(NO_HISTORY, view(null));
    for (let second = 0; second < 90; second++) history = extendHistory(history, view(second));
    expect(history.groups.get('callers')?.length).toBe(SPARK_S);
    for (const columns of [40, 60, 80, 100, 160]) {
      const lines = renderDashboard(view(90), { columns, rows: 24 }, createStyle(false), { history });
      for (const line of lines) expect(displayWidth(line)).toBeLessThanOrEqual(columns);
    }
    expect(renderDashboard(view(90), { columns: 120, rows: 24 }, createStyle(false), { history })[2]).toMatch(/▆|▇/);
    expect(renderDashboard(view(90), { columns: 120, rows: 24 }, createStyle(false))[2]).not.toMatch(/▆|▇/);
  });
});
