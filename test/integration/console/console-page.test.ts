// Tests the console page in a real browser against a simulated swarm: CSP compliance, keyboard and phone use, escaping
// of untrusted text, reconnection, bundle size, and the requests that control or start a run.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { scenarioEtag } from '../../../node/console/server/scenario-folder.ts';
import { reportPage } from '../../../node/results/present/html/report-page.ts';
import { analysisOf } from '../../support/console/page-analysis.ts';
import { DESKTOP, FROZEN_RUN, horizontalOverflow, type PageHarness, usePageHarness } from '../../support/console/page-harness.ts';
import { demoScenarioText } from '../../support/console-demo/catapult.ts';
import { createDemoFeed } from '../../support/console-demo/feed.ts';
import type { DemoServer, DemoServerInit } from '../../support/console-demo/server.ts';
import { needs } from '../../support/prerequisites.ts';

const chromium = needs('chromium');
const BUNDLE_BYTES_MAX = 300_000;
const HOSTILE = '<img src=x onerror=document.title=1>\u001b[31m\u202eevil';
const LAPTOP = { width: 1280, height: 800 };

let harness: PageHarness;

async function open(
  init: DemoServerInit,
  hash: string,
  viewport: { width: number; height: number } = DESKTOP,
): Promise<{ demo: DemoServer; page: Page }> {
  const { demo, page } = await harness.open({ ...FROZEN_RUN, ...init }, { viewport });
  await page.goto(`${demo.url}/${hash}`);
  return { demo, page };
}

/** Expects plots whose time axes line up. Four fit on the first screen of a laptop, and all on that of a desktop. */
async function expectStackOnFirstScreen(page: Page, plotSelector: string, count: number): Promise<void> {
  const plots = page.locator('.stack').locator(plotSelector);
  await plots.nth(count - 1).waitFor();
  const boxes = await plots.evaluateAll((elements) => elements.map((element) => element.getBoundingClientRect().toJSON()));
  expect(boxes).toHaveLength(count);
  expect(new Set(boxes.map(({ left, right }) => `${left} ${right}`)).size).toBe(1);
  expect(boxes[3].bottom).toBeLessThan(LAPTOP.height);
  expect(boxes.at(-1).bottom).toBeLessThan(DESKTOP.height);
}

