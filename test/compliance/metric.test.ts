// Tests the behavior that every registered metric source must have, against its mock server
// (test/support/results/metric-source-harness.ts), and then the specifics of each provider's API. Real atop and Prometheus are tested in
// test/long/results/metric-sources.test.ts.

import { describe, expect, it } from 'vitest';
import { gapsOf, sourceCases, timesOf } from '../../node/library/compliance/source-cases.ts';
import { beginReading } from '../../node/results/measure/sources/shared/reading-builder.ts';
import { RESPONSE_MIB_MAX } from '../../node/results/measure/sources/shared/source-request.ts';
import type { NodeSummary } from '../../node/results/schemas/summary-types.ts';
import { loadMetricSources } from '../../node/runtime/registry/metric-registry.ts';
import type { Window } from '../../node/stats/stats-types.ts';
import {
  APIS,
  nerdGraphRows,
  openSourceHarness,
  pulledSources,
  RUN,
  SAMPLE_MS,
  sensuEvent,
  sourceSubjectOf,
  T0_MS,
} from '../support/results/metric-source-harness.ts';
import { makeWindow } from '../support/results/windows.ts';

const T0_S = T0_MS / 1000;

describe.each(pulledSources)('the source $name', ({ name }) => {
  for (const each of sourceCases(sourceSubjectOf(name), name in APIS)) it(each.name, each.run);

  it('tags its series with the host', async () => {
    const { series } = await (await openSourceHarness(name)).pull();
    expect(series).not.toEqual([]);
    for (const { tags } of series) expect(Object.values(tags)).toContain('web-1');
  });
});

const windowSources = (await loadMetricSources()).filter((source) => source.kind === 'windows');

it.each(windowSources)('the source $name gives the same result for windows in any order', (source) => {
  const windows = [4, 5, 6, 7].flatMap((number): [string, Window][] => {
    const window = makeWindow({ number, startMs: number * 1000, load: [{}] });
    const drops = { metric: 'host_udp_drops', tags: { host: 'web-1' }, data: { kind: 'counter', sum: number } } as const;
    return [
      ['a', window],
      ['scout', { ...window, load: [], series: [drops] }],
    ];
  });
  const [forward, reversed] = [windows, windows.toReversed()].map((ordered) => {
    const watcher = source.watch();
    for (const [node, window] of ordered) watcher.onWindow(node, window);
    const findings = beginReading(source.name, { fromMs: 5000, toMs: 8000 });
    watcher.emit(findings, { nodes: [{ node: 'a', name: 'first' } as NodeSummary] });
    return findings.end();
  });
  expect(timesOf(forward!)).toEqual([0, 1000, 2000]);
  expect(reversed).toEqual(forward);
});

it('a huge response fails only its own query', async () => {
  const harness = await openSourceHarness('prometheus', {
    instead: (response, count) => count === 2 && response.end(Buffer.alloc(RESPONSE_MIB_MAX * 2 ** 20 + 1)),
  });
  const reading = await harness.pull();
  expect(gapsOf(reading)).toBe('the response is larger than 16 MiB: narrow the query; missing: host_cpu');
  expect(reading.series).toHaveLength(7);
});

it("atop's fields become ratios and rates", async () => {
  const harness = await openSourceHarness('atop');
  expect(Object.fromEntries((await harness.pull()).series.map(({ name, values }) => [name, values[0]]))).toEqual({
    host_cpu: 0.5,
    host_cpu_steal: 0.1,
    host_load: 6.29,
    host_memory: 0.6,
    host_disk_busy: 0.25,
    host_net_in: 4000,
    host_net_out: 8000,
  });
  expect(gapsOf(await harness.pull({ from: `${harness.from}.gone` }))).toBe('the file does not exist');
  expect(gapsOf(await harness.pull({ from: import.meta.filename }))).toContain('neither an atop raw log');
});

