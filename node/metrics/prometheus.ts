// Prometheus, and whatever has its HTTP API (`/api/v1/query_range`). By default it is asked what node exporters say of
// their hosts, under the names that scouts use. Prometheus stamps samples itself, so only its own clock matters.

import { z } from 'zod';
import { addressComplaints, below } from './kit/ask.ts';
import { type PullContext, type PulledSource, type Query, queriesOf, type SourceContext } from './metric.ts';

/** Some 35 bytes each: the answer for 400 hosts is within its bound. */
const POINTS_MAX = 1000;
/** Holds two scrapes at Prometheus's default interval of a minute. */
const LOOK_BACK_S = 150;
const USUAL_SCRAPE_S = 15;

const SAMPLE = z.tuple([z.number(), z.string()]);
const VECTOR = z.object({ data: z.object({ result: z.tuple([z.object({ value: SAMPLE })]) }) });
const MATRIX = z.object({
  data: z.object({ result: z.array(z.object({ metric: z.record(z.string(), z.string()), values: z.array(SAMPLE).optional() })) }),
  warnings: z.array(z.string()).default([]),
});

function nodeExporterQueries(where: string | undefined, stepS: number): Query[] {
  const of = (metric: string, matcher?: string): string => `node_${metric}{${[matcher, where].filter(Boolean).join(',')}}`;
  // irate is as sharp as the scrapes are, but would skip those between wide steps.
  const rate = (metric: string, matcher?: string): string =>
    `${stepS > USUAL_SCRAPE_S ? 'rate' : 'irate'}(${of(metric, matcher)}[${Math.max(LOOK_BACK_S, stepS)}s])`;
  const mode = (name: string): string => `avg by (instance) (${rate('cpu_seconds_total', `mode="${name}"`)})`;
  const bits = (way: string): string =>
    `8 * sum by (instance) (${rate(`network_${way}_bytes_total`, 'device!~"lo|veth.*|docker.*|br-.*"')})`;
  const queries: Query[] = [
    { name: 'host_cpu', unit: 'percent', query: `clamp_min(1 - ${mode('idle')} - ${mode('iowait')} - ${mode('steal')}, 0)` },
    { name: 'host_cpu_steal', unit: 'percent', query: mode('steal') },
    { name: 'host_load', unit: 'count', query: of('load1') },
    { name: 'host_memory', unit: 'percent', query: `1 - ${of('memory_MemAvailable_bytes')} / ${of('memory_MemTotal_bytes')}` },
    { name: 'host_disk_busy', unit: 'percent', query: rate('disk_io_time_seconds_total') },
    { name: 'host_net_in', unit: 'bps', query: bits('receive') },
    { name: 'host_net_out', unit: 'bps', query: bits('transmit') },
    { name: 'host_tcp_retransmits_per_second', unit: 'count', query: rate('netstat_Tcp_RetransSegs') },
  ];
  // A rate would go on for as long as it looks back, and show a dead host as a steady one.
  return queries.map((each) => ({ ...each, query: `max by (instance) (${each.query}) unless on (instance) max by (instance) (up) == 0` }));
}

function headersOf({ variable }: SourceContext): Record<string, string> {
  const token = variable('PROMETHEUS_TOKEN');
  const login = variable('PROMETHEUS_BASIC_AUTH');
  const tenant = variable('PROMETHEUS_TENANT');
  const headers: Record<string, string> = tenant === undefined ? {} : { 'x-scope-orgid': tenant };
  if (token !== undefined) headers.authorization = `Bearer ${token}`;
  else if (login !== undefined) headers.authorization = `Basic ${Buffer.from(login).toString('base64')}`;
  return headers;
}

async function call(context: SourceContext, route: string, form: Record<string, string>): Promise<unknown> {
  const url = below(context.settings.from, `/api/v1/${route}`);
  return (await context.ask({ url, headers: headersOf(context), body: new URLSearchParams(form) })).json;
}

async function pullQuery(context: PullContext, { name, query, unit }: Query, stepS: number): Promise<void> {
  const { span, findings } = context;
  const form = { query, start: String(span.fromMs / 1000), end: String(span.toMs / 1000), step: String(stepS) };
  const { data, warnings } = MATRIX.parse(await call(context, 'query_range', form));
  if (warnings.length > 0) findings.lack(`${name}: ${warnings.join('; ')}`);
  const hasOneName = new Set(data.result.map(({ metric }) => metric.__name__)).size === 1;
  for (const { metric, values } of data.result) {
    if (values === undefined) throw new Error('a histogram is no line: use histogram_quantile');
    const { __name__, ...labels } = metric;
    const add = findings.line({ name, unit, tags: hasOneName ? labels : metric });
    for (const [atS, value] of values) add(Math.round(atS * 1000), Number(value));
  }
  const hasNumbers = data.result.some(({ values }) => values?.some(([, value]) => Number.isFinite(Number(value))));
  if (!hasNumbers) throw new Error('it has nothing for the time of the run');
}

export const metricSource: PulledSource = {
  kind: 'pulled',
  name: 'prometheus',
  example: 'http://prometheus.example:9090',
  fromVariable: 'PROMETHEUS_URL',
  secrets: ['PROMETHEUS_TOKEN', 'PROMETHEUS_BASIC_AUTH'],
  takes: ['queries', 'where'],
  complaints: ({ settings }) => addressComplaints(settings.from),
  async check(context) {
    const answer = await call(context, 'query', { query: 'vector(1)' });
    const [atS] = VECTOR.parse(answer).data.result[0].value;
    return atS * 1000;
  },
  async pull(context) {
    const { span, settings, part } = context;
    const stepS = Math.max(1, Math.ceil((span.toMs - span.fromMs) / 1000 / POINTS_MAX));
    for (const query of queriesOf(settings, nodeExporterQueries(settings.where, stepS)))
      await part(query.name, () => pullQuery(context, query, stepS));
  },
};