describe.skipIf(chromium.isMissing)(chromium.title("the console's page in Chromium"), () => {
  usePageHarness((created) => (harness = created));

  it('shows the run: phase and clock, groups, charts, nodes, thresholds, shards, events', async () => {
    const { page } = await open({}, '#/live');
    await page.getByRole('timer').waitFor();
    expect(await page.locator('.overview .chip').first().textContent()).toBe('running');
    for (const title of ['Groups', 'Thresholds', 'Shards (36)', 'By location', 'Events', 'Nodes (12)'])
      expect(await page.getByRole('heading', { name: title, exact: true }).count(), title).toBe(1);
    await expect.poll(() => page.locator('.chart canvas').count()).toBeGreaterThanOrEqual(8);
    const summary = page.locator('.stack .chart', { hasText: 'Users' }).first().locator('summary');
    await summary.click();
    await expect.poll(() => page.locator('.chart table').first().locator('tbody tr').count()).toBeGreaterThan(5);
  });

  it('leads with the target and the key metrics, live and after the end, followed by stacked charts', async () => {
    const { page, demo } = await open({}, '#/live', LAPTOP);
    const labels = async (): Promise<string[]> => (await page.locator('.key-metrics dt').allTextContents()).slice(0, 3);
    await expect.poll(labels).toEqual(['Requests per second', 'p95 latency', 'Failure rate']);
    expect(await page.locator('.target').textContent()).toBe('Target meet.example.com:443');
    await expectStackOnFirstScreen(page, '.u-over', 5);
    const titles = (await page.locator('.chart h3').allTextContents()).slice(0, 5).map((title) => title.trim());
    expect(titles).toEqual([
      'Users and calls',
      'Requests per second',
      'Latency of HTTP requests',
      'Errors per second',
      'Quality of SIP audio',
    ]);
    const activeUsers = () => page.locator('.stack .chart').first().locator('dd').last().textContent();
    await expect.poll(activeUsers).toMatch(/\d/);
    demo.finish();
    await page.locator('.report').waitFor();
    await expectStackOnFirstScreen(page, '.u-over', 5);
    await expect.poll(activeUsers).toBe('');
    await page.locator('.stack .u-over').first().hover();
    await expect.poll(activeUsers).toMatch(/\d/);
    expect(await labels()).toEqual(['Requests per second', 'p95 latency', 'Failure rate']);
    expect(await page.locator('.target').textContent()).toBe('Target meet.example.com:443');
  });

  it('shows a loading message until a stored report has arrived, and downloads it as HTML', async () => {
    const { page, demo } = await harness.open();
    const gate = Promise.withResolvers<void>();
    await page.route('**/api/v1/runs/a/summary', (route) => gate.promise.then(() => route.continue()));
    await page.route('**/api/v1/runs/a/report.html', (route) => route.fulfill({ contentType: 'text/html', body: '<h1>a</h1>' }));
    await page.goto(`${demo.url}/#/runs/a`);
    await page.getByText('Loading the report…').waitFor();
    gate.resolve();
    const [download] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('button', { name: 'Download HTML report' }).click(),
    ]);
    expect(download.suggestedFilename()).toMatch(/^report-\w+\.html$/);
    expect(readFileSync(await download.path(), 'utf8')).toBe('<h1>a</h1>');
    expect(await page.locator('.loading').count()).toBe(0);
  });

  it('begins the HTML report with stacked charts, and unfolds its details for printing', async () => {
    const { page, demo } = await harness.open({}, { viewport: LAPTOP });
    const analysis = analysisOf();
    const events = [{ atMs: 3000, level: 'warning', kind: 'fault', text: 'kill' } as const];
    const body = reportPage({ ...analysis, summary: { ...analysis.summary, events } });
    await page.route('**/report.html', (route) => route.fulfill({ contentType: 'text/html', body }));
    await page.goto(`${demo.url}/report.html`);
    await expectStackOnFirstScreen(page, 'svg', 4);
    expect(await page.locator('.stack path.band.bad').count()).toBe(4);
    const isUnfolded = (): Promise<boolean> => page.locator('#load table').evaluate((table) => table.checkVisibility());
    await page.emulateMedia({ media: 'print' });
    expect(await isUnfolded()).toBe(true);
    await page.emulateMedia({ media: 'screen' });
    expect(await isUnfolded()).toBe(false);
    await page.locator('#load h2').click();
    expect(await isUnfolded()).toBe(true);
  });

  it('shows the values of the HTML report under the pointer and after a tap, but not in print', async () => {
    const { page } = await harness.open({}, { hasTouch: true });
    await page.setContent(reportPage(analysisOf()));
    const shown = page.locator('.hover p:visible');
    expect(await shown.count()).toBe(0);
    await page.locator('.hover').hover();
    expect(await shown.textContent()).toMatch(/^00:05Users/);
    await page.mouse.move(0, 0);
    await page.locator('.hover').tap({ position: { x: 1, y: 50 } });
    expect(await shown.textContent()).toMatch(/^00:01Users/);
    await page.emulateMedia({ media: 'print' });
    expect(await shown.count()).toBe(0);
  });

  it('defaults to the number of nodes that `run` would start, and shows the start button without scrolling', async () => {
    const { page } = await open({}, '#/catapult', LAPTOP);
    await expect.poll(() => page.getByLabel('Nodes').inputValue(), { timeout: 30_000 }).toBe('4');
    await page.locator('.cm-content').waitFor();
    const start = page.getByRole('button', { name: 'Start the run' });
    expect(await start.evaluate((button) => button.getBoundingClientRect().bottom)).toBeLessThan(LAPTOP.height);
  });

  it('shows the findings above the charts, as text', async () => {
    const { page, demo } = await open({}, '#/live');
    await page.getByRole('timer').waitFor();
    const summary = createDemoFeed({ seed: 7, nodes: 3, totalS: 60 }).report(60, 1);
    const finding = { kind: 'backend', text: 'All failures came from <b>app2</b>.', requests: [], hosts: [], resources: [] } as const;
    demo.send({ type: 'report', isOneMachine: true, summary: { ...summary, findings: [finding] } });
    await page.locator('.story:has(~ .charts .stack)').getByText(finding.text).waitFor();
  });

  it('folds the details of a report, except in print', async () => {
    const { page, demo } = await open({}, '#/live');
    await page.getByRole('timer').waitFor();
    demo.finish();
    const isUnfolded = (): Promise<boolean> => page.locator('#run-load table').evaluate((table) => table.checkVisibility());
    expect(await isUnfolded()).toBe(false);
    await page.emulateMedia({ media: 'print' });
    expect(await isUnfolded()).toBe(true);
  });

  it('shows the request table first, live and in the report, and omits it without requests', async () => {
    const { page, demo } = await open({}, '#/live');
    const table = page.getByRole('table', { name: 'Requests' });
    const rows = (): Promise<string[]> => table.getByRole('row').allTextContents();
    await table.waitFor();
    expect(await rows()).toEqual([
      'RequestPer secondFailedp95',
      expect.stringMatching(/^list meetings http[\d.]+.*%.*ms$/),
      'log in http0––',
    ]);
    expect(await page.getByRole('table').first().locator('caption').textContent()).toBe('Requests');
    demo.finish();
    await page.getByText('The run is over').waitFor();
    expect(await rows()).toEqual(['RequestCountPer secondFailedp50p95p99Max', 'log in http300,0005000 (0 %)––––']);
    await page.getByText('By group', { exact: true }).click();
    expect(await rows()).toContainEqual(expect.stringMatching(/^list meetings http, viewers3,900,0006,50015,600 \(0\.40 %\).*2\.10 s$/));
    const { requests: _, ...withoutRequests } = createDemoFeed({ seed: 7, nodes: 3, totalS: 60 }).report(60, 1);
    demo.send({ type: 'report', isOneMachine: false, summary: { ...withoutRequests, run: { ...withoutRequests.run, runId: 'another' } } });
    await expect.poll(() => table.count()).toBe(0);
  });

  it('shows annotations with a legend and a table, and heat maps of one group or all groups', async () => {
    const { page } = await open({ hours: 0.1 }, '#/live');
    await page.getByRole('list', { name: 'Chart annotations' }).getByText('Loss').waitFor();
    const names = await page.getByRole('list', { name: 'Chart annotations' }).getByRole('listitem').allTextContents();
    expect(names).toEqual(['Election', 'Loss', 'Move', 'Fault', 'Threshold', 'Scale', 'Leave']);
    await page.getByText('Table of annotations').click();
    const loss = page.locator('.marks').getByRole('row', { name: /^Loss/ });
    await loss.waitFor();
    expect((await loss.getByRole('cell').allTextContents()).slice(0, 3)).toEqual(['02:52', '03:04', '12.1 s']);
    const group = page.locator('.charts .choice select').first();
    await group.selectOption('panels');
    await page.getByText('panels; stronger color = more samples').waitFor();
    await group.selectOption('*');
    await page.getByText('all groups; stronger color = more samples').waitFor();
    await page.getByText('moved in the last minute').waitFor();
  });

  it('supports the keyboard for tabs, charts and table sorting', async () => {
    const { page } = await open({}, '#/live');
    await page.getByRole('timer').waitFor();
    await page.getByRole('tab', { name: 'New test' }).waitFor();
    await page.getByRole('tab', { name: 'Watch' }).focus();
    await page.keyboard.press('ArrowRight');
    await page.getByRole('heading', { name: 'Scenarios' }).waitFor();
    await page.keyboard.press('End');
    await page.getByRole('heading', { name: 'Runs', exact: true }).waitFor();
    expect(await page.evaluate('document.activeElement.id')).toBe('tab-runs');
    await page.keyboard.press('Home');
    await page.locator('.plot').first().waitFor();
    await page.locator('.plot').first().focus();
    await page.keyboard.press('+');
    await page.keyboard.press('ArrowLeft');
    await page.getByRole('button', { name: /^Follow \(/ }).waitFor();
    await page.keyboard.press('End');
    await page.getByRole('button', { name: 'Following' }).waitFor();
    await page.getByRole('button', { name: 'CPU' }).focus();
    await page.keyboard.press('Enter');
    expect(await page.locator('.nodes th[aria-sort=descending]').textContent()).toContain('CPU');
  });

  it.each([
    ['#/live', '.events li'],
    ['#/catapult', '.curve svg'],
    ['#/runs', 'tbody tr'],
    ['#/runs/2026-11-27T08-00-00-rush-hour', '#run-files'],
    ['#/runs/a/b', '.framed.loaded'],
  ])('fits a phone: %s', async (hash, readySelector) => {
    const { page } = await open({ hostile: 'x'.repeat(300) }, hash, { width: 360, height: 740 });
    await page.locator(readySelector).first().waitFor();
    expect(await horizontalOverflow(page)).toBe(0);
  });

  it('renders untrusted names and messages as plain text', async () => {
    const { page } = await open({ hostile: HOSTILE }, '#/live');
    await page.getByRole('timer').waitFor();
    await page.locator('.events li').first().waitFor();
    for (const [hash, readySelector] of [
      ['#/runs', '[aria-labelledby=tab-runs] tbody tr'],
      ['#/runs/2026-11-27T08-00-00-rush-hour', '#run-files'],
      ['#/live', '[aria-labelledby=tab-live] .events li'],
    ] as const) {
      await page.evaluate(`location.hash = '${hash}'`);
      // The previous view has the same text.
      await page.locator(readySelector).first().waitFor();
      await page.getByText('onerror').first().waitFor();
      expect(await page.locator('#app img').count()).toBe(0);
      const text = await page.locator('#app').textContent();
      expect(text).toContain('<img src=x');
      expect(text).toContain('␛[31m⟨202e⟩evil');
    }
    expect(await page.title()).toContain('quilt-swarm');
  });

  it('shows a comparison in a frame that fits its content, keeps untrusted names as text, and runs no script', async () => {
    const { page } = await open({ hostile: HOSTILE }, '#/runs/a/b');
    const frame = page.locator('.framed.loaded');
    const content = frame.contentFrame();
    await content.getByRole('heading', { level: 1 }).waitFor();
    expect(await content.locator('body').textContent()).toContain('<img src=x');
    expect(await content.locator('img').count()).toBe(0);
    expect(await content.locator('body').evaluate((body) => getComputedStyle(body).maxWidth), 'its style applies').not.toBe('none');
    await expect.poll(() => content.locator('html').evaluate((root) => root.scrollHeight - root.clientHeight)).toBe(0);
    expect(harness.takeErrors()).toEqual([]);
    await page.evaluate(`{
      const content = document.querySelector('.framed').contentDocument;
      content.querySelector('meta[http-equiv]').remove();
      content.body.append(Object.assign(content.createElement('script'), { textContent: 'parent.hasRun = true' }));
    }`);
    expect(await page.evaluate('window.hasRun')).toBeUndefined();
    await expect.poll(() => harness.takeErrors().join()).toMatch(/script/);
  });

  it("shows a report's incidents with their examples, and keeps untrusted names as text", async () => {
    const { page } = await open({}, '#/runs');
    const errors = [{ group: 'people', cause: 'status-500', count: 9, identifier: { kind: 'requestId', value: 'request-77' } }];
    const incidents = [
      { atMs: 17_000, untilMs: null, faults: [HOSTILE], recoveryMs: null, requests: [], errors, damages: [], servers: [] },
    ];
    await page.route('**/runs/*/summary', async (route) => route.fulfill({ json: { ...(await (await route.fetch()).json()), incidents } }));
    await page.evaluate("location.hash = '#/runs/2026-11-27T08-00-00-rush-hour'");
    const card = page.getByRole('region', { name: 'Incidents', exact: true });
    await card.getByText('Incident from 00:17 until the end').click();
    await card.getByRole('cell', { name: 'request-77' }).waitFor();
    expect(await card.textContent()).toContain('<img src=x');
    expect(await card.locator('img').count()).toBe(0);
  });

  it('shows why a framed report is missing', async () => {
    const { page, demo } = await open({}, '#/trend/rush-hour');
    await page.getByRole('alert').getByText('the demo has no folder').waitFor();
    // A later update of the page must not request the report again.
    demo.cut();
    await page.locator('.banner').waitFor();
    expect(await page.locator('iframe').count()).toBe(0);
    expect(harness.takeErrors().filter((error) => error.includes('409'))).toHaveLength(1);
  });

  it('finds a build in the list of runs, and compares it with the baseline', async () => {
    const { page } = await open({}, '#/runs');
    const rows = page.getByRole('table', { name: 'Runs' }).locator('tbody tr');
    await rows.filter({ hasText: 'baseline main' }).waitFor();
    await page.getByLabel('Search').fill('nothing');
    await page.getByText('No run matches the search.').waitFor();
    await page.getByLabel('Search').fill('Build=104 fail');
    await expect.poll(() => rows.allTextContents()).toEqual([expect.stringMatching(/build=104.*46,000 users182 ms/)]);
    await rows.getByRole('checkbox').check();
    await page.getByRole('button', { name: 'Compare with baseline main' }).click();
    await page.locator('.framed.loaded').waitFor();
    expect(page.url()).toMatch(/#\/runs\/2026-11-24T.*\/2026-11-26T/);
  });

  it('adds a threshold, a spike and tags without YAML, and cuts off no line of the editor', async () => {
    const { page, demo } = await open({}, '#/catapult/bridge.yaml', { width: 1440, height: 900 });
    await page.getByText('Add a threshold or a spike').click();
    await page.getByLabel('Limit').fill('750 ms');
    await page.getByRole('button', { name: 'Set threshold' }).click();
    await page.locator('.cm-line', { hasText: 'p(95)<750ms' }).waitFor();
    await page.getByLabel('Spike to').fill('90');
    await page.getByRole('button', { name: 'Add spike' }).click();
    await page.locator('.cm-line', { hasText: 'spike: 90' }).waitFor();
    expect(await page.locator('.cm-scroller').evaluate((scroller) => scroller.scrollWidth - scroller.clientWidth)).toBe(0);
    await page.getByLabel('Tags').fill('build');
    await page.getByText('Cannot start: a tag').waitFor();
    await page.getByLabel('Tags').fill('build=7, env=staging');
    const [save, start] = await Promise.all([
      page.waitForRequest((request) => request.method() === 'PUT'),
      page.waitForRequest((request) => request.method() === 'POST' && request.url() === `${demo.url}/api/v1/runs`),
      page.getByRole('button', { name: 'Start the run' }).click(),
    ]);
    expect(save.postDataJSON().text).toMatch(/spike: 90.*p\(95\)<750ms/s);
    expect(start.postDataJSON().tags).toEqual({ build: '7', env: 'staging' });
  });

  it('reports a lost connection immediately, keeps its data and reconnects automatically', async () => {
    const { page, demo } = await open({ isFrozen: false }, '#/live');
    await page.getByRole('timer').waitFor();
    await page.evaluate('window.isSame = true');
    demo.cut();
    await page.getByRole('alert').filter({ hasText: 'lost' }).waitFor();
    expect(await page.getByRole('timer').count()).toBe(1);
    demo.accept();
    await page.getByRole('status').filter({ hasText: 'live' }).waitFor();
    expect(await page.getByRole('alert').count()).toBe(0);
    const before = await page.getByRole('timer').textContent();
    await expect.poll(() => page.getByRole('timer').textContent()).not.toBe(before);
    expect(await page.evaluate('window.isSame')).toBe(true);
  });

  it('confirms a stop, sends the command, and shows the command line and then the report', async () => {
    const { page, demo } = await open({}, '#/live');
    await page.getByRole('button', { name: '+10 %' }).click();
    await page.getByText("quilt-swarm scale '*' 1.1").waitFor();
    await page.getByRole('button', { name: 'Drain and stop…' }).click();
    await page.getByRole('dialog').getByText('quilt-swarm stop').waitFor();
    const runId = '7f3a7';
    expect(demo.orders).toEqual([{ order: 'scale', group: '*', factor: 1.1, runId }]);
    await page.getByRole('button', { name: 'Drain and stop', exact: true }).click();
    await page.getByText('The run is over').waitFor();
    expect(demo.orders.at(-1)).toEqual({ order: 'stop', mode: 'drain', runId });
    demo.cut();
    await page.getByText('The run is over').click();
    await page.locator('#run-load').waitFor();
  });

  it('confirms a fault injection, rejects invalid labels, and heals without confirmation', async () => {
    const { demo, page } = await open({}, '#/live');
    const button = (name: string) => page.getByRole('button', { name, exact: true });
    await button('Break dependency').click();
    await button('Inject').click();
    await expect.poll(() => demo.orders.length).toBe(1);
    await button('Break…').click();
    await page.getByLabel('Fault type').selectOption('dependency');
    await page.getByLabel('Host labels').fill('media');
    await expect.poll(() => button('Inject').isDisabled()).toBe(true);
    await page.getByLabel('Host labels').fill('role=media, zone=b');
    await button('Inject').click();
    await expect.poll(() => demo.orders.length).toBe(2);
    await button('Heal all').click();
    await expect
      .poll(() => demo.orders)
      .toEqual([
        { runId: '7f3a7', order: 'break', fault: 'dependency' },
        { runId: '7f3a7', order: 'break', fault: 'dependency', options: 'zookeeper', for: '30s', where: { role: 'media', zone: 'b' } },
        { runId: '7f3a7', order: 'heal' },
      ]);
  });

  it('reloads the run list when a run ends, and shows the charts of each run', async () => {
    const { page, demo } = await open({}, '#/runs');
    await page
      .getByRole('link', { name: /^rush-hour/ })
      .first()
      .waitFor();
    // The demo sends its report only to pages that are connected.
    await page.getByRole('status').filter({ hasText: 'live' }).waitFor();
    const [listRequest] = await Promise.all([page.waitForRequest(`${demo.url}/api/v1/runs`), demo.finish()]);
    expect(listRequest.method()).toBe('GET');
    await page
      .getByRole('link', { name: /^rush-hour/ })
      .first()
      .click();
    await page.locator('.report .chart canvas').first().waitFor();
    const chart = page.locator('.stack .chart', { hasText: 'Users' }).first();
    await chart.locator('summary').click();
    // The live run has lasted three minutes; the stored run lasted ten.
    await expect.poll(() => chart.locator('tbody').textContent()).toMatch(/9:\d\d/);
    await page.getByRole('tab', { name: 'Watch' }).click();
    await chart.locator('summary').click();
    await expect.poll(() => chart.locator('tbody').textContent()).toMatch(/2:\d\d/);
    expect(await chart.locator('tbody').textContent()).not.toMatch(/9:\d\d/);
  });

  it('shows when an unreachable swarm last responded, whether its run has ended, and where the report is', async () => {
    const { page, demo } = await open({ mode: 'watch' }, '#/live');
    await page.getByRole('timer').waitFor();
    await page.getByRole('region', { name: 'Run controls' }).waitFor();
    const heardWallMs = 1_700_000_000_000;
    const lastResponseTime = await page.evaluate<string>(`new Date(${heardWallMs}).toLocaleTimeString()`);
    const away = { type: 'away', message: 'nobody answers', heardWallMs, isForming: false } as const;
    demo.send({ ...away, isOver: false });
    await page
      .getByRole('alert')
      .filter({ hasText: `has not responded since ${lastResponseTime}` })
      .getByText('nobody answers')
      .waitFor();
    expect(await page.getByRole('region', { name: 'Run controls' }).count(), 'the swarm may become reachable again').toBe(1);
    demo.send({ ...away, isOver: true });
    await page
      .getByRole('alert')
      .filter({ hasText: 'exited before the report could be fetched' })
      .getByText('quilt-swarm report FOLDER')
      .waitFor();
    expect(await page.getByRole('region', { name: 'Run controls' }).count()).toBe(0);
    demo.finish();
    demo.send({ ...away, isOver: true });
    await page.getByRole('region', { name: 'End of the run' }).getByText(`the data below the report is from ${lastResponseTime}`).waitFor();
    expect(await page.getByRole('alert').count()).toBe(0);
    demo.cut();
    await page.getByRole('region', { name: 'End of the run' }).getByText('The node that served this page has exited').waitFor();
    await page.getByRole('status').filter({ hasText: 'run over' }).waitFor();
    expect(await page.getByRole('alert').count(), 'nothing is wrong').toBe(0);
  });

  it('hides Catapult and the run controls in a read-only session', async () => {
    const { page } = await open({ mode: 'watch', canSteer: false }, '#/live');
    await page.getByText('read-only access').waitFor();
    await page.getByRole('timer').waitFor();
    expect(await page.getByRole('tab').allTextContents()).toEqual(['Watch']);
    expect(await page.getByRole('region', { name: 'Run controls' }).count()).toBe(0);
    expect(await page.getByRole('button', { name: /^(Break|Heal)/ }).count()).toBe(0);
    await page.getByText('This link is read-only').waitFor();
  });

  it('saves an edited scenario before it starts the run, then shows the run', async () => {
    const { page, demo } = await open({}, '#/catapult/spike.yaml');
    await page.getByRole('heading', { name: 'Plan' }).waitFor();
    await page.getByLabel('callers').fill('7');
    await page.getByLabel('Nodes').fill('3');
    await page.locator('.cm-content').click();
    await page.keyboard.type(' ');
    await page.getByText('changed').waitFor();
    const [save, start] = await Promise.all([
      page.waitForRequest((request) => request.method() === 'PUT'),
      page.waitForRequest((request) => request.method() === 'POST' && request.url() === `${demo.url}/api/v1/runs`),
      page.getByRole('button', { name: 'Start the run' }).click(),
    ]);
    expect(save.postDataJSON()).toMatchObject({ path: 'spike.yaml', version: scenarioEtag(demoScenarioText('spike.yaml')) });
    expect(start.postDataJSON()).toEqual({
      path: 'spike.yaml',
      version: scenarioEtag(save.postDataJSON().text),
      variables: { callers: '7' },
      nodes: 3,
    });
    await page.getByRole('timer').waitFor();
  });

  it('detects a concurrent edit and offers to reload or overwrite', async () => {
    const { page } = await open({}, '#/catapult/spike.yaml');
    await page.getByRole('heading', { name: 'Plan' }).waitFor();
    let serverEtag = '"theirs"';
    const conflict = { code: 'QUILT_CONSOLE_CHANGED', message: 'spike.yaml has changed since it was read here', hint: 'look again' };
    await page.route('**/api/v1/scenario?*', (route) =>
      route.fulfill({ body: 'name: theirs\n', contentType: 'text/plain', headers: { etag: serverEtag } }),
    );
    const isCurrentVersion = ({ version = serverEtag }: { version?: string }): boolean => version === serverEtag;
    for (const path of ['scenario', 'runs'])
      await page.route(`**/api/v1/${path}`, (route) =>
        route.request().method() === 'GET' || isCurrentVersion(route.request().postDataJSON() as { version?: string })
          ? route.fulfill({ json: { command: 'done' }, headers: { etag: serverEtag } })
          : route.fulfill({ status: 409, json: conflict }),
      );
    await page.getByRole('button', { name: 'Start the run' }).click();
    await page.getByRole('alert').getByText('spike.yaml has changed').waitFor();
    await page.getByRole('button', { name: 'Reload' }).click();
    await page.locator('.cm-content').getByText('theirs').waitFor();
    expect(await page.getByRole('alert').count()).toBe(0);
    serverEtag = '"newer"';
    await page.locator('.cm-content').click();
    await page.keyboard.type('#');
    await page.getByRole('button', { name: 'Save', exact: true }).click();
    await page.getByRole('button', { name: 'Overwrite' }).click();
    await page.getByText('Saved to').waitFor();
    expect(harness.takeErrors(), 'one for each rejected request').toHaveLength(2);
  });

  it('shows failed thresholds and hints for a finished run, and no values for nodes without measurements', async () => {
    const { page, demo } = await open({}, '#/live');
    await page.getByRole('timer').waitFor();
    const summary = createDemoFeed({ seed: 7, nodes: 3, totalS: 60 }).report(60, 1);
    const [first, second] = summary.thresholds;
    if (first === undefined || second === undefined) throw new Error('the demo has two thresholds');
    const cause = {
      side: 'target',
      group: 'callers',
      cause: 'connect-refused',
      count: 9,
      example: 'ECONNREFUSED',
      fields: { address: '127.0.0.1:1' },
    } as const;
    const { requests: _, ...rest } = summary;
    demo.send({
      type: 'report',
      isOneMachine: true,
      summary: {
        ...rest,
        thresholds: [{ ...first, state: 'no-samples', observed: null }, second],
        verdict: { ...summary.verdict, reasons: [{ code: 'threshold-failed', message: '2 of 2 thresholds not met', level: 'fail' }] },
        load: { ...summary.load, total: { ...summary.load.total, started: 9, failed: 9 } },
        errors: { targetTotal: 9, generatorTotal: 0, causes: [cause] },
        nodes: summary.nodes.map((node) => ({ ...node, name: `n ${node.name}`, windows: 0, memoryMbMax: 0 })),
      },
    });
    await page.getByText('0 of 2 met').waitFor();
    await page.getByText('start the service, or correct its address or port').waitFor();
    expect(await page.locator('#run-nodes tbody tr').first().textContent()).not.toMatch(/0 B|cores/);
  });

  it('plans the edited scenario, marks problems at their line, and completes keys from the schema', async () => {
    const { page } = await open({}, '#/catapult');
    await page.getByRole('heading', { name: 'Plan' }).waitFor();
    const content = page.locator('.cm-content');
    await content.click();
    await page.keyboard.press('Control+Home');
    await page.keyboard.type('broken: 1\n');
    await page.getByRole('list', { name: 'Scenario problems' }).getByText('line 1').waitFor();
    await page.locator('.cm-lintRange-error').waitFor();
    expect(await page.getByRole('button', { name: 'Start the run' }).isDisabled()).toBe(true);
    await page.keyboard.type('thre');
    await page.locator('.cm-tooltip-autocomplete').getByText('thresholds', { exact: true }).waitFor();
  });

  it('stays within the size limit and bundles the editor separately', () => {
    const files = readdirSync(harness.folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
    const gzipSizes = new Map(files.map(({ name, parentPath }) => [name, gzipSync(readFileSync(join(parentPath, name))).length]));
    expect([...gzipSizes.values()].reduce((sum, bytes) => sum + bytes, 0)).toBeLessThan(BUNDLE_BYTES_MAX);
    expect(files.filter(({ name, parentPath }) => readFileSync(join(parentPath, name), 'utf8').includes('/page/src/'))).toEqual([]);
    expect([...gzipSizes.keys()].filter((name) => name.startsWith('editor-'))).toHaveLength(1);
    expect(readFileSync(join(harness.folder, 'index.html'), 'utf8')).not.toMatch(
      /<script(?![^>]*\bsrc=)|<style|\bstyle=|https?:\/\/(?!www\.w3\.org)/,
    );
  });
});
