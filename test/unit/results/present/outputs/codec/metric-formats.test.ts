// Tests the export of a node's metrics: names and units, accumulation over windows, and the bytes of each format,
// parsed by independent readers.

import { describe, expect, it } from 'vitest';
import { otlpMetrics, otlpRejection } from '../../../../../../node/results/present/outputs/codec/otlp-metrics.ts';
import { prometheusText } from '../../../../../../node/results/present/outputs/codec/prometheus-text.ts';
import { remoteWriteBodies } from '../../../../../../node/results/present/outputs/codec/remote-write.ts';
import { BODIES_MAX } from '../../../../../../node/results/present/outputs/sender.ts';
import { createHistogram, encodeHistogram, recordInHistogram } from '../../../../../../node/stats/histogram.ts';
import { addWindowToFamilies, createFamilies, FAMILY_LIMITS } from '../../../../../../node/stats/metrics/metric-families.ts';
import { bucketBoundariesOf, exportedNameOf, labelsOf } from '../../../../../../node/stats/metrics/metric-names.ts';
import type { MetricSnapshot } from '../../../../../../node/stats/metrics/metric-snapshot.ts';
import type { MetricDeclaration, Series, Window } from '../../../../../../node/stats/stats-types.ts';
import { cases, fc } from '../../../../../support/fast-check.ts';
import { readExposition } from '../../../../../support/results/exposition.ts';
import { readSnappy, readWriteRequest } from '../../../../../support/results/remote-write-reader.ts';
import { makeWindow } from '../../../../../support/results/windows.ts';

const DECLARED: readonly MetricDeclaration[] = [
  { name: 'http_req_duration', kind: 'trend', unit: 'ms', help: 'how "long"\nit took \\ all of it' },
  { name: 'rooms_open', kind: 'gauge', unit: 'count', help: 'rooms' },
];

function snapshotOf(windows: readonly Window[], seriesMax?: number): MetricSnapshot {
  const declarations = new Map(DECLARED.map((item) => [item.name, item]));
  const families = createFamilies({ declarations: () => declarations, ...(seriesMax === undefined ? {} : { seriesMax }) });
  for (const window of windows) addWindowToFamilies(families, window);
  const source = { id: '12D3KooWx', name: 'node-1', vendor: 'aws', region: 'eu-central-1' };
  return {
    families: [...families.families.values()],
    source,
    run: 'r1',
    version: '0.1.0',
    startWallMs: 1_700_000_000_000,
    wallMs: 1_700_000_005_250.5,
  };
}

const windowWith = (series: readonly Series[]): Window => ({ ...makeWindow({ number: 1 }), series });
const counter = (metric: string, sum: number, tags: Record<string, string> = {}): Series => ({
  metric,
  tags,
  data: { kind: 'counter', sum },
});

const WINDOWS = [
  makeWindow({
    number: 1,
    durations: { viewers: [5, 5.1, 700] },
    counters: { data_sent: 10 },
    checks: [true, false],
    gauge: 3,
    load: [{ active: 4, started: 4 }],
  }),
  makeWindow({
    number: 2,
    durations: { viewers: [0.2, 4_000_000] },
    counters: { data_sent: 5 },
    gauge: 2,
    tainted: ['cpu'],
    errors: [{ side: 'target', group: 'viewers', cause: 'a "b"\n\\c', count: 7, example: '' }],
  }),
];

describe('names', () => {
  it.each([
    ['http_req_duration', 'trend', 'ms', 'quilt_http_req_duration_seconds'],
    ['late_ms', 'gauge', 'ms', 'quilt_late_seconds'],
    ['data_sent', 'counter', 'bytes', 'quilt_data_sent_bytes'],
    ['cost_usd', 'gauge', 'usd', 'quilt_cost_usd'],
    ['cost_usd_per_hour', 'gauge', 'usd', 'quilt_cost_usd_per_hour'],
    ['checks', 'rate', 'percent', 'quilt_checks'],
    ['seen_total', 'counter', 'count', 'quilt_seen'],
    ['calls.über', 'counter', 'count', 'quilt_calls__ber'],
  ] as const)('%s (%s in %s) is %s', (metric, kind, unit, name) => {
    expect(exportedNameOf(metric, kind, unit).name).toBe(name);
  });

  it('never merge two tags into one label or use reserved labels', () => {
    expect(labelsOf({ 'a.b': '1', a_b: '2', le: '3', node: '4', '0x': '5', __name__: '6' })).toEqual([
      ['a_b', '1'],
      ['a_b_', '2'],
      ['tag_0x', '5'],
      ['tag___name__', '6'],
      ['tag_le', '3'],
      ['tag_node', '4'],
    ]);
  });
});

