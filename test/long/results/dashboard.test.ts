// Runs every query of the Grafana dashboard against real databases that one run with a fault has fed: Prometheus through
// remote write, and VictoriaMetrics through OTLP, which it accepts only as protobuf. The run has a group of
// every protocol that the dashboard shows, and the percentiles are compared with those of its summary.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { debianFolder } from '../../../tools/lab/boot/debian.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { canRunVictoriaMetrics, startVictoriaMetrics, VICTORIA_METRICS_IMAGE } from '../../../tools/lab/victoria-metrics.ts';
import { startPrometheus } from '../../support/peers/prometheus.ts';
import { needFor, needs, needsAll, needsInstalled } from '../../support/prerequisites.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

interface Panel {
  readonly title: string;
  readonly targets: readonly { readonly expr: string }[];
}
interface Dashboard {
  /** A row contains further panels. */
  readonly panels: readonly (Panel | { readonly panels: readonly Panel[] })[];
  readonly annotations: { readonly list: readonly [{ readonly expr: string }] };
  readonly templating: { readonly list: readonly { readonly query: string }[] };
}
interface RangeSeries {
  readonly metric: Readonly<Record<string, string>>;
  readonly values: readonly (readonly [atS: number, value: string])[];
}

const dashboard = JSON.parse(readFileSync(new URL('../../../docs/results/grafana-dashboard.json', import.meta.url), 'utf8')) as Dashboard;
const panels = dashboard.panels.flatMap((panel) => ('panels' in panel ? panel.panels : [panel]));
const databases = needsAll(
  needs('prometheus'),
  canRunVictoriaMetrics
    ? needsInstalled('VictoriaMetrics', existsSync(debianFolder(VICTORIA_METRICS_IMAGE)))
    : needFor('VictoriaMetrics is run on Linux for x64 only'),
);

const USERS = 10;
const SESSIONS = 3;
const THINK_S = 0.2;
/** These times are just above boundaries that were once a factor of 2 and 2.5 from the next. */
const SLOW_TARGET = { serviceTimeMs: 1050, sipAnswerDelayMs: 260, roomDelayMs: 105 };
const RTP_LOSS = 0.02;
/** The width of a bucket, which limits the error of an interpolated percentile. */
const BUCKET_RATIO = 1.28;
const TIMED_METRICS = ['sip_call_setup', 'h323_call_setup', 'webrtc_join', 'hls_first_frame', 'ws_rtt', 'ws_delivery'];
const urls = { Prometheus: '', VictoriaMetrics: '' };
const cleanups: (() => Promise<unknown>)[] = [];
let summary: Summary;
let period: { start: string; end: string };

/** Sessions begin throughout the ramp, so that their histograms grow between two exports. */
const groupOf = (type: string, behavior: object) => ({
  type,
  load: { endpoints: SESSIONS, shape: [{ ramp: '100%', over: '24s' }, { hold: '11s' }] },
  behavior,
});

const messages = { when: { json: '$.id' }, id: '$.id' };

const scenarioOf = (port: number, slow: Target) => ({
  name: 'dashboard',
  targets: { media: '127.0.0.1:*' },
  groups: {
    clients: {
      type: 'http',
      load: { endpoints: USERS, shape: [{ step: '100%', for: '35s' }] },
      behavior: { think: `${THINK_S}s`, requests: [{ name: 'home', url: `http://127.0.0.1:${port}/` }] },
    },
    slow: groupOf('http', { think: `${THINK_S}s`, requests: [{ name: 'slow', url: `${slow.url}/api/meetings` }] }),
    // A successful call is counted when it ends.
    phones: { ...groupOf('sip', { server: `sip:127.0.0.1:${slow.sipPort}`, call: 'sip:echo@127.0.0.1' }), stay: '12s' },
    rooms: { ...groupOf('h323', { server: `h323:127.0.0.1:${slow.h323Port}`, call: 'echo' }), stay: '12s' },
    watchers: groupOf('webrtc', { whep: { url: `${slow.url}/whep/lobby` } }),
    viewers: groupOf('hls', { url: `${slow.url}/live/master.m3u8` }),
    chat: groupOf('websocket', {
      url: `${slow.url}/sockjs/lobby`,
      protocol: 'sockjs',
      send: { rate: 2, json: { id: '${message.id}', sentAt: '${message.sentAtMs}' } },
      roundTrip: messages,
      delivery: { ...messages, sentAt: '$.sentAt' },
    }),
  },
  faults: { failing: { at: '10s', for: '12s', proxy: { name: 'api', status: 503, percentage: '50%' } } },
  // The summary has the observed value of each threshold.
  thresholds: { http_req_failed: 'rate<90%', ...Object.fromEntries(TIMED_METRICS.map((metric) => [metric, 'p(95)<1min'])) },
});