it('Sensu is read page by page, with status changes, timestamps in any unit, and a gap for expired history', async () => {
  const history = Array.from({ length: 21 }, (_, index) => ({ status: index < 10 ? 0 : 2, executed: T0_S + 40 + index }));
  const points = [1, 1e3, 1e6, 1e9].map((scale, value) => ({ name: 'queue', value, timestamp: (T0_S + 1 + value) * scale, tags: null }));
  const harness = await openSourceHarness('sensu', {
    instead: (response, _count, { url }) =>
      url.searchParams.get('continue') === 'a+b'
        ? response.end(JSON.stringify([sensuEvent('web-2', [], points)]))
        : response.setHeader('Sensu-Continue', 'a+b').end(JSON.stringify([sensuEvent('web-1', history)])),
  });
  const { series, markers, missing } = await harness.pull({
    from: `${harness.from}#shop`,
    where: 'event.check.name != a && event.entity.name != b',
  });
  expect(harness.asked[2]?.url.pathname).toBe('/api/core/v2/namespaces/shop/events');
  expect(harness.asked[2]?.url.searchParams.get('fieldSelector')).toBe('event.check.name != a && event.entity.name != b');
  expect(markers).toEqual([{ atMs: 50_000, kind: 'alert', text: 'check-cpu on web-1 is critical' }]);
  expect(series[1]?.atMs.slice(0, 4)).toEqual([1000, 2000, 3000, 4000]);
  expect(missing[0]).toEqual({ text: expect.stringContaining('last 21 results'), fromMs: 0, toMs: 40_000 });
});

it.each([
  ['graphite_plaintext', 'disk.used 7.5 1769860801', 'disk.used', {}],
  ['opentsdb_line', 'disk.used 1769860801 7.5 mount=/', 'disk.used', { mount: '/' }],
  ['influxdb_line', 'disk,mount=/ used=7.5,kind="ssd" 1769860801', 'disk.used', { mount: '/' }],
  ['nagios_perfdata', "OK - free=3 | 'disk used'=7.5MB;80;90", 'disk used', {}],
  ['prometheus_text', '# TYPE disk_used gauge\ndisk_used{mount="/a b"} 7.5\n', 'disk_used', { mount: '/a b' }],
])('reads the metrics of a stored Sensu event in the format %s', async (format, output, name, tags) => {
  const check = { metadata: { name: 'disk' }, executed: T0_S + 1, output, output_metric_format: format };
  const harness = await openSourceHarness('sensu', {
    instead: (response) => response.end(JSON.stringify([{ entity: { metadata: { name: 'db' } }, check }])),
  });
  expect((await harness.pull()).series).toEqual([{ name, unit: 'count', tags: { host: 'db', ...tags }, atMs: [1000], values: [7.5] }]);
});

it('New Relic returns deployments, percentiles and facets in at most 366 buckets, and errors with status 200', async () => {
  const row = {
    beginTimeSeconds: T0_S,
    endTimeSeconds: T0_S + 120,
    facet: ['shop', 'eu'],
    'percentile.duration': { 50: 1, 99: 3 },
    max: null,
  };
  const harness = await openSourceHarness('newrelic', {
    instead: (response, count) => count === 3 && response.end(JSON.stringify(nerdGraphRows([row]))),
  });
  const query = `SELECT percentile(duration, 50, 99) FROM Transaction WHERE name = '" since' FACET appName, region`;
  const toMs = T0_MS + 12 * 3_600_000;
  const { series, markers } = await harness.pull({ defaults: false, queries: [{ name: 'own', query, unit: 'ms' }] }, { ...RUN, toMs });
  expect(JSON.parse(harness.asked[2]!.body).variables.nrql).toBe(`${query}\nLIMIT 100 SINCE ${T0_MS} UNTIL ${toMs} TIMESERIES 120 seconds`);
  expect(markers).toEqual([{ atMs: SAMPLE_MS, kind: 'deployment', text: 'deployment shop 1.2' }]);
  expect(series).toMatchObject([{ values: [1] }, { tags: { facet: 'shop, eu', column: 'percentile.duration 99' }, values: [3] }]);
  expect(gapsOf(await harness.pull({ from: '43' }))).toBe('the query was rejected: Access denied');
});