describe('the bucket boundaries of times', () => {
  const bounds = bucketBoundariesOf('ms');

  it('include the released ones', () => {
    const released = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 1000, 3600];
    expect(bounds.filter((bound) => released.includes(bound))).toEqual(released);
  });

  it('are 25 to 28 % apart from 10 ms to 10 s', () => {
    const fine = bounds.filter((bound) => bound >= 0.01 && bound <= 10);
    const steps = fine.slice(1).map((bound, index) => Math.round((100 * bound) / fine[index]!) - 100);
    expect([Math.min(...steps), Math.max(...steps)]).toEqual([25, 28]);
  });

  it('leave room for the largest snapshot in the queue of remote write', () => {
    const timed = makeWindow({ number: 1, durations: { viewers: [5] } }).series.find(({ metric }) => metric === 'http_req_duration')!;
    // A tenth of the series is enough for the estimate, and takes less time.
    const many = Array.from({ length: FAMILY_LIMITS.seriesMax / 10 }, (_, index) => ({ ...timed, tags: { name: String(index) } }));
    expect(10 * remoteWriteBodies(snapshotOf([windowWith(many)]), true).length).toBeLessThan(BODIES_MAX);
  });
});

describe('the exposition format', () => {
  it.each([false, true])('is valid and contains the values of the windows (OpenMetrics: %s)', (isOpenMetrics) => {
    const { samples, errors } = readExposition(prometheusText(snapshotOf(WINDOWS), isOpenMetrics), isOpenMetrics);
    expect(errors).toEqual([]);
    const find = (name: string, labels: Record<string, string> = {}): number | undefined =>
      samples.find((item) => item.name === name && Object.entries(labels).every(([key, value]) => item.labels[key] === value))?.value;
    expect(samples.every(({ labels }) => labels.node === 'node-1' && labels.vendor === 'aws' && labels.region === 'eu-central-1')).toBe(
      true,
    );
    expect(find('quilt_data_sent_bytes_total')).toBe(15);
    expect([find('quilt_checks_total'), find('quilt_checks_pass_total')]).toEqual([2, 1]);
    expect(find('quilt_rooms_open')).toBe(2);
    expect([find('quilt_ep_active'), find('quilt_ep_started_total')]).toEqual([0, 4]);
    expect(find('quilt_errors_total', { cause: 'a "b"\n\\c', side: 'target' })).toBe(7);
    expect([find('quilt_node_windows_total'), find('quilt_node_windows_tainted_total')]).toEqual([2, 1]);
    expect(find('quilt_http_req_duration_seconds_count')).toBe(5);
    expect(find('quilt_http_req_duration_seconds_sum')).toBeCloseTo(0.0103 + 0.7 + 4000, 4);
    expect(
      ['0.0005', '0.0025', '0.005', '0.01', '0.5', '1', '3600', '+Inf'].map((le) => find('quilt_http_req_duration_seconds_bucket', { le })),
    ).toEqual([1, 1, 2, 3, 3, 4, 4, 5]);
  });

  it('is parsed strictly, so that injected errors are detected', () => {
    const page = prometheusText(snapshotOf(WINDOWS), false);
    const corrupt = (from: string | RegExp, to: string): number => readExposition(page.replace(from, to)).errors.length;
    expect(corrupt('quilt_data_sent_bytes_total{', 'quilt_data_sent{')).toBeGreaterThan(0);
    expect(corrupt('le="+Inf"} 5', 'le="+Inf"} 4')).toBeGreaterThan(0);
    expect(corrupt('\\"b', '"b')).toBeGreaterThan(0);
    expect(corrupt(/\n$/, '')).toBeGreaterThan(0);
    expect(readExposition(page, true).errors.length).toBeGreaterThan(0);
  });

  it('stays bounded, loses no counts, and does not merge metrics whose exported names collide', () => {
    const many = Array.from({ length: 50 }, (_, index) => counter('x', 2, { index: String(index) }));
    const { samples } = readExposition(prometheusText(snapshotOf([windowWith(many)], 20), false));
    const found = samples.filter(({ name }) => name === 'quilt_x_total');
    expect(found.length).toBeLessThanOrEqual(21);
    expect(found.reduce((sum, { value }) => sum + value, 0)).toBe(100);
    expect(found.some(({ labels }) => labels.overflow === 'true')).toBe(true);
    const colliding = [counter('a.b', 1), counter('a_b', 2), counter('node_info', 9), counter('node_windows', 9)];
    const second = readExposition(prometheusText(snapshotOf([windowWith(colliding)]), false));
    expect(second.errors).toEqual([]);
    expect(second.samples.find(({ name }) => name === 'quilt_a_b_total')?.value).toBe(1);
    expect(second.samples.find(({ name }) => name === 'quilt_outputs_overflow_total')?.value).toBe(3);
    expect(second.samples.find(({ name }) => name === 'quilt_node_windows_total')?.value).toBe(1);
    const names = Array.from({ length: FAMILY_LIMITS.familiesMax + 100 }, (_, index) => counter(`m${index}`, 1));
    expect(readExposition(prometheusText(snapshotOf([windowWith(names)]), false)).types.size).toBeLessThanOrEqual(
      FAMILY_LIMITS.familiesMax + 1,
    );
  });

  it('puts every value into the correct bucket', async () => {
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 0, max: 3_600_000 }), { minLength: 1, maxLength: 60 }), (values) => {
        const histogram = createHistogram();
        for (const value of values) recordInHistogram(histogram, value);
        const data = { kind: 'trend', histogram: encodeHistogram(histogram), count: values.length, sum: 0, min: 0, max: 0 } as const;
        const page = prometheusText(snapshotOf([windowWith([{ metric: 'http_req_duration', tags: {}, data }])]), false);
        const { samples, errors } = readExposition(page);
        expect(errors).toEqual([]);
        for (const { labels, value } of samples.filter(({ name }) => name.endsWith('_bucket'))) {
          const le = labels.le === '+Inf' ? Number.POSITIVE_INFINITY : Number(labels.le) * 1000;
          expect(value).toBeGreaterThanOrEqual(values.filter((item) => item <= le).length);
          expect(value).toBeLessThanOrEqual(values.filter((item) => item <= le * (1 + 1 / 1024)).length);
        }
      }),
    );
  });
});

