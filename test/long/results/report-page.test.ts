// Tests the size of a report page when every kind of chart has more data than the page displays.

import { expect, it } from 'vitest';
import { reportPage } from '../../../node/results/present/html/report-page.ts';
import { analysisOf } from '../../support/console/page-analysis.ts';

it('stays under 15 MB for twelve hours of 700 nodes', () => {
  const page = reportPage(analysisOf({ points: 3600, stepMs: 12_000, nodes: 700, metrics: 60, groups: 10 }));
  expect(page).toContain('name-699');
  expect(Buffer.byteLength(page)).toBeLessThan(15e6);
});
