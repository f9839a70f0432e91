// Tests the outputs of real runs: the data in receivers and files adds up to the summary, a node can be scraped during
// the run, and a receiver that rejects data, hangs or is absent does no harm.

import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { readExposition } from '../../support/results/exposition.ts';
import { type MetricsReceiver, startMetricsReceiver } from '../../support/results/metrics-receiver.ts';
import { readWriteRequest } from '../../support/results/remote-write-reader.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, nodeFolder, SWARM_TIMEOUT_MS, type SwarmHarness, seedFolder } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

let harness: SwarmHarness;
const receivers: MetricsReceiver[] = [];
beforeAll(async () => {
  harness = await createSwarmHarness();
}, SWARM_TIMEOUT_MS);
afterAll(async () => {
  await harness.close();
  for (const receiver of receivers) await receiver.close();
});

async function receiver(status?: number, rejectedText?: string): Promise<MetricsReceiver> {
  const started = await startMetricsReceiver(status, rejectedText);
  receivers.push(started);
  return started;
}

const valuesOf = (summary: Summary, metric: string): Record<string, number> =>
  summary.categories.flatMap(({ metrics }) => metrics).find((each) => each.metric === metric)?.values as unknown as Record<string, number>;

/** Returns the last value of each series with that name, summed over nodes and tags. */
function pushedTotal({ received }: MetricsReceiver, name: string): number {
  const last = new Map<string, number>();
  for (const { path, body } of received) {
    if (path !== '/api/v1/write') continue;
    for (const { labels, samples } of readWriteRequest(body)) {
      const value = samples[0]?.value ?? Number.NaN;
      if (labels.__name__ === name) last.set(JSON.stringify(labels), value);
    }
  }
  return [...last.values()].reduce((sum, value) => sum + value, 0);
}

interface Point {
  readonly attributes: readonly object[];
  readonly asDouble?: number;
  readonly count?: string;
}
interface OtlpExport {
  readonly resourceMetrics: readonly [
    {
      readonly resource: object;
      readonly scopeMetrics: readonly [{ metrics: readonly Record<string, { dataPoints: readonly Point[] }>[] }];
    },
  ];
}

function exportedTotal({ received }: MetricsReceiver, name: string): number {
  const last = new Map<string, number>();
  for (const { path, body } of received) {
    if (path !== '/v1/metrics') continue;
    const [{ resource, scopeMetrics }] = (JSON.parse(body.toString()) as OtlpExport).resourceMetrics;
    const metric = scopeMetrics[0].metrics.find((each) => (each.name as unknown) === name);
    for (const point of (metric?.sum ?? metric?.histogram)?.dataPoints ?? []) {
      last.set(JSON.stringify([resource, point.attributes]), point.asDouble ?? Number(point.count));
    }
  }
  return [...last.values()].reduce((sum, value) => sum + value, 0);
}