it.each([
  ['FACET host', 100, 'LIMIT 100 ', 'own: only 100 facets were read, which is the LIMIT of the query'],
  ['FACET host', 99, 'LIMIT 100 ', ''],
  ['FACET host LIMIT 3', 3, '', 'own: only 3 facets were read, which is the LIMIT of the query'],
  ['FACET host limit max', 100, '', ''],
  ["WHERE id IN (SELECT id FROM Log LIMIT 5) AND a = ' LIMIT 5' FACET host -- LIMIT 5", 5, 'LIMIT 100 ', ''],
  ["WHERE name = ' FACET '", 1, '', ''],
])('New Relic reads all facets of %s, or names the limit that %i facets reach', async (clauses, count, added, gap) => {
  const rows = Array.from({ length: count }, (_, facet) => ({ beginTimeSeconds: T0_S, endTimeSeconds: T0_S + 5, facet, count: 1 }));
  const harness = await openSourceHarness('newrelic', {
    instead: (response, asked) => asked === 3 && response.end(JSON.stringify(nerdGraphRows(rows))),
  });
  const query = `SELECT count(*) FROM Transaction ${clauses}`;
  const { missing } = await harness.pull({ defaults: false, queries: [{ name: 'own', query, unit: 'count' }] });
  expect(JSON.parse(harness.asked[2]!.body).variables.nrql).toContain(`${query}\n${added}SINCE`);
  expect(missing.map(({ text }) => text).find((text) => text.includes('facets')) ?? '').toBe(gap);
});

it('New Relic is reached in its Japan region', async () => {
  const source = pulledSources.find(({ name }) => name === 'newrelic')!;
  const variables: Record<string, string> = { NEW_RELIC_REGION: 'JP', NEW_RELIC_API_KEY: 'key' };
  const context = { settings: { from: '42', queries: [], defaults: true, where: undefined }, env: (name: string) => variables[name] };
  expect(source.validate(context)).toEqual([]);
  const request = ({ url }: { url: string }) => Promise.reject(new Error(url));
  await expect(source.check({ ...context, request, signal: new AbortController().signal })).rejects.toThrow(
    'https://api.jp.newrelic.com/graphql',
  );
});

it.each([
  ['event.entity.name == "web-1"', ['web-1']],
  ["event.entity.name != 'web-1' && event.check.name matches cpu", ['web-2', 'db']],
  ['event.entity.name in ["web-2", db]', ['web-2', 'db']],
  ['event.entity.name notin [db]', ['web-1', 'web-2']],
  ['web in event.entity.subscriptions', ['web-1', 'web-2']],
  ['web notin event.entity.subscriptions && event.is_silenced == false', ['db']],
  ['event.labels.zone == b', ['web-2']],
  ['event.entity.rack == 7', null],
  ['event.entity.name == db || true', null],
])('Sensu events are filtered by %s although the backend ignores it', async (where, hosts) => {
  const events = ['web-1', 'web-2', 'db'].map((name, index) => ({
    ...(sensuEvent(name, [{ status: 0, executed: T0_S + 1 }]) as object),
    entity: { subscriptions: ['linux', name.split('-')[0]], metadata: { name, labels: { zone: 'abc'[index] } } },
  }));
  const harness = await openSourceHarness('sensu', { instead: (response) => response.end(JSON.stringify(events)) });
  const reading = await harness.pull({ where, clockAhead: 0 });
  expect(reading.series.map(({ tags }) => tags.host).sort()).toEqual((hosts ?? ['web-1', 'web-2', 'db']).toSorted());
  expect(gapsOf(reading).includes('an open-source backend ignores it')).toBe(hosts === null);
});

it('names the query that Prometheus has no samples for, if it has the others', async () => {
  const harness = await openSourceHarness('prometheus', {
    instead: (response, count) => count === 2 && response.end('{"data":{"result":[]}}'),
  });
  const reading = await harness.pull({ queries: [{ name: 'queue', query: 'queue', unit: 'count' }] });
  expect(gapsOf(reading)).toBe('no samples of queue during the run');
});
