// Golden files of the full summary and the live view. Users see any change here, so review the files after updating
// them with `npx vitest run --config test/vitest.config.ts test/golden/summary.test.ts -u`. Keep `-u` last: a path
// after it is taken as its value, and the whole suite runs.

import { describe, expect, it } from 'vitest';
import { dashboardView } from '../../node/results/present/live/dashboard-view.ts';
import { renderDashboard } from '../../node/results/present/terminal/live/dashboard.ts';
import { createStyle } from '../../node/results/present/terminal/style.ts';
import { renderSummary } from '../../node/results/present/terminal/summary.ts';
import { summarize } from '../../node/results/summarize.ts';
import { sampleAggregate, sampleDashboardFacts, sampleFacts } from '../support/results/sample-run.ts';

const passed = summarize(sampleAggregate(), sampleFacts());
const stopped = summarize(
  sampleAggregate(24),
  sampleFacts({ limitMs: 30, end: 'stopped', endMessage: 'by the operator, q', seconds: 24, teardownFailures: 2 }),
);
const neverStarted = summarize(
  sampleAggregate(0),
  sampleFacts({
    end: 'unplaceable',
    endMessage: "group 'speakers' needs type 'websocket', which no node has",
    startedWallMs: null,
    t0SwarmMs: null,
    endSwarmMs: null,
    meetingsProvisioned: 0,
    missing: [],
    nodes: [],
    events: [],
  }),
);

describe('the summary', () => {
  it.each([
    ['summary-pass-80.txt', passed, 80],
    ['summary-pass-120.txt', passed, 120],
    ['summary-stopped-100.txt', stopped, 100],
    ['summary-never-started-80.txt', neverStarted, 80],
  ])('%s', async (file, summary, columns) => {
    await expect(`${renderSummary(summary, { color: false, columns }).join('\n')}\n`).toMatchFileSnapshot(`summary/${file}`);
  });

  it('has a stable form as JSON', async () => {
    await expect(`${JSON.stringify(passed, null, 2)}\n`).toMatchFileSnapshot('summary/summary.json');
  });
});

describe('the live view', () => {
  it.each([60, 80, 120])('at %i columns, in a healthy run and after a node is lost', async (columns) => {
    const healthy = dashboardView(sampleAggregate(12), sampleDashboardFacts());
    const lost = dashboardView(
      sampleAggregate(22),
      sampleDashboardFacts({ elapsedMs: 22_000, nodesLive: 3, nodesLost: ['node-3'], note: 'load 110 %' }),
    );
    const forming = dashboardView(
      sampleAggregate(0),
      sampleDashboardFacts({ phase: 'forming', elapsedMs: 1200, totalMs: null, nodesLive: 2, coordinator: null, term: 0, groups: [] }),
    );
    const lines = [forming, healthy, lost].flatMap((view) => [...renderDashboard(view, { columns, rows: 24 }, createStyle(false)), '']);
    await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot(`summary/board-${columns}.txt`);
  });
});