describe('remote write', () => {
  it('is checked by a reader that decodes a reference Snappy block', () => {
    const literal = 'Wikipedia is a free, web-based, collaborative, multilingual encyclo';
    const known = Uint8Array.from([0x49, 0xf0, 0x42, ...Buffer.from(literal), 0x09, 0x3f]);
    expect(new TextDecoder().decode(readSnappy(known))).toBe(`${literal}pedia `);
  });

  it('carries any label value as valid UTF-8', async () => {
    const piece = fc.oneof(fc.string({ unit: 'binary', minLength: 1, maxLength: 8 }), fc.constant('\ud83d'));
    const valuesIn = (bodies: readonly Uint8Array[]) => bodies.flatMap(readWriteRequest).flatMap(({ labels }) => labels.text ?? []);
    await fc.assert(
      fc.property(fc.array(piece, { minLength: 1, maxLength: 4 }), (pieces) => {
        const text = `a${pieces.join('')}`;
        const snapshot = snapshotOf([windowWith([counter('x', 1, { text })])]);
        expect(valuesIn(remoteWriteBodies(snapshot, false))).toEqual([text.toWellFormed()]);
      }),
      cases(60),
    );
  });

  it('has sorted labels, the same values as the exposition format, and a stale marker for each series', () => {
    const snapshot = snapshotOf(WINDOWS);
    const series = remoteWriteBodies(snapshot, true).flatMap(readWriteRequest);
    for (const { names, samples } of series) {
      expect(names).toEqual([...new Set(names)].sort());
      expect(samples.map(({ wallMs }) => wallMs)).toEqual([1_700_000_005_250, 1_700_000_005_251]);
      expect(samples[1]?.bits).toBe(0x7ff0000000000002n);
    }
    const values = (list: readonly { name: string; labels: Readonly<Record<string, string>>; value: number }[]): string[] =>
      list.map(({ name, labels, value }) => JSON.stringify([name, Object.entries(labels).sort(), value])).sort();
    const read = series.map(({ labels: { __name__: name = '', instance, job, ...labels }, samples }) => {
      expect([instance, job]).toEqual(['12D3KooWx', 'quilt-swarm']);
      return { name, labels, value: samples[0]?.value ?? Number.NaN };
    });
    expect(values(read)).toEqual(values(readExposition(prometheusText(snapshot, false)).samples));
    expect(remoteWriteBodies(snapshot, false).flatMap(readWriteRequest)[0]?.samples).toHaveLength(1);
  });

  it('sends many series in several requests', () => {
    const many = Array.from({ length: 1_900 }, (_, index) => counter('x', 1, { index: String(index) }));
    const more = Array.from({ length: 190 }, (_, index) => counter('y', 1, { index: String(index) }));
    const bodies = remoteWriteBodies(snapshotOf([windowWith([...many, ...more])]), false).map(readWriteRequest);
    expect(bodies.length).toBe(2);
    expect(Math.max(...bodies.map(({ length }) => length))).toBeLessThanOrEqual(2_000);
  });
});