/** Fills in the variables as Grafana does. */
async function query(url: string, expression: string, rateInterval = '20s'): Promise<RangeSeries[]> {
  const filled = expression.replaceAll('$run', summary.run.runId).replaceAll('$__rate_interval', rateInterval);
  const parameters = new URLSearchParams({ query: filled, step: '1', nocache: '1', ...period });
  const response = await fetch(`${url}/api/v1/query_range?${parameters}`);
  return ((await response.json()) as { data: { result: RangeSeries[] } }).data.result;
}

const rowOf = (request: string) => summary.requests!.rows.find(({ name }) => name === request)!;

const peakOf = (series: readonly RangeSeries[]): number =>
  Math.max(...series.flatMap(({ values }) => values.map(([, value]) => Number(value))).filter((value) => !Number.isNaN(value)));

/** Returns the last value of a percentile in ms, over an interval that covers the whole run. */
async function finalPercentileMs(url: string, expression: string, name?: string): Promise<number> {
  const series = (await query(url, expression, '5m')).find(({ metric }) => metric.name === name);
  return 1000 * Number(series?.values.at(-1)?.[1]);
}

function expectSameBucket(shownMs: number, exactMs: number | null | undefined): void {
  const ratio = shownMs / (exactMs ?? Number.NaN);
  expect(Math.max(ratio, 1 / ratio), `the dashboard has ${shownMs} ms, and the summary ${exactMs} ms`).toBeLessThanOrEqual(BUCKET_RATIO);
}

/** The range of the highest value of each panel's queries. */
const expectedPeaks = (): Readonly<Record<string, readonly [min: number, max: number]>> => ({
  Users: [USERS + 6 * SESSIONS, USERS + 6 * SESSIONS],
  'Requests per second': [1, (2 * USERS) / THINK_S],
  'Latency, p95': [0.0001, 10],
  'Failed requests': [0.05, 0.75],
  'Errors so far': [summary.errors.causes[0]!.count, summary.errors.causes[0]!.count],
  'Thresholds met': [1, 1],
  'Host CPU': [0.001, 1],
  'Host memory': [0.001, 1],
  'Generator CPU cores': [0.001, 8],
  'Tainted seconds of the generator': [0, 1.5],
  'Call setup, p95': [0.25, 10],
  'Failed calls': [0, 0],
  'Call MOS, p5': [2, 4.5],
  'Call packet loss': [RTP_LOSS / 4, 4 * RTP_LOSS],
  'WebRTC join, p95': [0.001, 10],
  'Failed WebRTC joins': [0, 0],
  'WebRTC packet loss': [RTP_LOSS / 4, 4 * RTP_LOSS],
  'Frozen WebRTC video': [0, 1],
  'HLS startup time, p95': [0.001, 25],
  'HLS rebuffering ratio': [0, 1],
  'WebSocket messages, p95': [0.1, 10],
  'Failed WebSocket connections': [0, 0],
});

