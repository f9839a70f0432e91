import type { Page, Request } from 'playwright-core';
import { describe, expect, it, onTestFinished } from 'vitest';
import { scenarioEtag } from '../../../node/console/server/scenario-folder.ts';
import { chooseScenario, DESKTOP, horizontalOverflow, type PageHarness, usePageHarness } from '../../support/console/page-harness.ts';
import { demoScenarioText } from '../../support/console-demo/catapult.ts';
import { createDemoFeed } from '../../support/console-demo/feed.ts';
import type { DemoServer, DemoServerInit } from '../../support/console-demo/server.ts';
import { needs } from '../../support/prerequisites.ts';

const need = needs('chromium');
const HOSTILE = '<img src=x onerror=document.title=1>\u001b[31m\u202eevil';
const LAUNCHED = '2026-11-27T08-00-00-rush-hour';

let harness: PageHarness;

async function open(
  init: DemoServerInit,
  hash: string,
  viewport: { width: number; height: number } = DESKTOP,
): Promise<{ demo: DemoServer; page: Page }> {
  const { demo, page } = await harness.open(init, { viewport });
  await page.goto(`${demo.url}/${hash}`);
  return { demo, page };
}

/** Runs `press` and returns the body of the resulting POST request to `path`. */
const postedBody = async (page: Page, path: string, press: () => Promise<void>): Promise<unknown> => {
  const isMatch = (request: Request): boolean => request.method() === 'POST' && request.url().endsWith(`/api/v1/${path}`);
  const [request] = await Promise.all([page.waitForRequest(isMatch), press()]);
  return request.postDataJSON();
};

