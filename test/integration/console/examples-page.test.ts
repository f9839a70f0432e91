// Tests example sessions in Chromium, in the HTML report and in the console: numbers open them, media and downloads work
// under the Content Security Policy, and what a target sends stays text.

import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { reportPage } from '../../../node/results/present/html/report-page.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { pcapOf } from '../../../node/stats/examples/pcap.ts';
import { analysisOf } from '../../support/console/page-analysis.ts';
import { type PageHarness, PHONE, usePageHarness } from '../../support/console/page-harness.ts';
import { demoExamples } from '../../support/console-demo/examples.ts';
import { needs } from '../../support/prerequisites.ts';

const need = needs('chromium');
const HOSTILE = `"'></div></style><em onclick=x>&lt;<script>throw 1</script>\u202e${'W'.repeat(150)}`;
let harness: PageHarness;

async function openRun(where: 'report' | 'console', hostile = ''): Promise<Page> {
  const { demo, page } = await harness.open({ hostile }, hostile === '' ? {} : { viewport: PHONE });
  if (where === 'console') await page.goto(`${demo.url}/#/runs/a`);
  else {
    const summary = (await (await page.request.get(`${demo.url}/api/v1/runs/a/summary`)).json()) as Summary;
    await page.setContent(reportPage({ ...analysisOf(), summary, examples: demoExamples(hostile) }));
  }
  await page.locator('.ex-list').waitFor();
  return page;
}

async function download(page: Page, name: string): Promise<Buffer> {
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('link', { name }).click()]);
  return readFileSync(await file.path());
}

describe.skipIf(need.isMissing)(need.title('example sessions in a browser'), () => {
  usePageHarness((created) => (harness = created));

  it.for(['report', 'console'] as const)('open from the numbers of the %s', async (where) => {
    const page = await openRun(where);
    const panel = page.locator(':popover-open');
    expect(await panel.count()).toBe(0);
    await page.locator('table .ex-link', { hasText: '503' }).click();
    await panel.getByText('INVITE (SDP)').click();
    expect(await panel.innerText()).toMatch(/2026-11-28T08:00:00.412Z.*node-2.*m=audio 4000/s);
    expect(await panel.locator('.ex-received .ex-clip').allTextContents()).toEqual(['100 Trying', '503 Service Unavailable']);
    await panel.locator('.ex-copy').first().click();
    expect(await page.evaluate('getSelection().toString().trim()')).toBe('a84b4c76e66710@10.0.0.5');
    expect(await download(page, 'Download pcap')).toEqual(Buffer.from(pcapOf(demoExamples().filter(({ id }) => id === 'rejected1'))));
    await panel.getByText('Compare with a healthy session').click();
    await panel.getByText('200 OK (SDP)').waitFor();
    expect(await panel.count()).toBe(2);
    await panel.first().getByText('Close').click();

    await page.getByText('By group', { exact: true }).click();
    await page.locator(':is(#requests, #run-requests) .ex-link').first().click();
    const rows = (await panel.locator('summary.ex-row').allInnerTexts()).map((text) => text.replace(/\s+/g, ' '));
    expect(rows.join('\n')).toMatch(/\/meetings 200 .* 300 ms.*\n.*\/logo.png 404 .*\n.*\/news none 200 ms/);
    const widthOf = async (selector: string) => (await panel.locator(selector).nth(1).boundingBox())?.width ?? 0;
    expect((await widthOf('.ex-bar .ex-waiting')) / (await widthOf('.ex-track'))).toBeCloseTo(240 / 400);
    expect(JSON.parse(String(await download(page, 'Download HAR'))).log.entries).toHaveLength(4);
    await page.keyboard.press('Escape');

    await page.locator('.ex-list').getByText('audio quality').click();
    expect(await panel.locator('.ex-grid td').allTextContents()).toEqual(['–', '40%', '100%', '–']);
    expect(await panel.locator('circle.ex-missing').count()).toBe(1);
    await page.evaluate('Promise.all([document.querySelector("audio").play(), document.querySelector(".ex-panel img").decode()])');
  });

  it.for(['report', 'console'] as const)('keep untrusted text as text in the %s, and fit a phone', async (where) => {
    const page = await openRun(where, HOSTILE);
    const topics = await page.locator('.ex-list button').all();
    expect(topics).toHaveLength(5);
    for (const topic of topics) {
      await topic.click();
      await page.evaluate('for (const details of document.querySelectorAll(":popover-open details")) details.open = true');
      const panel = page.locator(':popover-open');
      expect(await panel.innerText()).toContain('<em onclick=x>&lt;<script>throw 1</script>⟨202e⟩');
      expect(await panel.innerText()).not.toContain('\u202e');
      expect(await page.locator('body em, body script, [onclick]').count()).toBe(0);
      expect(await panel.evaluate((element) => element.scrollWidth - element.clientWidth)).toBe(0);
      await page.keyboard.press('Escape');
    }
  });

  it('offer every cause of a number', async () => {
    const { demo, page } = await harness.open();
    const reason = { kind: 'error', side: 'target', request: 'list meetings', text: 'failed' };
    const examples = ['timeout', 'reset'].map((cause) => ({ ...demoExamples()[0], id: cause, reason: { ...reason, cause } }));
    await page.route('**/examples', (route) => route.fulfill({ json: { examples, flaw: null } }));
    await page.goto(`${demo.url}/#/live`);
    await page.locator('#requests tr', { hasText: 'list meetings' }).locator('.ex-link').first().click();
    for (const { id } of examples) {
      await page.getByRole('dialog', { name: 'Examples by cause' }).getByRole('button', { name: id }).click();
      await page
        .getByRole('dialog', { name: `Examples: ${id}` })
        .getByText('Close')
        .click();
    }
  });

  it('are fetched on a click during a run', async () => {
    const { demo, page } = await harness.open();
    await page.goto(`${demo.url}/#/live`);
    await page.locator('#requests tr', { hasText: 'list meetings' }).locator('.ex-link').last().click();
    await page.locator(':popover-open .ex-waterfall').waitFor();
    expect(await page.locator('.ex-list button').count()).toBe(5);
  });
});
