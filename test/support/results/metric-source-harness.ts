// Mock metric sources on loopback. Each has one host, web-1, with one sample at SAMPLE_MS into the run, on a clock that
// may be skewed. They validate requests against the published documentation: Prometheus's "HTTP API"; Sensu Go's
// "core/v2/events" and "API: pagination"; New Relic's "NerdGraph tutorial: NRQL" and "Query your change tracking data".

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import {
  KEY,
  type RecordedSourceRequest,
  type SourceHarnessInit,
  type SourceSubject,
  startSourceHarness,
} from '../../../node/library/compliance/source-harness.ts';
import { loadMetricSources } from '../../../node/runtime/registry/metric-registry.ts';

export { KEY, RUN, SAMPLE_MS, T0_MS } from '../../../node/library/compliance/source-harness.ts';

export const pulledSources = (await loadMetricSources()).filter((source) => source.kind === 'pulled');

/** Returns the response body, or null for a request that violates the documentation. `atS` is the time of the sample. */
type Api = (recorded: RecordedSourceRequest, atS: number, nowS: number) => unknown;

export const nerdGraphRows = (results: unknown[]): unknown => ({ data: { actor: { account: { nrql: { results } } } } });

export const sensuEvent = (host: string, history: unknown[], points: unknown[] | null = null): unknown => ({
  entity: { entity_class: 'agent', metadata: { name: host, namespace: 'default' } },
  check: { interval: 10, history, metadata: { name: 'check-cpu', namespace: 'default' } },
  metrics: { handlers: null, points },
});

export const APIS: Readonly<Record<string, Api>> = {
  prometheus({ url, headers, body }, atS, nowS) {
    if (headers.authorization !== `Bearer ${KEY}`) return null;
    if (url.pathname === '/api/v1/query')
      return { status: 'success', data: { resultType: 'vector', result: [{ metric: {}, value: [nowS, '1'] }] } };
    // Prometheus scrapes every 15 s, so a rate appears 15 s later.
    const shownS = body.includes('irate') ? atS + 15 : atS;
    const samples = [
      [shownS, '0.5'],
      [shownS + 1, 'NaN'],
    ];
    const result = [{ metric: { instance: 'web-1' }, values: body.includes('idelta') ? [[atS, '15.002']] : samples }];
    return url.pathname === '/api/v1/query_range' ? { status: 'success', data: { resultType: 'matrix', result } } : null;
  },
  sensu({ url, headers }, atS) {
    if (headers.authorization !== `Key ${KEY}` || url.pathname !== '/api/core/v2/namespaces/default/events') return null;
    return [sensuEvent('web-1', [{ status: 0, executed: atS }])];
  },
  newrelic({ url, headers, body }, atS) {
    if (headers['api-key'] !== KEY || headers['content-type'] !== 'application/json' || url.pathname !== '/graphql') return null;
    const { account, nrql } = JSON.parse(body).variables;
    if (account !== 42) return { data: { actor: { account: null } }, errors: [{ message: 'Access denied' }] };
    if (nrql.includes('Deployment')) return nerdGraphRows([{ timestamp: atS * 1000, 'entity.name': 'shop', version: '1.2' }]);
    if (!nrql.includes('TIMESERIES')) return nerdGraphRows([{ count: 12 }]);
    return nerdGraphRows([{ facet: 'web-1', hostname: 'web-1', beginTimeSeconds: atS - 5, endTimeSeconds: atS + 5, result: 0.5 }]);
  },
};

const atopText = (atS: number): string =>
  [
    'RESET',
    `CPU web-1 ${atS - 1} 2026/01/31 12:00:19 9000 100 2 1 1 0 1 0 0 0 0 0 4490 100 0 0`,
    'SEP',
    ...Object.entries({
      CPU: '100 2 40 150 0 140 20 0 10 40 0 4490 100 0 0',
      CPL: '2 6.29 15.47 12.39 6948 2392',
      MEM: '4096 1000 100 200 50 80 5 60 0 10 0 0 2097152 0 0 0 0 0 73 5 4228',
      DSK: 'vda 500 0 0 0 0 4 4864 0 0.25',
      NET: 'eth0 3 1000 4 2000 0 0',
    }).map(([label, fields]) => `${label} web-1 ${atS + 1} 2026/01/31 12:00:21 2 ${fields}`),
    'SEP',
    `CPU web-1 ${atS + 3} 2026/01/31 12:00:23 2 100 2 4`,
  ].join('\n');

export function scratchFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-sources-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

function atopLog(sampleMs: number): string {
  const log = join(scratchFolder(), 'atop.txt');
  writeFileSync(log, atopText(sampleMs / 1000));
  return log;
}

export function sourceSubjectOf(name: string): SourceSubject {
  const api = APIS[name];
  return {
    source: pulledSources.find((source) => source.name === name)!,
    respond: api && ((request, sampleMs, nowMs) => api(request, sampleMs / 1000, nowMs / 1000)),
    from: (origin, sampleMs) => (name === 'atop' ? atopLog(sampleMs) : name === 'newrelic' ? '42' : origin),
    env: (origin) => ({ NEW_RELIC_NERDGRAPH_URL: `${origin}/graphql` }),
  };
}

export async function openSourceHarness(name: string, init?: SourceHarnessInit) {
  const harness = await startSourceHarness(sourceSubjectOf(name), init);
  onTestFinished(harness.close);
  return harness;
}
