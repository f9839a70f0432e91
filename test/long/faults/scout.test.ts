// Tests the built Scout in a real swarm. Its metrics must reach the thresholds and the summary, and it must not join
// from a host with unhealed faults.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { bootId } from '../../../node/base/programs/boot-id.ts';
import { hostCharts } from '../../../node/console/page/src/charts/host-charts.ts';
import { ALL_GROUPS_KEY, TimelineStore } from '../../../node/console/page/src/state/history.ts';
import type { Summary, TimelineReport } from '../../../node/results/schemas/summary-types.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
  harness.environment.QUILT_JOURNAL = join(harness.folder, 'journal');
  writeFileSync(join(harness.folder, 'scout.yaml'), 'labels: { host: one, role: media }');
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

it('collects metrics for thresholds and the summary, and exits with the run', { timeout: SWARM_TIMEOUT_MS }, async () => {
  const scenario = harness.scenario('watched', { holdS: 3, threshold: "rate<0.01\n  'host_memory_available{role:media}': med>1MB" });
  const { code, out, err } = await harness.run('run', scenario, '--scout', 'scout.yaml', '--json');
  expectPassed(code, out(), err());
  const summary = JSON.parse(out()) as Summary;
  expect(summary.hosts).toContainEqual(expect.objectContaining({ host: 'one' }));
  const timeline = JSON.parse(readFileSync(join(harness.runFolder(), 'timeline.json'), 'utf8')) as TimelineReport;
  const history = new TimelineStore();
  history.apply({ type: 'timeline', isWhole: true, timeline, heat: [] });
  expect(hostCharts(history, ALL_GROUPS_KEY).find(({ title }) => title === 'Memory')?.lines).toMatchObject([{ label: 'one' }]);
  expect(readFileSync(join(harness.runFolder(), 'nodes', 'scout-1', 'output.log'), 'utf8')).toContain('monitoring only');
  expect(harness.processes()).toEqual([]);
});

it('doctor lists the collected metrics and the allowed faults', { timeout: SWARM_TIMEOUT_MS }, async () => {
  const { code, out } = await harness.run('doctor', '--scout', 'scout.yaml');
  expect(out()).toMatch(/^ok +processor.*^not in allow\.faults: [^\n]*\bpause\b/ms);
  expect(code).toBe(0);
});

it('does not join while a fault of an earlier run cannot be healed', { timeout: SWARM_TIMEOUT_MS }, async () => {
  mkdirSync(join(harness.folder, 'journal'), { mode: 0o700, recursive: true });
  writeFileSync(join(harness.folder, 'journal', `quilt_0123456789ab.${bootId()}.0.0.json`), 'damaged');
  const { code, err } = await harness.run('run', harness.scenario('broken', { holdS: 3 }), '--scout', 'scout.yaml');
  expect(err()).toContain('this host has unhealed faults');
  expect(code).toBe(114);
  expect(harness.processes()).toEqual([]);
});
