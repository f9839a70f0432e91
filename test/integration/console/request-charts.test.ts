// Tests in Chromium that the name of a request opens its own charts, in the HTML report and in the console.

import { describe, expect, it } from 'vitest';
import type { RunTimeline } from '../../../node/console/protocol.ts';
import { reportPage } from '../../../node/results/present/html/report-page.ts';
import type { Summary, TimelineReport } from '../../../node/results/schemas/summary-types.ts';
import { analysisOf } from '../../support/console/page-analysis.ts';
import { type PageHarness, usePageHarness } from '../../support/console/page-harness.ts';
import { needs } from '../../support/prerequisites.ts';

const need = needs('chromium');
const REQUEST = { name: '<b>list</b>', type: 'http' };
const ROW = { ...REQUEST, group: null, count: 900, ratePerS: 30, failed: 60, p50: 70, p95: 210, p99: 250, max: 300 };
let harness: PageHarness;

function withRequest(timeline: TimelineReport): TimelineReport {
  const level = (value: number): number[] => timeline.atMs.map(() => value);
  const columns = { perS: level(30), failedPerS: level(2), p50: level(70), p95: level(210) };
  return { ...timeline, byRequest: [{ ...REQUEST, metric: 'http_req_duration', ...columns }] };
}

describe.skipIf(need.isMissing)(need.title('the charts of a request'), () => {
  usePageHarness((created) => (harness = created));

  it.for(['report', 'console'] as const)('open from its name in the %s', async (where) => {
    const { demo, page } = await harness.open({});
    const read = async <T>(part: string): Promise<T> => (await page.request.get(`${demo.url}/api/v1/runs/a/${part}`)).json();
    const summary = { ...(await read<Summary>('summary')), requests: { rows: [ROW, { ...ROW, name: 'untraced' }], leftOut: 0 } };
    if (where === 'console') {
      const stored = await read<RunTimeline>('timeline');
      await page.route('**/runs/a/summary', (route) => route.fulfill({ json: summary }));
      await page.route('**/runs/a/timeline', (route) => route.fulfill({ json: { ...stored, timeline: withRequest(stored.timeline) } }));
      await page.goto(`${demo.url}/#/runs/a`);
    } else await page.setContent(reportPage({ ...analysisOf(), summary, timeline: withRequest(analysisOf().timeline) }));
    await page.getByTitle('Show charts').click();
    const panel = page.locator(':popover-open');
    const textUnderPointer = async (): Promise<string> => {
      await panel.locator('.plot').last().hover();
      return panel.innerText();
    };
    await expect.poll(textUnderPointer, { timeout: 20_000 }).toMatch(/<b>list<\/b>.*failed.*Latency.*\d ms/s);
    expect(await panel.locator('figure').count()).toBe(2);
    await panel.getByRole('button', { name: 'Close' }).click();
    expect(await panel.count()).toBe(0);
  });
});