describe.skipIf(databases.isMissing)(databases.title('the Grafana dashboard'), () => {
  beforeAll(async () => {
    const [harness, prometheus, victoria] = await Promise.all([createSwarmHarness(), startPrometheus(), startVictoriaMetrics()]);
    const slow = await startTarget({ ...SLOW_TARGET, rtpLossRate: RTP_LOSS, h323Port: 0 });
    await slow.warmUp();
    cleanups.push(harness.close, slow.stop, prometheus.stop, victoria.stop);
    Object.assign(urls, { Prometheus: new URL(prometheus.writeUrl).origin, VictoriaMetrics: victoria.url });
    const port = await freePort();
    writeFileSync(join(harness.folder, 'dashboard.yaml'), JSON.stringify(scenarioOf(port, slow)));
    const proxy = ['--proxy', `api=${port}:${new URL(harness.target.url).host}`];
    const outputs = ['--out', `prometheus-rw=${prometheus.writeUrl}`, '--out', `otlp=${victoria.url}/opentelemetry`];
    const { out, err } = await harness.run('run', 'dashboard.yaml', '--nodes', '1', '--json', ...proxy, ...outputs);
    expect(out(), err()).not.toBe('');
    summary = JSON.parse(out()) as Summary;
    const startS = Math.floor(summary.run.startedWallMs! / 1000);
    period = { start: String(startS), end: String(Math.ceil(wallNowMs() / 1000) + 1) };
    const requests = rowOf('home').count + rowOf('slow').count;
    await until('both databases have every request', async () => {
      await fetch(`${victoria.url}/internal/force_flush`);
      const counts = Object.values(urls).map((url) => query(url, 'sum(max_over_time(quilt_http_req_duration_seconds_count[5m]))'));
      return (await Promise.all(counts)).every((series) => peakOf(series) === requests);
    });
  }, 2 * SWARM_TIMEOUT_MS);
  afterAll(() => Promise.all(cleanups.map((cleanup) => cleanup())));

  it('is fed without a failure', () => expect(summary.verdict.reasons.filter(({ code }) => code === 'output-failed')).toEqual([]));

  describe.each(['Prometheus', 'VictoriaMetrics'] as const)('in %s', (database) => {
    it.each(panels)('has sensible values for $title', async ({ title, targets }) => {
      const [min, max] = expectedPeaks()[title]!;
      for (const { expr } of targets) {
        const peak = peakOf(await query(urls[database], expr));
        expect(peak, expr).toBeGreaterThanOrEqual(min);
        expect(peak, expr).toBeLessThanOrEqual(max);
      }
    });

    it("shows the summary's p95 of a request", async () => {
      const { expr } = panels.find(({ title }) => title === 'Latency, p95')!.targets[0]!;
      expectSameBucket(await finalPercentileMs(urls[database], expr, 'slow'), rowOf('slow').p95);
    });

    it.each(TIMED_METRICS)("shows the summary's p95 of %s", async (metric) => {
      // The last query of a metric is the one for the whole run, if it has one.
      const { expr } = panels.flatMap(({ targets }) => targets).findLast((target) => target.expr.includes(`quilt_${metric}_seconds`))!;
      const observed = summary.thresholds.find(({ selector }) => selector === metric)?.observed;
      expectSameBucket(await finalPercentileMs(urls[database], expr), observed);
    });

    it('annotates the fault, and not the time before or after it', async () => {
      const [fault, ...others] = await query(urls[database], dashboard.annotations.list[0].expr);
      expect([fault?.metric, others]).toEqual([{ fault: 'failing', type: 'proxy' }, []]);
      expect(fault!.values[0]![0] - Number(period.start)).toBeGreaterThanOrEqual(9);
      const [gauge] = await query(urls[database], 'max(quilt_run_fault_active)');
      expect(gauge?.values.at(-1)?.[1]).toBe('0');
    });

    it('offers the run', async () => {
      const [, metric, label] = /^label_values\((\w+), (\w+)\)$/.exec(dashboard.templating.list[1]!.query) ?? [];
      expect(await query(urls[database], `count by (${label}) (${metric})`)).toMatchObject([{ metric: { run: summary.run.runId } }]);
    });
  });
});