describe.skipIf(need.isMissing)(need.title('starting and controlling runs on the page'), () => {
  usePageHarness((created) => (harness = created));

  it('scales a group to a number of users, and resumes it to that number after a reload', async () => {
    const { page, demo } = await open({}, '#/live');
    const group = page.getByLabel('Load of');
    const press = (name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();
    await group.selectOption('callers');
    await page.getByLabel('Users at peak').fill('18000');
    await page.keyboard.press('Enter');
    await page.getByRole('option', { name: 'callers (18,000 users)' }).waitFor({ state: 'attached' });
    await page.getByText('quilt-swarm scale callers 1.5').waitFor();
    await press('−10 %');
    await page.getByRole('option', { name: 'callers (16,200 users)' }).waitFor({ state: 'attached' });
    await press('Pause');
    await page.getByRole('option', { name: 'callers (paused)' }).waitFor({ state: 'attached' });
    await page.reload();
    await page.getByRole('option', { name: 'all groups (34,000 users)' }).waitFor({ state: 'attached' });
    await page.getByText('callers ×0').waitFor();
    await group.selectOption('callers');
    await press('Resume');
    await page.getByRole('option', { name: 'callers (16,200 users)' }).waitFor({ state: 'attached' });
    expect(demo.orders.map((order) => (order.order === 'scale' ? [order.group, order.factor] : order.order))).toEqual([
      ['callers', 1.5],
      ['callers', 1.35],
      ['callers', 0],
      ['callers', 1.35],
    ]);
  });

  it('pauses all groups, and resumes each to its previous factor', async () => {
    const { page, demo } = await open({}, '#/live');
    await page.getByLabel('Load of').selectOption('viewers');
    await page.getByRole('button', { name: '+10 %' }).click();
    await page.getByRole('option', { name: 'viewers (30,800 users)' }).waitFor({ state: 'attached' });
    await page.getByLabel('Load of').selectOption('*');
    await page.getByRole('button', { name: 'Pause', exact: true }).click();
    await page.getByText("quilt-swarm scale '*' 0", { exact: true }).waitFor();
    await page.getByRole('button', { name: 'Resume' }).click();
    await page.getByRole('option', { name: 'all groups (48,800 users)' }).waitFor({ state: 'attached' });
    for (const line of ['callers 1', 'viewers 1.1', 'speakers 1', 'panels 1'])
      await page.getByText(`quilt-swarm scale ${line}`, { exact: true }).waitFor();
    expect(demo.orders.slice(1).map((order) => (order.order === 'scale' ? order.group : ''))).toEqual([
      '*',
      'callers',
      'viewers',
      'speakers',
      'panels',
    ]);
  });

  it('cancels a confirmation when another run replaces the watched one, and offers to switch back', async () => {
    const { page, demo } = await open({}, '#/live');
    await page.getByRole('button', { name: 'Stop now…' }).click();
    await page.getByRole('dialog').waitFor();
    const state = { ...createDemoFeed({ seed: 7, nodes: 3, totalS: 60 }).state(30, 0, 1), runId: 'another' };
    demo.send({ type: 'state', state });
    // The page would reconnect after six silent seconds, and receive the first run again.
    const heartbeat = setInterval(() => demo.send({ type: 'events', isWhole: false, events: [] }), 1000);
    onTestFinished(() => clearInterval(heartbeat));
    await page.getByRole('alert').getByText('The page switched to another run').waitFor();
    expect(await page.getByRole('dialog').count(), 'the dialog referred to the previous run').toBe(0);
    const started = {
      command: 'quilt-swarm run',
      verb: 'run',
      isRunning: true,
      exitCode: null,
      said: [],
      run: 'b',
      hasFailed: false,
    } as const;
    demo.send({ type: 'started', started: { ...started, isOfOthers: true, beside: { run: 'runs-own', isOwn: true } } });
    await page.getByRole('alert').getByText('runs-own').waitFor();
    await page.getByRole('button', { name: 'Stop now…' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Stop now' }).click();
    await expect.poll(() => demo.orders).toEqual([{ order: 'stop', mode: 'now', runId: 'another' }]);
    expect(await postedBody(page, 'watch', () => page.getByRole('button', { name: 'Show it' }).click())).toEqual({ run: 'own' });
  });

  it('keeps the stop dialog open while the run starts', async () => {
    const { page, demo } = await open({}, '#/live');
    await page.getByRole('timer').waitFor();
    const started = {
      command: 'quilt-swarm run',
      verb: 'run',
      isRunning: true,
      exitCode: null,
      said: [],
      run: null,
      hasFailed: false,
    } as const;
    demo.send({ type: 'started', started });
    demo.send({ type: 'away', message: 'the swarm is forming', heardWallMs: null, isOver: false, isForming: true });
    await page.getByRole('button', { name: 'Stop…' }).click();
    demo.send({ type: 'state', state: createDemoFeed({ seed: 7, nodes: 3, totalS: 60 }).state(30, 0, 1) });
    await page.getByRole('timer').waitFor();
    await page.getByRole('dialog').getByRole('button', { name: 'Stop', exact: true }).click();
    await expect.poll(() => demo.orders).toEqual([{ order: 'interrupt' }]);
  });

  it('confirms a launch with the cost by provider, and sends the accepted cost', async () => {
    const { page } = await open({}, '#/catapult/spike.yaml');
    await page.getByRole('button', { name: 'Clouds' }).click();
    const rows = page.locator('.placement');
    await rows.first().getByLabel('Instance type').fill('c2');
    await page.getByRole('button', { name: 'Add instances' }).click();
    await rows.nth(1).getByLabel('Cloud').selectOption('aws');
    await rows.nth(1).getByLabel('Instances').fill('4');
    await rows.nth(1).getByLabel('Market').selectOption('spot+');
    const launch = page.getByRole('button', { name: 'Launch…' });
    await page.getByRole('list', { name: 'Why the launch would be rejected' }).getByText('need an address').waitFor();
    expect(await launch.isDisabled(), 'refused').toBe(true);
    await page.getByLabel('Public address of this computer').fill('203.0.113.7');
    await page.getByLabel('Cost limit, USD').fill('2.5');
    await expect.poll(() => launch.isEnabled()).toBe(true);
    const cost = page.locator('#plan').getByRole('table', { name: 'Cost by provider' });
    expect(await cost.getByRole('row').allTextContents()).toEqual([
      expect.stringMatching(/^Provider/),
      expect.stringMatching(/^local10\.00 USD/),
      expect.stringMatching(/^aws40\.1\d USD/),
    ]);
    await launch.click();
    const dialog = page.getByRole('dialog');
    await dialog.getByText('quilt-swarm launch scenario.yaml --on local:here:c2=1 --on aws:eu-central-1:c7i.large=4@spot+ --yes').waitFor();
    await page.keyboard.press('Escape');
    expect(await dialog.count(), 'Escape cancels').toBe(0);
    await launch.click();
    expect(await postedBody(page, 'runs', () => dialog.getByRole('button', { name: 'Launch', exact: true }).click())).toEqual({
      path: 'spike.yaml',
      version: scenarioEtag(demoScenarioText('spike.yaml')),
      variables: {},
      nodes: 4,
      agreedUsd: expect.closeTo(0.1853, 3),
      machines: {
        on: ['local:here:c2=1', 'aws:eu-central-1:c7i.large=4@spot+'],
        mix: [],
        spotSharePercent: 0,
        host: '203.0.113.7',
        maxCostUsd: 2.5,
      },
    });
    await page.getByRole('timer').waitFor();
  });

  it('selects the cheapest instances in the given regions', async () => {
    const { page } = await open({}, '#/catapult/spike.yaml');
    await page.getByLabel('Duration').fill('10');
    await page.getByRole('button', { name: 'Cheapest mix' }).click();
    await page.getByLabel('Spot limit, % of cores').fill('40');
    await page.getByLabel('Public address of this computer').fill('203.0.113.7');
    await page.getByText('--on aws:eu-central-1:c7i.large=4').waitFor();
    await page.getByRole('button', { name: 'Launch…' }).click();
    const launch = page.getByRole('dialog').getByRole('button', { name: 'Launch', exact: true });
    expect(await postedBody(page, 'runs', () => launch.click())).toMatchObject({
      total: { forMs: 600_000 },
      machines: { on: [], mix: ['aws:eu-central-1'], spotSharePercent: 40 },
    });
  });

  it('confirms a launch only with the plan of the current form', async () => {
    const { page } = await open({}, '#/catapult');
    await page.getByRole('button', { name: 'Clouds' }).click();
    const launch = page.getByRole('button', { name: 'Launch…' });
    await launch.waitFor();
    const gate = Promise.withResolvers<void>();
    await page.route('**/api/v1/plan*', (route) => gate.promise.then(() => route.continue()));
    await page.locator('.placement').getByLabel('Region').fill('there');
    await launch.click();
    expect(await page.getByRole('dialog').count()).toBe(0);
    gate.resolve();
    await page.getByRole('dialog').getByText('--on local:there:').waitFor();
  });

  it('imports a dropped file and a pasted command, and keeps unsaved edits', async () => {
    const { page } = await open({ hostile: HOSTILE }, '#/catapult/bridge.yaml');
    await page.locator('.cm-content').click();
    await page.keyboard.type('# mine');
    await page.getByText('changed').waitFor();
    const dataTransfer = await page.evaluateHandle(
      '(() => { const all = new DataTransfer(); all.items.add(new File(["{}"], "visit.har")); return all; })()',
    );
    await page.locator('.cm-content').dispatchEvent('dragover', { dataTransfer });
    await page.getByText('Drop the file').waitFor();
    const dropped = await postedBody(page, 'files', () => page.locator('.cm-content').dispatchEvent('drop', { dataTransfer }));
    expect(dropped).toEqual({ name: 'visit.har', base64: 'e30=' });
    await page.getByRole('region', { name: 'Added files' }).getByText('The password was left out').waitFor();
    expect(await page.locator('#app img').count(), 'the notes are rendered as text').toBe(0);
    await page.getByRole('heading', { name: 'spike.yaml' }).waitFor();

    await page.getByRole('button', { name: 'New', exact: true }).click();
    const command = "curl 'http://127.0.0.1/x' \\\n  -H 'a: b'";
    await page.getByLabel('Address of your service').fill(command);
    expect(await postedBody(page, 'files', () => page.keyboard.press('Enter'))).toEqual({
      path: '127-0-0-1.yaml',
      total: { endpoints: 10, forMs: 60_000 },
      base64: Buffer.from(command).toString('base64'),
    });
    await page.getByRole('heading', { name: 'spike.yaml' }).waitFor();
    await chooseScenario(page, 'bridge.yaml');
    await page.locator('.cm-content').getByText('# mine').waitFor();
  });

  it('repeats a stored run, or opens it for editing first', async () => {
    const { page } = await open({ hostile: HOSTILE }, '#/runs');
    const dialog = page.getByRole('dialog');
    const runAgainButton = (id: string) => page.getByRole('button', { name: `Run ${id} again` });
    await runAgainButton(LAUNCHED).waitFor();
    expect(await runAgainButton('2026-11-23T08-00-00-rush-hour').count(), 'a run without a start record').toBe(0);
    await runAgainButton('2026-11-26T08-00-00-rush-hour').click();
    await dialog.getByText('spike.yaml has changed since that run').waitFor();
    await dialog.getByText('quilt-swarm run rush-hour.yaml -n 3 -e callers=900', { exact: true }).waitFor();
    expect(
      await postedBody(page, 'runs/2026-11-26T08-00-00-rush-hour/again', () =>
        dialog.getByRole('button', { name: 'Start the run' }).click(),
      ),
    ).toEqual({});
    await page.getByRole('timer').waitFor();

    await page.getByRole('tab', { name: 'Results' }).click();
    await runAgainButton(LAUNCHED).click();
    await dialog.getByRole('table', { name: 'Cost by provider' }).waitFor();
    const answer = await postedBody(page, `runs/${LAUNCHED}/again`, () =>
      dialog.getByRole('button', { name: 'Launch', exact: true }).click(),
    );
    expect(answer).toEqual({ agreedUsd: expect.closeTo(0.442, 2) });
    await page.getByRole('timer').waitFor();

    await page.getByRole('tab', { name: 'Results' }).click();
    await runAgainButton(LAUNCHED).click();
    await dialog.getByRole('button', { name: 'Edit and run' }).click();
    await page.getByText('--out').waitFor();
    expect(await page.getByLabel('Tags').inputValue()).toBe('team=blue');
    expect(await page.locator('#app img').count(), 'the arguments are rendered as text').toBe(0);
    const rows = page.locator('.placement');
    await expect.poll(() => rows.count()).toBe(2);
    expect(await rows.nth(1).getByLabel('Instance type').inputValue()).toBe('e2-standard-4');
    expect(await page.getByLabel('Public address of this computer').inputValue()).toBe('203.0.113.7');
    await page.reload();
    await expect.poll(() => rows.count()).toBe(2);
  });

  it('lets operators create a read-only link, and shows the equivalent command', async () => {
    const { page, demo } = await open({}, '#/runs');
    const button = page.getByRole('button', { name: 'Share, read only' });
    await button.click();
    await page.getByRole('dialog').getByText('quilt-swarm console --share').waitFor();
    expect(await page.getByLabel('Link', { exact: true }).inputValue()).toMatch(new RegExp(`^${demo.url}/login\\?open=runs#[\\w-]+$`));
    await page.keyboard.press('Escape');
    expect(await page.evaluate('document.activeElement.getAttribute("aria-label")')).toBe('Share, read only');
    const { page: reader } = await open({ mode: 'watch', canSteer: false }, '#/live');
    await reader.getByText('read-only access').waitFor();
    expect(await reader.getByRole('button', { name: 'Share, read only' }).count()).toBe(0);
  });

  it.each(['launching', 'failed'] as const)('shows the output of a launch: %s', async (started) => {
    const { page } = await open({ started, hostile: HOSTILE }, '#/live');
    const card = page.getByRole('region', { name: 'Launch' });
    await card.getByText(started === 'failed' ? 'ended without a run, exit 113' : 'in progress').waitFor();
    await card.getByText('quilt-swarm launch spike.yaml').first().waitFor();
    expect(await card.getByRole('listitem').last().textContent()).toContain(
      started === 'failed' ? 'QUILT_LAUNCH_SHORT' : '9 instances are starting',
    );
    expect(await card.textContent()).toContain('␛[31m⟨202e⟩evil');
    expect(await page.locator('#app img').count()).toBe(0);
  });

  it.each([
    ['#/runs', `Run ${LAUNCHED} again`],
    ['#/runs', 'Share, read only'],
    ['#/live', 'Drain and stop…'],
  ])('fits a phone with a dialog open: %s, %s', async (hash, name) => {
    const { page } = await open({ hostile: 'x'.repeat(300), started: 'launching' }, hash, { width: 360, height: 740 });
    await page.getByRole('button', { name }).click();
    await page.getByRole('dialog').locator('.command').waitFor();
    expect(await horizontalOverflow(page)).toBe(0);
    const box = await page.getByRole('dialog').boundingBox();
    expect([(box?.x ?? -1) >= 0, (box?.x ?? 0) + (box?.width ?? 1e9) <= 360]).toEqual([true, true]);
  });

  it('fits a phone with instances of two providers', async () => {
    const { page } = await open({ hostile: 'x'.repeat(300) }, `#/catapult/spike.yaml/again/${LAUNCHED}`, { width: 360, height: 740 });
    await page.locator('.placement').nth(1).waitFor();
    await page.locator('#plan').getByRole('table', { name: 'Cost by provider' }).waitFor();
    expect(await horizontalOverflow(page)).toBe(0);
  });
});
