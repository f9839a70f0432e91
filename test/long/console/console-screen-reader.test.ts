// Tests the console page as a screen reader presents it. The snapshots are outlines of landmarks, headings, tables and
// controls, with numbers replaced by N. When one changes, check that the run's state, failures and thresholds are still
// reachable within a few jumps. Nothing may be announced every second.

import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { goToView, type PageHarness, type PageView, usePageHarness, views } from '../../support/console/page-harness.ts';
import { needs } from '../../support/prerequisites.ts';

const chromium = needs('chromium');
/** A time between the events of the demo run, so that none occurs during the test. */
const QUIET_HOURS = 0.12;
/** Three seconds before a fault begins in the demo's run. */
const BEFORE_FAULT_HOURS = 363 / 3600;

let harness: PageHarness;

const view = (viewName: string): PageView => {
  const found = views.find(({ name }) => name === viewName);
  if (found === undefined) throw new Error(`no view is named ${viewName}`);
  return found;
};

const OUTLINE_ROLES =
  /^ *- (banner|navigation|main|tabpanel|region|article|heading|status|alert|dialog|table|list|figure|group|button|combobox|searchbox|textbox|spinbutton|contentinfo|row)\b/;

/** Reduces a snapshot to landmarks, headings, controls and table headers, with numbers replaced by N. */
function outline(snapshot: string): string {
  let table = '';
  const lines = snapshot.split('\n').filter((line) => OUTLINE_ROLES.test(line));
  const kept = lines.filter((line) => {
    const [, indent = '', role = ''] = /^( *)- '?(\w+)/.exec(line) ?? [];
    if (role === 'table') table = `${indent}    `;
    if (role !== 'row') return table === '' || !indent.startsWith(table) || role === 'heading';
    const isHead = table !== '';
    table = '';
    return isHead;
  });
  const normalized = kept.map((line) =>
    line
      .replace(/^( *- )figure.*/, '$1figure')
      .replace(/(row|img|status)(.*?):$/, '$1$2')
      .replace(/button "<(?=\d)/, 'button "')
      .replace(/(?<!level=)\d[\d.,:]*/g, 'N'),
  );
  return normalized.filter((line, index) => line !== normalized[index - 1]).join('\n');
}

/** Starts recording the changes of live regions. */
const recordAnnouncements = (page: Page): Promise<void> =>
  page.evaluate(`window.heard = [];
    new MutationObserver((changes) => {
      for (const { target } of changes) {
        const region = (target instanceof Element ? target : target.parentElement)?.closest('[aria-live], [role=status], [role=alert], [role=log]');
        if (region && region.getAttribute('aria-live') !== 'off') window.heard.push(region.textContent);
      }
    }).observe(document.body, { childList: true, characterData: true, subtree: true })`);
const announcements = (page: Page): Promise<string[]> => page.evaluate('window.heard');

describe.skipIf(chromium.isMissing)(chromium.title('the console page in a screen reader'), () => {
  usePageHarness((created) => (harness = created));

  it('Scoreboard: the state first, then problems, charts, controls, groups and thresholds', async () => {
    const { demo, page } = await harness.open({ hours: QUIET_HOURS });
    await goToView(page, demo, view('Scoreboard'));
    expect(outline(await page.locator('body').ariaSnapshot())).toMatchInlineSnapshot(`
      "- button "Skip to content"
      - banner:
        - heading "quilt-swarm" [level=1]
        - navigation "Console sections":
        - status: live
        - button "Share, read only": Share
        - combobox "Theme":
      - main:
        - tabpanel "Watch":
          - region "Current run":
            - heading "Current run" [level=2]
          - list "Current problems":
          - region "Charts over time":
            - heading "Charts over time" [level=2]
            - group "Time range":
              - button "N min"
              - button "N h"
              - button "All" [pressed]
            - button "Following" [disabled]
            - combobox "Group":
            - combobox "Latency":
            - list "Chart annotations":
            - group: Table of annotations
            - figure
              - heading "Users and calls" [level=3]
              - group "Users and calls; arrow keys pan, plus and minus zoom, End follows the run"
              - group: Table of Users and calls
            - figure
              - heading "Requests per second" [level=3]
              - group "Requests per second; arrow keys pan, plus and minus zoom, End follows the run"
              - group: Table of Requests per second
            - figure
              - heading "Latency of HTTP requests" [level=3]
              - group "Latency of HTTP requests; arrow keys pan, plus and minus zoom, End follows the run"
              - group: Table of Latency of HTTP requests
            - figure
              - heading "Errors per second" [level=3]
              - group "Errors per second; arrow keys pan, plus and minus zoom, End follows the run"
              - group: Table of Errors per second
            - figure
              - heading "Quality of SIP audio" [level=3]
              - group "Quality of SIP audio; arrow keys pan, plus and minus zoom, End follows the run"
              - group: Table of Quality of SIP audio
          - region "Run controls":
            - combobox "Load of":
            - button "−N %"
            - button "+N %"
            - button "Pause"
            - spinbutton "Users at peak"
            - button "Set" [disabled]
            - button "Break…"
            - button "Drain and stop…"
            - button "Stop now…"
          - region "Requests":
            - heading "Requests" [level=2]
            - table "Requests":
                - row "Request Per second Failed pN"
                    - button "N %"
                    - button "N ms"
          - region "Faults":
            - heading "Faults" [level=2]
            - button "Heal all"
            - button "Copy the command nft delete table inet quilt_NfNa": Copy
            - list "Fault schedule":
                - button "Break delay": Break…
                - button "Break kill": Break…
                - button "Break loss": Break…
                - button "Heal pause": Heal
                - button "Break dependency": Break…
          - region "Groups":
            - heading "Groups" [level=2]
            - table "Groups":
                - row "Group Active of peak Planned Assigned Active Rate pN Errors"
          - region "Thresholds":
            - heading "Thresholds" [level=2]
            - list:
          - region "More charts":
            - heading "More charts" [level=2]
            - figure
              - heading "Arrivals and joins per second" [level=3]
              - group "Arrivals and joins per second; arrow keys pan, plus and minus zoom, End follows the run"
              - group: Table of Arrivals and joins per second
            - figure
              - heading "http_req_duration, heat map" [level=3]
              - group "http_req_duration, heat map; arrow keys pan, plus and minus zoom, End follows the run"
              - group: Table of http_req_duration, heat map
            - figure
              - heading "sip_rtp_lost" [level=3]
              - group "sip_rtp_lost; arrow keys pan, plus and minus zoom, End follows the run"
              - group: Table of sip_rtp_lost
            - figure
              - heading "sip_rtp_jitter" [level=3]
              - group "sip_rtp_jitter; arrow keys pan, plus and minus zoom, End follows the run"
              - group: Table of sip_rtp_jitter
          - region "Example sessions":
            - heading "Example sessions" [level=2]
            - button "Load examples"
          - region "Nodes (N)":
            - heading "Nodes (N)" [level=2]
            - searchbox "Find"
            - region "All nodes":
              - table "Nodes":
                  - row "Node Role State CPU Memory Lateness Loop delay Shards Active Failed Errors Tainted Window age"
                      - button "Node"
                      - button "Role"
                      - button "State"
                      - button "CPU"
                      - button "Memory"
                      - button "Lateness"
                      - button "Loop delay"
                      - button "Shards"
                      - button "Active"
                      - button "Failed"
                      - button "Errors"
                      - button "Tainted"
                      - button "Window age"
                      - button "node-N"
          - region "By location":
            - heading "By location" [level=2]
            - table "Nodes by provider":
                - row "Provider Nodes Lost Active Started Failed Errors CPU Tainted http_req_duration pN"
            - table "Nodes by region":
                - row "Region Nodes Lost Active Started Failed Errors CPU Tainted http_req_duration pN"
          - region "Shards (N)":
            - heading "Shards (N)" [level=2]
            - group "Shards by owner; use the arrow keys to select a shard"
          - region "Events":
            - heading "Events" [level=2]
            - list "Events, newest first":
      - contentinfo: version N · swarm bNcNe · operator access
      - status "Run updates""
    `);
  });

  it('Catapult: scenarios, editor, problems and form', async () => {
    const { demo, page } = await harness.open();
    await goToView(page, demo, view('Catapult, with problems'));
    expect(outline(await page.locator('main').ariaSnapshot())).toMatchInlineSnapshot(`
      "- main:
        - tabpanel "New test":
          - region "Scenarios":
            - heading "Scenarios" [level=2]
            - button "New"
            - list:
                - button "bridge bridge.yaml Phones that call a bridge, enter a PIN and stay in the call":
                - button "spike spike.yaml A calm base load and two attack-like bursts":
                - button "rush-hour problems rush-hour.yaml All users join within a quarter of an hour":
          - region "bridge.yaml":
            - heading "bridge.yaml" [level=2]
            - textbox "Scenario, YAML"
            - list "Scenario problems":
                - button "line N"
            - button "Copy the command quilt-swarm plan scenario.yaml -n N": Copy
            - group: Add a threshold or a spike
              - textbox "Virtual users": "N"
              - textbox "Arrivals per second": "N"
              - textbox "Duration": NmNs
            - textbox "bridge · Address of the bridge": N
            - textbox "port": "N"
            - textbox "callers · Concurrent phones": "N"
            - textbox "Tags":
            - group "Where it runs":
              - button "This computer" [pressed]
              - button "Clouds"
              - button "Cheapest mix"
              - spinbutton "Nodes": "N"
            - button "Save"
            - button "Start the run" [disabled]"
    `);
  });

  it('announces the state of thresholds, and gives every table a unique name', async () => {
    const { demo, page } = await harness.open({ hours: QUIET_HOURS });
    await goToView(page, demo, view('Scoreboard, chart data tables open'));
    const failing = page.getByRole('region', { name: 'Thresholds' }).getByRole('listitem').filter({ hasText: 'sip_call_failed' });
    expect(await failing.ariaSnapshot()).toMatch(/not met[\s\S]*measured 0\.81\s%, limit 0\.50\s%/);
    const names = await page.evaluate(
      '[...document.querySelectorAll("table")].map((table) => table.getAttribute("aria-label") ?? table.caption?.textContent ?? "")',
    );
    expect(names).not.toContain('');
    expect(new Set(names as string[]).size, 'table names are unique').toBe((names as string[]).length);
  });

  it('announces nothing during an uneventful run', async () => {
    const { demo, page } = await harness.open({ hours: QUIET_HOURS });
    await goToView(page, demo, view('Scoreboard, log of a node'));
    await page.getByRole('status').filter({ hasText: 'live' }).waitFor();
    await recordAnnouncements(page);
    for (let seconds = 0; seconds < 4; seconds++) {
      const before = await page.getByRole('timer').textContent();
      await expect.poll(() => page.getByRole('timer').textContent()).not.toBe(before);
    }
    expect(await announcements(page)).toEqual([]);
  });

  it('announces a new fault, and the end with its verdict', async () => {
    const { demo, page } = await harness.open({ hours: BEFORE_FAULT_HOURS });
    await goToView(page, demo, view('Scoreboard'));
    const updates = page.getByRole('status', { name: 'Run updates' });
    await updates.filter({ hasText: 'fault loss begins: 2 % of packets' }).waitFor();
    demo.finish();
    await updates.filter({ hasText: 'The run has ended, verdict fail' }).waitFor();
  });

  it('announces a lost connection once, not on each retry', async () => {
    const { demo, page } = await harness.open();
    await goToView(page, demo, view('Scoreboard'));
    await recordAnnouncements(page);
    demo.cut();
    await page.getByRole('alert').filter({ hasText: 'lost' }).waitFor();
    const retryNotice = page.getByText(/retrying in [2-9] s/);
    await retryNotice.waitFor({ timeout: 15_000 });
    expect((await announcements(page)).filter((text) => text.includes('lost'))).toHaveLength(0);
  });
});