describe('a run with outputs', () => {
  it('sends everything that the summary counts, from every node', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const sink = await receiver();
    harness.environment.QUILT_OUT_HEADERS = 'x-scope-orgid=load%20team';
    harness.environment.OTEL_EXPORTER_OTLP_HEADERS = 'authorization=Bearer%20sesame';
    harness.environment.OTEL_EXPORTER_OTLP_PROTOCOL = 'http/json';
    onTestFinished(() => void delete harness.environment.OTEL_EXPORTER_OTLP_PROTOCOL);
    const outputFlags = [
      '--out',
      `otlp=${sink.url}`,
      '--out',
      `prometheus-rw=${sink.url}/api/v1/write`,
      '--out',
      'json=rows.json',
      '--out',
      'csv=rows.csv',
    ];
    const scenario = harness.scenario('outputs', { holdS: 9 });
    const command = harness.start('run', scenario, '--nodes', '2', '--json', '--metrics-listen', '0', ...outputFlags);
    // Scrape a node during the run.
    const expected = (): string | undefined => {
      try {
        return /metrics at (\S+)/.exec(readFileSync(join(nodeFolder(harness.runFolder(), 1), 'output.log'), 'utf8'))?.[1];
      } catch {
        return undefined;
      }
    };
    await until('the address of a node', () => expected() !== undefined, SWARM_TIMEOUT_MS);
    let page = '';
    await until(
      'the page has metrics',
      async () => {
        page = await fetch(expected() ?? '').then((response) => response.text());
        return page.includes('quilt_http_reqs_total');
      },
      SWARM_TIMEOUT_MS,
    );
    expect(readExposition(page).errors).toEqual([]);
    const openMetrics = await fetch(expected() ?? '', { headers: { accept: 'application/openmetrics-text' } });
    expect(openMetrics.headers.get('content-type')).toContain('application/openmetrics-text');
    expect(readExposition(await openMetrics.text(), true).errors).toEqual([]);
    expect((await fetch(new URL('/other', expected()))).status).toBe(404);

    expectPassed(await command.ended, command.out(), command.err());
    const summary = JSON.parse(command.out()) as Summary;
    const requests = valuesOf(summary, 'http_reqs').sum as number;
    const sent = valuesOf(summary, 'data_sent').sum as number;
    const durations = valuesOf(summary, 'http_req_duration').count as number;
    const started = summary.load.total.started;
    expect(requests).toBeGreaterThan(50);
    for (const [name, total] of [
      ['http_reqs', requests],
      ['data_sent_bytes', sent],
      ['ep_started', started],
    ] as const) {
      expect(pushedTotal(sink, `quilt_${name}_total`), name).toBe(total);
      expect(exportedTotal(sink, `quilt_${name}`), name).toBe(total);
    }
    expect(pushedTotal(sink, 'quilt_http_req_duration_seconds_count')).toBe(durations);
    expect(exportedTotal(sink, 'quilt_http_req_duration_seconds')).toBe(durations);

    const points = readFileSync(join(harness.folder, 'rows.json'), 'utf8')
      .trimEnd()
      .split('\n')
      .map(
        (line) =>
          JSON.parse(line) as { type: string; metric: string; data: { value: number; count: number; tags: Record<string, string> } },
      )
      .filter(({ type }) => type === 'Point');
    const totalOf = (metric: string, field: 'value' | 'count'): number =>
      points.filter((each) => each.metric === metric).reduce((sum, { data }) => sum + data[field], 0);
    expect([totalOf('http_reqs', 'value'), totalOf('data_sent', 'value'), totalOf('ep_started', 'value')]).toEqual([
      requests,
      sent,
      started,
    ]);
    expect(totalOf('http_req_duration', 'count')).toBe(durations);
    expect(new Set(points.map(({ data }) => data.tags.node))).toEqual(new Set(['node-1', 'node-2']));
    const [header, ...lines] = readFileSync(join(harness.folder, 'rows.csv'), 'utf8').trimEnd().split('\n');
    expect(header).toMatch(/^metric_name,timestamp,metric_value,.*,tags$/);
    expect(lines).toHaveLength(points.length);
    const cells = lines.map((line) => line.split(',')).filter(([name]) => name === 'http_reqs');
    expect(cells.reduce((sum, [, , value]) => sum + Number(value), 0)).toBe(requests);

    const requestsTo = (path: string) => sink.received.filter((each) => each.path === path);
    // The seed is a node too. The first push happens after 5 s, so a run of 10 s pushes more than its final values.
    expect(requestsTo('/v1/metrics').length).toBeGreaterThan(3);
    expect(requestsTo('/v1/metrics').every(({ headers }) => headers.authorization === 'Bearer sesame')).toBe(true);
    expect(
      requestsTo('/api/v1/write').every(
        ({ headers }) => headers['x-scope-orgid'] === 'load team' && headers['content-encoding'] === 'snappy',
      ),
    ).toBe(true);
    expect(harness.processes()).toEqual([]);
  });

  it('prints a note if only the batches of a load node are rejected', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const { url } = await receiver(200, 'quilt_http_reqs');
    const { out } = await harness.run('run', harness.scenario('rejected', { holdS: 2 }), '--out', `otlp=${url}`);
    expect(out().replace(/\s+/g, ' ')).toMatch(/--out otlp: \S+ rejected a batch with status 413;.* too low \(on node-1\)/);
  });

  it('is not harmed by receivers that reject, are overloaded, hang or are absent, or by a full disk', {
    timeout: SWARM_TIMEOUT_MS,
  }, async () => {
    const statuses = [403, 503, 0];
    const failingUrls = await Promise.all(statuses.map(async (status) => (await receiver(status)).url));
    const urls = [...failingUrls, `http://127.0.0.1:${await freePort()}`];
    const outputFlags = urls.flatMap((url) => ['--out', `otlp=${url}`, '--out', `prometheus-rw=${url}/w`]);
    const scenario = harness.scenario('harmless', { holdS: 6 });
    const { code, out } = await harness.run('run', scenario, '--json', ...outputFlags, '--out', 'csv=/dev/full');
    expectPassed(code, out());
    const summary = JSON.parse(out()) as Summary;
    expect(summary.load.total).toMatchObject({ started: 12, finished: 12, failed: 0 });
    const failures = summary.verdict.reasons.filter(({ code }) => code === 'output-failed').map(({ message }) => message.split(' ', 3));
    const exports = urls.flatMap((url) => [`--out otlp: ${url}/v1/metrics`, `--out prometheus-rw: ${url}/w`]);
    expect(failures.map((words) => words.join(' ')).sort()).toEqual([...exports, '--out csv=/dev/full stopped'].sort());
    const log = readFileSync(join(nodeFolder(harness.runFolder(), 1), 'node.log'), 'utf8');
    for (const expected of [
      'rejected a batch with status 403: no room for this',
      'returned 503',
      'were not delivered',
      'cannot be reached: ECONNREFUSED',
    ])
      expect(log).toContain(expected);
    const seedLog = readFileSync(join(seedFolder(harness.runFolder()), 'node.log'), 'utf8');
    expect(seedLog).toContain('--out csv=/dev/full stopped after a write error: ENOSPC');
    expect(harness.processes()).toEqual([]);
  });

  it.each([
    ['an unknown output', ['--out', 'oltp=http://127.0.0.1:1'], 'did you mean otlp?'],
    ['an output without a destination', ['--out', 'json'], 'needs a destination'],
    ['a password in an address', ['--out', 'otlp=http://me:hunter2@127.0.0.1'], 'must not contain credentials'],
    ['a file that cannot be written', ['--out', 'csv=nowhere/rows.csv'], 'cannot be written'],
    ['a port on all interfaces without an explicit address', ['--metrics-listen', ':9464'], '0.0.0.0:PORT'],
  ])('rejects %s before anything starts', { timeout: SWARM_TIMEOUT_MS }, async (_title, flags, expected) => {
    const { code, err } = await harness.run('run', harness.scenario('refused', { holdS: 1 }), ...flags);
    expect(err()).toContain(expected);
    expect(err()).not.toContain('hunter2');
    expect(code).toBe(104);
  });

  it('rejects file outputs on nodes without a run folder, and a port that is in use', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as AddressInfo;
    const portInUse = await harness.run('seed', '--metrics-listen', String(port), '--data', 'seed-data');
    server.close();
    expect(portInUse.err()).toContain('EADDRINUSE');
    expect(portInUse.code).toBe(104);
    const seed = harness.start('seed', '--listen', '/ip4/127.0.0.1/tcp/0', '--data', 'seed-data-2', '--metrics-listen', '0');
    await until('the ticket', () => seed.out().includes('\n'), SWARM_TIMEOUT_MS);
    const join = await harness.run('join', seed.out().trim(), '--out', 'json=rows.json');
    expect(join.err()).toContain('--out json only works with run, seed and launch');
    expect(join.code).toBe(104);
    const page = await fetch(/metrics at (\S+)/.exec(seed.err())?.[1] ?? '').then((response) => response.text());
    expect(readExposition(page)).toMatchObject({ errors: [] });
    expect(page).toContain('quilt_node_info{node="seed"');
    seed.child.kill('SIGINT');
    await seed.ended;
  });
});