describe('OTLP', () => {
  it('has 64-bit integers as strings, cumulative sums and explicit buckets that add up', () => {
    const request = JSON.parse(JSON.stringify(otlpMetrics(snapshotOf(WINDOWS)))) as {
      resourceMetrics: [
        { resource: { attributes: { key: string; value: object }[] }; scopeMetrics: [{ metrics: Record<string, never>[] }] },
      ];
    };
    const [{ resource, scopeMetrics }] = request.resourceMetrics;
    expect(resource.attributes).toContainEqual({ key: 'service.instance.id', value: { stringValue: '12D3KooWx' } });
    expect(resource.attributes).toContainEqual({ key: 'cloud.region', value: { stringValue: 'eu-central-1' } });
    const metric = (name: string) => scopeMetrics[0].metrics.find((item) => item.name === name);
    const times = { startTimeUnixNano: '1700000000000000000', timeUnixNano: '1700000005250000000' };
    expect(metric('quilt_data_sent_bytes')).toMatchObject({
      unit: 'By',
      sum: { aggregationTemporality: 2, isMonotonic: true, dataPoints: [{ ...times, asDouble: 15 }] },
    });
    const attributes = expect.arrayContaining([{ key: 'run', value: { stringValue: snapshotOf(WINDOWS).run } }]);
    expect(metric('quilt_rooms_open')).toMatchObject({ unit: '', gauge: { dataPoints: [{ ...times, attributes, asDouble: 2 }] } });
    const histogram = metric('quilt_http_req_duration_seconds')?.histogram as unknown as {
      aggregationTemporality: number;
      dataPoints: { count: string; bucketCounts: string[]; explicitBounds: number[] }[];
    };
    expect(histogram.aggregationTemporality).toBe(2);
    const point = histogram.dataPoints[0]!;
    expect(point).toMatchObject({ ...times, count: '5' });
    expect(point.bucketCounts).toHaveLength(point.explicitBounds.length + 1);
    expect(point.bucketCounts.reduce((sum, item) => sum + Number(item), 0)).toBe(5);
  });

  it('detects data points that the receiver rejected', () => {
    expect(otlpRejection('{"partialSuccess":{"rejectedDataPoints":"3","errorMessage":"too old"}}')).toEqual({ points: 3, why: 'too old' });
    for (const body of ['', '{}', 'null', '<html>', '{"partialSuccess":{}}']) expect(otlpRejection(body)).toBeNull();
  });
});
