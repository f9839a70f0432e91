// Tests remote write (--out prometheus-rw) and scraping (--metrics-listen) with a real Prometheus. The stored totals
// must match the summary.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { type Prometheus, startPrometheus } from '../../support/peers/prometheus.ts';
import { needs } from '../../support/prerequisites.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, nodeFolder, SWARM_TIMEOUT_MS, type SwarmHarness, seedFolder } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const prometheus = needs('prometheus');

let harness: SwarmHarness;
let peer: Prometheus;

/** The run lasts until the target has a meeting, because Prometheus applies new scrape targets only every five seconds. */
function writeOpenEndedScenario(): string {
  const list = { url: '/api/meetings', captures: { total: '$.total' }, until: { value: '${captured.total}', equals: '1' } };
  const callers = {
    type: 'http',
    load: { endpoints: 12, shape: [{ ramp: '100%', over: '1s' }, { hold: '2m' }] },
    behavior: { baseUrl: harness.target.url, think: '200ms', repeat: 1, requests: [list] },
  };
  const scenario = { name: 'peer', groups: { callers }, thresholds: { http_req_failed: 'rate<0.01' }, shards: { endpoints: 2 } };
  const path = join(harness.folder, 'peer.yaml');
  writeFileSync(path, JSON.stringify(scenario));
  return path;
}

async function endRun(): Promise<void> {
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ title: 'End' }) };
  expect((await fetch(`${harness.target.url}/api/meetings`, request)).ok).toBe(true);
}

describe.skipIf(prometheus.isMissing)(prometheus.title('a real Prometheus'), () => {
  beforeAll(async () => {
    [harness, peer] = await Promise.all([createSwarmHarness(), startPrometheus()]);
  }, SWARM_TIMEOUT_MS);
  afterAll(async () => {
    await peer.stop();
    await harness.close();
  });

  it('matches the summary through remote write, and scrapes the nodes', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const scenario = writeOpenEndedScenario();
    const command = harness.start('run', scenario, '-n', '2', '--json', '--metrics-listen', '0', '--out', `prometheus-rw=${peer.writeUrl}`);
    await until('the run has a folder', () => existsSync(join(harness.folder, 'runs')), SWARM_TIMEOUT_MS);
    const metricsAddresses = (): string[] => {
      const outputs = [1, 2].map((index) => join(nodeFolder(harness.runFolder(), index), 'output.log'));
      const printed = [command.err(), ...outputs.map((path) => (existsSync(path) ? readFileSync(path, 'utf8') : ''))];
      return printed.flatMap((text) => /metrics at http:\/\/([^/]+)/.exec(text)?.[1] ?? []);
    };
    await until('all three nodes print their metrics address', () => metricsAddresses().length === 3, SWARM_TIMEOUT_MS);
    peer.scrape(metricsAddresses());
    const seedDataFolder = (): string => seedFolder(harness.runFolder());
    await harness.untilStatus(seedDataFolder(), 'the full load is running', ({ board }) => board.endpointsActive === 12, true);
    await until(
      'the run is scraped',
      async () => (await peer.query('quilt_run_endpoints_planned{job="scraped"}'))[0]?.value === 12,
      SWARM_TIMEOUT_MS,
    );
    await until('every node is scraped', async () => (await peer.query('quilt_node_coordinator{job="scraped"}')).length === 3);
    expect(await peer.query('sum(quilt_node_coordinator{job="scraped"})')).toMatchObject([{ value: 1 }]);
    await endRun();
    expectPassed(await command.ended, command.out(), command.err());

    const summary = JSON.parse(command.out()) as Summary;
    const values = (metric: string) => summary.categories.flatMap(({ metrics }) => metrics).find((each) => each.metric === metric)?.values;
    const pushed = async (name: string): Promise<number | undefined> =>
      (await peer.query(`sum(max_over_time(${name}{job="quilt-swarm"}[5m]))`))[0]?.value;
    expect(await pushed('quilt_http_reqs_total')).toBe((values('http_reqs') as { sum?: number } | undefined)?.sum);
    expect(await pushed('quilt_http_req_duration_seconds_count')).toBe(
      (values('http_req_duration') as { count?: number } | undefined)?.count,
    );
    expect(await peer.query('max_over_time(quilt_run_threshold_met{job="quilt-swarm"}[5m])')).toMatchObject([{ value: 1 }]);
    // The last sample is a staleness marker, so a finished series is not drawn as a flat line.
    expect(await peer.query('quilt_http_reqs_total{job="quilt-swarm"}')).toEqual([]);
    expect(peer.output()).not.toMatch(/level=(warn|error)/);
  });
});
