// Tests nodes in several regions and providers as real processes. Groups run where their constraints allow, results are
// broken down by location, and unsatisfiable constraints are reported before the start.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { createSwarmHarness, type StartedCommand, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
}, SWARM_TIMEOUT_MS);
afterEach(() => harness.killAll());
afterAll(() => harness.close());

const group = (name: string, endpoints: number, constraints: string): string => `  ${name}:
    type: http
    load:
      endpoints: ${endpoints}
      shape: [{ ramp: 100%, over: 1s }, { hold: 3s }]
    constraints: { ${constraints} }
    behavior:
      baseUrl: \${targets.api}
      think: 200ms
      requests: [{ name: list, url: /api/meetings }]
`;

function placedScenario(name: string, groups: readonly string[]): string {
  const path = join(harness.folder, `${name}.yaml`);
  writeFileSync(path, `name: ${name}\ntargets: { api: "${harness.target.url}" }\ngroups:\n${groups.join('')}shards: { endpoints: 2 }\n`);
  return path;
}

interface Member {
  readonly name: string;
  readonly labels: readonly string[];
}

/** Starts a seed with the scenario and its nodes, each in a folder named after it. */
async function startSwarm(
  name: string,
  scenario: string,
  members: readonly Member[],
): Promise<{ seed: StartedCommand; nodes: StartedCommand[] }> {
  const data = ['--data', join(harness.folder, `${name}-seed`), '--listen', '/ip4/127.0.0.1/tcp/0'];
  const seed = harness.start('seed', '--expect-nodes', String(members.length), '--scenario', scenario, '--json', ...data);
  await until('the ticket is printed', () => seed.out().includes('\n'), SWARM_TIMEOUT_MS);
  const ticket = seed.out().trim();
  const nodes = members.map(({ name: node, labels }) => {
    const nodeFlags = ['--data', join(harness.folder, `${name}-${node}`), '--label', `name=${node}`, '--cores', '1'];
    const args = [...nodeFlags, ...labels.flatMap((label) => ['--label', label]), '--listen', '/ip4/127.0.0.1/tcp/0'];
    return harness.start('join', ticket, ...args);
  });
  return { seed, nodes };
}

const summaryOf = (seed: StartedCommand): Summary => JSON.parse(seed.out().trim().split('\n').at(-1) ?? '') as Summary;

describe('regions and providers', () => {
  it('constrain groups, and the results of each breakdown add up to the total', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    const scenario = placedScenario('placed', [
      group('eastern', 6, 'region: eu'),
      group('googlers', 4, 'vendor: gce'),
      group('homely', 2, 'name: home'),
    ]);
    const { seed, nodes } = await startSwarm('placed', scenario, [
      { name: 'cloud-eu', labels: ['region=eu', 'vendor=aws'] },
      { name: 'cloud-us', labels: ['region=us', 'vendor=gce'] },
      { name: 'home', labels: [] },
    ]);
    expect([await seed.ended, ...(await Promise.all(nodes.map(({ ended }) => ended)))], seed.err()).toEqual([0, 0, 0, 0]);
    const { places, load, integrity, categories } = summaryOf(seed);
    const breakdowns = (['region', 'vendor'] as const).map((label) => ({ label, rows: places.filter((place) => place.label === label) }));
    expect(breakdowns.map(({ label, rows }) => [label, rows.map(({ value, nodes: count, started }) => [value, count, started])])).toEqual([
      [
        'region',
        [
          ['eu', 1, 6],
          ['none', 1, 2],
          ['us', 1, 4],
        ],
      ],
      [
        'vendor',
        [
          ['aws', 1, 6],
          ['gce', 1, 4],
          ['none', 1, 2],
        ],
      ],
    ]);
    const metrics = categories.flatMap((category) => category.metrics);
    for (const { rows } of breakdowns) {
      const sum = (field: 'windows' | 'windowsTainted' | 'started' | 'finished' | 'failed'): number =>
        rows.reduce((total, row) => total + row[field], 0);
      const { started, finished, failed } = load.total;
      const { windows, windowsTainted } = integrity;
      expect([sum('started'), sum('finished'), sum('failed')]).toEqual([started, finished, failed]);
      expect([sum('windows'), sum('windowsTainted')]).toEqual([windows, windowsTainted]);
      for (const name of ['ep_join_duration', 'http_req_duration']) {
        const parts = rows.flatMap((row) => row.metrics.flatMap(({ metric, values }) => (metric === name ? [values] : [])));
        const counts = parts.map((values) => (values.kind === 'trend' ? values.count : 0));
        const overall = metrics.find(({ metric }) => metric === name)!.values;
        expect(counts).toHaveLength(3);
        expect(counts.reduce((total, count) => total + count, 0)).toBe(overall.kind === 'trend' && overall.count);
        expect(Math.max(...parts.map((values) => (values.kind === 'trend' ? values.max : 0)))).toBe(
          overall.kind === 'trend' && overall.max,
        );
      }
    }
    const folder = join(harness.folder, 'placed-seed', 'report');
    const report = await harness.run('report', folder, '--json');
    expect((JSON.parse(report.out()) as Summary).places).toEqual(places);
    expect((await harness.run('report', folder, '--summary-mode', 'full')).out()).toMatch(/LOCATIONS[\s\S]*vendor +gce [\s\S]*region +eu /);
  });

  it('that no node has are reported before the start', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const { code, out } = await harness.run('run', placedScenario('nowhere', [group('far', 2, 'region: ap')]), '--nodes', '2');
    expect(code).toBe(113);
    expect(out()).toContain('never started');
    expect(out().replace(/\s+/g, ' ')).toContain("no node that runs 'http' has the label region=ap");
  });
});
